// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/checkpointer_options.hpp"
#include "assignment.hpp"
#include "consumer_monitor.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::extras::detail {

/// All of a consumer except its clocks, threads and waiting. `Checkpointer` and `Outbox` are either
/// the forms without I/O, or those with threads.
///
///     read, add_timers   for each topic and each table of timers
///     fit                completes the options for the checkpointer
///     start              takes that checkpointer
///     turn               as often as possible; after an exception, call fail
///
/// State      the inputs of the present generation, or the restore that leads to them.
template <class Checkpointer, class Outbox>
class consumer_loop {
public:
    using seconds = std::chrono::duration<double>;
    /// The longest wait in which a source that wakes nobody is not polled.
    static constexpr seconds poll_period{0.002};

    /// Throws std::invalid_argument for an option out of range.
    consumer_loop(stream::keyed_state& state, Outbox& output, const consumer_options& options,
                  consumer_context::logger log, consumer_context::clock_reader read_clock)
        : state_(state), output_(output), context_(state, options) {
        for (const auto each : {options.delay, options.idle, options.ahead})
            require(each.count() >= 0 && each <= std::chrono::years(100),
                    "each time is 0 to 100 years");
        allow_output(false);
        context_.reject = [&output](auto group, const auto& letter) {
            output.reject(group, letter);
        };
        context_.log = std::move(log);
        context_.read_clock = std::move(read_clock);
        context_.is_full = [&state, &output] { return state.is_full() || output.is_full(); };
    }
    consumer_loop(const consumer_loop&) = delete;
    consumer_loop& operator=(const consumer_loop&) = delete;

    template <class Source>
    void read(std::string name, Source& source,
              std::function<void(const consumer_record&)> on_record, topic_options options) {
        require(checkpoints_ == nullptr, "read comes before start");
        require(std::ranges::count(topics_, name, &consumer_topic::name) == 0,
                "two topics have one name");
        consumer_topic topic{std::move(name), detail::make_source_port(source),
                             std::move(on_record), std::move(options)};
        check_options(topic);
        if (topic.options.on_tombstone)
            topic.has_hidden_tombstones = topic.source->keep_tombstones();
        topics_.push_back(std::move(topic));
    }
    void add_timers(auto table, std::function<void(std::uint32_t, stream::timestamp)> fire_next) {
        const auto next_due = [=](std::uint32_t group, stream::timestamp now) {
            return table.next_due(group, now);
        };
        context_.timers.push_back({next_due, std::move(fire_next)});
    }
    /// These become dead letters, and no handler gets them.
    void reject_records(record_list records) {
        for (const auto& each : records) {
            const std::string_view input = each.first;
            const std::string_view topic = input.substr(0, input.rfind('/'));
            const bool is_read = std::ranges::count(topics_, topic, &consumer_topic::name) != 0;
            context_.log(log_level::warning, "records_rejected",
                         "JOINERY_CONSUMER_REJECT lists records of " + each.first +
                             (is_read ? "; remove it once their dead letters are in the sink"
                                      : ", which this program does not read"));
        }
        context_.rejected_records = std::move(records);
    }
    /// Throws stream::source_failure if a topic has no partition yet.
    stream::checkpointer_options fit(stream::checkpointer_options options) {
        require(checkpoints_ == nullptr && !topics_.empty(), "start comes once, after read");
        require(options.key_groups != 0, "key_groups is at least 1");
        key_groups_ = options.key_groups;
        context_.timeout = options.epoch_timeout;
        options.has_journals = true;
        for (consumer_topic& topic : topics_) {
            topic.partitions = topic.source->refresh();
            if (topic.partitions == 0)
                throw stream::source_failure("consumer: " + topic.name +
                                             " has no partition; its server may be away");
            for (std::uint32_t partition = 0; partition < topic.partitions; ++partition)
                options.tied_inputs[topic.input_of(partition)] = partition % key_groups_;
        }
        for (const consumer_topic& topic : topics_)
            if (topic.partitions != topics_.front().partitions)
                context_.log(
                    log_level::warning, "partitions_differ",
                    topics_.front().name + " and " + topic.name +
                        " differ in their number of partitions, so their keys do not meet");
        return options;
    }
    void start(Checkpointer& checkpoints) { checkpoints_ = &checkpoints; }
    /// For an outbox with threads.
    void on_answer(std::function<void()> wake) { output_.on_answer(std::move(wake)); }

