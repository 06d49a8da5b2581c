// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../logs_options.hpp"
#include "known_log.hpp"
#include "log_order.hpp"
#include "log_search.hpp"
#include "log_warnings.hpp"

#include <algorithm>
#include <cstdint>
#include <ctime>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Chooses which files a partition reads of those that rotation has renamed out of its pattern.
///
/// Value      it follows the files that the partition knows, by inode or by text, and all later
///            files of their logs. The older ones were there before the job, and stay unread. Of
///            a log without a known file it follows those that were written after the job's start.
/// Cost       an older file is opened only while a known text is missing.
class rotated_files {
public:
    using files = std::map<file_key, log_copy>;
    using logs = std::map<std::uint64_t, known_log>;
    using start_time = std::pair<std::uint64_t, std::uint64_t>; ///< as log_copy::written

    explicit rotated_files(std::optional<start_time> start = {}) : start_(start) {}

    bool follows(const file_key& key) const { return followed_.contains(key); }
    /// Nothing until a new job has listed its files, and under rules before those of 1.0.
    const std::optional<start_time>& start() const { return start_; }

    /// Adds the rotated files that are followed to the listing's files.
    void add_followed(log_listing& found, const log_pattern& pattern, const logs_options& options) {
        files previous = std::exchange(older_, {});
        std::map<std::string, std::vector<log_copy*>> by_origin;
        for (const auto& [file, origin] : found.rotated) {
            auto known = previous.extract(file.key);
            const bool is_same = known && known.mapped().stamp == file.stamp;
            log_copy& copy = older_[file.key] = is_same ? std::move(known.mapped()) : copy_of(file);
            if (!is_same || copy.path != file.path) {
                copy.path = file.path;
                copy.name = rotation(without_compression(file.path), true);
                copy.series = pattern.id_of(copy.name.series());
                copy.gzip = without_compression(file.path) != file.path;
            }
            by_origin[origin].push_back(&copy);
        }
        std::map<file_key, std::string> listed;
        for (const log_listing::file& each : found.files) listed[each.key] = each.path;
        followed_.clear();
        for (const auto& [origin, rotated] : by_origin)
            choose(origin, rotated, order_with_origin(origin, rotated, found, options.numbering));
        for (const auto& [file, origin] : found.rotated) {
            if (!follows(file.key)) continue;
            if (listed.try_emplace(file.key, file.path).second)
                found.files.push_back(file);
            else
                followed_.erase(file.key);
            older_.erase(file.key);
        }
        listed_ = std::move(listed);
        found_.clear();
    }

    /// Searches the older files for the known texts that the partition's files lack. False if the
    /// files must be listed again, because it has found one, or one has moved. `is_whole`: the
    /// listing lacks no file.
    bool has_all(const files& read, const logs& known, const log_opener& opener,
                 log_warnings& warnings, bool is_whole) {
        try {
            if (!older_.empty()) search(read, known, opener, warnings);
        } catch (const file_replaced&) {
            return false;
        }
        has_searched_ = true;
        if (start_ && !was_whole_) follow_later(known, warnings);
        was_whole_ = was_whole_ || is_whole;
        if (!start_ && opener.rules() >= stream::job_rules::v1_0) start_ = find_start(read);
        return found_.empty();
    }

private:
    // The file without a number may be missing until the next write.
    static number_order order_with_origin(const std::string& origin, std::vector<log_copy*> all,
                                          const log_listing& found, log_numbering option) {
        const auto listed = std::ranges::find(found.files, origin, &log_listing::file::path);
        log_copy current;
        current.stamp.fill(UINT64_MAX);
        if (listed != found.files.end()) current.stamp = listed->stamp;
        all.push_back(&current);
        return order_of_numbers(all, option);
    }
    // In doubt a file is followed if either its name or its time says that it is newer.
    void choose(const std::string& origin, const std::vector<log_copy*>& rotated,
                number_order order) {
        const log_copy* oldest = nullptr;
        for (log_copy* each : rotated) {
            each->name.set_rising(order == number_order::rising);
            if (!found_.contains(each->key) && !was_listed(*each, origin)) continue;
            followed_.insert(each->key);
            if (oldest == nullptr || is_before(*each, *oldest)) oldest = each;
        }
        if (oldest == nullptr) return;
        for (const log_copy* each : rotated)
            if (is_before(*oldest, *each) ||
                (order == number_order::doubtful && oldest->written() < each->written()))
                followed_.insert(each->key);
    }
    // The inode of a file that was deleted may go to the archive of an older one.
    bool was_listed(const log_copy& file, const std::string& origin) const {
        const auto found = listed_.find(file.key);
        if (found == listed_.end()) return false;
        const std::string& path = found->second;
        const std::string_view unpacked = without_compression(path);
        return (unpacked != path) == file.gzip &&
               (path == file.path || path == origin ||
                rotation(unpacked, true).series() == file.name.series());
    }
    // Numbers and dates, as before and after a change to `dateext`, have no order between them.
    static bool is_before(const log_copy& a, const log_copy& b) {
        if (a.name.number().has_value() != b.name.number().has_value())
            return a.written() < b.written();
        return a.name < b.name;
    }

