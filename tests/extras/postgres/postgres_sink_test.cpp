// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <doctest/doctest.h>

#include "../../cases.hpp"
#include "../connectors/live_steps.hpp"
#include "../connectors/sql_sink_cases.hpp"
#include "../connectors/steps.hpp"
#include "../support/child.hpp"
#include "../support/dropping_proxy.hpp"
#include "canceled_commits.hpp"
#include "postgres_server.hpp"

#include <extras/job_archive.hpp>
#include <extras/postgres/postgres.hpp>
#include <extras/postgres/postgres_lock_store.hpp>
#include <extras/postgres/postgres_sink.hpp>
#include <extras/postgres/postgres_snapshot.hpp>

#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <limits>
#include <optional>
#include <string>
#include <vector>

namespace postgres_sink_test {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using namespace std::chrono_literals;
using coordination_test::wait_for;
using extras::postgres_sink;
using extras_test::expect_none;
using extras_test::live_key;
using extras_test::live_step;
using extras_test::postgres_server;
using transaction = postgres_sink::transaction;

namespace {

postgres_server& server() {
    static postgres_server shared;
    return shared;
}
void await(const std::string& where) {
    REQUIRE(wait_for([&] { return PQping(where.c_str()) == PQPING_OK; }, 60s));
}

template <class F>
void retry(F f) {
    REQUIRE(wait_for([&] {
        try {
            f();
            return true;
        } catch (const stream::store_failure&) {
            return false;
        }
    }));
}

/// An empty schema in the server that the tests share.
struct database {
    database() {
        await(where);
        ask("CREATE SCHEMA " + schema);
    }
    postgres_sink open(const std::string& name = {}) const {
        return {where + detour, {.name = name}};
    }
    std::string ask(const std::string& sql) const {
        const extras::detail::postgres_connection to(PQconnectdb(where.c_str()));
        const extras::detail::postgres_result made(PQexec(to.get(), sql.c_str()));
        REQUIRE(std::string(PQerrorMessage(to.get())) == "");
        std::string all;
        for (int row = 0; row < PQntuples(made.get()); ++row)
            for (int column = 0, count = PQnfields(made.get()); column < count; ++column)
                all += extras::detail::text_at(made, row, column) + "|\n"[column + 1 == count];
        return all;
    }

