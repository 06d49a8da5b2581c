// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/checkpointer_events.hpp"
#include "consumer_context.hpp"
#include "input_cursor.hpp"
#include "input_cut.hpp"
#include "input_time.hpp"
#include "log_times.hpp"
#include "lookahead.hpp"
#include "outlier_check.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// One partition of one topic, in one generation. It reads one record ahead, for the merge, and a
/// few more if that one may be an outlier.
///
/// Invariant  the position lies behind all records that were handled or rejected, and before those
///            that are read ahead. An input that cannot go on without a gap stops.
class consumer_input {
public:
    struct timed_record {
        std::uint64_t end = 0; ///< the offset after it; 0 if there is none
        stream::timestamp time = stream::start_of_time;
    };

    consumer_input(consumer_context& shared, consumer_topic& topic, std::uint32_t partition,
                   std::uint32_t group, const stream::input_position& stored)
        : context_(shared),
          topic_(topic),
          source_(*topic.source),
          name_(topic.input_of(partition)),
          counts_(topic.counts[partition]),
          cursor_(shared, topic, partition, group, stored.position),
          reader_(shared, source_, partition),
          had_ended_(stored.has_ended),
          has_ended_(stored.has_ended),
          saved_notes_(shared.notes.find(group, name_).value_or(input_notes())),
          time_(shared, group < shared.following_groups),
          last_progress_(shared.now) {
        next_.partition = partition;
        next_.group = group;
        if (auto found = shared.inputs.find(group, name_)) {
            saved_time_ = stream::timestamp(std::chrono::milliseconds(found->first));
            files_ = std::move(found->second);
        }
        source_.note_bookmarks(partition, bookmarks());
        const input_notes notes =
            saved_notes_.offset == cursor_.offset() ? saved_notes_ : input_notes();
        time_.restore(saved_time_, notes);
        start_ = {.time = from_stored(notes.start_time), .limit = notes.start_limit};
        std::erase_if(undone_records_, [&](const auto& each) { return is_passed(each); });
    }

    input_cut cut;

    /// For an input without a position. It is not read before release().
    void start_at(const input_start& start) {
        cursor_.jump_to(start.offset);
        start_ = start;
        log_start(start.offset);
        is_held_ = true;
    }
    void release() { is_held_ = false; }

    const std::string& name() const { return name_; }
    consumer_topic& topic() const { return topic_; }
    std::uint32_t partition() const { return next_.partition; }
    const read_position& position() const { return cursor_.position(); }
    bool has_ended() const { return has_ended_; }
    /// The checkpoint says so, and therefore all timers of its group have fired.
    bool had_ended() const { return had_ended_; }
    bool has_next() const { return has_next_; }
    /// Where the record of peek() stands among those of other inputs; see outlier_check.
    stream::timestamp merge_time() const { return merge_time_; }
    /// Whether that record waits for those after it, which tell whether it is an outlier.
    bool awaits_following() const { return jump_.is_pending(); }
    /// Whether its last poll has found nothing.
    bool is_drained() const { return !has_next_ && !is_skipping_; }
    /// Whether it has had no record for longer than the timeout, except dead letters, and
    /// tombstones that have no time of time_of.
    bool is_quiet() const {
        return is_drained() && !has_ended_ && last_read_ > time_.last_record() + context_.timeout;
    }
    bool has_only_tombstones() const { return last_tombstone_ > time_.last_record(); }
    bool has_only_dead_letters() const { return last_unusable_ > time_.last_record(); }
    /// The last record of this generation whose time counts for the watermark.
    const timed_record& last_timed() const { return last_timed_; }
    const input_time& time() const { return time_; }
    input_time& time() { return time_; }
    /// Why it has stopped; empty if it has not.
    const std::string& problem() const { return problem_; }
    stream::timestamp watermark() const {
        return has_ended_ ? stream::end_of_time : time_.latest() - context_.options.delay;
    }

