// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "aggregates_runner.hpp"
#include "assignment.hpp"
#include "broadcast_topic.hpp"
#include "consumer_loop.hpp"
#include "consumer_monitor.hpp"
#include "periodic_timer.hpp"
#include "topic_partitions.hpp"

#include <algorithm>
#include <any>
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

/// State      the inputs of the present generation, or the restore that leads to them.
class consumer_core final : public consumer_loop {
public:
    consumer_core(consumer_parts parts, const consumer_options& options)
        : state_(parts.state), output_(parts.output), context_(parts.state, options) {
        for (const auto each : {options.delay, options.idle, options.ahead})
            require(each.count() >= 0 && each <= std::chrono::years(100),
                    "each time is 0 to 100 years");
        require(options.idle.count() != 0 || !options.idle_follows_clock,
                "idle_follows_clock needs idle");
        allow_handlers(false);
        context_.reject = [this](auto group, const auto& letter) { output_.reject(group, letter); };
        context_.log = std::move(parts.log);
        context_.read_clock = std::move(parts.read_clock);
        context_.is_full = [this] { return state_.is_full() || output_.is_full(); };
        context_.answer_queries = std::move(parts.answer_queries);
        if (parts.aggregates != nullptr) aggregates_.emplace(context_, *parts.aggregates);
    }

    void read(std::string name, std::unique_ptr<source_port> source,
              std::function<void(const consumer_record&)> on_record,
              topic_options options) override {
        check_new_topic(name);
        consumer_topic topic{std::move(name), std::move(source), std::move(on_record),
                             std::move(options)};
        check_options(topic);
        if (topic.options.on_tombstone)
            topic.has_hidden_tombstones = topic.source->keep_tombstones();
        else if (topic.options.is_table)
            require(!topic.source->keep_tombstones(),
                    "a table in a format needs on_tombstone, or its deleted rows would stay");
        topics_.push_back(std::move(topic));
    }
    void read_everywhere(std::string name, std::unique_ptr<source_port> source,
                         std::function<void(const stream::message&)> on_message) override {
        check_new_topic(name);
        context_.confirms_broadcasts = context_.confirms_broadcasts || source->can_confirm_end();
        broadcasts_.emplace_back(context_, std::move(name), std::move(source),
                                 std::move(on_message));
    }
    void add_timers(consumer_timers timers) override {
        context_.timers.push_back(std::move(timers));
    }
    void add_clock_timers(consumer_timers timers) override {
        require(!has_started(), "on_clock and every come before start");
        context_.clock_timers.push_back(std::move(timers));
    }
    void add_period(std::chrono::milliseconds period,
                    std::function<void(std::uint32_t)> f) override {
        require(period.count() > 0 && period <= std::chrono::years(100),
                "a period is 1 ms to 100 years");
        const auto rank = std::ranges::count(periodic_timers_, period, &periodic_timer::period);
        periodic_timer& timer = periodic_timers_.emplace_back(
            context_, period, static_cast<std::uint32_t>(rank), std::move(f));
        add_clock_timers({std::bind_front(&periodic_timer::next_due, &timer),
                          [&timer](std::uint32_t group, stream::timestamp) { timer.fire(group); },
                          true});
    }
    void set_test_clock(bool is_set) override {
        context_.is_driven = true;
        has_clock_ = is_set;
    }
    void reject_records(record_list records) override {
        for (const auto& each : records) {
            const std::string_view input = each.first;
            const bool is_read = reads(input.substr(0, input.rfind('/')));
            context_.log(log_level::warning, "records_rejected",
                         "JOINERY_CONSUMER_REJECT lists records of " + each.first +
                             (is_read ? "; remove it once their dead letters are in the sink"
                                      : ", which this program does not read"));
        }
        context_.rejected_records = std::move(records);
    }
    stream::checkpointer_options fit(stream::checkpointer_options options) override {
        require(!has_started() && !topics_.empty(), "start comes once, after read");
        require(options.key_groups != 0, "key_groups is at least 1");
        key_groups_ = options.key_groups;
        context_.timeout = stream::detail::epoch_timeout_of(options);
        options.has_journals = true;
        if (aggregates_) aggregates_->on_start(topics_, options);
        for (broadcast_topic& topic : broadcasts_) {
            require_partitions(topic.name(), topic.refresh());
            context_.log(log_level::info, "topic_loading",
                         "this worker reads " + topic.name() + " to its end before it joins");
        }
        for (consumer_topic& topic : topics_) {
            topic.partitions = topic.source->refresh();
            require_partitions(topic.name, topic.partitions);
            for (std::uint32_t partition = 0; partition < topic.partitions; ++partition)
                options.tied_inputs[topic.input_of(partition)] = partition % key_groups_;
        }
        return options;
    }
    void start(checkpoints_port& checkpoints) override { checkpoints_ = &checkpoints; }
    bool has_started() const override { return checkpoints_ != nullptr; }

