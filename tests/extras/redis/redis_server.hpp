// SPDX-License-Identifier: Apache-2.0
#pragma once

// Redis servers for tests and benchmarks: alone, with Sentinels, and as a Cluster. It needs
// hiredis and no doctest, and throws std::runtime_error.

#include "../../skip.hpp"
#include "../support/server_process.hpp"

#include <hiredis/hiredis.h>

#include <chrono>
#include <deque>
#include <fstream>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

namespace extras_test {

/// A Redis at own_address().
class redis_server : public server_process {
public:
    /// What JOINERY_REDIS names, or the system's server; empty if there is none.
    static std::string program() { return find_program("redis-server", "JOINERY_REDIS"); }
    /// The Valkey that scripts/setup has installed, or else program().
    static std::string recent_program() {
        std::string path = find_program(setup_folder() / "valkey/bin/valkey-server");
        if (!path.empty()) return path;
        std::cout << "No Valkey in build/valkey: using " << program()
                  << ". Redis 7.0 cannot show that WAIT covers only a connection's own writes.\n";
        return program();
    }
    /// A port that is free at own_address(), as is that of a Cluster's bus, 10,000 above it.
    static int new_port() {
        static int last = 11'000;
        while (!can_bind(host(), ++last) || !can_bind(host(), last + 10'000))
            if (last > 20'000) throw std::runtime_error("no port is free");
        return last;
    }

    /// `settings` are lines of redis.conf.
    explicit redis_server(const std::string& settings = {}, const std::string& path = program()) {
        const bool is_sentinel = settings.starts_with("sentinel ");
        std::ofstream(folder() / "conf")
            << "bind " << host() << "\nbind-source-addr " << host() << "\nport " << port_
            << "\nprotected-mode no\n"
            << (is_sentinel ? "" : "save \"\"\nrepl-diskless-sync-delay 0\n") << settings << "\n";
        std::vector<std::string> command{path, folder() / "conf"};
        if (is_sentinel) command.emplace_back("--sentinel");
        launch(command);
        await({"PING"}, "PONG");
    }

    static std::string host() { return own_address(); }
    int port() const { return port_; }
    std::string address() const { return host() + ":" + std::to_string(port_); }

    void start() {
        server_process::start();
        await({"PING"}, "PONG");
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
        const auto has_it = [&] { return ask(words).find(wanted) != std::string::npos; };
        if (!eventually(has_it, std::chrono::seconds(60), std::chrono::milliseconds(20)))
            throw std::runtime_error(address() + " never replied " + wanted + "\n" + log());
    }
    void await_master() const { await({"INFO", "replication"}, "master_link_status:up"); }

private:
    static std::string text_of(const redisReply& reply) {
        if (reply.type == REDIS_REPLY_INTEGER) return std::to_string(reply.integer);
        if (reply.str != nullptr) return {reply.str, reply.len};
        std::string all;
        for (std::size_t i = 0; i < reply.elements; ++i) all += text_of(*reply.element[i]) + " ";
        return all;
    }

    int port_ = new_port();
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
