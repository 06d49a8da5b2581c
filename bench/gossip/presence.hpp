// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../rows.hpp"
#include "basics.hpp"

#include <gossip/engine.hpp>
#include <gossip/presence.hpp>
#include <testing/network.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// A row whose members do not reach the expected views is not measured.
namespace joinery::bench::gossiping::presence {

using field = gossip::presence<std::string, std::string>;
using real_clock = std::chrono::steady_clock;

inline constexpr std::size_t nodes = 10;
inline constexpr std::size_t entries = 100'000;

inline const std::string idle_row = "presence: idle bytes, over a cluster without entries";
inline const std::string verdict_row = "presence: from the verdict to the last leave";
inline const std::string heal_row = "presence: bytes to heal 30 s, over the entries' size";
inline const std::string growth_row = "presence: growth of the state for each killed run";

/// An engine that notes when its latest step began.
class member : public gossip::engine<field> {
    using base = gossip::engine<field>;

public:
    using base::base;

    real_clock::time_point step_began;

    auto receive(std::string_view from, std::span<const std::byte> datagram,
                 gossip::time_point now) noexcept {
        step_began = real_clock::now();
        return base::receive(from, datagram, now);
    }
    void tick(gossip::time_point now) noexcept {
        step_began = real_clock::now();
        base::tick(now);
    }
};
using room = testing::network<member>;

inline room empty_room() {
    room net(1, {0, 0, 10ms, 10ms});
    for (std::size_t node = 0; node < nodes; ++node)
        net.add(name_of(node), member(config_of(node, nodes), node));
    net.run_for(30s);
    return net;
}

inline void put_some(member& into, std::size_t first, std::size_t count) {
    for (std::size_t each = first; each < first + count; ++each)
        into.put(std::identity(), "user" + std::to_string(entries + each), "online");
}

/// Runs until each member has all others alive and shows so many entries.
inline bool comes_to_show(room& net, std::size_t count) {
    const auto all_do = [&] {
        for (std::size_t node = 0; node < nodes; ++node) {
            const member& it = std::as_const(net).engine(node);
            if (it.live_count() + 1 < nodes || it.present(std::identity()).size() != count)
                return false;
        }
        return true;
    };
    return net.run_until(all_do, 300s);
}

inline double bytes_over(room& net, gossip::duration length) {
    const auto before = net.bytes_sent();
    net.run_for(length);
    return static_cast<double>(net.bytes_sent() - before);
}

/// The worst of three partitions: all bytes until the views are whole, and those beyond the idle
/// ones in the minute after that.
inline std::optional<double> bytes_to_heal(room& net, std::size_t shown, double idle_minute) {
    double most = 0;
    for (int each = 0; each < 3; ++each) {
        net.partition({{0, 1, 2, 3, 4}});
        net.run_for(30s);
        net.heal();
        const auto before = net.bytes_sent();
        if (!comes_to_show(net, shown)) return std::nullopt;
        const auto until_whole = static_cast<double>(net.bytes_sent() - before);
        most = std::max(most, until_whole + std::max(0.0, bytes_over(net, 60s) - idle_minute));
    }
    return most;
}

/// The slowest reader: simulated time, plus real time from the start of the step with the verdict.
inline void verdict(rows& into, room& net) {
    struct reader {
        std::optional<std::pair<gossip::time_point, real_clock::time_point>> verdict;
        std::size_t leaves = 0;
        gossip::watch_handle watch;
    };
    std::vector<reader> readers(nodes - 1);
    std::vector<double> times;
    for (std::size_t node = 0; node < readers.size(); ++node) {
        const auto hear = [&, &it = readers[node]](const field::change& change) {
            if (change.after || ++it.leaves != entries / nodes || !it.verdict) return;
            times.push_back(seconds(net.now() - it.verdict->first) +
                            seconds(real_clock::now() - it.verdict->second));
        };
        readers[node].watch = net.engine(node).watch(std::identity(), hear);
    }
    net.stop(nodes - 1);
    net.observe([&](std::size_t node, member& it) {
        if (!readers[node].verdict && it.live_count() < nodes - 1)
            readers[node].verdict = {net.now(), it.step_began};
        while (it.poll_event()) {}
    });
    net.run_for(30s);
    net.observe({});
    if (times.size() == readers.size())
        into.figure(verdict_row, "s", *std::max_element(times.begin(), times.end()), {0.2, 0.2});
}

inline void full_room(rows& into) {
    room without = empty_room();
    room net = without;
    for (std::size_t node = 0; node < nodes; ++node)
        put_some(net.engine(node), node * entries / nodes, entries / nodes);
    if (!comes_to_show(net, entries)) return;
    net.run_for(60s);
    without.run_for(net.now() - without.now());
    const double idle = bytes_over(net, 600s);
    const double idle_without = bytes_over(without, 600s);
    into.figure(idle_row, "x", idle / idle_without, {1.05, 1.05});

    const auto healed = bytes_to_heal(net, entries, idle / 10);
    const auto healed_without = bytes_to_heal(without, 0, idle_without / 10);
    if (!healed || !healed_without) return;
    const auto size = static_cast<double>(wire::encoded_size(net.engine(0).state()));
    into.figure(heal_row, "x", *healed / size, {0.01, 0.01});
    into.plain("presence: bytes to heal 30 s, over a cluster without entries", "x",
               *healed / *healed_without);
    verdict(into, net);
}

/// The members are killed and started in turns. A run puts only ten entries, because each start
/// fetches all that there are.
inline void killed_runs(rows& into) {
    constexpr std::size_t runs = 1000;
    room net = empty_room();
    const std::size_t before = wire::encoded_size(net.engine(0).state());
    for (std::size_t run = 0; run < runs + nodes; ++run) {
        const std::size_t node = run % nodes;
        gossip::config settings = config_of(node, nodes);
        settings.incarnation = run + 2;
        net.restart(node, member(settings, nodes + run));
        if (run < runs) put_some(net.engine(node), 10 * run, 10);
        net.run_for(5s);
    }
    net.run_for(2 * gossip::config().presence_timeout);
    const field& left = net.engine(0).state();
    if (!left.value().empty() || left.context().interval_count() < runs) return;
    into.figure(growth_row, "bytes", static_cast<double>(wire::encoded_size(left) - before) / runs,
                {32, 32});
}

inline void all(rows& into) {
    into.section({idle_row, heal_row, verdict_row}, full_room);
    into.section({growth_row}, killed_runs);
}

} // namespace joinery::bench::gossiping::presence
