// SPDX-License-Identifier: Apache-2.0
#pragma once

// The program of the tests that look into a node: its commands say when and where they run.

#include "machine.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/g_set.hpp>
#include <crdt/or_set.hpp>
#include <shards.hpp>
#include <shards/detail/node_core.ipp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string_view>

namespace ledgers {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace shards = joinery::shards;
namespace wire = joinery::wire;
namespace detail = joinery::shards::detail;
using shard_tests::disk;

struct ledger {
    BOOST_HANA_DEFINE_STRUCT(ledger, (crdt::g_counter, count), (crdt::g_set<std::uint32_t>, notes),
                             (crdt::or_set<std::uint32_t>, items),
                             (crdt::g_set<std::uint32_t>, runs));
    static constexpr std::string_view schema_name = "ledger";
    bool operator==(const ledger&) const = default;
};

/// Changes nothing if the note is there and it does not count.
template <bool Repeatable>
struct basic_post {
    BOOST_HANA_DEFINE_STRUCT(basic_post, (std::uint32_t, call), (std::uint32_t, note),
                             (bool, counts));
    static constexpr std::string_view schema_name = Repeatable ? "repeatable_post" : "post";
    static constexpr bool repeatable = Repeatable;
    void operator()(gossip::changes<ledger>& change) const {
        change(&ledger::notes, [&](auto& notes, auto me) { return notes.add(me, note); });
        if (counts) change(&ledger::count, [](auto& sum, auto me) { return sum.increment(me); });
    }
};
using post = basic_post<false>;
using repeatable_post = basic_post<true>;

enum class edit : std::uint8_t { none, add, remove, clear };
/// A post, and an edit of the items.
struct effect {
    BOOST_HANA_DEFINE_STRUCT(effect, (std::uint32_t, note), (bool, counts), (edit, edits),
                             (std::uint32_t, item));
    static constexpr std::string_view schema_name = "effect";
    bool operator==(const effect&) const = default;
};
using run_set = std::set<std::uint32_t>;
struct run_report {
    std::uint32_t call;
    crdt::replica_id under;
    const run_set& saw;
    bool has_changed;
};
/// Called for each run of a traced command. Returns a number for it if it has changed its space.
inline std::function<std::optional<std::uint32_t>(const run_report&)> on_run;

/// Leaves the number of its run in the space, unless it changes nothing else.
template <bool Repeatable>
struct traced {
    BOOST_HANA_DEFINE_STRUCT(traced, (std::uint32_t, call), (effect, does));
    static constexpr std::string_view schema_name = Repeatable ? "repeatable_traced" : "traced";
    static constexpr bool repeatable = Repeatable;
    void operator()(gossip::changes<ledger>& change) const {
        post{call, does.note, does.counts}(change);
        if (does.edits != edit::none)
            change(&ledger::items, [&](auto& items, auto me) {
                if (does.edits == edit::add) return items.add(me, does.item);
                return does.edits == edit::remove ? items.remove(me, does.item) : items.clear(me);
            });
        change(&ledger::runs, [&](auto& runs, auto me) {
            const auto number = on_run({call, me, runs.elements(), change.delta() != ledger{}});
            return number ? runs.add(me, *number) : crdt::g_set<std::uint32_t>();
        });
    }
};
using ledger_node = shards::node<ledger, post, repeatable_post, traced<false>, traced<true>>;

// An explicit instantiation may name a private member.
inline detail::node_core_impl& core_of(ledger_node& node);
template <auto Member>
struct opener {
    friend detail::node_core_impl& core_of(ledger_node& node) {
        return static_cast<detail::node_core_impl&>(*(node.*Member));
    }
};
template struct opener<&ledger_node::core_>;

/// Whether the copy has the note in that space, or its tombstone. Note 0 is the tombstone.
inline bool has(detail::copy& in, std::string_view space, std::uint32_t note) {
    const detail::space* found = in.find(space);
    if (found == nullptr) return false;
    return !found->state || detail::typed_value<ledger>::of(*found->state).notes.contains(note);
}

inline bool has_all(const run_set& in, const run_set& wanted) {
    for (const std::uint32_t each : wanted)
        if (!in.contains(each)) return false;
    return true;
}
/// Whether the copy has these runs in that space, or its tombstone.
inline bool has_all(detail::copy& in, std::string_view space, const run_set& wanted) {
    const detail::space* found = in.find(space);
    if (found == nullptr) return wanted.empty();
    return !found->state ||
           has_all(detail::typed_value<ledger>::of(*found->state).runs.elements(), wanted);
}

/// The copies that a start would find on a disk. Throws as that would.
struct restored {
    restored(const disk& from, const shards::options& chosen)
        : env{chosen,
              {static_cast<std::uint32_t>(chosen.shards),
               static_cast<std::uint32_t>(chosen.replicas), wire::type_id<ledger>(),
               chosen.copysets},
              std::make_unique<detail::typed_schema<ledger, shards::census, post, repeatable_post,
                                                    traced<false>, traced<true>>>(),
              gossip::random(1)} {
        const detail::replay done(env, store, from.read_all());
    }

    detail::environment env;
    detail::store store{env, detail::bytes_of("the key of the hash tables")};
};

} // namespace ledgers
