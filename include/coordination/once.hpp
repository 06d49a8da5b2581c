// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "component.hpp"
#include "detail/lock_rule.hpp"
#include "fence.hpp"
#include "lock_options.hpp"

#include <cstdint>
#include <utility>

namespace joinery::coordination {

enum class once_state : std::uint8_t {
    idle,
    waiting, ///< somebody else does it, or the store has yet to learn of finish()
    mine,    ///< to be done here, now
    lost,    ///< this process was too slow: somebody else does it
    done     ///< by anybody
};

/// A task that one process of many does for each period, such as a report for each day. It has no
/// I/O: extras/advance.hpp runs it.
///
/// State      that of a lock, whose cell also has the last period that is done.
/// Invariant  if the effect is one write with fence(), it happens exactly once, as the store notes
///            in the same step that the period is done. Any other effect is followed by finish():
///            it happens at least once, and again if the process dies before others hear of it.
class once : public component<detail::lock_rule> {
public:
    explicit once(const lock_options& with) : component(with.cell, rule_of(with)) {}

    /// Wants to do the task of this period, unless it is done. Periods rise: what comes before one
    /// that is done counts as done. Precondition: period > 0.
    void begin(std::uint64_t period) { its_.rule().want(period); }
    void finish() { its_.rule().finish(); }
    void release() { its_.rule().let_go(); }

    once_state state(time_point now) const {
        using phase = detail::lock_rule::phase;
        if (its_.rule().is_finishing()) return once_state::waiting;
        switch (its_.rule().at()) {
            case phase::idle: return once_state::idle;
            case phase::waiting: return once_state::waiting;
            case phase::held: return its_.rule().held(now) ? once_state::mine : once_state::lost;
            case phase::done: return once_state::done;
            default: return once_state::lost;
        }
    }
    coordination::fence fence() const {
        return {its_.cell(), its_.rule().token(), its_.rule().period()};
    }

    friend bool operator==(const once&, const once&) = default;

private:
    static detail::lock_rule rule_of(lock_options with) {
        with.owner = with.id;
        with.holders = exclusive;
        return {std::move(with), true};
    }
};

} // namespace joinery::coordination
