// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/checkpointer_events.hpp"
#include "../../../../wire/hash.hpp"
#include "consumer_context.hpp"
#include "log_times.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// One partition of one topic, in one generation. It reads one record ahead, for the merge.
///
/// Invariant  the position lies behind all records that were handled or rejected, and before the
///            one that is read ahead. An input that cannot go on without a gap stops.
class consumer_input {
public:
    consumer_input(consumer_context& shared, consumer_topic& topic, std::uint32_t partition,
                   std::uint32_t group, const stream::input_position& stored, bool is_new_job)
        : context_(shared),
          topic_(topic),
          source_(*topic.source),
          name_(topic.input_of(partition)),
          had_ended_(stored.has_ended),
          has_ended_(stored.has_ended),
          last_record_(shared.now) {
        next_.partition = partition;
        next_.group = group;
        at_.rules = static_cast<std::uint64_t>(shared.options.rules);
        if (!stored.position.empty())
            at_ = read_position::of(name_, stored.position);
        else if (is_new_job && topic.options.starts_at_group)
            at_.last = at_.offset = topic.options.group->committed(partition).value_or(0);
        if (auto found = shared.inputs.find(group, name_)) {
            latest_ = stream::timestamp(std::chrono::milliseconds(found->first));
            files_ = std::move(found->second);
        }
    }

    const std::string& name() const { return name_; }
    consumer_topic& topic() const { return topic_; }
    std::uint32_t partition() const { return next_.partition; }
    std::uint64_t offset() const { return at_.offset; }
    bool has_ended() const { return has_ended_; }
    /// The checkpoint says so, and therefore all timers of its group have fired.
    bool had_ended() const { return had_ended_; }
    bool has_next() const { return has_next_; }
    /// Why it has stopped; empty if it has not.
    const std::string& problem() const { return problem_; }
    stream::timestamp watermark() const {
        return has_ended_ ? stream::end_of_time : latest_ - context_.options.delay;
    }

    /// The next record, or null. Bad ones become dead letters on the way.
    consumer_record* peek() {
        if (!has_next_ && !has_ended_) read();
        return has_next_ ? &next_ : nullptr;
    }
    /// Whether the other inputs of the group should wait for its next record.
    bool is_awaited() const {
        return !has_ended_ &&
               (!is_sought_ || is_skipping_ || source_.is_awaited(partition(), at_.offset));
    }
    /// Passes the record of peek() to the program.
    void handle(stream::timestamp watermark) {
        next_.is_late = has_time_ && next_.event_time < watermark;
        try {
            topic_.on_record(next_);
        } catch (const stream::bad_field& wrong) {
            reject(stream::dead_reason::bad, wrong.what());
        }
        pass();
    }
    void reject(stream::dead_reason reason, std::string detail) const {
        std::string place = source_.place(partition(), next_.offset);
        if (place.empty()) place = name_;
        context_.reject(next_.group, {reason, partition(), next_.offset, std::move(place),
                                      std::move(detail), std::string(next_.bytes)});
    }

    /// A few times a second.
    void maintain() {
        if (!is_sought_) return;
        guarded([&] {
            check_generation();
            while (auto warning = source_.poll_warning(partition()))
                context_.log(log_level::warning, "source_warning", std::move(*warning));
            while (auto loss = source_.poll_loss(partition()))
                add_loss(at_.offset, std::move(*loss));
            list_logs();
            if (has_next_) return;
            const auto is_gone = [&](const auto& each) {
                return source_.is_gone(partition(), each.first);
            };
            has_changed_ = std::erase_if(files_, is_gone) != 0 || has_changed_;
            const auto idle = context_.options.idle;
            if (idle.count() != 0 && context_.now >= last_record_ + idle &&
                source_.caught_up(partition()))
                raise_latest(context_.wall - idle);
        });
    }
    /// At a barrier. Returns the position.
    std::string save() {
        // It passes the markers of transactions, so that their removal is no loss.
        if (const std::uint64_t end = published_offset(); end > at_.offset) {
            if (source_.is_pushed()) at_.last = at_.offset = end;
            if (at_.has_last()) at_.offset = end;
        }
        if (std::exchange(has_changed_, false))
            context_.inputs.put(next_.group, name_, {latest_.time_since_epoch().count(), files_});
        return at_.text();
    }
    /// The offset for a lag monitor, which also passes the markers of transactions.
    std::uint64_t published_offset() const {
        if (has_next_ || !is_sought_) return at_.offset;
        return (std::max)(at_.offset, source_.polled_until(partition()).value_or(0));
    }

private:
    static constexpr int max_skipped = 64; ///< in one call, so that the loop goes on
    static constexpr std::chrono::seconds retry_period{5};

