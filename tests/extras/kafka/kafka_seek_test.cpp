// SPDX-License-Identifier: Apache-2.0
// The tool's seek, for a consumer on the broker of extras.kafka_broker.
#include <doctest/doctest.h>

#include "../runtime/consumer_job.hpp"
#include "kafka_producer.hpp"
#include "kafka_shared.hpp"

#include <extras/checkpoints_tool.hpp>

#include <sstream>
#include <string>
#include <vector>

namespace kafka_seek_test {

using consumer_test::consumer_job;
using consumer_test::consumer_worker;
using consumer_test::lines;

struct moving_job : consumer_job {
    static void create_topic(const lines& records) {
        extras_test::kafka_producer producer(kafka_broker_test::broker().address());
        producer.make("moved", {{"retention.ms", "-1"}});
        for (const std::string& each : records) producer.send("moved", 0, each, {}, 1000);
        producer.flush();
    }
    /// Runs a worker until the sink has so many rows, or its input has stopped.
    void run_until(std::size_t count) {
        auto source = kafka_broker_test::open("moved", false);
        consumer_worker worker(*this);
        worker.loop.read("moved", source, worker.counter());
        worker.start();
        REQUIRE(worker.reaches(
            [&] { return rows().size() >= count || !worker.loop.problems().empty(); }));
        worker.stop();
    }
    int seek(std::vector<const char*> words) {
        words.insert(words.begin(), {"tool", "seek", "moved/0"});
        joinery::extras::sqlite store(file);
        std::ostringstream out;
        return joinery::extras::checkpoints_tool(static_cast<int>(words.size()), words.data(),
                                                 store, options.job, {}, out, out);
    }
};

TEST_CASE_FIXTURE(moving_job,
                  "Kafka: a job goes on in a copy of its topic once it forgets the id") {
    if (!extras_test::has_kafka()) return;
    create_topic({"a", "b"});
    run_until(2);
    extras_test::kafka_producer(kafka_broker_test::broker().address()).remove("moved");
    create_topic({"a", "b", "c"});

    if (RD_KAFKA_VERSION >= 0x02030000) { // older clients know no ids
        REQUIRE(seek({"2"}) == 0);
        run_until(3);
        CHECK(logs("input_stopped", "made anew"));
    }
    REQUIRE(seek({"2", "--forget-topic-id"}) == 0);
    run_until(3);
    CHECK(rows() == lines{"a1", "b1", "c1"});
}

} // namespace kafka_seek_test
