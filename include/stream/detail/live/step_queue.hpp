// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../live_step.hpp"
#include "../../progress.hpp"
#include "replay.hpp"

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// The steps of a partition that the sink has not confirmed, and what waits for each.
///
/// Invariant  a checkpoint or a report leaves only once the sink has had the very key of its step.
template <class = void> // so that only a program with a worker compiles it
class basic_step_queue {
public:
    explicit basic_step_queue(sink_key confirmed) : confirmed_(std::move(confirmed)) {}

    bool is_empty() const { return waiting_.empty(); }
    bool is_full() const { return waiting_.size() >= 4; }
    std::shared_ptr<const step_head> next() const {
        return is_empty() ? nullptr : waiting_.front().what;
    }

    /// Sets the step's `from`.
    void push(std::shared_ptr<step_head> next, const partition_report& report,
              std::optional<made_checkpoint> made) {
        next->from = is_empty() ? confirmed_ : waiting_.back().what->to;
        waiting_.push_back({std::move(next), report, std::move(made)});
    }
    /// A replay has reached the confirmed key.
    void replayed(const partition_report& report, std::vector<made_checkpoint> made) {
        report_ = report;
        checkpoints_ = std::move(made);
    }

    /// False if another owner has written.
    bool sink_has(const sink_key& key) {
        if (is_empty() || key != waiting_.front().what->to) return key == confirmed_;
        confirmed_ = key;
        report_ = waiting_.front().report;
        if (auto& made = waiting_.front().checkpoint) checkpoints_.push_back(std::move(*made));
        waiting_.erase(waiting_.begin());
        return true;
    }

    /// Of the confirmed key; its number is 0 until that is known.
    const partition_report& report() const { return report_; }
    std::vector<made_checkpoint> take_checkpoints() { return std::exchange(checkpoints_, {}); }

private:
    struct waiting {
        std::shared_ptr<const step_head> what;
        partition_report report;
        std::optional<made_checkpoint> checkpoint;
    };

    sink_key confirmed_;
    std::vector<waiting> waiting_;
    partition_report report_;
    std::vector<made_checkpoint> checkpoints_;
};
using step_queue = basic_step_queue<>;

} // namespace joinery::stream::detail
