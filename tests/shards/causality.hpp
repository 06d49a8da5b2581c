// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "ledgers.hpp"

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

namespace ledgers {

/// What each run of a command saw and did, and so which states the commands can make. It knows
/// nothing of dots. Only a run that has changed its space has a number.
class causality {
public:
    /// Returns the number of the run.
    std::uint32_t add(const effect& does, const run_set& saw) {
        run made{does, latest(saw), {}};
        for (const std::uint32_t each : live_adds(saw))
            if (does.edits == edit::clear ||
                (does.edits == edit::remove && runs_[each].does.item == does.item))
                made.cancels.push_back(each);
        runs_.push_back(std::move(made));
        return static_cast<std::uint32_t>(runs_.size() - 1);
    }
    /// Those that none of the others saw. A state without a flaw that has them has all.
    run_set latest(const run_set& all) const {
        run_set left = all;
        for (const std::uint32_t each : all)
            for (const std::uint32_t earlier : runs_[each].follows) left.erase(earlier);
        return left;
    }
    /// Why the commands cannot have made this state; null if they can.
    const char* flaw(const ledger& state) const {
        std::set<std::uint32_t> notes, items;
        std::uint64_t count = 0;
        for (const std::uint32_t each : state.runs) {
            const run& its = runs_.at(each);
            if (!has_all(state.runs.elements(), its.follows)) return "a write without what it saw";
            notes.insert(its.does.note);
            count += its.does.counts ? 1U : 0U;
        }
        if (state.notes.elements() != notes || state.count.value() != count)
            return "a part of a write";
        for (const std::uint32_t each : live_adds(state.runs.elements()))
            items.insert(runs_[each].does.item);
        return std::ranges::equal(state.items.elements(), items) ? nullptr : "wrong items in a set";
    }

private:
    struct run {
        effect does;
        run_set follows;                    ///< the latest that it saw
        std::vector<std::uint32_t> cancels; ///< adds
    };

    run_set live_adds(const run_set& among) const {
        run_set adds;
        for (const std::uint32_t each : among) { // an add has a lower number than its remove
            if (runs_[each].does.edits == edit::add) adds.insert(each);
            for (const std::uint32_t gone : runs_[each].cancels) adds.erase(gone);
        }
        return adds;
    }

    std::vector<run> runs_;
};

} // namespace ledgers