    /// The next record, or null. Bad ones become dead letters on the way.
    consumer_record* peek() {
        if (!has_next_ && !has_ended_ && !is_held_) {
            read();
            last_read_ = context_.now;
            if (!has_next_ && !is_skipping_ && !cut.present) cut.present = 0;
        } else if (jump_.is_pending()) {
            guarded([&] { check_jump(); });
            last_read_ = context_.now;
        }
        return has_next_ ? &next_ : nullptr;
    }
    /// No record before this offset is still to be handled.
    std::uint64_t next_offset() const {
        if (has_next_) return next_.offset;
        return (std::max)(cursor_.offset(), is_sought_ ? source_.polled_offset(partition()) : 0);
    }
    std::optional<std::uint64_t> end_offset() const {
        return is_sought_ ? source_.end_offset(partition()) : std::nullopt;
    }
    /// The end for which other inputs wait. If it is not known yet, ask poll_end().
    std::optional<std::uint64_t> request_end() {
        has_requested_end_ = false;
        return poll_end();
    }
    std::optional<std::uint64_t> poll_end() {
        if (!is_sought_ || !source_.can_confirm_end()) return end_offset();
        if (!std::exchange(has_requested_end_, true)) source_.request_end(partition());
        return source_.poll_end(partition());
    }
    /// Whether the other inputs of the group should wait for its next record.
    bool is_awaited() const {
        return !has_ended_ &&
               (!is_sought_ || is_skipping_ || source_.is_awaited(partition(), cursor_.offset()));
    }
    /// Whether the broadcast topics are read up to ends that are newer than the record of peek().
    /// A source that does not tell its own end cannot wait, since each record would.
    bool is_confirmed() const {
        return next_.offset < confirmed_end_ || !source_.can_confirm_end();
    }
    /// They are asked for their ends now.
    void begin_confirmation() {
        confirming_end_ = (std::max)(end_offset().value_or(0), has_next_ ? next_.offset + 1 : 0);
    }
    void on_confirmed() { confirmed_end_ = confirming_end_; }
    /// Passes the record of peek() to the program. Throws replay_needed.
    void handle(stream::timestamp watermark) {
        next_.is_late = has_time_ && next_.event_time < watermark && !topic_.options.is_table;
        ++counts_.records;
        try {
            context_.undo.call(is_tombstone(next_) ? topic_.options.on_tombstone : topic_.on_record,
                               next_, undone_records_, context_.now);
        } catch (...) {
            on_handler_exception();
        }
        pass();
        if (reader_.is_ahead()) read(); // without a next record, a barrier trusts the source
    }
    void reject(stream::dead_reason reason, std::string detail) const {
        std::string place = reader_.place(next_);
        if (place.empty()) place = name_;
        stream::dead_letter letter{reason,           partition(),       next_.offset,
                                   std::move(place), std::move(detail), std::string(next_.bytes)};
        if (!next_.has_null_key && next_.bookmark.file == 0) letter.key = next_.key;
        for (const stream::header& header : reader_.source_headers(next_))
            letter.headers.emplace_back(header.name, header.value);
        letter.timestamp = next_.timestamp;
        add_dead_letter(letter);
    }

    /// A few times a second.
    void maintain() {
        guarded([&] {
            watch_progress();
            if (!is_sought_) return;
            cursor_.check_generation();
            while (auto warning = source_.poll_warning(partition()))
                context_.log(log_level::warning, "source_warning", std::move(*warning));
            while (auto loss = source_.poll_loss(partition()))
                add_loss(cursor_.offset(), std::move(*loss));
            list_logs();
            if (has_next_) return;
            const auto is_gone = [&](const auto& each) {
                return source_.is_gone(partition(), each.first);
            };
            has_changed_ = std::erase_if(files_, is_gone) != 0 || has_changed_;
            if (!is_awaited()) time_.on_backlog_read();
            if (context_.options.idle.count() != 0 && source_.caught_up(partition()))
                time_.on_caught_up();
        });
    }
    /// At a barrier. Returns the position.
    std::string save() {
        if (!has_next_ && is_sought_) {
            if (const auto end = source_.polled_until(partition()))
                cursor_.skip_to(*end);
            else if (cursor_.offset() == 0 &&
                     (end_offset() == 0U || source_.caught_up(partition())))
                cursor_.skip_to(0);
        }
        if (const auto start = is_sought_ ? source_.start_bookmark(partition()) : std::nullopt)
            has_changed_ = files_.try_emplace(start->file, 0, start->note).second || has_changed_;
        has_changed_ = has_changed_ || saved_time_ != time_.latest();
        saved_time_ = time_.latest();
        if (std::exchange(has_changed_, false))
            context_.inputs.put(next_.group, name_,
                                {saved_time_.time_since_epoch().count(), files_});
        save_notes();
        return cursor_.save();
    }
    /// The offset for a lag monitor, which also passes the markers of transactions.
    std::uint64_t published_offset() const {
        if (has_next_ || !is_sought_) return cursor_.offset();
        return (std::max)(cursor_.offset(), source_.polled_until(partition()).value_or(0));
    }

