// SPDX-License-Identifier: Apache-2.0
// backlog fill|bare|job BROKER PARTITIONS RECORDS FOLDER: writes or reads the topic "backlog".
// Prints the seconds from the first record to the last, its CPU seconds and its peak memory.
#include <extras/host.hpp>
#include <extras/kafka/kafka_source.hpp>
#include <extras/sqlite/sqlite_sink.hpp>
#include <stream/aggregate.hpp>

#include <chrono>
#include <cstdint>
#include <ctime>
#include <exception>
#include <fstream>
#include <iostream>
#include <librdkafka/rdkafka.h>
#include <stdexcept>
#include <string>

namespace {

namespace extras = joinery::extras;
namespace stream = joinery::stream;

struct backlog {
    std::string broker;
    std::int32_t partitions = 0;
    std::int64_t records = 0;
    std::int64_t seen = 0;
    std::chrono::steady_clock::time_point first = {}, last = {};

    void count() {
        if (++seen == 1) first = std::chrono::steady_clock::now();
        if (seen == records) last = std::chrono::steady_clock::now();
    }
};

void fill(backlog& all) {
    const extras::detail::kafka_handle client(
        all.broker, {{"enable.idempotence", "true"}, {"linger.ms", "100"}}, {},
        [](rd_kafka_t*, const rd_kafka_message_t*, void*) {});
    const auto topic = client.topic("backlog");
    for (std::string value = "0123456789"; all.seen < all.records; all.count()) {
        const auto p = static_cast<std::int32_t>(all.seen * all.partitions / all.records);
        const auto key = static_cast<char>('a' + all.seen % 26);
        while (rd_kafka_produce(topic.get(), p, RD_KAFKA_MSG_F_COPY, value.data(), value.size(),
                                &key, 1, nullptr) != 0)
            rd_kafka_poll(client.get(), 10);
    }
    rd_kafka_flush(client.get(), -1);
}

// Its queue never fills, since the client would then pause for a second.
void read_bare(backlog& all) {
    const extras::detail::kafka_handle client(all.broker,
                                              {{"queued.min.messages", "10000000"},
                                               {"queued.max.messages.kbytes", "2000000"},
                                               {"fetch.max.bytes", "1000000"}});
    const auto topic = client.topic("backlog");
    rd_kafka_queue_t* queue = rd_kafka_queue_new(client.get());
    for (std::int32_t p = 0; p < all.partitions; ++p)
        rd_kafka_consume_start_queue(topic.get(), p, 0, queue);
    while (all.seen < all.records) {
        const extras::detail::kafka_message next(rd_kafka_consume_queue(queue, 1000));
        if (next && next->err == RD_KAFKA_RESP_ERR_NO_ERROR) all.count();
    }
    for (std::int32_t p = 0; p < all.partitions; ++p) rd_kafka_consume_stop(topic.get(), p);
    rd_kafka_queue_destroy(queue);
}

struct row {
    BOOST_HANA_DEFINE_STRUCT(row, (stream::count, records));
};

void run_job(backlog& all, const std::string& folder) {
    extras::host host({.name = "anna", .listen = "127.0.0.1:0", .data = folder + "/data"});
    extras::kafka_source source(all.broker, "backlog", {.complete = true});
    extras::sqlite_sink sink(folder + "/out.db");
    sink.execute("CREATE TABLE totals (part, name, records)");
    const auto job =
        stream::aggregate<std::string, row>({}, [&](const stream::message& each, auto& out) {
            out.add(each.key, {1});
            all.count();
        });
    stream::worker worker(host.identity(), {.copies = 1, .cut_every = 100'000}, job);
    host.run(worker, source, sink, [](auto& out, const auto& step) {
        for (const auto& [key, sum] : step.rows)
            out.insert("totals", step.partition, key, sum.records.value());
    });
}

double peak_bytes() {
    std::ifstream status("/proc/self/status");
    for (std::string word; status >> word && word != "VmHWM:";) {}
    double kibibytes = 0;
    status >> kibibytes;
    return kibibytes * 1024;
}

} // namespace

int main(int argc, char** argv) try {
    if (argc != 6) return 2;
    const std::string mode = argv[1];
    backlog all{argv[2], std::stoi(argv[3]), std::stoll(argv[4])};
    if (mode == "fill") fill(all);
    if (mode == "bare") read_bare(all);
    if (mode == "job") run_job(all, argv[5]);
    if (all.seen != all.records) throw std::runtime_error("the count of records is wrong");
    std::cout << std::chrono::duration<double>(all.last - all.first).count() << ' '
              << static_cast<double>(std::clock()) / CLOCKS_PER_SEC << ' ' << peak_bytes() << '\n';
} catch (const std::exception& failed) {
    std::cerr << "backlog: " << failed.what() << '\n';
    return 1;
}
