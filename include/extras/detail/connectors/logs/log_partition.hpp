// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/live_source.hpp"
#include "../../../logs_options.hpp"
#include "changed_encoding.hpp"
#include "log_bookmarks.hpp"
#include "log_catalog.hpp"
#include "log_patterns.hpp"
#include "log_reader.hpp"
#include "log_turns.hpp"
#include "missing_logs.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// One partition of `logs`: it replays what it is told to, and then chooses the oldest file that
/// has a record, in the preferred log if it can.
///
/// Invariant  the positions of the logs, the offset and the replay are the state. An open file is
///            a cache, which is at the position of its log.
class log_partition final : log_block {
public:
    /// `patterns` is null for a drop folder.
    log_partition(log_pattern pattern, std::uint32_t p, std::shared_ptr<log_patterns> patterns,
                  const logs_options& options, inflater::factory gunzip)
        : options_(options),
          p_(p),
          patterns_(std::move(patterns)),
          catalog_(std::move(pattern), options, gunzip) {}

    void set_framing(make_framing make) {
        resume({});
        catalog_.set_framing(std::move(make));
    }

    void resume(const stream::resume_point& point) {
        close();
        parked_.clear();
        catalog_.set_rules(rules_of(point));
        for (auto& [id, log] : catalog_.logs()) rewind(log);
        catalog_.forget_rotated(start_of(point));
        checked_changes_.reset();
        load_bookmarks(catalog_, point.read);
        replay_.assign(point.replay.begin(), point.replay.end());
        std::erase_if(replay_, [](const auto& each) { return each.file == start_file; });
        expect_replay(catalog_, replay_);
        offset_ = point.offset;
        turns_ = {};
        waiting_since_.reset();
        caught_up_ = false;
    }

    [[gnu::always_inline]] std::optional<stream::message> poll() {
        std::optional<stream::message> next(blank_);
        // While records flow, the clock is read once in a while.
        const bool goes_on = reader_ && flowing_ && offset_ % log_turns::poll_records != 0;
        if (goes_on && replay_.empty() && reader_->next_at_once(*next))
            number(*next, false);
        else if (!search(*next, goes_on))
            next.reset();
        return next;
    }
    /// Up to `most` records that follow the one just polled, or null.
    log_block* open_block(std::size_t most) {
        if (!reader_ || !flowing_) return nullptr;
        std::uint64_t limit = log_reader::no_limit;
        if (!replay_.empty()) {
            const stream::bookmark& goal = replay_.front();
            if (goal.file != log_->id || goal.end <= log_->position ||
                goal.end == stream::resume_point::dropped)
                return nullptr;
            limit = goal.end - 1; // replay() checks the last record
        }
        begin_block(reader_->buffered(limit), offset_ - 1, {log_->id, log_->position},
                    log_turns::block_size(offset_, most));
        return this;
    }

    bool ended() const { return options_.complete && caught_up_; }
    /// A pattern that has never matched may be mistyped, and windows must not close without it.
    bool caught_up() const {
        if (offset_ == 0 && catalog_.matches_nothing()) return ended();
        return ended() || (caught_up_ && log_time::clock::now() - now_ < std::chrono::seconds(1));
    }
    std::optional<stream::bookmark> start_bookmark() const {
        return catalog_.start().transform(bookmark_of);
    }
    bool is_gone(std::uint64_t file) {
        if (file == start_file) return false;
        const std::uint64_t id = file & ~cut_bits;
        // The bookmark is needed again once the patterns or the encoding are put right.
        if (!checked_changes_ && catalog_.opener().converts()) return false;
        if (patterns_ && patterns_->has_refused()) return false;
        return replay_.empty() && !(reader_ && log_->id == id) && catalog_.forget(id);
    }
    std::optional<std::uint64_t> bytes_behind() const { return catalog_.bytes_behind(); }
    std::string place(std::uint64_t offset) const {
        if (!reader_ || !flowing_ || offset != record_.offset)
            return catalog_.pattern().text() + ", record " + std::to_string(offset);
        return path_ + ", byte " + std::to_string(hole() + record_at_) +
               (reader_->text().is_plain() ? "" : " of the decoded text");
    }
    std::optional<std::string> poll_warning() {
        if (reader_) warn_of_text(false);
        return catalog_.warnings().poll();
    }
    std::optional<std::string> poll_loss() { return catalog_.warnings().poll_loss(); }
    std::uint64_t files_left_out() const { return catalog_.files_left_out(); }
    /// Also while it refuses its files, so that a job does not take them for lost.
    bool is_unreachable() const {
        return is_refusing_ || !catalog_.trouble().empty() ||
               (offset_ == 0 && replay_.empty() && catalog_.is_scanned() &&
                catalog_.matches_nothing());
    }
    bool is_unordered() const { return options_.complete && !options_.in_order; }