    bool turn(stream::timestamp wall) override {
        context_.now = context_.read_clock();
        context_.wall = wall;
        context_.present = has_clock_ ? wall : stream::end_of_time;
        context_.latest_accepted = context_.present + context_.options.ahead;
        if (!has_started()) return read_broadcasts();
        while (handle(checkpoints_->poll({}))) {}
        if (has_exited_) return true;
        if (context_.now >= next_refresh_) refresh();
        const bool has_read = read_broadcasts();
        if (restoring_ && load()) return true;
        deliver();
        const bool has_worked = follow() || has_read;
        if (!is_reading_ || !output_.is_restored()) return has_worked;

        if (std::exchange(needs_epoch_, false)) checkpoints_->request_epoch();
        try {
            return (are_broadcasts_read() && run_handlers()) || has_worked;
        } catch (const replay_needed& cause) {
            context_.log(log_level::warning, "handler_undone", cause.what());
            fail(cause.what());
            return true;
        }
    }
    void await_event(seconds timeout) override { handle(checkpoints_->poll(timeout)); }
    void fail(std::string reason) override {
        if (auto call = std::exchange(context_.failed_call, std::nullopt))
            reason = monitor_.on_handler_failure(std::move(*call), reason);
        if (checkpoints_ != nullptr) checkpoints_->fail(generation_, reason);
        allow_handlers(false);
        restoring_.reset();
        is_reading_ = false;
    }

    bool may_join() const override { return are_broadcasts_read(); }
    bool has_exited() const override { return has_exited_; }
    bool is_undoing() const override { return context_.undo.is_recovering(); }
    bool is_idle() const override {
        return !restoring_ && context_.now >= next_follow_ && (!inputs_ || inputs_->is_drained());
    }
    bool is_congested() const override {
        return std::ranges::any_of(topics_,
                                   [](const auto& each) { return each.source->is_congested(); });
    }
    partition_location locate(std::uint32_t partition) const override {
        if (owners_.empty()) return {};
        const std::uint32_t group = partition % key_groups_;
        if (owners_.at(group) != self_) return {.owner = members_.at(owners_[group])};
        const auto& core = stream::detail::keyed::access::core_of(state_);
        if (!inputs_ || !core.is_restored() || !core.has(group)) return {};
        return {.group = group, .epoch = core.committed_epoch()};
    }
    std::vector<std::string> stopped_inputs() const override {
        auto all = inputs_ ? inputs_->problems() : std::vector<std::string>();
        for (const broadcast_topic& topic : broadcasts_) topic.add_problems(all);
        return all;
    }
    consumer_status status() const override {
        consumer_status status;
        status.problems = monitor_.problems(output_.failure());
        if (!mismatch_.empty()) status.problems.push_back({"partitions_differ", mismatch_});
        if (inputs_) inputs_->describe(status);
        for (const broadcast_topic& topic : broadcasts_) topic.describe(status);
        if (aggregates_ && inputs_) aggregates_->describe(status);
        status.undelivered_bytes = output_.undelivered_bytes();
        return status;
    }

