// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "clusters.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace joinery::bench::gossiping {

struct marks {
    std::uint32_t loss;
    aim rounds;
};

inline void update(network& net, std::size_t node, const std::string& text) {
    net.engine(node).update([&](state& set, crdt::replica_id self) { return set.add(self, text); });
}

inline std::string text_of(std::size_t number) {
    return std::string(payload_bytes, 'x') + std::to_string(number);
}

inline std::vector<std::size_t> everybody(const network& net) {
    std::vector<std::size_t> all(net.size());
    for (std::size_t node = 0; node < all.size(); ++node) all[node] = node;
    return all;
}

/// Runs until all have the text: seconds.
inline double spread(network& net, const std::string& text) {
    const auto start = net.now();
    auto left = everybody(net);
    net.run_until(
        [&] {
            std::erase_if(left, [&](std::size_t node) {
                return std::as_const(net).engine(node).state().contains(text);
            });
            return left.empty();
        },
        120s, 10ms);
    return seconds(net.now() - start);
}

/// Updates of random nodes, one at a time: rounds until all have each.
inline std::vector<double> rounds_of(network& net, std::size_t updates, std::size_t first = 0) {
    gossip::random random(7 + first);
    std::vector<double> rounds;
    for (std::size_t each = first; each < first + updates; ++each) {
        net.run_for(round * static_cast<int>(random.below(20)) / 20);
        update(net, random.below(net.size()), text_of(each));
        rounds.push_back(spread(net, text_of(each)) / seconds(round));
        net.run_for(2s);
    }
    return rounds;
}

/// Enough updates for a p99: rounds until all have each. One begins about every half second,
/// whether or not the last has arrived, since a large cluster is slow to simulate.
inline std::vector<double> rounds_of_many(network& net, std::size_t first = 0) {
    struct update_under_way {
        std::string text;
        gossip::time_point start;
        std::size_t reached = 0; ///< all nodes below have it
    };
    gossip::random random(7 + first);
    std::vector<update_under_way> open;
    std::vector<double> rounds;
    const auto has_ended = [&](update_under_way& each) {
        while (each.reached < net.size() &&
               std::as_const(net).engine(each.reached).state().contains(each.text))
            ++each.reached;
        if (each.reached < net.size() && net.now() < each.start + 120s) return false;
        rounds.push_back(seconds(net.now() - each.start) / seconds(round));
        return true;
    };
    const auto all_have_ended = [&] {
        for (auto each = open.begin(); each != open.end();)
            each = has_ended(*each) ? open.erase(each) : each + 1;
        return open.empty();
    };
    for (std::size_t number = first; number < first + samples_for_p99; ++number) {
        open.push_back({text_of(number), net.now()});
        update(net, random.below(net.size()), open.back().text);
        const auto next = net.now() + 2 * round + round * static_cast<int>(random.below(20)) / 20;
        net.run_until(all_have_ended, next - net.now(), 10ms);
        net.run_for(next - net.now());
    }
    net.run_until(all_have_ended, 120s, 10ms);
    return rounds;
}

/// Rounds until all have an update, and copies of the payload.
inline void one_writer(rows& into, network net, std::size_t updates, const marks& to) {
    net.set_faults(with_loss(to.loss));
    const auto before = watched::all.copies;
    into.figure(of("rounds to all, mean", net.size(), to.loss), "rounds",
                mean(rounds_of(net, updates)), to.rounds);
    const double floor = 1 / (1 - to.loss / 100.0);
    const double wanted = static_cast<double>((net.size() - 1) * updates) * floor;
    into.figure(of("payload copies over the floor, one writer", net.size(), to.loss), "",
                static_cast<double>(watched::all.copies - before) / wanted, {1.1, 1.02});
    if (const std::string name = of("rounds to all, p99", net.size(), to.loss); into.wanted(name))
        into.figure(name, "rounds", p99(rounds_of_many(net, updates)),
                    {to.rounds.bar * 1.5, to.rounds.goal * 1.5});
}

/// Every node makes an update at the same time.
inline void all_writers(rows& into, network net, std::uint32_t loss) {
    net.set_faults(with_loss(loss));
    const std::size_t nodes = net.size();
    const auto before = watched::all.copies;
    for (std::size_t node = 0; node < nodes; ++node) update(net, node, text_of(node));
    net.run_until(
        [&] {
            for (std::size_t node = 0; node < nodes; ++node)
                if (std::as_const(net).engine(node).state().size() < nodes) return false;
            return true;
        },
        120s, 100ms);
    net.run_for(5s);
    const double floor = 1 / (1 - loss / 100.0);
    into.figure(of("payload copies over the floor, all writers", nodes, loss), "",
                static_cast<double>(watched::all.copies - before) /
                    (static_cast<double>(nodes * (nodes - 1)) * floor),
                {1.1, 1.02});
}

/// Half of all datagrams are lost: what has not reached everybody after ten minutes.
inline void delivery(rows& into, network net) {
    net.set_faults(with_loss(50));
    gossip::random random(9);
    constexpr std::size_t updates = 200;
    for (std::size_t each = 0; each < updates; ++each) {
        update(net, random.below(net.size()), text_of(each));
        net.run_for(round / 2);
    }
    const auto missing = [&] {
        std::size_t sum = 0;
        for (std::size_t node = 0; node < net.size(); ++node)
            sum += updates - std::as_const(net).engine(node).state().size();
        return sum;
    };
    net.run_until([&] { return missing() == 0; }, 600s, 1s);
    into.figure("updates never delivered, loss 50 %", "", static_cast<double>(missing()), {0, 0});
}

inline void traffic(rows& into, network net) {
    const double idle = bytes_over(net, 60s) / 60;
    const std::string size = ", N=" + std::to_string(net.size());
    into.figure("idle bytes per node and second" + size, "B", idle, {450, 300});
    update(net, 5, std::string(payload_bytes, 'y'));
    into.figure("bytes per node for one 100-byte update, alone" + size, "B",
                bytes_over(net, 30s) - 30 * idle, {400, 320});
    for (std::size_t each = 0; each < 50; ++each)
        update(net, each * 7 % net.size(), std::string(98, 'z') + std::to_string(10 + each));
    into.figure("bytes per node for one 100-byte update, batched" + size, "B",
                (bytes_over(net, 30s) - 30 * idle) / 50, {260, 225});
    into.figure("largest packet" + size, "B", static_cast<double>(net.largest_datagram()),
                {1400, 1400});
}

} // namespace joinery::bench::gossiping
