// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "client.hpp"
#include "process.hpp"
#include "workload.hpp"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <netinet/tcp.h>
#include <string>
#include <vector>

namespace joinery::bench::replicas {

/// A Redis primary that syncs before each answer, and two replicas that sync once a second.
class redis {
public:
    explicit redis(workload load) : load_(load) {
        const auto ports = free_ports(SOCK_STREAM, 3);
        for (const std::uint16_t port : ports) {
            start(port, ports.front());
            connect(port);
        }
        connect(ports.front());
        await("the replicas of Redis",
              [&] { return has(1, "link_status:up") && has(2, "link_status:up"); });
    }

    processes servers;
    std::uint64_t writes = 0; ///< so far

    std::uint64_t write(level whom, std::uint64_t count, std::uint64_t flight) {
        return median_batch(next(whom, count, flight), [&](auto... batch) { set(batch...); });
    }
    std::uint64_t read_while_writing(std::uint64_t count, std::uint64_t flight) {
        const auto get = [&](std::uint64_t number) {
            lines_[3].send("*2\r\n$3\r\nGET\r\n" + bulk(workload::key(load_.key_of(number))));
            require(value(lines_[3]).size() == 16, "Redis lacks a key");
        };
        return p99_read(
            next(level::here, count, flight), [&](auto... batch) { set(batch...); }, get);
    }
    /// Until both replicas have all writes and no log is being rewritten.
    void catch_up() {
        lines_[0].send("WAIT 2 0\r\n");
        require(lines_[0].line() == ":2", "Redis has lost a replica");
        for (std::size_t each = 0; each < 3; ++each)
            await("a rewrite of Redis", [&] { return has(each, "aof_rewrite_in_progress:0"); });
    }
    void check() {
        catch_up();
        const std::uint64_t expected = load_.checksum_after(writes);
        for (std::size_t each = 0; each < 3; ++each)
            require(checksum(lines_[each]) == expected, "Redis has other values than were written");
    }

private:
    void start(std::uint16_t port, std::uint16_t primary) {
        const auto folder = servers.folder() / std::to_string(port);
        std::filesystem::create_directory(folder);
        std::vector<std::string> words{"redis-server"};
        const auto option = [&](const std::string& name, const std::string& text) {
            words.insert(words.end(), {"--" + name, text});
        };
        option("bind", "127.0.0.1");
        option("port", std::to_string(port));
        option("dir", folder);
        option("logfile", "log");
        option("save", "");
        option("appendonly", "yes");
        option("appendfsync", port == primary ? "always" : "everysec");
        option("repl-diskless-sync-delay", "0");
        if (port != primary)
            words.insert(words.end(), {"--replicaof", "127.0.0.1", std::to_string(primary)});
        servers.start(words);
    }
    void connect(std::uint16_t port) {
        const sockaddr_in at = loopback(port);
        await("redis-server", [&] {
            require(::waitpid(-1, nullptr, WNOHANG) <= 0, "redis-server is missing, or has ended");
            const int socket =
                lines_.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)).handle();
            const int on = 1;
            ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
            if (::connect(socket, reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0)
                return true;
            lines_.pop_back();
            return false;
        });
    }
    batches next(level whom, std::uint64_t count, std::uint64_t flight) {
        return {whom, std::exchange(writes, writes + count), count, flight};
    }

    static std::string bulk(const std::string& sixteen) { return "$16\r\n" + sixteen + "\r\n"; }
    static std::string value(line_socket& from) { return from.line() == "$16" ? from.line() : ""; }

    void set(level whom, std::uint64_t first, std::uint64_t count) {
        std::string all;
        for (std::uint64_t write = first; write < first + count; ++write)
            all += "*3\r\n$3\r\nSET\r\n" + bulk(workload::key(load_.key_of(write))) +
                   bulk(workload::value(write));
        lines_[0].send(whom == level::here ? all : all + "WAIT 1 0\r\n");
        for (; count > 0; --count) require(lines_[0].line() == "+OK", "Redis refuses a write");
        if (whom == level::here) return;
        const std::string holders = lines_[0].line();
        require(holders == ":1" || holders == ":2", "no replica of Redis has a write");
    }
    /// Whether a line of the server's INFO ends so.
    bool has(std::size_t server, const std::string& text) {
        lines_[server].send("INFO persistence replication\r\nPING\r\n");
        bool found = false;
        for (std::string line; line != "+PONG" && !line.starts_with('-');) {
            line = lines_[server].line();
            found = found || line.ends_with(text);
        }
        return found;
    }
    std::uint64_t checksum(line_socket& server) const {
        std::uint64_t sum = 0;
        for (std::uint64_t first = 0; first < load_.keys; first += 1000) {
            const std::uint64_t end = std::min(load_.keys, first + 1000);
            std::string command = "MGET";
            for (auto each = first; each < end; ++each) command += ' ' + workload::key(each);
            server.send(command + "\r\n");
            server.line();
            for (auto each = first; each < end; ++each)
                sum += workload::checksum(workload::key(each), value(server));
        }
        return sum;
    }

    workload load_;
    std::deque<line_socket> lines_; ///< one to each server, and a reader's to the primary
};

} // namespace joinery::bench::replicas
