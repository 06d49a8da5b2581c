// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/extras/kafka.md take for granted, and then the examples.
#include "../extras/connectors/live_steps.hpp"
#include "../extras/kafka/kafka_cluster.hpp"
#include "own_folder.hpp"

#include <extras/kafka/kafka_sink.hpp>
#include <extras/kafka/kafka_source.hpp>

#include <chrono>
#include <doctest/doctest.h>
#include <optional>
#include <string>
#include <string_view>
#include <thread>

namespace kafka_examples {

namespace extras = joinery::extras;
namespace stream = joinery::stream;

namespace {

class surroundings : public docs_test::own_folder {
public:
    surroundings() {
        brokers = kafka_.emplace().brokers();
        kafka_->make("orders", 1);
        for (const char* text : {"a", "b"}) kafka_->publish("orders", 0, text);
        kafka_->flush();
    }
    ~surroundings() {
        if (is("Source")) CHECK(counted_ == 2);
    }

protected:
    void count(std::string_view) { ++counted_; }

    std::string brokers;
    stream::timestamp start;
    stream::step_head step = extras_test::live_step(1);

private:
    std::optional<extras_test::kafka_cluster> kafka_;
    int counted_ = 0;
};

} // namespace

#if __has_include("kafka_examples.inc")
#include "kafka_examples.inc"
#endif

} // namespace kafka_examples