    stream::timestamp now() const override { return context_.wall; }
    stream::timestamp watermark(std::uint32_t group) const override {
        return inputs_.value().group(group).watermark();
    }
    stream::timestamp handler_watermark(std::uint32_t group) const override {
        if (!are_handlers_running_)
            throw std::logic_error("consumer: window and total are for the handlers of records, "
                                   "timers and windows");
        const auto& groups = inputs_.value().groups();
        const auto found = groups.find(group);
        if (found == groups.end())
            throw std::logic_error("consumer: this worker does not read key group " +
                                   std::to_string(group));
        context_.note_write(group);
        return found->second.handler_watermark();
    }
    void reject(const consumer_record& record, std::string why) override {
        const consumer_input* input = inputs_ ? inputs_->group(record.group).current() : nullptr;
        require(input != nullptr, "reject is for the handler of a record");
        input->reject(record.is_late ? stream::dead_reason::late : stream::dead_reason::bad,
                      std::move(why));
    }

private:
    bool reads(std::string_view topic) const {
        return std::ranges::count(topics_, topic, &consumer_topic::name) != 0 ||
               std::ranges::count(broadcasts_, topic, &broadcast_topic::name) != 0;
    }
    void check_new_topic(const std::string& name) const {
        require(!has_started(), "read comes before start");
        require(!reads(name), "two topics have one name");
    }
    static void require_partitions(const std::string& topic, std::size_t count) {
        if (count == 0)
            throw stream::source_failure("consumer: " + topic +
                                         " has no partition; its server may be away");
    }
    static void check_options(const consumer_topic& topic) {
        if (topic.starts_at(topic_start::group))
            require(topic.options.group != nullptr, "topic_start::group needs a group");
        else if (topic.starts_at(topic_start::end))
            require(topic.source->can_find_end(),
                    "a start at the end needs a source with stable_end or offset_at");
        else if (!topic.starts_at(topic_start::beginning))
            require(topic.source->can_find_offsets(),
                    "a start at a time needs a source with offset_at");
    }
    /// Empty in a job without tables.
    std::string mismatch() const {
        const bool has_tables = stream::detail::keyed::access::core_of(state_).has_program_tables();
        return has_tables ? partition_mismatch(topics_, key_groups_) : "";
    }

