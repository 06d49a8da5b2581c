// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../replica/process.hpp"
#include "basics.hpp"
#include "workload.hpp"

#include <gossip/engine.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <fstream>
#include <functional>
#include <iostream>
#include <span>
#include <string>
#include <string_view>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unordered_map>
#include <vector>

// A driver is a process that runs many nodes of one library, with sockets on loopback. Its
// arguments are a scenario, the number of nodes, and a file with a line "KEY VALUE" for each
// update. It waits until the nodes have met, and 3 s more.
// Wherever the meters are to be read, it prints "mark" and waits for a line. Its last line has the
// scenario's own figures. This is the engine's driver; memberlist/ and chitchat/ have the others.
namespace joinery::bench::gossiping::driver {

using replicas::require;

inline constexpr auto step = 5ms;

inline gossip::time_point now() {
    return gossip::time_point(std::chrono::steady_clock::now().time_since_epoch());
}

inline std::int64_t micros() { return std::chrono::system_clock::now().time_since_epoch() / 1us; }

inline void mark() {
    std::cout << "mark" << std::endl;
    std::string answer;
    require(static_cast<bool>(std::getline(std::cin, answer)), "the benchmark has ended");
}

/// An engine with compression, as both peers have it, and a socket, whose port is its address.
/// Sockets end with the process.
class node {
public:
    explicit node(std::size_t index)
        : engine(with_compression(gossip::config{.name = "node-" + std::to_string(index),
                                                 .incarnation = 1,
                                                 .seeds = {std::to_string(first_port)}}),
                 static_cast<std::uint64_t>(micros()) + index) {
        const int room = 4 << 20; // what a host asks for
        ::setsockopt(socket, SOL_SOCKET, SO_RCVBUF, &room, sizeof room);
        const sockaddr_in at = replicas::loopback(static_cast<std::uint16_t>(first_port + index));
        require(::bind(socket, reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0, "no port");
    }

    void put(const key_value& update) {
        const crdt::stamp_t stamp = engine.next_stamp(static_cast<std::uint64_t>(micros() / 1000));
        engine.update([&](dictionary& all, crdt::replica_id self) {
            return all.put(self, stamp, update.key, update.value);
        });
        due = {};
    }
    void receive() {
        sockaddr_in from{};
        socklen_t length = sizeof from;
        for (ssize_t size = 0;
             (size = ::recvfrom(socket, buffer_.data(), buffer_.size(), MSG_DONTWAIT,
                                reinterpret_cast<sockaddr*>(&from), &length)) > 0;)
            engine.receive(std::to_string(ntohs(from.sin_port)),
                           std::span(buffer_).first(static_cast<std::size_t>(size)), now());
        due = {};
    }
    void turn() {
        engine.tick(now());
        while (const auto next = engine.poll_outgoing(buffer_)) {
            const sockaddr_in to =
                replicas::loopback(static_cast<std::uint16_t>(std::stoi(next->to)));
            ::sendto(socket, buffer_.data(), next->size, 0, reinterpret_cast<const sockaddr*>(&to),
                     sizeof to);
        }
        while (engine.poll_event()) {}
        due = engine.next_deadline();
    }

    gossip::engine<dictionary> engine;
    int socket = ::socket(AF_INET, SOCK_DGRAM, 0);
    gossip::time_point due{}; ///< of its next turn

private:
    static constexpr std::size_t first_port = 30'000;

    std::array<std::byte, 1400> buffer_{};
};

/// Runs nodes in one thread. It sleeps in whole milliseconds, as the runtimes of Go and Tokio do.
class event_loop {
public:
    node& add() {
        node& made = nodes.emplace_back(nodes.size());
        epoll_event wanted{EPOLLIN, {&made}};
        require(::epoll_ctl(poller_, EPOLL_CTL_ADD, made.socket, &wanted) == 0, "no epoll");
        return made;
    }

