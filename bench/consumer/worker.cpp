// SPDX-License-Identifier: Apache-2.0
// Our side of job.hpp. It does what streams/Counts.java does.
//
//   worker BROKER INPUT JOB memory|rocksdb key|serial INTERVAL_MS
//          FOLDER NAME ADDRESS SEED MIN_MEMBERS
#include "format.hpp"

#include <extras/consumer.hpp>
#include <extras/kafka/kafka_consumer_group.hpp>
#include <extras/kafka/kafka_sink.hpp>
#include <extras/kafka/kafka_source.hpp>
#include <extras/rocksdb/rocksdb_state.hpp>
#include <extras/sqlite/sqlite.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <iostream>
#include <string>
#include <string_view>
#include <thread>
#include <tuple>
#include <unistd.h>
#include <utility>
#include <vector>

namespace joinery::bench::consumers {
namespace {

using totals = std::pair<std::uint64_t, std::uint64_t>; ///< count and sum
using row = std::tuple<std::string, std::uint64_t, totals>;

std::atomic<std::uint64_t> handled = 0;

void answer_driver(const extras::shared_checkpointer<>& checkpoints) {
    for (std::string question; std::getline(std::cin, question);) {
        const stream::checkpointer_status status = checkpoints.status();
        const bool has_half = 2 * status.own_groups == status.key_groups;
        std::cout << ::getpid() << ' ' << handled << ' ' << has_half << std::endl;
    }
}

[[noreturn]] void work(const std::vector<std::string>& words) {
    const std::string &broker = words[1], &input = words[2], &job = words[3], &name = words[8];
    const std::chrono::milliseconds interval(std::stoi(words[6]));
    const std::filesystem::path folder = words[7];
    extras::host host({.name = name,
                       .listen = words[9],
                       .seeds = {words[10]},
                       .data = folder,
                       .takes_signals = false});
    stream::keyed_state state(
        words[4] == "rocksdb" ? extras::rocksdb_state(folder / (name + "-state")) : nullptr);
    const auto table = state.table<std::string, totals>(1);
    extras::threaded_outbox<row> output(
        host, state, [&] { return extras::kafka_sink(broker, job); },
        [topic = job + "-rows", changes_keys = words[5] == "serial"](extras::kafka_transaction& to,
                                                                     const row& next) {
            const auto& [key, serial, own] = next;
            const auto value = packed<3>({serial, own.first, own.second});
            const std::string_view bytes(value.data(), value.size());
            to.send(topic, changes_keys ? serial_of(bytes) : key, bytes);
        },
        {.shares_transactions = true});
    // The least read-ahead that keeps the full rate.
    extras::kafka_source source(
        broker, input,
        {.settings = {{"queued.min.messages", "10000"},
                      {"fetch.min.bytes", "262144"},
                      {"fetch.wait.max.ms", std::to_string(interval.count() / 20)}},
         .read_ahead = 4U << 20U,
         .reads_headers = false});
    extras::kafka_consumer_group lag(broker, input, job);

    const auto on_record = [&](const extras::consumer_record& record) {
        totals& own = table.update(record.group, record.key);
        own.first += 1;
        own.second += number_at(record.bytes, 1);
        if (const std::uint64_t serial = number_at(record.bytes, 0); serial % records_per_row == 0)
            output.emit(record.group, {std::string(record.key), serial, own});
        handled.store(handled.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
    };
    extras::consumer loop(host, state, output);
    loop.read(input, source, on_record, {.group = &lag});
    loop.start([&] { return extras::sqlite((folder / "checkpoints.db").string()); },
               {.job = job, .interval = interval, .min_members = std::stoul(words[11])});
    std::thread(answer_driver, std::cref(loop.checkpoints())).detach();
    while (loop.step(std::chrono::milliseconds(100))) {}
    std::_Exit(1);
}

} // namespace
} // namespace joinery::bench::consumers

int main(int argc, char** argv) try {
    if (argc != 12) return 2;
    joinery::bench::consumers::work({argv, argv + argc});
} catch (const std::exception& failed) {
    std::fprintf(stderr, "error: %s\n", failed.what());
    return 1;
}
