// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "connection.hpp"
#include "listener.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace processor {

/// One generation's channels to and from every worker, this one included, with aligned barriers.
///
/// A channel that has delivered its barrier is not read until all have. At that point this worker
/// has seen every word that was read before the barrier, and none that was read after it.
class shuffle {
public:
    /// Waits for no peer: the connections complete in the background.
    shuffle(listener& port, std::uint64_t generation, const auto& members)
        : port_(port), generation_(generation) {
        for (const auto& each : members)
            outgoing_.emplace_back(each.metadata).write_line(port.greeting(generation));
    }

    void send(std::uint32_t worker, std::string_view word) { outgoing_[worker].write_line(word); }
    void send_barrier() {
        for (connection& each : outgoing_) each.write_line(barrier);
    }
    void flush() {
        for (connection& each : outgoing_) each.flush();
    }
    /// Backpressure: the source pauses while a peer is behind.
    bool is_congested() const {
        return std::ranges::any_of(outgoing_,
                                   [](auto& each) { return each.unsent() > max_unsent; });
    }

    /// Calls on_word for what has arrived, up to each channel's barrier.
    void receive(auto on_word) {
        while (auto peer = port_.accept(generation_)) incoming_.push_back({std::move(*peer)});
        for (auto& [peer, is_at_barrier] : incoming_) {
            if (is_at_barrier) continue;
            peer.receive();
            while (const auto line = peer.read_line()) {
                is_at_barrier = *line == barrier;
                if (is_at_barrier) break;
                on_word(*line);
            }
        }
    }
    bool is_aligned() const {
        return incoming_.size() == outgoing_.size() &&
               std::ranges::all_of(incoming_, &channel::is_at_barrier);
    }
    void resume() {
        for (channel& each : incoming_) each.is_at_barrier = false;
    }

    void watch(poller& events) const {
        port_.watch(events);
        for (const connection& each : outgoing_)
            if (each.unsent() > 0) events.watch(each.socket(), POLLOUT);
        for (const channel& each : incoming_)
            if (!each.is_at_barrier) events.watch(each.peer.socket(), POLLIN);
    }

private:
    static constexpr std::string_view barrier = "#"; // needs no number: no worker skips an epoch
    static constexpr std::size_t max_unsent = 256 * 1024;

    struct channel {
        connection peer;
        bool is_at_barrier = false;
    };

    listener& port_;
    std::uint64_t generation_;
    std::vector<connection> outgoing_; ///< by worker
    std::vector<channel> incoming_;
};

} // namespace processor
