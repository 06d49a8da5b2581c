// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../peer.hpp"
#include "../state/intake.hpp"
#include "journal.hpp"

#include <chrono>
#include <cstdint>

namespace joinery::gossip::detail {

/// Puts what others wrote into the journal: in batches, or at once if somebody waits for it.
///
/// State      the latest entry that has such deltas; when the next one is due.
/// Invariant  while one of these entries waits for the disk, the next deltas are joined.
class received_log {
public:
    template <class State>
    time_point next_deadline(const intake<State>& received, const journal& to) const {
        return !received.empty() && entry_ <= to.stored() ? next_ : (time_point::max)();
    }
    /// How many entries of the journal have all of the state; 0 if that has to wait.
    template <class State>
    std::uint64_t write(intake<State>& received, journal& to, time_point now) {
        if (entry_ <= to.stored()) flush(received, to, now);
        return received.empty() ? to.entries() : 0;
    }
    /// The same, whatever waits.
    template <class State>
    void flush(intake<State>& received, journal& to, time_point now) {
        if (received.empty()) return;
        next_ = now + period;
        if (received.is_complete())
            received.for_each([&](const auto& delta) { to.add(log_entry::update, delta); });
        else
            to.lose(); // a snapshot will have it
        entry_ = to.entries();
        received.clear();
    }

private:
    static constexpr duration period = std::chrono::milliseconds(200);

    std::uint64_t entry_ = 0;
    time_point next_ = (time_point::min)();
};

} // namespace joinery::gossip::detail