    std::uint64_t log_of() const { return series_; }
    std::vector<stream::log_status> list_logs() const {
        if (catalog_.may_lack_log()) return {};
        const std::set<std::uint64_t> unread = unread_series();
        std::vector<stream::log_status> all;
        for (const auto& [id, files] : catalog_.series()) {
            const bool is_read = catalog_.trouble().empty() && !unread.contains(id);
            const auto written = std::ranges::max(files, {}, &log_copy::written)->written().first;
            all.push_back({id, files.front()->name.series(), is_read, is_read && options_.complete,
                           stream::timestamp(std::chrono::seconds(written))});
        }
        if (reader_ && !catalog_.series().contains(series_)) all.push_back({series_, path_});
        return all;
    }
    void prefer_log(std::uint64_t id) {
        if (catalog_.compares() && !is_unordered()) turns_.prefer(id);
    }

private:
    enum class step { record, again, wait };
    static constexpr int most_files = 32; ///< that one poll tries
    static constexpr std::size_t most_parked = 64;

    /// An open file that waits for its turn, since opening it again would decode it again.
    struct parked_file {
        std::unique_ptr<log_reader> reader;
        file_key key;
        std::uint64_t since = 0;
    };

    [[gnu::noinline]] bool search(stream::message& to, bool goes_on) {
        if (ended()) return false;
        caught_up_ = false;
        keep_last_note();
        catalog_.begin_poll();
        if (!goes_on) look_around();
        step done = catalog_.is_scanned() ? step::again : step::wait;
        for (int files = 0; done == step::again && files < most_files; ++files)
            done = replay_.empty() ? follow(to) : replay(to);
        flowing_ = done == step::record;
        return flowing_;
    }

    void rewind(known_log& log) {
        if (log_ == &log) close();
        parked_.erase(log.id);
        log.rewind();
    }

    void look_around() {
        now_ = log_time::clock::now();
        const bool scans = now_ >= catalog_.next_scan();
        if (scans) scan();
        if (!catalog_.is_scanned()) return;
        const std::uint64_t turn = turns_.at(offset_, [&] { return unread_series(); });
        if (std::exchange(turn_, turn) != turn || scans) plan();
    }
    void scan() {
        if (reader_ && catalog_.is_scanned()) save_digest();
        catalog_.scan(now_);
        if (options_.complete && !catalog_.trouble().empty())
            throw stream::source_failure(catalog_.trouble());
        if (!catalog_.is_scanned()) return;
        check_files();
        if (!catalog_.is_scanned()) return;
        if (options_.complete && offset_ == 0 && replay_.empty() && catalog_.is_empty()) {
            catalog_.scan_soon();
            throw stream::source_failure("no file matches " + catalog_.pattern().text());
        }
        // A file that was deleted or moved away is read to its end.
        if (reader_ && open_copy() == nullptr && catalog_.find(key_) != nullptr) close();
        std::erase_if(parked_, [&](const auto& each) {
            return find_copy(each.first, each.second.key, each.second.since) == nullptr;
        });
        if (catalog_.trouble().empty() && replay_.empty()) review_missing();
    }
    void check_files() {
        is_refusing_ = false;
        try {
            if (const auto& unread = catalog_.unread())
                refuse_unread(unread->first, unread->second);
            if (checked_changes_ == catalog_.changes()) return;
            if (patterns_) patterns_->check_overlap(p_, catalog_, !options_.complete);
            if (checked_changes_ || check_bookmarks())
                checked_changes_ = catalog_.changes();
            else
                catalog_.match_again();
        } catch (const stream::source_failure&) {
            is_refusing_ = true;
            flowing_ = false;
            catalog_.scan_soon(); // so that each poll fails
            throw;
        }
    }
    bool check_bookmarks() {
        return check_encoding(catalog_) && (!patterns_ || patterns_->check_bookmarks(p_, catalog_));
    }
    void review_missing() {
        review_missing_logs(catalog_, reader_ ? log_ : nullptr, options_.complete, now_);
    }

