// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "assignment.hpp"
#include "consumer_ports.hpp"
#include "consumer_status.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Keeps the problems of a consumer that outlast a generation: a handler that fails, and a sink
/// that takes no output. It decides nothing.
class consumer_monitor {
    using clock = consumer_context::clock;

public:
    consumer_monitor(consumer_context& context, const outbox_port& output)
        : context_(context), output_(output) {}

    /// Returns the reason, which now names the record or timer.
    std::string on_handler_failure(handler_call call, const std::string& reason) {
        handler_failure_ = "the handler has failed at " + call.text() + ": " + reason;
        failed_call_ = std::move(call);
        context_.log(log_level::error, "handler_failed", handler_failure_);
        return handler_failure_;
    }
    void on_commit(const assignment& inputs) {
        if (!failed_call_) return;
        const auto& is_pending = failed_call_->is_pending;
        if (is_pending ? !is_pending() : inputs.has_passed(*failed_call_)) failed_call_.reset();
    }
    void on_handled(std::size_t count) { handled_ += count; }
    /// Warns once if a full state keeps ending epochs after a few records. One such epoch is usual
    /// while the previous one is not committed.
    void on_barrier(bool is_state_full) {
        const std::size_t handled = std::exchange(handled_, 0);
        if (handled == 0 || short_epochs_ == max_short_epochs) return;
        short_epochs_ = is_state_full && handled <= few_records ? short_epochs_ + 1 : 0;
        if (short_epochs_ == max_short_epochs)
            context_.log(log_level::warning, "state_full",
                         "epochs end after a few records, since the values that they change fill "
                         "max_pending_bytes; raise it, or split large values into entries");
    }
    void on_standby() {
        failed_call_.reset();
        on_sink_progress();
    }

    /// Call it in each turn in which the outbox has a generation. `is_waiting` says that the sink
    /// owes an answer.
    void watch_sink(bool is_waiting, std::uint64_t delivered_epoch) {
        const bool has_delivered = delivered_epoch > delivered_epoch_;
        const auto last_turn = std::exchange(last_turn_, context_.now);
        if (!is_waiting || (has_delivered && last_turn)) on_sink_progress();
        delivered_epoch_ = delivered_epoch;
        if (!is_waiting || !last_turn) return;
        const bool was_overdue = is_sink_overdue();
        sink_wait_ += context_.now - *last_turn;
        if (is_sink_overdue() && !was_overdue)
            context_.log(log_level::warning, "sink_failed", overdue_text());
    }
    /// The time until the next generation is restored is not the sink's fault.
    void on_release() { last_turn_.reset(); }

    /// `sink_failure` is the error of a step that is being retried, or empty.
    std::vector<processor_problem> problems(const std::string& sink_failure) const {
        std::vector<processor_problem> all;
        if (failed_call_) all.push_back({"handler_failed", handler_failure_});
        if (!sink_failure.empty())
            all.push_back({"sink_failed", sink_failure});
        else if (is_sink_overdue())
            all.push_back({"sink_failed", overdue_text()});
        return all;
    }

private:
    static constexpr std::size_t few_records = 32, max_short_epochs = 5;

    void on_sink_progress() { sink_wait_ = {}; }
    bool is_sink_overdue() const { return sink_wait_ > context_.timeout; }
    std::string overdue_text() const {
        std::string text = "the output has waited for the sink for longer than epoch_timeout";
        if (const auto group = output_.writing_group())
            text += ": the program's write function has not returned for key group " +
                    std::to_string(*group);
        return text;
    }

    consumer_context& context_;
    const outbox_port& output_;
    std::optional<handler_call> failed_call_;
    std::string handler_failure_;

    std::size_t handled_ = 0;      ///< records and timers of the open epoch
    std::size_t short_epochs_ = 0; ///< in a row

    std::uint64_t delivered_epoch_ = 0;
    clock::duration sink_wait_{0};
    std::optional<clock::time_point> last_turn_;
};

} // namespace joinery::extras::detail
