// SPDX-License-Identifier: Apache-2.0
#pragma once

// Looks for known texts in files that a partition does not read. Only the start of a file is
// compared, so that a poll can do it at once.

#include "known_log.hpp"
#include "log_opener.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>

namespace joinery::extras::detail {

/// How much of the text that was read a file has.
enum class likeness : std::uint8_t { none, start, all };

inline log_copy copy_of(const log_listing::file& file) {
    log_copy copy;
    copy.key = file.key;
    copy.path = file.path;
    copy.stamp = file.stamp;
    return copy;
}

/// Leaves the file stale if it cannot be read. Throws file_replaced if it has moved.
inline void read_head(const log_opener& opener, log_copy& copy) {
    readable_file file(copy.path);
    if (copy.has_left(file)) throw file_replaced("a file has moved");
    try {
        const std::unique_ptr<log_reader> reader = opener.open(copy, std::move(file));
        const growing_text& text = reader->text();
        copy.head = reader->head().id;
        copy.sample = reader->head().sample;
        if (text.is_plain())
            copy.length = copy.size() - (std::min)(text.file().hole(), copy.size());
        copy.stale = false;
    } catch (const file_replaced&) {
        throw;
    } catch (const stream::source_failure&) {
        copy.head = 0;
    }
}

inline bool has_first_record(const log_copy& file, const known_log& log) {
    return file.head != 0 && log.id - file.head < most_alike * id_step;
}

/// Throws file_replaced.
inline likeness compare(const log_opener& opener, const log_copy& file, const known_log& log) {
    if (!has_first_record(file, log)) return likeness::none;
    if (log.note.end == 0) {
        if (file.sample.starts_with(log.sample)) return likeness::all;
        return log.sample.starts_with(file.sample) ? likeness::start : likeness::none;
    }
    log_copy uncached = file;
    uncached.checked = {};
    const std::uint64_t end = (std::min)(log.note.end, log_copy::small_size);
    try {
        const text_digest text = opener.digests().of(uncached, end, log.gaps);
        if (!text_digest::agreement(text.opening(), log.note.opening)) return likeness::none;
        if (text.length() < end || uncached.reach() < log.note.end) return likeness::start;
        return end < log.note.end || log.is_read_text(text) ? likeness::all : likeness::none;
    } catch (const file_replaced&) {
        throw;
    } catch (const stream::source_failure&) {
        return likeness::none;
    } catch (const prefix_digests::paused&) {
        return likeness::none;
    }
}

/// The log of which the file has all that was read, or null. Throws file_replaced.
inline const known_log* bookmark_in(const log_opener& opener, const log_copy& file,
                                    const std::map<std::uint64_t, known_log>& logs) {
    for (auto at = logs.lower_bound(file.head);
         at != logs.end() && has_first_record(file, at->second); ++at)
        if (at->second.note.end > 0 && compare(opener, file, at->second) == likeness::all)
            return &at->second;
    return nullptr;
}

} // namespace joinery::extras::detail
