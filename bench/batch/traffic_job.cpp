// SPDX-License-Identifier: Apache-2.0
// Requests and bytes by status and minute, with a checkpoint each second.
#include "../flink/sales.hpp"

#include <joinery/extras/access_log.hpp>
#include <joinery/extras/file_sink.hpp>
#include <joinery/extras/host.hpp>
#include <joinery/extras/simdjson/json_lines.hpp>
#include <joinery/extras/zlib/logs.hpp>
#include <joinery/stream/aggregate.hpp>

#include <chrono>
#include <exception>
#include <iostream>
#include <string>
#include <utility>

namespace {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using namespace std::chrono_literals;

constexpr auto about = R"(Writes "minute,status,requests,bytes" into OUTPUT/shard-0/traffic.csv.

  --input DIR     as generate writes it
  --output DIR
  --format NAME   nginx or json)";

struct traffic {
    BOOST_HANA_DEFINE_STRUCT(traffic, (stream::count, requests), (stream::sum, bytes));
};

} // namespace

int main(int argc, char** argv) try {
    extras::host host(argc, argv, about);
    extras::logs lines(sales::files_in(host.argument("input")),
                       {.complete = true, .in_order = true});
    extras::file_sink sink(host.argument("output"));

    auto job = stream::aggregate<std::string, traffic>(
        {.size = 1min}, [](const stream::message& r, auto& out) {
            out.add(r.text("status"), r.time("time"), {1, r.number("bytes")});
        });
    stream::worker worker(host.identity(), {.copies = 1, .emit_every = 1s, .checkpoint_every = 1s},
                          job);
    const auto write = [](auto& files, const auto& window) {
        for (const auto& [status, t] : window.rows)
            files.insert("traffic", window.start.time_since_epoch() / 1min, status,
                         t.requests.value(), t.bytes.value());
    };
    const auto run = [&](auto source) { return host.run(worker, source, sink, write) ? 0 : 1; };
    if (host.argument("format") == "json") return run(extras::json_lines(std::move(lines)));
    return run(extras::access_log(std::move(lines)));
} catch (const std::exception& wrong) {
    std::cerr << wrong.what() << '\n';
    return 2;
}
