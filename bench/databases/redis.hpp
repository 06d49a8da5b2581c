// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../tests/extras/redis/redis_server.hpp"
#include "calls.hpp"

#include <extras/redis/redis.hpp>

#include <hiredis/hiredis.h>

#include <cstdint>
#include <memory>
#include <string>

namespace joinery::bench::databases {

/// Blocking calls of hiredis. A value begins with its version in eight bytes.
class bare_redis : public bare_client {
public:
    explicit bare_redis(const extras_test::redis_server& server)
        : link_(redisConnect(server.host().c_str(), server.port())),
          script_(server.ask({"SCRIPT", "LOAD",
                              "if redis.call('GETRANGE', KEYS[1], 0, 7) ~= ARGV[1] then return 0 "
                              "end redis.call('SET', KEYS[1], ARGV[2]) return 1"})) {}
    ~bare_redis() override { redisFree(link_); }

    std::string get(const std::string& key) override {
        const auto found = run("GET %s", key.c_str());
        require(found->len >= 8, "Redis lacks a key");
        return {found->str + 8, found->len - 8};
    }
    void put(const std::string& key, std::int64_t version) override {
        run("SET %s %b%s", key.c_str(), &version, sizeof version, value.c_str());
    }
    void compare_and_set(const std::string& key, std::int64_t version) override {
        const std::int64_t next = version + 1;
        const auto made = run("EVALSHA %s 1 %s %b %b%s", script_.c_str(), key.c_str(), &version,
                              sizeof version, &next, sizeof next, value.c_str());
        require(made->integer == 1, "a bare write conflicts");
    }

private:
    using reply = std::unique_ptr<redisReply, void (*)(void*)>;

    template <class... Values>
    reply run(const char* format, Values... values) {
        reply made(static_cast<redisReply*>(redisCommand(link_, format, values...)),
                   freeReplyObject);
        require(made && made->type != REDIS_REPLY_ERROR, "a bare command has failed");
        return made;
    }

    redisContext* link_;
    std::string script_;
};

inline const std::string sentinel_row = "failover of Redis Sentinel, until a write";
inline const std::string cluster_row = "failover of Redis Cluster, until a write";

inline void redis_rows(rows& table) {
    if (extras_test::redis_server::program().empty()) return;
    const extras_test::redis_server server;
    extras::redis store(server.address());
    bare_redis bare(server);
    call_rows(table, "Redis", store, bare);
}

inline void sentinel_rows(rows& table) {
    if (extras_test::redis_server::program().empty()) return;
    extras_test::redis_sentinels all;
    extras::redis store(extras::redis_options{.servers = all.addresses, .sentinel_master = "main"});
    await_write(store);
    failover_row(table, sentinel_row, 5, store, "ready", [&] { all.master.kill(); });
}

inline void cluster_rows(rows& table) {
    if (extras_test::redis_server::program().empty()) return;
    extras_test::redis_cluster all;
    extras::redis store(extras::redis_options{.servers = all.addresses, .cluster = true});
    const std::string key = "{b}"; // slot 3300, of the first master
    await_write(store, key);
    all.nodes[3].await({"DBSIZE"}, "1");
    failover_row(table, cluster_row, 5, store, key, [&] { all.nodes[0].kill(); });
}

} // namespace joinery::bench::databases