    inline static int made_so_far = 0;
    std::string schema = "s" + std::to_string(++made_so_far);
    std::string where = server().where() + " options='-cTimeZone=UTC -csearch_path=" + schema + "'";
    std::string detour; ///< of the sinks
};

} // namespace

TEST_CASE("with a root certificate, no client of PostgreSQL logs in without TLS") {
    if (!extras_test::has_postgres()) return;
    const database its;
    const auto check = [](const std::string& where) {
        const doctest::Contains refusal("does not support SSL");
        CHECK_THROWS_WITH(postgres_sink(where).read_key({}), refusal);
        CHECK_THROWS_WITH(extras::postgres_lock_store{where}, refusal);
        CHECK_THROWS_WITH(extras::postgres_snapshot(where).take(), refusal);
        CHECK_THROWS_WITH(extras::postgres(where).get("key", {.timeout = 20s}), refusal);
    };
    check(its.where + " sslrootcert=ca.pem");
    ::setenv("PGSSLROOTCERT", "ca.pem", 1);
    check(its.where);
    CHECK_NOTHROW(extras::postgres_lock_store{its.where + " sslmode=disable"});
    ::unsetenv("PGSSLROOTCERT");
}

TEST_CASE("PostgreSQL is a live sink, also for two rivals") {
    if (!extras_test::has_postgres()) return;
    database its;
    auto suite = extras_test::suite_for(its, "serial");
    expect_none(suite.run());
    expect_none(suite.run_rivals(joinery_test::share_of(100'000U), 100));
}

TEST_CASE("the rows of a commit whose reply is lost appear once") {
    if (!extras_test::has_postgres()) return;
    database its;
    extras_test::dropping_proxy proxy(extras_test::own_address(),
                                      static_cast<std::uint16_t>(std::stoi(server().port())));
    its.detour = " port=" + std::to_string(proxy.port());
    expect_none(extras_test::suite_for(its, "serial").run_failure([&] { proxy.drop_next(); }));

    auto sink = its.open();
    CHECK_THROWS_AS(sink.commit(live_step(1), [&](transaction&) { proxy.drop_next(); }),
                    stream::store_failure);
    CHECK(sink.read_key({}) == live_key(1));
}

TEST_CASE("a server that is killed during a step keeps what it has confirmed") {
    if (!extras_test::has_postgres()) return;
    database its;
    expect_none(extras_test::suite_for(its, "serial").run_failure([] {
        server().kill();
        server().start();
    }));
}

TEST_CASE("a sink and an archive that start while the server is away wait for it; only a wrong "
          "option or a missing right ends the run") {
    if (!extras_test::has_postgres()) return;
    const database its;
    server().kill(SIGINT);
    auto sink = its.open();
    sink.execute("CREATE TABLE early (n integer)");
    sink.execute("ALTER TABLE early ADD word text");
    CHECK_THROWS_AS(sink.execute("DELETE FROM early"), stream::store_failure);
    CHECK_THROWS_AS(sink.read_key({}), stream::store_failure);
    auto mistaken = its.open();
    mistaken.execute("CREATE nonsense");
    postgres_sink stranger(its.where + " user=stranger");
    CHECK_THROWS_WITH(postgres_sink(its.where + " sslmode=wrong"), doctest::Contains("sslmode"));
    extras::postgres store(its.where);
    const auto archive = extras::job_archive(store, "early")();
    archive->send({stream::archive_request::kind::list});

    server().start();
    await(its.where);
    retry([&] { sink.commit(live_step(1), [](transaction& db) { db.insert("early", 1, "a"); }); });
    CHECK(its.ask("SELECT * FROM early") == "1|a\n");
    CHECK_THROWS_AS(mistaken.read_key({}), extras::sink_error);
    CHECK_THROWS_WITH(stranger.read_key({}), doctest::Contains("cannot connect"));
    CHECK_THROWS_WITH(postgres_sink(its.where + " user=stranger"), doctest::Contains("stranger"));
    CHECK(wait_for(
        [&] {
            const auto answer = archive->poll_answer();
            if (answer && !answer->is_done) archive->send({stream::archive_request::kind::list});
            return answer && answer->is_done;
        },
        60s));
}

TEST_CASE("a sink works behind a pooler") {
    if (!extras_test::has_postgres()) return;
    if (!extras_test::has_pooler()) return;
    database its;
    its.ask("ALTER ROLE joinery SET search_path = " + its.schema);
    const std::string pooled = server().start_pooler();
    await(pooled);
    its.detour = " options='' " + pooled;
    expect_none(extras_test::suite_for(its, "serial").run());
}

TEST_CASE("text stays text, whatever its bytes") {
    if (!extras_test::has_postgres()) return;
    database its;
    its.detour = " client_encoding=LATIN1";
    extras_test::check_text_stays_text(its);
    its.ask("CREATE DATABASE latin ENCODING 'LATIN1' TEMPLATE template0");
    CHECK_THROWS_WITH(postgres_sink(its.where + " dbname=latin"), doctest::Contains("LATIN1"));
}

TEST_CASE(
    "a dead letter's key, time and headers are stored, also in a table without their columns") {
    if (!extras_test::has_postgres()) return;
    database its;
    extras_test::check_letter_details(its);
}

TEST_CASE("a table of dead letters gets its missing columns only when its owner needs them") {
    if (!extras_test::has_postgres()) return;
    const database its;
    its.open();
    its.ask(
        "ALTER TABLE joinery_dead_letters DROP record_key, DROP record_time, DROP record_headers");
    const auto with_key = [](int number) {
        auto step = live_step(number);
        step.dead_letters = {{.key = "anna"}};
        return step;
    };
    const auto no_rows = [](transaction&) {};
    its.ask("CREATE ROLE guest LOGIN; GRANT USAGE ON SCHEMA " + its.schema +
            " TO guest; GRANT SELECT, INSERT, UPDATE ON joinery_steps TO guest; "
            "GRANT INSERT ON joinery_dead_letters TO guest");
    postgres_sink guest(its.where + " user=guest");
    CHECK(guest.commit(with_key(1), no_rows) == live_key(1));

    // A backup reads the table, which holds up neither the start nor a step without details.
    extras::detail::postgres_connection backup(PQconnectdb(its.where.c_str()));
    PQclear(PQexec(backup.get(), "BEGIN; SELECT FROM joinery_dead_letters"));
    postgres_sink owner(its.where, {.timeout = 2s});
    auto plain = live_step(2);
    plain.dead_letters = {{.offset = 1}};
    CHECK(owner.commit(plain, no_rows) == live_key(2));
    CHECK_THROWS_AS(owner.commit(with_key(3), no_rows), stream::store_failure);
    backup.reset();
    retry([&] { owner.commit(with_key(3), no_rows); });

    CHECK(guest.commit(with_key(4), no_rows) == live_key(4));
    CHECK(its.ask("SELECT count(*), count(record_key) FROM joinery_dead_letters") == "4|2\n");
}

TEST_CASE("a mistake ends the run with the server's message") {
    if (!extras_test::has_postgres()) return;
    database its;
    extras_test::check_mistakes(
        its, {"relation \"missing\" does not exist", "leave out its column b", "duplicate key"});
    auto sink = its.open();
    CHECK_THROWS_AS(sink.commit(live_step(2), [&](transaction&) { sink.execute("SELECT 1"); }),
                    extras::sink_error);
    CHECK_THROWS_AS(sink.execute("EXECUTE missing"), stream::store_failure); // maybe a pooler
    CHECK_THROWS_AS(sink.execute("EXECUTE missing"), extras::sink_error);
    CHECK(sink.read_key({}) == live_key(1));
    CHECK_THROWS_AS(sink.execute("DO $$ BEGIN RAISE disk_full; END $$"), stream::store_failure);
}

TEST_CASE("jobs with names share a schema") {
    if (!extras_test::has_postgres()) return;
    database its;
    extras_test::check_names(its);
}

TEST_CASE("workers that start at once make their tables") {
    if (!extras_test::has_postgres()) return;
    database its;
    extras_test::check_start_at_once(its);
}

TEST_CASE("values keep their types, and a statement is prepared once") {
    if (!extras_test::has_postgres()) return;
    const database its;
    auto sink = its.open();
    sink.execute("CREATE TABLE every (a bigint, b numeric, c boolean, d float8, e bytea, f "
                 "timestamptz, g jsonb, h integer, id serial)");
    const auto row = [&](transaction& db, double real, stream::timestamp at, std::optional<int> h) {
        db.insert("every", (std::numeric_limits<std::int64_t>::min)(), ~std::uint64_t{0}, true,
                  real, std::vector{std::byte{0}, std::byte{255}}, at, "[1]", h);
    };
    sink.commit(live_step(1), [&](transaction& db) {
        row(db, 0.1, stream::timestamp(1'769'860'800'123ms), 7);
        row(db, -std::numeric_limits<double>::infinity(), stream::end_of_time, {});
    });
    const std::string same = "-9223372036854775808|18446744073709551615|t|";
    CHECK(its.ask("SELECT * FROM every ORDER BY id") ==
          same + "0.1|\\x00ff|2026-01-31 12:00:00.123+00|[1]|7|1\n" + same +
              "-Infinity|\\x00ff|infinity|[1]||2\n");
    sink.commit(live_step(2), [&](transaction& db) {
        row(db, 1, {}, 1);
        db.execute("CREATE TABLE uses AS SELECT generic_plans + custom_plans FROM "
                   "pg_prepared_statements WHERE statement ~ 'INTO [\"]every'");
    });
    CHECK(its.ask("SELECT * FROM uses") == "3\n");
}

TEST_CASE("rows go out in batches, and no commit is asynchronous") {
    if (!extras_test::has_postgres()) return;
    const database its;
    its.ask("CREATE TABLE seen (setting text); CREATE TABLE many (n integer); "
            "CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO seen "
            "VALUES (current_setting('synchronous_commit')); RETURN NULL; END $$; "
            "CREATE CONSTRAINT TRIGGER at_commit AFTER INSERT ON many INITIALLY DEFERRED "
            "FOR EACH ROW WHEN (NEW.n = 0) EXECUTE FUNCTION note()");
    auto sink = its.open();
    sink.commit(live_step(1), [&](transaction& db) {
        db.execute("SET synchronous_commit = off");
        for (int n = 0; n < 2500; ++n) db.insert("many", n);
    });
    CHECK(its.ask("SELECT * FROM seen") == "on\n");
    CHECK(its.ask("SELECT count(*) FROM many") == "2500\n");
    int queued = 0;
    const auto failing = [&](transaction& db) {
        for (; queued < 20'000; ++queued) db.insert("many", "no number");
    };
    CHECK_THROWS_AS(sink.commit(live_step(2), failing), extras::sink_error);
    CHECK((queued > 15'900 && queued <= 16'000));
}

TEST_CASE("an owner that is frozen inside a transaction does not block its successor") {
    if (!extras_test::has_postgres()) return;
    const database its;
    const extras_test::scratch place;
    its.ask("CREATE TABLE words (word text)");
    std::optional<postgres_sink> successor;
    retry([&] { successor.emplace(its.where, postgres_sink::options{.timeout = 300ms}); });
    int number = 0;
    // The server ends an idle transaction. The successor ends one that has sent half a batch, as
    // libpq does with so many bytes.
    for (const std::size_t bytes : {100'000U, 1U, 100'000U}) {
        const auto step = live_step(++number);
        extras_test::child frozen(place.path() / std::to_string(number), [&] {
            postgres_sink sink(its.where, {.timeout = bytes == 1 ? 2s : 50s});
            sink.commit(step, [&](transaction& db) {
                for (int i = 0; i < 3; ++i) db.insert("words", std::string(bytes, 'x'));
                std::cout << "inside" << std::endl;
                ::raise(SIGSTOP);
            });
            return 0;
        });
        frozen.line_behind("inside");
        if (bytes == 1)
            REQUIRE(wait_for([&] {
                return its.ask("SELECT 1 FROM pg_locks WHERE locktype = 'advisory'").empty();
            }));
        retry([&] { successor->commit(step, [](transaction& db) { db.insert("words", "new"); }); });
        frozen.signal(SIGCONT);
        CHECK(frozen.wait() == 99);
    }
    CHECK(its.ask("SELECT left(word, 5) FROM words") == "new\nnew\nnew\n");
}

TEST_CASE("a sink reports no key that its synchronous standby lacks") {
    if (!extras_test::has_postgres()) return;
    const database its;
    auto sink = its.open(), successor = its.open();
    const auto no_rows = [](transaction&) {};
    {
        const extras_test::canceled_commits canceled(its.where);
        for (postgres_sink* each : {&sink, &successor}) {
            CHECK_THROWS_AS(each->commit(live_step(1), no_rows), stream::store_failure);
            CHECK_THROWS_AS(each->read_key({}), stream::store_failure);
        }
    }
    CHECK(sink.read_key({}) == live_key(1));
    its.ask("CREATE ROLE onlooker LOGIN IN ROLE pg_read_all_data");
    CHECK(postgres_sink(its.where + " user=onlooker").read_key({}) == live_key(1));
}

TEST_CASE("a server that does not answer in time is a store_failure") {
    if (!extras_test::has_postgres()) return;
    const database its;
    std::optional<postgres_sink> sink;
    retry([&] { sink.emplace(its.where, postgres_sink::options{.timeout = 200ms}); });
    const auto slow = [](transaction& db) { db.execute("SELECT pg_sleep(30)"); };
    CHECK_THROWS_AS(sink->commit(live_step(1), slow), stream::store_failure);
    retry([&] { CHECK(sink->read_key({}).empty()); });
}

TEST_CASE("a sink passes a standby by, and follows it once it is promoted") {
    if (!extras_test::has_postgres()) return;
    const database its;
    its.open().commit(live_step(1), [](transaction&) {});
    const postgres_server standby(&server());
    database other = its;
    other.where += " port=" + standby.port();
    await(other.where);
    CHECK_THROWS_WITH_AS(other.open().read_key({}), doctest::Contains("standby"),
                         stream::store_failure);
    const std::string address = extras_test::own_address();
    postgres_sink sink(its.where + " host=" + address + ',' + address + " port=" + standby.port() +
                       ',' + server().port());
    CHECK(sink.commit(live_step(2), [](transaction&) {}) == live_key(2));
    const std::string keys = "SELECT last_key FROM joinery_steps";
    REQUIRE(wait_for([&] { return other.ask(keys) == its.ask(keys); }));
    server().kill(SIGINT);
    for (int i = 0; i < 2; ++i) CHECK_THROWS_AS(sink.read_key({}), stream::store_failure);
    other.ask("SELECT pg_promote()");
    CHECK(sink.commit(live_step(3), [](transaction&) {}) == live_key(3));
    server().start();
}

TEST_CASE("a finite job writes each step once, until a live one takes over (rule W7)") {
    if (!extras_test::has_postgres()) return;
    using extras_test::step_to;
    using verdict = stream::step_verdict;
    const database its;
    auto sink = its.open();
    sink.execute("CREATE TABLE output (n serial, step text)");
    const auto rows = [](transaction& db, const std::string& text) {
        db.execute("INSERT INTO output (step) VALUES ($1)", text);
    };
    CHECK_FALSE(sink.last(0));
    CHECK(sink.write(step_to(0, 1), rows) == verdict::take);
    CHECK(sink.write(step_to(0, 1), rows) == verdict::had);
    CHECK_THROWS_AS(sink.write(step_to(0, 3), rows), extras::step_refused);
    CHECK(sink.write(step_to(0, 2, 2), rows) == verdict::take);
    CHECK(sink.write(step_to(0, 3), rows) == verdict::older_line);
    CHECK(its.open().last(0) == extras_test::key_at(0, 2, 2));
    auto step = live_step(1);
    step.from = sink.read_key({});
    CHECK(step.from.size() == 73);
    CHECK(sink.commit(step, [](transaction&) {}) == step.to);
    CHECK_THROWS_WITH_AS(sink.write(step_to(0, 3, 2), rows), doctest::Contains("a live job"),
                         stream::store_failure);
    CHECK(its.ask("SELECT string_agg(step, '' ORDER BY n) FROM output") ==
          extras_test::output_to(2) + '\n');
}

} // namespace postgres_sink_test
