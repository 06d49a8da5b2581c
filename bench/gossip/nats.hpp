// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "clusters.hpp"

#include <crdt/or_set.hpp>
#include <gossip/engine.hpp>

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <nats/nats.h>
#include <netinet/in.h>
#include <optional>
#include <span>
#include <string>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

// What an update costs two processes that replicate, and what the same bytes cost on their way
// through a broker that only passes them on. Both use sockets on loopback.
namespace joinery::bench::gossiping {

/// CPU time of a process, with all its threads, in nanoseconds.
inline double cpu_ns(pid_t process) {
    clockid_t clock{};
    timespec at{};
    if (::clock_getcpuclockid(process, &clock) != 0 || ::clock_gettime(clock, &at) != 0) return 0;
    return static_cast<double>(at.tv_sec) * 1e9 + static_cast<double>(at.tv_nsec);
}

/// An engine with a UDP socket of its own.
class on_udp {
public:
    using state = crdt::or_set<std::string>;

    on_udp() : socket_(::socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0)) {
        sockaddr_in at{};
        at.sin_family = AF_INET;
        at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        socklen_t size = sizeof at;
        const int buffer = 4 << 20;
        ::setsockopt(socket_, SOL_SOCKET, SO_RCVBUF, &buffer, sizeof buffer);
        if (::bind(socket_, reinterpret_cast<const sockaddr*>(&at), size) != 0) std::abort();
        ::getsockname(socket_, reinterpret_cast<sockaddr*>(&at), &size);
        port = ntohs(at.sin_port);
    }
    on_udp(const on_udp&) = delete;
    on_udp& operator=(const on_udp&) = delete;
    ~on_udp() { ::close(socket_); }

    void begin(std::uint16_t seed) {
        gossip::config settings{.incarnation = 1};
        settings.name = settings.address = std::to_string(port);
        settings.seeds = {std::to_string(seed)};
        engine.emplace(settings, port);
    }
    /// Takes in and sends what there is; false if there was nothing.
    bool turn(gossip::time_point now) {
        bool busy = false;
        for (ssize_t size = 0; (size = ::recv(socket_, buffer_.data(), buffer_.size(), 0)) > 0;) {
            engine->receive(peer_, std::span(buffer_).first(static_cast<std::size_t>(size)), now);
            busy = true;
        }
        if (engine->next_deadline() <= now) engine->tick(now);
        while (const auto next = engine->poll_outgoing(buffer_)) {
            send(next->to, next->size);
            busy = true;
        }
        return busy;
    }

    std::optional<gossip::engine<state>> engine;
    std::uint16_t port = 0;

private:
    void send(const std::string& to, std::size_t size) {
        peer_ = to; // there are two
        sockaddr_in at{};
        at.sin_family = AF_INET;
        at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        at.sin_port = htons(static_cast<std::uint16_t>(std::stoi(to)));
        ::sendto(socket_, buffer_.data(), size, 0, reinterpret_cast<const sockaddr*>(&at),
                 sizeof at);
    }

    int socket_;
    std::string peer_;
    std::array<std::byte, 1400> buffer_{};
};

inline std::string element(std::size_t number) {
    std::string text = std::to_string(number);
    return text + std::string(payload_bytes - text.size(), 'x');
}

