// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "../stores/key_value_checks.hpp"
#include "../stores/register_history.hpp"
#include "../support/dropping_proxy.hpp"
#include "../support/eventually.hpp"
#include "canceled_commits.hpp"
#include "postgres_server.hpp"

#include <extras/postgres/postgres.hpp>
#include <extras/postgres/postgres_sink.hpp>
#include <extras/postgres/postgres_snapshot.hpp>

#include <atomic>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace postgres_test {

namespace extras = joinery::extras;
namespace storage = joinery::storage;
using namespace std::chrono_literals;
using extras::isolation;
using extras::postgres;
using extras::postgres_transaction;
using extras_test::postgres_server;
using extras_test::wait_until;
using storage::action;
using storage::outcome;
using cause = storage::store_error::cause;
using clock = std::chrono::steady_clock;

namespace {

/// The first value of the result, by libpq alone. It waits for the server to start.
std::string sql(const postgres_server& on, const std::string& text) {
    extras::detail::postgres_connection with;
    wait_until([&] {
        with.reset(PQconnectdb(on.where().c_str()));
        return PQstatus(with.get()) == CONNECTION_OK;
    });
    const extras::detail::postgres_result made(PQexec(with.get(), text.c_str()));
    REQUIRE(std::string(PQerrorMessage(with.get())).empty());
    return PQntuples(made.get()) == 0 ? "" : extras::detail::text_at(made, 0, 0);
}
void configure(const postgres_server& on, const std::string& name, const std::string& value) {
    sql(on, "ALTER SYSTEM SET " + name + " = '" + value + "'");
    sql(on, "SELECT pg_reload_conf()");
    wait_until([&] { return sql(on, "SHOW " + name) == value; });
}
postgres_server& shared() {
    static postgres_server made;
    sql(made, "");
    return made;
}
std::string both(const postgres_server& one, const postgres_server& other) {
    const std::string at = extras_test::own_address();
    return one.where() + " host=" + at + "," + at + " port=" + one.port() + "," + other.port();
}
std::string refusal(cause why, const auto& call) {
    try {
        call();
    } catch (const storage::store_error& refused) {
        CHECK(refused.why == why);
        return refused.what();
    }
    return "nothing was refused";
}
void has(const std::string& text, const char* part) {
    INFO(text);
    CHECK(text.find(part) != std::string::npos);
}
std::string first(postgres_transaction& in, const std::string& text) {
    const auto rows = in.query(text);
    return rows.empty() ? "" : rows[0][0].value_or("NULL");
}

} // namespace

TEST_CASE("PostgreSQL passes the suite") {
    if (!extras_test::has_postgres()) return;
    const std::string where = shared().where();
    extras_test::passes_key_value_suite([&] {
        return std::make_unique<postgres>(where, postgres::options{.table = "a \"suite\"; --"});
    });
    if (!extras_test::has_pooler()) return;
    const std::string pooled = shared().start_pooler();
    extras_test::passes_key_value_suite(
        [&] { return std::make_unique<postgres>(pooled, postgres::options{.table = "pooled"}); },
        {.operations = 30, .largest_value = 1000});
}

TEST_CASE("batches that only check each other's keys exclude each other") {
    if (!extras_test::has_postgres()) return;
    constexpr std::size_t rounds = 200;
    const auto race = [where = shared().where()](const std::string& mine,
                                                 const std::string& other) {
        postgres db(where, {.table = "skew"});
        std::vector<outcome> all;
        for (std::size_t i = 0; i < rounds; ++i) {
            const std::string n = std::to_string(i), turn = "turn" + n;
            db.apply({{.key = turn + mine}}, 60s);
            for (const auto end = clock::now() + 10s; clock::now() < end;)
                if (db.get(turn + other).value) break;
            all.push_back(
                db.apply({{.key = mine + n},
                          {.key = other + n, .expect = storage::absent, .action = action::check}},
                         60s)
                    .outcome);
        }
        return all;
    };
    auto started = std::async(std::launch::async, race, "a", "b");
    const auto ours = race("b", "a"), theirs = started.get();
    std::size_t right = 0;
    for (std::size_t i = 0; i < rounds; ++i)
        right += std::minmax(ours[i], theirs[i]).first == outcome::ok &&
                 std::minmax(ours[i], theirs[i]).second == outcome::conflict;
    CHECK(right == rounds);
    CHECK(sql(shared(), "SELECT count(*) FROM skew") == std::to_string(3 * rounds));
}

