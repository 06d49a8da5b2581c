// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/live_source.hpp"
#include "../../logs_options.hpp"
#include "log_catalog.hpp"
#include "log_reader.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// One partition of `logs`: it replays what it is told to, and then chooses the oldest file that
/// has a record.
///
/// Invariant  the positions of the logs, the offset and the replay are the state. The open file is
///            a cache, which is at the position of its log.
class log_partition {
public:
    log_partition(log_pattern pattern, const logs_options& options, inflater::factory gunzip)
        : options_(options), catalog_(std::move(pattern), options, gunzip) {}

    void set_framing(make_framing make) {
        resume({});
        catalog_.set_framing(std::move(make));
    }

    void resume(const stream::resume_point& point) {
        reader_.reset();
        for (auto& [id, log] : catalog_.logs()) rewind(log);
        for (const stream::bookmark& each : point.read) {
            std::uint64_t& position = catalog_.logs()[each.file & ~cut_bits].position;
            position = (std::max)(position, each.end);
        }
        replay_.assign(point.replay.begin(), point.replay.end());
        offset_ = point.offset;
        waiting_since_.reset();
        caught_up_ = false;
        catalog_.scan_soon();
    }

    [[gnu::always_inline]] std::optional<stream::message> poll() {
        std::optional<stream::message> next(blank_);
        // While records flow, the clock is read once in a while.
        const bool goes_on = reader_ && flowing_ && offset_ % 64 != 0;
        if (goes_on && replay_.empty() && reader_->next_at_once(*next))
            number(*next, false);
        else if (!search(*next, goes_on))
            next.reset();
        return next;
    }

    bool ended() const { return options_.complete && caught_up_; }
    /// A pattern that has never matched may be mistyped, and windows must not close without it.
    bool caught_up() const {
        if (offset_ == 0 && catalog_.matches_nothing()) return ended();
        return ended() || (caught_up_ && log_time::clock::now() - now_ < std::chrono::seconds(1));
    }
    bool is_gone(std::uint64_t file) {
        const std::uint64_t id = file & ~cut_bits;
        return replay_.empty() && !(reader_ && log_->id == id) && catalog_.forget(id);
    }
    std::optional<std::uint64_t> bytes_behind() const {
        if (!catalog_.is_scanned() || !catalog_.trouble().empty()) return std::nullopt;
        std::uint64_t sum = 0;
        for (const known_log* log : catalog_.order())
            sum += log->copies.front()->rest(log->position);
        return sum;
    }
    std::string place(std::uint64_t offset) const {
        if (!reader_ || !flowing_ || offset + 1 != offset_)
            return catalog_.pattern().text() + ", record " + std::to_string(offset);
        return path_ + ", byte " + std::to_string(reader_->record_at()) +
               (reader_->text().is_plain() ? "" : " of the decoded text");
    }
    std::optional<std::string> poll_warning() { return catalog_.warnings().poll(); }

private:
    enum class step { record, again, wait };
    static constexpr int most_files = 32; ///< that one poll tries

    [[gnu::noinline]] bool search(stream::message& to, bool goes_on) {
        if (ended()) return false;
        caught_up_ = false;
        if (!goes_on) look_around();
        step done = step::again;
        for (int files = 0; done == step::again && files < most_files; ++files)
            done = replay_.empty() ? follow(to) : replay(to);
        flowing_ = done == step::record;
        return flowing_;
    }

    void rewind(known_log& log) {
        if (log_ == &log) reader_.reset();
        log.position = log.owed_until = 0;
        for (log_copy* each : log.copies) each->drained = each->has_tail = false;
    }

    void look_around() {
        now_ = log_time::clock::now();
        if (now_ < catalog_.next_scan()) return;
        catalog_.scan(now_);
        cursor_ = 0;
        if (options_.complete && !catalog_.trouble().empty())
            throw stream::source_failure(catalog_.trouble());
        if (reader_) review_open_file();
        if (!catalog_.is_scanned() || !catalog_.trouble().empty()) return;
        const auto is_missing = [&](const known_log& log) {
            return log.copies.empty() && !(reader_ && &log == log_);
        };
        for (auto& [id, log] : catalog_.logs())
            if (is_missing(log) && std::exchange(log.owed_until, 0) > log.position)
                catalog_.warnings().add(log.path + " has vanished before it was read to its end");
        std::erase_if(catalog_.logs(), [&](const auto& each) {
            return is_missing(each.second) && each.second.position == 0;
        });
    }
    // A file that was deleted or moved away is read to its end. One that is cheap to open again
    // gives way to an older one.
    void review_open_file() {
        const log_copy* copy = open_copy();
        if (copy == nullptr) {
            if (catalog_.find(key_) != nullptr) reader_.reset();
            return;
        }
        path_ = copy->path;
        if (!replay_.empty() || !copy->is_plain()) return;
        const auto older = std::ranges::find_if(catalog_.order(), [&](const known_log* each) {
            return each == log_ || unread_copy(*each) != nullptr;
        });
        if (older != catalog_.order().end() && *older != log_) reader_.reset();
    }
    log_copy* open_copy() {
        log_copy* copy = catalog_.find(key_);
        return copy != nullptr && copy->id == log_->id ? copy : nullptr;
    }

