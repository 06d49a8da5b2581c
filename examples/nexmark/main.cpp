// SPDX-License-Identifier: Apache-2.0
// One worker of a Nexmark query, see README.md.
#include "event_source.hpp"
#include "queries.hpp"

#include <joinery/extras/host.hpp>
#include <joinery/extras/sqlite/sqlite_sink.hpp>

#include <chrono>
#include <exception>
#include <iostream>
#include <stdexcept>
#include <string>

namespace {

namespace extras = joinery::extras;
namespace stream = joinery::stream;

constexpr auto about = R"(Runs a query of Nexmark over generated events, into SQLite.

  --query NAME           q1, q5, q7, q8 or q17; also the name of its table
  --database FILE        shared by all workers (default: NAME.db)
  --events N             (default: 1000000)
  --density N            events in a second of event time (default: 10000)
  --partitions N         (default: 4)
  --rate N               events that arrive in a second (default: 0, all at once)
  --start MS             when the first one arrives, since 1970 (default: now)
  --copies N             workers that keep each checkpoint (default: 1)
  --emit-every MS        (default: 500)
  --checkpoint-every MS  (default: 10000))";

template <class Query>
bool run(extras::host& host, const std::string& name) {
    nexmark::event_source source({.events = host.number("events", 1'000'000),
                                  .density = host.number("density", 10'000),
                                  .partitions = host.number("partitions", 4),
                                  .rate = host.number("rate", 0),
                                  .start = host.number("start", nexmark::wall_ms())});
    const stream::worker_options options{
        .copies = joinery::wire::as_size(host.number("copies", 1)),
        .emit_every = std::chrono::milliseconds(host.number("emit-every", 500)),
        .checkpoint_every = std::chrono::milliseconds(host.number("checkpoint-every", 10'000))};
    const std::string database = host.argument("database", name + ".db");
    host.check_options();
    extras::sqlite_sink sink(database);
    for (const char* statement : Query::schema) sink.execute(statement);
    stream::worker worker(host.identity(), options, Query::job());
    return host.run(worker, source, sink,
                    [](auto& db, const auto& results) { Query::write(db, results); });
}

bool run_query(extras::host& host, const std::string& name) {
    if (name == "q1") return run<nexmark::q1>(host, name);
    if (name == "q5") return run<nexmark::q5>(host, name);
    if (name == "q7") return run<nexmark::q7>(host, name);
    if (name == "q8") return run<nexmark::q8>(host, name);
    if (name == "q17") return run<nexmark::q17>(host, name);
    throw std::invalid_argument("--query must be q1, q5, q7, q8 or q17");
}

} // namespace

int main(int argc, char** argv) try {
    extras::host host(argc, argv, about);
    return run_query(host, host.argument("query")) ? 0 : 1;
} catch (const std::exception& wrong) {
    std::cerr << wrong.what() << '\n';
    return 2;
}