TEST_CASE("a check that finds the key that it expects to be absent commits nothing") {
    if (!extras_test::has_postgres()) return;
    postgres db(shared().where(), {.table = "presence"});
    std::vector<storage::write> checks;
    for (int key = 0; key < 128; ++key) {
        REQUIRE(db.put(std::to_string(key), "value").ok());
        checks.push_back(
            {.key = std::to_string(key), .expect = storage::absent, .action = action::check});
    }
    std::vector<storage::batch> batches;
    batches.reserve(checks.size());
    for (const storage::write& each : checks) batches.emplace_back(&each, 1);

    const auto transaction_id = [] { return std::stoll(sql(shared(), "SELECT txid_current()")); };
    const auto before = transaction_id();
    for (const auto& each : db.apply_each(batches)) CHECK(each.outcome == outcome::conflict);
    CHECK(transaction_id() - before < 10); // autovacuum may take some
}

TEST_CASE("a check for absence passes only once no open transaction can make the key exist") {
    if (!extras_test::has_postgres()) return;
    postgres db(shared().where(), {.table = "absence"}), other(shared().where());
    const auto check = [&](std::chrono::milliseconds timeout = 5s) {
        return db.apply({{.key = "k", .expect = storage::absent, .action = action::check}}, timeout)
            .outcome;
    };
    const auto is_refused_during = [&](const char* statement) {
        outcome meanwhile = outcome::ok;
        const auto change = [&](postgres_transaction& open) {
            open.query(statement);
            meanwhile = check(300ms);
        };
        REQUIRE(other.transaction(isolation::read_committed, change).ok());
        return meanwhile != outcome::ok;
    };
    CHECK(check() == outcome::ok);
    CHECK(is_refused_during("INSERT INTO absence VALUES (false, 'k', '', 1, NULL)"));
    CHECK(check() == outcome::conflict);
    CHECK(is_refused_during("DELETE FROM absence"));
    CHECK(check() == outcome::ok);

    sql(shared(), "INSERT INTO absence VALUES (false, 'k', '', 1, now() - interval '1 s')");
    CHECK(is_refused_during("UPDATE absence SET expires = NULL"));
    CHECK(check() == outcome::conflict);
    sql(shared(), "UPDATE absence SET expires = now() - interval '1 s'");
    CHECK(check() == outcome::ok);
    CHECK(sql(shared(), "SELECT count(*) FROM absence") == "0");
}

TEST_CASE("batches with their keys in opposite orders do not deadlock") {
    if (!extras_test::has_postgres()) return;
    const std::string where = shared().where();
    postgres db(where, {.table = "crossed"});
    REQUIRE(db.apply({{"b"}}, 60s).ok());
    const auto cross = [&](const char* from, const char* to, action what) {
        return postgres(where, {.table = "crossed"})
            .apply({{.key = from, .action = what}, {"b"}, {to}}, 60s)
            .ok();
    };
    for (const action what : {action::put, action::check}) {
        std::future<bool> up, down;
        const auto hold_middle = [&](postgres_transaction& in) {
            in.query("SELECT FROM crossed WHERE key = 'b' FOR UPDATE");
            up = std::async(std::launch::async, cross, "a", "c", what);
            down = std::async(std::launch::async, cross, "c", "a", what);
            wait_until([&] {
                return first(in, "SELECT count(*) FROM pg_locks WHERE NOT granted") == "2";
            });
        };
        REQUIRE(db.transaction(isolation::read_committed, hold_middle, 60s).ok());
        CHECK(up.get());
        CHECK(down.get());
    }
}