    step follow(stream::message& to) {
        if (reader_) {
            const step done = read(to, last_, log_reader::no_limit);
            if (done != step::again) return done;
            if (std::exchange(flowing_, false)) look_around();
        }
        if (!catalog_.is_scanned()) return step::wait;
        for (; cursor_ < catalog_.order().size(); ++cursor_) {
            known_log& log = *catalog_.order()[cursor_];
            if (log_copy* copy = unread_copy(log)) return open(log, *copy, false);
            log_copy* copy = log.unfinished_copy();
            if (copy == nullptr) continue;
            if (copy->flaw.empty() && is_finished(log)) return open(log, *copy, true);
            if (holds_up(log, *copy)) return step::wait;
        }
        caught_up_ = catalog_.trouble().empty();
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
        known_log& log = catalog_.logs()[goal.file & ~cut_bits];
        const bool is_dropped = goal.end == stream::resume_point::dropped;
        if (is_dropped) rewind(log);
        if (is_dropped || goal.end == log.position) {
            replay_.pop_front();
            return step::again;
        }
        if (!reader_ || log_ != &log) return open_for_replay(log, goal.end);
        const bool cut = (goal.file & cut_bits) != 0;
        const step done = read(to, cut, cut ? goal.end : log_reader::no_limit);
        if (done == step::again) reader_.reset();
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
        if (!catalog_.trouble().empty() || now_ - *waiting_since_ < options_.settle)
            return step::wait;
        changed(log, (log.copies.empty() ? "it is gone, and was read up to byte "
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
        reader_ = catalog_.open(copy);
        if (!reader_) {
            if (catalog_.trouble().empty()) catalog_.scan_soon();
            return step::wait;
        }
        reader_->start_at(log.position);
        log_ = &log;
        key_ = copy.key;
        path_ = copy.path;
        return step::again;
    }

    // `again` says that the open file has no record.
    step read(stream::message& to, bool last, std::uint64_t limit) {
        log_reader::result got = log_reader::result::busy;
        try {
            got = reader_->next(to, last, limit);
        } catch (const file_replaced&) {
            if (log_copy* copy = open_copy()) copy->stale = true;
            reader_.reset();
            catalog_.scan_soon();
        } catch (const stream::source_failure& failure) {
            reader_.reset();
            if (options_.complete) throw;
            catalog_.fail(failure.what());
        }
        if (got == log_reader::result::busy) return step::wait;
        if (got == log_reader::result::dry) {
            note_drained(last, limit);
            return step::again;
        }
        const bool cut = got == log_reader::result::cut_record;
        number(to, cut);
        warn_of_text(cut);
        return step::record;
    }
    void number(stream::message& to, bool cut) {
        to.offset = offset_++;
        to.bookmark.file = log_->id | (cut ? 1 + to.offset % cut_bits : 0);
        log_->position = to.bookmark.end;
    }
    void note_drained(bool last, std::uint64_t limit) {
        const growing_text& text = reader_->text();
        log_copy* copy = open_copy();
        const bool has_tail = !text.ahead().empty();
        if (!reader_->head().provisional) log_->owed_until = has_tail ? text.end() : 0;
        if (copy != nullptr) {
            copy->drained = true;
            copy->has_tail = has_tail && !(last && text.flaw().empty());
            copy->flaw = text.flaw();
            if (!copy->is_plain() && text.end() < limit) copy->length = text.end();
        }
        // What was decided at the end of the file does not hold for more of it.
        if (last || reader_->head().provisional || copy == nullptr) reader_.reset();
    }
    void warn_of_text(bool cut) {
        if (reader_->has_converted())
            catalog_.warnings().once(*log_, "lines that are not UTF-8 are read as Windows-1252");
        if (!reader_->text().has_valid_units())
            catalog_.warnings().once(*log_, "invalid code units are read as U+FFFD");
        if (cut && !options_.complete && !catalog_.pattern().is_drop_folder())
            catalog_.warnings().once(*log_,
                                     "its last record has no line end, and is read as it is");
    }

    logs_options options_;
    log_catalog catalog_;
    std::deque<stream::bookmark> replay_;
    std::uint64_t offset_ = 0; ///< of the next record
    std::size_t cursor_ = 0;   ///< the logs before it in the order have no record
    log_time now_;
    std::optional<log_time> waiting_since_; ///< for the file of a replay
    bool flowing_ = false;                  ///< the last poll had a record
    bool caught_up_ = false;
    stream::message blank_; ///< GCC copies it much faster than it clears one

    std::unique_ptr<log_reader> reader_; ///< the four below are valid with it
    known_log* log_ = nullptr;
    file_key key_;
    std::string path_;
    bool last_ = false; ///< the end of the file ends a record
};

} // namespace joinery::extras::detail
