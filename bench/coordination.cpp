// SPDX-License-Identifier: Apache-2.0
// What locks cost over the requests that they consist of. Times are those of the clock, as a lock
// waits for its store; the two of one ratio take turns.
#define DOCTEST_CONFIG_IMPLEMENT
#include <doctest/doctest.h>

#include "../tests/extras/etcd/etcd_server.hpp"
#include "../tests/extras/postgres/postgres_server.hpp"
#include "measure.hpp"
#include "rows.hpp"

#include <coordination/election.hpp>
#include <coordination/lock.hpp>
#include <extras/advance.hpp>
#include <extras/etcd/etcd_lock_store.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <thread>
#include <vector>

#ifdef HAS_joinery_curl
#include <curl/curl.h>
#endif
#ifdef HAS_joinery_postgres
#include <extras/postgres/postgres_lock_store.hpp>
#endif
#ifdef HAS_joinery_sqlite
#include <extras/sqlite/sqlite_lock_store.hpp>
#endif

namespace {

namespace bench = joinery::bench;
namespace coordination = joinery::coordination;
namespace extras = joinery::extras;
using std::chrono::milliseconds;
using std::chrono::seconds;

double clock_ns() {
    return static_cast<double>(std::chrono::steady_clock::now().time_since_epoch().count());
}
template <class F>
double time_of(int times, F f) {
    const double began = clock_ns();
    for (int i = 0; i < times; ++i) f();
    return clock_ns() - began;
}

coordination::lock_options with(const std::string& name, milliseconds ttl = seconds(10)) {
    coordination::lock_options made;
    made.name = made.cell = name;
    made.id = extras::new_id();
    made.ttl = ttl;
    return made;
}

constexpr int cycles = 100;

/// A free lock taken and released again, over two writes of a cell's size that `bare` makes.
template <class Store, class Bare>
void lock_row(bench::rows& table, const std::string& name, Store& store, Bare bare) {
    coordination::lock lock(with("free"));
    bench::group g;
    auto& base = g.once("two bare writes", cycles, [&] { return time_of(cycles, bare); });
    auto& ours = g.once("a lock", cycles, [&] {
        return time_of(cycles, [&] {
            if (!extras::acquire(store, lock, seconds(10))) std::abort();
            extras::release(store, lock);
        });
    });
    g.run();
    table.times(name, ours, base, {1.15, 1.05});
}

/// How long nobody leads, in milliseconds: after a resignation, and after a leader's silence.
template <class Open>
void election_rows(bench::rows& table, const std::string& engine, Open open) {
    const std::string resigned = "next leader after a resignation, " + engine;
    const std::string silent = "next leader after a silence, lease of 300 ms, " + engine;
    if (!table.wanted(resigned) && !table.wanted(silent)) return;
    std::vector<double> after_resigning, after_silence;
    auto here = open();
    auto there = open();
    const auto leads = [](const auto& its) {
        return [&its] { return its.leads(extras::steady_now()); };
    };
    for (int round = 0; round < 20; ++round) {
        coordination::election old(with("office", milliseconds(300)));
        coordination::election next(with("office", milliseconds(300)));
        extras::advance_until(here, old, leads(old), seconds(10));
        extras::advance(there, next, milliseconds(5));
        extras::advance(here, old);
        double began = clock_ns();
        if (round % 2 == 0) extras::release(here, old);
        extras::advance_until(there, next, leads(next), seconds(10));
        (round % 2 == 0 ? after_resigning : after_silence).push_back((clock_ns() - began) * 1e-6);
        extras::release(there, next);
    }
    table.plain(resigned, "ms", bench::median(after_resigning));
    table.plain(silent, "ms", bench::median(after_silence));
}

#ifdef HAS_joinery_curl
/// Requests as a program without the library would make them.
class bare_etcd {
public:
    explicit bare_etcd(std::string where) : where_(std::move(where)) {
        headers_ = ::curl_slist_append(headers_, "Content-Type: application/json");
        headers_ = ::curl_slist_append(headers_, "Expect:");
    }
    bare_etcd(const bare_etcd&) = delete;
    bare_etcd& operator=(const bare_etcd&) = delete;
    ~bare_etcd() {
        ::curl_easy_cleanup(handle_);
        ::curl_slist_free_all(headers_);
    }

