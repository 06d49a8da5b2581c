// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/replica_id.hpp"
#include "../stream/keyed_state.hpp"
#include "../stream/outbox.hpp"
#include "consumer_options.hpp"
#include "detail/runtime/consumer/consumer_loop.hpp"
#include "detail/runtime/consumer/job_aggregates.hpp"
#include "detail/runtime/consumer/query_queue.hpp"
#include "detail/system/wakeup.hpp"
#include "pushed_source.hpp"

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::extras {

/// The answer to a query of a consumer's committed state.
template <class Value>
struct query_answer {
    /// Whether this worker has that state. If not, ask the owner, or without one retry later.
    bool is_here = false;
    std::optional<Value> value = {}; ///< nothing if the key is absent
    std::uint64_t epoch = 0;         ///< of the commit that it is read from
    std::optional<stream::checkpoint_member> owner = {};
};

/// What a job calls of an extras::consumer or aggregating_consumer, or in a test of a
/// consumer_driver. A function that takes this type defines the job for both program and test.
///
/// `Totals` is a CRDT or a struct of them, for job-wide windows and a running total.
///
/// Source     docs/checkpointer/consumer.md
template <class Totals = std::monostate>
class consumer_base {
    static constexpr bool has_totals = !std::same_as<Totals, std::monostate>;
    template <class Table>
    using reads = stream::detail::keyed::committed_reads<Table>;

public:
    consumer_base(const consumer_base&) = delete;
    consumer_base& operator=(const consumer_base&) = delete;

    // These come before the start.

    /// Adds a topic: a stream::live_source, such as kafka_source or logs, or a pushed_source. Its
    /// name is stored with the offsets. Of records with equal times, an earlier topic's comes
    /// first. If on_record throws stream::bad_field, the record becomes a dead letter, and what
    /// the call has changed or emitted is undone.
    template <class Source>
    void read(std::string name, Source& source,
              std::function<void(const consumer_record&)> on_record, topic_options options = {}) {
        std::unique_ptr<detail::source_port> port = detail::make_source_port(source);
        loop_->read(std::move(name), std::move(port), std::move(on_record), std::move(options));
        connect(source);
    }
    /// Adds a topic of which each worker reads all partitions, from their beginning and into the
    /// program's memory. The worker has read it to its end before it joins, and again after each
    /// restore. on_message may neither emit nor change tables. If it throws stream::bad_field, the
    /// message is skipped with a warning.
    template <stream::live_source Source>
    void read_everywhere(std::string name, Source& source,
                         std::function<void(const stream::message&)> on_message) {
        std::unique_ptr<detail::source_port> port = detail::make_source_port(source);
        loop_->read_everywhere(std::move(name), std::move(port), std::move(on_message));
        connect(source);
    }

    /// Calls f(group, time, key) for each timer that the group's watermark reaches. At the end that
    /// is end_of_time, and a periodic timer must then not set itself again.
    template <class Key, std::invocable<std::uint32_t, stream::timestamp, const Key&> F>
    void on_timer(stream::timer_table<Key> timers, F f) {
        loop_->add_timers(with_handler(timers, std::move(f)));
    }
    /// Erases each entry whose deadline the watermark reaches, and calls f(group, deadline, key,
    /// value).
    template <class Key, class Value,
              std::invocable<std::uint32_t, stream::timestamp, const Key&, const Value&> F>
    void expire(stream::expiring_table<Key, Value> table, F f) {
        const auto expire_next = [=](std::uint32_t group, stream::timestamp time) mutable {
            table.expire_next(group, time, std::bind_front(std::ref(f), group));
        };
        loop_->add_timers({next_due_of(table), expire_next});
    }
    template <class Key, class Value>
    void expire(stream::expiring_table<Key, Value> table) {
        expire(table, [](std::uint32_t, stream::timestamp, const Key&, const Value&) {});
    }
    /// Calls f(group, time, key) for each timer that now() reaches, also while the group waits for
    /// an input. Timers that are not due at the end of the inputs never fire.
    template <class Key, std::invocable<std::uint32_t, stream::timestamp, const Key&> F>
    void on_clock(stream::timer_table<Key> timers, F f) {
        loop_->add_clock_timers(with_handler(timers, std::move(f)));
    }
    /// Calls f(group) for each key group with inputs, whenever now() passes a multiple of the
    /// period. After an outage, one call stands for all the periods that it has missed.
    void every(std::chrono::milliseconds period, std::function<void(std::uint32_t)> f) {
        loop_->add_period(period, std::move(f));
    }

    /// Gives the job tumbling windows, which start at multiples of `size` since 1970. Once all key
    /// groups have closed a window, one worker calls f(group, start, totals) with the merge of
    /// their parts. Windows come once and in order, and empty ones are left out.
    void on_window(std::chrono::milliseconds size,
                   std::function<void(std::uint32_t, stream::timestamp, const Totals&)> f)
        requires has_totals
    {
        detail::consumer_loop::require(!loop_->has_started(), "on_window comes before start");
        aggregates_.set_windows(size, std::move(f));
    }
    /// Changes a running job's windows from the `former` size to that of on_window, which comes
    /// first. Returns where the new size begins: at the first common multiple from `from` on.
    /// step() throws std::runtime_error if windows of the former size have passed that time.
    stream::timestamp resize_windows(std::chrono::milliseconds former, stream::timestamp from)
        requires has_totals
    {
        detail::consumer_loop::require(!loop_->has_started(), "resize_windows comes before start");
        return aggregates_.resize_windows(former, from);
    }
    /// Erases the running total and all windows that have not come yet, so that `Totals` may be
    /// another type. Each key group does that once; to do it again, pass a higher `number`.
    void drop_totals(std::uint32_t number = 1)
        requires has_totals
    {
        detail::consumer_loop::require(!loop_->has_started(), "drop_totals comes before start");
        detail::consumer_loop::require(number != 0, "drops are numbered from 1");
        aggregates_.request_drop(number);
    }

    // For handlers.

    /// No record before this time is expected. It is end_of_time once the group's inputs have
    /// ended.
    stream::timestamp watermark(std::uint32_t group) const { return loop_->watermark(group); }
    /// The clock, as of the last few milliseconds. A replay sees another time.
    stream::timestamp now() const { return loop_->now(); }
    /// Makes the record that is being handled a dead letter. The handler's changes stay.
    void reject(const consumer_record& record, std::string why) {
        loop_->reject(record, std::move(why));
    }
    /// The group's part of the window that contains this time, to be changed during this call of
    /// the handler. Null if that window is closed, or for the time of a record without one.
    Totals* window(std::uint32_t group, stream::timestamp time)
        requires has_totals
    {
        return aggregates_.window(group, time, loop_->handler_watermark(group));
    }
    /// The group's part of the running total, likewise.
    Totals& total(std::uint32_t group)
        requires has_totals
    {
        loop_->handler_watermark(group); // for its checks
        return aggregates_.total(group);
    }
    /// The replica id with which a group changes its parts.
    static crdt::replica_id id_of(std::uint32_t group) {
        return crdt::replica_id::of("key group", group);
    }

    /// Why inputs of this worker have stopped. Each holds up its key group, and is retried.
    std::vector<std::string> problems() const { return loop_->stopped_inputs(); }

    // Any thread may call these. They read committed state, which no recovery takes back.

    /// Looks the key up in the state of this partition's key group. The loop answers between its
    /// turns, and its own thread gets the answer at once. The future throws as Table::find does.
    template <class Table>
    std::future<query_answer<typename reads<Table>::value>>
    query(const Table& table, std::uint32_t partition, typename Table::key_view key) {
        using result = typename reads<Table>::value;
        return ask<result>(partition, [table, copy = typename reads<Table>::key(key)](auto group) {
            return reads<Table>::find(table, group, copy);
        });
    }
    /// The first `limit` entries from `from` to before `to`, in the order of their keys, of any
    /// table. {} is no bound. Throws std::invalid_argument for a limit above 10,000.
    template <class Table>
    std::future<query_answer<typename reads<Table>::entries>>
    query_range(const Table& table, std::uint32_t partition, typename reads<Table>::bound from,
                typename reads<Table>::bound to, std::size_t limit) {
        detail::consumer_loop::require(limit <= max_range, "a range has at most 10,000 entries");
        return ask<typename reads<Table>::entries>(partition, [=](std::uint32_t group) {
            return reads<Table>::scan(table, group, from, to, limit);
        });
    }
    /// The exact merge of all groups' totals, at the last commit that this worker has heard of. It
    /// is not here before the job's second commit with totals, on standby, or while a program with
    /// fewer fields owns a part that has more.
    query_answer<Totals> committed_total() const
        requires has_totals
    {
        const auto [value, epoch] = aggregates_.committed();
        if (!value) return {};
        return {.is_here = true, .value = *value, .epoch = epoch};
    }

protected:
    using summary = typename detail::job_aggregates<Totals>::summary;

    template <class Outbox>
    consumer_base(stream::keyed_state& state, Outbox& output, const consumer_options& options,
                  const detail::consumer_logger& log,
                  const std::function<std::chrono::steady_clock::time_point()>& read_clock)
        : aggregates_(state, log),
          output_(std::make_unique<detail::outbox_ref<Outbox>>(output)),
          queries_(wakeup_, read_clock) {
        detail::aggregates_port* aggregates = nullptr;
        if constexpr (has_totals) aggregates = &aggregates_;
        const auto answer = [this] { queries_.answer(); };
        loop_ = detail::consumer_loop::make({state, *output_, aggregates, log, read_clock, answer},
                                            options);
    }
    ~consumer_base() = default;

    detail::consumer_loop& inner_loop() const { return *loop_; }
    /// The number of drop_totals, or 0.
    std::uint32_t totals_drop() const { return aggregates_.requested_drop(); }
    /// Passes the checkpointer to the loop.
    template <class Checkpointer>
    void attach(Checkpointer& checkpoints) {
        checkpoints_port_ = std::make_unique<detail::checkpoints_ref<Checkpointer>>(checkpoints);
        loop_->start(*checkpoints_port_);
    }
    /// Answers queries, and gives the loop a turn.
    bool run_turn(stream::timestamp wall) {
        queries_.open();
        const bool has_more_queries = queries_.answer();
        return loop_->turn(wall) || has_more_queries;
    }
    std::chrono::steady_clock::time_point last_query() const { return queries_.last_answer(); }
    void close_queries() { queries_.close(); }
    /// The sources and queries notify it, unless must_poll().
    const std::shared_ptr<detail::wakeup>& loop_wakeup() const { return wakeup_; }
    bool must_poll() const { return must_poll_; }

private:
    static constexpr std::size_t max_range = 10'000;

    template <class Source>
    void connect(Source& source) {
        if (!detail::source_wakeup<Source>::connect(source, wakeup_)) must_poll_ = true;
    }
    static auto next_due_of(auto table) {
        return [=](std::uint32_t group, stream::timestamp time) {
            return table.next_due(group, time);
        };
    }
    static detail::consumer_timers with_handler(auto timers, auto f) {
        return {next_due_of(timers), [=](std::uint32_t group, stream::timestamp time) mutable {
                    timers.fire_next(group, time, std::bind_front(std::ref(f), group));
                }};
    }

    template <class Value>
    std::future<query_answer<Value>> ask(std::uint32_t partition, auto read_group) {
        const auto promise = std::make_shared<std::promise<query_answer<Value>>>();
        auto future = promise->get_future();
        queries_.push([=, this](bool may_read) {
            try {
                const auto [group, epoch, owner] =
                    may_read ? loop_->locate(partition) : detail::partition_location();
                if (group)
                    promise->set_value({true, read_group(*group), epoch});
                else
                    promise->set_value({.owner = owner});
            } catch (...) {
                promise->set_exception(std::current_exception());
            }
        });
        return future;
    }

    detail::job_aggregates<Totals> aggregates_;
    std::unique_ptr<detail::outbox_port> output_;
    std::unique_ptr<detail::checkpoints_port> checkpoints_port_;
    std::unique_ptr<detail::consumer_loop> loop_;
    /// The sources and the outbox keep it, and outlive the consumer.
    std::shared_ptr<detail::wakeup> wakeup_ = std::make_shared<detail::wakeup>();
    bool must_poll_ = false; ///< a source does not notify it
    detail::query_queue queries_;
};

} // namespace joinery::extras

#ifndef JOINERY_COMPILED
#include "detail/runtime/consumer/consumer_loop.ipp"
#endif
