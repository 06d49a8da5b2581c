// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/participant.hpp"
#include "statistics.hpp"

#include <optional>
#include <string>
#include <utility>

namespace joinery::coordination {

/// How a lock, an election, a task, a barrier and a latch are run. None of them has I/O:
/// extras/advance.hpp makes their calls, or the loop of your program does.
template <class Rule>
class component {
public:
    /// The next call to make, if there is one. Its answer goes to receive().
    std::optional<request> poll_request(time_point now) { return its_.poll_request(now); }
    /// Throws store_set_back if the cell's version stays below one it has had, for 2 seconds.
    void receive(const request& asked, const answer& got, time_point now) {
        its_.receive(asked, got, now);
    }
    /// When to poll again if there was nothing.
    time_point next_deadline() const { return its_.next_deadline(); }
    /// Whether a release is not yet in the cell, or others do not know of it.
    bool is_leaving() const
        requires requires(const Rule& rule) { rule.is_leaving(); }
    {
        return its_.rule().is_leaving() || its_.has_bells();
    }

    /// Whether the cell has something else, or the value of a later version of Joinery.
    bool is_unreadable() const { return its_.is_unreadable(); }
    /// Why the last call failed, as the store said. Empty after a call that succeeded.
    const std::string& reason() const { return its_.reason(); }
    const coordination::statistics& statistics() const { return its_.statistics(); }

    friend bool operator==(const component&, const component&) = default;

protected:
    component(std::string cell, Rule rule) : its_(std::move(cell), std::move(rule)) {}

    detail::participant<Rule> its_;
};

} // namespace joinery::coordination