    input_status status() const {
        input_status status{topic_.name, partition(), counts_, !problem_.empty(), next_offset()};
        if (const auto end = end_offset()) status.lag = *end - (std::min)(*end, status.offset);
        if (!topic_.options.is_table) status.watermark = watermark();
        return status;
    }
    /// Why the source hands out nothing, although it is behind; empty if it does.
    const std::string& stall() const { return stall_; }

private:
    static constexpr int max_skipped = 64; ///< in one call, so that the loop goes on
    static constexpr std::chrono::seconds retry_period{5};

    /// Returns if the record is now a dead letter.
    [[gnu::noinline]] void on_handler_exception() const {
        try {
            throw;
        } catch (const stream::bad_field& wrong) {
            reject(stream::dead_reason::bad, wrong.what());
        } catch (const replay_needed& wrong) {
            const std::string error = wrong.what();
            throw replay_needed("the job goes on after a replay, which undoes what the handler has "
                                "changed before it found " +
                                this_call().text() +
                                " bad: " + error.substr(0, consumer_context::max_logged_detail));
        } catch (...) {
            note_failure();
            throw;
        }
    }
    bool is_passed(const handler_undo::record_id& record) const {
        const auto [file, place] = record;
        if (file == 0) return place < cursor_.offset();
        return files_.contains(file) && place <= files_.at(file).first;
    }
    void guarded(auto action) {
        try {
            action();
        } catch (const stream::source_failure& failed) {
            const std::string cause = "the input " + name_ + " has stopped: " + failed.what();
            if (std::exchange(problem_, cause) != cause || context_.now >= next_log_) {
                context_.log(log_level::error, "input_stopped", cause);
                next_log_ = context_.now + std::chrono::minutes(1);
            }
            if (dynamic_cast<const stream::input_changed*>(&failed) != nullptr)
                cursor_.on_changed();
            context_.failed_call.reset();
            is_sought_ = has_next_ = false;
            reader_.clear();
            jump_.cancel();
            next_seek_ = context_.now + retry_period;
        }
    }
    void read() {
        const bool is_known = partition() < topic_.partitions || source_.is_pushed();
        if (!is_sought_ && (!is_known || context_.now < next_seek_)) return;
        guarded([&] {
            if (!is_sought_) seek();
            for (int left = max_skipped; left > 0; --left) {
                is_skipping_ = poll() && !has_next_;
                if (!is_skipping_) return;
            }
        });
    }
    std::vector<stream::bookmark> bookmarks() const {
        std::vector<stream::bookmark> all;
        for (const auto& [file, read] : files_) all.push_back({file, read.first, read.second});
        return all;
    }
    void seek() {
        cursor_.seek(bookmarks());
        is_sought_ = true;
        cursor_.check_generation();
    }