    std::set<std::uint64_t> unread_series() const {
        std::set<std::uint64_t> found;
        for (const known_log* each : catalog_.order()) {
            const log_copy* rest = each->unfinished_copy();
            const bool will_end =
                rest != nullptr && rest->flaw.empty() && (is_rotated(*each) || is_finished(*each));
            if (will_end || each->waits_since || unread_copy(*each) != nullptr)
                found.insert(each->series);
        }
        if (flowing_) found.insert(series_);
        return found;
    }
    // The open file gives way to one that comes before it, unless that would waste its decoding.
    void plan() {
        queue_ = catalog_.order();
        std::ranges::stable_partition(queue_, [&](auto* each) { return each->series == turn_; });
        cursor_ = 0;
        held_.clear();
        const log_copy* copy = reader_ ? open_copy() : nullptr;
        if (copy == nullptr) return;
        path_ = copy->path;
        if (!replay_.empty() || (!copy->is_plain() && parked_.size() >= most_parked)) return;
        const auto first = std::ranges::find_if(queue_, [&](const known_log* each) {
            return each == log_ || unread_copy(*each) != nullptr;
        });
        if (first != queue_.end() && *first != log_) set_aside();
    }

    step follow(stream::message& to) {
        if (reader_) {
            const step done = read(to, last_, log_reader::no_limit);
            if (done != step::again) return done;
            if (std::exchange(flowing_, false)) look_around();
        }
        if (!catalog_.is_scanned()) return step::wait;
        for (; cursor_ < queue_.size(); ++cursor_) {
            known_log& log = *queue_[cursor_];
            if (held_.contains(log.series)) continue;
            if (log.waits_since && now_ - *log.waits_since >= options_.settle) log.stop_waiting();
            if (log_copy* copy = unread_copy(log)) return open(log, *copy, false);
            if (log.waits_since) held_.insert(log.series);
            log_copy* copy = log.unfinished_copy();
            if (copy == nullptr || log.waits_since) continue;
            if (copy->flaw.empty() && is_finished(log)) return open(log, *copy, true);
            if (!holds_up(log, *copy)) continue;
            if (!catalog_.compares()) return step::wait; // all logs share one watermark
            held_.insert(log.series);
        }
        caught_up_ = held_.empty() && catalog_.check_assumed() && catalog_.trouble().empty();
        if (ended()) review_missing();
        return step::wait;
    }
    // gzip may still be writing the file that lies beside its original.
    log_copy* unread_copy(const known_log& log) const {
        for (log_copy* each : log.copies) {
            const bool early = each->gzip && !log.copies.front()->gzip && !options_.complete &&
                               now_ - each->changed_at < options_.settle;
            if (!early && each->may_have_records(log.position)) return each;
        }
        return nullptr;
    }
    bool is_rotated(const known_log& log) const {
        return log.has_successor || catalog_.pattern().is_drop_folder();
    }
    bool is_finished(const known_log& log) const {
        return options_.complete || log.copies.front()->gzip ||
               (is_rotated(log) && log.is_quiet(now_, options_.settle));
    }
    // Newer files wait once for the rest of an older one, so that times keep rising.
    bool holds_up(known_log& log, const log_copy& copy) {
        if (options_.complete)
            throw stream::source_failure("cannot read " + copy.path + ": " + copy.flaw);
        if (log.is_quiet(now_, options_.settle)) {
            catalog_.warnings().once(log, copy.flaw.empty() ? "its last record waits for a line end"
                                                            : copy.flaw);
            return false;
        }
        if (!is_rotated(log)) return false;
        if (!log.held_since) log.held_since = now_;
        return now_ - *log.held_since < options_.settle;
    }

    step replay(stream::message& to) {
        const stream::bookmark goal = replay_.front();
        known_log& log = catalog_.log(goal.file);
        const bool is_dropped = goal.end == stream::resume_point::dropped;
        if (is_dropped) rewind(log);
        if (is_dropped || goal.end == log.position) {
            replay_.pop_front();
            return step::again;
        }
        if (log.note.end == 0 && goal.end != 0) { // its id was dropped, and used again
            close();
            expect_replay(catalog_, replay_);
            return step::wait;
        }
        if (!reader_ || log_ != &log) return open_for_replay(log, goal.end);
        const bool cut = (goal.file & cut_bits) != 0;
        const step done = read(to, cut, cut ? goal.end : log_reader::no_limit);
        if (done == step::again) close();
        if (done != step::record) return done;
        if (to.bookmark.end > goal.end || (cut && to.bookmark.end != goal.end)) {
            replay_.front().end = 0; // it fails until the next resume
            changed(log, "no record ends at byte " + std::to_string(goal.end));
        }
        to.bookmark.file = goal.file;
        if (to.bookmark.end == goal.end) replay_.pop_front();
        waiting_since_.reset();
        return done;
    }
    step open_for_replay(known_log& log, std::uint64_t end) {
        if (end < log.position) changed(log, "it is not the file that was read");
        if (!catalog_.is_scanned()) return step::wait;
        for (log_copy* each : log.copies)
            if (!each->drained && each->length.value_or(end) >= end) return open(log, *each, false);
        if (!waiting_since_ || !catalog_.trouble().empty()) waiting_since_ = now_;
        const log_time since = (std::min)(*waiting_since_, log.missing_since.value_or(now_));
        if (!catalog_.trouble().empty() || now_ - since < options_.settle) return step::wait;
        changed(log, (log.copies.empty() ? "it is gone or has changed, and was read up to byte "
                                         : "it has no record that ends at byte ") +
                         std::to_string(end));
    }
    [[noreturn]] void changed(const known_log& log, const std::string& why) {
        reader_.reset();
        throw stream::input_changed(
            "cannot read " +
            (log.copies.empty() ? "a file of " + catalog_.pattern().text() : log.path) +
            " again: " + why);
    }

