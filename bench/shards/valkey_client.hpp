// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../measure.hpp"
#include "redis_cluster.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdexcept>
#include <string>
#include <unordered_set>
#include <vector>

namespace joinery::bench::sharded {

/// Sends each write as SADD to its primary, and ends each pipeline with WAITAOF 1 1, which
/// valkey-benchmark cannot do.
class valkey_client {
public:
    valkey_client(redis_cluster& servers, workload load) : cluster_(servers), load_(load) {
        for (unsigned byte = 0; byte < 256; ++byte) {
            unsigned crc = byte << 8U;
            for (int bit = 0; bit < 8; ++bit)
                crc = crc << 1U ^ ((crc & 0x8000U) != 0 ? 0x1021U : 0);
            crc_table_[byte] = crc;
        }
        for (std::size_t primary = 0; primary < 3; ++primary)
            idle_.emplace_back(primary, servers.port(primary)).lines.send("CLIENT REPLY OFF\r\n");
    }

    struct times {
        double wall_ns;
        double cpu_ns; ///< of the servers and this client
    };
    /// Makes the next writes, 768 at once.
    times write(std::uint64_t count, std::size_t depth) {
        std::deque<connection> all;
        std::vector<pollfd> watched;
        while (all.size() < 768 / depth) {
            const std::size_t primary = all.size() % 3;
            const int socket = all.emplace_back(primary, cluster_.port(primary)).lines.handle();
            watched.push_back({socket, POLLIN, 0});
        }
        const double before = cluster_.servers.cpu_ns() + thread_ns();
        route(count, depth);
        const std::uint64_t began = replicas::ns_of(); // the servers were idle until now
        std::size_t busy = 0;
        for (connection& each : all) busy += send(each) ? 1U : 0U;
        while (busy != 0) {
            for (int left = 30'000; ::poll(watched.data(), watched.size(), 2) <= 0; --left) {
                replicas::require(left > 0, "Valkey does not answer");
                request_acks();
            }
            for (std::size_t at = 0; at < all.size(); ++at)
                if (watched[at].revents != 0 && receive(all[at]) && !send(all[at])) --busy;
        }
        const auto elapsed = static_cast<double>(replicas::ns_of() - began);
        const double used = cluster_.servers.cpu_ns() + thread_ns() - before;
        cluster_.catch_up();
        return {elapsed, used};
    }
    /// Each distinct item of each cart was added on three servers.
    void check() {
        std::unordered_set<std::string> distinct;
        for (std::uint64_t each = 0; each < writes_; ++each)
            distinct.insert(load_.cart_of(each) + load_.item_of(each));
        replicas::await("three copies in Valkey", [&] {
            return static_cast<std::size_t>(cluster_.changes()) == 3 * distinct.size();
        });
    }

private:
    struct pipeline {
        std::string text;
        std::size_t writes = 0;
    };
    struct connection {
        connection(std::size_t to, std::uint16_t port) : primary(to) {
            const sockaddr_in address = replicas::loopback(port);
            const auto* plain = reinterpret_cast<const sockaddr*>(&address);
            replicas::require(::connect(lines.handle(), plain, sizeof address) == 0,
                              "Valkey refuses a connection");
            const int on = 1;
            ::setsockopt(lines.handle(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        }

        std::size_t primary;
        replicas::line_socket lines{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
        std::string replies;
        std::size_t expected = 0; ///< bytes
    };

    std::size_t primary_of(const std::string& key) const {
        unsigned crc = 0;
        for (const char each : key)
            crc = crc << 8U ^ crc_table_[(crc >> 8U ^ static_cast<unsigned char>(each)) & 0xffU];
        return (crc % 16'384 * 3 + 1) / 16'384;
    }
    void route(std::uint64_t count, std::size_t depth) {
        for (; count > 0; --count, ++writes_) {
            const std::string key = load_.cart_of(writes_);
            auto& queue = queues_[primary_of(key)];
            if (queue.empty() || queue.back().writes == depth)
                queue.emplace_back().text.reserve(64 * depth);
            queue.back().text.append("*3\r\n$4\r\nSADD\r\n$17\r\n").append(key);
            queue.back().text.append("\r\n$12\r\n").append(load_.item_of(writes_)).append("\r\n");
            ++queue.back().writes;
        }
    }
    /// Once all connections are waiting, replicas report their syncs only once a second. Another
    /// WAIT makes the primary ask them, so that Valkey is not charged for idle seconds.
    void request_acks() const {
        for (const connection& each : idle_) each.lines.send("WAIT 3 1\r\n");
    }
    /// False if nothing is left for its primary.
    bool send(connection& on) {
        auto& queue = queues_[on.primary];
        if (queue.empty()) return false;
        on.lines.send(queue.front().text.append("WAITAOF 1 1 0\r\n"));
        on.replies.clear();
        on.expected = 4 * (queue.front().writes + 3); // each line is like ":1\r\n"
        queue.pop_front();
        return true;
    }
    /// True once the pipeline is on two disks.
    bool receive(connection& on) {
        const auto size = ::recv(on.lines.handle(), buffer_.data(), buffer_.size(), 0);
        if (size <= 0) throw std::runtime_error("Valkey has closed a connection");
        on.replies.append(buffer_.data(), static_cast<std::size_t>(size));
        if (on.replies.size() < on.expected) return false;
        const bool is_stored = on.replies.ends_with("*2\r\n:1\r\n:1\r\n") ||
                               on.replies.ends_with("*2\r\n:1\r\n:2\r\n");
        if (!is_stored || on.replies.size() != on.expected)
            throw std::runtime_error("Valkey has replied " + on.replies);
        return true;
    }

    redis_cluster& cluster_;
    workload load_;
    std::array<unsigned, 256> crc_table_{}; ///< of CRC-16/XMODEM, which gives a key's hash slot
    std::array<std::deque<pipeline>, 3> queues_;
    std::deque<connection> idle_; ///< for request_acks
    std::array<char, 4096> buffer_{};
    std::uint64_t writes_ = 0;
};

} // namespace joinery::bench::sharded