    /// Handles events, records and timers for a few milliseconds. Returns whether there was work.
    bool turn(stream::timestamp wall) {
        context_.now = context_.read_clock();
        context_.wall = wall;
        while (handle(checkpoints_->poll())) {}
        if (has_exited_) return true;
        if (context_.now >= next_refresh_) refresh();
        if (restoring_ && load()) return true;
        deliver();
        if (!is_reading_ || !output_.is_restored()) return false;

        if (std::exchange(needs_epoch_, false)) checkpoints_->request_epoch();
        const bool had_ended = inputs_->has_ended();
        allow_output(true);
        const bool has_worked = inputs_->advance(is_congested()) != 0;
        allow_output(false);
        if ((has_worked && context_.is_full()) || (!had_ended && inputs_->has_ended()))
            checkpoints_->request_epoch();
        return has_worked;
    }
    /// For an event that the caller has waited for. Returns whether there is one.
    bool handle(std::optional<typename Checkpointer::event> event) {
        if (event) std::visit([this](auto& each) { this->on(each); }, *event);
        return event.has_value();
    }
    /// Discards the epoch.
    void fail(std::string reason) {
        if (auto call = std::exchange(context_.failed_call, std::nullopt))
            reason = monitor_.on_handler_failure(std::move(*call), reason);
        if (checkpoints_ != nullptr) checkpoints_->fail(generation_, reason);
        allow_output(false);
        restoring_.reset();
        is_reading_ = false;
    }

    bool has_exited() const { return has_exited_; }
    /// After a turn without work: whether only events, records, answers or time can bring any.
    bool is_idle() const { return !restoring_ && (!inputs_ || inputs_->is_drained()); }
    /// Whether a client that cannot be paused has pushed too much.
    bool is_congested() const {
        return std::ranges::any_of(topics_,
                                   [](const auto& each) { return each.source->is_congested(); });
    }
    stream::timestamp watermark(std::uint32_t group) const {
        return inputs_.value().group(group).watermark();
    }
    void reject(const consumer_record& record, std::string why) {
        const consumer_input* input = inputs_ ? inputs_->group(record.group).current() : nullptr;
        require(input != nullptr, "reject is for the handler of a record");
        input->reject(record.is_late ? stream::dead_reason::late : stream::dead_reason::bad,
                      std::move(why));
    }
    std::vector<std::string> stopped_inputs() const {
        return inputs_ ? inputs_->problems() : std::vector<std::string>();
    }

    consumer_status status() const {
        consumer_status status;
        if constexpr (has_threads)
            status.problems = monitor_.problems(output_.failure_);
        else
            status.problems = monitor_.problems({});
        if (inputs_) inputs_->describe(status);
        status.undelivered_bytes = output_.undelivered_bytes();
        return status;
    }

    static void require(bool holds, const char* what) {
        if (!holds) throw std::invalid_argument(std::string("consumer: ") + what);
    }

private:
    using restore = typename Checkpointer::restore;
    static constexpr bool has_threads = requires(Outbox& it, Checkpointer& to) { it.advance(to); };

