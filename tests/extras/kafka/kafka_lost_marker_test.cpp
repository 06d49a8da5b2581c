// SPDX-License-Identifier: Apache-2.0
// kafka_sink on a broker of its own, which completes a commit without its markers.
#include <doctest/doctest.h>

#include "../support/whole_files.hpp"
#include "kafka_outboxes.hpp"
#include "kafka_steps.hpp"

#include <extras/kafka/kafka_sink.hpp>

#include <cstddef>
#include <filesystem>
#include <fstream>
#include <ios>
#include <map>
#include <string>

namespace kafka_broker_test::kafka_lost_marker_test {
namespace {

using kafka_outboxes::job;
using kafka_outboxes::texts;
using kafka_outboxes::worker;
using namespace kafka_steps;

std::filesystem::path segment_of(const std::string& partition) {
    return broker().data() / partition / "00000000000000000000.log";
}

/// Cuts the last batch off a stopped broker's log, and returns it. It must be a marker.
std::string cut_marker(const std::string& partition) {
    constexpr std::size_t length_at = 8, length_end = 12, flags_at = 22;
    constexpr unsigned control_flag = 0x20;
    const std::string log = extras_test::read_file(segment_of(partition));
    std::size_t last = 0;
    for (std::size_t next = 0; next < log.size();) {
        last = next;
        std::size_t length = 0;
        for (const char byte : log.substr(last + length_at, length_end - length_at))
            length = length << 8U | static_cast<unsigned char>(byte);
        next += length_end + length;
    }
    REQUIRE((static_cast<unsigned char>(log.at(last + flags_at)) & control_flag) != 0);
    std::filesystem::resize_file(segment_of(partition), last);
    return log.substr(last);
}

/// The markers of the last commits, which the broker loses and gets back in two restarts.
class lost_markers {
public:
    explicit lost_markers(const texts& partitions) {
        broker().kill();
        for (const std::string& each : partitions) {
            markers_[each] = cut_marker(each);
            sizes_[each] = std::filesystem::file_size(segment_of(each));
        }
        broker().revive();
    }

    /// The partitions that have got a row or a marker since.
    texts written() const {
        texts found;
        for (const auto& [partition, size] : sizes_)
            if (std::filesystem::file_size(segment_of(partition)) != size)
                found.push_back(partition);
        return found;
    }
    void restore() const {
        broker().kill();
        for (const auto& [partition, marker] : markers_)
            std::ofstream(segment_of(partition), std::ios::app | std::ios::binary) << marker;
        broker().revive();
    }

private:
    std::map<std::string, std::string> markers_;
    std::map<std::string, std::size_t> sizes_;
};

extras::kafka_sink impatient_sink(const std::string& name) {
    return {broker().address(),
            name,
            {.timeout = 5s, .backoff = 50ms, .settings = {{"reconnect.backoff.max.ms", "200"}}}};
}

/// Returns why the step has failed, or nothing if it is committed.
std::string failure_of(extras::kafka_sink& sink, const stream::step_head& next) try {
    sink.commit(next, row("single", "b"));
    return {};
} catch (const stream::store_failure& failure) {
    return failure.what();
}

} // namespace

// One case, since a restart takes long. Any later abort would discard the rows of such a commit.
TEST_CASE("Kafka: no transaction begins while the last commit lacks its markers") {
    if (!extras_test::has_kafka()) return;
    auto sink = impatient_sink("single");
    REQUIRE(commits(sink, step("", "1"), row("single", "a")));
    job shared("shared");
    worker owner(shared, [] { return impatient_sink("shared"); });
    shared.restore(owner, {0, 1});
    shared.commit(owner, "a");
    owner.deliver();
    REQUIRE(shared.rows() == texts{"0a", "1a"});
    for (const char* topic : {"single", "single.partition-keys", "shared.partition-keys"})
        REQUIRE_FALSE(values_in(topic).empty()); // it waits for the markers

    // The key of group 0 keeps its marker, as if that partition were on another broker.
    const lost_markers lost(
        {"single-0", "single.partition-keys-0", "shared-0", "shared.partition-keys-1"});
    REQUIRE(values_in("shared.dead-letters").empty()); // it waits for the broker

    const auto is_held_up = [](extras::kafka_sink& each) {
        std::string failure;
        eventually([&] {
            failure = failure_of(each, step("1", "2"));
            return failure.empty() || failure.contains("a transaction is open there");
        });
        return !failure.empty();
    };
    CHECK(is_held_up(sink));
    CHECK(is_held_up(sink));
    auto restarted = impatient_sink("single");
    CHECK(is_held_up(restarted));

    owner.warnings.clear();
    owner.output.emit(1, "1b");
    shared.keeper.run_epoch(owner.state);
    owner.output.commit(shared.keeper.epoch);
    owner.run_until([&] {
        return owner.warnings.contains("a transaction is open there") ||
               owner.output.undelivered_bytes() == 0;
    });
    REQUIRE(lost.written() == texts{});

    lost.restore();
    CHECK(commits(sink, step("1", "2"), row("single", "b")));
    CHECK(values_in("single") == texts{"a", "b"});
    owner.deliver();
    CHECK(shared.rows() == texts{"0a", "1a", "1b"});
}

} // namespace kafka_broker_test::kafka_lost_marker_test
