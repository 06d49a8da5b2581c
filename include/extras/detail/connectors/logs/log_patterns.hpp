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
#include <system_error>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The patterns of `logs`, and the checks that no file counts in two partitions.
///
/// State      the bookmarks of each partition that was resumed here, or that the job has told of.
/// Different partitions may call it from different threads.
class log_patterns {
public:
    explicit log_patterns(std::vector<std::string> texts) : texts_(std::move(texts)) {}

    void note_bookmarks(std::uint32_t p, const stream::resume_point& point) {
        const std::scoped_lock lock(mutex_);
        if (point.job != nullptr)
            for (const auto& [other, read] : *point.job) bookmarks_[other] = read;
        std::vector<stream::bookmark>& own = bookmarks_[p];
        own.assign(point.read.begin(), point.read.end());
        own.insert(own.end(), point.replay.begin(), point.replay.end());
    }
    /// Whether check_bookmarks has thrown.
    bool has_refused() const { return has_refused_; }

    /// Throws a source_failure if an earlier pattern matches a file of partition p, or any pattern
    /// matches a rotated file that p follows.
    void check_overlap(std::uint32_t p, const log_catalog& catalog) const {
        const bool has_unmatched = std::ranges::any_of(
            catalog.files(), [&](const auto& each) { return catalog.is_unmatched(each.first); });
        for (std::uint32_t other = 0; other < (has_unmatched ? texts_.size() : p); ++other) {
            if (other == p) continue;
            for (const log_listing::file& file : log_pattern(texts_[other]).list(false).files) {
                const auto own = catalog.files().find(file.key);
                if (own == catalog.files().end()) continue;
                if (other > p && !catalog.is_unmatched(file.key)) continue;
                // It may have been renamed since the partition has listed it.
                std::error_code gone;
                if (!std::filesystem::equivalent(own->second.path, file.path, gone)) continue;
                throw stream::source_failure(
                    printable(own->second.path + " belongs to both patterns " + texts_[other] +
                              " and " + texts_[p] + ", and would count twice; narrow one of them"));
            }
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
                if (std::ranges::none_of(*its_files, has_it)) refuse(file.path, other, p);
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
            for (const log_copy& file : files_of(other, opener)) {
                if (bookmark_in(opener, file, missing) == nullptr) continue;
                if (known == others.end() || bookmark_in(opener, file, known->second) == nullptr)
                    refuse(file.path, p, other);
            }
        }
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
        throw stream::input_changed(printable(
            path + " was read by partition " + std::to_string(from) + ", whose pattern is now " +
            texts_[from] + ", and would count again under " + texts_[to] +
            "; put the patterns back as they were, and add new ones at the end"));
    }

    std::vector<std::string> texts_;
    std::mutex mutex_;
    stream::bookmarks_by_partition bookmarks_;
    std::atomic<bool> has_refused_ = false;
};

} // namespace joinery::extras::detail