    step open(known_log& log, log_copy& copy, bool last) {
        last_ = last;
        if (reader_ && log_ == &log && key_ == copy.key) return step::again;
        set_aside();
        const auto read = catalog_.digest(copy, catalog_.compares() ? log.position : 0);
        if (!read) return step::wait;
        if (catalog_.compares() && read->length() < log.position) {
            copy.drained = true;
            return step::again;
        }
        if (read->length() == log.note.end && !log.is_read_text(*read)) {
            copy.is_matched = false;
            catalog_.scan_soon();
            return step::wait;
        }
        const auto parked = parked_.extract(log.id);
        const bool is_parked = parked && parked.mapped().key == copy.key;
        reader_ = is_parked ? std::move(parked.mapped().reader) : catalog_.open(copy);
        if (!reader_) return step::wait;
        if (!is_parked) reader_->start_at(log.position, *read, log.gaps);
        log_ = &log;
        key_ = copy.key;
        since_ = copy.checked.since;
        path_ = copy.path;
        digest_ = *read;
        series_ = log.series;
        return step::again;
    }
    log_copy* find_copy(std::uint64_t id, const file_key& key, std::uint64_t since) {
        log_copy* copy = catalog_.find(key);
        return copy != nullptr && copy->id == id && copy->checked.since == since ? copy : nullptr;
    }
    std::uint64_t hole() const { return reader_->text().file().hole(); }
    log_copy* open_copy() { return find_copy(log_->id, key_, since_); }
    // What was read need not be read again to be compared.
    void save_digest() {
        if (!catalog_.compares()) return;
        log_copy* copy = open_copy();
        if (copy != nullptr && reader_->text().file().extend(copy->checked.tail))
            return copy->checked.add(digest_, log_->gaps);
        for (log_copy* each : log_->copies) each->is_matched = false;
    }
    std::unique_ptr<log_reader> close() {
        if (!reader_) return nullptr;
        warn_of_text(false);
        save_digest();
        return std::move(reader_);
    }
    void set_aside() {
        const log_copy* copy = reader_ ? open_copy() : nullptr;
        std::unique_ptr<log_reader> reader = close();
        if (copy == nullptr || copy->is_plain() || parked_.size() >= most_parked) return;
        if (copy->may_have_records(log_->position) || !(options_.complete || is_rotated(*log_)))
            parked_[log_->id] = {std::move(reader), key_, since_};
    }

