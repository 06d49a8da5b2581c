// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/sources.md take for granted, and then the examples.
#include "../extras/kafka_cluster.hpp"
#include "../extras/nats_server.hpp"
#include "../extras/scratch.hpp"
#include "../extras/whole_files.hpp"

#include <extras/kafka/kafka_source.hpp>
#include <extras/nats/nats_source.hpp>
#include <testing/source_suite.hpp>

#include <array>
#include <chrono>
#include <cstdint>
#include <doctest/doctest.h>
#include <filesystem>
#include <iostream>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

namespace extras = joinery::extras;
namespace stream = joinery::stream;
namespace testing = joinery::testing;

namespace {

// Each example has all of this anew, and runs in a folder of its own.
class surroundings {
public:
    surroundings() : before_(std::filesystem::current_path()) {
        std::filesystem::current_path(folder_.path());
        if (is("NATS")) start_nats();
        if (is("Kafka")) start_kafka();
    }
    surroundings(const surroundings&) = delete;
    surroundings& operator=(const surroundings&) = delete;
    ~surroundings() {
        if (is("NATS") || is("Kafka")) CHECK(counted_ == 2);
        std::filesystem::current_path(before_);
    }

protected:
    void count(std::string_view) { ++counted_; }

    std::string url;
    std::string brokers;

private:
    static bool is(const std::string& heading) {
        return heading == doctest::getContextOptions()->currentTest->m_name;
    }
    void start_nats() {
        url = nats_.emplace(folder_.path()).url();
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

    extras_test::scratch folder_;
    std::filesystem::path before_;
    std::optional<extras_test::nats_server> nats_;
    std::optional<extras_test::kafka_cluster> kafka_;
    int counted_ = 0;
};

// Without a nats-server on this machine its example is left out.
bool is_left_out(const std::string& heading) {
    return heading == "NATS" && extras_test::nats_server::program().empty();
}

} // namespace

#undef TEST_CASE
#define TEST_CASE(heading)                                                                         \
    DOCTEST_TEST_CASE_FIXTURE(surroundings, (heading)*doctest::skip(is_left_out(heading)))
#undef assert
#define assert(...) CHECK((__VA_ARGS__))

#if __has_include("sources_examples.inc")
#include "sources_examples.inc"
#endif
