// SPDX-License-Identifier: Apache-2.0
// A live job that emits each record's id, and windows. live_jobs.py has its options: it reads
// web*/log.csv* into --sqlite FILE, --files FOLDER or --postgres WHERE, or --topic NAME of --kafka
// BROKER into NAME.records and NAME.windows. `tool SINK PLACE ...` is its tool. The files
// at-rest.keys and archive.name turn on encryption and an archive for both.
//
// Most of what a live job takes to compile is the same for all. So this program is also the two
// live examples, when it is called by their names.
#define main main_of_the_example
#include "../../../examples/14_log_analytics.cpp"
#undef main
#define main main_of_the_demo
#include "../../../examples/demos/live/worker.cpp"
#undef main

#include <extras/backend_of.hpp>
#include <extras/csv.hpp>
#include <extras/encoded_backend.hpp>
#include <extras/file_sink.hpp>
#include <extras/file_snapshot.hpp>
#include <extras/host.hpp>
#include <extras/job_archive.hpp>
#include <extras/job_tool.hpp>
#include <extras/kafka/kafka_sink.hpp>
#include <extras/kafka/kafka_source.hpp>
#include <extras/postgres/postgres.hpp>
#include <extras/postgres/postgres_sink.hpp>
#include <extras/postgres/postgres_snapshot.hpp>
#include <extras/s3/s3.hpp>
#include <extras/sodium/sodium_keys.hpp>
#include <extras/sqlite/sqlite.hpp>
#include <extras/sqlite/sqlite_sink.hpp>
#include <extras/sqlite/sqlite_snapshot.hpp>
#include <extras/zlib/logs.hpp>
#include <stream/aggregate.hpp>

#include <chrono>
#include <cinttypes>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <iostream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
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

extras::job_tool_options storage_options() {
    extras::job_tool_options made;
    if (std::filesystem::exists("at-rest.keys"))
        made.codec.keys = extras::sodium_keys({.file = "at-rest.keys"});
    if (const auto name = extras::detail::first_line_of("archive.name")) {
        static extras::sqlite store("archive.db");
        made.archive = extras::job_archive(store, *name);
    }
    return made;
}

int run_tool(std::string_view sink, int argc, char** argv) {
    const auto with = storage_options();
    if (sink == "files") return extras::job_tool(argc, argv, extras::file_snapshot(argv[0]), with);
    if (sink == "sqlite")
        return extras::job_tool(argc, argv, extras::sqlite_snapshot(argv[0]), with);
    return extras::job_tool(argc, argv, extras::postgres_snapshot(argv[0]), with);
}

int run_windows(int argc, char** argv) {
    if (argc > 3 && argv[1] == std::string_view("tool"))
        return run_tool(argv[2], argc - 3, argv + 3);
    const auto stored = storage_options();
    extras::host_parts parts{.open_backend = extras::backend_of<extras::postgres, extras::s3>};
    if (stored.codec.keys) parts.wrap_backend = extras::encode_with(stored.codec);
    extras::host host(argc, argv, std::move(parts));
    const auto ms = [&](const char* name) {
        return std::chrono::milliseconds(host.number(name, 0));
    };
    const auto shards = static_cast<std::uint32_t>(host.number("shards", 1));
    auto job = stream::aggregate<std::string, row, std::int64_t>(
        {.size = ms("size"), .slide = ms("slide"), .delay = ms("delay"), .shards = shards},
        process);
    stream::worker worker(host.identity(),
                          {.copies = host.number("copies", 2),
                           .cut_every = host.number("cut-every", 0),
                           .skip_bad = true,
                           .patience = std::chrono::milliseconds(host.number("patience-ms", 2000)),
                           .emit_every = ms("emit-ms"),
                           .checkpoint_every = ms("checkpoint-ms"),
                           .archive = stored.archive},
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
        return host.ended_by() == extras::run_end::failure ? 1 : 0;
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
    if (const auto folder = host.argument("files", ""); !folder.empty())
        return run(source, extras::file_sink(folder), "");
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
