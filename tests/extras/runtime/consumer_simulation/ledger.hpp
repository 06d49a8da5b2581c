// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "aggregates_oracle.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace consumer_simulation {

/// The rows that handlers have emitted, and which of them the store has committed. The sink cannot
/// tell that, since the rows of different key groups reach it at different times.
class ledger {
public:
    ledger(stage& on, job& its) : history_{.aggregates = {on, its}} { note_visible(0); }

    bool has_had_summary = false;
    std::map<std::uint64_t, millis> generation_starts{{0, 0ms}};
    /// By generation, the name of each key group's owner.
    std::map<std::uint64_t, std::map<std::uint32_t, std::string>> owners;
    std::uint64_t rollback_generation = 0; ///< that the last rollback has begun
    /// When a worker last answered a query of each partition, and for the running total.
    std::map<std::uint32_t, millis> last_answer;
    millis last_total{0};

    void on_emit(std::uint64_t generation, std::uint32_t group, const call& row) {
        uncommitted_[{row.epoch, generation}].emplace_back(group, row);
    }
    void on_commit(std::uint64_t generation, std::uint64_t epoch) {
        for (const auto& [group, row] : uncommitted_[{epoch, generation}]) {
            history_.aggregates.on_call(group, row);
            history_.rows[group].push_back(row);
        }
        uncommitted_.erase(uncommitted_.begin(), uncommitted_.lower_bound({epoch + 1, 0}));
        epoch_ = epoch;
        note_visible(epoch);
    }

    bool has_commit() const { return epoch_ != 0; }
    /// The epoch of the savepoint that a rollback will go to.
    std::optional<std::uint64_t> savepoint() const {
        return saved_ ? std::optional(saved_->first) : std::nullopt;
    }
    void pin(std::uint64_t epoch) { saved_.emplace(epoch, history_); }
    void unpin() { saved_.reset(); }
    /// The epoch's number stays, so it now has two states.
    void roll_back() {
        const auto& [target, earlier] = saved_.value();
        for (std::uint64_t epoch = target + 1; epoch <= epoch_; ++epoch) undone_.insert(epoch);
        last_target_ = target;
        history_ = earlier;
        note_visible(epoch_);
    }
    bool is_undone(std::uint64_t epoch) const { return undone_.contains(epoch); }
    /// A restored checkpoint still has the rows that were not delivered when it was taken.
    bool may_repeat(std::uint64_t epoch) const { return epoch <= last_target_; }

    const aggregates_oracle& aggregates() const { return history_.aggregates; }
    const std::vector<call>& rows(std::uint32_t group) { return history_.rows[group]; }
    /// Whether this epoch is committed, with a state for which the predicate holds.
    bool has_state(std::uint64_t epoch, auto holds) {
        return std::ranges::any_of(visible_[epoch], holds);
    }

private:
    struct history {
        aggregates_oracle aggregates;
        std::map<std::uint32_t, std::vector<call>> rows = {}; ///< by key group
    };

    void note_visible(std::uint64_t epoch) {
        visible_[epoch].push_back(history_.aggregates.visible());
    }

    /// By epoch and generation, each with its key group.
    std::map<std::pair<std::uint64_t, std::uint64_t>, std::vector<std::pair<std::uint32_t, call>>>
        uncommitted_;
    history history_;
    std::uint64_t epoch_ = 0;
    std::map<std::uint64_t, std::vector<visible_state>> visible_;

    std::optional<std::pair<std::uint64_t, history>> saved_;
    std::set<std::uint64_t> undone_;
    std::uint64_t last_target_ = 0;
};

} // namespace consumer_simulation
