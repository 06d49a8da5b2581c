// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../measure.hpp"
#include "basics.hpp"

#include <gossip/engine.hpp>
#include <testing/network.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::bench::gossiping {

/// What each member sends through: 100 Mbit/s, behind a queue that drops what does not fit.
struct uplink {
    static constexpr std::uint64_t bytes_a_second = 12'500'000;

    std::chrono::milliseconds one_way;
    std::uint64_t queue_bytes;

    testing::faults with_loss(std::uint32_t percent) const {
        return {percent * 10, 0, one_way, one_way};
    }
};

inline constexpr uplink short_link{1ms, 62'500};  ///< its queue holds 5 ms
inline constexpr uplink long_link{50ms, 625'000}; ///< 50 ms, which is half a round trip

/// An engine that notices the next datagram from one address.
struct listening : gossip::engine<dictionary> {
    using engine::engine;

    auto receive(std::string_view from, std::span<const std::byte> datagram,
                 gossip::time_point now) noexcept {
        has_heard = has_heard || from == awaited;
        return engine::receive(from, datagram, now);
    }

    std::string awaited;
    bool has_heard = false;
};

/// Simulated members with default options and an uplink each. A copy runs on independently.
class linked_cluster {
public:
    linked_cluster(const uplink& each, std::uint64_t seed)
        : net(seed, each.with_loss(0)), link_(each), random_(seed) {}

    /// Starts an empty member.
    std::size_t add() {
        const std::size_t node = net.size();
        net.add(name_of(node), listening(config_of(node, 256), random_.next()));
        net.lines().bandwidth(node, uplink::bytes_a_second, link_.queue_bytes);
        return node;
    }
    const listening& operator[](std::size_t node) const { return net.engine(node); }

    /// Keys have 16 bytes.
    static std::string key(std::size_t number) {
        return "key-" + std::to_string(100'000'000'000 + number);
    }
    /// Writes bytes that cannot be compressed.
    crdt::stamp_t put(std::size_t node, std::size_t number, std::size_t bytes) {
        std::string value(bytes, '\0');
        for (char& each : value) each = static_cast<char>(random_.next());
        listening& writer = net.engine(node);
        const crdt::stamp_t stamp = writer.next_stamp(
            1'700'000'000'000 + static_cast<std::uint64_t>(net.now().time_since_epoch() / 1ms));
        writer.update([&](dictionary& all, crdt::replica_id self) {
            return all.put(self, stamp, key(number), value);
        });
        return stamp;
    }

    /// Simulated seconds until is_done(), which is called each millisecond and may write. Nothing
    /// if that takes longer than `limit`, or more than 20 s of CPU time.
    template <class F>
    std::optional<double> seconds_until(F is_done, std::chrono::seconds limit) {
        const gossip::time_point start = net.now();
        const double cpu_end = thread_ns() + 20e9;
        for (std::size_t step = 0; !is_done(); ++step) {
            if (net.now() - start >= limit || (step % 100 == 0 && thread_ns() > cpu_end)) {
                std::printf("  given up after %.1f simulated s\n", seconds(net.now() - start));
                return std::nullopt;
            }
            net.run_for(1ms);
        }
        return seconds(net.now() - start);
    }

    testing::network<listening> net;

private:
    uplink link_;
    gossip::random random_;
};

} // namespace joinery::bench::gossiping
