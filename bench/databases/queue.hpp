// SPDX-License-Identifier: Apache-2.0
#pragma once

// A cycle pushes, pulls and acknowledges 100 messages, each step in one round trip.

#include "calls.hpp"

#ifdef HAS_joinery_postgres
#include "../../tests/extras/postgres/postgres_server.hpp"

#include <extras/postgres/postgres_queue.hpp>
#endif
#ifdef HAS_joinery_redis
#include "../../tests/extras/redis/redis_server.hpp"

#include <extras/redis/redis_queue.hpp>
#endif

#include <storage/work_queue.hpp>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::bench::databases {

inline std::string queue_row(const std::string& engine) {
    return "a queue in " + engine + " in batches, over the bare commands";
}

template <class Bare>
void queue_rows(rows& table, const std::string& engine, storage::work_queue& jobs, Bare bare) {
    const std::vector<storage::message> batch(key_count, {value});
    const auto cycle = [&](std::size_t) {
        checked(jobs.push(batch));
        require(jobs.ack(jobs.pull(key_count, 30s).messages).count == key_count, "jobs are left");
    };
    const auto [theirs, ours] = in_turns("bare", bare, "the queue", cycle, 1, 30);
    table.faster(queue_row(engine), theirs, ours, {0.8, 0.95});
}

#ifdef HAS_joinery_redis
inline void redis_queue_rows(rows& table) {
    if (extras_test::redis_server::program().empty()) return;
    const extras_test::redis_server server;
    server.ask({"XGROUP", "CREATE", "bare", "g", "0", "MKSTREAM"});
    const std::unique_ptr<redisContext, void (*)(redisContext*)> link(
        redisConnect(server.host().c_str(), server.port()), redisFree);
    const auto send = [&](const std::vector<std::string_view>& words) {
        std::vector<const char*> starts(words.size());
        std::vector<std::size_t> sizes(words.size());
        for (std::size_t i = 0; i < words.size(); ++i) {
            starts[i] = words[i].data();
            sizes[i] = words[i].size();
        }
        redisAppendCommandArgv(link.get(), static_cast<int>(words.size()), starts.data(),
                               sizes.data());
    };
    const auto receive = [&] {
        void* made = nullptr;
        require(redisGetReply(link.get(), &made) == REDIS_OK, "a bare command has failed");
        return std::unique_ptr<redisReply, void (*)(void*)>(static_cast<redisReply*>(made),
                                                            freeReplyObject);
    };
    const std::vector<std::string_view> add{"XADD", "bare", "*", "body", value};
    extras::redis store(server.address());
    extras::redis_queue jobs(store, "jobs");
    queue_rows(table, "Redis", jobs, [&](std::size_t) {
        for (std::size_t i = 0; i < key_count; ++i) send(add);
        for (std::size_t i = 0; i < key_count; ++i) receive();
        send({"XREADGROUP", "GROUP", "g", "me", "COUNT", "100", "STREAMS", "bare", ">"});
        const auto read = receive();
        require(read->elements == 1, "the bare stream is empty");
        std::vector<std::string_view> ack{"XACK", "bare", "g"}, erase{"XDEL", "bare"};
        const redisReply& entries = *read->element[0]->element[1];
        for (std::size_t i = 0; i < entries.elements; ++i)
            erase.push_back(ack.emplace_back(entries.element[i]->element[0]->str));
        send(ack);
        send(erase);
        require(receive()->integer + receive()->integer == 200, "bare jobs are left");
    });
}
#endif

#ifdef HAS_joinery_postgres
inline void postgres_queue_rows(rows& table) {
    if (extras_test::postgres_server::programs().empty()) return;
    const extras_test::postgres_server server(true);
    extras::postgres store(server.where());
    await_write(store);
    const extras::detail::postgres_connection link(PQconnectdb(server.where().c_str()));
    PQclear(PQexec(link.get(), R"(
        CREATE TABLE bare (id bigserial PRIMARY KEY, visible_at timestamptz, body bytea);
        CREATE INDEX ON bare (visible_at);
        SET enable_seqscan = off; SET enable_bitmapscan = off;
        PREPARE push AS INSERT INTO bare (visible_at, body) SELECT now(), unnest($1::bytea[]);
        PREPARE pull AS UPDATE bare SET visible_at = now() + '30 s' WHERE ctid = ANY (ARRAY(
          SELECT ctid FROM bare WHERE visible_at <= now() ORDER BY visible_at LIMIT $1
          FOR UPDATE SKIP LOCKED)) RETURNING id::text, body;
        PREPARE ack AS DELETE FROM bare WHERE id = ANY ($1))"));
    const auto run = [&](const char* name, const std::string& with) {
        const char* const text = with.c_str();
        extras::detail::postgres_result made(
            PQexecPrepared(link.get(), name, 1, &text, nullptr, nullptr, 1));
        require(PQcmdTuples(made.get()) == std::string("100"), "a bare statement has failed");
        return made;
    };
    extras::postgres_queue jobs(store, "jobs");
    queue_rows(table, "PostgreSQL", jobs, [&](std::size_t) {
        std::string bodies, ids;
        for (std::size_t i = 0; i < key_count; ++i) (bodies += i == 0 ? '{' : ',') += value;
        run("push", bodies + '}');
        const auto pulled = run("pull", "100");
        for (int i = 0; i < 100; ++i) (ids += i == 0 ? '{' : ',') += PQgetvalue(pulled.get(), i, 0);
        run("ack", ids + '}');
    });
}
#endif

} // namespace joinery::bench::databases
