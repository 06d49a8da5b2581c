// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "failure.hpp"
#include "word_count.hpp"

#include <joinery/extras/folder.hpp>
#include <joinery/stream/worker.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

namespace cluster {

inline void tell(const std::string& line) { std::cout << line << std::endl; }

// How far each partition is stable, with the roots of its counts. Equal digests: equal results.
inline std::string digest_of(const joinery::stream::progress& known) {
    const auto digest = joinery::wire::content_digest(joinery::wire::encode(known.certificate));
    std::array<char, 33> text{};
    std::snprintf(text.data(), text.size(), "%016llx%016llx",
                  static_cast<unsigned long long>(digest.hi),
                  static_cast<unsigned long long>(digest.lo));
    return text.data();
}

// The report that cluster_sequential writes, but for its windows.
inline void write_report(const word_count::batch& counted, const std::string& path) {
    std::FILE* out = std::fopen(path.c_str(), "wb");
    if (out == nullptr) throw system_failure("cannot write " + path);
    std::size_t words = 0;
    for (const auto& [word, count] : counted) {
        const bool is_word = word.front() != '#';
        words += is_word ? 1U : 0U;
        std::fprintf(out, "%s%s %llu\n", is_word ? "word " : "", word.c_str() + (is_word ? 0 : 1),
                     static_cast<unsigned long long>(count));
    }
    std::fprintf(out, "distinct_words %zu\n", words);
    const bool written = std::ferror(out) == 0;
    if (std::fclose(out) != 0 || !written) throw system_failure("cannot write " + path);
}

inline void tell_top_words(const word_count::batch& counted) {
    std::vector<std::pair<std::string, std::uint64_t>> words;
    for (const auto& each : counted)
        if (each.first.front() != '#') words.emplace_back(each);
    std::ranges::stable_sort(words, std::greater<>(), [](const auto& each) { return each.second; });
    words.resize(std::min<std::size_t>(words.size(), 10));
    for (const auto& [word, count] : words)
        tell("top word=" + word + " count=" + std::to_string(count));
}

// A worker that is told what the disks have, and nothing else, has what was stable. It takes only
// bytes that have the digest in their name.
inline void restore(const std::string& store, const std::string& out) {
    joinery::gossip::identity who;
    who.name = "restored";
    for (const auto& each : std::filesystem::directory_iterator(store)) {
        if (!each.is_directory()) continue;
        for (auto& record : joinery::extras::folder(each.path()).take_records())
            who.stored.push_back(std::move(record));
    }
    const joinery::stream::worker<word_count> worker(who);
    const std::size_t partitions = worker.state().certificate.size();
    const word_count::totals total = worker.total();
    if (worker.state().ends.empty()) throw failure("there is no certificate in " + store);
    if (total.size() != partitions)
        throw failure(store + " has the counts of " + std::to_string(total.size()) + " of " +
                      std::to_string(partitions) + " partitions");
    tell("restored partitions=" + std::to_string(partitions) +
         " digest=" + digest_of(worker.state()));
    word_count::batch counted = word_count::sum(total);
    for (const char* each : {"#bytes", "#lines", "#words", "#unreadable_files"}) counted[each] += 0;
    tell_top_words(counted);
    write_report(counted, out);
}

} // namespace cluster
