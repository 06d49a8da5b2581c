// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../logs_options.hpp"
#include "known_log.hpp"
#include "log_matcher.hpp"
#include "log_opener.hpp"
#include "log_order.hpp"
#include "log_pattern.hpp"
#include "log_reader.hpp"
#include "log_warnings.hpp"
#include "prefix_digests.hpp"
#include "rotated_files.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The files of a partition as of the last scan, and the logs that they are copies of.
///
/// Invariant  pointers to copies are valid until the next scan, those to logs until forget().
/// Cost       a scan lists the files, and reads the head of those that have changed. It takes
///            several polls if it has to compare large files.
class log_catalog {
public:
    log_catalog(log_pattern pattern, const logs_options& options, inflater::factory gunzip)
        : pattern_(std::move(pattern)),
          options_(options),
          opener_(options, gunzip, options.complete || pattern_.is_drop_folder()),
          digests_(opener_.digests()) {}

    void set_framing(make_framing make) {
        opener_.set_framing(std::move(make));
        clear();
    }
    void set_rules(stream::job_rules rules) {
        if (opener_.rules() != rules) clear();
        opener_.set_rules(rules);
        digests_ = opener_.digests();
    }
    /// Whether files are told apart by their whole text, not by their first record as in 0.3.
    bool compares() const { return rules() != stream::job_rules::v0_3; }
    stream::job_rules rules() const { return opener_.rules(); }
    bool is_v0_5() const { return rules() >= stream::job_rules::v0_5; }
    const log_pattern& pattern() const { return pattern_; }
    rotation name_of(const std::string& path) const {
        return rotation(path, is_v0_5(), options_.numbers_rotate == true);
    }
    const log_opener& opener() const { return opener_; }
    const std::map<file_key, log_copy>& files() const { return copies_; }
    /// Whether it has the file only because rotation has renamed it.
    bool is_unmatched(const file_key& key) const { return rotated_.follows(key); }
    /// Rises when a file appears, vanishes or moves.
    std::uint64_t changes() const { return changes_; }
    /// Whether the last scan has got through all files.
    bool is_scanned() const { return scanned_; }
    /// Whether a pattern has no file. A drop folder may well be empty.
    bool matches_nothing() const { return copies_.empty() && !pattern_.is_drop_folder(); }
    /// Whether there is no file, not even in another share of a drop folder.
    bool is_empty() const { return copies_.empty() && !has_other_shares_; }
    /// Why the listing may be incomplete; else empty.
    const std::string& trouble() const { return trouble_; }
    /// A path that complete logs cannot do without, and why it is not read.
    const std::optional<std::pair<std::string, std::string>>& unread() const { return unread_; }
    /// Whether the scan is unfinished, or a log's current file may be in an unreadable folder.
    bool may_lack_log() const {
        const auto is_hidden = [](const auto& each) {
            return each.second.copies.empty() && !each.second.is_closed && !each.second.is_missed;
        };
        return !scanned_ || (!trouble_.empty() && std::ranges::any_of(logs_, is_hidden));
    }
    /// The logs that have a copy, oldest first.
    const std::vector<known_log*>& order() const { return order_; }
    std::map<std::uint64_t, known_log>& logs() { return logs_; }
    known_log& log(std::uint64_t file) {
        known_log& found = logs_[file & ~cut_bits];
        found.id = file & ~cut_bits;
        return found;
    }
    /// The files of each log, by its id; empty ones too.
    const series_files& series() const { return series_; }
    std::uint64_t files_left_out() const { return left_out_; }
    std::optional<std::uint64_t> bytes_behind() const {
        if (!scanned_ || !trouble_.empty()) return std::nullopt;
        std::uint64_t sum = 0;
        for (const known_log* each : order_) sum += each->copies.front()->rest(each->position);
        return sum;
    }
    log_warnings& warnings() { return warnings_; }
    log_copy* find(const file_key& key) {
        const auto found = copies_.find(key);
        return found == copies_.end() ? nullptr : &found->second;
    }

