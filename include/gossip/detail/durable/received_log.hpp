// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../peer.hpp"
#include "journal.hpp"
#include "replica_port.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace joinery::gossip::detail {

/// Puts what others wrote into the journal: in batches, or at once if somebody waits for it.
///
/// State      the latest entry that has such deltas; when the next one is due; the bytes of the
///            datagrams since.
/// Invariant  while one of these entries waits for the disk, the next deltas are joined.
class received_log {
public:
    /// Notes a datagram. Its size stands for that of the deltas in it.
    void count(std::size_t bytes) {
        pending_ += bytes;
        if (pending_ >= batch_bytes) next_ = (time_point::min)();
    }
    std::uint64_t pending() const { return pending_; }

    time_point next_deadline(const replica_port& state, const journal& to) const {
        return state.has_received() && entry_ <= to.stored() ? next_ : (time_point::max)();
    }
    /// How many entries of the journal have all of the state; 0 if that has to wait.
    std::uint64_t write(replica_port& state, journal& to, time_point now) {
        if (entry_ <= to.stored()) flush(state, to, now);
        return state.has_received() ? 0 : to.entries();
    }
    /// The same, whatever waits.
    void flush(replica_port& state, journal& to, time_point now) {
        pending_ = 0;
        if (!state.has_received()) return;
        next_ = now + period;
        if (!state.take_received([&](bytes_view delta) { to.add(log_entry::update, delta); }))
            to.lose(); // a snapshot will have it
        entry_ = to.entries();
    }

private:
    static constexpr duration period = std::chrono::milliseconds(200);
    static constexpr std::uint64_t batch_bytes = std::uint64_t{256} << 10U;

    std::uint64_t pending_ = 0;
    std::uint64_t entry_ = 0;
    time_point next_ = (time_point::min)();
};

} // namespace joinery::gossip::detail
