// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../tests/gossip/support/puppet.hpp"
#include "../anchors.hpp"
#include "../memory.hpp"
#include "clusters.hpp"

#include <crdt/g_counter.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <unistd.h>

namespace joinery::bench::gossiping {

using gossip_test::puppet;

/// The two become members for each other.
template <class Engine>
void befriend(Engine& at, const std::string& address, puppet& with, gossip::time_point now) {
    for (int each = 0; each < 2; ++each) {
        with.meet(at, address, now);
        at.tick(now); // asks whether the other is there
    }
    with.meet(at, address, now);
}

inline puppet puppet_called(const std::string& name) {
    gossip::config settings;
    settings.name = settings.address = name;
    return puppet(settings);
}

/// What one member hears from another that pings it each second.
class pinged {
public:
    explicit pinged(std::size_t count) : start_(member("a")) {
        gossip::membership other = member("b");
        gossip::time_point now{1h};
        for (int each = 0; each < 40; ++each) {
            start_.tick(now += 250ms);
            other.tick(now);
            for (int turn = 0; turn < 4; ++turn) {
                talk(other, start_, now, nullptr);
                talk(start_, other, now, nullptr);
            }
        }
        // A copy that gets the same datagrams at the same times gives the same answers.
        gossip::membership live = start_;
        while (heard_.size() < count) {
            other.tick(now += 1s);
            talk(other, live, now, &heard_);
            talk(live, other, now, nullptr);
        }
    }

    /// Nanoseconds for all of it; 0 if some of it gets no answer.
    double replay() const {
        gossip::membership at = start_;
        std::vector<std::byte> buffer(1400);
        std::size_t answers = 0;
        const double start = thread_ns();
        for (const auto& [now, datagram] : heard_) {
            at.receive("b", datagram, now);
            while (at.poll_outgoing(std::span(buffer))) ++answers;
        }
        const double took = thread_ns() - start;
        return answers == heard_.size() ? took : 0;
    }
    std::size_t size() const { return heard_.size(); }

private:
    using datagrams = std::vector<std::pair<gossip::time_point, std::vector<std::byte>>>;

    static gossip::membership member(const std::string& name) {
        gossip::membership_config settings;
        settings.name = settings.address = name;
        settings.seeds = {"a", "b"};
        return {settings, name.front() == 'a' ? 1U : 2U};
    }
    static void talk(gossip::membership& from, gossip::membership& to, gossip::time_point now,
                     datagrams* kept) {
        std::vector<std::byte> buffer(1400);
        while (const auto next = from.poll_outgoing(std::span(buffer))) {
            const auto datagram = std::span(buffer).first(next->size);
            to.receive({}, datagram, now);
            if (kept != nullptr) kept->push_back({now, {datagram.begin(), datagram.end()}});
        }
    }

