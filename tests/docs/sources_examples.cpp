// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/reference/sources.md take for granted, and then the examples.
#include "../extras/kafka/kafka_cluster.hpp"
#include "../extras/nats/nats_server.hpp"
#include "../extras/support/whole_files.hpp"
#include "own_folder.hpp"

#include <extras/kafka/kafka_source.hpp>
#include <extras/nats/nats_source.hpp>
#include <testing/source_suite.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <doctest/doctest.h>
#include <iostream>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace sources_examples {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
namespace testing = joinery::testing;

namespace {

// Each example has all of this anew, and runs in a folder of its own.
class surroundings : public docs_test::own_folder {
public:
    surroundings() {
        if (is("NATS")) start_nats();
        if (is("Kafka")) start_kafka();
    }
    ~surroundings() {
        if (can_run && (is("NATS") || is("Kafka"))) CHECK(counted_ == 2);
    }

protected:
    void count(std::string_view) { ++counted_; }

    std::string url;
    std::string brokers;

private:
    void start_nats() {
        can_run = extras_test::has_nats();
        if (!can_run) return;
        url = nats_.emplace(folder()).url();
        extras_test::nats_publisher publisher(url);
        for (const char* name : {"orders-0", "orders-1", "mixed"}) publisher.make(name);
        for (const char* text : {"a", "b"}) publisher.publish("orders-0.x", text);
        publisher.seal("orders-0");
    }
    void start_kafka() {
        brokers = kafka_.emplace().brokers();
        kafka_->make("orders", 1);
        for (const char* text : {"a", "b"}) kafka_->publish("orders", 0, text);
        kafka_->flush();
    }

    std::optional<extras_test::nats_server> nats_;
    std::optional<extras_test::kafka_cluster> kafka_;
    int counted_ = 0;
};

} // namespace

#if __has_include("sources_examples.inc")
#include "sources_examples.inc"
#endif

} // namespace sources_examples