    /// False if the source has nothing at the moment.
    bool poll() {
        try {
            const std::optional<stream::message> record = reader_.poll();
            if (record) take(*record);
            has_ended_ = !record && source_.ended(partition());
            if (!problem_.empty() && !cursor_.was_changed() &&
                (record || has_ended_ || source_.caught_up(partition())))
                problem_.clear();
            return record.has_value();
        } catch (const stream::records_lost& gone) {
            on_loss(gone);
        } catch (const stream::unreadable_record& bad) {
            take({.offset = bad.offset(),
                  .problem = *bad.what() == '\0' ? "unreadable" : bad.what()});
            cursor_.jump_to(cursor_.offset()); // it cannot be compared
            seek();
        }
        return true;
    }
    void take(const stream::message& record) {
        if (!cursor_.is_new(record)) return;
        static_cast<stream::message&>(next_) = record;
        if (start_.time && is_before_start()) return pass();
        try {
            const auto* const held = reader_.held();
            const auto time = held != nullptr && held->time ? held->time : time_of(record);
            has_time_ = time.has_value();
            next_.event_time = time.value_or(stream::start_of_time);
        } catch (const stream::bad_field& wrong) {
            return pass_unusable(stream::dead_reason::bad, wrong.what());
        } catch (...) {
            note_failure();
            throw;
        }
        if (next_.event_time > context_.latest_accepted)
            return pass_unusable(stream::dead_reason::future,
                                 "its time is further past the clock than the option ahead allows");
        has_next_ = true;
        merge_time_ = next_.event_time;
        // The times of time_of may lag far behind the timestamps. Since such a tombstone cannot
        // move the watermark, it must not keep the input from becoming idle.
        if (!tells_time(record)) {
            last_tombstone_ = context_.now;
            return;
        }
        const auto last_record = time_.last_record();
        time_.on_record();
        if (has_logs_ && source_.is_unordered(partition())) return;
        const std::uint64_t log = has_logs_ ? reader_.log() : 0;
        if (next_.event_time <= time_.latest() + input_time::tolerance) [[likely]]
            return move_time(log, next_.event_time);
        on_jump(log, context_.now - last_record);
    }
    /// Throws stream::bad_field for a record that no handler gets.
    [[gnu::always_inline]] std::optional<stream::timestamp>
    time_of(const stream::message& record) const {
        if (!rejected_offsets_.empty() || !record.problem.empty()) [[unlikely]]
            check_usable(record);
        const bool has_time_of = topic_.options.time_of && !is_tombstone(record);
        return has_time_of ? topic_.options.time_of(record) : record.timestamp;
    }
    void check_usable(const stream::message& record) const {
        if (rejected_offsets_.contains(record.offset))
            throw stream::bad_field("an operator has rejected it");
        if (!record.problem.empty()) throw stream::bad_field(std::string(record.problem));
    }
    bool tells_time(const stream::message& record) const {
        return !is_tombstone(record) || !topic_.options.time_of;
    }
    [[gnu::always_inline]] void move_time(std::uint64_t log, stream::timestamp reached) {
        last_timed_ = {next_.offset + 1, reached};
        const stream::timestamp time = time_.limited_by_clock(reached);
        if (log != 0 && !logs_.on_record(log, time, context_.now)) list_logs();
        time_.raise(log != 0 ? logs_.time() : time);
    }

    [[gnu::noinline]] void on_jump(std::uint64_t log, consumer_context::clock::duration pause) {
        const stream::timestamp from = (std::max)(time_.latest(), logs_.time_of(log));
        if (next_.event_time <= from + input_time::tolerance)
            return move_time(log, next_.event_time);
        merge_time_ = from;
        jump_.begin(next_, from, std::chrono::ceil<std::chrono::milliseconds>(pause));
        check_jump();
    }
    void check_jump() {
        const auto time_or_nothing = [&](const stream::message& record) {
            try {
                const auto time = tells_time(record) ? time_of(record) : std::nullopt;
                return time <= context_.latest_accepted ? time : std::nullopt;
            } catch (...) { // it throws again in the record's turn
                return std::optional<stream::timestamp>();
            }
        };
        const auto verdict = jump_.decide(time_or_nothing);
        if (!verdict) return;
        merge_time_ = verdict->merge_time;
        if (verdict->reached) move_time(reader_.log(), *verdict->reached);
    }

    bool is_before_start() {
        if (next_.offset < start_.limit && next_.timestamp && next_.timestamp < start_.time) {
            has_skipped_ = true;
            return true;
        }
        start_ = {};
        if (has_skipped_) log_start(next_.offset);
        return false;
    }
    // Without `idle` a log that is fully read holds the others up for a minute.
    void list_logs() {
        if (source_.is_unordered(partition())) return;
        const auto idle =
            context_.options.idle.count() != 0 ? context_.options.idle : std::chrono::minutes(1);
        const std::vector<stream::log_status> listed = reader_.list_logs(has_next_);
        if (const std::uint64_t slowest = logs_.on_listing(listed, context_.now, idle))
            source_.prefer_log(partition(), slowest);
        time_.raise(logs_.time());
    }
    void pass() {
        cursor_.pass(next_);
        if (const stream::bookmark& read = next_.bookmark; read.file != 0) {
            files_[read.file] = {read.end, read.note};
            has_changed_ = true;
        }
        has_next_ = false;
    }
    void pass_unusable(stream::dead_reason reason, std::string detail) {
        reject(reason, std::move(detail));
        last_unusable_ = context_.now;
        pass();
    }
    void save_notes() {
        input_notes notes{};
        time_.save(notes);
        notes.start_time = to_stored(start_.time);
        notes.start_limit = start_.limit;
        if (notes != input_notes()) notes.offset = cursor_.offset();
        if (std::exchange(saved_notes_, notes) != notes)
            context_.notes.put(next_.group, name_, notes);
    }
    void log_start(std::uint64_t offset) const {
        context_.log(log_level::info, "starts_later",
                     "the input " + name_ + " starts at offset " + std::to_string(offset));
    }