    void search(const files& read, const logs& known, const log_opener& opener,
                log_warnings& warnings) {
        std::set<std::uint64_t> present;
        for (const auto& [key, copy] : read)
            if (const auto log = known.find(copy.id);
                log != known.end() && copy.reach() >= log->second.note.end)
                present.insert(copy.id);
        std::erase_if(in_vain_, [&](std::uint64_t id) {
            return !known.contains(id) || present.contains(id);
        });
        const auto is_missing = [&](const known_log& log) {
            return (log.note.end > 0 || log.seen_at) && !present.contains(log.id);
        };
        auto missing = known | std::views::values | std::views::filter(is_missing);
        if (missing.empty()) return;
        for (auto& [key, copy] : older_) {
            if (!copy.stale) continue;
            read_head(opener, copy);
            if (!copy.stale) in_vain_.clear();
        }
        // By the short ids that bookmarks have.
        std::map<std::uint64_t, bool> is_left;
        for (const known_log& log : missing) {
            if (in_vain_.contains(log.id) && has_searched_) continue;
            const bool is_found = find(log, read, opener);
            if (!is_found) in_vain_.insert(log.id);
            is_left[log.note.series] = is_left[log.note.series] || is_found;
        }
        for (const auto& [series, has_file] : is_left)
            if (!has_file && !has_searched_ && !start_)
                follow_all(series, opener.rules(), warnings);
    }
    // The present, but before the files that are to be read, and not before one that is left out.
    start_time find_start(const files& read) const {
        // Modification times lag behind the clock, by two seconds on FAT.
        const auto now = static_cast<std::uint64_t>(std::time(nullptr));
        start_time start{now - 2, 0};
        start_time latest{now + 2, 0}; // a file server's clock may be ahead
        for (const auto& [key, copy] : read) {
            if (copy.size() > 0) start = (std::min)(start, {copy.written().first - 1, 0});
            latest = (std::max)(latest, copy.written());
        }
        // A wrong date in the future would hide all files that are rotated until then.
        for (const auto& [key, copy] : older_)
            if (copy.written() <= latest) start = (std::max)(start, copy.written());
        return start;
    }
    // What was rotated while the job was down, of the logs that no bookmark leads to.
    void follow_later(const logs& known, log_warnings& warnings) {
        std::set<std::uint64_t> with_bookmark;
        for (const auto& [id, log] : known)
            if (log.note.end > 0 && !in_vain_.contains(id)) with_bookmark.insert(log.note.series);
        for (const auto& [key, copy] : older_) {
            if (copy.written() <= start_ || copy.size() == 0) continue;
            if (with_bookmark.contains(log_note::short_series(copy.series))) continue;
            found_.insert(key);
            warnings.add("reading " + copy.path + ": it was written after the job began");
        }
    }
    // Files may begin alike, so the newest one counts that has the text. The copy that copytruncate
    // has made of a current file may have only its start.
    bool find(const known_log& log, const files& read, const log_opener& opener) {
        for (const auto& [key, copy] : read)
            if (compare(opener, copy, log) == likeness::all) return true;
        const log_copy* best = nullptr;
        likeness most = log.is_closed ? likeness::all : likeness::start;
        for (const auto& [key, copy] : older_) {
            const likeness alike = compare(opener, copy, log);
            if (alike < most) continue;
            if (alike == most && best != nullptr && !is_better(copy, *best)) continue;
            best = &copy;
            most = alike;
        }
        if (best != nullptr) found_.insert(best->key);
        return best != nullptr;
    }
    // gzip may still be writing the file that lies beside its original.
    static bool is_better(const log_copy& file, const log_copy& than) {
        return is_before(than, file) || (than.gzip && !is_before(file, than));
    }
    // All files that were read of a log are gone, and the start was not stored. Rotation deletes
    // the oldest first, so those that are left came later, unless the log was truncated.
    // Releases before 1.0 have read rotated files and kept no bookmark.
    void follow_all(std::uint64_t series, stream::job_rules rules, log_warnings& warnings) {
        for (const auto& [key, copy] : older_) {
            if (log_note::short_series(copy.series) != series) continue;
            const bool reads = rules > stream::job_rules::v0_6;
            if (reads) found_.insert(key);
            warnings.add((reads ? "reading " : "left out ") + copy.path +
                         ": the file that was read last is gone, and this one may be older");
        }
    }

    files older_;                            ///< rotated, and not followed
    std::set<file_key> followed_;            ///< in the last listing
    std::map<file_key, std::string> listed_; ///< the paths of all files of the last listing
    std::set<file_key> found_;               ///< by the search since then
    std::set<std::uint64_t> in_vain_;        ///< logs that the older files lack
    std::optional<start_time> start_;
    bool has_searched_ = false;
    bool was_whole_ = false; ///< one of the listings
};

} // namespace joinery::extras::detail
