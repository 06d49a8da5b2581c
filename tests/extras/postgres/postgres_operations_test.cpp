// SPDX-License-Identifier: Apache-2.0
// postgres_lock_store under what operators do: upgrades, poolers, roles, outages and restores.
#include <doctest/doctest.h>

#include "../support/dropping_proxy.hpp"
#include "../support/eventually.hpp"
#include "canceled_commits.hpp"
#include "postgres_server.hpp"

#include <coordination/lock.hpp>
#include <extras/advance.hpp>
#include <extras/postgres/postgres_lock_store.hpp>

#include <arpa/inet.h>
#include <chrono>
#include <cstdint>
#include <fstream>
#include <stdexcept>
#include <string>
#include <sys/socket.h>
#include <thread>
#include <vector>

namespace postgres_operations_test {

namespace coordination = joinery::coordination;
namespace extras = joinery::extras;
using namespace std::chrono_literals;
using coordination::outcome;
using extras::postgres_lock_store;
using extras_test::postgres_server;

namespace {

bool eventually(const auto& holds) { return extras_test::eventually(holds, 30s, 20ms); }
/// The first value that the commands give, once the server is up.
std::string sql(const std::string& where, const std::string& text) {
    REQUIRE(eventually([&] { return PQping(where.c_str()) == PQPING_OK; }));
    const extras::detail::postgres_connection to(PQconnectdb(where.c_str()));
    const extras::detail::postgres_result made(PQexec(to.get(), text.c_str()));
    const std::string error = PQerrorMessage(to.get());
    REQUIRE_MESSAGE(error.empty(), error);
    return PQntuples(made.get()) == 0 ? "" : PQgetvalue(made.get(), 0, 0);
}
postgres_lock_store open(const std::string& where) {
    sql(where, "SELECT 1");
    return postgres_lock_store(where);
}
/// An empty database in the server that the tests share.
std::string database(const std::string& name) {
    static const postgres_server shared;
    sql(shared.where(), "CREATE DATABASE " + name);
    return shared.where() + " dbname=" + name;
}
void configure(const std::string& where, const std::string& name, const std::string& value) {
    sql(where, "ALTER SYSTEM SET " + name + " = '" + value + "'");
    sql(where, "SELECT pg_reload_conf()");
    REQUIRE(eventually([&] { return sql(where, "SHOW " + name) == value; }));
}
coordination::lock new_lock() {
    return coordination::lock({.name = "lock", .id = extras::new_id(), .ttl = 60s});
}
coordination::fence hold(postgres_lock_store& store) {
    auto lock = new_lock();
    REQUIRE(extras::acquire(store, lock, 20s));
    return lock.fence();
}
coordination::answer put(postgres_lock_store& store, const std::string& name,
                         coordination::duration within = 10s) {
    return store.compare_and_set(name, store.read(name, 10s).version, "x", within);
}
template <class F>
std::string thrown_by(F f) {
    try {
        f();
    } catch (const std::runtime_error& failed) {
        return failed.what();
    }
    return "nothing";
}
bool has(const std::string& text, const char* part) { return text.find(part) != std::string::npos; }

/// Release 0.2's read and write of the cell "mixed", as commands.
struct earlier_release {
    std::string where;
    std::string began =
        "(('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint << 47)";

