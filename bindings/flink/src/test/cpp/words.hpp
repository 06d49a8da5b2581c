// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <joinery/crdt/g_counter.hpp>
#include <joinery/crdt/g_map.hpp>
#include <joinery/crdt/g_set.hpp>
#include <joinery/crdt/struct.hpp>

#include <cstdint>
#include <map>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>

namespace crdt = joinery::crdt;

/// Counts words, and records the replica ids that it has counted under.
struct word_count {
    using batch = std::map<std::string, std::uint64_t>;
    struct totals {
        crdt::g_map<std::string, crdt::g_counter> words;
        crdt::g_set<std::uint64_t> ids;
        static constexpr std::string_view schema_name = "word_count";
    };

    std::string site; ///< tells the partitions of two clusters of workers apart

    void process(batch& words, std::string_view line) const {
        std::istringstream in{std::string(line)};
        for (std::string word; in >> word;) {
            if (word == "bad") throw std::runtime_error("no word");
            ++words[word];
        }
    }
    totals fold(const batch& words, crdt::replica_id me, const totals& before) const {
        me = crdt::replica_id::of(site, me.value);
        totals change;
        change.ids.add(me, me.value);
        change.words = before.words.delta_of(
            words, [&](crdt::g_counter& count, auto more) { return count.increment(me, more); });
        return change;
    }
};