    bool are_broadcasts_read() const {
        return std::ranges::all_of(broadcasts_, &broadcast_topic::is_caught_up);
    }
    /// Leaves half of the turn to the records.
    bool read_broadcasts() {
        bool has_read = false;
        for (broadcast_topic& topic : broadcasts_)
            has_read = topic.advance(context_.now + assignment::max_turn / 2) || has_read;
        return has_read;
    }
    bool check_broadcast_lag() {
        bool lags = false;
        for (broadcast_topic& topic : broadcasts_) lags = topic.check_lag() || lags;
        return lags;
    }
    /// Works on the copies, for which a member has half of its time. A worker must not count as
    /// warm while it lags behind a topic that every worker reads.
    bool follow() {
        const bool stands_by = owners_.empty();
        if (checkpoints_->source_of_copies() == nullptr || context_.now < next_follow_)
            return false;
        const bool must_wait = stands_by ? check_broadcast_lag() : !is_reading_;
        // Nobody waits for a worker that has never followed.
        if (std::exchange(has_followed_, true) && must_wait) return false;
        const auto began = context_.read_clock();
        if (!state_.follow(*checkpoints_)) return false;
        while (context_.read_clock() < began + assignment::max_turn &&
               state_.follow(*checkpoints_)) {}
        context_.now = context_.read_clock();
        if (!stands_by) next_follow_ = context_.now + (context_.now - began);
        return true;
    }
    void allow_handlers(bool are_allowed) {
        are_handlers_running_ = are_allowed;
        output_.allow_rows(are_allowed);
    }
    /// Windows come first, so that a backlog of records cannot starve them.
    bool run_handlers() {
        if (is_confirming_ && std::ranges::all_of(broadcasts_, &broadcast_topic::is_confirmed)) {
            is_confirming_ = false;
            inputs_->on_confirmed();
        }
        const bool had_ended = inputs_->has_ended();
        allow_handlers(true);
        const bool has_windows = aggregates_ && aggregates_->handle_windows(*inputs_);
        context_.must_drain = is_congested();
        const std::size_t handled = inputs_->advance();
        monitor_.on_handled(handled);
        const bool has_worked = handled != 0 || has_windows;
        allow_handlers(false);
        if (context_.undo.take_replay_end() || has_windows || (has_worked && context_.is_full()) ||
            (!had_ended && inputs_->has_ended()))
            checkpoints_->request_epoch();
        return confirm_broadcasts() || has_worked;
    }
    /// One round trip serves all records that are there by now. Meanwhile the handlers go on with
    /// earlier records and with timers.
    bool confirm_broadcasts() {
        const bool is_needed = std::exchange(context_.needs_confirmation, false);
        if (!is_needed || std::exchange(is_confirming_, true)) return false;
        inputs_->begin_confirmation();
        for (broadcast_topic& topic : broadcasts_) topic.confirm();
        return true;
    }
    void warn_of_clock_timers() const {
        for (const std::uint32_t group : inputs_->group_ids()) {
            const auto has_timer = [&](const consumer_timers& each) {
                return !each.is_periodic && each.next_due(group, stream::end_of_time);
            };
            if (std::ranges::any_of(context_.clock_timers, has_timer))
                context_.log(log_level::warning, "timers_unfired",
                             "the job ends, and key group " + std::to_string(group) +
                                 " has timers by the clock that will never fire");
        }
    }
    void deliver() {
        output_.advance(*checkpoints_);
        if (!inputs_) return;
        const std::uint64_t delivered = output_.delivered_epoch();
        inputs_->publish(delivered);
        monitor_.watch_sink(!output_.is_restored() || delivered < committed_, delivered);
    }
    void refresh() {
        next_refresh_ = context_.now + std::chrono::seconds(1);
        for (broadcast_topic& topic : broadcasts_) topic.maintain();
        if (aggregates_ && inputs_) aggregates_->watch(*inputs_);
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
        const std::string former = std::exchange(mismatch_, mismatch());
        if (!mismatch_.empty() && mismatch_ != former)
            context_.log(log_level::warning, "partitions_differ", mismatch_);
    }
    /// Goes on with the restore. Returns whether it has loaded a part.
    bool load() {
        if (!state_.is_restored()) {
            const auto part = checkpoints_->poll_part(generation_, poll_period);
            if (part) state_.load(*part);
            return part.has_value();
        }
        consumer_restore from = std::move(*std::exchange(restoring_, std::nullopt));
        context_.undo.on_restored(context_.now);
        if (from.epoch == 0 && !mismatch().empty())
            throw std::runtime_error("consumer: " + mismatch() +
                                     ". Add partitions to the smaller " +
                                     "topic, or read unrelated topics in two new jobs");
        if (context_.options.idle.count() != 0 && !context_.options.idle_follows_clock)
            context_.following_groups = aggregates_ ? key_groups_ : groups_of_two_streams(topics_);
        try {
            inputs_.emplace(context_, topics_, from);
        } catch (const stream::source_failure& failed) {
            fail(failed.what());
            return false;
        }
        output_.restore(from, inputs_->group_ids());
        committed_ = from.epoch;
        for (periodic_timer& timer : periodic_timers_) timer.forget();
        if (aggregates_) aggregates_->on_restore(from, *inputs_, topics_);
        needs_epoch_ = inputs_->has_uncommitted_starts();
        is_reading_ = true;
        return false;
    }
    void release() {
        restoring_.reset();
        is_reading_ = is_confirming_ = false;
        owners_.clear();
        output_.suspend();
        monitor_.on_release();
        if (!inputs_) return;
        inputs_.reset();
        for (consumer_topic& topic : topics_) topic.source->assign({});
    }

