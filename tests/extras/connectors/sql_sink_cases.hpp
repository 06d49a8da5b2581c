// SPDX-License-Identifier: Apache-2.0
// What holds for each SQL sink. A Database is empty at first and has open(name), which gives a
// sink, and ask(sql), which gives the committed rows: one on a line, with | between the columns.
#pragma once

#include <doctest/doctest.h>

#include "live_steps.hpp"

#include <extras/sink_error.hpp>
#include <testing/sink_suite.hpp>

#include <array>
#include <cstdint>
#include <exception>
#include <sstream>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace extras_test {

/// `order` is the type of a column that counts the rows.
template <class Database>
auto suite_for(Database& database, const std::string& order) {
    using joinery::stream::sink_slot;
    database.open().execute("CREATE TABLE numbers (n " + order + ", slot bigint, number text)");
    const auto put = [](auto& db, sink_slot slot, const std::string& row) {
        db.execute("INSERT INTO numbers (slot, number) VALUES ($1, $2)", slot.number, row);
    };
    const auto read = [&database](sink_slot slot) {
        const std::string its = std::to_string(slot.number);
        joinery::testing::sink_contents all;
        std::istringstream rows(
            database.ask("SELECT number FROM numbers WHERE slot = " + its + " ORDER BY n"));
        for (std::string each; rows >> each;) all.rows.push_back(each);
        std::istringstream dead(database.ask("SELECT record_offset FROM joinery_dead_letters "
                                             "WHERE partition = " +
                                             its + " ORDER BY 1"));
        for (std::uint64_t each = 0; dead >> each;) all.dead_letters.push_back(each);
        return all;
    };
    return joinery::testing::sink_suite([&database] { return database.open(); }, put, read);
}

template <class Database>
void check_text_stays_text(Database& database) {
    auto sink = database.open();
    sink.execute(R"(CREATE TABLE "a ""b""; --" (n integer, word text PRIMARY KEY))");
    const std::string mark = "\xef\xbf\xbd";
    const std::vector<std::array<std::string, 2>> words{
        {"'); DROP TABLE joinery_steps; --", "'); DROP TABLE joinery_steps; --"},
        {"$1 ? \\ \" %s", "$1 ? \\ \" %s"},
        {"", ""},
        {"café " + mark + "!", "café " + mark + "!"},
        {std::string("a\0b", 3), "a" + mark + "00b"},
        {"a\xfe", "a" + mark + "FE"},
        {"a\xff", "a" + mark + "FF"},
        {"a" + mark + "FF", "a" + mark + "EF" + mark + "BF" + mark + "BDFF"},
        {"\xed\xa0\x80", mark + "ED" + mark + "A0" + mark + "80"}};
    auto step = live_step(1);
    step.dead_letters.push_back({joinery::stream::dead_reason::late, 0, 7, "a\xff", "'", "x"});
    sink.commit(step, [&](auto& db) {
        for (std::size_t i = 0; i < words.size(); ++i) db.insert("a \"b\"; --", i, words[i][0]);
    });
    std::string expected;
    for (const auto& each : words) expected += each[1] + '\n';
    CHECK(database.ask(R"(SELECT word FROM "a ""b""; --" ORDER BY n)") == expected);
    CHECK(database.ask("SELECT reason, partition, record_offset, place, detail, length(record) "
                       "FROM joinery_dead_letters") == "late|0|7|a" + mark + "FF|'|1\n");
}

template <class Database>
void check_letter_details(Database& database) {
    auto sink = database.open();
    int steps = 0;
    const auto store_letters = [&] {
        auto step = live_step(++steps);
        step.dead_letters = {{.offset = 1},
                             {.offset = 2, .key = ""},
                             {.offset = 3,
                              .key = std::string("\0\xff", 2),
                              .headers = {{"a\"", "\xff"}, {"b", ""}},
                              .timestamp = joinery::stream::timestamp(std::chrono::hours(25))}};
        sink.execute("DELETE FROM joinery_dead_letters");
        sink.commit(step, [](auto&) {});
        CHECK(database.ask("SELECT count(*) FROM joinery_dead_letters") == "3\n");
        const auto offsets_where = [&](const std::string& condition) {
            return database.ask("SELECT record_offset FROM joinery_dead_letters WHERE " +
                                condition);
        };
        CHECK(offsets_where("record_key IS NULL AND record_headers IS NULL") == "1\n");
        CHECK(offsets_where(
                  "length(record_key) = 0 AND record_time IS NULL AND record_headers = '[]'") ==
              "2\n");
        CHECK(
            offsets_where("length(record_key) = 2 AND record_time = '1970-01-02T01:00:00.000Z' AND "
                          R"(record_headers = '[["a\"", "FF"], ["b", ""]]')") == "3\n");
    };
    sink.commit(live_step(++steps), [](auto&) {});
    CHECK(database.ask(
              "SELECT record_key, record_time, record_headers FROM joinery_dead_letters") == "");
    store_letters();
    // The table of an older release has none of the columns, or those that its user has added.
    for (const auto& lacking : std::vector<std::vector<std::string>>{
             {"record_key", "record_time", "record_headers"}, {"record_time"}}) {
        for (const std::string& column : lacking)
            sink.execute("ALTER TABLE joinery_dead_letters DROP COLUMN " + column);
        store_letters();
    }
}

