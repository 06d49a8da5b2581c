// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "log_pattern.hpp"
#include "rotation.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

using log_time = std::chrono::steady_clock::time_point;

/// A file of a partition. All from `id` on holds for its present stamp.
struct log_copy {
    file_key key;
    std::string path;
    rotation name;
    std::uint64_t name_hash = 0;
    std::uint64_t listing = 0; ///< the last one that had it
    file_stamp stamp{};
    log_time changed_at; ///< when it was seen to change or move
    bool stale = true;   ///< the next scan reads its head, whatever its stamp is
    bool warned = false; ///< of its refusal

    std::uint64_t id = 0;
    bool provisional = false;
    std::string refusal;
    std::string sample;
    bool gzip = false;
    std::size_t width = 1;               ///< of a code unit
    std::uint32_t trailer = 0;           ///< gzip: the length of its last member, modulo 2^32
    std::optional<std::uint64_t> length; ///< of its text
    bool drained = false;                ///< all of its complete records are handed out
    bool has_tail = false;               ///< drained, and an incomplete one follows
    std::string flaw;                    ///< drained, and its text breaks off

    std::uint64_t size() const { return stamp[1]; }
    bool is_plain() const { return !gzip && width == 1; }
    /// Whether its text is known to end at that position or before.
    bool ends_by(std::uint64_t position) const {
        if (length) return *length <= position;
        // The trailer saves unpacking all old logs at each start. It is wrong for several members,
        // so it is not asked where unpacking is cheap, or one member cannot fill the file.
        return gzip && width == 1 && size() > 64 * 1024 && size() < position &&
               trailer == (position & 0xffff'ffffU);
    }
    bool may_have_records(std::uint64_t position) const { return !drained && !ends_by(position); }
    /// Bytes of text behind a position: exact if it is plain, else an estimate.
    std::uint64_t rest(std::uint64_t position) const {
        if ((drained && !has_tail) || ends_by(position)) return 0;
        const std::uint64_t end = length.value_or((gzip ? trailer : size()) / width);
        return end >= position ? end - position : size();
    }
};

/// The files that begin with one record: a log, its copy, its gzip file.
struct known_log {
    std::uint64_t id = 0;
    std::uint64_t position = 0;    ///< behind the last record that was handed out
    std::vector<log_copy*> copies; ///< unpacked ones first, and then the longest
    std::string path;              ///< of the first copy, when it last had one
    std::string sample;
    std::uint64_t owed_until = 0; ///< it had text up to there
    bool has_successor = false;
    std::pair<std::uint64_t, std::uint64_t> written; ///< at most that of its successor
    std::optional<log_time> missing_since;
    std::optional<log_time> held_since; ///< newer logs have waited for its last record
    std::set<std::string, std::less<>> warned;

    /// Sorts the copies. False if they are not the same text. Precondition: there is one.
    bool adopt_copies() {
        std::ranges::sort(copies, [](const log_copy* a, const log_copy* b) {
            return std::forward_as_tuple(a->gzip, b->size(), b->name) <
                   std::forward_as_tuple(b->gzip, a->size(), a->name);
        });
        path = copies.front()->path;
        owed_until = copies.front()->provisional ? 0 : position + copies.front()->rest(position);
        return std::ranges::all_of(copies, [&](const log_copy* each) {
            if (each->sample.starts_with(sample)) sample = each->sample;
            return sample.starts_with(each->sample);
        });
    }
    bool is_quiet(log_time now, std::chrono::milliseconds settle) const {
        return std::ranges::all_of(
            copies, [&](const log_copy* each) { return now - each->changed_at >= settle; });
    }
    /// The longest copy that ends in an incomplete record, or breaks off.
    log_copy* unfinished_copy() const {
        log_copy* longest = nullptr;
        for (log_copy* each : copies)
            if (each->drained && (longest == nullptr || each->length > longest->length))
                longest = each;
        if (longest == nullptr) return nullptr;
        const bool has_tail = longest->has_tail && !longest->ends_by(position);
        return has_tail || (!longest->flaw.empty() && copies.front()->gzip) ? longest : nullptr;
    }
};

/// By name within a series, and otherwise by the time of the last write.
inline void sort_oldest_first(std::vector<known_log*>& logs) {
    const auto name = [](const known_log* log) -> const rotation& {
        return log->copies.front()->name;
    };
    std::ranges::stable_sort(logs, [&](auto* a, auto* b) { return name(a) < name(b); });
    for (std::size_t i = logs.size(); i-- > 0;) {
        known_log& log = *logs[i];
        log.written = {log.copies.front()->stamp[2], log.copies.front()->stamp[3]};
        log.has_successor =
            i + 1 < logs.size() && name(logs[i + 1]).series() == name(&log).series();
        if (log.has_successor) log.written = (std::min)(log.written, logs[i + 1]->written);
    }
    std::ranges::stable_sort(logs, {}, &known_log::written);
}

} // namespace joinery::extras::detail
