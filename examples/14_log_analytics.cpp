// SPDX-License-Identifier: Apache-2.0
// Traffic per minute and status from logs of nginx or Apache. Link with -lsqlite3 -lz.
#include <joinery/extras/access_log.hpp>
#include <joinery/extras/host.hpp>
#include <joinery/extras/sqlite/sqlite_sink.hpp>
#include <joinery/extras/zlib/logs.hpp>
#include <joinery/stream/aggregate.hpp>

#include <iostream>

using namespace joinery;
using namespace std::chrono_literals;

struct traffic {
    BOOST_HANA_DEFINE_STRUCT(traffic, (stream::count, hits), (stream::sum, bytes),
                             (stream::distinct, clients), (stream::quantiles, sizes),
                             (stream::top<10>, paths));
};

int main(int argc, char** argv) try {
    extras::host host(argc, argv, "--logs 'DIR/access.log*' [--database traffic.db] [--copies 1]");
    extras::access_log source(extras::logs({host.argument("logs")}));
    extras::sqlite_sink sink(host.argument("database", "traffic.db"));
    sink.execute("CREATE TABLE IF NOT EXISTS traffic (start, status, hits, bytes, clients, "
                 "p99_bytes, paths)"); // late and bad lines go to joinery_dead_letters

    auto job = stream::aggregate<std::string, traffic>(
        {.size = 1min, .delay = 5s, .idle = 30s}, [](const stream::message& r, auto& out) {
            out.add(r.text("status"), r.time("time"),
                    {1, r.number("bytes"), r.text("client"), r.number("bytes"), r.text("path")});
        });

    const std::size_t copies = host.number("copies", 1); // of checkpoints; 2 with several workers
    stream::worker worker(host.identity(), {.copies = copies, .skip_bad = true}, job);
    host.run(worker, source, sink, [](auto& db, const auto& window) {
        for (const auto& [status, t] : window.rows)
            db.insert("traffic", window.start, status, t.hits.value(), t.bytes.value(),
                      t.clients.value(), t.sizes.at(0.99), t.paths.json());
    });
    return host.ended_by() == extras::run_end::failure ? 1 : 0;
} catch (const std::exception& wrong) {
    std::cerr << wrong.what() << '\n';
    return 1;
}
