// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "notes.hpp"

#include <algorithm>
#include <cstddef>
#include <limits>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::bench::driver::sets {

/// One direction of a connection, and the link at its end.
struct stream {
    bytes under_way;
    double delivered_bytes = 0;
    gossip::set_link receiver;

    note_set::sender sender() {
        return [this](std::span<const std::byte> more) { under_way.append_range(more); };
    }
    /// False if nothing was under way.
    bool deliver(std::size_t max_bytes = std::numeric_limits<std::size_t>::max()) {
        if (under_way.empty()) return false;
        const auto piece = std::span(under_way).first(std::min(max_bytes, under_way.size()));
        if (!receiver.receive(piece)) throw std::runtime_error(std::string(receiver.reason()));
        delivered_bytes += static_cast<double>(piece.size());
        under_way.erase(under_way.begin(), under_way.begin() + std::ssize(piece));
        return true;
    }
};

inline const gossip::permissions<note> write_everywhere{.everywhere = gossip::right::write};

/// The links of a device and its server.
struct connection {
    note_set& device;
    note_set& server;
    stream up, down;

    connection(note_set& from, note_set& to, gossip::permissions<note> granted = write_everywhere)
        : device(from), server(to) {
        down.receiver = device.connect(up.sender());
        up.receiver = server.serve(std::move(granted), down.sender());
    }
    connection(const connection&) = delete;
    connection& operator=(const connection&) = delete;

    bool is_synced() const { return down.receiver.is_synced(); }
    double total_bytes() const { return up.delivered_bytes + down.delivered_bytes; }
    void reset_counts() { up.delivered_bytes = down.delivered_bytes = 0; }

    /// Both sides send what they have, and then receive. False if neither had anything.
    bool half_trip() {
        device.flush();
        server.flush();
        return deliver();
    }
    /// Until nothing is under way. Returns the round trips until the device was synced.
    double run() {
        double trips = 0;
        do {
            device.flush();
            server.flush();
            if (!is_synced()) trips += 0.5;
        } while (deliver());
        require(is_synced() && down.receiver.problems().empty(), "the device has not synced");
        return trips;
    }

private:
    bool deliver() {
        const bool has_sent = up.deliver();
        return down.deliver() || has_sent;
    }
};

} // namespace joinery::bench::driver::sets