TEST_CASE("a wrong connection string is an error, and no outage") {
    CHECK_THROWS_AS(postgres("host='open"), std::invalid_argument);
    CHECK_THROWS_AS(postgres("host=a,b,c port=1,2"), std::invalid_argument);
    if (!extras_test::has_postgres()) return;
    for (const char* wrong : {" port=abc", " port=70000", " sslmode=abc", " keepalives=abc"}) {
        postgres db(shared().where() + wrong);
        has(refusal(cause::denied, [&] { db.get("a", {.timeout = 1s}); }), "invalid");
    }
}

TEST_CASE("writers delete expired rows, and a page of large values is cut short") {
    if (!extras_test::has_postgres()) return;
    postgres db(shared().where(), {.table = "brief"});
    std::vector<storage::write> many(100, {.ttl = 1ms});
    for (const char* round : {"a", "b"}) {
        for (std::size_t i = 0; i < many.size(); ++i) many[i].key = round + std::to_string(i);
        REQUIRE(db.apply(many, 60s).ok());
        std::this_thread::sleep_for(5ms);
    }
    CHECK(sql(shared(), "SELECT count(*) FROM brief WHERE key < 'b'") == "0");
    REQUIRE(db.apply({{"x", std::string(16U << 20U, 'x')}, {"y", "y"}}, 60s).ok());
    const auto page = db.scan("", "", 10, {.timeout = 60s});
    CHECK(page.entries.size() == 1);
    CHECK(db.scan("", page.cursor).entries.at(0).key == "y");
}

TEST_CASE("commits stay synchronous when a reload turns synchronous_commit off") {
    if (!extras_test::has_postgres()) return;
    const postgres_server& server = shared();
    postgres db(server.where(), {.table = "durable"});
    REQUIRE(db.get("a", {.timeout = 60s}).ok());
    sql(server, "CREATE FUNCTION insist() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN "
                "ASSERT current_setting('synchronous_commit') = 'on'; RETURN NULL; END$$;"
                "CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT OR UPDATE OR DELETE ON durable "
                "INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION insist()");
    configure(server, "synchronous_commit", "off");
    CHECK(db.put("a", "1", storage::absent).ok());
    CHECK(db.put("a", "2", storage::unchanged(db.get("a"))).ok());
    CHECK(db.put("a", "3").ok());
    CHECK(db.apply({{"a", "4"}, {"b", "4"}}).ok());
    CHECK(db.erase("a").ok());
    configure(server, "synchronous_commit", "on");
}

TEST_CASE("a register in PostgreSQL is linearizable while connections are cut") {
    if (!extras_test::has_postgres()) return;
    extras_test::dropping_proxy proxy(extras_test::own_address(),
                                      static_cast<std::uint16_t>(std::stoi(shared().port())));
    const std::string where = shared().where() + " port=" + std::to_string(proxy.port());
    postgres db(where);
    REQUIRE(db.apply({{"lost", "1"}}, 60s).ok());
    proxy.drop_next();
    const auto lost = db.put("lost", "2");
    CHECK(lost.outcome == outcome::unknown);
    CHECK(db.get("lost").version == lost.version);
    proxy.drop_next();
    CHECK(db.get("lost").value == "2");
    proxy.drop_next();
    CHECK(db.transaction(isolation::serializable, [](auto&) {}).outcome == outcome::unavailable);
    CHECK(db.transaction(isolation::serializable, [&](auto& in) {
                CHECK_THROWS_AS(db.get("lost"), std::logic_error);
                in.query("SELECT");
                proxy.drop_next();
            }).outcome == outcome::unknown);

    const auto cut = [&] {
        for (int i = 0; i < 40; ++i, std::this_thread::sleep_for(15ms)) proxy.drop_next();
    };
    auto writes = extras_test::check_register([&] { return std::make_unique<postgres>(where); },
                                              {.disturb = cut});
    CHECK(writes[outcome::unknown] > 0);
}

