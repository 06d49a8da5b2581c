// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <doctest/doctest.h>

#include "../../cases.hpp"
#include "../connectors/live_steps.hpp"
#include "../connectors/sql_sink_cases.hpp"
#include "../connectors/steps.hpp"
#include "../support/child.hpp"
#include "../support/scratch.hpp"

#include <extras/sqlite/sqlite_sink.hpp>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <optional>
#include <sqlite3.h>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace sqlite_sink_test {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using extras_test::key_at;
using extras_test::live_key;
using extras_test::live_step;
using extras_test::scratch;
using extras_test::step_to;
using verdict = stream::step_verdict;

namespace {

int run(sqlite3* database, const std::string& text) {
    return ::sqlite3_exec(database, text.c_str(), nullptr, nullptr, nullptr);
}
void insert(sqlite3* database, const std::string& text) {
    if (run(database, "INSERT INTO output VALUES ('" + text + "')") != SQLITE_OK)
        throw std::runtime_error(::sqlite3_errmsg(database));
}
extras::sqlite_sink open(const std::filesystem::path& file) {
    extras::sqlite_sink sink(file.string());
    REQUIRE(run(sink.connection(), "CREATE TABLE IF NOT EXISTS output (step TEXT)") == SQLITE_OK);
    return sink;
}

// The rows in the order in which they were written, one on a line.
std::string rows(const extras::sqlite_sink& sink) {
    std::string all;
    const auto add = [](void* to, int, char** columns, char**) {
        *static_cast<std::string*>(to) += columns[0];
        return 0;
    };
    REQUIRE(::sqlite3_exec(sink.connection(), "SELECT step FROM output ORDER BY rowid", add, &all,
                           nullptr) == SQLITE_OK);
    return all;
}

struct empty_database {
    extras::sqlite_sink open(const std::string& name = {}) const { return {file, {.name = name}}; }
    std::string ask(const std::string& sql) const {
        std::string all;
        const auto add = [](void* to, int count, char** columns, char**) {
            for (int i = 0; i < count; ++i)
                static_cast<std::string*>(to)
                    ->append(columns[i] != nullptr ? columns[i] : "")
                    .push_back(i + 1 < count ? '|' : '\n');
            return 0;
        };
        REQUIRE(::sqlite3_exec(open().connection(), sql.c_str(), add, &all, nullptr) == SQLITE_OK);
        return all;
    }

    scratch place;
    std::string file = (place.path() / "out.db").string();
};

} // namespace

TEST_CASE("a step's rows and its key are written together, once (rule W7)") {
    const scratch place;
    const auto file = place.path() / "out.db";
    {
        auto sink = open(file);
        CHECK(sink.journal() == "wal");
        CHECK_FALSE(sink.last(0));
        CHECK(sink.write(step_to(0, 1), insert) == verdict::take);
        CHECK(sink.write(step_to(0, 1), insert) == verdict::had);
        CHECK(sink.write(step_to(1, 1), insert) == verdict::take);
        CHECK_THROWS_AS(sink.write(step_to(0, 3), insert), extras::step_refused);
    }
    auto sink = open(file);
    CHECK(sink.last(0) == key_at(0, 1));
    CHECK(sink.write(step_to(0, 2, 2), insert) == verdict::take);
    CHECK(sink.write(step_to(0, 3, 1), insert) == verdict::older_line);
    CHECK(rows(sink) == "a 1\nb 1\na 1\nb 1\na 2\nb 2\n");
}

TEST_CASE("rows that throw or end the transaction leave nothing") {
    const scratch place;
    auto sink = open(place.path() / "out.db");
    const auto with = [&](const std::string& text) {
        return [text](sqlite3* database, const std::string& lines) {
            insert(database, lines);
            if (text.empty()) throw std::runtime_error("no");
            run(database, text);
            insert(database, lines);
        };
    };
    CHECK_THROWS_WITH(sink.write(step_to(0, 1), with("")), "no");
    for (const char* text :
         {"COMMIT", "ROLLBACK", "COMMIT; BEGIN", "ROLLBACK; BEGIN", "ROLLBACK; BEGIN; COMMIT"}) {
        CHECK_THROWS(sink.write(step_to(0, 1), with(text)));
        CHECK(rows(sink).empty());
        CHECK_FALSE(sink.last(0));
    }
    CHECK(sink.write(step_to(0, 1), insert) == verdict::take);
}

TEST_CASE(
    "where SQLite refuses WAL the sink is safe without, and without a journal on the disk there "
    "is none") {
    const scratch place;
    const auto file = (place.path() / "out.db").string();
    // Locks by files, for file systems without others: it has no shared memory either.
    const extras::sqlite_sink sink("file:" + file + "?vfs=unix-dotfile");
    CHECK(sink.journal() == "delete");
    sqlite3_stmt* asked = nullptr;
    ::sqlite3_prepare_v2(sink.connection(), "PRAGMA synchronous", -1, &asked, nullptr);
    REQUIRE(::sqlite3_step(asked) == SQLITE_ROW);
    CHECK(::sqlite3_column_int(asked, 0) == 3);
    ::sqlite3_finalize(asked);
    CHECK_THROWS_WITH_AS(extras::sqlite_sink(":memory:"),
                         ":memory: is not safe from a power failure: its journal is memory",
                         stream::store_failure);
}

