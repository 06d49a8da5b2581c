// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <joinery/crdt/g_counter.hpp>
#include <joinery/crdt/g_map.hpp>
#include <joinery/crdt/g_set.hpp>
#include <joinery/crdt/lww_register.hpp>
#include <joinery/crdt/or_set.hpp>
#include <joinery/shards.hpp>

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace sharded {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace shards = joinery::shards;

// The id of a write, and then the latest writes that its command saw: those that no other had seen.
using trace = std::vector<std::uint64_t>;

inline trace trace_of(std::uint64_t id, const crdt::g_set<trace>& seen) {
    std::set<std::uint64_t> earlier;
    for (const trace& each : seen) earlier.insert(each.begin() + 1, each.end());
    trace made{id};
    for (const trace& each : seen)
        if (!earlier.contains(each.front())) made.push_back(each.front());
    return made;
}

// A space that shows which writes have run on it, how often, and what they saw.
struct ledger {
    crdt::g_map<std::uint64_t, crdt::g_counter> runs; // of each count, by its id
    crdt::g_counter total;                            // too low if a replica id is reused
    crdt::g_set<std::uint64_t> notes;
    crdt::g_set<trace> traces;
    crdt::or_set<std::uint64_t> items;
    crdt::lww_register<std::uint64_t> last; // needs the wall clock
    static constexpr std::string_view schema_name = "ledger";
};

// A second run of it would show. With the verb add, remove or clear it also edits the items.
struct count {
    BOOST_HANA_DEFINE_STRUCT(count, (std::uint64_t, id), (std::string, verb));
    static constexpr std::string_view schema_name = "count";
    void operator()(gossip::changes<ledger>& change, crdt::stamp_t stamp) const {
        const auto increment = [](auto& counter, auto me) { return counter.increment(me); };
        change(&ledger::runs, [&](auto& runs, auto me) { return runs.update(me, id, increment); });
        change(&ledger::total, increment);
        change(&ledger::last, [&](auto& last, auto me) { return last.assign(me, stamp, id); });
        change(&ledger::traces, [&](auto& all, auto me) { return all.add(me, trace_of(id, all)); });
        if (verb == "count") return;
        change(&ledger::items, [&](auto& items, auto me) {
            const std::uint64_t item = id % 2;
            if (verb == "add") return items.add(me, item);
            return verb == "remove" ? items.remove(me, item) : items.clear(me);
        });
    }
};

// A second run changes nothing, so it is retried on another member. Two runs may see different
// writes, so its trace names none.
struct note {
    BOOST_HANA_DEFINE_STRUCT(note, (std::uint64_t, id));
    static constexpr std::string_view schema_name = "note";
    static constexpr bool repeatable = true;
    void operator()(gossip::changes<ledger>& change) const {
        change(&ledger::notes, [&](auto& notes, auto me) { return notes.add(me, id); });
        change(&ledger::traces, [&](auto& all, auto me) { return all.add(me, trace{id}); });
    }
};

// As a history has it, see check.cpp.
inline std::string text_of(const ledger& space) {
    std::string text = std::to_string(static_cast<std::uint64_t>(space.total.value()));
    for (const auto& [id, runs] : space.runs)
        for (auto left = runs.value(); left > 0; --left) text += ' ' + std::to_string(id);
    for (const std::uint64_t id : space.notes) text += ' ' + std::to_string(id);
    text += " ;";
    for (const std::uint64_t item : space.items) text += ' ' + std::to_string(item);
    for (const trace& each : space.traces) {
        text += " ;";
        for (const std::uint64_t id : each) text += ' ' + std::to_string(id);
    }
    return text;
}

} // namespace sharded
