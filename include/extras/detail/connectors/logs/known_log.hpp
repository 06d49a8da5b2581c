// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../files/file_form.hpp"
#include "file_tail.hpp"
#include "log_note.hpp"
#include "log_pattern.hpp"
#include "rotation.hpp"
#include "text_digest.hpp"
#include "zero_gap.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

using log_time = std::chrono::steady_clock::time_point;

class growing_text;

/// Seconds since a file was last written, by the wall clock.
inline double age_of(const file_stamp& stamp) {
    const std::chrono::duration<double> now = std::chrono::system_clock::now().time_since_epoch();
    return now.count() - static_cast<double>(stamp[2]) - static_cast<double>(stamp[3]) / 1e9;
}
/// Whether no write to a file can be under way, even on another machine.
inline bool is_abandoned(const file_stamp& stamp) { return age_of(stamp) > 60; }

struct checked_prefix {
    text_digest digest;
    std::uint64_t gaps = 0;  ///< hash_of_gaps of those that were read as zeros
    bool may_change = false; ///< it has zeros that text may replace
};

/// Cached digests and length of a file's text, valid while the file only grows.
struct checked_text {
    std::uint64_t since = 0; ///< the listing that found the file new or overwritten
    file_tail tail = {};
    std::vector<checked_prefix> digests = {}; ///< the most recently used last
    std::optional<std::uint64_t> length = {}; ///< where it ends or breaks off, at this stamp
    std::shared_ptr<growing_text> text = {};  ///< while a digest is being computed
    bool has_met_zeros = false;               ///< in that text

    void add(const text_digest& digest, const zero_gaps& gaps, bool may_change = false) {
        const checked_prefix next{digest, hash_of_gaps(gaps, digest.length()), may_change};
        std::erase_if(digests, [&](const checked_prefix& each) {
            return each.digest.length() == digest.length() && each.gaps == next.gaps;
        });
        digests.push_back(next);
    }
    void trim() {
        constexpr std::ptrdiff_t most = 16;
        if (std::ssize(digests) > most) digests.erase(digests.begin(), digests.end() - most);
    }
};

/// A file of a partition. All from `head` on holds for its present stamp.
struct log_copy {
    /// A file up to this size is compared at once, and whole after each change.
    static constexpr std::uint64_t small_size = 256 * 1024;

    file_key key;
    std::string path;
    rotation name;
    std::uint64_t series = 0; ///< the id of its log
    std::uint64_t name_hash = 0;
    std::uint64_t listing = 0; ///< the last one that had it
    file_stamp stamp{};
    log_time changed_at;     ///< when it was seen to change or move
    bool stale = true;       ///< the next scan reads its head, whatever its stamp is
    bool warned = false;     ///< of its refusal
    bool is_named = false;   ///< in a warning that it is a copy
    bool is_touched = false; ///< it was written to, and has not grown
    checked_text checked;

    std::uint64_t head = 0;  ///< the digest of its first record
    std::uint64_t id = 0;    ///< of the known_log that it is a copy of, or 0
    bool is_matched = false; ///< the id was confirmed after its last change
    bool is_assumed = false; ///< it counts as read by its length, until there is time to compare it
    bool provisional = false;
    bool has_early_zeros = false; ///< text in their place would make it another file
    std::string refusal;
    std::string sample;
    bool gzip = false;
    bool is_converted = false;
    std::size_t width = 1;               ///< of a code unit
    std::uint32_t trailer = 0;           ///< gzip: the length of its last member, modulo 2^32
    std::optional<std::uint64_t> length; ///< of its text
    bool drained = false;                ///< all of its complete records are handed out
    bool has_tail = false;               ///< drained, and an incomplete one follows
    std::string flaw;                    ///< drained, and its text breaks off

