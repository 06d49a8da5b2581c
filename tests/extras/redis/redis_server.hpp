// SPDX-License-Identifier: Apache-2.0
#pragma once

// Redis servers for tests and benchmarks: alone, with Sentinels, and as a Cluster. It needs
// hiredis and no doctest, and throws std::runtime_error.

#include "../../skip.hpp"
#include "../support/own_address.hpp"

#include <hiredis/hiredis.h>

#include <arpa/inet.h>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <stdlib.h>
#include <string>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

namespace extras_test {

/// A server on loopback, in a folder of its own. It ends with this object.
class redis_server {
public:
    /// What JOINERY_REDIS names, or the system's server; empty if there is none.
    static std::string program() {
        if (const char* given = std::getenv("JOINERY_REDIS"); given != nullptr) return given;
        for (const char* path : {"/usr/bin/redis-server", "/usr/local/bin/redis-server"})
            if (::access(path, X_OK) == 0) return path;
        return {};
    }
    /// The Valkey that scripts/setup has installed, or else program().
    static std::string recent_program() {
        const auto path = std::filesystem::absolute(__FILE__).parent_path() /
                          "../../../build/valkey/bin/valkey-server";
        if (::access(path.c_str(), X_OK) == 0) return path.string();
        std::cout << "No Valkey in build/valkey: using " << program()
                  << ". Redis 7.0 cannot show that WAIT covers only a connection's own writes.\n";
        return program();
    }
    /// A port that is free at own_address(), as is that of a Cluster's bus, 10,000 above it.
    static int new_port() {
        static int last = 11'000;
        while (!is_free(++last) || !is_free(last + 10'000))
            if (last > 20'000) throw std::runtime_error("no port is free");
        return last;
    }

    /// `settings` are lines of redis.conf.
    explicit redis_server(const std::string& settings = {}, std::string path = program())
        : path_(std::move(path)),
          folder_((std::filesystem::temp_directory_path() / "joinery-XXXXXX").string()),
          is_sentinel_(settings.starts_with("sentinel ")) {
        if (::mkdtemp(folder_.data()) == nullptr) throw std::runtime_error("mkdtemp failed");
        std::ofstream(folder_ + "/conf")
            << "bind " << host() << "\nbind-source-addr " << host() << "\nport " << port_
            << "\ndir " << folder_ << "\nlogfile log\nprotected-mode no\n"
            << (is_sentinel_ ? "" : "save \"\"\nrepl-diskless-sync-delay 0\n") << settings << "\n";
        start();
    }
    redis_server(const redis_server&) = delete;
    redis_server& operator=(const redis_server&) = delete;
    ~redis_server() {
        kill();
        std::error_code ignored;
        std::filesystem::remove_all(folder_, ignored);
    }

    static std::string host() { return own_address(); }
    int port() const { return port_; }
    std::string address() const { return host() + ":" + std::to_string(port_); }

    void start() {
        const std::string settings = folder_ + "/conf";
        process_ = ::fork();
        if (process_ == 0) {
            ::prctl(PR_SET_PDEATHSIG, SIGKILL);
            ::execl(path_.c_str(), path_.c_str(), settings.c_str(),
                    is_sentinel_ ? "--sentinel" : nullptr, nullptr);
            ::_exit(127);
        }
        await({"PING"}, "PONG");
    }
    void signal(int number) const {
        if (process_ > 0) ::kill(process_, number);
        if (process_ > 0 && number == SIGSTOP) ::waitpid(process_, nullptr, WUNTRACED);
    }
    void kill() {
        signal(SIGKILL);
        if (process_ > 0) ::waitpid(process_, nullptr, 0);
        process_ = -1;
    }

    /// The reply as text, with a space after each element of an array. Empty if there is none.
    std::string ask(const std::vector<std::string>& words) const {
        const std::unique_ptr<redisContext, void (*)(redisContext*)> link(
            redisConnect(host().c_str(), port_), redisFree);
        if (link->err != 0) return {};
        redisSetTimeout(link.get(), {30, 0});
        std::vector<const char*> starts;
        std::vector<std::size_t> sizes;
        for (const std::string& each : words) {
            starts.push_back(each.data());
            sizes.push_back(each.size());
        }
        const std::unique_ptr<void, void (*)(void*)> reply(
            redisCommandArgv(link.get(), static_cast<int>(words.size()), starts.data(),
                             sizes.data()),
            freeReplyObject);
        return reply ? text_of(*static_cast<const redisReply*>(reply.get())) : std::string();
    }
    /// Asks until the reply contains `wanted`.
    void await(const std::vector<std::string>& words, const std::string& wanted) const {
        for (int i = 0; ask(words).find(wanted) == std::string::npos; ++i) {
            if (i == 3000) throw std::runtime_error(address() + " never said " + wanted);
            std::this_thread::sleep_for(std::chrono::milliseconds(20));
        }
    }
    void await_master() const { await({"INFO", "replication"}, "master_link_status:up"); }

private:
    static bool is_free(int port) {
        sockaddr_in at{};
        at.sin_family = AF_INET;
        at.sin_port = htons(static_cast<std::uint16_t>(port));
        ::inet_pton(AF_INET, host().c_str(), &at.sin_addr);
        const int probe = ::socket(AF_INET, SOCK_STREAM, 0);
        const bool bound = ::bind(probe, reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0;
        ::close(probe);
        return bound;
    }
    static std::string text_of(const redisReply& reply) {
        if (reply.type == REDIS_REPLY_INTEGER) return std::to_string(reply.integer);
        if (reply.str != nullptr) return {reply.str, reply.len};
        std::string all;
        for (std::size_t i = 0; i < reply.elements; ++i) all += text_of(*reply.element[i]) + " ";
        return all;
    }

    std::string path_, folder_;
    bool is_sentinel_;
    int port_ = new_port();
    ::pid_t process_ = -1;
};

/// A master and its replica, of a recent version.
struct redis_pair {
    redis_pair() { replica.await_master(); }

    std::string program = redis_server::recent_program();
    redis_server master{"", program};
    redis_server replica{"replicaof " + redis_server::host() + " " + std::to_string(master.port()),
                         program};
};

/// A master named "main", its replica, and three Sentinels that fail over after a second.
struct redis_sentinels {
    redis_sentinels() {
        replica.await_master();
        for (int i = 0; i < 3; ++i)
            addresses.push_back(sentinels
                                    .emplace_back("sentinel monitor main " + at_master() +
                                                  " 2\nsentinel down-after-milliseconds main 1000"
                                                  "\nsentinel failover-timeout main 3000")
                                    .address());
        for (const redis_server& each : sentinels) {
            each.await({"SENTINEL", "MASTER", "main"}, "num-other-sentinels 2");
            each.await({"SENTINEL", "REPLICAS", "main"}, "master-link-status ok");
        }
    }
    std::string at_master() const {
        return redis_server::host() + " " + std::to_string(master.port());
    }

    redis_server master;
    redis_server replica{"replicaof " + at_master()};
    std::deque<redis_server> sentinels;
    std::vector<std::string> addresses; ///< of the Sentinels
};

/// Nodes 0 to 2 are masters of a third of the slots each, and node 3 is a replica of node 0.
struct redis_cluster {
    /// With `is_ipv6` the nodes announce their addresses as ::ffff:127.x.y.z.
    explicit redis_cluster(bool is_ipv6 = false) {
        const std::string host = redis_server::host();
        const std::string settings =
            "cluster-enabled yes\ncluster-node-timeout 1000\n"
            "cluster-replica-validity-factor 0\n"
            "cluster-allow-replica-migration no\ncluster-announce-ip " +
            (is_ipv6 ? "::ffff:" + host + "\nbind-source-addr \"\"" : host);
        for (int i = 0; i < 4; ++i) {
            const redis_server& node = nodes.emplace_back(settings);
            addresses.push_back(node.address());
            node.ask({"CLUSTER", "SET-CONFIG-EPOCH", std::to_string(i + 1)});
            if (i < 3)
                node.ask({"CLUSTER", "ADDSLOTSRANGE", std::to_string(16'384 * i / 3),
                          std::to_string(16'384 * (i + 1) / 3 - 1)});
        }
        for (const redis_server& node : nodes)
            for (const redis_server& other : nodes)
                if (node.port() < other.port())
                    node.ask({"CLUSTER", "MEET", host, std::to_string(other.port())});
        nodes[3].await({"CLUSTER", "REPLICATE", id(0)}, "OK");
        nodes[3].await_master();
        for (const redis_server& node : nodes) {
            node.await({"CLUSTER", "INFO"}, "cluster_state:ok");
            node.await({"CLUSTER", "NODES"}, "slave " + id(0));
        }
    }
    std::string id(std::size_t node) const { return nodes[node].ask({"CLUSTER", "MYID"}); }

    std::deque<redis_server> nodes;
    std::vector<std::string> addresses;
};

inline bool has_redis() {
    return joinery_test::has(!redis_server::program().empty(), "redis-server");
}

} // namespace extras_test