    log_time next_scan() const { return next_scan_; }
    void scan_soon() { next_scan_ = {}; }
    void begin_poll() { digests_.begin_poll(); }
    /// To be called before other bookmarks are loaded.
    void forget_rotated(std::optional<rotated_files::start_time> start) {
        rotated_ = rotated_files(start);
    }
    /// See rotated_files::start. Nothing if the pattern needs none.
    std::optional<rotated_files::start_time> start() const {
        return options_.complete || pattern_.matches_rotated() ? std::nullopt : rotated_.start();
    }
    /// To be called when bookmarks have changed other than by reading.
    void match_again() {
        for (auto& [key, copy] : copies_) copy.unmatch();
        for (auto& [id, log] : logs_) log.owed_until = 0;
        scanned_ = is_matching_ = false;
        scan_soon();
    }
    void scan(log_time now) {
        if (!is_matching_) {
            warnings_.begin_scan();
            new_files_ = 0;
            // A listing during a rotation can lack a file, so one that shows a change is repeated.
            for (int round = 0; round < 3 && list(now) && scanned_; ++round) {}
            scanned_ =
                scanned_ && rotated_.has_all(copies_, logs_, opener_, warnings_, trouble_.empty());
            gather(now);
            is_matching_ = scanned_;
        }
        if (is_matching_) scanned_ = attempt([&] { match(now); });
        if (scanned_) is_matching_ = false;
        group(now);
        scanned_at_ = now;
        const auto pause = std::max<log_time::duration>(
            options_.rescan, std::chrono::microseconds(100) * static_cast<std::int64_t>(entries_));
        next_scan_ = scanned_ && options_.rescan.count() > 0 ? now + pause : log_time{};
    }

    /// Nothing if the path no longer leads to that log, or cannot be read.
    std::unique_ptr<log_reader> open(log_copy& copy) {
        std::unique_ptr<log_reader> reader = probe(copy);
        if (reader && reader->head().id == copy.head &&
            reader->text().file().has(copy.checked.tail))
            return reader;
        copy.stale = true;
        if (trouble_.empty()) scan_soon();
        return nullptr;
    }
    /// See prefix_digests::of. Nothing if it needs another poll.
    std::optional<text_digest> digest(log_copy& copy, std::uint64_t end) {
        std::optional<text_digest> found;
        attempt([&] { found = digests_.of(copy, end, logs_.at(copy.id).gaps); });
        return found;
    }
    /// Goes on comparing the files that count as read by their length. True if none is left.
    bool check_assumed() {
        if (assumed_.empty()) return true;
        for (; !assumed_.empty(); assumed_.pop_back()) {
            log_copy& copy = *assumed_.back();
            if (!digest(copy, logs_.at(copy.id).position)) return false;
            copy.is_matched = false;
        }
        scan_soon();
        return false;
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
        warnings_.confirm_loss(found->second);
        logs_.erase(found);
        return true;
    }

private:
    static constexpr std::size_t most_new_files = 256; ///< in one scan, unless listing costs more

    bool needs_all() const { return options_.complete && !options_.skips_unreadable; }
    void clear() {
        order_.clear();
        series_.clear();
        logs_.clear();
        copies_.clear();
    }
    template <class Compare>
    bool attempt(Compare compare) {
        try {
            compare();
            return true;
        } catch (const prefix_digests::paused&) {
            return false;
        } catch (const file_replaced&) {
            scan_soon();
        } catch (const stream::source_failure& failure) {
            if (options_.complete) throw;
            fail(failure.what());
        }
        is_matching_ = false;
        return false;
    }