    bool is_tombstone(const stream::message& record) const {
        return record.has_null_value && topic_.options.on_tombstone;
    }
    handler_call this_call() const {
        return {.group = next_.group,
                .input = name_,
                .offset = next_.offset,
                .place = reader_.place(next_)};
    }
    void note_failure() const { context_.failed_call = this_call(); }
    void watch_progress() {
        const std::uint64_t offset = jump_.is_pending() ? reader_.polled_offset() : next_offset();
        const bool has_moved = std::exchange(watched_offset_, offset) != offset;
        if (has_moved || (has_next_ && !jump_.is_pending()) || is_held_ || !problem_.empty() ||
            !is_awaited())
            last_progress_ = context_.now;
        if (last_read_ <= last_progress_ + context_.timeout) return stall_.clear();

        const bool is_new = stall_.empty();
        const bool has_server = is_sought_ && !source_.is_unreachable(partition());
        stall_ = "the input " + name_ + " makes no progress at offset " + std::to_string(offset) +
                 (has_server && end_offset() > offset ? ": a transaction may be open there"
                                                      : ": its source cannot tell where it ends");
        if (is_new) context_.log(log_level::warning, "input_stalled", stall_);
    }

    void on_loss(const stream::records_lost& gone) {
        if (!cursor_.is_cut_off(gone.end())) return;
        // The source's own text would count the last record, which is only read to be compared.
        const std::optional<std::uint64_t> first = cursor_.position().first_needed();
        if (cursor_.position().was_empty_without_end()) {
            add_loss(0, "any that it had before offset " + std::to_string(gone.end()));
        } else if (!first) {
            log_start(gone.end());
        } else if (*first < gone.end()) {
            const std::string lost =
                "offsets " + std::to_string(*first) + " to " + std::to_string(gone.end() - 1);
            if (!context_.options.accept_loss)
                throw stream::source_failure(lost +
                                             " were removed unread; accept_loss passes over them");
            add_loss(*first, lost);
        }
        cursor_.jump_to(gone.end());
    }
    void add_dead_letter(const stream::dead_letter& letter) const {
        ++counts_.dead_letters[static_cast<std::size_t>(letter.reason)];
        const bool is_due_to_idle =
            letter.reason == stream::dead_reason::late && time_.was_last_moved_by_idle();
        context_.add_dead_letter(next_.group, letter,
                                 is_due_to_idle
                                     ? "; the input was idle, so its watermark has moved "
                                       "on: raise idle if its producer pauses"
                                     : "");
    }
    void add_loss(std::uint64_t offset, std::string what) const {
        context_.log(log_level::warning, "records_lost",
                     "the input " + name_ + " has lost records: " + what);
        add_dead_letter(
            {stream::dead_reason::lost, partition(), offset, name_, std::move(what), {}});
    }

    consumer_context& context_;
    consumer_topic& topic_;
    source_port& source_;
    const bool has_logs_ = source_.has_logs();
    std::string name_;
    input_counts& counts_;
    const std::set<std::uint64_t>& rejected_offsets_ = context_.rejected_records[name_];
    handler_undo::record_set& undone_records_ = context_.undo.records_of(name_);

    input_cursor cursor_;
    lookahead reader_;
    outlier_check jump_{context_, reader_, topic_.options.is_table};
    bool had_ended_, has_ended_;
    log_times logs_;
    consumer_context::stored_files files_;
    bool has_changed_ = false; ///< the files, since the last barrier
    input_notes saved_notes_;
    stream::timestamp saved_time_ = stream::start_of_time;
    input_time time_;
    timed_record last_timed_;
    input_start start_;
    bool has_skipped_ = false; ///< records before the start

    consumer_record next_;
    bool has_next_ = false, has_time_ = false;
    stream::timestamp merge_time_;
    std::uint64_t confirmed_end_ = 0, confirming_end_ = 0;
    bool is_sought_ = false;
    bool is_skipping_ = false; ///< the last read has ended among bad records
    consumer_context::clock::time_point next_seek_, next_log_;
    std::optional<consumer_context::clock::time_point> last_unusable_, last_tombstone_;
    std::string problem_;
    bool is_held_ = false;           ///< until its start is committed
    bool has_requested_end_ = false; ///< for the present cut

    std::uint64_t watched_offset_ = 0;
    consumer_context::clock::time_point last_progress_, last_read_;
    std::string stall_;
};

} // namespace joinery::extras::detail