    gossip::membership start_;
    datagrams heard_;
};

inline void ping_cost(rows& into) {
    const pinged one(20'000);
    if (one.replay() == 0) return;
    group g;
    auto& ours =
        g.once("ping and ack", static_cast<double>(one.size()), [&] { return one.replay(); });
    auto& anchor = hash_anchor(g);
    g.run();
    into.scaled("ns per ping", ours, anchor, reference::hash_32_bytes, {1500, 500});
}

/// Datagrams with an item each of 50 origins.
inline std::vector<std::vector<std::byte>> packets_of_50(puppet& from, std::size_t count) {
    std::vector<std::vector<std::byte>> all;
    std::vector<crdt::g_counter> counters(50);
    for (std::size_t each = 1; each <= count; ++each) {
        gossip::detail::items_message message;
        std::vector<std::vector<std::byte>> deltas;
        for (std::size_t origin = 0; origin < 50; ++origin) {
            const crdt::replica_id id{wire::mix(origin, 1)};
            deltas.push_back(wire::encode_nested(counters[origin].increment(id)));
        }
        for (std::size_t origin = 0; origin < 50; ++origin)
            message.items.push_back(
                {{crdt::replica_id{wire::mix(origin, 1)}, each}, deltas[origin]});
        all.push_back(from.seal_message(message));
    }
    return all;
}

inline void packet_cost(rows& into) {
    const gossip::config settings = config_of(0, 10);
    using counting = gossip::engine<crdt::g_counter>;
    auto at = std::make_shared<counting>(settings, 1);
    puppet from = puppet_called("n1");
    const gossip::time_point start{1h};
    befriend(*at, settings.address, from, start);
    const auto packets =
        std::make_shared<std::vector<std::vector<std::byte>>>(packets_of_50(from, 30'000));
    group g;
    const auto buffer = std::make_shared<std::vector<std::byte>>(1400);
    const auto next = std::make_shared<std::size_t>(0); // loops are copied, packets come once
    auto& ours = g.loop("packet of 50", 1, [=] {
        const auto now = start + std::chrono::milliseconds(*next);
        benchmark::DoNotOptimize(
            at->receive("n1", (*packets)[std::min((*next)++, packets->size() - 1)], now));
        while (auto sent = at->poll_outgoing(std::span(*buffer))) benchmark::DoNotOptimize(sent);
    });
    auto& anchor = hash_anchor(g);
    g.run();
    const auto taken = at->statistics().items_received;
    const bool fits = packets->front().size() <= 1400 && taken > 0 && taken < 30'000 * 50;
    if (fits)
        into.scaled("ns per packet of 50 updates", ours, anchor, reference::hash_32_bytes,
                    {30'000, 10'000});
}

/// Resident bytes of what make() returns once it has so many members; 0 if they do not become that.
template <class Make>
double resident_with(std::size_t count, Make make) {
    return static_cast<double>(resident_bytes([&] {
        auto at = make();
        for (std::size_t each = 0; each < count; ++each) {
            puppet other = puppet_called(name_of(100'000 + each));
            befriend(*at, "n0", other, gossip::time_point{1h});
            while (at->poll_event()) {}
        }
        if (at->live_count() != count) _exit(1);
        return at;
    }));
}

/// What 10,000 members add to ten: the code that runs takes memory too.
inline void memory_cost(rows& into) {
    constexpr std::size_t peers = 10'000;
    const auto added = [&](auto make) {
        return (resident_with(peers + 10, make) - resident_with(10, make)) / peers;
    };
    const gossip::config settings = config_of(0, peers);
    const double alone = added(
        [&] { return std::make_unique<gossip::membership>(gossip::membership_of(settings), 1); });
    const double whole =
        added([&] { return std::make_unique<gossip::engine<state>>(settings, 1); });
    if (alone > 0) into.figure("bytes per peer beside metadata", "B", alone, {160, 96});
    if (whole > 0)
        into.figure("bytes per peer beside metadata, whole engine", "B", whole, {320, 192});
}

/// Of engines of a cluster at rest and of one that spreads updates.
inline void allocations(rows& into, network net) {
    net.run_for(60s); // a copy has no memory to spare yet
    const auto before = watched::all;
    net.run_for(60s);
    into.figure("allocations per message after warm-up", "",
                static_cast<double>(watched::all.allocations - before.allocations) /
                    static_cast<double>(watched::all.received - before.received),
                {2, 0});
}

/// Of a cluster at rest, on the reference machine.
inline void simulation(rows& into, network net) {
    group g;
    const auto& anchor = hash_anchor(g);
    g.run();
    const double start = thread_ns();
    net.run_for(round * 100);
    const double took = (thread_ns() - start) / 1e9 * 10 * 1000 / static_cast<double>(net.size());
    into.figure("seconds for N=1000 x 1000 rounds", "s",
                took * reference::hash_32_bytes / anchor.ns(), {20, 10});
}

} // namespace joinery::bench::gossiping
