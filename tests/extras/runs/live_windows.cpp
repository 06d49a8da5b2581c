// SPDX-License-Identifier: Apache-2.0
// A live job that emits each record's id, and windows. live_jobs.py has its options: it reads
// web*/log.csv* into --sqlite FILE or --postgres WHERE, or --topic NAME of --kafka BROKER into
// NAME.records and NAME.windows.
//
// Most of what a live job takes to compile is the same for all. So this program is also the two
// live examples, when it is called by their names.
#define main main_of_the_example
#include "../../../examples/14_log_analytics.cpp"
#undef main
#define main main_of_the_demo
#include "../../../examples/live/worker.cpp"
#undef main

#include <extras/backend_of.hpp>
#include <extras/csv.hpp>
#include <extras/host.hpp>
#include <extras/kafka/kafka_sink.hpp>
#include <extras/kafka/kafka_source.hpp>
#include <extras/postgres/postgres.hpp>
#include <extras/postgres/postgres_sink.hpp>
#include <extras/s3/s3.hpp>
#include <extras/sqlite/sqlite_sink.hpp>
#include <extras/zlib/logs.hpp>
#include <stream/aggregate.hpp>

#include <chrono>
#include <cinttypes>
#include <cstdint>
#include <cstdio>
#include <iostream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace {

struct row {
    BOOST_HANA_DEFINE_STRUCT(row, (stream::count, hits), (stream::sum, total),
                             (stream::min_of<std::int64_t>, low),
                             (stream::max_of<std::int64_t>, high));
};

// A record is partition,id,time,key,value.
void process(const stream::message& record,
             stream::collector<std::string, row, std::int64_t>& out) {
    std::int64_t id = 0;
    std::int64_t at = 0;
    std::int64_t value = 0;
    char key[3];
    if (std::sscanf(std::string(record.bytes).c_str(), "%*d,%" SCNd64 ",%" SCNd64 ",%2s,%" SCNd64,
                    &id, &at, key, &value) != 4)
        throw std::invalid_argument("no value");
    out.emit_row(id);
    out.add(std::string_view(key), stream::timestamp(std::chrono::milliseconds(at)),
            {1, value, value, value});
}

int run_windows(int argc, char** argv) {
    extras::host host(argc, argv,
                      {.open_backend = extras::backend_of<extras::postgres, extras::s3>});
    const auto ms = [&](const char* name) {
        return std::chrono::milliseconds(host.number(name, 0));
    };
    const auto shards = static_cast<std::uint32_t>(host.number("shards", 1));
    auto job = stream::aggregate<std::string, row, std::int64_t>(
        {.size = ms("size"), .slide = ms("slide"), .delay = ms("delay"), .shards = shards},
        process);
    stream::worker worker(host.identity(),
                          {.cut_every = host.number("cut-every", 0),
                           .skip_bad = true,
                           .emit_every = ms("emit-ms"),
                           .checkpoint_every = ms("checkpoint-ms")},
                          job);
    const auto run = [&](auto&& source, auto&& sink, const std::string& prefix) {
        host.run(worker, source, sink, [&](auto& out, const auto& step) {
            for (const std::int64_t id : step.emitted)
                out.insert(prefix + "records", step.partition, id);
            for (const auto& [key, each] : step.rows)
                out.insert(prefix + "windows", key, step.start.time_since_epoch().count(),
                           each.hits.value(), each.total.value(), each.low.value(),
                           each.high.value());
        });
        return host.ended_by() == extras::run_end::signal ? 0 : 1;
    };

    std::vector<std::string> patterns(host.number("partitions", 1));
    if (const auto broker = host.argument("kafka", ""); !broker.empty()) {
        const auto topic = host.argument("topic");
        return run(extras::kafka_source(broker, topic), extras::kafka_sink(broker, topic),
                   topic + ".");
    }
    for (std::size_t p = 0; p < patterns.size(); ++p)
        patterns[p] = "web" + std::to_string(p) + "/log.csv*";
    extras::csv source{extras::logs(patterns)};
    if (const auto where = host.argument("postgres", ""); !where.empty())
        return run(source, extras::postgres_sink(where), "");
    return run(source, extras::sqlite_sink(host.argument("sqlite")), "");
}

} // namespace

int main(int argc, char** argv) try {
    const std::string_view name = argv[0];
    if (name.ends_with("14_log_analytics")) return main_of_the_example(argc, argv);
    return name.ends_with("live_worker") ? main_of_the_demo(argc, argv) : run_windows(argc, argv);
} catch (const std::exception& wrong) {
    std::cerr << wrong.what() << '\n';
    return 1;
}
