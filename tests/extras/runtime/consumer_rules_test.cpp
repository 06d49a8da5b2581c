// SPDX-License-Identifier: Apache-2.0
#include "consumer_job.hpp"

#include <stream/job_rules.hpp>

#include <cstdint>
#include <map>

namespace consumer_rules_test {

using namespace consumer_test;
using enum stream::job_rules;
using rules_by_partition = std::map<std::uint32_t, stream::job_rules>;

struct ruled_topic : topic {
    rules_by_partition rules;

    void set_rules(std::uint32_t p, stream::job_rules given) { rules[p] = given; }
};

TEST_CASE_FIXTURE(consumer_job, "a new consumer has the newest rules") {
    ruled_topic source;
    consumer_worker one(*this);
    one.loop.read("clicks", source, one.counter());
    one.start();
    one.run_epochs(1);
    CHECK((source.rules == rules_by_partition{{0, v1_0}}));
}

// A worker of the release that began the job could not read a position with newer rules.
TEST_CASE_FIXTURE(consumer_job, "a new partition or topic takes the rules of its job") {
    ruled_topic source;
    timing.rules = v0_5;
    {
        consumer_worker first(*this);
        first.loop.read("clicks", source, first.counter());
        first.start();
        first.run_epochs(1);
        first.stop();
    }
    timing = {};
    ruled_topic added;
    consumer_worker second(*this);
    second.loop.read("added", added, second.counter());
    second.loop.read("clicks", source, second.counter());
    second.start();
    second.run_epochs(1);
    source.all.push_back({{{1, "a"}}});
    REQUIRE(second.delivers({"a1"}));
    CHECK((source.rules == rules_by_partition{{0, v0_5}, {1, v0_5}}));
    CHECK((added.rules == rules_by_partition{{0, v0_5}}));
}

} // namespace consumer_rules_test