    /// Calls f(text) with each part of the answer, until it returns false.
    template <class F>
    void post(const std::string& path, const std::string& body, F f) {
        const auto take = [](char* from, std::size_t, std::size_t size, void* to) {
            return (*static_cast<F*>(to))(std::string(from, size)) ? size : std::size_t{0};
        };
        ::curl_easy_setopt(handle_, CURLOPT_URL, ("http://" + where_ + path).c_str());
        ::curl_easy_setopt(handle_, CURLOPT_HTTPHEADER, headers_);
        ::curl_easy_setopt(handle_, CURLOPT_NOSIGNAL, 1L);
        ::curl_easy_setopt(handle_, CURLOPT_POSTFIELDS, body.c_str());
        ::curl_easy_setopt(handle_, CURLOPT_WRITEFUNCTION, +take);
        ::curl_easy_setopt(handle_, CURLOPT_WRITEDATA, &f);
        ::curl_easy_perform(handle_);
    }
    /// Writes the key if it still has the revision that this object gave it.
    void put(const std::string& key, const std::string& value) {
        const std::string its = R"("key":")" + key + '"';
        const std::string body =
            R"({"compare":[{)" + its + R"(,"target":"MOD","result":"EQUAL","mod_revision":")" +
            std::to_string(revision_) + R"("}],"success":[{"request_put":{)" + its +
            R"(,"value":")" + value + R"("}}],"failure":[{"request_range":{)" + its + "}}]}";
        std::string answer;
        post("/v3/kv/txn", body, [&](const std::string& part) {
            answer += part;
            return true;
        });
        const std::string mark = R"("revision":")";
        revision_ = std::strtoull(answer.c_str() + answer.find(mark) + mark.size(), nullptr, 10);
        if (answer.find(R"("succeeded":true)") == std::string::npos) std::abort();
    }
    std::uint64_t revision() const { return revision_; }

private:
    std::string where_;
    CURL* handle_ = ::curl_easy_init();
    curl_slist* headers_ = nullptr;
    std::uint64_t revision_ = 0;
};

const std::string value = std::string(80, 'A'); // base64, about the size of a claim

/// Many connections that write one key each.
template <class F>
double together(F f) {
    std::vector<std::thread> all;
    const double began = clock_ns();
    for (int i = 0; i < 64; ++i) all.emplace_back([&, i] { f(i); });
    for (std::thread& each : all) each.join();
    return clock_ns() - began;
}

void write_row(bench::rows& table, const std::vector<std::string>& where) {
    constexpr int writes = 20;
    std::vector<std::unique_ptr<bare_etcd>> bare;
    std::vector<extras::etcd_lock_store> stores;
    std::vector<std::uint64_t> versions(64);
    for (int i = 0; i < 64; ++i) {
        bare.push_back(std::make_unique<bare_etcd>(where[0]));
        stores.emplace_back(where);
    }
    bench::group g;
    auto& base = g.once("bare writes", 64 * writes, [&] {
        return together([&](int i) {
            const std::string key = "YmFy" + std::string(static_cast<std::size_t>(i + 1) * 4, 'B');
            for (int each = 0; each < writes; ++each)
                bare[static_cast<std::size_t>(i)]->put(key, value);
        });
    });
    auto& ours = g.once("writes of cells", 64 * writes, [&] {
        return together([&](int i) {
            const auto at = static_cast<std::size_t>(i);
            for (int each = 0; each < writes; ++each) {
                const auto made = stores[at].compare_and_set(
                    "cell " + std::to_string(i), versions[at], std::string(60, 'a'), seconds(10));
                if (made.what != coordination::outcome::done) std::abort();
                versions[at] = made.version;
            }
        });
    });
    g.run();
    table.faster("writes to etcd on 64 connections, over bare ones", base, ours, {0.9, 1.0});
}

/// From the beginning of a write until another connection is told.
void watch_row(bench::rows& table, const std::vector<std::string>& where) {
    constexpr int rounds = 50;
    bench::group g;
    auto& base = g.once("a bare watch", rounds, [&] {
        bare_etcd writer(where[0]);
        // A key of its own for each round of the group.
        static int used = 0;
        const std::string key = "d2F0" + std::string(static_cast<std::size_t>(++used) * 4, 'C');
        writer.put(key, value);
        std::atomic<int> told = 0;
        std::thread watcher([&] {
            bare_etcd its(where[0]);
            its.post("/v3/watch",
                     R"({"create_request":{"key":")" + key + R"(","start_revision":")" +
                         std::to_string(writer.revision()) + R"("}})",
                     [&](const std::string& part) {
                         if (part.find(R"("events")") != std::string::npos) ++told;
                         return told <= rounds;
                     });
        });
        while (told < 1) std::this_thread::yield();
        double sum = 0;
        for (int i = 1; i <= rounds; ++i) {
            const double began = clock_ns();
            writer.put(key, value);
            while (told <= i) std::this_thread::yield();
            sum += clock_ns() - began;
        }
        watcher.join();
        return sum;
    });
    auto& ours = g.once("a watch of a cell", rounds, [&] {
        extras::etcd_lock_store writer(where);
        auto known = writer.read("watched", seconds(10));
        std::atomic<std::uint64_t> told = known.version;
        std::atomic<bool> is_ready = false;
        std::thread watcher([&, version = known.version]() mutable {
            extras::etcd_lock_store its(where);
            its.watch("watched", version, milliseconds(50));
            is_ready = true;
            for (int i = 0; i < rounds;) {
                const auto found = its.watch("watched", version, seconds(10));
                if (found.what != coordination::outcome::done) continue;
                told = version = found.version;
                ++i;
            }
        });
        while (!is_ready) std::this_thread::yield();
        double sum = 0;
        for (int i = 0; i < rounds; ++i) {
            const double began = clock_ns();
            known =
                writer.compare_and_set("watched", known.version, std::string(60, 'a'), seconds(10));
            while (told != known.version) std::this_thread::yield();
            sum += clock_ns() - began;
        }
        watcher.join();
        return sum;
    });
    g.run();
    table.times("from a write to a waiter in etcd, over a bare watch", ours, base, {1.2, 1.05});
}
#endif

