// SPDX-License-Identifier: Apache-2.0
// Our side of job.hpp. It does what streams/Counts.java does, and may also keep job-wide
// windows with 2 or 4 fields, or answer queries. As a pod it serves gaps.hpp.
//
//   worker BROKER INPUT JOB memory|rocksdb key|serial INTERVAL_MS
//          FOLDER NAME ADDRESS SEED MIN_MEMBERS 0|2|4 WINDOW_MS [pod]
#include "../deployment/pod.hpp"
#include "format.hpp"
#include "query_load.hpp"
#include "totals.hpp"

#include <extras/consumer.hpp>
#include <extras/kafka/kafka_consumer_group.hpp>
#include <extras/kafka/kafka_sink.hpp>
#include <extras/kafka/kafka_source.hpp>
#include <extras/kafka_partition.hpp>
#include <extras/rocksdb/rocksdb_state.hpp>
#include <extras/sqlite/sqlite.hpp>

#include <atomic>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <iostream>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <unistd.h>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::bench::consumers {
namespace {

using totals = std::pair<std::uint64_t, std::uint64_t>; ///< count and sum
using row = std::tuple<std::string, std::uint64_t, totals>;

std::atomic<std::uint64_t> handled = 0;

/// In place of a serial number, it marks a row whose string is the row of a window.
constexpr std::uint64_t window_mark = ~std::uint64_t{0};

void answer_driver(const auto& checkpoints, const query_load::query& query) {
    std::optional<query_load> queries;
    for (std::string question; std::getline(std::cin, question);) {
        if (question == "begin queries") queries.emplace(query);
        const double delay = question == "end queries" ? queries.value().finish() : 0;
        const stream::checkpointer_status status = checkpoints.status();
        const bool has_half = 2 * status.own_groups == status.key_groups;
        std::cout << ::getpid() << ' ' << handled << ' ' << has_half << ' ' << delay << std::endl;
    }
}

/// What the outbox does with a row.
auto row_sender(const std::string& job, bool changes_keys) {
    return [rows = job + "-rows", windows = job + "-windows",
            changes_keys](extras::kafka_transaction& to, const row& next) {
        const auto& [key, serial, own] = next;
        const auto value = packed<3>({serial, own.first, own.second});
        const std::string_view bytes(value.data(), value.size());
        if (serial == window_mark)
            to.send(windows, {}, key);
        else
            to.send(rows, changes_keys ? serial_of(bytes) : key, bytes);
    };
}

template <class Totals>
void work(const std::vector<std::string>& words) {
    constexpr bool has_windows = !std::same_as<Totals, std::monostate>;
    const std::string &broker = words[1], &input = words[2], &job = words[3], &name = words[8];
    const std::chrono::milliseconds interval(std::stoi(words[6]));
    const std::filesystem::path folder = words[7];
    const bool is_pod = words.back() == "pod";
    const extras::host_settings settings{.name = name,
                                         .listen = words[9],
                                         .seeds = {words[10]},
                                         .data = folder,
                                         .takes_signals = false};
    extras::host host(is_pod ? deployments::for_pod(settings) : settings);
    stream::keyed_state state(
        words[4] == "rocksdb" ? extras::rocksdb_state(folder / (name + "-state")) : nullptr);
    const auto table = state.table<std::string, totals>(1);
    extras::threaded_outbox<row> output(
        host, state, [&] { return extras::kafka_sink(broker, job); },
        row_sender(job, words[5] == "serial"), {.shares_transactions = true});
    // The least read-ahead that keeps the full rate.
    extras::kafka_source source(
        broker, input,
        {.settings = {{"queued.min.messages", "10000"},
                      {"fetch.min.bytes", "262144"},
                      {"fetch.wait.max.ms", std::to_string(interval.count() / 20)}},
         .read_ahead = 4U << 20U,
         .reads_headers = false});
    extras::kafka_consumer_group lag(broker, input, job);

    extras::aggregating_consumer<row, Totals> loop(host, state, output);
    const auto on_record = [&](const extras::consumer_record& record) {
        const std::uint64_t amount = number_at(record.bytes, 1);
        totals& own = table.update(record.group, record.key);
        own.first += 1;
        own.second += amount;
        if (const std::uint64_t serial = number_at(record.bytes, 0); serial % records_per_row == 0)
            output.emit(record.group, {std::string(record.key), serial, own});
        if constexpr (has_windows)
            if (Totals* part = loop.window(record.group, record.event_time))
                part->add(loop.id_of(record.group), record.key, amount);
        handled.store(handled.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
    };
    loop.read(input, source, on_record, {.group = &lag});
    if constexpr (has_windows)
        loop.on_window(std::chrono::milliseconds(std::stoi(words[13])),
                       [&](std::uint32_t group, stream::timestamp start, const Totals& all) {
                           const std::int64_t start_ms = start.time_since_epoch().count();
                           output.emit(group, {window_row(start_ms, all), window_mark, {}});
                       });
    const stream::checkpointer_options options{
        .job = job, .interval = interval, .min_members = std::stoul(words[11])};
    loop.start([&] { return extras::sqlite((folder / "checkpoints.db").string()); },
               is_pod ? deployments::with_warm_up(options) : options);
    if (is_pod) return deployments::run_pod(host, state, loop);

    const auto query = [&, partitions = source.partitions()](const std::string& key) {
        const auto answer = loop.query(table, extras::kafka_partition(key, partitions), key).get();
        return answer.is_here && answer.value.has_value();
    };
    std::thread([&] { answer_driver(loop.checkpoints(), query); }).detach();
    while (loop.step(std::chrono::milliseconds(100))) {}
    std::_Exit(1);
}

} // namespace
} // namespace joinery::bench::consumers

int main(int argc, char** argv) try {
    using namespace joinery::bench::consumers;
    if (argc != 14 && argc != 15) return 2;
    const std::vector<std::string> words(argv, argv + argc);
    if (words[12] == "2")
        work<two_fields>(words);
    else if (words[12] == "4")
        work<four_fields>(words);
    else
        work<std::monostate>(words);
} catch (const std::exception& failed) {
    std::fprintf(stderr, "error: %s\n", failed.what());
    return 1;
}
