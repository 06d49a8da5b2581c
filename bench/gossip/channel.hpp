// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../rows.hpp"

#include <crdt/or_set.hpp>
#include <extras/detail/runtime/host/host_network.hpp>
#include <gossip/channels.hpp>
#include <gossip/engine.hpp>

#include <asio/ip/tcp.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <ctime>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

// What bytes cost on loopback: over a channel and the host's socket, and over bare sockets. One
// thread is both ends, and all take the bytes from the same megabyte.
namespace joinery::bench::gossiping {

inline constexpr std::size_t megabyte = 1'000'000;

/// An engine with channels behind a host's socket.
class channel_end {
public:
    channel_end(asio::io_context& io, const std::string& seed)
        : network_(io, settings_, log_),
          address(extras::detail::text_of(network_.socket().at())),
          engine({.name = address, .address = address, .incarnation = 1, .seeds = {seed}, .max_messages = 1}, 1),
          channels(network_.socket().at().port()) {}

    void turn() {
        network_.receive(*this);
        engine.tick(extras::detail::steady_now());
        channels.tick(engine, extras::detail::steady_now());
        network_.send(*this);
    }
    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            gossip::time_point now) {
        const gossip::receipt got = engine.receive(from, datagram, now);
        channels.receive(engine, now);
        while (const auto next = channels.poll()) arrived += next->bytes.size();
        return got;
    }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        if (auto next = engine.poll_outgoing(buffer)) return next;
        return channels.poll_outgoing(engine, buffer);
    }

private:
    extras::host_settings settings_{.listen = "127.0.0.1:0", .encrypt = extras::encryption::off};
    extras::detail::host_log log_{nullptr};
    extras::detail::host_network network_;

public:
    std::string address;
    gossip::engine<crdt::or_set<std::string>> engine;
    gossip::channels channels;
    std::size_t arrived = 0;
};

/// Calls step(), which returns the bytes that have arrived, until there are enough.
template <class Step>
double megabytes_a_cpu_second(std::size_t megabytes, Step step) {
    const std::clock_t start = std::clock();
    std::size_t arrived = 0;
    while (arrived < megabytes * megabyte) arrived += step();
    return static_cast<double>(arrived) / megabyte * CLOCKS_PER_SEC /
           static_cast<double>(std::clock() - start);
}

/// Messages of this size, of which the sender keeps so many bytes waiting.
inline double over_channel(std::size_t megabytes, std::size_t size, std::size_t ahead) {
    asio::io_context io;
    const auto to = std::make_unique<channel_end>(io, "");
    const auto from = std::make_unique<channel_end>(io, to->address);
    const auto turn = [&] {
        for (channel_end* each : {from.get(), to.get()}) {
            io.restart();
            io.poll();
            each->turn();
        }
    };
    while (from->engine.live_count() == 0 || to->engine.live_count() == 0) turn();
    const auto body = std::make_shared<const std::vector<std::byte>>(size);
    const crdt::replica_id peer = to->engine.self();
    return megabytes_a_cpu_second(megabytes, [&] {
        while (from->channels.waiting(peer) < ahead)
            size < megabyte ? from->channels.send(peer, *body)
                            : from->channels.send(peer, {}, body);
        turn();
        return std::exchange(to->arrived, 0);
    });
}

/// Datagrams of 1,400 bytes with a system call each, and nothing else.
inline double over_udp(std::size_t megabytes) {
    asio::io_context io;
    const asio::ip::udp::endpoint any(asio::ip::address_v4::loopback(), 0);
    asio::ip::udp::socket from(io, any), to(io, any);
    const auto address = to.local_endpoint();
    std::vector<std::byte> sent(megabyte), came(megabyte);
    return megabytes_a_cpu_second(megabytes, [&] {
        constexpr std::size_t size = 1400, burst = 32;
        for (std::size_t at = 0; at < burst * size; at += size)
            from.send_to(asio::buffer(sent.data() + at, size), address);
        for (std::size_t at = 0; at < burst * size; at += size)
            to.receive(asio::buffer(came.data() + at, size));
        return burst * size;
    });
}

inline double over_tcp(std::size_t megabytes) {
    asio::io_context io;
    asio::ip::tcp::acceptor listener(io, {asio::ip::address_v4::loopback(), 0});
    asio::ip::tcp::socket from(io);
    from.connect(listener.local_endpoint());
    asio::ip::tcp::socket to = listener.accept();
    from.non_blocking(true);
    std::vector<std::byte> sent(megabyte), came(megabyte);
    return megabytes_a_cpu_second(megabytes, [&] {
        asio::error_code full;
        from.write_some(asio::buffer(sent), full);
        return to.read_some(asio::buffer(came));
    });
}

inline const std::string channel_row = "throughput of a channel on loopback, over bare UDP";

inline void channel_cost(rows& into) {
    std::vector<double> bulk, small, udp, tcp;
    for (int left = long_round_count; left > 0; --left) {
        bulk.push_back(over_channel(400, megabyte, 8 * megabyte));
        udp.push_back(over_udp(100));
        small.push_back(over_channel(50, 100, 64'000));
        tcp.push_back(over_tcp(1000));
    }
    const auto rate = [&](const std::string& name, const std::vector<double>& rounds) {
        into.plain(name, "MB/CPU s", median(rounds), better::more);
    };
    rate("throughput of a channel, messages of 1 MB", bulk);
    rate("throughput of a channel, messages of 100 bytes", small);
    rate("throughput of bare UDP", udp);
    rate("throughput of bare TCP", tcp);
    const std::vector<double> ratios = over(bulk, udp);
    into.figure(channel_row, "x", median(ratios), {1, 2}, better::more, bench::spread(ratios));
}

} // namespace joinery::bench::gossiping