TEST_CASE("anomalies occur exactly where the isolation level allows") {
    if (!extras_test::has_postgres()) return;
    postgres one(shared().where()), other(shared().where());
    sql(shared(), "CREATE TABLE t (id int PRIMARY KEY, n int)");
    const std::string sum = "SELECT sum(n) FROM t", raise = "UPDATE t SET n = n + 1 WHERE id = 1";
    for (const isolation level : {isolation::read_uncommitted, isolation::read_committed,
                                  isolation::repeatable_read, isolation::serializable}) {
        CAPTURE(static_cast<int>(level));
        int runs = 0;
        // Reads, lets another transaction commit the first time, and goes on with what it has read.
        const auto meet = [&](const std::string& read, const std::string& between, auto then) {
            sql(shared(), "DELETE FROM t; INSERT INTO t VALUES (1, 1), (2, 1)");
            const int before = runs;
            const auto body = [&](postgres_transaction& in) {
                const std::string seen = first(in, read);
                if (runs++ == before)
                    REQUIRE(
                        other.transaction(level, [&](auto& its) { its.query(between); }, 60s).ok());
                then(in, seen);
            };
            REQUIRE(one.transaction(level, body, 60s).ok());
            return sql(shared(), sum);
        };
        const bool is_weak = level < isolation::repeatable_read;
        meet(sum, "SELECT", [&](auto& in, const std::string&) { // dirty read
            in.query(raise);
            CHECK(other.transaction(level, [&](auto& its) { CHECK(first(its, sum) == "2"); }).ok());
        });
        for (const std::string& change : {raise, std::string("INSERT INTO t VALUES (3, 1)")})
            meet(sum, change, [&](auto& in, const std::string& seen) { // non-repeatable, phantom
                CHECK((first(in, sum) != seen) == is_weak);
            });
        CHECK(meet("SELECT n FROM t WHERE id = 1", raise, [](auto& in, const std::string& seen) {
                  in.query("UPDATE t SET n = $1::int + 1 WHERE id = 1", {seen}); // lost update
              }) == (is_weak ? "3" : "4"));
        CHECK(meet(sum, "UPDATE t SET n = 0 WHERE id = 2 AND (" + sum + ") = 2",
                   [](auto& in, const std::string& seen) { // write skew
                       if (seen == "2") in.query("UPDATE t SET n = 0 WHERE id = 1");
                   }) == (level == isolation::serializable ? "1" : "0"));
        MESSAGE("transactions run again: ", runs - 5);
    }
}

TEST_CASE("a transaction runs again after a deadlock, and no failed one commits") {
    if (!extras_test::has_postgres()) return;
    const std::string where = shared().where() + " options=-cdeadlock_timeout=20ms";
    std::atomic<int> runs = 0;
    const auto cross = [&](const char* mine, const char* other) {
        return postgres(where)
            .transaction(
                isolation::read_committed,
                [&](auto& in) {
                    in.query("SELECT pg_advisory_xact_lock($1)", {mine});
                    for (++runs; runs < 2;) std::this_thread::sleep_for(1ms);
                    in.query("SELECT pg_advisory_xact_lock($1)", {other});
                },
                60s)
            .ok();
    };
    auto started = std::async(std::launch::async, cross, "1", "2");
    CHECK(cross("2", "1"));
    CHECK(started.get());
    CHECK(runs >= 3);

    postgres db(where);
    sql(shared(), "CREATE TABLE u (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)");
    const auto after_insert = [&](auto then, std::chrono::milliseconds timeout = 60s) {
        return db
            .transaction(
                isolation::read_committed,
                [&](postgres_transaction& in) {
                    in.query("INSERT INTO u VALUES (1), ($1)", {std::nullopt});
                    then(in);
                },
                timeout)
            .outcome;
    };
    CHECK_THROWS_AS(after_insert([](auto&) { throw 1; }), int);
    CHECK_THROWS_AS(after_insert([](auto& in) { CHECK_THROWS(in.query("SELECT 1/0")); }),
                    extras::postgres_error);
    CHECK_THROWS_AS(after_insert([](auto& in) { in.query("INSERT INTO u VALUES (1)"); }),
                    extras::postgres_error);
    CHECK_THROWS_AS(after_insert([](auto& in) { in.query("ROLLBACK"); }), std::logic_error);
    CHECK(after_insert([](auto& in) { in.query("SELECT pg_sleep(0.5)"); }, 200ms) ==
          outcome::unavailable);
    CHECK(after_insert([](auto&) {}) == outcome::ok);
    CHECK(sql(shared(), "SELECT count(*) FROM u") == "2");
}

