// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../live_step.hpp"
#include "../../progress.hpp"
#include "replay.hpp"

#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// A partition's steps that the sink has not confirmed, each with its report and checkpoint.
///
/// Invariant  a checkpoint or report is released only once the sink has returned its step's key.
template <class = void> // so that only a program with a worker compiles it
class basic_step_queue {
public:
    explicit basic_step_queue(sink_key confirmed) : confirmed_(std::move(confirmed)) {}

    bool is_empty() const { return pending_.empty(); }
    bool is_full() const { return pending_.size() >= 4; }
    std::shared_ptr<const step_head> next() const {
        return is_empty() ? nullptr : pending_.front().step;
    }

    /// Sets the step's `from`.
    void push(std::shared_ptr<step_head> next, const partition_report& report,
              std::optional<pending_checkpoint> made) {
        next->from = is_empty() ? confirmed_ : pending_.back().step->to;
        pending_.push_back({std::move(next), report, std::move(made)});
    }
    /// A replay has reached the confirmed key.
    void replayed(const partition_report& report, std::vector<pending_checkpoint> made) {
        report_ = report;
        checkpoints_ = std::move(made);
    }

    /// False if another owner has written.
    bool sink_has(const sink_key& key) {
        if (is_empty() || key != pending_.front().step->to) return key == confirmed_;
        confirmed_ = key;
        report_ = pending_.front().report;
        if (auto& made = pending_.front().checkpoint) checkpoints_.push_back(std::move(*made));
        pending_.erase(pending_.begin());
        return true;
    }

    /// Of the confirmed key; its number is 0 until that is known.
    const partition_report& report() const { return report_; }
    std::vector<pending_checkpoint> take_checkpoints() { return std::exchange(checkpoints_, {}); }

private:
    struct pending_step {
        std::shared_ptr<const step_head> step;
        partition_report report;
        std::optional<pending_checkpoint> checkpoint;
    };

    sink_key confirmed_;
    std::vector<pending_step> pending_;
    partition_report report_;
    std::vector<pending_checkpoint> checkpoints_;
};
using step_queue = basic_step_queue<>;

} // namespace joinery::stream::detail
