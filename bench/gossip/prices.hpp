// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "clusters.hpp"
#include "spreading.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

namespace joinery::bench::gossiping {

/// What updates of 100 bytes cost on a path, one at a time.
struct price {
    double idle = 0;    ///< bytes that a node sends in a second without updates
    double bytes = 0;   ///< that it sends for an update, besides those
    double seconds = 0; ///< until all have it, mean
};

inline price price_on(network net, std::uint32_t loss, std::chrono::milliseconds one_way) {
    constexpr std::size_t updates = 100;
    net.set_faults({loss * 10, 0, one_way, one_way});
    net.run_for(30s);
    price made;
    made.idle = bytes_over(net, 60s) / 60;
    const auto start = net.now();
    const auto before = net.bytes_sent();
    made.seconds = mean(rounds_of(net, updates)) * seconds(round);
    const double sent =
        static_cast<double>(net.bytes_sent() - before) / static_cast<double>(net.size());
    made.bytes = (sent - made.idle * seconds(net.now() - start)) / updates;
    return made;
}

inline std::string price_over(const std::string& path) {
    return "update bytes over those at 10 ms, N=100, " + path;
}

inline void prices(rows& into) {
    const network net = cluster(100, 5);
    const price fresh = price_on(net, 0, 10ms);
    into.figure("idle bytes per node and second, N=100", "B", fresh.idle, {120, 120});
    into.figure("bytes per node for one 100-byte update, N=100", "B", fresh.bytes, {320, 320});
    const auto over = [&](const std::string& path, const price& of, double bar) {
        into.figure(price_over(path), "", of.bytes / fresh.bytes, {bar, bar});
    };
    const price tenth = price_on(net, 10, 10ms), third = price_on(net, 30, 10ms);
    over("loss 1 %", price_on(net, 1, 10ms), 1.3);
    network healed = net;
    healed.set_faults(with_loss(1));
    rounds_of(healed, 100, 1000); // other elements than those that are priced
    healed.set_faults(with_loss(0));
    healed.run_for(5min);
    over("5 minutes after losses", price_on(healed, 0, 10ms), 1.3);
    over("loss 10 %", tenth, 1.3);
    over("loss 30 %", third, 4);
    over("50 ms one way", price_on(net, 0, 50ms), 1.5);
    into.figure(of("seconds to all, mean", 100, 0), "s", fresh.seconds, {0.2, 0.2});
    into.figure(of("seconds to all, mean", 100, 10), "s", tenth.seconds, {0.35, 0.35});
    into.figure(of("seconds to all, mean", 100, 30), "s", third.seconds, {1.3, 1.3});
}

} // namespace joinery::bench::gossiping
