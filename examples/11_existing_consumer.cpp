// SPDX-License-Identifier: Apache-2.0
// A consumer of Kafka with threads, clients and an assignment of its own. The added lines write the
// sum of each partition once, whichever process is killed. Start it several times with another NAME
// and ADDRESS: 11_existing_consumer BROKERS TOPIC NAME ADDRESS OTHER_ADDRESS...
// For an ADDRESS beyond the loopback, give the worker a cipher in its extras::host_parts.
#include <joinery/crdt/g_counter.hpp>               // added
#include <joinery/extras/file_sink.hpp>             // added
#include <joinery/extras/kafka/process_message.hpp> // added

#include <atomic>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <librdkafka/rdkafkacpp.h>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

std::uint64_t price_of(std::string_view order) { // "tea 3"
    return std::strtoull(std::string(order.substr(order.rfind(' ') + 1)).c_str(), nullptr, 10);
}
std::string line(std::uint64_t sum) { return "sold for " + std::to_string(sum) + '\n'; }

struct sales {                                                                           // added
    using batch = std::uint64_t;                                                         // added
    using totals = joinery::crdt::g_counter;                                             // added
    void process(batch& sum, std::string_view order) const { sum += price_of(order); }   // added
    totals fold(batch sum, auto by, totals all) const { return all.increment(by, sum); } // added
}; // added

/// The group gives this client partitions, or takes them back.
struct group : RdKafka::RebalanceCb {
    using partitions = std::vector<RdKafka::TopicPartition*>;
    std::function<void(partitions&)> on_assigned, on_revoked;

    void rebalance_cb(RdKafka::KafkaConsumer* client, RdKafka::ErrorCode what,
                      partitions& which) override {
        if (what == RdKafka::ERR__ASSIGN_PARTITIONS) {
            on_assigned(which);
            client->assign(which);
        } else {
            on_revoked(which);
            client->unassign();
        }
    }
};

std::unique_ptr<RdKafka::KafkaConsumer> subscribe(const std::string& brokers,
                                                  const std::string& topic, group& changes) {
    const std::unique_ptr<RdKafka::Conf> settings(
        RdKafka::Conf::create(RdKafka::Conf::CONF_GLOBAL));
    std::string error;
    settings->set("bootstrap.servers", brokers, error);
    settings->set("group.id", "sales", error);
    settings->set("auto.offset.reset", "earliest", error);
    settings->set("session.timeout.ms", "6000", error);
    settings->set("rebalance_cb", &changes, error);
    std::unique_ptr<RdKafka::KafkaConsumer> client(
        RdKafka::KafkaConsumer::create(settings.get(), error));
    if (!client || client->subscribe({topic}) != RdKafka::ERR_NO_ERROR)
        throw std::runtime_error("cannot read " + topic + ": " + error);
    return client;
}

std::atomic<bool> is_running = true;

int main(int argc, char** argv) {
    if (argc < 5) return 2;
    const std::string me = argv[3], at = argv[4];
    const std::vector<std::string> all(argv + 5, argv + argc);
    std::signal(SIGTERM, [](int) { is_running = false; });

    joinery::extras::shared_worker<sales> worker({.name = me, .listen = at, .seeds = all}); // added
    joinery::extras::file_sink sink("out");                                                 // added
    const auto consume = [&] {
        group changes;
        changes.on_assigned = [&](auto& given) {
            std::cout << me << " gets " << given.size() << " partitions" << std::endl;
            for (auto* each : given) each->set_offset(worker.assign(each->partition())); // added
        };
        changes.on_revoked = [&](auto& taken) {
            std::cout << me << " loses " << taken.size() << " partitions" << std::endl;
            for (auto* each : taken) worker.revoke(each->partition()); // added
        };
        const auto client = subscribe(argv[1], argv[2], changes);
        while (is_running) {
            const std::unique_ptr<RdKafka::Message> next(client->consume(100));
            worker.emit(sink, [](auto& n) { return line(std::uint64_t(n.value())); }); // added
            if (next->err() == RdKafka::ERR__TIMED_OUT) continue;
            if (next->err() != RdKafka::ERR_NO_ERROR) {
                std::cerr << me << ": " << next->errstr() << '\n';
                continue;
            }
            joinery::extras::process_message(worker, *client, *next); // added
        }
        client->close();
    };
    std::thread other(consume);
    consume();
    other.join();
}