    void run_until(gossip::time_point end) {
        std::array<epoll_event, 64> ready{};
        do {
            const gossip::time_point time = now();
            gossip::time_point wake = end;
            for (node& each : nodes) {
                if (each.due <= time) each.turn();
                wake = std::min(wake, std::max(each.due, time));
            }
            const auto sleep =
                std::max(std::chrono::ceil<std::chrono::milliseconds>(wake - now()), 0ms);
            const int count = ::epoll_wait(poller_, ready.data(), static_cast<int>(ready.size()),
                                           static_cast<int>(sleep.count()));
            for (const epoll_event& each : std::span(ready.data(), count > 0 ? unsigned(count) : 0))
                static_cast<node*>(each.data.ptr)->receive();
        } while (now() < end);
    }
    /// Runs until holds(node) for all. Throws if that takes longer than the limit.
    template <class F>
    void await(gossip::duration limit, F holds) {
        for (const auto end = now() + limit; !std::ranges::all_of(nodes, holds);) {
            require(now() < end, "the engines have taken too long");
            run_until(now() + step);
        }
    }
    void await_keys(gossip::duration limit, std::size_t count) {
        await(limit, [&](const node& each) { return each.engine.state().size() == count; });
    }

    std::deque<node> nodes;

private:
    int poller_ = ::epoll_create1(0);
};

/// The nodes write in turn, one key a step. Marks: before, and when all have all, at most 10 s
/// after the last. Figures: the microseconds that each update took to each other node.
inline void spread(event_loop& loop, const std::vector<key_value>& updates) {
    struct origin {
        const node* writer;
        std::int64_t time;
    };
    std::unordered_map<std::string_view, origin> origins;
    std::vector<std::int64_t> taken;
    std::vector<gossip::watch_handle> watches;
    for (node& each : loop.nodes)
        watches.push_back(each.engine.watch(std::identity(), [&](const auto& change) {
            const origin& from = origins.at(change.key);
            if (from.writer != &each) taken.push_back(micros() - from.time);
        }));
    mark();
    gossip::time_point next = now();
    for (std::size_t number = 0; number < updates.size(); ++number, next += step) {
        loop.run_until(next);
        node& writer = loop.nodes[number % loop.nodes.size()];
        origins[updates[number].key] = {&writer, micros()};
        writer.put(updates[number]);
    }
    const std::size_t deliveries = updates.size() * (loop.nodes.size() - 1);
    loop.await(10s, [&](const node&) { return taken.size() == deliveries; });
    mark();
    for (const std::int64_t each : taken) std::cout << each << ' ';
}

/// The nodes write all keys at once, and then another one joins. Marks: before; 5 s after all have
/// all; when the new one has all; 2 s later. Figures: the items that came for the first time before
/// the join, those that came again, and the bytes of the encoded state.
inline void join(event_loop& loop, const std::vector<key_value>& updates) {
    const std::size_t keys = updates.size();
    mark();
    for (std::size_t number = 0; number < keys; ++number)
        loop.nodes[number % loop.nodes.size()].put(updates[number]);
    loop.await_keys(60s, keys);
    loop.run_until(now() + 5s);
    std::uint64_t first = 0, again = 0;
    for (const node& each : loop.nodes) {
        first += each.engine.statistics().items_received;
        again += each.engine.statistics().items_duplicate;
    }
    mark();
    const node& joiner = loop.add();
    loop.await_keys(60s, keys);
    mark();
    loop.run_until(now() + 2s);
    mark();
    std::cout << first << ' ' << again << ' ' << wire::encode(joiner.engine.state()).size();
}

/// scenario/main.cpp is the engine's driver when it is called with: --drive SCENARIO NODES FILE
inline bool is_called(int argc, char** argv) {
    return argc == 5 && std::string_view(argv[1]) == "--drive";
}

inline int run(char** argv) try {
    std::vector<key_value> updates;
    std::ifstream file(argv[4]);
    for (key_value each; file >> each.key >> each.value;) updates.push_back(each);
    event_loop loop;
    while (loop.nodes.size() < std::stoul(argv[3])) loop.add();
    loop.await(60s,
               [&](const node& each) { return each.engine.live_count() + 1 == loop.nodes.size(); });
    loop.run_until(now() + 3s);
    if (std::string_view(argv[2]) == "join")
        join(loop, updates);
    else
        spread(loop, updates);
    std::cout << std::endl;
    return 0;
} catch (const std::exception& error) {
    std::cerr << "  " << error.what() << '\n';
    return 1;
}

} // namespace joinery::bench::gossiping::driver
