// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "replica_store.hpp"

#include <gossip/replica.hpp>
#include <testing/network.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace gossip_test {

// Replicas that are replaced, as the pods of a Deployment. A copy continues by itself.
// Load has the type `replica`, write(replica&), and note_crash(const replica&).
template <class Load>
struct deployment {
    using ms = std::chrono::milliseconds;
    using replica = typename Load::replica;
    using nodes = std::vector<std::size_t>;

    Load load;
    joinery::testing::network<replica> net;
    joinery::gossip::random chance;
    std::vector<simulated_store> disks;
    nodes serving; // they take the load; the oldest first

    bool hands_on = true;        // for the next starts
    bool has_new_names = false;  // otherwise the name is the address, which is reused
    bool has_short_relay = true; // otherwise new members fetch deltas of thousands of earlier ones
    bool is_loaded = false;
    std::uint64_t crash_percent = 0; // of the members that scale_to ends
    ms step{20};
    std::size_t starts = 0;

    explicit deployment(std::uint64_t seed) : net(seed), chance(seed) {}

    replica& operator[](std::size_t i) { return net.engine(i); }
    joinery::gossip::id_statistics ids(std::size_t i) const {
        return net.engine(i)
            .statistics()
            .replica.value_or(joinery::gossip::replica_statistics{})
            .ids;
    }
    std::size_t most_processes() const { return net.size(); }
    void write(std::size_t i) { load.write(net.engine(i)); }

    void start_at(std::size_t i) {
        joinery::gossip::identity who;
        who.address = "n" + std::to_string(i);
        who.name = has_new_names ? "pod" + std::to_string(starts) : who.address;
        for (const std::size_t each : serving) who.seeds = {"n" + std::to_string(each)};
        for (auto& each : who.entropy) each = static_cast<std::byte>(chance.next());
        who.started_ms = 1'700'000'000'000 + ++starts;
        who.stored = disks[i].records();
        who.hand_on_ids = hands_on;
        auto settings = joinery::gossip::config_of(who);
        if (has_short_relay) {
            settings.max_peers = 24;
            settings.relay_bytes = 2048;
        }
        if (i == net.size())
            net.add(who.address, replica(who, settings));
        else
            net.restart(i, replica(who, settings));
    }
    // On an empty disk, at the first free address.
    std::size_t start() {
        std::size_t i = 0;
        while (i < net.size() && net.running(i)) ++i;
        disks.resize((std::max)(disks.size(), i + 1));
        disks[i] = {};
        start_at(i);
        return i;
    }
    void serve(std::size_t i) {
        await([&] { return net.engine(i).caught_up(); }, "a member does not catch up");
        serving.push_back(i);
        write(i);
    }
    void quiesce(std::size_t i) {
        std::erase(serving, i);
        net.engine(i).quiesce();
    }
    // Each ends as soon as it is quiet.
    void stop(nodes leaving) {
        for (const std::size_t i : leaving) quiesce(i);
        const auto ends = [&](std::size_t i) {
            if (!net.engine(i).is_quiet()) return false;
            net.engine(i).leave();
            disks[i].sync(net.engine(i), chance);
            disks[i].clock_ns += 10'000'000; // a copy of the last log is younger
            net.stop(i);
            return true;
        };
        await(
            [&] {
                std::erase_if(leaving, ends);
                return leaving.empty();
            },
            "a member does not become quiet");
    }
    void kill(std::size_t i) {
        std::erase(serving, i);
        load.note_crash(net.engine(i));
        net.stop(i);
        disks[i].crash(chance);
    }

    // The oldest members end. Half of those that crash start once more on their disks.
    void scale_to(std::size_t size) {
        if (serving.empty()) serve(start());
        nodes added, leaving;
        while (serving.size() + added.size() < size) added.push_back(start());
        for (const std::size_t i : added) serve(i);
        for (const std::size_t i :
             nodes(serving.begin(), serving.end() - static_cast<std::ptrdiff_t>(size))) {
            if (chance.chance(crash_percent, 100)) {
                kill(i);
                if (chance.chance(1, 2)) continue;
                start_at(i);
                serve(i);
            }
            leaving.push_back(i);
        }
        stop(leaving);
    }
    // New members start before as many old ones end.
    void replace(std::size_t count, std::size_t at_once) {
        const std::size_t size = serving.size();
        for (std::size_t done = 0; done < count; done += at_once) {
            scale_to(size + (std::min)(at_once, count - done));
            scale_to(size);
        }
    }

    void run(ms length) {
        for (; length > ms(0); length -= step) {
            if (is_loaded && chance.chance(1, 4)) write(serving[chance.below(serving.size())]);
            std::set<joinery::crdt::replica_id> writers;
            for (std::size_t i = 0; i < disks.size(); ++i) {
                disks[i].clock_ns += 10'000'000;
                if (!net.running(i)) continue;
                disks[i].sync(net.engine(i), chance);
                if (!writers.insert(net.engine(i).self()).second)
                    throw std::logic_error("two processes write under one id");
            }
            net.run_for(step);
        }
    }
    template <class Holds>
    void await(Holds holds, const char* failure) {
        for (const auto end = net.now() + std::chrono::minutes(2); !holds(); run(step))
            if (net.now() > end) throw std::logic_error(failure);
    }
    // Ends the load and the faults, and waits for equal bytes.
    void settle() {
        is_loaded = false;
        net.heal();
        net.set_faults({});
        const auto agrees = [&](std::size_t i) {
            const replica &one = net.engine(i), &first = net.engine(serving.front());
            return one.root() == first.root() && one.snapshot() == first.snapshot();
        };
        await([&] { return std::ranges::all_of(serving, agrees); }, "the members do not converge");
    }
};

} // namespace gossip_test