TEST_CASE("a killed writer leaves whole steps, and two writers share a file (rule W7)") {
    const scratch place;
    const auto file = place.path() / "out.db";
    constexpr std::uint64_t steps = 200;
    const auto own = [&] {
        auto sink = open(file);
        const auto last = sink.last(0);
        for (std::uint64_t cut = last ? last->at.offset / 10 + 1 : 1; cut <= steps; ++cut)
            sink.write(step_to(0, cut), insert);
    };
    open(file);
    for (int i = 0; i < 5; ++i) {
        extras_test::child owner(own);
        std::this_thread::sleep_for(std::chrono::milliseconds(5 + 7 * i));
        owner.kill();
        CHECK((owner.wait() == 0 || owner.wait() == -SIGKILL));
        const auto sink = open(file);
        const auto last = sink.last(0);
        CHECK(rows(sink) == extras_test::output_to(last ? last->at.offset / 10 : 0));
    }
    std::thread other(own);
    own();
    other.join();
    CHECK(rows(open(file)) == extras_test::output_to(steps));
}

TEST_CASE("a sink refuses once its file is deleted") {
    const scratch folder;
    const auto sink = open(folder.path() / "db");
    std::filesystem::remove(folder.path() / "db");
    CHECK_THROWS_AS(sink.last(0), stream::store_failure);
}

TEST_CASE("SQLite is a live sink, also for two rivals") {
    empty_database its;
    auto suite = extras_test::suite_for(its, "INTEGER PRIMARY KEY");
    extras_test::expect_none(suite.run());
    extras_test::expect_none(suite.run_rivals(joinery_test::share_of(100'000U), 100));
}

TEST_CASE("text stays text, whatever its bytes") {
    empty_database its;
    extras_test::check_text_stays_text(its);
}

TEST_CASE(
    "a dead letter's key, time and headers are stored, also in a table without their columns") {
    empty_database its;
    extras_test::check_letter_details(its);
}

TEST_CASE("a mistake ends the run with SQLite's message") {
    empty_database its;
    extras_test::check_mistakes(
        its, {"no such table: missing", "has 2 columns but 1 values", "UNIQUE constraint failed"});
    auto sink = its.open();
    sink.execute("PRAGMA foreign_keys = ON");
    sink.execute("CREATE TABLE late (a REFERENCES pairs DEFERRABLE INITIALLY DEFERRED)");
    CHECK_THROWS_AS(sink.commit(live_step(2), [](auto& db) { db.insert("late", 9); }),
                    extras::sink_error);
    CHECK_THROWS_AS(sink.commit(live_step(2), [&](auto&) { run(sink.connection(), "COMMIT"); }),
                    extras::sink_error);
    CHECK(sink.read_key({}) == live_key(1));
}

TEST_CASE("a busy or full database is a store_failure, and the step can be made again") {
    const empty_database its;
    extras::sqlite_sink sink(its.file, {}); // without patience
    sink.execute("CREATE TABLE words (word TEXT)");
    const auto large = [](auto& db) { db.insert("words", std::string(100'000, 'x')); };
    {
        const auto other = its.open();
        run(other.connection(), "BEGIN IMMEDIATE");
        CHECK_THROWS_AS(sink.commit(live_step(1), large), stream::store_failure);
    }
    sink.execute("PRAGMA max_page_count = 10");
    CHECK_THROWS_WITH_AS(sink.commit(live_step(1), large), doctest::Contains("full"),
                         stream::store_failure);
    sink.execute("PRAGMA max_page_count = 1000");
    CHECK(sink.commit(live_step(1), large) == live_key(1));
    CHECK(its.ask("SELECT count(*) FROM words") == "1\n");
}

TEST_CASE("jobs with names share a file") {
    empty_database its;
    extras_test::check_names(its);
}

TEST_CASE("workers that start at once make their tables") {
    empty_database its;
    extras_test::check_start_at_once(its);
}

TEST_CASE("values keep their types, and a statement is prepared once") {
    const empty_database its;
    auto sink = its.open();
    sink.execute("CREATE TABLE every (value)");
    sink.commit(live_step(1), [](auto& db) {
        const auto add = [&](const auto&... values) { (db.insert("every", values), ...); };
        add(-5, ~std::uint64_t{0}, true, 0.5, "", std::vector{std::byte{255}},
            std::vector<std::byte>{}, stream::timestamp{}, std::optional<int>(3), std::nullopt);
    });
    CHECK(its.ask("SELECT group_concat(quote(value), ' ') FROM every") ==
          "-5 '18446744073709551615' 1 0.5 '' X'FF' X'' '1970-01-01T00:00:00.000Z' 3 NULL\n");
    int most_runs = 0;
    for (sqlite3_stmt* at = nullptr; (at = ::sqlite3_next_stmt(sink.connection(), at)) != nullptr;)
        most_runs = (std::max)(most_runs, ::sqlite3_stmt_status(at, SQLITE_STMTSTATUS_RUN, 0));
    CHECK(most_runs == 10);
}

} // namespace sqlite_sink_test
