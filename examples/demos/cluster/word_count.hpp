// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "text.hpp"
#include "word_table.hpp"

#include <joinery/crdt/g_map.hpp>
#include <joinery/crdt/replica_id.hpp>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace cluster {

namespace crdt = joinery::crdt;

// The job: how often each word occurs. What begins with '#' is no word, but a sum.
struct word_count {
    using batch = std::map<std::string, std::uint64_t>;
    using totals = crdt::g_map<crdt::replica_id, word_table>; // by partition

    static void process(batch& found, std::string_view text) {
        if (text.empty()) {
            ++found["#unreadable_files"];
            return;
        }
        std::uint64_t words = 0;
        std::uint64_t lines = text.back() == '\n' ? 0 : 1;
        for (std::size_t at = 0; at < text.size();) {
            const std::size_t begin = at;
            std::size_t end = at; // of what is counted
            while (const std::size_t size = word_character_at(text, at)) {
                at += size;
                if (at - begin <= longest_word) end = at;
            }
            if (at != begin) {
                ++found[std::string(text.substr(begin, end - begin))];
                ++words;
            } else if (text[at++] == '\n') {
                ++lines;
            }
        }
        found["#words"] += words;
        found["#lines"] += lines;
        found["#bytes"] += text.size();
    }

    static totals fold(const batch& found, crdt::replica_id partition, const totals& before) {
        const word_table* known = before.find(partition);
        word_table change;
        for (const auto& [word, more] : found) {
            const bool is_new = known == nullptr || !known->counts.contains(word);
            change.counts[word] = more + (is_new ? 0 : known->counts.at(word));
        }
        return totals::lift(partition, std::move(change));
    }

    // The counts of all partitions together.
    static batch sum(const totals& all) {
        batch sums;
        for (const auto& [partition, table] : all.entries())
            for (const auto& [word, count] : table.counts) sums[word] += count;
        return sums;
    }
};

} // namespace cluster