    std::uint64_t size() const { return stamp[1]; }
    bool is_plain() const { return !gzip && !is_converted; }
    std::pair<std::uint64_t, std::uint64_t> written() const { return {stamp[2], stamp[3]}; }
    /// Whether its path has led to another file, or to none.
    bool has_left(const readable_file& opened) const {
        return opened.error() == ENOENT || (opened.error() == 0 && opened.stamp()[0] != key.second);
    }
    /// Its text is no longer than this.
    std::uint64_t reach() const { return length.value_or(checked.length.value_or(UINT64_MAX)); }
    bool ends_by(std::uint64_t position) const { return length ? *length <= position : is_assumed; }
    /// A guess for a large file that was never compared. A trailer is wrong for several members.
    bool seems_to_end_at(std::uint64_t position) const {
        if (is_converted || position <= small_size || !checked.digests.empty()) return false;
        return length ? *length == position : trailer == (position & 0xffff'ffffU);
    }
    void unmatch() {
        id = 0;
        is_matched = is_assumed = drained = has_tail = false;
    }
    bool may_have_records(std::uint64_t position) const { return !drained && !ends_by(position); }
    /// Bytes of text behind a position: exact if it is plain, else an estimate.
    std::uint64_t rest(std::uint64_t position) const {
        if ((drained && !has_tail) || ends_by(position)) return 0;
        const std::uint64_t end = length.value_or((gzip ? trailer : size()) / width);
        return end >= position ? end - position : size();
    }
};

/// The files of each log, by its id.
using series_files = std::map<std::uint64_t, std::vector<log_copy*>>;

/// Texts with the same first record get its digest as their id, or one of the next ids.
inline constexpr std::uint64_t id_step = cut_bits + 1;
inline constexpr std::uint64_t most_alike = std::uint64_t{1} << 20U;

/// One text, and the files that have it or a prefix of it: the original, a copy, a gzip file.
struct known_log {
    std::uint64_t id = 0;
    std::uint64_t position = 0;    ///< behind the last record that was handed out
    log_note note;                 ///< of that record, or of the last one that is to be replayed
    std::vector<log_copy*> copies; ///< the best to read first
    std::string path;              ///< of the first copy, when it last had one
    std::uint64_t series = 0;      ///< the same
    std::string sample;
    std::uint64_t owed_until = 0; ///< it had text up to there
    bool has_successor = false;
    bool is_closed = false;  ///< it was seen when its writer had gone on to another file
    bool is_missed = false;  ///< its absence was dealt with
    bool is_claimed = false; ///< by a file whose path does not suggest it, and no warning says so
    std::string loss;        ///< what is lost unless it comes back
    std::optional<log_time> seen_at;
    std::pair<std::uint64_t, std::uint64_t> written; ///< at most that of its successor
    std::optional<log_time> missing_since;
    std::optional<log_time> held_since;   ///< newer logs have waited for its last record
    std::optional<log_time> shared_since; ///< it has had several copies
    zero_gaps gaps;                       ///< that its bookmarks have
    std::optional<log_time> waits_since;  ///< for text in place of the next gap
    std::uint64_t length_then = 0;
    std::uint64_t settled = 0; ///< gaps up to there are not waited for
    std::set<std::string, std::less<>> warned;

    /// Sorts the copies. False if they are not the same text. Precondition: there is one.
    bool adopt_copies(bool are_compared) {
        std::ranges::sort(copies, [&](const log_copy* a, const log_copy* b) {
            if (are_compared && a->reach() != b->reach()) return a->reach() > b->reach();
            return std::forward_as_tuple(a->gzip, b->size(), b->name) <
                   std::forward_as_tuple(b->gzip, a->size(), a->name);
        });
        path = copies.front()->path;
        series = copies.front()->series;
        if (are_compared && !sample.starts_with(copies.front()->sample)) sample.clear();
        owed_until = copies.front()->provisional ? 0 : position + copies.front()->rest(position);
        return std::ranges::all_of(copies, [&](const log_copy* each) {
            if (each->sample.starts_with(sample)) sample = each->sample;
            return sample.starts_with(each->sample);
        });
    }
    /// The low bits for the bookmark of a gap; 0 if it has too many.
    std::uint64_t remember(const zero_gap& gap) {
        const auto index = static_cast<std::uint64_t>(std::ranges::find(gaps, gap) - gaps.begin());
        if (index >= gap_bit) return 0;
        if (index == gaps.size()) gaps.push_back(gap);
        return gap_bit | index;
    }
    /// The same for the last of them.
    std::uint64_t remember(const record_gaps& passed) {
        if (passed.earlier) remember(*passed.earlier);
        return remember(passed.last);
    }
    bool has_early_gap() const {
        return std::ranges::any_of(gaps,
                                   [](const zero_gap& each) { return each.begin < head_size; });
    }
    void rewind() {
        position = owed_until = length_then = 0;
        note = {};
        seen_at.reset();
        gaps.clear();
        stop_waiting();
    }
    /// One wait serves all gaps that the copy has by now. `read`: how much text it has at least.
    void wait_at_gap(log_copy& copy, std::uint64_t read, log_time now,
                     std::chrono::milliseconds settle) {
        copy.drained = copy.has_tail = true;
        if (waits_since) return;
        waits_since = is_abandoned(copy.stamp) ? now - settle : now;
        length_then = (std::max)(read, copy.length.value_or(copy.size() / copy.width));
    }
    void stop_waiting() {
        waits_since.reset();
        settled = length_then;
        for (log_copy* each : copies) each->drained = each->has_tail = false;
    }
    bool is_read_text(const text_digest& text) const {
        return text.length() == note.end && (note.digest == 0 || note.digest == text.value());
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

} // namespace joinery::extras::detail
