// SPDX-License-Identifier: Apache-2.0
// A worker of the demo: examples/14_log_analytics.cpp for several logs, with short windows.
#include "paced_log.hpp"

#include <joinery/extras/host.hpp>
#include <joinery/extras/sqlite/sqlite_sink.hpp>
#include <joinery/stream/aggregate.hpp>

#include <chrono>
#include <csignal>
#include <iostream>
#include <string>
#include <sys/prctl.h>
#include <vector>

using namespace joinery;
using namespace std::chrono_literals;

namespace {

struct requests {
    BOOST_HANA_DEFINE_STRUCT(requests, (stream::count, hits), (stream::sum, bytes),
                             (stream::distinct, clients), (stream::top<5>, paths));
};

live::paced_log source_of(extras::host& host) {
    std::vector<std::string> patterns;
    std::vector<std::uint64_t> lines;
    for (std::uint64_t p = 0; p < host.number("logs", 1); ++p) {
        patterns.push_back(host.argument("log" + std::to_string(p)));
        lines.push_back(host.number("lines" + std::to_string(p), 0));
    }
    const std::chrono::milliseconds begin(host.number("pace-from", 0));
    return {patterns, lines, stream::timestamp(begin),
            std::chrono::milliseconds(host.number("pace-ms", 1))};
}

// One row for each status, and one for the whole window.
void insert_rows(extras::sqlite_sink::transaction& db,
                 const stream::results<std::string, requests>& window) {
    const auto start = window.start.time_since_epoch() / 1s;
    requests all;
    std::uint64_t classes[3] = {};
    for (const auto& [status, t] : window.rows) {
        db.insert("statuses", start, status, t.hits.value(), t.bytes.value());
        stream::combine(all, t);
        if (status >= "3" && status < "6") classes[status[0] - '3'] += t.hits.value();
    }
    if (!window.rows.empty())
        db.insert("windows", start, all.hits.value(), classes[0], classes[1], classes[2],
                  all.bytes.value(), all.clients.value(), all.paths.json());
}

} // namespace

int main(int argc, char** argv) try {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL); // it never outlives the launcher
    extras::host host(argc, argv, "A worker of live_demo, which starts it.");
    live::paced_log source = source_of(host);
    extras::sqlite_sink sink(host.argument("database"));
    sink.execute("CREATE TABLE IF NOT EXISTS statuses (start INTEGER, status, hits, bytes)");
    sink.execute("CREATE TABLE IF NOT EXISTS windows "
                 "(start INTEGER, hits, s3, s4, s5, bytes, clients, paths)");
    const std::chrono::seconds size(host.number("window", 2));
    const std::chrono::seconds delay(host.number("delay", 1));
    auto job = stream::aggregate<std::string, requests>(
        {.size = size, .delay = delay, .idle = 2s}, [](const stream::message& r, auto& out) {
            out.add(r.text("status"), r.time("time"),
                    {1, r.number("bytes"), r.text("client"), r.text("path")});
        });
    stream::worker worker(host.identity(),
                          {.skip_bad = true, .emit_every = 250ms, .checkpoint_every = 2s}, job);
    std::cout << "ready address=" << host.listen_address() << " status=" << host.status_address()
              << std::endl;
    return host.run(worker, source, sink, insert_rows) ? 0 : 1;
} catch (const std::exception& wrong) {
    std::cerr << wrong.what() << '\n';
    return 1;
}