/// `said` has a part of the message for a missing table, too few values and a duplicate.
template <class Database>
void check_mistakes(Database& database, const std::array<const char*, 3>& said) {
    auto sink = database.open();
    using transaction = typename decltype(sink)::transaction;
    sink.execute("CREATE TABLE pairs (a integer PRIMARY KEY, b integer)");
    const auto refuses = [&](const char* part, void (*mistake)(transaction&)) {
        const auto rows = [&](transaction& db) {
            db.insert("pairs", 1, 1);
            mistake(db);
        };
        CHECK_THROWS_WITH_AS(sink.commit(live_step(1), rows), doctest::Contains(part),
                             joinery::extras::sink_error);
        CHECK(sink.read_key({}).empty());
        CHECK(database.ask("SELECT a FROM pairs").empty());
    };
    refuses(said[0], [](transaction& db) { db.insert("missing", 1); });
    refuses(said[1], [](transaction& db) { db.insert("pairs", 2); });
    refuses("pairs", [](transaction& db) { db.insert("pairs", 2, 2, 2); });
    refuses(said[2], [](transaction& db) { db.insert("pairs", 1, 2); });
    refuses("parameters", [](transaction& db) { db.execute("SELECT $1, $2", 1); });
    refuses("2 values for 1", [](transaction& db) { db.execute("SELECT $1", 1, 2); });
    refuses("syntax error", [](transaction& db) { db.execute("SELEKT"); });
    refuses("statement", [](transaction& db) { db.execute("SELECT 1; COMMIT"); });
    refuses("one statement", [](transaction& db) { db.execute(" "); });
    refuses("not run COMMIT", [](transaction& db) { db.execute("; /* a */ -- b\n commit"); });
    refuses("not run ROLLBACK", [](transaction& db) { db.execute("ROLLBACK"); });
    refuses(said[0], [](transaction& db) {
        CHECK_THROWS(db.insert("missing", 1)); // to catch it does not save the step
    });
    CHECK_THROWS_AS(sink.execute("CREATE TABLE pairs (a integer)"), joinery::extras::sink_error);

    sink.commit(live_step(1), [](transaction& db) {
        for (int i = 0; i < 300; ++i) // more statements than stay prepared
            db.execute("INSERT INTO pairs (b, a) VALUES ($2, $1) ON CONFLICT (a) DO UPDATE SET b = "
                       "pairs.b + $2 -- " +
                           std::to_string(i),
                       5, 2);
    });
    CHECK(database.ask("SELECT a, b FROM pairs") == "5|600\n");
}

template <class Database>
void check_names(Database& database) {
    auto first = database.open();
    auto second = database.open("other_job");
    auto step = live_step(1);
    step.dead_letters.emplace_back();
    first.commit(live_step(1), [](auto&) {});
    CHECK(second.read_key({}).empty());
    second.commit(step, [](auto&) {});
    CHECK(database.ask("SELECT count(*) FROM joinery_steps_other_job") == "1\n");
    CHECK(database.ask("SELECT count(*) FROM joinery_dead_letters_other_job") == "1\n");
    CHECK(database.ask("SELECT count(*) FROM joinery_dead_letters") == "0\n");
    for (const std::string& wrong : {std::string("A"), std::string("a;"), std::string(41, 'a')})
        CHECK_THROWS_AS(database.open(wrong), std::invalid_argument);
}

template <class Database>
void check_start_at_once(Database& database) {
    std::array<std::string, 4> thrown;
    std::vector<std::thread> workers;
    for (std::string& each : thrown)
        workers.emplace_back([&database, &each] {
            try {
                auto sink = database.open();
                for (int i = 0; i < 10; ++i)
                    sink.execute("CREATE TABLE IF NOT EXISTS t" + std::to_string(i) + " (a text)");
            } catch (const std::exception& failure) {
                each = failure.what();
            }
        });
    for (std::thread& each : workers) each.join();
    for (const std::string& each : thrown) CHECK(each == "");
}

} // namespace extras_test