    static void check_options(const consumer_topic& topic) {
        const topic_options& options = topic.options;
        const bool starts_at_group = options.starts_at_group || topic.starts_at(topic_start::group);
        require(options.group != nullptr || !options.starts_at_group,
                "starts_at_group needs a group");
        require(options.group != nullptr || !starts_at_group, "topic_start::group needs a group");
        require(!options.starts_at_group || topic.starts_at(topic_start::beginning),
                "starts_at replaces starts_at_group");
        require(!options.requires_group_offsets || starts_at_group,
                "requires_group_offsets needs a start at the group");
        require(starts_at_group || topic.starts_at(topic_start::beginning) ||
                    topic.source->can_find_offsets(),
                "a start at the end or at a time needs a source with offset_at");
        require(!options.confirms_end || topic.source->can_confirm_end(),
                "confirms_end needs a source with request_end, poll_end and polled_offset");
    }
    void allow_output([[maybe_unused]] bool is_allowed) {
        if constexpr (has_threads) output_.is_between_steps_ = !is_allowed;
    }
    void deliver() {
        if constexpr (has_threads)
            output_.advance(*checkpoints_);
        else
            output_.report_to(*checkpoints_);
        if (!inputs_) return;
        const std::uint64_t delivered = output_.delivered_epoch();
        inputs_->publish(delivered);
        monitor_.watch_sink(!output_.is_restored() || delivered < committed_, delivered);
    }
    void refresh() {
        next_refresh_ = context_.now + std::chrono::seconds(1);
        for (consumer_topic& topic : topics_) {
            consumer_group* const group = topic.options.group;
            if (auto warning = group != nullptr ? group->poll_warning() : std::nullopt)
                context_.log(log_level::warning, "offsets_not_committed", std::move(*warning));
            const std::uint32_t count = topic.source->refresh();
            if (count <= topic.partitions) continue;
            context_.log(log_level::warning, "partitions_added",
                         topic.name + " has grown from " + std::to_string(topic.partitions) +
                             " to " + std::to_string(count) +
                             " partitions: keys have moved, and their state has not");
            for (; topic.partitions < count; ++topic.partitions)
                checkpoints_->add_tied_input(topic.input_of(topic.partitions),
                                             topic.partitions % key_groups_);
        }
    }
    std::optional<stream::checkpoint_part> poll_part() {
        if constexpr (requires { checkpoints_->poll_part(generation_, poll_period); })
            return checkpoints_->poll_part(generation_, poll_period);
        else
            return checkpoints_->poll_part(generation_);
    }
    /// Goes on with the restore. Returns whether it has loaded a part.
    bool load() {
        if (!state_.is_restored()) {
            const auto part = poll_part();
            if (part) state_.load(*part);
            return part.has_value();
        }
        const restore from = std::move(*std::exchange(restoring_, std::nullopt));
        try {
            inputs_.emplace(context_, topics_, from);
        } catch (const stream::source_failure& failed) {
            fail(failed.what());
            return false;
        }
        output_.restore(from, inputs_->group_ids());
        committed_ = from.epoch;
        needs_epoch_ = inputs_->has_uncommitted_starts();
        is_reading_ = true;
        return false;
    }
    void release() {
        restoring_.reset();
        is_reading_ = false;
        output_.suspend();
        monitor_.on_release();
        if (!inputs_) return;
        inputs_.reset();
        for (consumer_topic& topic : topics_) topic.source->assign({});
    }

    void on(restore& event) {
        generation_ = event.generation;
        release();
        checkpoints_->fetch(generation_, state_.begin_restore(event));
        restoring_ = std::move(event);
    }
    void on(const typename Checkpointer::begin& event) {
        if (!is_reading_) return;
        is_reading_ = !event.is_last();
        state_.repair(event.damaged_groups);
        typename Checkpointer::snapshot snapshot{.inputs = inputs_->save(event.epoch)};
        snapshot.journals = state_.seal(event.epoch);
        checkpoints_->submit(generation_, event.epoch, std::move(snapshot));
    }
    void on(const typename Checkpointer::committed& event) {
        if (state_.generation() != event.generation) return;
        output_.commit(event.epoch);
        committed_ = event.epoch;
        if (inputs_ && is_reading_) {
            inputs_->on_commit();
            monitor_.on_commit(*inputs_);
        }
        deliver(); // the sink need not wait for the local store
        state_.commit(event.epoch);
    }
    void on(const typename Checkpointer::standby&) {
        release();
        monitor_.on_standby();
    }
    void on(const typename Checkpointer::finished&) { exit(); }
    void on(const typename Checkpointer::stopped& event) {
        exit();
        if (!event.error.empty()) throw std::runtime_error(event.error);
    }
    void exit() {
        has_exited_ = true;
        release();
    }

    stream::keyed_state& state_;
    Outbox& output_;
    Checkpointer* checkpoints_ = nullptr;
    consumer_context context_;
    consumer_monitor monitor_{context_};
    std::deque<consumer_topic> topics_;
    std::uint32_t key_groups_ = 0;
    consumer_context::clock::time_point next_refresh_;
    bool has_exited_ = false;

    std::uint64_t generation_ = 0;
    std::uint64_t committed_ = 0; ///< an epoch
    bool needs_epoch_ = false;
    std::optional<restore> restoring_;
    std::optional<assignment> inputs_;
    bool is_reading_ = false; ///< until the last barrier, or a failure
};

} // namespace joinery::extras::detail
