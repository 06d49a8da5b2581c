// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../detail/logs/known_log.hpp"
#include "../../detail/logs/log_pattern.hpp"
#include "../../detail/logs/log_warnings.hpp"
#include "../../logs_options.hpp"
#include "log_reader.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The files of a partition as of the last scan, and the logs that they are copies of.
///
/// Invariant  pointers to copies are valid until the next scan, those to logs until forget().
/// Cost       a scan lists the files, and reads the head of those that have changed.
class log_catalog {
public:
    log_catalog(log_pattern pattern, const logs_options& options, inflater::factory gunzip)
        : pattern_(std::move(pattern)), options_(options), gunzip_(gunzip) {}

    void set_framing(make_framing make) {
        make_ = std::move(make);
        order_.clear();
        logs_.clear();
        copies_.clear();
    }
    const log_pattern& pattern() const { return pattern_; }
    /// Whether the last scan has got through all files.
    bool is_scanned() const { return scanned_; }
    /// Whether a pattern has no file. A drop folder may well be empty.
    bool matches_nothing() const { return copies_.empty() && !pattern_.is_drop_folder(); }
    /// Why there may be files that are not known; else empty.
    const std::string& trouble() const { return trouble_; }
    /// The logs that have a copy, oldest first.
    const std::vector<known_log*>& order() const { return order_; }
    std::map<std::uint64_t, known_log>& logs() { return logs_; }
    log_warnings& warnings() { return warnings_; }
    log_copy* find(const file_key& key) {
        const auto found = copies_.find(key);
        return found == copies_.end() ? nullptr : &found->second;
    }

    log_time next_scan() const { return next_scan_; }
    void scan_soon() { next_scan_ = {}; }
    void scan(log_time now) {
        warnings_.begin_scan();
        new_files_ = 0;
        // A listing during a rotation can lack a file, so one that shows a change is repeated.
        for (int round = 0; round < 3 && list(now) && scanned_; ++round) {}
        group(now);
        scanned_at_ = now;
        const auto pause = std::max<log_time::duration>(
            options_.rescan, std::chrono::microseconds(100) * static_cast<std::int64_t>(entries_));
        next_scan_ = scanned_ && options_.rescan.count() > 0 ? now + pause : log_time{};
    }

    /// Nothing if the path no longer leads to that log, or cannot be read.
    std::unique_ptr<log_reader> open(log_copy& copy) {
        std::unique_ptr<log_reader> reader = probe(copy);
        if (reader && reader->head().id == copy.id) return reader;
        copy.stale = true;
        return nullptr;
    }
    void fail(const std::string& why) {
        trouble_ = why;
        warnings_.lasting(why);
    }

    /// Drops a log that has been missing for long enough. True if it is not known afterwards.
    bool forget(std::uint64_t id) {
        const auto found = logs_.find(id);
        if (found == logs_.end()) return scanned_;
        const std::optional<log_time> since = found->second.missing_since;
        if (!is_all_ || !since || scanned_at_ - *since < options_.forget_after) return false;
        logs_.erase(found);
        return true;
    }

private:
    static constexpr std::size_t most_new_files = 256; ///< in one scan, unless listing costs more

    // Returns whether a file has appeared, vanished, moved or become another log.
    bool list(log_time now) {
        const log_listing found = pattern_.list();
        trouble_.clear();
        if (!found.error.empty()) fail(found.error);
        entries_ = found.entries;
        scanned_ = true;
        ++listing_;
        bool changed = false;
        for (const log_listing::file& each : found.files) changed = note(each, now) || changed;
        const auto unlisted = [&](const auto& each) { return each.second.listing != listing_; };
        changed = std::erase_if(copies_, unlisted) > 0 || changed;
        for (const std::string& each : found.left_out) warnings_.lasting("left out " + each);
        return changed;
    }
    bool note(const log_listing::file& file, log_time now) {
        if (!copies_.contains(file.key) &&
            ++new_files_ > (std::max)(most_new_files, entries_ / 8)) {
            scanned_ = false;
            return true;
        }
        log_copy& copy = copies_[file.key];
        if (std::exchange(copy.listing, listing_) == listing_) return false; // a hard link
        const bool moved = copy.path != file.path;
        if (moved) {
            copy.key = file.key;
            copy.path = file.path;
            copy.name = rotation(file.path);
            copy.stale =
                std::exchange(copy.name_hash, file.name_hash) != file.name_hash || copy.stale;
            copy.changed_at = now;
        }
        const std::uint64_t id = copy.id;
        if (copy.stale || copy.stamp != file.stamp) identify(copy, now);
        return moved || copy.id != id;
    }

