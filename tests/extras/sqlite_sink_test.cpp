// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "scratch.hpp"
#include "steps.hpp"

#include <extras/sqlite/sqlite_sink.hpp>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <sqlite3.h>
#include <stdexcept>
#include <string>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

namespace sqlite_sink_test {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using extras_test::key_at;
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
    "is none (fault O17)") {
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
        const ::pid_t child = ::fork();
        REQUIRE(child >= 0);
        if (child == 0) {
            own();
            ::_exit(0);
        }
        std::this_thread::sleep_for(std::chrono::milliseconds(5 + 7 * i));
        ::kill(child, SIGKILL);
        ::waitpid(child, nullptr, 0);
        const auto sink = open(file);
        const auto last = sink.last(0);
        CHECK(rows(sink) == extras_test::output_to(last ? last->at.offset / 10 : 0));
    }
    std::thread other(own);
    own();
    other.join();
    CHECK(rows(open(file)) == extras_test::output_to(steps));
}

TEST_CASE("a sink refuses once its file is deleted (fault B12)") {
    const scratch folder;
    const auto sink = open(folder.path() / "db");
    std::filesystem::remove(folder.path() / "db");
    CHECK_THROWS_AS(sink.last(0), stream::store_failure);
}

} // namespace sqlite_sink_test