/// CPU of an update at both ends, `burst` at a time; 0 if one does not arrive. The time of the
/// engines goes on by itself, so that nobody waits for the clock.
inline double update_ns(std::size_t updates, std::size_t burst) {
    on_udp a, b;
    a.begin(b.port);
    b.begin(a.port);
    gossip::time_point now = gossip::time_point{} + 1h;
    const auto turns = [&](std::size_t most, auto done) {
        for (; most > 0 && !done(); --most) {
            const bool first = a.turn(now), second = b.turn(now);
            if (!first && !second)
                now = std::max(now + 1us,
                               std::min(a.engine->next_deadline(), b.engine->next_deadline()));
        }
        return done();
    };
    turns(2'000, [] { return false; });
    const double start = cpu_ns(::getpid());
    for (std::size_t made = 0; made < updates;) {
        for (std::size_t each = 0; each < burst; ++each, ++made)
            a.engine->update([&](on_udp::state& set, crdt::replica_id self) {
                return set.add(self, element(made));
            });
        if (!turns(2'000, [&] { return b.engine->state().size() == made; })) return 0;
    }
    return (cpu_ns(::getpid()) - start) / static_cast<double>(updates);
}

/// A nats-server on a free port of loopback; it ends with this object.
class broker {
public:
    explicit broker(const std::string& program)
        : folder_(std::filesystem::temp_directory_path() /
                  ("joinery_bench_" + std::to_string(::getpid()))) {
        std::filesystem::create_directories(folder_);
        std::vector<std::string> words{program,  "--addr", "127.0.0.1",
                                       "--port", "-1",     "--ports_file_dir",
                                       folder_,  "--log",  folder_ / "log"};
        std::vector<char*> command;
        for (std::string& each : words) command.push_back(each.data());
        command.push_back(nullptr);
        process = ::fork();
        if (process == 0) {
            ::prctl(PR_SET_PDEATHSIG, SIGKILL);
            ::execv(command[0], command.data());
            ::_exit(127);
        }
        const auto ports = folder_ / ("nats-server_" + std::to_string(process) + ".ports");
        for (int tries = 0; tries < 500 && url.empty(); ++tries) {
            std::this_thread::sleep_for(20ms);
            std::string text;
            std::getline(std::ifstream(ports), text, '\0');
            const auto begin = text.find("nats://");
            if (begin != text.npos) url = text.substr(begin, text.find('"', begin) - begin);
        }
    }
    broker(const broker&) = delete;
    broker& operator=(const broker&) = delete;
    ~broker() {
        ::kill(process, SIGKILL);
        ::waitpid(process, nullptr, 0);
        std::filesystem::remove_all(folder_);
    }

    pid_t process = -1;
    std::string url;

private:
    std::filesystem::path folder_;
};

/// CPU of passing such deltas on: the client's at both ends and the broker's.
inline double passing_ns(const broker& server, std::size_t updates, std::size_t burst) {
    natsConnection* connection = nullptr;
    natsSubscription* subscription = nullptr;
    if (natsConnection_ConnectTo(&connection, server.url.c_str()) != NATS_OK) return 0;
    natsConnection_SubscribeSync(&subscription, connection, "updates");
    natsSubscription_SetPendingLimits(subscription, -1, -1);
    std::vector<std::vector<std::byte>> deltas;
    on_udp::state set;
    for (std::size_t each = 0; each < updates; ++each)
        deltas.push_back(wire::encode(set.add(crdt::replica_id{1}, element(each))));
    const double start = cpu_ns(::getpid()) + cpu_ns(server.process);
    std::size_t came = 0;
    for (std::size_t made = 0; made < updates;) {
        for (std::size_t each = 0; each < burst; ++each, ++made)
            natsConnection_Publish(connection, "updates", deltas[made].data(),
                                   static_cast<int>(deltas[made].size()));
        natsConnection_Flush(connection);
        natsMsg* message = nullptr;
        for (; came < made; ++came) {
            if (natsSubscription_NextMsg(&message, subscription, 10'000) != NATS_OK) break;
            natsMsg_Destroy(message);
        }
        if (came != made) break;
    }
    const double took = cpu_ns(::getpid()) + cpu_ns(server.process) - start;
    natsSubscription_Destroy(subscription);
    natsConnection_Destroy(connection);
    return came == updates ? took / static_cast<double>(updates) : 0;
}

inline void beside_nats(rows& into, const std::string& program) {
    const broker server(program);
    const auto compare = [&](std::size_t updates, std::size_t burst) {
        std::vector<double> ratios;
        for (int each = 0; each < 5; ++each) {
            const double ours = update_ns(updates, burst);
            const double theirs = passing_ns(server, updates, burst);
            std::printf("  %zu at a time: update %.0f ns, passing %.0f ns\n", burst, ours, theirs);
            ratios.push_back(theirs == 0 ? 0 : ours / theirs);
        }
        std::sort(ratios.begin(), ratios.end());
        return ratios[2];
    };
    if (const double one = compare(5'000, 1); one > 0)
        into.figure("CPU of a 100-byte update, both ends, over passing it by NATS", "", one,
                    {2, 2});
    into.plain("the same, 100 updates at a time", "", compare(50'000, 100));
}

} // namespace joinery::bench::gossiping