    // Returns whether a file has appeared, vanished, moved or become another log.
    bool list(log_time now) {
        log_listing found = pattern_.list(!options_.complete);
        rotated_.add_followed(found, pattern_, options_);
        trouble_.clear();
        unread_.reset();
        if (!found.error.empty()) fail(found.error);
        entries_ = found.entries;
        has_other_shares_ = found.has_other_shares;
        left_out_ = found.links.size() + found.left_out.size();
        scanned_ = true;
        ++listing_;
        bool changed = false;
        for (const log_listing::file& each : found.files) changed = note(each, now) || changed;
        const auto unlisted = [&](const auto& each) { return each.second.listing != listing_; };
        changed = std::erase_if(copies_, unlisted) > 0 || changed;
        if (changed) ++changes_;
        for (const std::string& each : found.links) {
            if (needs_all() && pattern_.lacks_target(each, found))
                unread_ = {each, "a symbolic link out of " + pattern_.text()};
            warnings_.lasting("left out " + each + ": a symbolic link");
        }
        for (const std::string& each : found.left_out) warnings_.lasting("left out " + each);
        // Uploads and editors use such names for a moment.
        for (const auto& [path, stamp] : found.ignored)
            if (options_.complete || is_abandoned(stamp))
                warnings_.lasting("ignored " + path +
                                  ": its name marks it as hidden or unfinished");
        return changed;
    }
    bool note(const log_listing::file& file, log_time now) {
        if (!copies_.contains(file.key) &&
            ++new_files_ > (std::max)(most_new_files, entries_ / 8)) {
            scanned_ = false;
            return true;
        }
        log_copy& copy = copies_[file.key];
        if (std::exchange(copy.listing, listing_) == listing_) {
            warnings_.lasting("ignored " + file.path + ": it is a hard link to " + copy.path);
            return false;
        }
        const bool moved = copy.path != file.path;
        if (moved) {
            copy.key = file.key;
            copy.path = file.path;
            copy.name = name_of(file.path);
            copy.series = pattern_.id_of(copy.name.series());
            copy.stale =
                std::exchange(copy.name_hash, file.name_hash) != file.name_hash || copy.stale;
            copy.changed_at = now;
        }
        const std::uint64_t head = copy.head;
        if (copy.stale || copy.stamp != file.stamp) identify(copy, now);
        return moved || copy.head != head;
    }

