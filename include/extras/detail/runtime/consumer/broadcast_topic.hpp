// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../wire/hash.hpp"
#include "consumer_context.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// A topic of which each worker reads all partitions, from their beginning. No checkpoint has its
/// offsets, so it outlasts generations.
///
/// Invariant  is_caught_up() holds only if the handler has got all that was committed at the last
///            call of catch_up(). Before the worker joins, it also waits for open transactions,
///            since one may have the topic's first load.
class broadcast_topic {
    using time_point = consumer_context::clock::time_point;

public:
    broadcast_topic(consumer_context& context, std::string name,
                    std::unique_ptr<source_port> source,
                    std::function<void(const stream::message&)> on_message)
        : context_(context),
          name_(std::move(name)),
          source_(std::move(source)),
          on_message_(std::move(on_message)) {
        source_->keep_tombstones();
    }

    const std::string& name() const { return name_; }
    /// Takes in new partitions, and returns the number of all.
    std::size_t refresh() {
        for (const std::uint32_t count = source_->refresh(); partitions_.size() < count;) {
            const auto number = static_cast<std::uint32_t>(partitions_.size());
            partitions_.push_back({.number = number,
                                   .name = name_ + '/' + std::to_string(number),
                                   .is_behind = !is_running_,
                                   .is_loaded = is_running_});
        }
        return partitions_.size();
    }
    /// Once a second.
    void maintain() {
        refresh();
        for (partition& each : partitions_) {
            watch_progress(each);
            if (!each.is_positioned) continue;
            while (auto warning = source_->poll_warning(each.number))
                context_.log(log_level::warning, "source_warning", std::move(*warning));
            while (auto loss = source_->poll_loss(each.number)) warn_of_loss(each, *loss);
        }
    }
    void catch_up() {
        refresh();
        for (partition& each : partitions_) begin_catch_up(each);
    }
    bool is_caught_up() const {
        return std::ranges::none_of(partitions_, [](const partition& each) {
            return each.is_behind && !each.is_confirming;
        });
    }
    /// A catch_up() for which only is_confirmed() waits, if the source can confirm its end.
    /// Precondition: is_caught_up().
    void confirm() {
        if (!source_->can_confirm_end()) return;
        for (partition& each : partitions_) {
            begin_catch_up(each);
            each.is_confirming = true;
        }
    }
    bool is_confirmed() const { return std::ranges::none_of(partitions_, &partition::is_behind); }
    /// Returns whether a catch_up() would take long. It needs a call after each advance().
    bool check_lag() {
        bool lags = has_backlog_;
        for (partition& each : partitions_) lags = check_lag(each) || lags;
        return lags;
    }

    /// Reads the partitions in turns, until they are dry or the time has come. Returns whether
    /// there was a message.
    bool advance(time_point until) {
        is_running_ = has_backlog_ = true;
        bool has_read = false;
        for (std::size_t dry = 0; dry < partitions_.size();) {
            next_ = (next_ + 1) % partitions_.size();
            std::size_t count = 0;
            while (count < slice && read(partitions_[next_])) {
                ++count;
                if (context_.read_clock() >= until) return true;
            }
            dry = count == 0 ? dry + 1 : 0;
            has_read = has_read || count != 0;
        }
        has_backlog_ = false;
        return has_read;
    }

    void describe(consumer_status& into) const {
        for (const partition& each : partitions_) {
            input_status status{
                name_, each.number, {.records = each.handled}, !each.problem.empty(), each.offset};
            if (const auto end = each.is_positioned ? source_->end_offset(each.number) : 0U)
                status.lag = *end - (std::min)(*end, polled_offset(each));
            into.inputs.push_back(std::move(status));
            if (!each.problem.empty())
                into.problems.push_back({"input_stopped", each.problem});
            else if (!each.stall.empty())
                into.problems.push_back({"input_stalled", each.stall});
        }
    }
    void add_problems(std::vector<std::string>& into) const {
        for (const partition& each : partitions_)
            if (!each.problem.empty()) into.push_back(each.problem);
    }

private:
    static constexpr std::chrono::seconds retry_period{5};
    static constexpr std::chrono::seconds max_lag{2};
    /// Messages of one partition in a row, since each round also polls those that are dry.
    static constexpr std::size_t slice = 256;

    struct partition {
        std::uint32_t number = 0;
        std::string name;
        bool is_behind = false;     ///< the end of the last catch_up() or confirm()
        bool is_loaded = false;     ///< it has reached an end, so open transactions hold up nothing
        bool is_confirming = false; ///< the last call was confirm()
        bool has_requested_end = false;
        time_point next_search = time_point::min(); ///< for the end before open transactions
        std::optional<std::uint64_t> end = {};
        std::optional<time_point> last_progress = {};

