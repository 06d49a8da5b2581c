// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../stream/keyed_state.hpp"
#include "consumer_options.hpp"
#include "detail/runtime/consumer/assignment.hpp"
#include "host.hpp"
#include "pushed_source.hpp"
#include "shared_checkpointer.hpp"
#include "threaded_outbox.hpp"

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <deque>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::extras {

/// Exactly-once processing of partitioned topics, in a loop of your own. State, offsets and output
/// move together, through crashes and rescales. Partition p of each topic has the key group p.
///
///     extras::consumer loop(host, state, output);
///     loop.read("clicks", source, [&](const extras::consumer_record& click) { ... });
///     loop.start([] { return extras::postgres(url); }, {.job = "clicks"});
///     while (loop.step(100ms)) {}
///
/// Handlers run inside step(), and only they may use the tables and the outbox. One thread at a
/// time calls it. The host, the state, the outbox and the sources must outlive it.
///
/// State      a checkpointer, and the inputs of the present generation.
/// Invariant  a group's inputs are merged by event time, and its timers follow their least
///            watermark.
/// Source     docs/guides/consumer.md
template <class Row>
class consumer {
public:
    using checkpointer = shared_checkpointer<>;

    /// Throws std::invalid_argument for an option out of range.
    consumer(host& machine, stream::keyed_state& state, threaded_outbox<Row>& output,
             const consumer_options& options = {})
        : host_(machine), state_(state), output_(output), context_(state, options) {
        for (const auto each : {options.delay, options.idle, options.ahead})
            require(each.count() >= 0 && each <= std::chrono::years(100),
                    "each time is 0 to 100 years");
        output.is_between_steps_ = true;
        context_.reject = [&output](auto group, const auto& letter) {
            output.reject(group, letter);
        };
        context_.log = [&machine](auto level, auto event, auto text) {
            machine.log(level, event, std::move(text));
        };
        context_.is_full = [&state, &output] { return state.is_full() || output.is_full(); };
    }
    consumer(const consumer&) = delete;
    consumer& operator=(const consumer&) = delete;

    // These come before start().

    /// Adds a topic: a stream::live_source, such as kafka_source or logs, or a pushed_source. Its
    /// name is stored with the offsets. Of records with equal times, an earlier topic's comes
    /// first. If on_record throws stream::bad_field, the record becomes a dead letter; changes made
    /// before stay.
    template <class Source>
    void read(std::string name, Source& source,
              std::function<void(const consumer_record&)> on_record, topic_options options = {}) {
        require(!checkpoints_, "read comes before start");
        require(std::ranges::count(topics_, name, &detail::consumer_topic::name) == 0,
                "two topics have one name");
        require(options.group != nullptr || !options.starts_at_group,
                "starts_at_group needs a group");
        topics_.push_back({std::move(name), std::make_unique<detail::source_ref<Source>>(source),
                           std::move(on_record), std::move(options)});
    }
    /// Calls f(group, time, key) for each timer that the group's watermark reaches. At the end that
    /// is end_of_time, and a periodic timer must then not set itself again.
    template <class Key, std::invocable<std::uint32_t, stream::timestamp, const Key&> F>
    void on_timer(stream::timer_table<Key> timers, F f) {
        follow(timers, [=](std::uint32_t group, stream::timestamp now) mutable {
            timers.fire_next(group, now, std::bind_front(std::ref(f), group));
        });
    }
    /// Erases each entry whose deadline the watermark reaches, and calls f(group, deadline, key,
    /// value).
    template <class Key, class Value,
              std::invocable<std::uint32_t, stream::timestamp, const Key&, const Value&> F>
    void expire(stream::expiring_table<Key, Value> table, F f) {
        follow(table, [=](std::uint32_t group, stream::timestamp now) mutable {
            table.expire_next(group, now, std::bind_front(std::ref(f), group));
        });
    }
    template <class Key, class Value>
    void expire(stream::expiring_table<Key, Value> table) {
        expire(table, [](std::uint32_t, stream::timestamp, const Key&, const Value&) {});
    }

    /// Joins the job; the arguments are those of shared_checkpointer. It sets has_journals and
    /// tied_inputs. Throws stream::source_failure if a topic has no partition yet.
    template <std::invocable Open>
    void start(Open open, stream::checkpointer_options options) {
        require(!checkpoints_ && !topics_.empty(), "start comes once, after read");
        require(options.key_groups != 0, "key_groups is at least 1");
        key_groups_ = options.key_groups;
        options.has_journals = true;
        for (detail::consumer_topic& topic : topics_) {
            topic.partitions = topic.source->refresh();
            if (topic.partitions == 0)
                throw stream::source_failure("consumer: " + topic.name +
                                             " has no partition; its server may be away");
            for (std::uint32_t partition = 0; partition < topic.partitions; ++partition)
                options.tied_inputs[topic.input_of(partition)] = partition % key_groups_;
        }
        for (const detail::consumer_topic& topic : topics_)
            if (topic.partitions != topics_.front().partitions)
                host_.log(log_level::warning, "partitions_differ",
                          topics_.front().name + " and " + topic.name +
                              " differ in their number of partitions, so their keys do not meet");
        checkpoints_.emplace(host_, std::move(open), std::move(options));
    }

    /// Handles events, records and timers for a few milliseconds. If there are none, it waits up to
    /// `timeout` for some. Returns false once the job has finished or this worker has stopped.
    /// Throws std::runtime_error if the worker does not fit the job. After any exception, which
    /// also comes from a handler or the sink, the epoch is discarded, and further steps recover.
    bool step(std::chrono::duration<double> timeout = {}) try {
        require(checkpoints_.has_value(), "step comes after start");
        for (const auto began = clock::now(); !has_exited_;) {
            const bool has_worked = turn();
            const auto left = timeout - (clock::now() - began);
            if (!is_congested() && (has_worked || left.count() <= 0)) break;
            if (!has_worked)
                handle(checkpoints_->poll(is_congested() ? nap : (std::min<seconds>)(left, nap)));
        }
        return !has_exited_;
    } catch (const std::exception& failed) {
        fail(failed.what());
        throw;
    } catch (...) {
        fail("an exception");
        throw;
    }

    // For handlers.
    /// No record before this time is expected. It is end_of_time once the group's inputs have
    /// ended.
    stream::timestamp watermark(std::uint32_t group) const {
        return inputs_.value().group(group).watermark();
    }
    /// Makes the record that is being handled a dead letter.
    void reject(const consumer_record& record, std::string why) {
        const detail::consumer_input* input =
            inputs_ ? inputs_->group(record.group).current() : nullptr;
        require(input != nullptr, "reject is for the handler of a record");
        input->reject(record.is_late ? stream::dead_reason::late : stream::dead_reason::bad,
                      std::move(why));
    }

    /// Why inputs of this worker have stopped. Each holds up its key group, and is retried.
    std::vector<std::string> problems() const {
        return inputs_ ? inputs_->problems() : std::vector<std::string>();
    }
    /// For status() and stop(). Precondition: start() was called.
    checkpointer& checkpoints() { return checkpoints_.value(); }

private:
    using clock = std::chrono::steady_clock;
    using seconds = std::chrono::duration<double>;
    static constexpr seconds nap{0.002}; ///< sources and sinks wake nobody

    static void require(bool holds, const char* what) {
        if (!holds) throw std::invalid_argument(std::string("consumer: ") + what);
    }
    void follow(auto table, std::function<void(std::uint32_t, stream::timestamp)> fire_next) {
        const auto next_due = [=](std::uint32_t group, stream::timestamp now) {
            return table.next_due(group, now);
        };
        context_.timers.push_back({next_due, std::move(fire_next)});
    }
    bool is_congested() const {
        return std::ranges::any_of(topics_,
                                   [](const auto& each) { return each.source->is_congested(); });
    }

    /// Returns whether there was work.
    bool turn() {
        context_.now = clock::now();
        context_.wall =
            std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
        while (handle(checkpoints_->poll())) {}
        if (has_exited_) return true;
        if (context_.now >= next_refresh_) refresh();
        if (restoring_ && load()) return true;
        deliver();
        if (!is_reading_ || !output_.is_restored()) return false;

        const bool had_ended = inputs_->has_ended();
        output_.is_between_steps_ = false;
        const bool has_worked = inputs_->advance(is_congested()) != 0;
        output_.is_between_steps_ = true;
        if ((has_worked && context_.is_full()) || (!had_ended && inputs_->has_ended()))
            checkpoints_->request_epoch();
        return has_worked;
    }
    void deliver() {
        output_.advance(*checkpoints_);
        if (inputs_ && inputs_->has_unpublished()) inputs_->publish(output_.delivered_epoch());
    }
    void refresh() {
        next_refresh_ = context_.now + std::chrono::seconds(1);
        for (detail::consumer_topic& topic : topics_) {
            consumer_group* const group = topic.options.group;
            if (auto warning = group != nullptr ? group->poll_warning() : std::nullopt)
                host_.log(log_level::warning, "offsets_not_committed", std::move(*warning));
            const std::uint32_t count = topic.source->refresh();
            if (count <= topic.partitions) continue;
            host_.log(log_level::warning, "partitions_added",
                      topic.name + " has grown from " + std::to_string(topic.partitions) + " to " +
                          std::to_string(count) +
                          " partitions: keys have moved, and their state has not");
            for (; topic.partitions < count; ++topic.partitions)
                checkpoints_->add_tied_input(topic.input_of(topic.partitions),
                                             topic.partitions % key_groups_);
        }
    }
    /// Goes on with the restore. Returns whether it has loaded a part.
    bool load() {
        if (!state_.is_restored()) {
            const auto part = checkpoints_->poll_part(generation_, nap);
            if (part) state_.load(*part);
            return part.has_value();
        }
        const checkpointer::restore from = std::move(*std::exchange(restoring_, std::nullopt));
        try {
            inputs_.emplace(context_, topics_, from);
        } catch (const stream::source_failure& failed) {
            fail(failed.what());
            return false;
        }
        output_.restore(from, inputs_->group_ids());
        is_reading_ = true;
        return false;
    }
    void fail(const std::string& reason) {
        if (checkpoints_) checkpoints_->fail(generation_, reason);
        output_.is_between_steps_ = true;
        restoring_.reset();
        is_reading_ = false;
    }
    void release() {
        restoring_.reset();
        is_reading_ = false;
        output_.suspend();
        if (!inputs_) return;
        inputs_.reset();
        for (detail::consumer_topic& topic : topics_) topic.source->assign({});
    }

    bool handle(std::optional<checkpointer::event> event) {
        if (event) std::visit([this](auto& each) { this->on(each); }, *event);
        return event.has_value();
    }
    void on(checkpointer::restore& event) {
        generation_ = event.generation;
        release();
        checkpoints_->fetch(generation_, state_.begin_restore(event));
        restoring_ = std::move(event);
    }
    void on(const checkpointer::begin& event) {
        if (!is_reading_) return;
        is_reading_ = !event.is_last();
        state_.repair(event.damaged_groups);
        checkpointer::snapshot snapshot{.inputs = inputs_->save(event.epoch)};
        snapshot.journals = state_.seal(event.epoch);
        checkpoints_->submit(generation_, event.epoch, std::move(snapshot));
    }
    void on(const checkpointer::committed& event) {
        if (state_.generation() != event.generation) return;
        output_.commit(event.epoch);
        deliver(); // the sink need not wait for the local store
        state_.commit(event.epoch);
    }
    void on(const checkpointer::standby&) { release(); }
    void on(const checkpointer::finished&) { exit(); }
    void on(const checkpointer::stopped& event) {
        exit();
        if (!event.error.empty()) throw std::runtime_error(event.error);
    }
    void exit() {
        has_exited_ = true;
        release();
    }

    host& host_;
    stream::keyed_state& state_;
    threaded_outbox<Row>& output_;
    detail::consumer_context context_;
    std::deque<detail::consumer_topic> topics_;
    std::uint32_t key_groups_ = 0;
    clock::time_point next_refresh_;
    bool has_exited_ = false;

    std::uint64_t generation_ = 0;
    std::optional<checkpointer::restore> restoring_;
    std::optional<detail::assignment> inputs_;
    bool is_reading_ = false; ///< until the last barrier, or a failure
    std::optional<checkpointer> checkpoints_;
};

} // namespace joinery::extras
