// SPDX-License-Identifier: Apache-2.0
// The examples of docs/extras/jobs.md, each in its own namespace. The first is a whole program.
#include "../extras/support/scratch.hpp"
#include "../extras/support/whole_files.hpp"

#include <joinery/extras/csv.hpp>
#include <joinery/extras/host.hpp>
#include <joinery/extras/sqlite/sqlite_sink.hpp>
#include <joinery/extras/zlib/logs.hpp>
#include <joinery/stream/aggregate.hpp>

#include <chrono>
#include <csignal>
#include <doctest/doctest.h>
#include <filesystem>
#include <future>
#include <sqlite3.h>
#include <string>

namespace jobs_examples {

using namespace joinery;
using namespace std::chrono_literals;

#if __has_include("jobs_examples.inc")
#include "jobs_examples.inc"

namespace {

// The rows of the table, as the program sqlite3 prints them.
std::string stored_traffic() {
    std::string all;
    const auto append = [](void* to, int n, char** values, char**) {
        for (int i = 0; i < n; ++i) *static_cast<std::string*>(to) += values[i] + std::string("|");
        return 0;
    };
    sqlite3* database = nullptr;
    if (::sqlite3_open_v2("traffic.db", &database, SQLITE_OPEN_READONLY, nullptr) == SQLITE_OK)
        ::sqlite3_exec(database, "SELECT * FROM traffic", append, &all, nullptr);
    ::sqlite3_close(database);
    return all;
}

} // namespace

TEST_CASE("the job in thirty lines emits a window of two logs and ends on SIGTERM") {
    const extras_test::scratch folder;
    const auto before = std::filesystem::current_path();
    std::filesystem::current_path(folder.path());
    const std::string head = "at,site,user,path,bytes,ms\n2026-01-31 12:00:";
    const std::string later = "2026-01-31 12:01:05,shop,cleo,/,1,1\n";
    extras_test::write_file("web1/access.csv",
                            head + "10,shop,anna,/cart,512,12.5\n" + later + later);
    extras_test::write_file("web2/access.csv", head + "40,shop,ben,/cart,300,40\n" + later + later);
    std::string words[] = {"traffic", "--listen", "127.0.0.1:0"};
    char* argv[] = {words[0].data(), words[1].data(), words[2].data()};
    auto program = std::async(std::launch::async, example_1::main, 3, argv);

    while (stored_traffic().empty()) REQUIRE(program.wait_for(10ms) == std::future_status::timeout);
    CHECK(stored_traffic() == R"(2026-01-31T12:00:00.000Z|shop|2|812|2|40.0|[["/cart",2]]|)");
    CHECK(std::raise(SIGTERM) == 0);
    CHECK(program.get() == 0);
    std::filesystem::current_path(before);
}
#endif

} // namespace jobs_examples
