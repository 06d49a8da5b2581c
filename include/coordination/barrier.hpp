// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "component.hpp"
#include "detail/gathering.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

namespace joinery::coordination {

enum class barrier_state : std::uint8_t {
    outside,
    waiting,
    passed,   ///< all have come
    timed_out ///< the time of one was over before all had come; all learn it
};

/// Where a fixed number of processes wait for each other, again and again. It has no I/O:
/// extras/advance.hpp runs it.
///
/// State      the round that it enters next.
/// Value      in a cell of its own: the round, and who is there.
/// Invariant  nobody passes before all have entered. A process that comes too late for a round
///            learns that first, and enters the next round with its next call.
class barrier : public component<detail::gathering_rule> {
public:
    /// `who` differs for each process, and `size` is the same for all.
    barrier(std::string cell, std::string who, std::size_t size)
        : component(std::move(cell), detail::gathering_rule(std::move(who), size)) {}

    /// Waits for the others. At `until` the round ends for all that wait.
    void enter(time_point until) { its_.rule().enter(until); }
    barrier_state state() const { return static_cast<barrier_state>(its_.rule().at()); }

    friend bool operator==(const barrier&, const barrier&) = default;
};

} // namespace joinery::coordination