    bool handle(std::optional<consumer_event> event) {
        if (event) std::visit([this](auto& each) { this->on(each); }, *event);
        return event.has_value();
    }
    void on(consumer_restore& event) {
        generation_ = event.generation;
        release();
        members_ = event.members;
        owners_ = event.owners;
        self_ = event.self;
        for (broadcast_topic& topic : broadcasts_) topic.catch_up();
        state_.begin_warm_restore(*checkpoints_, event);
        restoring_ = std::move(event);
    }
    void on(const stream::checkpoint_begin& event) {
        if (!is_reading_) return;
        is_reading_ = !event.is_last();
        monitor_.on_barrier(state_.is_full());
        state_.repair(event.damaged_groups);
        if (aggregates_) {
            allow_handlers(true);
            if (event.kind == stream::epoch_kind::end)
                aggregates_->handle_all_windows();
            else if (are_broadcasts_read())
                aggregates_->handle_windows(*inputs_);
            allow_handlers(false);
        }
        if (event.kind == stream::epoch_kind::end) warn_of_clock_timers();
        consumer_snapshot snapshot{.inputs = inputs_->save(event.epoch)};
        if (aggregates_)
            aggregates_->publish(event, *inputs_, snapshot);
        else
            inputs_->follow_within_groups();
        snapshot.journals = state_.seal(event.epoch);
        checkpoints_->submit(generation_, event.epoch, std::move(snapshot));
    }
    void on(consumer_commit& event) {
        if (state_.generation() != event.generation) return;
        output_.commit(event.epoch);
        committed_ = event.epoch;
        if (aggregates_ && inputs_ && aggregates_->on_commit(event, *inputs_, is_reading_))
            needs_epoch_ = true;
        if (inputs_ && is_reading_) {
            inputs_->on_commit();
            monitor_.on_commit(*inputs_);
        }
        deliver(); // the sink need not wait for the local store
        state_.commit(event.epoch);
    }
    void on(const stream::checkpoint_standby&) {
        release();
        monitor_.on_standby();
        if (aggregates_) aggregates_->on_standby();
    }
    void on(const stream::checkpoint_finished<std::any>&) { exit(); }
    void on(const stream::checkpoint_stopped& event) {
        exit();
        if (!event.error.empty()) throw std::runtime_error(event.error);
    }
    void exit() {
        has_exited_ = true;
        release();
    }

    stream::keyed_state& state_;
    outbox_port& output_;
    checkpoints_port* checkpoints_ = nullptr;
    consumer_context context_;
    consumer_monitor monitor_{context_, output_};
    std::deque<consumer_topic> topics_;
    std::deque<broadcast_topic> broadcasts_;
    std::deque<periodic_timer> periodic_timers_;
    std::optional<aggregates_runner> aggregates_;
    std::uint32_t key_groups_ = 0;
    std::string mismatch_; ///< of the topics' partitions
    bool has_clock_ = true;
    consumer_context::clock::time_point next_refresh_, next_follow_;
    bool has_followed_ = false;
    bool has_exited_ = false;
    bool are_handlers_running_ = false;

    std::uint64_t generation_ = 0;
    std::uint64_t committed_ = 0; ///< an epoch
    bool needs_epoch_ = false;
    std::optional<consumer_restore> restoring_;
    std::optional<assignment> inputs_;
    bool is_reading_ = false;    ///< until the last barrier, or a failure
    bool is_confirming_ = false; ///< the ends of the broadcast topics

    // As of the last restore, for queries. Without a generation there are no owners.
    std::vector<stream::checkpoint_member> members_;
    std::vector<std::uint32_t> owners_;
    std::uint32_t self_ = 0;
};

JOINERY_DECL std::unique_ptr<consumer_loop> consumer_loop::make(consumer_parts parts,
                                                                const consumer_options& options) {
    return std::make_unique<consumer_core>(std::move(parts), options);
}

} // namespace joinery::extras::detail
