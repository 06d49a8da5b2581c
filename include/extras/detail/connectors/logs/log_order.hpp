// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../logs_options.hpp"
#include "known_log.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Whether higher numbers look newer: most were written later than the number before, and the file
/// without a number last. `files` are those of one log.
inline bool seems_rising(const std::vector<log_copy*>& files) {
    std::map<int, const log_copy*> numbered;
    for (const log_copy* each : files)
        if (const auto number = each->name.number()) numbered[*number] = each;
    if (numbered.size() < 2) return false;
    const log_copy* lowest = numbered.begin()->second;
    const log_copy* highest = numbered.rbegin()->second;
    for (const log_copy* each : files)
        if (!each->name.number() && each->written() < highest->written()) return false;
    int votes = 0;
    const log_copy* before = lowest;
    for (const auto& [number, each] : numbered) {
        if (each->written() != before->written())
            votes += each->written() > before->written() ? 1 : -1;
        before = each;
    }
    return votes > 0 && (lowest->gzip || !highest->gzip); // old files are the ones that get packed
}

/// `doubtful` counts as falling, although the times of the files suggest otherwise.
enum class number_order : std::uint8_t { falling, doubtful, rising };

/// Times alone never make numbers rise beside a file without one: a late write or a copy of the
/// folder gives logrotate's files the same times. `files` are those of one log.
inline number_order order_of_numbers(const std::vector<log_copy*>& files, log_numbering option) {
    if (option == log_numbering::higher_is_newer) return number_order::rising;
    if (option != log_numbering::detect || !seems_rising(files)) return number_order::falling;
    const auto has_number = [](const log_copy* each) { return each->name.number().has_value(); };
    return std::ranges::all_of(files, has_number) ? number_order::rising : number_order::doubtful;
}

/// Files of two logs for each group of logs whose names differ only in numbers.
inline auto numbered_alike(const series_files& all) {
    std::map<std::string_view, std::pair<const log_copy*, const log_copy*>> by_stem;
    for (const auto& [id, files] : all) {
        auto& [first, second] = by_stem[files.front()->name.stem()];
        (first == nullptr ? first : second) = files.front();
    }
    std::erase_if(by_stem, [](const auto& each) { return each.second.second == nullptr; });
    return by_stem;
}

/// By name within a series, and otherwise by the time of the last write.
inline void sort_oldest_first(std::vector<known_log*>& logs) {
    const auto name = [](const known_log* log) -> const rotation& {
        return log->copies.front()->name;
    };
    std::ranges::stable_sort(logs, [&](auto* a, auto* b) { return name(a) < name(b); });
    for (std::size_t i = logs.size(); i-- > 0;) {
        known_log& log = *logs[i];
        log.written = log.copies.front()->written();
        log.has_successor =
            i + 1 < logs.size() && name(logs[i + 1]).series() == name(&log).series();
        if (log.has_successor) log.written = (std::min)(log.written, logs[i + 1]->written);
    }
    std::ranges::stable_sort(logs, {}, &known_log::written);
}

} // namespace joinery::extras::detail