        std::uint64_t offset = 0; ///< of the next message
        std::uint64_t handled = 0;
        std::map<std::uint64_t, stream::bookmark> files = {};
        bool is_positioned = false;
        std::optional<std::uint64_t> last_digest = {}; ///< of the message before the offset
        bool compares_last = false;                    ///< that message is to come once more
        std::optional<stream::message> pending = {};   ///< it stays if the handler throws
        std::string problem = {}, stall = {};
        time_point next_seek = {};

        std::uint64_t seen_end = 0; ///< it stays until it is reached
        time_point seen_at = {};
        time_point current_as_of = {}; ///< all that the partition had then is read
    };

    static void begin_catch_up(partition& input) {
        input.is_behind = true;
        input.is_confirming = false;
        input.has_requested_end = false;
        input.next_search = time_point::min();
        input.end.reset();
        input.last_progress.reset();
    }

    /// Returns whether it has got further.
    bool read(partition& input) {
        if (!input.last_progress) input.last_progress = context_.now;
        if (!input.is_positioned && context_.now < input.next_seek) return false;
        try {
            if (!input.is_positioned) seek(input);
            const bool has_moved = input.pending || poll(input);
            if (input.pending) handle(input);
            if (has_moved) input.last_progress = context_.now;
            if (has_moved || source_->caught_up(input.number)) input.problem.clear();
            if (input.is_behind && has_reached_end(input, !has_moved)) {
                input.is_behind = false;
                input.is_loaded = true;
            }
            return has_moved;
        } catch (const stream::input_changed& changed) {
            input.offset = 0;
            input.last_digest.reset();
            input.files.clear();
            input.is_loaded = false;
            begin_catch_up(input);
            stop(input, std::string(changed.what()) + "; it is read again from its beginning");
        } catch (const stream::source_failure& failed) {
            stop(input, failed.what());
        }
        return false;
    }
    void seek(partition& input) {
        std::vector<stream::bookmark> files;
        for (const auto& each : input.files) files.push_back(each.second);
        const auto rules = static_cast<std::uint64_t>(context_.options.rules);
        const std::uint64_t last = input.offset - (input.last_digest ? 1 : 0);
        input.compares_last = source_->seek(
            input.number, {.offset = input.offset, .last = last, .rules = rules}, files);
        input.is_positioned = true;
        input.has_requested_end = false;
        input.next_search = time_point::min();
    }
    /// Returns false if the source has nothing at the moment.
    bool poll(partition& input) {
        try {
            input.pending = source_->poll(input.number);
            if (input.compares_last) return compare_last(input);
            return input.pending.has_value();
        } catch (const stream::records_lost& gone) {
            input.last_digest.reset();
            input.compares_last = false;
            if (input.offset != 0)
                warn_of_loss(input, gone.what());
            else if (source_->keeps_records(input.number))
                warn_of_loss(input, "its topic is not compacted, and offsets 0 to " +
                                        std::to_string(gone.end() - 1) + " have been removed");
            input.offset = gone.end();
        } catch (const stream::unreadable_record& bad) {
            note_skipped(input, bad.offset(), bad.what());
            input.offset = bad.offset() + 1;
            input.last_digest.reset();
            seek(input);
        }
        return true;
    }
    static std::uint64_t digest_of(const stream::message& message) {
        const auto hash = [](std::string_view text) {
            return wire::content_hash64(std::as_bytes(std::span(text)));
        };
        return wire::mix(hash(message.bytes), hash(message.key));
    }
    /// A topic may have been recreated while it could not be read.
    bool compare_last(partition& input) {
        const auto message = std::exchange(input.pending, std::nullopt);
        if (!message && !source_->caught_up(input.number)) return false;
        if (!message || message->offset + 1 != input.offset ||
            digest_of(*message) != input.last_digest)
            throw stream::input_changed("it no longer has the last message that was read");
        input.compares_last = false;
        return true;
    }
    void handle(partition& input) {
        const stream::message message = input.pending.value();
        try {
            if (context_.is_rejected(input.name, message.offset))
                throw stream::bad_field("an operator has rejected it");
            if (!message.problem.empty()) throw stream::bad_field(std::string(message.problem));
            const std::uint64_t writes = context_.table_writes();
            on_message_(message);
            if (context_.table_writes() != writes)
                throw std::logic_error("consumer: the handler of read_everywhere may neither emit "
                                       "nor change a table, since no recovery replays it");
        } catch (const stream::bad_field& wrong) {
            note_skipped(input, message.offset, wrong.what());
        } catch (...) {
            context_.failed_call = {.input = input.name,
                                    .offset = message.offset,
                                    .is_pending = [&input] { return input.pending.has_value(); }};
            throw;
        }
        ++input.handled;
        input.offset = message.offset + 1;
        input.last_digest = digest_of(message);
        if (message.bookmark.file != 0) input.files[message.bookmark.file] = message.bookmark;
        input.pending.reset();
    }

