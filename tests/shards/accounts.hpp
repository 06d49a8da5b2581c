// SPDX-License-Identifier: Apache-2.0
#pragma once

// The one program of the tests of shards: each further node type costs seconds to compile.

#include "cluster.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/g_set.hpp>
#include <crdt/lww_register.hpp>
#include <crdt/or_set.hpp>
#include <shards.hpp>

#include <chrono>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

namespace shard_tests {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;

struct account {
    BOOST_HANA_DEFINE_STRUCT(account, (crdt::g_counter, count), (crdt::g_set<std::string>, notes),
                             (crdt::lww_register<std::string>, title),
                             (crdt::or_set<std::string>, items));
    static constexpr std::string_view schema_name = "account";
    bool operator==(const account&) const = default;
};

struct increment {
    static constexpr std::string_view schema_name = "increment";
    void operator()(gossip::changes<account>& change) const {
        change(&account::count, [](auto& count, auto me) { return count.increment(me); });
    }
};
/// Keeps the operation's id in the state, so it may run twice.
struct note {
    BOOST_HANA_DEFINE_STRUCT(note, (std::string, text));
    static constexpr std::string_view schema_name = "note";
    static constexpr bool repeatable = true;
    void operator()(gossip::changes<account>& change) const {
        change(&account::notes, [&](auto& notes, auto me) { return notes.add(me, text); });
    }
};
struct set_title {
    BOOST_HANA_DEFINE_STRUCT(set_title, (std::string, text));
    static constexpr std::string_view schema_name = "set_title";
    void operator()(gossip::changes<account>& change, crdt::stamp_t stamp) const {
        change(&account::title,
               [&](auto& title, auto me) { return title.assign(me, stamp, text); });
    }
};
struct increment_and_throw {
    static constexpr std::string_view schema_name = "increment_and_throw";
    void operator()(gossip::changes<account>& change) const {
        increment{}(change);
        throw std::runtime_error("overdrawn");
    }
};
/// Forgets two references and a delta, and stamps in milliseconds.
struct careless {
    static constexpr std::string_view schema_name = "careless";
    // NOLINTNEXTLINE(performance-unnecessary-value-param)
    void operator()(gossip::changes<account> change, crdt::stamp_t stamp) const {
        change(&account::count, [](auto count, auto me) { return count.increment(me); });
        change(&account::items, [](auto& items, auto me) {
            items.add(me, "milk");
            return items.add(me, "eggs");
        });
        change(&account::title,
               [&](auto& title, auto me) { return title.assign(me, stamp >> 16U, "lost"); });
    }
};
struct add_item {
    BOOST_HANA_DEFINE_STRUCT(add_item, (std::string, item), (std::uint32_t, cents));
    static constexpr std::string_view schema_name = "add_item";
    void operator()(gossip::changes<account>& change) const {
        change(&account::items, [&](auto& items, auto me) { return items.add(me, item); });
        change(&account::count, [&](auto& count, auto me) { return count.increment(me, cents); });
    }
};
/// Without an item it removes all.
struct remove_item {
    BOOST_HANA_DEFINE_STRUCT(remove_item, (std::string, item));
    static constexpr std::string_view schema_name = "remove_item";
    void operator()(gossip::changes<account>& change) const {
        change(&account::items, [&](auto& items, auto me) {
            return item.empty() ? items.clear(me) : items.remove(me, item);
        });
    }
};
/// A command and a query, which take so long for each space.
struct compute {
    BOOST_HANA_DEFINE_STRUCT(compute, (std::uint32_t, microseconds));
    static constexpr std::string_view schema_name = "compute";
    using answer = std::uint64_t;
    void operator()(gossip::changes<account>& change) const {
        cpu_time() += std::chrono::microseconds(microseconds);
        increment{}(change);
    }
    void operator()(answer& spaces, std::string_view, const account&) const {
        cpu_time() += std::chrono::microseconds(microseconds);
        ++spaces;
    }
};
/// Throws at a space called "poison".
struct total {
    static constexpr std::string_view schema_name = "total";
    using answer = std::uint64_t;
    void operator()(answer& sum, std::string_view name, const account& its) const {
        if (name == "poison") throw std::runtime_error("poison");
        sum += static_cast<std::uint64_t>(its.count.value());
    }
};

using account_node = shards::node<account, increment, note, set_title, increment_and_throw,
                                  careless, total, add_item, remove_item, compute>;
using bank = cluster<account_node>;

} // namespace shard_tests