    std::unique_ptr<log_reader> probe(const log_copy& copy, file_stamp* stamp = nullptr) {
        readable_file file(copy.path);
        if (file.error() == ENOENT || (file.error() == 0 && file.stamp()[0] != copy.key.second))
            return nullptr;
        if (stamp != nullptr) *stamp = file.stamp();
        try {
            return std::make_unique<log_reader>(copy.path, std::move(file),
                                                make_(stream::job_rules::v0_4), options_.max_line,
                                                copy.name_hash, gunzip_);
        } catch (const file_replaced&) {
        } catch (const stream::source_failure& failure) {
            fail(failure.what());
        }
        return nullptr;
    }
    void identify(log_copy& copy, log_time now) {
        file_stamp stamp{};
        const std::unique_ptr<log_reader> reader = probe(copy, &stamp);
        copy.stale = !reader || was_just_written(stamp);
        if (!reader) return;
        const log_head& head = reader->head();
        const growing_text& text = reader->text();
        if (stamp == copy.stamp && head.id == copy.id) return;
        copy.stamp = stamp;
        copy.changed_at = now;
        copy.id = head.id;
        copy.provisional = head.provisional;
        copy.sample = head.sample;
        copy.gzip = text.file().is_gzip();
        copy.width = text.form().units.width;
        copy.length = text.is_plain() ? std::optional(copy.size()) : std::nullopt;
        copy.drained = copy.has_tail = false;
        copy.flaw.clear();
        copy.refusal = head.id == 0 && head.refusal.empty() ? text.flaw() : head.refusal;
        if (copy.refusal.empty()) copy.warned = false;
        if (copy.gzip && copy.size() >= 4) copy.trailer = trailer_of(text.file(), copy.size());
    }
    // The next write may get the same time, and the same size too.
    static bool was_just_written(const file_stamp& stamp) {
        const std::chrono::duration<double> now =
            std::chrono::system_clock::now().time_since_epoch();
        const double age =
            now.count() - static_cast<double>(stamp[2]) - static_cast<double>(stamp[3]) / 1e9;
        return age > -0.1 && age < 0.1;
    }
    static std::uint32_t trailer_of(const unpacked_file& file, std::uint64_t size) {
        try {
            const std::string bytes = file.stored(size - 4, 4);
            return bytes.size() == 4 ? code_units{4, false}.at(bytes, 0) : 0;
        } catch (const stream::source_failure&) {
            return 0; // reading the file reports it
        }
    }

    void group(log_time now) {
        for (auto& [id, log] : logs_) log.copies.clear();
        for (auto& [key, copy] : copies_) {
            if (copy.id != 0) logs_[copy.id].copies.push_back(&copy);
            const bool lasts =
                !copy.provisional || options_.complete || now - copy.changed_at >= options_.settle;
            if (!copy.refusal.empty() && lasts && !std::exchange(copy.warned, true))
                warnings_.add("left out " + copy.path + ": " + copy.refusal);
        }
        // An empty folder may be a mount point without its file system.
        const bool was_all =
            std::exchange(is_all_, scanned_ && trouble_.empty() && !copies_.empty());
        order_.clear();
        for (auto& [id, log] : logs_) {
            log.id = id;
            if (!log.copies.empty())
                log.missing_since.reset();
            else if (log.missing_since && !(is_all_ && was_all))
                *log.missing_since += now - scanned_at_; // this time does not count
            else if (!log.missing_since && is_all_)
                log.missing_since = now;
            if (log.copies.empty()) continue;
            order_.push_back(&log);
            if (!log.adopt_copies())
                warnings_.once(log,
                               "it begins with the same record as another file and then differs. "
                               "They count as one file, so records are missed");
        }
        sort_oldest_first(order_);
        if (matches_nothing() && trouble_.empty())
            warnings_.lasting("no file matches " + pattern_.text());
    }

    log_pattern pattern_;
    logs_options options_;
    inflater::factory gunzip_;
    make_framing make_ = [](stream::job_rules) { return std::make_unique<framing>(); };
    std::map<file_key, log_copy> copies_;
    std::map<std::uint64_t, known_log> logs_;
    std::vector<known_log*> order_;
    std::string trouble_;
    log_warnings warnings_;
    log_time scanned_at_;
    log_time next_scan_;
    std::uint64_t listing_ = 0;
    std::size_t entries_ = 0;
    std::size_t new_files_ = 0;
    bool scanned_ = false;
    bool is_all_ = false; ///< what the last scan has not found is missing
};

} // namespace joinery::extras::detail
