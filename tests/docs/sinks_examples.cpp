// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/reference/sinks.md take for granted, and then the examples.
#include "../extras/connectors/live_steps.hpp"
#include "../extras/connectors/steps.hpp"
#include "../extras/kafka/kafka_cluster.hpp"
#include "../extras/postgres/postgres_server.hpp"
#include "../extras/support/whole_files.hpp"
#include "own_folder.hpp"

#include <extras/file_sink.hpp>
#include <extras/kafka/kafka_sink.hpp>
#include <extras/postgres/postgres_sink.hpp>
#include <extras/sqlite/sqlite_sink.hpp>
#include <testing/sink_suite.hpp>

#include <chrono>
#include <cstdint>
#include <doctest/doctest.h>
#include <map>
#include <optional>
#include <sqlite3.h>
#include <sstream>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace sinks_examples {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
namespace testing = joinery::testing;

namespace {

using extras_test::read_file;
using totals = std::map<std::string, std::int64_t>;

testing::sink_contents read_back(stream::sink_slot slot) {
    const auto folder = (slot.is_shard() ? "out/shard-" : "out/") + std::to_string(slot.index());
    testing::sink_contents all;
    std::istringstream rows(read_file(folder + "/lines"));
    for (std::string each; rows >> each;) all.rows.push_back(each);
    std::istringstream dead(read_file(folder + "/joinery_dead_letters.csv"));
    for (std::string each; dead >> each;) all.dead_letters.push_back(std::stoull(each.substr(6)));
    return all;
}

// Each example has all of this anew, and runs in a folder of its own.
class surroundings : public docs_test::own_folder {
public:
    surroundings() {
        for (std::uint64_t cut = 1; cut <= 3; ++cut)
            steps.push_back({extras_test::key_at(0, cut - 1),
                             extras_test::key_at(0, cut),
                             {{"word", static_cast<std::int64_t>(cut)}}});
        if (is("PostgreSQL")) start_postgres();
        if (is("Kafka")) brokers = kafka_.emplace().brokers();
    }
    ~surroundings() {
        if (is("Writing rows")) CHECK(extras::sqlite_sink("traffic.db").read_key({}) == step.to);
        if (is("Files"))
            CHECK(read_file("out/0/traffic.csv") == "1970-01-01T00:00:00.000Z,example.org,12\n");
        if (is("Text files")) CHECK(read_file("out/0/lines") == "word 1\nword 2\nword 3\n");
        if (is("Tables")) CHECK(extras::sqlite_sink("out.db").last(0) == steps.back().key);
    }

protected:
    std::string database;
    std::string brokers;
    stream::timestamp start;
    stream::step_head step = extras_test::live_step(1);
    std::vector<stream::step<totals>> steps;

private:
    void start_postgres() {
        can_run = extras_test::has_postgres();
        if (!can_run) return;
        database = postgres_.emplace().where();
        for (int left = 3000; left > 0 && PQping(database.c_str()) != PQPING_OK; --left)
            std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }

    std::optional<extras_test::postgres_server> postgres_;
    std::optional<extras_test::kafka_cluster> kafka_;
};

} // namespace

#if __has_include("sinks_examples.inc")
#include "sinks_examples.inc"
#endif

} // namespace sinks_examples