    std::unique_ptr<log_reader> probe(const log_copy& copy, file_stamp* stamp = nullptr) {
        readable_file file(copy.path);
        if (copy.has_left(file)) return nullptr;
        if (stamp != nullptr) *stamp = file.stamp();
        try {
            return opener_.open(copy, std::move(file));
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
        if (copy.has_early_zeros && copy.id != 0 && stamp != copy.stamp && stamp[1] >= copy.size())
            log(copy.id).owed_until = 0; // if they are filled in, nothing has vanished
        if (copy.has_early_zeros && copy.id != 0 && log(copy.id).position > 0 &&
            is_filled(copy, text))
            warnings_.add(copy.path + ": text has replaced its leading zeros, so it is read again");
        if (has_only_grown(copy, *reader, stamp) && stamp == copy.stamp) return;
        if (is_v0_5())
            std::erase_if(copy.checked.digests, [](const auto& each) { return each.may_change; });
        copy.has_early_zeros = head.has_zeros;
        copy.stamp = stamp;
        copy.changed_at = now;
        copy.head = head.id;
        copy.is_matched = false;
        copy.checked.length.reset();
        copy.provisional = head.provisional;
        copy.sample = head.sample;
        copy.gzip = text.file().is_gzip();
        copy.is_converted = text.form().is_converted();
        copy.width = text.form().units.width;
        const std::uint64_t hole = (std::min)(text.file().hole(), copy.size());
        copy.length = text.is_plain() ? std::optional(copy.size() - hole) : std::nullopt;
        copy.drained = copy.has_tail = false;
        copy.flaw.clear();
        copy.refusal = head.id == 0 && head.refusal.empty() ? text.flaw() : head.refusal;
        if (copy.refusal.empty()) copy.warned = false;
        if (copy.gzip && copy.size() >= 4) copy.trailer = trailer_of(text.file(), copy.size());
    }
    static bool is_filled(const log_copy& copy, const growing_text& now) {
        return copy.is_plain() && now.is_plain() &&
               now.file().hole() + *copy.length < copy.size() && now.file().has(copy.checked.tail);
    }
    // Drops the digests that may no longer hold.
    bool has_only_grown(log_copy& copy, const log_reader& reader, const file_stamp& stamp) const {
        if (stamp != copy.stamp) copy.is_touched = stamp[1] <= copy.size();
        // An append sets the time before the size, so a large file gets a moment to grow.
        const bool is_small = stamp[1] <= log_copy::small_size;
        const bool is_overwritten = copy.is_touched && (is_small || !copy.stale);
        const unpacked_file& file = reader.text().file();
        if (is_overwritten || reader.head().id != copy.head || !file.extend(copy.checked.tail)) {
            copy.checked = {listing_, file.tail()};
            copy.is_touched = false;
            copy.unmatch();
            return false;
        }
        if (is_small && !copy.gzip) {
            copy.checked.digests.clear();
            copy.is_matched = false;
        }
        return true;
    }
    // The next write may get the same time, and the same size too.
    static bool was_just_written(const file_stamp& stamp) {
        const double age = age_of(stamp);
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

    void gather(log_time now) {
        series_.clear();
        for (auto& [id, log] : logs_) log.copies.clear();
        for (auto& [key, copy] : copies_) {
            copy.checked.trim();
            if (!compares()) copy.id = copy.head;
            if (copy.id != 0) log(copy.id).copies.push_back(&copy);
            if (copy.has_early_zeros && copy.length == 0 && has_settled(copy, now))
                warnings_.lasting(copy.path + ": it holds only zero bytes");
            if (copy.refusal.empty()) {
                series_[copy.series].push_back(&copy);
                continue;
            }
            ++left_out_;
            if (needs_all() && may_hide_records(copy.refusal)) unread_ = {copy.path, copy.refusal};
            const bool lasts = !copy.provisional || has_settled(copy, now);
            if (lasts && !std::exchange(copy.warned, true))
                warnings_.add("left out " + copy.path + ": " + copy.refusal);
        }
        for (const auto& [id, files] : series_) {
            const bool rises = has_rising_numbers(files);
            for (log_copy* each : files) {
                each->name.set_rising(rises);
                if (options_.numbering == log_numbering::detect)
                    each->name.set_written(each->written());
            }
        }
        if (!options_.numbers_rotate && !options_.complete && !pattern_.is_drop_folder() &&
            compares())
            warn_of_numbers();
    }
    void warn_of_numbers() {
        for (const auto& [stem, two] : numbered_alike(series_))
            warnings_.lasting(std::string(stem),
                              two.first->path + " and " + two.second->path +
                                  " count as different logs, so windows wait until each is idle; "
                                  "set logs_options::numbers_rotate to true if such files follow "
                                  "each other, or else to false");
    }
    bool has_settled(const log_copy& copy, log_time now) const {
        return options_.complete || now - copy.changed_at >= options_.settle;
    }
    bool has_rising_numbers(const std::vector<log_copy*>& files) {
        const number_order order = order_of_numbers(files, options_.numbering);
        if (options_.numbering != log_numbering::detect || order == number_order::falling)
            return order == number_order::rising;
        const bool rises = compares() && order == number_order::rising;
        if (!compares() || !options_.complete || options_.in_order)
            warnings_.lasting(files.front()->name.series() +
                              ": files with higher numbers were written later, " +
                              (rises ? "and are read later" : "but are read first") +
                              "; logs_options::numbering sets the order");
        return rises;
    }

    void match(log_time now) {
        std::map<std::uint64_t, std::vector<log_copy*>> by_head;
        for (auto& [key, copy] : copies_) {
            if (copy.head == 0) continue;
            if (!compares())
                copy.is_assumed = copy.gzip && copy.seems_to_end_at(log(copy.id).position);
            else if (!is_being_packed(copy, now))
                by_head[copy.head].push_back(&copy);
        }
        const bool is_old = !is_v0_5() && options_.copies == log_copies::detect;
        log_kinship kinship(series_, is_old ? log_copies::anywhere : options_.copies);
        std::vector<known_log*> early_gaps;
        if (!pattern_.is_drop_folder()) early_gaps = log_matcher::with_lost_head(logs_, by_head);
        for (auto& [head, files] : by_head) {
            if (std::ranges::all_of(files, &log_copy::is_matched)) continue;
            std::ranges::sort(files, [](auto* a, auto* b) { return a->name < b->name; });
            log_matcher(files, logs_, early_gaps, digests_, kinship, warnings_).match_all();
        }
    }
    bool is_being_packed(const log_copy& copy, log_time now) const {
        if (!copy.gzip || copy.id != 0 || has_settled(copy, now)) return false;
        return std::ranges::any_of(series_.at(copy.series), [&](const log_copy* each) {
            return each->head == copy.head && !each->gzip && each->path == without_gz(copy.path);
        });
    }

    void group(log_time now) {
        // An empty folder may be a mount point without its file system.
        const bool was_all =
            std::exchange(is_all_, scanned_ && trouble_.empty() && !copies_.empty());
        order_.clear();
        assumed_.clear();
        for (auto& [id, log] : logs_) {
            if (!log.copies.empty())
                log.missing_since.reset();
            else if (log.missing_since && !(is_all_ && was_all))
                *log.missing_since += now - scanned_at_; // this time does not count
            else if (!log.missing_since && is_all_)
                log.missing_since = now;
            if (scanned_ && !log.copies.empty()) adopt(log, now);
        }
        sort_oldest_first(order_);
        for (known_log* each : order_)
            each->is_closed = each->has_successor || pattern_.is_drop_folder();
        if (matches_nothing() && trouble_.empty())
            warnings_.lasting("no file matches " + pattern_.text());
    }
    void adopt(known_log& log, log_time now) {
        order_.push_back(&log);
        log.seen_at = now;
        log.is_missed = false;
        log.loss.clear();
        const bool differs = !log.adopt_copies(compares());
        for (log_copy* each : log.copies)
            if (each->is_assumed) assumed_.push_back(each);
        const bool is_quiet = options_.complete || log.is_quiet(now, options_.settle);
        if (!compares() && (differs || (is_quiet && log.copies.size() > 1)))
            warnings_.once(log, "it begins with the same record as another file. In a job of 0.3 "
                                "they count as one file, so records are missed where they differ");
        if (is_quiet && log.copies.front()->reach() < log.position)
            warnings_.once(log, "it begins like a longer file that was read, and counts as read");
        if (std::exchange(log.is_claimed, false))
            warnings_.once(
                log, "it is taken for a file that was read under another name, so its first " +
                         std::to_string(log.note.end) +
                         " bytes count as read; see logs_options::copies");
        name_copies(log, now);
    }
    // Rotation makes copies too, but removes or truncates the original at once.
    void name_copies(known_log& log, log_time now) {
        if (log.copies.size() == 1) return log.shared_since.reset();
        if (!log.shared_since) log.shared_since = now;
        if (!options_.complete && now - *log.shared_since < options_.settle) return;
        for (log_copy* each : std::span(log.copies).subspan(1)) {
            const bool is_packed = without_gz(each->path) == without_gz(log.path);
            if (!is_packed && compares()) ++left_out_;
            if (!std::exchange(each->is_named, true))
                warnings_.add((is_packed ? "ignored " : "left out ") + each->path +
                              ": it counts as a copy of " + log.path + ", or of its start");
        }
    }

    log_pattern pattern_;
    logs_options options_;
    log_opener opener_;
    prefix_digests digests_;
    rotated_files rotated_;
    std::map<file_key, log_copy> copies_;
    std::map<std::uint64_t, known_log> logs_;
    std::vector<known_log*> order_;
    series_files series_;
    std::vector<log_copy*> assumed_;
    std::string trouble_;
    std::optional<std::pair<std::string, std::string>> unread_;
    log_warnings warnings_;
    log_time scanned_at_;
    log_time next_scan_;
    std::uint64_t listing_ = 0;
    std::uint64_t changes_ = 0;
    std::size_t entries_ = 0;
    std::size_t new_files_ = 0;
    std::uint64_t left_out_ = 0;
    bool is_matching_ = false; ///< the next scan continues with the same listing
    bool has_other_shares_ = false;
    bool scanned_ = false;
    bool is_all_ = false; ///< what the last scan has not found is missing
};

} // namespace joinery::extras::detail