    // `again` says that the open file has no record.
    step read(stream::message& to, bool last, std::uint64_t limit) {
        log_reader::result got = log_reader::result::busy;
        try {
            got = next(to, last, limit);
        } catch (const file_replaced&) {
            if (log_copy* copy = open_copy()) copy->stale = true;
            close();
            catalog_.scan_soon();
        } catch (const stream::source_failure& failure) {
            reader_.reset();
            if (options_.complete) throw;
            catalog_.fail(failure.what());
        }
        if (got == log_reader::result::busy) return step::wait;
        if (got == log_reader::result::at_gap) {
            log_->wait_at_gap(*open_copy(), reader_->text().end(), now_, options_.settle);
            close();
            return step::again;
        }
        if (got == log_reader::result::dry) {
            note_drained(last, limit);
            return step::again;
        }
        const bool cut = got == log_reader::result::cut_record;
        number(to, cut);
        warn_of_text(cut && !reader_->has_gap());
        if (const std::optional<record_gaps> gaps = reader_->take_gaps())
            catalog_.warnings().once(*log_, mark_gaps(to.bookmark, *log_, *gaps, hole()));
        log_->waits_since.reset();
        return step::record;
    }
    // Text may yet arrive in place of zeros, also of those before a file's first line.
    log_reader::result next(stream::message& to, bool last, std::uint64_t limit) {
        const bool may_wait = catalog_.is_v0_5() && replay_.empty() && !options_.complete;
        const log_copy* copy = may_wait ? open_copy() : nullptr;
        const bool waits = copy != nullptr && !copy->gzip;
        if (waits && log_->position == 0 && log_->settled == 0 && hole() > 0)
            return log_reader::result::at_gap;
        reader_->pass_gaps_until(waits ? log_->settled : log_reader::no_limit);
        return reader_->next(to, last, limit);
    }
    [[gnu::always_inline]] void number(stream::message& to, bool cut) {
        to.offset = record_.offset = offset_++;
        record_at_ = reader_->record_at();
        to.bookmark.file = log_->id;
        if (cut) to.bookmark.file |= 1 + to.offset % (catalog_.is_v0_5() ? gap_bit - 1 : cut_bits);
        log_->position = to.bookmark.end;
        if (catalog_.compares()) to.bookmark.note = last_note().words();
    }
    stream::bookmark advance(std::uint64_t offset, std::uint64_t end) override {
        offset_ = offset + 1;
        reader_->advance_to(log_->position = end);
        if (!catalog_.compares()) return {log_->id, end};
        return {log_->id, end, last_note().words()};
    }
    [[gnu::always_inline]] log_note last_note() const {
        const text_digest& read = reader_->text().digest();
        return {.end = read.length(),
                .digest = read.value(),
                .opening = read.opening(),
                .series = log_note::short_series(series_),
                .offset = offset_ - 1,
                .is_rotated = log_->has_successor,
                .has_more = reader_->has_more(),
                .rules = catalog_.rules()};
    }
    // Before the reader moves on from a record. To do this for each record would slow poll() down.
    void keep_last_note() {
        if (!reader_ || !catalog_.compares() || digest_.length() == log_->position) return;
        digest_ = reader_->text().digest();
        if (log_->position >= log_->note.end) log_->note = last_note();
    }
    void note_drained(bool last, std::uint64_t limit) {
        const growing_text& text = reader_->text();
        log_copy* copy = open_copy();
        const bool has_tail = reader_->has_tail();
        if (!reader_->head().provisional) log_->owed_until = has_tail ? text.end() : 0;
        if (copy != nullptr) {
            copy->drained = true;
            copy->has_tail = has_tail && !(last && text.flaw().empty());
            copy->flaw = text.flaw();
            if (!copy->is_plain() && text.end() < limit) copy->length = text.end();
        }
        // What was decided at the end of the file does not hold for more of it.
        if (last || reader_->head().provisional || reader_->has_gap() || copy == nullptr) close();
    }
    void warn_of_text(bool cut) {
        if (const auto text = reader_->take_warning()) catalog_.warnings().once(*log_, *text);
        if (reader_->has_converted())
            catalog_.warnings().once(*log_, "lines that are not UTF-8 are read as Windows-1252");
        if (!reader_->text().has_valid_units())
            catalog_.warnings().once(*log_, "invalid code units are read as U+FFFD");
        if (cut && !options_.complete && !catalog_.pattern().is_drop_folder())
            catalog_.warnings().once(*log_,
                                     "its last record has no line end, and is read as it is");
    }

    logs_options options_;
    std::uint32_t p_;
    std::shared_ptr<log_patterns> patterns_;
    log_catalog catalog_;
    std::optional<std::uint64_t> checked_changes_; ///< of the catalog; none since the last resume
    std::deque<stream::bookmark> replay_;
    std::uint64_t offset_ = 0; ///< of the next record
    log_time now_;
    std::optional<log_time> waiting_since_; ///< for the file of a replay
    bool flowing_ = false;                  ///< the last poll had a record
    bool caught_up_ = false;
    bool is_refusing_ = false; ///< the last check of its files has thrown
    stream::message blank_;    ///< GCC copies it much faster than it clears one

    std::vector<known_log*> queue_; ///< the files of turn_ and then the others, oldest first
    std::size_t cursor_ = 0;        ///< those before it have no record
    std::set<std::uint64_t> held_;  ///< logs that wait for the last record of a file
    log_turns turns_;
    std::uint64_t turn_ = 0;

    std::map<std::uint64_t, parked_file> parked_;
    std::unique_ptr<log_reader> reader_; ///< those below are valid with it
    known_log* log_ = nullptr;
    file_key key_;
    std::uint64_t since_ = 0; ///< see checked_text
    std::uint64_t series_ = 0;
    text_digest digest_; ///< up to the position of log_, as of the last search
    std::string path_;
    bool last_ = false; ///< the end of the file ends a record
};

} // namespace joinery::extras::detail
