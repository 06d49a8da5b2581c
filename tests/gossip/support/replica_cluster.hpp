// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "replica_store.hpp"

#include <gossip/replica.hpp>
#include <testing/network.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <vector>

namespace gossip_test {

// Replicas n0, n1, ... whose disks sync at each step.
template <class Replica>
struct replica_cluster {
    using ms = std::chrono::milliseconds;

    std::size_t expect = 0;
    std::vector<std::string> seeds = {"n0", "n1", "n2"};
    ms step{10};
    bool gives_entropy = true;
    std::function<void()> each_step = [] {};
    std::function<void(joinery::gossip::config&)> configure = [](auto&) {};
    std::deque<simulated_store> disks;
    joinery::testing::network<Replica> net;
    joinery::gossip::random chance;

    explicit replica_cluster(std::uint64_t seed = 1) : net(seed), chance(seed) {}

    Replica& operator[](std::size_t i) { return net.engine(i); }
    Replica start(std::size_t i) {
        joinery::gossip::identity who;
        who.name = who.address = "n" + std::to_string(i);
        who.seeds = seeds;
        who.expect = expect;
        if (gives_entropy)
            for (auto& each : who.entropy) each = static_cast<std::byte>(chance.next());
        who.stored = disks[i].records();
        auto settings = joinery::gossip::config_of(who);
        configure(settings);
        return Replica(who, settings);
    }
    void add(std::size_t count) {
        for (; count > 0; --count) {
            disks.emplace_back();
            net.add("n" + std::to_string(disks.size() - 1), start(disks.size() - 1));
        }
    }
    void restart(std::size_t i) {
        disks[i].crash(chance);
        net.restart(i, start(i));
    }
    void restart_empty(std::size_t i) {
        disks[i] = {};
        net.restart(i, start(i));
    }
    template <class Holds>
    bool run_until(Holds holds, ms longest) {
        for (; longest > ms(0) && !holds(); longest -= step) {
            each_step();
            for (std::size_t i = 0; i < disks.size(); ++i) {
                disks[i].clock_ns += 10'000'000;
                if (net.running(i)) disks[i].sync(net.engine(i), chance);
            }
            net.run_for(step);
        }
        return holds();
    }
    void run(ms length) {
        run_until([] { return false; }, length);
    }
    // How many events of this kind a replica has; it forgets all of its events.
    int told(std::size_t i, joinery::gossip::event_kind what) {
        int count = 0;
        while (auto event = net.engine(i).poll_event()) count += event->kind == what ? 1 : 0;
        return count;
    }
};

} // namespace gossip_test