TEST_CASE("calls to a stopped PostgreSQL keep their timeout") {
    if (!extras_test::has_postgres()) return;
    postgres db(shared().where());
    REQUIRE(db.apply({{"stopped", "1"}}, 60s).ok());
    ::pid_t backend = 0;
    REQUIRE(db.transaction(isolation::read_committed, [&](auto& in) {
                  backend = std::stoi(first(in, "SELECT pg_backend_pid()"));
              }).ok());
    const ::pid_t all[] = {backend, shared().process()};
    for (const ::pid_t each : all) ::kill(each, SIGSTOP);
    const auto start = clock::now();
    CHECK(db.apply({{"stopped", std::string(16U << 20U, 'x')}}, 200ms).outcome == outcome::unknown);
    CHECK(db.apply({{"stopped", "3"}}, 100ms).outcome == outcome::unavailable);
    CHECK(db.get("stopped", {.timeout = 100ms}).outcome == outcome::unavailable);
    CHECK(clock::now() - start < 8s);
    for (const ::pid_t each : all) ::kill(each, SIGCONT);
    CHECK(db.get("stopped", {.timeout = 60s}).value == "1");
    CHECK(db.failovers() == 0);
}

TEST_CASE("a client that vanishes while it sends keeps no lock") {
    if (!extras_test::has_postgres()) return;
    extras_test::dropping_proxy proxy(extras_test::own_address(),
                                      static_cast<std::uint16_t>(std::stoi(shared().port())));
    const std::string where = shared().where(), large(200'000, 'x');
    postgres gone(where + " port=" + std::to_string(proxy.port()));
    const storage::version seen = gone.apply({{"manifest", "old"}}, 60s).version;
    SUBCASE("a batch") {
        proxy.freeze_next();
        CHECK(!gone.apply({{"part", large}, {"manifest", "gone", seen}}, 300ms).ok());
    }
    SUBCASE("one statement") {
        proxy.freeze_next();
        CHECK(!gone.apply({{"manifest", "gone"}}, 300ms).ok());
        postgres impatient(where + " options=-clock_timeout=200"); // which keeps its connection
        CHECK(coordination_test::wait_for([&] { return impatient.put("manifest", "new").ok(); }));
    }
    SUBCASE("a transaction") {
        const auto freeze = [&](postgres_transaction& in) {
            in.query("DELETE FROM joinery_values WHERE key = 'manifest'");
            proxy.freeze_next();
            in.query("SELECT $1::text", {large});
        };
        CHECK(!gone.transaction(isolation::read_committed, freeze, 300ms).ok());
    }
    CHECK(coordination_test::wait_for(
        [&] { return postgres(where).apply({{"manifest", "new"}}, 500ms).ok(); }));
    CHECK(!postgres(where).get("part").value);
}

TEST_CASE("a slow client keeps its locks until its timeout") {
    if (!extras_test::has_postgres()) return;
    const std::string where = shared().where();
    std::optional<postgres> slow;
    std::future<void> call; // it ends when the proxy does
    extras_test::dropping_proxy proxy(extras_test::own_address(),
                                      static_cast<std::uint16_t>(std::stoi(shared().port())));
    REQUIRE(
        slow.emplace(where + " port=" + std::to_string(proxy.port())).apply({{"slow"}}, 60s).ok());
    proxy.freeze_next();
    call = std::async(std::launch::async,
                      [&] { slow->apply({{.key = "slow", .action = action::erase}}, 1h); });
    const std::string stalled = "SELECT count(*) FROM pg_stat_activity WHERE backend_xid IS NOT "
                                "NULL AND wait_event = 'ClientRead'";
    wait_until([&] { return sql(shared(), stalled) == "1"; });
    for (const auto timeout : {2100ms, 200ms})
        CHECK(!postgres(where).apply({{"slow"}}, timeout).ok());
}

TEST_CASE("a canceled wait for the standby is unknown, also if the role hides warnings") {
    if (!extras_test::has_postgres()) return;
    postgres db(shared().where() + " options=-cclient_min_messages=error", {.table = "quiet"});
    REQUIRE(db.apply({{"a", "1"}}, 60s).ok());
    const extras_test::canceled_commits canceled(shared().where());
    for (const action what : {action::put, action::check, action::erase, action::erase})
        CHECK(db.apply({{.key = "a", .action = what}}, 60s).outcome == outcome::unknown);
    const auto create = [](postgres_transaction& in) { in.query("CREATE TABLE unconfirmed ()"); };
    CHECK(db.transaction(isolation::read_committed, create, 60s).outcome == outcome::unknown);
}

TEST_CASE("a transaction leaves a connection that has become read-only") {
    if (!extras_test::has_postgres()) return;
    postgres db(shared().where());
    const auto run = [&](const char* text) {
        return db.transaction(isolation::read_committed, [&](auto& in) { in.query(text); }, 60s);
    };
    REQUIRE(run("SET default_transaction_read_only = on").ok());
    CHECK_THROWS_AS(run("CREATE TABLE followed ()"), extras::postgres_error);
    CHECK(run("CREATE TABLE followed ()").ok());
}

TEST_CASE("one host that withholds its timeline stores values, and several are unsupported") {
    if (!extras_test::has_postgres()) return;
    sql(shared(), "CREATE SCHEMA managed; CREATE FUNCTION managed.pg_current_wal_lsn() RETURNS "
                  "pg_lsn LANGUAGE plpgsql AS $$BEGIN RAISE SQLSTATE '55000'; END$$");
    const std::string managed = " options=-csearch_path=managed,pg_catalog";
    postgres one(shared().where() + managed), two(both(shared(), shared()) + managed);
    CHECK(one.put("a", "1", storage::absent).ok());
    CHECK(one.get("a", {.stale = true}).value == "1");
    CHECK(one.standbys().empty());
    CHECK(one.failovers() == 0);
    has(refusal(cause::unsupported, [&] { two.get("a"); }), "timeline");
}

TEST_CASE("a failed connect has its reason, unless that may quote the password") {
    if (!extras_test::has_postgres()) return;
    const std::string at = extras_test::own_address() + ":" + shared().port();
    const auto reason = [](const std::string& uri) {
        return refusal(cause::denied, [&] { postgres("postgres://" + uri).get("a", {60s}); });
    };
    has(reason(at + "/postgres?user=me@corp"), "role \"me@corp\" does not exist");
    has(reason("u:secret@" + at + "/postgres?user=me@corp"), "does not exist");
    has(reason(at + "/secret@db?user=me@corp"), "withheld");
    has(reason("db?password=secret@" + at), "withheld");
}

TEST_CASE("TLS is verified, and a password rotates under load") {
    if (!extras_test::has_postgres()) return;
    if (!joinery_test::has_program("/usr/bin/openssl")) return;
    postgres_server& server = shared();
    const std::string data = server.data(), address = extras_test::own_address();
    const std::string make =
        "cd " + data +
        " && exec 2>/dev/null && openssl req -new -nodes -newkey ec -pkeyopt "
        "ec_paramgen_curve:prime256v1 -subj /CN=db.test -keyout server.key -out request && "
        "openssl x509 -req -in request -signkey server.key -days 1 -out server.crt && "
        "openssl x509 -req -in request -signkey server.key -days -1 -out old.crt && "
        "chmod 600 server.key && chown --reference=. server.key *.crt && "
        "sed -i '1i host all app all scram-sha-256' pg_hba.conf";
    REQUIRE(std::system(make.c_str()) == 0);
    const auto where = [&](const char* name, const char* root = "/server.crt") {
        return server.where() + " hostaddr=" + address + " host=" + name + " sslrootcert=" + data +
               root;
    };
    const auto denial = [](const std::string& at, const postgres::options& with = {}) {
        return refusal(cause::denied, [&] { postgres(at, with).get("k", {.timeout = 20s}); });
    };
    has(denial(where("db.test")), "does not support SSL");
    configure(server, "ssl", "on");
    has(denial(where("other.test")), "does not match host name");

    sql(server, "CREATE ROLE app SUPERUSER LOGIN PASSWORD 'secret0'");
    const std::string file = data + "/password", app = where("db.test") + " user=app";
    has(denial(app, {.password_file = file}), "cannot read");
    std::ofstream(file) << "secret0\n";
    postgres db(app, {.password_file = file});
    for (const std::string next : {"secret1", "secret2", "secret3"}) {
        REQUIRE(db.apply({{"rotated", next}}, 60s).ok());
        sql(server, "ALTER ROLE app PASSWORD '" + next + "'");
        CHECK(db.put("rotated", next).ok());
        CHECK(denial(app, {.password_file = file}).find("secret") == std::string::npos);
        std::ofstream(file) << next << "\n";
        CHECK(sql(server, "SELECT version, pg_terminate_backend(pid, 60000) FROM pg_stat_ssl JOIN "
                          "pg_stat_activity USING (pid) WHERE usename = 'app'") == "TLSv1.3");
    }
    CHECK(db.apply({{"rotated", "last"}}, 60s).ok());

    // This stands for pg_dump, and keeps its arguments.
    extras::postgres_sink(where("db.test")).read_key({});
    extras::postgres_snapshot snapshot(where("db.test"), {},
                                       {"sh", "-c", "echo \"$@\" >" + data + "/arguments"});
    snapshot.take();
    snapshot.save(data + "/dump");
    std::string arguments;
    std::getline(std::ifstream(data + "/arguments"), arguments);
    has(arguments, "sslmode='verify-full'");
    has(arguments, "ssl_min_protocol_version='TLSv1.3'");

    configure(server, "ssl_max_protocol_version", "TLSv1.2");
    CHECK(!postgres(where("db.test")).get("k", {.timeout = 300ms}).ok());
    const std::string older = " ssl_min_protocol_version=TLSv1.2";
    CHECK(postgres(where("db.test") + older).get("k", {.timeout = 60s}).ok());
    configure(server, "ssl_cert_file", "old.crt");
    has(denial(where("db.test", "/old.crt") + older), "certificate verify failed");
    configure(server, "ssl", "off");
}

TEST_CASE("standbys answer stale reads only while they are recent enough") {
    if (!extras_test::has_postgres()) return;
    const postgres_server standby(&shared());
    sql(standby, "");
    postgres db(both(standby, shared()), {.max_lag = 1h});
    postgres strict(both(standby, shared()), {.max_lag = 100ms});
    const auto read = [](postgres& from) { return from.get("lag", {60s, true}).value; };
    REQUIRE(db.apply({{"lag", "1"}}, 60s).ok());
    for (postgres* each : {&db, &strict})
        wait_until([&] { return read(*each) == "1" && each->standby_reads() > 0; });
    sql(standby, "SELECT pg_wal_replay_pause()");
    wait_until([&] { return sql(standby, "SELECT pg_get_wal_replay_pause_state()") == "paused"; });
    REQUIRE(postgres(shared().where()).put("lag", "2").ok());
    CHECK(read(db) == "1");
    CHECK(db.get("lag").value == "2");
    std::this_thread::sleep_for(100ms);
    CHECK(read(strict) == "2");
    REQUIRE(db.put("lag", "3").ok());
    CHECK(read(db) == "3");
    const auto lag = db.standbys(60s).at(0).lag;
    MESSAGE("bytes of lag: ", lag);
    CHECK(lag > 0);
    sql(standby, "SELECT pg_wal_replay_resume()");
    wait_until([&] { return db.standbys(60s).at(0).lag == 0; });
    const auto before = db.standby_reads();
    CHECK(db.scan("lag", "", 10, {60s, true}).entries.at(0).value == "3");
    CHECK(db.standby_reads() == before + 1);
}

TEST_CASE("a failover is followed, and the old primary is never written to") {
    if (!extras_test::has_postgres()) return;
    postgres_server& old = shared();
    postgres_server next(&old);
    sql(next, "");
    const std::string where = both(old, next);
    postgres db(where), idle(where);
    REQUIRE(idle.apply({{"kept", "0"}}, 60s).ok());

    configure(old, "synchronous_standby_names", "*");
    wait_until([&] { return sql(old, "SELECT sync_state FROM pg_stat_replication") == "sync"; });
    auto writer = std::async(std::launch::async, [&] {
        std::vector<std::string> acknowledged;
        for (int i = 0; db.failovers() == 0 && i < 1'000'000; ++i)
            if (db.put("n" + std::to_string(i), "").ok())
                acknowledged.push_back("n" + std::to_string(i));
        return acknowledged;
    });
    wait_until([&] { return idle.get("n50").value.has_value(); });
    old.kill();
    next.promote();
    const auto acknowledged = writer.get();
    MESSAGE("acknowledged: ", acknowledged.size(), ", failovers: ", db.failovers());
    CHECK(db.failovers() == 1);
    CHECK(std::ranges::all_of(db.get_each(acknowledged),
                              [](auto& it) { return it.value.has_value(); }));

    old.start();
    configure(old, "synchronous_standby_names", "");
    CHECK(idle.apply({{"after", "idle"}}, 60s).ok());
    CHECK(idle.failovers() == 1);
    CHECK(postgres(where).apply({{"after", "new"}}, 60s).ok());
    CHECK(db.get("after", {60s, true}).value == "new");
    next.kill();
    const auto refused = db.apply({{"after", "alone"}}, 1s);
    CHECK(refused.outcome == outcome::unavailable);
    CHECK(sql(old, "SELECT count(*) FROM joinery_values WHERE key = 'after'") == "0");
    MESSAGE(refused.reason);
}

TEST_CASE("a write that its synchronous standby lacks is unknown, and may be lost") {
    if (!extras_test::has_postgres()) return;
    postgres_server& old = shared();
    postgres db(old.where());
    REQUIRE(db.apply({{"alone", "replicated"}}, 60s).ok());
    postgres_server next(&old);
    sql(next, "");
    next.kill();
    configure(old, "synchronous_standby_names", "*");
    const std::string waiting = " FROM pg_stat_activity WHERE wait_event = 'SyncRep'";
    int unknown = 0;
    wait_until([&] {
        if (db.apply({{"waits", ""}}, 300ms).outcome == outcome::unknown) ++unknown;
        return sql(old, "SELECT count(*)" + waiting) == "1";
    });
    CHECK(unknown > 0);
    has(db.apply({{"more", ""}}, 60s).reason, "waits for a synchronous standby");
    CHECK(db.get("alone").ok());

    postgres other(both(old, next));
    auto canceled = std::async(std::launch::async, [&] { return other.apply({{"c", ""}}, 60s); });
    wait_until([&] { return sql(old, "SELECT count(*)" + waiting) == "2"; });
    const storage::write none{.key = "none", .expect = storage::absent, .action = action::check};
    CHECK(postgres(old.where()).apply({none}, 2s).outcome == outcome::unknown);
    sql(old, "SELECT pg_cancel_backend(pid)" + waiting);
    CHECK(canceled.get().outcome == outcome::unknown);

    configure(old, "synchronous_standby_names", "");
    const auto lost = other.apply({{"alone", "lost"}}, 60s);
    REQUIRE(lost.ok());
    old.kill();
    next.start();
    sql(next, "");
    next.promote();
    CHECK(other.get("alone", {.timeout = 60s}).value == "replicated");
    CHECK(other.failovers() == 1);
    CHECK(other.put("alone", "late", lost.version).outcome == outcome::conflict);
    old.start();
}

} // namespace postgres_test
