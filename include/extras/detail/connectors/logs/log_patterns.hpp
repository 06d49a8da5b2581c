// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_source.hpp"
#include "../../system/text.hpp"
#include "log_catalog.hpp"
#include "log_pattern.hpp"
#include "log_search.hpp"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The patterns of `logs`, and the checks that no file counts in two partitions.
///
/// State      the bookmarks of all partitions, as of the last resume.
/// Different partitions may call it from different threads.
class log_patterns {
public:
    explicit log_patterns(std::vector<std::string> texts) : texts_(std::move(texts)) {}

    void note_bookmarks(std::uint32_t p, const stream::resume_point& point) {
        const std::scoped_lock lock(mutex_);
        if (point.job != nullptr) bookmarks_ = *point.job;
        std::vector<stream::bookmark>& own = bookmarks_[p];
        own.assign(point.read.begin(), point.read.end());
        own.insert(own.end(), point.replay.begin(), point.replay.end());
    }
    /// Whether check_bookmarks has thrown.
    bool has_refused() const { return has_refused_; }

    /// Throws a source_failure if another pattern matches a file of partition p, or may follow one
    /// that p matches. So neither of the two partitions reads that file.
    void check_overlap(std::uint32_t p, const log_catalog& catalog, bool follows_rotated) const {
        for (std::uint32_t other = 0; other < texts_.size(); ++other) {
            if (other == p) continue;
            const log_listing found = log_pattern(texts_[other]).list(follows_rotated);
            for (const log_listing::file& file : found.files) check_shared(file, other, p, catalog);
            for (const auto& [file, origin] : found.rotated)
                if (!catalog.is_unmatched(file.key)) check_shared(file, other, p, catalog, origin);
        }
    }

    /// Throws input_changed if a file that one partition has read now belongs to another, and p is
    /// one of the two. Returns false if a file has changed meanwhile, so that it cannot tell.
    /// Precondition: p has read nothing since it was resumed.
    bool check_bookmarks(std::uint32_t p, log_catalog& catalog) {
        const std::map<std::uint32_t, logs> others = bookmarks_beside(p);
        try {
            check_unread_files(p, catalog, others);
            check_missing_files(p, catalog, others);
            return true;
        } catch (const file_replaced&) {
            return false;
        }
    }

private:
    using logs = std::map<std::uint64_t, known_log>;
    static constexpr std::uint64_t longest_banner = 4096;

    void check_shared(const log_listing::file& file, std::uint32_t other, std::uint32_t p,
                      const log_catalog& catalog, const std::string& origin = {}) const {
        const auto own = catalog.files().find(file.key);
        if (own == catalog.files().end()) return;
        // It may have been renamed since the partition has listed it.
        std::error_code gone;
        if (!std::filesystem::equivalent(own->second.path, file.path, gone)) return;
        throw stream::source_failure(printable(
            own->second.path + " belongs to both patterns " + texts_[(std::min)(p, other)] +
            " and " + texts_[(std::max)(p, other)] +
            (origin.empty() ? "" : ", as a rotated file of " + origin) +
            ", and would count twice; narrow one of them, and leave each file that was read to "
            "the pattern that has read it"));
    }

    std::map<std::uint32_t, logs> bookmarks_beside(std::uint32_t p) {
        const std::scoped_lock lock(mutex_);
        std::map<std::uint32_t, logs> all;
        for (const auto& [other, read] : bookmarks_) {
            if (other == p || other >= texts_.size()) continue;
            logs& known = all[other];
            for (const stream::bookmark& each : read) {
                if (each.end == stream::resume_point::dropped) continue;
                known_log& log = known[each.file & ~cut_bits];
                log.id = each.file & ~cut_bits;
                if (each.end > log.note.end) log.note = log_note::of(each);
            }
        }
        return all;
    }

    // Two servers may write equal files, so a file has moved only if its old pattern has none.
    void check_unread_files(std::uint32_t p, log_catalog& catalog,
                            const std::map<std::uint32_t, logs>& others) {
        const log_opener& opener = catalog.opener();
        for (const auto& [other, known] : others) {
            std::optional<std::vector<log_copy>> its_files;
            for (const auto& [key, file] : catalog.files()) {
                if (file.id == 0 || catalog.log(file.id).note.end > 0) continue;
                const known_log* read = bookmark_in(opener, file, known);
                if (read == nullptr) continue;
                if (!its_files) its_files = files_of(other, opener);
                const auto has_it = [&](const log_copy& each) {
                    return compare(opener, each, *read) == likeness::all;
                };
                if (std::ranges::none_of(*its_files, has_it) &&
                    has_moved(file, *read, p, catalog.logs(), catalog))
                    refuse(file.path, other, p);
            }
        }
    }

