// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../tests/extras/postgres/postgres_server.hpp"
#include "calls.hpp"

#include <extras/postgres/postgres.hpp>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <future>
#include <initializer_list>
#include <memory>
#include <string>
#include <vector>

namespace joinery::bench::databases {

/// Prepared statements of libpq, which blocks.
class bare_postgres : public bare_client {
public:
    explicit bare_postgres(const std::string& where) : link_(PQconnectdb(where.c_str())) {
        PQclear(PQexec(link_, "CREATE TABLE bare (key bytea PRIMARY KEY, version int8, value "
                              "bytea)"));
        const auto prepare = [&](const char* name, const char* sql) {
            PQclear(PQprepare(link_, name, sql, 0, nullptr));
        };
        prepare("get", "SELECT value, version FROM bare WHERE key = $1");
        prepare("put", "INSERT INTO bare VALUES ($1, $3, $2) "
                       "ON CONFLICT (key) DO UPDATE SET version = $3, value = $2");
        prepare("swap", "UPDATE bare SET version = version + 1, value = $2 "
                        "WHERE key = $1 AND version = $3");
    }
    ~bare_postgres() override { PQfinish(link_); }

    std::string get(const std::string& key) override {
        const auto found = run("get", {key.c_str()});
        return {PQgetvalue(found.get(), 0, 0),
                static_cast<std::size_t>(PQgetlength(found.get(), 0, 0))};
    }
    void put(const std::string& key, std::int64_t version) override {
        run("put", {key.c_str(), value.c_str(), std::to_string(version).c_str()});
    }
    void compare_and_set(const std::string& key, std::int64_t version) override {
        run("swap", {key.c_str(), value.c_str(), std::to_string(version).c_str()});
    }

private:
    using result = std::unique_ptr<PGresult, void (*)(PGresult*)>;

    result run(const char* name, std::initializer_list<const char*> with) {
        result made(PQexecPrepared(link_, name, static_cast<int>(with.size()), with.begin(),
                                   nullptr, nullptr, 1),
                    PQclear);
        require(*PQcmdTuples(made.get()) == '1', "a bare statement has failed");
        return made;
    }

    PGconn* link_;
};

inline const std::string transactions_row = "transactions a second in PostgreSQL, 16 clients";
inline const std::string swaps_row = "compare-and-sets a second in PostgreSQL, 16 clients";
inline const std::string promotion_row = "failover of PostgreSQL, until a write";

/// Calls of f(store, client) a second, in rounds of 0.5 s.
template <class F>
void rate_row(rows& table, const std::string& name, double bar,
              std::deque<extras::postgres>& stores, F f) {
    if (!table.wanted(name)) return;
    std::vector<double> rates;
    for (int round = 0; round < round_count; ++round) {
        std::atomic<int> done = 0;
        const double spent = seconds_of([&] {
            const auto end = std::chrono::steady_clock::now() + 500ms;
            std::vector<std::future<void>> all;
            for (std::size_t i = 0; i < stores.size(); ++i)
                all.push_back(std::async(std::launch::async, [&, i] {
                    for (; std::chrono::steady_clock::now() < end; ++done) f(stores[i], i);
                }));
            for (auto& each : all) each.get();
        });
        rates.push_back(done / spent);
    }
    table.figure(name, "/s", median(rates), {bar, 2 * bar}, better::more, spread(rates));
}

inline void postgres_rows(rows& table) {
    if (extras_test::postgres_server::programs().empty()) return;
    const extras_test::postgres_server server(true);
    extras::postgres store(server.where());
    await_write(store);
    bare_postgres bare(server.where());
    call_rows(table, "PostgreSQL", store, bare);
}

inline void client_rows(rows& table) {
    if (extras_test::postgres_server::programs().empty()) return;
    const extras_test::postgres_server server(true);
    std::deque<extras::postgres> stores;
    std::vector<storage::version> versions;
    for (int i = 0; i < 16; ++i) {
        await_write(stores.emplace_back(server.where()));
        versions.push_back(checked(stores.back().put(std::to_string(i), value)).version);
    }
    rate_row(table, swaps_row, 2000, stores, [&](extras::postgres& store, std::size_t i) {
        versions[i] = checked(store.put(std::to_string(i), value, versions[i])).version;
    });
    constexpr auto level = extras::isolation::serializable;
    checked(stores.front().transaction(level, [](auto& it) {
        it.query("CREATE TABLE accounts (id int PRIMARY KEY, cents int8)");
        it.query("INSERT INTO accounts SELECT generate_series(0, 9999), 0");
    }));
    rate_row(table, transactions_row, 500, stores, [&](extras::postgres& store, std::size_t) {
        const auto id = std::to_string(extras::detail::new_version().token % 10'000);
        checked(store.transaction(level, [&](auto& it) {
            const auto found = it.query("SELECT cents + 1 FROM accounts WHERE id = $1", {id});
            it.query("UPDATE accounts SET cents = $2 WHERE id = $1", {id, found.at(0).at(0)});
        }));
    });
}

/// The standby is promoted as soon as the primary has crashed.
inline void promotion_rows(rows& table) {
    if (extras_test::postgres_server::programs().empty()) return;
    extras_test::postgres_server primary(true);
    extras::postgres first(primary.where());
    await_write(first);
    const extras_test::postgres_server standby(&primary, true);
    const std::string host = extras_test::own_address();
    extras::postgres store(primary.where() + " host=" + host + "," + host +
                           " port=" + primary.port() + "," + standby.port());
    for (int i = 0; PQping(standby.where().c_str()) != PQPING_OK; ++i) {
        require(i < 6000, "the standby does not start");
        std::this_thread::sleep_for(10ms);
    }
    await_write(store);
    failover_row(table, promotion_row, 10, store, "ready", [&] {
        primary.kill();
        PGconn* link = PQconnectdb(standby.where().c_str());
        PQclear(PQexec(link, "SELECT pg_promote(false)"));
        PQfinish(link);
    });
}

} // namespace joinery::bench::databases
