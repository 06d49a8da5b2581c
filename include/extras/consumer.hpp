// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../stream/keyed_state.hpp"
#include "consumer_base.hpp"
#include "consumer_options.hpp"
#include "detail/runtime/status/consumer_metrics.hpp"
#include "detail/system/wakeup.hpp"
#include "host.hpp"
#include "pushed_source.hpp"
#include "shared_checkpointer.hpp"
#include "threaded_outbox.hpp"

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <cstdlib>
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

/// An extras::consumer, which is described below, with job-wide windows and a running total.
/// `Totals` is a CRDT or a struct of them.
///
/// State      a checkpointer, and a loop without I/O.
/// Source     docs/checkpointer/totals.md
template <class Row, class Totals>
class aggregating_consumer : public consumer_base<Totals> {
public:
    using checkpointer = shared_checkpointer<typename consumer_base<Totals>::summary>;

    /// Throws std::invalid_argument for an option out of range.
    aggregating_consumer(host& machine, stream::keyed_state& state, threaded_outbox<Row>& output,
                         const consumer_options& options = {})
        : consumer_base<Totals>(
              state, output, options,
              [&machine](auto level, auto event, auto text) {
                  machine.log(level, event, std::move(text));
              },
              [] { return clock::now(); }),
          host_(machine),
          state_(state),
          output_(output) {}

    /// Joins the job; the arguments are those of shared_checkpointer. It sets has_journals and
    /// tied_inputs. Throws stream::source_failure if a topic has no partition yet.
    /// The records that the variable JOINERY_CONSUMER_REJECT lists become dead letters.
    template <std::invocable Open>
    void start(Open open, stream::checkpointer_options options) {
        options = loop_.fit(std::move(options));
        loop_.reject_records(records_to_reject());
        is_loading_ = !loop_.may_join();
        checkpoints_.reset(
            new checkpointer(host_, open, std::move(options), is_loading_, codec_of_summaries()));
        this->attach(*checkpoints_);
        checkpoints_->thread_->set_wakeup(wakeup_);
        output_.on_answer([wakeup = wakeup_] { wakeup->notify(); });
        host_.add_metrics([metrics = metrics_] { return metrics->text(); });
    }

    /// Handles events, records and timers for a few milliseconds. If there are none, it waits up to
    /// `timeout` for some. Returns false once the job has finished or this worker has stopped.
    /// Throws std::runtime_error if the worker does not fit the job. After any exception, which
    /// also comes from a handler or the sink, the epoch is discarded, and further steps recover.
    bool step(std::chrono::duration<double> timeout = {}) try {
        loop::require(checkpoints_ != nullptr, "step comes after start");
        if (writes_to(state_) != writes_)
            throw std::logic_error(
                "consumer: only its handlers may change a table, since no record "
                "would replay the change after a recovery");
        for (const auto began = clock::now(); !loop_.has_exited();) {
            wakeup_->reset();
            const bool has_worked = this->run_turn(wall_time());
            if (is_loading_ && loop_.may_join()) join();
            const clock::time_point now = clock::now();
            if (now >= next_report_) report(now);
            const seconds left = timeout - (now - began);
            const bool must_drain = loop_.is_congested();
            if (!must_drain && (has_worked || left.count() <= 0)) break;
            if (!has_worked) wait(must_drain ? loop::poll_period : left);
        }
        if (loop_.has_exited()) this->close_queries();
        writes_ = writes_to(state_);
        return !loop_.has_exited();
    } catch (const std::exception& failed) {
        fail(failed.what());
        throw;
    } catch (...) {
        fail("an exception");
        throw;
    }

    /// For status() and stop(). Precondition: start() was called.
    checkpointer& checkpoints() {
        if (checkpoints_ == nullptr) throw std::bad_optional_access();
        return *checkpoints_;
    }

private:
    using clock = std::chrono::steady_clock;
    using seconds = std::chrono::duration<double>;
    using loop = detail::consumer_loop;
    static constexpr std::chrono::milliseconds report_period{250};
    /// For this long after a query, more are expected.
    static constexpr std::chrono::seconds query_period{1};
    /// For what only time brings, such as a retry.
    static constexpr seconds longest_sleep{0.05};

    static std::uint64_t writes_to(const stream::keyed_state& state) {
        return stream::detail::keyed::access::core_of(state).writes;
    }
    static detail::record_list records_to_reject() {
        const char* const text = std::getenv("JOINERY_CONSUMER_REJECT");
        const auto records = detail::parse_record_list(text != nullptr ? text : "");
        loop::require(records.has_value(),
                      "JOINERY_CONSUMER_REJECT is a list such as clicks/3:17,clicks/0:5");
        return *records;
    }
    static stream::timestamp wall_time() {
        return std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now());
    }

    auto codec_of_summaries() const {
        using summaries =
            stream::detail::checkpointing::summaries<typename consumer_base<Totals>::summary>;
        return summaries::functions_without([drop = this->totals_drop()](const auto& bytes) {
            return detail::is_dropped_summary(bytes, drop);
        });
    }
    void join() {
        is_loading_ = false;
        checkpoints_->thread_->resume();
    }
    // After a brief sleep it polls once, so that a stream of small fetches costs few wakeups.
    // No query ends that poll, so it sleeps instead while queries come.
    void wait(seconds most) {
        const clock::time_point began = clock::now();
        if (std::exchange(has_slept_briefly_, false) || this->must_poll() || !loop_.is_idle()) {
            most = (std::min)(most, loop::poll_period);
            if (began > this->last_query() + query_period) return loop_.await_event(most);
        }
        wakeup_->wait((std::min)(most, longest_sleep));
        has_slept_briefly_ = clock::now() - began < loop::poll_period;
    }
    void fail(std::string reason) {
        loop_.fail(std::move(reason));
        this->close_queries(); // the program may never step again
        writes_ = writes_to(state_);
        next_report_ = {};
    }
    void report(clock::time_point now) {
        next_report_ = now + report_period;
        detail::consumer_status status = loop_.status();
        if (std::exchange(problems_, status.problems) != status.problems)
            checkpoints_->show_problems(problems_);
        metrics_->update(std::move(status));
    }

    host& host_;
    stream::keyed_state& state_;
    threaded_outbox<Row>& output_;
    loop& loop_ = this->inner_loop();
    bool is_loading_ = false; ///< the topics that every worker reads, before it joins
    std::uint64_t writes_ = writes_to(state_); ///< to its tables, at the end of the last step

    std::shared_ptr<detail::wakeup> wakeup_ = this->loop_wakeup();
    bool has_slept_briefly_ = false;

    clock::time_point next_report_;
    std::vector<detail::processor_problem> problems_;
    /// The host keeps it, and outlives the consumer.
    std::shared_ptr<detail::consumer_metrics> metrics_ =
        std::make_shared<detail::consumer_metrics>(host_.identity().name);
    std::unique_ptr<checkpointer> checkpoints_;
};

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
/// consumer_base has the calls that define a job, and aggregating_consumer those that run it.
///
/// Invariant  a group's inputs are merged by event time, and its timers follow their least
///            watermark.
/// Source     docs/checkpointer/consumer.md
template <class Row>
class consumer : public aggregating_consumer<Row, std::monostate> {
public:
    /// Throws std::invalid_argument for an option out of range.
    consumer(host& machine, stream::keyed_state& state, threaded_outbox<Row>& output,
             const consumer_options& options = {})
        : aggregating_consumer<Row, std::monostate>(machine, state, output, options) {}
};

} // namespace joinery::extras
