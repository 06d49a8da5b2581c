// SPDX-License-Identifier: Apache-2.0
// What the files of the test extras.kafka_broker share, above all the broker.
#pragma once

#include <doctest/doctest.h>

#include "../support/child.hpp"
#include "../support/eventually.hpp"
#include "../support/whole_files.hpp"
#include "kafka_broker.hpp"
#include "kafka_producer.hpp"

#include <extras/kafka/kafka_source.hpp>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace kafka_broker_test {

using namespace std::chrono_literals;
using extras_test::eventually;

inline extras_test::kafka_broker& broker() {
    static extras_test::kafka_broker one;
    static const bool is_up = extras_test::kafka_producer(one.address()).is_answered();
    REQUIRE(is_up);
    return one;
}

// Tries until a broker has answered within `patience`, and has heard of the topic.
inline joinery::extras::kafka_source open(const std::string& topic, bool complete = true,
                                          std::chrono::milliseconds patience = 20s,
                                          const std::string& address = broker().address()) {
    const joinery::extras::kafka_source_options options{
        .complete = complete,
        .patience = patience,
        .settings = {{"log_level", "0"},
                     {"fetch.wait.max.ms", complete ? "5" : "50"},
                     {"fetch.error.backoff.ms", "5"},
                     {"reconnect.backoff.max.ms", "200"}}};
    std::optional<joinery::extras::kafka_source> made;
    std::string failure;
    const bool is_open = eventually([&] {
        try {
            return made.emplace(address, topic, options).partitions() > 0;
        } catch (const joinery::stream::source_failure& thrown) {
            failure = thrown.what();
            return false;
        }
    });
    REQUIRE_MESSAGE(is_open, failure);
    return std::move(*made);
}

// Runs a skipped case of this program as a process, in a folder that has the broker's address.
// Each of the `variables` is NAME=VALUE.
inline extras_test::child run_case(const std::string& title, const std::filesystem::path& folder,
                                   const std::string& address = broker().address(),
                                   const std::vector<std::string>& variables = {}) {
    extras_test::write_file(folder / "address", address);
    std::vector<std::string> command{"/usr/bin/env"};
    command.insert(command.end(), variables.begin(), variables.end());
    command.insert(command.end(), {std::filesystem::read_symlink("/proc/self/exe").string(),
                                   "--no-skip", "--test-case=" + title});
    return {std::move(command), folder / "log"};
}

// Turns "pays 100" into "pays 900" on the broker's disk.
inline void flip_bit(const std::string& topic) {
    const auto path = broker().data() / (topic + "-0") / "00000000000000000000.log";
    const auto at = extras_test::read_file(path).find("pays 100");
    REQUIRE(at != std::string::npos);
    std::fstream(path).seekp(static_cast<std::streamoff>(at + 5)).put('9');
}

// Calls each(message) for all that is committed, once no transaction is open.
template <class Each>
void read_all(const std::string& topic, Each each) {
    auto source = open(topic);
    for (std::uint32_t p = 0; p < source.partitions(); ++p)
        REQUIRE(eventually([&] {
            while (const auto found = source.poll_message(p)) each(*found);
            return source.ended(p);
        }));
}
inline std::vector<std::string> values_in(const std::string& topic) {
    std::vector<std::string> all;
    read_all(topic, [&](const joinery::stream::message& each) { all.emplace_back(each.bytes); });
    return all;
}

// "key=value name:value ..."
inline std::string spelled(const joinery::stream::message& given) {
    std::string text = std::string(given.key) + '=' + std::string(given.bytes);
    for (const auto& [name, value] : given.headers)
        text += ' ' + std::string(name) + ':' + std::string(value);
    return text;
}

} // namespace kafka_broker_test
