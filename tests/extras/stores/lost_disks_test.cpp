// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "diskless.hpp"

#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <span>
#include <sqlite3.h>
#include <string>
#include <unistd.h>

namespace lost_disks_test {

using namespace extras_test;
using namespace diskless;
using namespace std::string_literals;

/// The program that this variable names; empty if it is not built.
std::string program_in(const char* variable) {
    const char* path = std::getenv(variable);
    return joinery_test::has(path != nullptr && *path != 0, "a program in "s + variable) ? path
                                                                                         : "";
}

std::string query(const std::string& file, const char* sql) {
    sqlite3* db = nullptr;
    std::string row;
    ::sqlite3_open(file.c_str(), &db);
    ::sqlite3_busy_timeout(db, 60'000);
    const auto take = [](void* to, int size, char** columns, char**) {
        for (char* each : std::span(columns, static_cast<std::size_t>(size)))
            static_cast<std::string*>(to)->append(each != nullptr ? each : "-").append(" ");
        return 0;
    };
    ::sqlite3_exec(db, sql, take, &row, nullptr);
    ::sqlite3_close(db);
    return row;
}

TEST_CASE("a live job loses all disks, and its open window has every record") {
    const std::string program = program_in("LIVE_WINDOWS");
    for (const std::string& url : program.empty() ? words() : servers()) {
        CAPTURE(url);
        machines all(url);
        const std::string out = all.path("out.db"), log = all.path("web0/log.csv");
        query(out, "PRAGMA journal_mode = WAL; CREATE TABLE records (part, id); CREATE TABLE "
                   "windows (name, start, hits, total, low, high)");
        std::filesystem::create_directory(all.path("web0"));
        write_file(log, "partition,id,at,key,value\n");
        int ids = 0;
        for (const char* time : {"1700000000000", "1700000000001", "1700000090000"}) {
            all.cluster(program, "worker",
                        {"--size=1000", "--slide=1000", "--emit-ms=100", "--checkpoint-ms=200",
                         "--sqlite", out});
            for (int round = 0; round < 3; ++round) {
                for (int i = 0; i < 10; ++i)
                    std::ofstream(log, std::ios::app) << "0," << ids++ << ',' << time << ",k0,2\n";
                const std::string each_once = std::to_string(ids) + " " + std::to_string(ids) + " ";
                REQUIRE_MESSAGE(
                    poll_until([&] {
                        return query(out, "SELECT count(*), count(DISTINCT id) FROM records") ==
                               each_once;
                    }),
                    all.logs());
            }
            if (ids == 90)
                CHECK(poll_until(
                    [&] { return query(out, "SELECT hits, total FROM windows") == "60 120 "; }));
            CHECK(all.logs().find("state_lost") == std::string::npos);
            all.kill_all();
        }
    }
}

TEST_CASE("shards lose all disks, and have every acknowledged write") {
    const std::string program = program_in("SHARDS_MEMBER");
    for (const std::string& url : program.empty() ? words() : servers()) {
        CAPTURE(url);
        machines all(url);
        std::array<int, 2> calls{}, silent{};
        REQUIRE((::pipe(calls.data()) == 0 && ::pipe(silent.data()) == 0));
        std::array<std::string, 4> written;
        int id = 0;
        for (int life = 1; life <= 3; ++life) {
            child& first = all.cluster(program, "member", {"--shards=8", "--least-log=500"},
                                       calls[0], silent[0]);
            const auto call = [&](const std::string& verb, std::size_t space) {
                const std::string line = verb + " " + std::to_string(++id) + " s" +
                                         std::to_string(space) + " 60000 3 0\n";
                REQUIRE(::write(calls[1], line.data(), line.size()) > 0);
                const std::string done = "done " + std::to_string(id) + " ";
                REQUIRE_MESSAGE(poll_until([&] { return says(first, done); }), all.logs());
                return first.line_behind(done);
            };
            for (std::size_t space = 0; space < written.size(); ++space) {
                call("count", space);
                written[space] += " " + std::to_string(id);
                const std::string ledger = " " + std::to_string(life) + written[space] + " ;";
                CHECK(call("read", space).find(ledger) != std::string::npos);
            }
            all.kill_all();
        }
        for (const int each : {calls[0], calls[1], silent[0], silent[1]}) ::close(each);
    }
}

} // namespace lost_disks_test