void etcd_rows(bench::rows& table) {
    if (extras_test::etcd_server::program().empty()) return;
    const extras_test::etcd_server server;
    const auto where = server.where();
    extras::etcd_lock_store store(where);
    while (store.compare_and_set("ready", 0, "", seconds(1)).what ==
           coordination::outcome::unavailable)
        std::this_thread::sleep_for(milliseconds(50));
#ifdef HAS_joinery_curl
    bare_etcd bare(where[0]);
    lock_row(table, "a lock in etcd, over two bare writes", store, [&] {
        bare.put("YmFyZQ==", value);
        bare.put("YmFyZQ==", value);
    });
    write_row(table, where);
    watch_row(table, where);
#endif
    election_rows(table, "etcd", [&] { return extras::etcd_lock_store(where); });
}

#ifdef HAS_joinery_postgres
void postgres_rows(bench::rows& table) {
    if (extras_test::postgres_server::programs().empty()) return;
    const extras_test::postgres_server server(true);
    const auto open = [&] {
        for (;;) try {
                return extras::postgres_lock_store(server.where());
            } catch (const std::runtime_error&) {
                std::this_thread::sleep_for(milliseconds(50));
            }
    };
    auto store = open();
    PGconn* bare = PQconnectdb(server.where().c_str());
    PQclear(PQexec(bare, "CREATE TABLE bare (name text PRIMARY KEY, version bigint, value bytea)"));
    PQclear(PQexec(bare, "INSERT INTO bare VALUES ('lock', 0, '')"));
    long version = 0;
    const std::string text(60, 'a');
    const auto update = [&] {
        const std::string expected = std::to_string(version);
        const char* values[] = {"lock", expected.c_str(), text.c_str()};
        PGresult* made = PQexecParams(bare,
                                      "UPDATE bare SET version = version + 1, value = $3 WHERE "
                                      "name = $1 AND version = $2 RETURNING version",
                                      3, nullptr, values, nullptr, nullptr, 0);
        version = std::atol(PQgetvalue(made, 0, 0));
        PQclear(made);
    };
    lock_row(table, "a lock in PostgreSQL, over two bare updates", store, [&] {
        update();
        update();
    });
    election_rows(table, "PostgreSQL", open);
    PQfinish(bare);
}
#endif

#ifdef HAS_joinery_sqlite
void sqlite_rows(bench::rows& table) {
    const extras_test::scratch folder;
    const std::string file = folder.path() / "cells.db";
    extras::sqlite_lock_store store(file), other(file);
    sqlite3* bare = other.connection();
    ::sqlite3_exec(bare, "CREATE TABLE bare (name TEXT PRIMARY KEY, version INTEGER, value BLOB)",
                   nullptr, nullptr, nullptr);
    ::sqlite3_exec(bare, "INSERT INTO bare VALUES ('lock', 0, '')", nullptr, nullptr, nullptr);
    const std::string update = "UPDATE bare SET version = version + 1, value = '" +
                               std::string(60, 'a') + "' WHERE name = 'lock'";
    lock_row(table, "a lock in SQLite, over two bare updates", store, [&] {
        for (int i = 0; i < 2; ++i) ::sqlite3_exec(bare, update.c_str(), nullptr, nullptr, nullptr);
    });
    election_rows(table, "SQLite", [&] { return extras::sqlite_lock_store(file); });
}
#endif

} // namespace

int main(int argc, char** argv) {
    doctest::Context context; // what starts the servers checks with it
    context.setAsDefaultForAssertsOutOfTestCases();
    const auto given = bench::options::of(argc, argv);
    bench::rows rows("coordination", given);
    rows.section({"a lock in etcd, over two bare writes",
                  "writes to etcd on 64 connections, over bare ones",
                  "from a write to a waiter in etcd, over a bare watch"},
                 etcd_rows);
#ifdef HAS_joinery_postgres
    rows.section({"a lock in PostgreSQL, over two bare updates"}, postgres_rows);
#endif
#ifdef HAS_joinery_sqlite
    rows.section({"a lock in SQLite, over two bare updates"}, sqlite_rows);
#endif
    return rows.finish();
}
