// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <joinery/wire/reader.hpp>
#include <joinery/wire/writer.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

namespace cluster {

// How often each word occurs in one partition: a type of this job's own. The counts only grow, so of
// two the greater one is the later. In its bytes a word leaves out the beginning that it shares with
// the one before, which takes half of the space of a crdt::g_map.
struct word_table {
    static constexpr std::string_view schema_name = "cluster.word_table";

    std::map<std::string, std::uint64_t> counts;

    bool merge(const word_table& other) {
        bool grew = false;
        for (const auto& [word, count] : other.counts) {
            std::uint64_t& mine = counts[word];
            grew = grew || mine < count;
            mine = std::max(mine, count);
        }
        return grew;
    }

    void write(joinery::wire::writer& w) const {
        w.varint(counts.size());
        std::string_view before;
        for (const auto& [word, count] : counts) {
            const std::size_t shared = shared_by(before, word);
            w.varint(shared);
            w.varint(word.size() - shared);
            w.raw(std::as_bytes(std::span(word).subspan(shared)));
            w.varint(count);
            before = word;
        }
    }
    void read(joinery::wire::reader& r) {
        using joinery::wire::errc;
        counts.clear();
        std::string word;
        for (std::size_t left = r.count(3); left > 0; --left) {
            const std::uint64_t shared = r.varint();
            if (shared > word.size()) return r.fail(errc::bad_value);
            const auto rest = r.raw(r.length());
            std::string next = word.substr(0, static_cast<std::size_t>(shared));
            for (const std::byte each : rest) next += static_cast<char>(each);
            const std::uint64_t count = r.varint();
            if (!r.ok()) return;
            const bool rises = counts.empty() || word < next;
            if (!rises || count == 0 || shared_by(word, next) != shared)
                return r.fail(errc::non_canonical);
            counts.emplace_hint(counts.end(), next, count);
            word = std::move(next);
        }
    }

    friend bool operator==(const word_table&, const word_table&) = default;

private:
    static std::size_t shared_by(std::string_view a, std::string_view b) {
        const auto end = std::mismatch(a.begin(), a.end(), b.begin(), b.end()).first;
        return static_cast<std::size_t>(end - a.begin());
    }
};

} // namespace cluster
