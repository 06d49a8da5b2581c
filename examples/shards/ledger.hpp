// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <joinery/crdt/g_counter.hpp>
#include <joinery/crdt/g_map.hpp>
#include <joinery/crdt/g_set.hpp>
#include <joinery/crdt/lww_register.hpp>
#include <joinery/shards.hpp>

#include <cstdint>
#include <string>
#include <string_view>

namespace sharded {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace shards = joinery::shards;

// A space that shows which writes have run on it, and how often.
struct ledger {
    using counters = crdt::g_map<std::uint64_t, crdt::g_counter>;
    BOOST_HANA_DEFINE_STRUCT(ledger, (counters, runs), // of each count, by its id
                             (crdt::g_counter, total), // too low if a replica id is reused
                             (crdt::g_set<std::uint64_t>, notes),
                             (crdt::lww_register<std::uint64_t>, last)); // needs the wall clock
    static constexpr std::string_view schema_name = "ledger";
    bool operator==(const ledger&) const = default;
};

// A second run of it would show.
struct count {
    BOOST_HANA_DEFINE_STRUCT(count, (std::uint64_t, id));
    static constexpr std::string_view schema_name = "count";
    void operator()(gossip::changes<ledger>& change, crdt::stamp_t stamp) const {
        const auto increment = [](auto& counter, auto me) { return counter.increment(me); };
        change(&ledger::runs, [&](auto& runs, auto me) { return runs.update(me, id, increment); });
        change(&ledger::total, increment);
        change(&ledger::last, [&](auto& last, auto me) { return last.assign(me, stamp, id); });
    }
};

// A second run changes nothing, so it is retried on another member.
struct note {
    BOOST_HANA_DEFINE_STRUCT(note, (std::uint64_t, id));
    static constexpr std::string_view schema_name = "note";
    static constexpr bool repeatable = true;
    void operator()(gossip::changes<ledger>& change) const {
        change(&ledger::notes, [&](auto& notes, auto me) { return notes.add(me, id); });
    }
};

// As a history has it: the total, then the id of each write, once for each run.
inline std::string text_of(const ledger& space) {
    std::string text = std::to_string(static_cast<std::uint64_t>(space.total.value()));
    for (const auto& [id, runs] : space.runs)
        for (auto left = runs.value(); left > 0; --left) text += ' ' + std::to_string(id);
    for (const std::uint64_t id : space.notes) text += ' ' + std::to_string(id);
    return text;
}

} // namespace sharded