    std::string read() const {
        return sql(where, "SELECT greatest(max(version), " + began +
                              ") FROM joinery_cells WHERE name = 'mixed'");
    }
    bool set(const std::string& version) const {
        const std::string change = std::stoull(version) % (1ULL << 47U) == 0
                                       ? "INSERT INTO joinery_cells AS its SELECT 'mixed', " +
                                             began + " + 1, '' WHERE " + version + " = " + began +
                                             " ON CONFLICT (name) DO UPDATE SET version = "
                                             "excluded.version WHERE its.version < excluded.version"
                                       : "UPDATE joinery_cells SET version = version + 1 WHERE "
                                         "name = 'mixed' AND version = " +
                                             version + " AND version > " + began;
        return !sql(where, change + " RETURNING version").empty();
    }
};
// Of two writes from one state only the first is done, whichever release makes it.
void check_mixed(const std::string& where) {
    auto store = open(where);
    const earlier_release earlier{where};
    for (const bool earlier_first : {true, true, false, true, false}) {
        const auto its = earlier.read();
        const auto ours = store.read("mixed", 10s).version;
        if (earlier_first) CHECK(earlier.set(its));
        CHECK(store.compare_and_set("mixed", ours, "", 10s).what ==
              (earlier_first ? outcome::refused : outcome::done));
        CHECK(!earlier.set(its));
        CHECK(store.read("mixed", 10s).version > ours);
    }
}

/// Takes connections and says nothing, as a frozen machine does.
class silent_host {
public:
    silent_host() {
        sockaddr_in at{};
        at.sin_family = AF_INET;
        at.sin_addr.s_addr = ::inet_addr(extras_test::own_address().c_str());
        socklen_t size = sizeof at;
        REQUIRE(::bind(socket_, reinterpret_cast<sockaddr*>(&at), size) == 0);
        REQUIRE(::listen(socket_, 64) == 0);
        ::getsockname(socket_, reinterpret_cast<sockaddr*>(&at), &size);
        port_ = std::to_string(ntohs(at.sin_port));
    }
    silent_host(const silent_host&) = delete;
    silent_host& operator=(const silent_host&) = delete;
    ~silent_host() { ::close(socket_); }
    const std::string& port() const { return port_; }

private:
    int socket_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    std::string port_;
};

} // namespace

TEST_CASE("tokens rise over pg_upgrade and the next fail-over") {
    if (!extras_test::has_postgres()) return;
    postgres_server first;
    sql(first.where(), "SELECT 1");
    postgres_server primary(&first);
    sql(primary.where(), "SELECT pg_promote()");
    first.kill();
    auto store = open(primary.where());
    auto early = new_lock();
    REQUIRE(extras::acquire(store, early, 20s));
    const auto oldest = early.fence();
    REQUIRE(extras::release(store, early, 10s));
    REQUIRE(put(store, "mixed").what == outcome::done);

    primary.upgrade();
    sql(primary.where(), "SELECT 1");
    postgres_server standby(&primary);
    sql(standby.where(), "SELECT 1");
    standby.kill(); // so it misses what follows
    const auto old = hold(store);
    CHECK(old.token > oldest.token);
    check_mixed(primary.where());
    primary.kill();

    standby.start();
    sql(standby.where(), "SELECT pg_promote()");
    auto promoted = open(standby.where());
    const auto next = hold(promoted);
    CHECK(next.token > old.token);
    CHECK(promoted.write(old, "data", "old").what == outcome::refused);
    CHECK(promoted.write(next, "data", "next").what == outcome::done);
    check_mixed(standby.where());
}

TEST_CASE("a table of release 0.2 opens, and both releases share it") {
    if (!extras_test::has_postgres()) return;
    const auto where = database("earlier");
    sql(where, "CREATE TABLE joinery_cells (name text PRIMARY KEY, version bigint NOT NULL, value "
               "bytea NOT NULL);"
               "INSERT INTO joinery_cells VALUES ('kept', (1::bigint << 47) + 5, 'value')");
    check_mixed(where);
    CHECK(open(where).read("kept", 10s) ==
          coordination::answer{outcome::done, (1ULL << 47U) + 5, "value"});
}

TEST_CASE("roles with schemas of their own share one table") {
    if (!extras_test::has_postgres()) return;
    const auto where = database("roles");
    sql(where, "CREATE ROLE web LOGIN; CREATE SCHEMA AUTHORIZATION web;"
               "CREATE ROLE batch LOGIN; CREATE SCHEMA AUTHORIZATION batch");
    auto web = open(where + " user=web");
    const auto held = hold(web);
    CHECK(has(thrown_by([&] { open(where + " user=batch"); }), "permission denied"));
    sql(where, "GRANT USAGE ON SCHEMA web TO batch; GRANT SELECT, INSERT, UPDATE ON "
               "web.joinery_cells TO batch");
    auto batch = open(where + " user=batch");
    CHECK(batch.read(held.name, 10s) == web.read(held.name, 10s));

    sql(where,
        "CREATE TABLE IF NOT EXISTS batch.joinery_cells (LIKE web.joinery_cells INCLUDING ALL)");
    CHECK(has(thrown_by([&] { open(where + " user=batch"); }), "(batch, web)"));
    CHECK(open(where + " options=-csearch_path=web").read(held.name, 10s) ==
          web.read(held.name, 10s));
}

TEST_CASE("the schema is an option, and its name stays text") {
    if (!extras_test::has_postgres()) return;
    const auto where = database("named");
    auto usual = open(where);
    sql(where, R"(CREATE SCHEMA "a'b""; $$ \c")");
    postgres_lock_store other(where, {.schema = R"(a'b"; $$ \c)"});
    CHECK(put(other, "x").what == outcome::done);
    CHECK(usual.read("x", 10s).value.empty());
    CHECK_THROWS_AS(postgres_lock_store(where, {.schema = "absent"}), std::runtime_error);
}

TEST_CASE("behind PgBouncer a granted lock survives a crash, and writes need no "
          "prepared statement") {
    if (!extras_test::has_postgres()) return;
    if (!extras_test::has_pooler()) return;
    postgres_server server;
    configure(server.where(), "wal_writer_delay", "10s");
    open(server.where());
    configure(server.where(), "synchronous_commit", "off");
    auto store = open(server.start_pooler());
    for (int write = 0; write < 3; ++write) CHECK(put(store, "x").what == outcome::done);
    CHECK(!has(server.log(), "prepared statement"));
    const auto held = hold(store);
    REQUIRE(store.write(held, "data", "kept").what == outcome::done);
    const auto last = put(store, "x");
    server.kill();
    server.start();
    auto after = open(server.where());
    CHECK(after.read("x", 10s) == last);
    CHECK(after.read("data", 10s).value == "kept");
    CHECK(after.write(held, "data", "more").what == outcome::done);
}

TEST_CASE("a silent host is passed over, also by calls shorter than its timeout") {
    if (!extras_test::has_postgres()) return;
    const auto where = database("hosts");
    const silent_host silent;
    const auto hosts = " host=" + extras_test::own_address() + "," + extras_test::own_address();
    const auto port = sql(where, "SHOW port");
    postgres_lock_store store(where + hosts + " connect_timeout=2 port=" + silent.port() + "," +
                              port);
    CHECK(put(store, "x").what == outcome::done);

    postgres_server first;
    sql(first.where(), "CREATE DATABASE hosts");
    postgres_lock_store moving(where + hosts + "," + extras_test::own_address() +
                               " port=" + first.port() + "," + silent.port() + "," + port);
    first.kill();
    CHECK(eventually([&] { return moving.read("x", 200ms).value == "x"; }));
}

TEST_CASE("while the synchronous standby is away nothing is granted and no backends pile up") {
    if (!extras_test::has_postgres()) return;
    const postgres_server server;
    std::vector<postgres_lock_store> users;
    for (int i = 0; i < 3; ++i) users.push_back(open(server.where()));
    const auto before = put(users[0], "x");
    configure(server.where(), "synchronous_standby_names", "away");
    const auto waiting = [&](const std::string& kind) {
        return sql(server.where(), "SELECT count(*) FROM pg_stat_activity WHERE '" + kind +
                                       "' IN (wait_event, wait_event_type)");
    };
    // The checkpointer is the one that makes the setting count for commits.
    sql(server.where(), "CHECKPOINT");
    REQUIRE(put(users[0], "x", 1s).what == outcome::unknown);
    REQUIRE(eventually([&] { return waiting("SyncRep") == "1"; }));
    for (int round = 0; round < 4; ++round)
        for (auto& each : users) CHECK(put(each, "x", 100ms).what != outcome::done);
    CHECK(has(put(users[0], "other", 1s).reason, "synchronous standby"));
    CHECK(eventually([&] {
        for (auto& each : users) CHECK(each.read("x", 10s) == before);
        return waiting("Lock") == "0";
    }));
    CHECK(waiting("SyncRep") == "1");
    configure(server.where(), "synchronous_standby_names", "");
    CHECK(eventually([&] { return put(users[0], "x").what == outcome::done; }));
}

TEST_CASE("a cell whose wait for the standby is canceled is neither done nor read back") {
    if (!extras_test::has_postgres()) return;
    const auto where = database("canceled");
    auto store = open(where + " options=-cclient_min_messages=error");
    const auto held = hold(store);
    {
        const extras_test::canceled_commits canceled(where);
        CHECK(put(store, "x").what == outcome::unknown);
        CHECK(store.read("x", 10s).what == outcome::unavailable);
        CHECK(store.write(held, "data", "1").what == outcome::unknown);
    }
    CHECK(store.read("x", 10s).value == "x");
}

TEST_CASE("a fenced write keeps neither a read-only connection nor, if it freezes, the cell") {
    if (!extras_test::has_postgres()) return;
    const auto where = database("vanished");
    extras_test::dropping_proxy proxy(
        extras_test::own_address(), static_cast<std::uint16_t>(std::stoi(sql(where, "SHOW port"))));
    auto gone = open(where + " port=" + std::to_string(proxy.port())), next = open(where);
    const auto held = hold(gone);
    PQclear(PQexec(next.connection(), "SET default_transaction_read_only = on"));
    CHECK(next.write(held, "data", "1").what == outcome::unavailable);
    CHECK(next.write(held, "data", "1").what == outcome::done);

    const auto freeze = [&](PGconn* on) {
        proxy.freeze_next();
        PQsendQueryParams(on, "SELECT 1", 0, nullptr, nullptr, nullptr, nullptr, 0);
    };
    CHECK(gone.write(held, freeze, 300ms) != outcome::done);
    CHECK(eventually([&] { return put(next, held.name, 500ms).what == outcome::done; }));
}

TEST_CASE("a server that refuses connections is asked less and less often") {
    if (!extras_test::has_postgres()) return;
    const auto where = database("busy");
    sql(where, "CREATE ROLE limited LOGIN; CREATE SCHEMA AUTHORIZATION limited");
    auto store = open(where + " user=limited");
    sql(where, "ALTER ROLE limited CONNECTION LIMIT 0");
    PQclear(PQexec(store.connection(), "SELECT pg_terminate_backend(pg_backend_pid())"));
    const auto began = std::chrono::steady_clock::now();
    // The pauses double from 1/128 s at the least, whatever their random factor.
    for (int i = 0; i < 8; ++i) CHECK(has(store.read("x", 10s).reason, "too many connections"));
    CHECK(std::chrono::steady_clock::now() - began > 400ms);
}

TEST_CASE("tokens rise after a row is deleted and after a dump is restored") {
    if (!extras_test::has_postgres()) return;
    const auto where = database("restored" + std::to_string(extras::new_id()));
    auto store = open(where);
    auto running = new_lock();
    std::uint64_t last = 0;
    const auto work = [&] {
        REQUIRE(extras::acquire(store, running, 10s));
        CHECK(running.fence().token > last);
        last = running.fence().token;
        REQUIRE(extras::release(store, running, 10s));
    };
    work();
    SUBCASE("deleted") {
        for (const char* rows : {"name = 'lock'", "true"}) {
            sql(where, std::string("DELETE FROM joinery_cells WHERE ") + rows);
            work();
        }
    }
    SUBCASE("restored") {
        sql(where, "CREATE TABLE dump (LIKE joinery_cells INCLUDING ALL); INSERT INTO dump TABLE "
                   "joinery_cells");
        work();
        sql(where, "DROP TABLE joinery_cells; ALTER TABLE dump RENAME TO joinery_cells");
        work();
    }
}

TEST_CASE("a server that withholds its timeline, as Aurora does, is refused at once") {
    if (!extras_test::has_postgres()) return;
    const auto where = database("managed");
    sql(where, "CREATE ROLE tenant LOGIN; CREATE SCHEMA AUTHORIZATION tenant;"
               "REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn FROM PUBLIC");
    CHECK(has(thrown_by([&] { open(where + " user=tenant"); }), "pg_current_wal_lsn"));
}

TEST_CASE("a missing right and a wrong password throw, and no message has the password") {
    if (!extras_test::has_postgres()) return;
    const auto where = database("rights");
    open(where);
    sql(where,
        "CREATE ROLE reader LOGIN PASSWORD 'sesame'; GRANT SELECT ON joinery_cells TO reader");
    const auto rules = sql(where, "SHOW hba_file");
    const auto others = extras_test::read_file(rules);
    std::ofstream(rules) << "host all reader all scram-sha-256\n" << others;
    sql(where, "SELECT pg_reload_conf()");
    std::string said;
    CHECK(eventually([&] {
        said = thrown_by([&] { postgres_lock_store(where + " user=reader password=sesame2"); });
        return has(said, "password authentication failed");
    }));
    auto store = open(where + " user=reader password=sesame");
    CHECK(store.read("x", 10s).what == outcome::done);
    CHECK(has(thrown_by([&] { put(store, "x"); }), "permission denied"));
    sql(where, "ALTER ROLE reader PASSWORD 'changed'");
    PQclear(PQexec(store.connection(), "SELECT pg_terminate_backend(pg_backend_pid())"));
    CHECK(has(thrown_by([&] { store.read("x", 10s); }), "password authentication failed"));
    const auto own = extras_test::own_address();
    said += thrown_by([&] { postgres_lock_store{"postgres://u:sesame%zz@" + own}; });
    said += thrown_by([&] { postgres_lock_store{"postgres://" + own + ":sesame/x@" + own}; });
    CHECK(!has(said, "nothing"));
    CHECK_MESSAGE(!has(said, "sesame"), said);
}

} // namespace postgres_operations_test