    // A pattern that was narrowed because of an overlap keeps bookmarks of files that the other
    // partition has read too. Without that one's bookmarks, only a pattern that has none of its
    // files left shows a move.
    void check_missing_files(std::uint32_t p, log_catalog& catalog,
                             const std::map<std::uint32_t, logs>& others) {
        const log_opener& opener = catalog.opener();
        const bool has_none = std::ranges::none_of(catalog.logs(), [](const auto& each) {
            return each.second.note.end > 0 && !each.second.copies.empty();
        });
        logs missing;
        for (const auto& [id, log] : catalog.logs())
            if (log.note.end > 0 && log.copies.empty() && (has_none || !log.is_closed))
                missing[id] = log;
        for (std::uint32_t other = 0; other < texts_.size() && !missing.empty(); ++other) {
            const auto known = others.find(other);
            if (other == p || (known == others.end() && !has_none)) continue;
            const logs its_own = known == others.end() ? logs() : known->second;
            for (const log_copy& file : files_of(other, opener)) {
                const known_log* read = bookmark_in(opener, file, missing);
                if (read == nullptr || bookmark_in(opener, file, its_own) != nullptr) continue;
                if (has_moved(file, *read, other, its_own, catalog)) refuse(file.path, p, other);
            }
        }
    }

    // Whether a file of partition `to` is the one that another partition has read, and does not
    // merely begin with the same banner. `known` are the bookmarks of `to`.
    bool has_moved(const log_copy& file, const known_log& read, std::uint32_t to, const logs& known,
                   const log_catalog& catalog) const {
        const rotation name = catalog.name_of(file.path);
        if (!may_be_of(read, name.series())) return false;
        logs own;
        for (const auto& [id, log] : known)
            if (log.note.end > 0 && may_be_of(log, name.series())) own[id] = log;
        if (own.empty()) return true;
        const auto was_read = [&](const log_copy& each) {
            return bookmark_in(catalog.opener(), each, own) != nullptr;
        };
        // If `to` has been reading this very log, only an older file can be another's.
        bool has_log = false;
        for (const log_copy& each : files_of(to, catalog.opener())) {
            const rotation other = catalog.name_of(each.path);
            if (other.series() != name.series() || !was_read(each)) continue;
            if (other < name || each.written() < file.written()) return false;
            has_log = true;
        }
        if (has_log)
            return std::ranges::contains(log_pattern(texts_[to]).list(false).files, file.key,
                                         &log_listing::file::key);
        // Its own files of that name were deleted, or have moved too.
        for (std::uint32_t p = 0; p < texts_.size(); ++p)
            if (std::ranges::any_of(files_of(p, catalog.opener()), was_read)) return true;
        return read.note.end > longest_banner;
    }
    // A bookmark has the name of its log, below whatever folder its pattern began with.
    static bool may_be_of(const known_log& log, std::string_view series) {
        if (log.note.series == 0) return true; // it has no note
        while (log_note::short_series(log_pattern::id_of_relative(series)) != log.note.series) {
            if (!series.contains('/')) return false;
            series.remove_prefix(series.find('/') + 1);
        }
        return true;
    }

    std::vector<log_copy> files_of(std::uint32_t p, const log_opener& opener) const {
        const log_listing found = log_pattern(texts_[p]).list(true);
        std::vector<log_copy> all;
        for (const log_listing::file& each : found.files) all.push_back(copy_of(each));
        for (const auto& [each, origin] : found.rotated) all.push_back(copy_of(each));
        for (log_copy& each : all) read_head(opener, each);
        return all;
    }

    [[noreturn]] void refuse(const std::string& path, std::uint32_t from, std::uint32_t to) {
        has_refused_ = true;
        throw stream::input_changed(
            printable(path + " was read by partition " + std::to_string(from) +
                      ", whose pattern is now " + texts_[from] + ", and would count again under " +
                      texts_[to] + "; put the patterns back so that only partition " +
                      std::to_string(from) + " has it, and add new ones at the end"));
    }

    std::vector<std::string> texts_;
    std::mutex mutex_;
    stream::bookmarks_by_partition bookmarks_;
    std::atomic<bool> has_refused_ = false;
};

} // namespace joinery::extras::detail