    void guarded(auto action) {
        try {
            action();
        } catch (const stream::source_failure& failed) {
            const std::string cause = "the input " + name_ + " has stopped: " + failed.what();
            if (std::exchange(problem_, cause) != cause || context_.now >= next_log_) {
                context_.log(log_level::error, "input_stopped", cause);
                next_log_ = context_.now + std::chrono::minutes(1);
            }
            is_sought_ = has_next_ = false;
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
    void seek() {
        std::vector<stream::bookmark> files;
        for (const auto& [file, read] : files_) files.push_back({file, read.first, read.second});
        compares_last_ = source_.seek(partition(), at_, files);
        is_sought_ = true;
        check_generation();
    }
    void check_generation() {
        const std::uint64_t generation = source_.generation(partition());
        if (at_.generation == 0) at_.generation = generation;
        if (generation != 0 && generation != at_.generation)
            throw stream::input_changed("its topic was deleted and made anew");
    }

    /// False if the source has nothing at the moment.
    bool poll() {
        try {
            const std::optional<stream::message> record = source_.poll(partition());
            if (record) take(*record);
            has_ended_ = !record && source_.ended(partition());
            if (!problem_.empty() && (record || has_ended_ || source_.caught_up(partition())))
                problem_.clear();
            return record.has_value();
        } catch (const stream::records_lost& gone) {
            on_loss(gone);
        } catch (const stream::unreadable_record& bad) {
            take({.offset = bad.offset(),
                  .problem = *bad.what() == '\0' ? "unreadable" : bad.what()});
            at_.last = at_.offset; // it cannot be compared
            seek();
        }
        return true;
    }
    void take(const stream::message& record) {
        if (compares_last_) compare_last(record);
        if (record.offset < (at_.has_last() ? at_.last + 1 : at_.offset)) return;
        static_cast<stream::message&>(next_) = record;
        last_record_ = context_.now;
        try {
            if (!record.problem.empty()) throw stream::bad_field(std::string(record.problem));
            const auto time =
                topic_.options.time_of ? topic_.options.time_of(record) : record.timestamp;
            has_time_ = time.has_value();
            next_.event_time = time.value_or(stream::start_of_time);
        } catch (const stream::bad_field& wrong) {
            reject(stream::dead_reason::bad, wrong.what());
            return pass();
        }
        if (next_.event_time > context_.wall + context_.options.ahead) {
            reject(stream::dead_reason::future, "its time is too far past the clock");
            return pass();
        }
        has_next_ = true;
        if (source_.is_unordered(partition())) return;
        const std::uint64_t log = source_.log_of(partition());
        if (log != 0 && !logs_.on_record(log, next_.event_time, context_.now)) list_logs();
        raise_latest(log != 0 ? logs_.time() : next_.event_time);
    }
    // Without `idle` a log that is fully read holds the others up for a minute.
    void list_logs() {
        if (source_.is_unordered(partition())) return;
        const auto idle =
            context_.options.idle.count() != 0 ? context_.options.idle : std::chrono::minutes(1);
        if (const std::uint64_t slowest =
                logs_.on_listing(source_.list_logs(partition()), context_.now, idle))
            source_.prefer_log(partition(), slowest);
        raise_latest(logs_.time());
    }
    void pass() {
        at_.last = next_.offset;
        at_.offset = next_.offset + 1;
        at_.digest = digest_of(next_);
        if (const stream::bookmark& read = next_.bookmark; read.file != 0) {
            files_[read.file] = {read.end, read.note};
            has_changed_ = true;
        }
        has_next_ = false;
    }
    void raise_latest(stream::timestamp time) {
        has_changed_ = has_changed_ || time > latest_;
        latest_ = (std::max)(latest_, time);
    }

    std::uint64_t digest_of(const stream::message& record) const {
        const auto hash = [](std::string_view text) {
            return wire::content_hash64(std::as_bytes(std::span(text)));
        };
        if (!has_stable_metadata_) return hash(record.bytes);
        const auto time =
            record.timestamp.value_or(stream::start_of_time).time_since_epoch().count();
        return wire::mix(hash(record.bytes), hash(record.key) + static_cast<std::uint64_t>(time));
    }
    // Retention or compaction may have removed that record.
    void compare_last(const stream::message& record) {
        if (record.offset < at_.last) return;
        compares_last_ = false;
        check_generation();
        if (record.offset == at_.last ? digest_of(record) != at_.digest
                                      : source_.keeps_records(partition()))
            throw stream::input_changed("it no longer has the record of offset " +
                                        std::to_string(at_.last) +
                                        ", so it has lost messages or was made anew");
    }
    void on_loss(const stream::records_lost& gone) {
        compares_last_ = compares_last_ && gone.end() <= at_.last;
        if (gone.end() <= at_.offset) return;
        // The source's own text would count the last record, which is only read to be compared.
        const std::string lost =
            "offsets " + std::to_string(at_.offset) + " to " + std::to_string(gone.end() - 1);
        if (at_.offset == 0)
            context_.log(log_level::info, "starts_later",
                         "the input " + name_ + " starts at offset " + std::to_string(gone.end()));
        else if (context_.options.accept_loss)
            add_loss(at_.offset, lost);
        else
            throw stream::source_failure(lost +
                                         " were removed unread; accept_loss passes over them");
        at_.last = at_.offset = gone.end();
    }
    void add_loss(std::uint64_t offset, std::string what) const {
        context_.log(log_level::warning, "records_lost",
                     "the input " + name_ + " has lost records: " + what);
        context_.reject(
            next_.group,
            {stream::dead_reason::lost, partition(), offset, name_, std::move(what), {}});
    }

    consumer_context& context_;
    consumer_topic& topic_;
    source_port& source_;
    std::string name_;
    bool has_stable_metadata_ = source_.has_stable_metadata();

    read_position at_;
    bool had_ended_, has_ended_;
    log_times logs_;
    consumer_context::stored_files files_;
    stream::timestamp latest_ = stream::start_of_time; ///< of all records, the next one included
    bool has_changed_ = false; ///< either of the two, since the last barrier

    consumer_record next_;
    bool has_next_ = false, has_time_ = false;
    bool is_sought_ = false, compares_last_ = false;
    bool is_skipping_ = false; ///< the last read has ended among bad records
    consumer_context::clock::time_point last_record_, next_seek_, next_log_;
    std::string problem_;
};

} // namespace joinery::extras::detail