    std::uint64_t polled_offset(const partition& input) const {
        return (std::max)(input.offset,
                          input.is_positioned ? source_->polled_offset(input.number) : 0);
    }
    // The end is fixed once it is known, so a producer that never pauses holds up nothing.
    bool has_reached_end(partition& input, bool is_dry) {
        if (input.compares_last) return false;
        const std::uint32_t p = input.number;
        const bool confirms = source_->can_confirm_end();
        if (confirms && !std::exchange(input.has_requested_end, true)) source_->request_end(p);
        if (!input.end) input.end = confirms ? source_->poll_end(p) : source_->end_offset(p);
        if (input.end && polled_offset(input) >= *input.end) return true;
        if (!is_dry) return false;
        // No former owner of a key group can have read past an open transaction. This call waits
        // for the server, so it comes only once that has answered, and if the end is not reached.
        if (input.end && input.is_loaded && source_->can_find_end() &&
            context_.now >= input.next_search) {
            input.end = (std::min)(*input.end, search_stable_end(input).value_or(*input.end));
            if (polled_offset(input) >= *input.end) return true;
        }
        return source_->ended(p) || (!confirms && !source_->is_awaited(p, input.offset));
    }
    /// Nothing if the source throws, or answers with less than it has handed out.
    std::optional<std::uint64_t> search_stable_end(partition& input) {
        const auto end = context_.try_stable_end(*source_, input.number, input.name);
        input.next_search = end ? time_point::max() : context_.read_clock() + retry_period;
        return end >= polled_offset(input) ? end : std::nullopt;
    }
    /// A source is dry between two fetches, however far it is behind. But if nothing comes for
    /// longer, it waits for an open transaction, as it does on every worker.
    bool check_lag(partition& input) {
        if (!input.is_positioned || source_->is_unreachable(input.number)) return true;
        const std::uint64_t end = source_->end_offset(input.number).value_or(0);
        if (polled_offset(input) >= (std::min)(input.seen_end, end)) {
            input.seen_end = end;
            input.current_as_of = std::exchange(input.seen_at, context_.now);
        }
        const bool is_moving = input.last_progress >= context_.now - max_lag / 2;
        return is_moving && input.current_as_of < context_.now - max_lag;
    }
    void watch_progress(partition& input) {
        const bool is_stalled = input.is_behind && input.problem.empty() && input.last_progress &&
                                context_.now > *input.last_progress + context_.timeout;
        if (!is_stalled) return input.stall.clear();
        if (!input.stall.empty()) return;
        input.stall = "the input " + input.name + " makes no progress at offset " +
                      std::to_string(input.offset) + ", and this worker waits for its end";
        context_.log(log_level::warning, "input_stalled", input.stall);
    }
    void warn_of_loss(const partition& input, const std::string& what) const {
        context_.log(log_level::warning, "records_lost",
                     "the input " + input.name + " has lost records: " + what);
    }
    void stop(partition& input, const std::string& why) {
        const std::string problem = "the input " + input.name + " has stopped: " + why;
        if (std::exchange(input.problem, problem) != problem)
            context_.log(log_level::error, "input_stopped", problem);
        context_.failed_call.reset();
        input.is_positioned = false;
        input.pending.reset();
        input.next_seek = context_.now + retry_period;
    }
    /// No key group has this message, so it cannot be a dead letter. Logs once a minute at most.
    void note_skipped(const partition& input, std::uint64_t offset, const std::string& why) {
        ++skipped_;
        if (context_.now < next_skip_log_) return;
        next_skip_log_ = context_.now + std::chrono::minutes(1);
        const std::string place = source_->place(input.number, offset);
        context_.log(
            log_level::warning, "record_skipped",
            "offset " + std::to_string(offset) + " of " + (place.empty() ? input.name : place) +
                " is skipped (" + std::to_string(skipped_) +
                " of this topic so far): " + why.substr(0, consumer_context::max_logged_detail));
    }

    consumer_context& context_;
    std::string name_;
    std::unique_ptr<source_port> source_;
    std::function<void(const stream::message&)> on_message_;
    std::deque<partition> partitions_;
    std::size_t next_ = 0;
    bool is_running_ = false;  ///< a partition that is added from now on holds up nothing
    bool has_backlog_ = false; ///< the last advance() has run out of time
    std::uint64_t skipped_ = 0;
    time_point next_skip_log_;
};

} // namespace joinery::extras::detail
