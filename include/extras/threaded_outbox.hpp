// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/backoff.hpp"
#include "../stream/outbox.hpp"
#include "detail/connectors/sink/shared_sink.hpp"
#include "detail/runtime/consumer/sink_threads.hpp"
#include "detail/runtime/consumer/write_watch.hpp"
#include "host.hpp"
#include "live_sink.hpp"

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

// Qt defines emit as a macro.
#pragma push_macro("emit")
#undef emit

namespace joinery::extras {

template <class Row>
class consumer;
template <class Row, class Totals>
class aggregating_consumer;

namespace detail {
template <class Outbox>
class outbox_ref;
}

struct threaded_outbox_options {
    /// Connections to the sink, each with a thread. So many key groups are delivered at once.
    std::size_t connections = 4;
    // As in stream::outbox_options.
    std::size_t max_undelivered_bytes = stream::outbox_options().max_undelivered_bytes;
    bool accepts_any_sink = false;
    /// One transaction of Kafka for the output of many key groups, and a few producers in place of
    /// one for each group. It changes nothing unless open() returns exactly a kafka_sink.
    /// open() is then called once, and `connections` threads serve restores and large or failed
    /// steps, beside one for the shared transactions.
    bool shares_transactions = false;
};

/// A stream::outbox that delivers to a live_sink from threads of its own.
///
///     extras::threaded_outbox<visit> output(
///         host, state, [] { return extras::sqlite_sink("visits.db"); },
///         [](auto& db, const visit& row) { db.insert("visits", row.user, row.count); });
///
/// Call advance() in place of report_to(), at least every few milliseconds while output should
/// flow. All calls come from the thread that uses the state, and none waits for the sink.
template <class Row>
class threaded_outbox : public stream::outbox<Row> {
    using step = typename stream::outbox<Row>::step;
    using clock = std::chrono::steady_clock;

public:
    /// open() returns a new connection to the sink; only the constructor calls it, from several
    /// threads at once. The threads call copies of write(transaction, row) concurrently, and again
    /// for a retry. The destructor waits for the transactions under way.
    template <std::invocable Open, class Write>
    threaded_outbox(host& machine, stream::keyed_state& state, Open open, Write write,
                    const threaded_outbox_options& options = {})
        : stream::outbox<Row>(state, {options.max_undelivered_bytes, options.accepts_any_sink}),
          host_(machine) {
        using sink = decltype(open());
        static_assert(live_sink<sink>, "open() returns a sink by value");
        if (options.connections < 1 || options.connections > 1024)
            throw std::invalid_argument("outbox: connections is 1 to 1,024");
        auto watched = [this, write](stream::sink_slot target, auto& transaction,
                                     const Row& row) mutable {
            const detail::write_watch::call call(writes_, target.index());
            write(transaction, row);
        };
        if constexpr (detail::sink_sharing<sink>::is_supported) {
            if (options.shares_transactions) {
                threads_.share([&](auto on_answers) {
                    return detail::sink_sharing<sink>::template start<step>(
                        open(), options.connections, watched, std::move(on_answers));
                });
                return;
            }
        }
        // At once, since each may wait for a server that is away. A sink need not be movable.
        std::vector<std::future<std::shared_ptr<sink>>> opening(options.connections);
        for (auto& each : opening)
            each = std::async(std::launch::async,
                              [&] { return std::shared_ptr<sink>(new sink(open())); });
        for (auto& each : opening) {
            const std::shared_ptr<sink> own = each.get();
            threads_.add([own, watched](const step& next) mutable {
                return perform(*own, next, [&](auto& transaction, const Row& row) {
                    watched(next.slot, transaction, row);
                });
            });
        }
    }

    void emit(std::uint32_t group, const Row& row) {
        if (is_between_steps_)
            throw std::logic_error(
                "outbox: only the handlers of its consumer may emit, or no offset "
                "would move with the row; push the record, and emit when it is read");
        stream::outbox<Row>::emit(group, row);
    }
    /// Another name for emit, and the one to use with Qt.
    void send(std::uint32_t group, const Row& row) { emit(group, row); }

    /// Takes the sink's answers, begins further steps, and reports to the checkpointer. A
    /// stream::store_failure is logged and retried; this throws any other exception of the sink.
    template <class Checkpointer>
    void advance(Checkpointer& checkpoints) {
        // A step of a generation that is over would fence the slot's new owner.
        if (std::exchange(generation_, this->generation()) != this->generation()) {
            threads_.drop_waiting();
            delays_.clear();
        }
        if (const std::uint64_t restored =
                stream::detail::outbox_access::restored_generation(*this);
            restored != 0 && std::exchange(assigned_generation_, restored) != restored)
            threads_.assign(restored, stream::detail::outbox_access::owned_slots(*this));
        for (auto& done : threads_.take_answers()) {
            if (!this->awaits(done.step)) continue;
            if (done.failure) {
                retry(std::move(done.step), done.failure);
            } else {
                delays_.erase(done.step.slot);
                this->answered(done.step, std::move(done.key));
            }
        }
        if (delays_.empty()) failure_.clear();
        push_due_steps();
        if (auto warning = this->poll_warning())
            host_.log(log_level::warning, "output_may_repeat", std::move(*warning));
        if (auto warning = this->poll_skipped_fields())
            host_.log(log_level::warning, "fields_skipped", std::move(*warning));
        this->report_to(checkpoints);
    }

private:
    template <class, class>
    friend class aggregating_consumer;
    friend detail::outbox_ref<threaded_outbox>;
    using milliseconds = std::chrono::milliseconds;

    /// The sink's threads call `wake` once they have queued answers. Set it before the first step.
    void on_answer(std::function<void()> wake) { threads_.on_answer(std::move(wake)); }

    /// All at once, so that they can share a transaction.
    void push_due_steps() {
        std::vector<detail::sized_step<step>> due;
        const auto add = [&](step& next) {
            const std::size_t bytes = stream::detail::outbox_access::bytes_of(*this, next);
            due.push_back({std::move(next), bytes});
        };
        while (!retries_.empty() && retries_.begin()->first <= clock::now()) {
            step again = std::move(retries_.extract(retries_.begin()).mapped());
            if (this->awaits(again)) add(again);
        }
        while (auto next = this->poll_step()) add(*next);
        if (!due.empty()) threads_.push(std::move(due));
    }
    void retry(step failed, const std::exception_ptr& failure) try {
        std::rethrow_exception(failure);
    } catch (const stream::store_failure& cause) {
        const auto now = clock::now();
        failure_ = "the output of key group " + std::to_string(failed.slot.index()) +
                   " waits for the sink: " + cause.what() + "; retrying";
        if (now >= next_log_) {
            next_log_ = now + std::chrono::seconds(10);
            host_.log(log_level::warning, "sink_failed", failure_);
        }
        auto& delays =
            delays_.try_emplace(failed.slot, milliseconds(20), milliseconds(1000)).first->second;
        retries_.emplace(now + delays.next(), std::move(failed));
    }

    host& host_;
    std::multimap<clock::time_point, step> retries_;
    std::map<stream::sink_slot, containers::backoff<milliseconds>> delays_;
    std::string failure_; ///< the latest, while any step is being retried
    clock::time_point next_log_;
    std::uint64_t generation_ = 0, assigned_generation_ = 0;
    bool is_between_steps_ = false; ///< of its consumer
    detail::write_watch writes_;
    detail::sink_threads<step> threads_;
};

} // namespace joinery::extras

#pragma pop_macro("emit")
