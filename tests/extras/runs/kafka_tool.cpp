// SPDX-License-Identifier: Apache-2.0
// Apache Kafka for scripts:
//
//   kafka_tool broker                     starts one and prints its address once it answers. The
//                                         line "kill" kills it, "start" starts it again and prints
//                                         the address. It ends with the input or this process.
//                                         Exit code 77: there is no Java, or no build/kafka.
//   kafka_tool make ADDRESS TOPIC COUNT   a topic with that many partitions
//   kafka_tool grow ADDRESS TOPIC COUNT   the same for one that exists
//   kafka_tool write ADDRESS TOPIC        each input line is a partition, a space and a value
//   kafka_tool commit ADDRESS TOPIC       the same in one transaction
//   kafka_tool read ADDRESS TOPIC         prints each committed value as a line, partition by
//                                         partition; waits for open transactions
//   kafka_tool read ADDRESS TOPIC HEADER  the same for that header of each
//   kafka_tool follow ADDRESS TOPIC       prints the committed values as they come, for ever
//   kafka_tool offsets ADDRESS TOPIC GROUP  the group's offset in each partition, or "none"
//   kafka_tool trim ADDRESS TOPIC OFFSET  deletes the records of partition 0 before it
//   kafka_tool remove ADDRESS TOPIC
#define DOCTEST_CONFIG_IMPLEMENT
#include "../kafka/kafka_broker.hpp"
#include "../kafka/kafka_producer.hpp"

#include <extras/kafka/kafka_consumer_group.hpp>
#include <extras/kafka/kafka_source.hpp>

#include <chrono>
#include <csignal>
#include <cstdint>
#include <iostream>
#include <optional>
#include <string>
#include <sys/prctl.h>
#include <thread>
#include <vector>

namespace {

using extras_test::kafka_broker;
using extras_test::kafka_producer;

int serve() {
    if (!kafka_broker::is_installed()) return 77;
    kafka_broker broker;
    std::string order = "start";
    do {
        if (order == "kill") broker.kill();
        if (order != "start") continue;
        broker.revive();
        if (!kafka_producer(broker.address()).is_answered()) return 1;
        std::cout << broker.address() << std::endl;
    } while (std::getline(std::cin, order));
    return 0;
}

void write_lines(const std::string& address, const std::string& topic, bool is_transaction) {
    kafka_producer::settings settings{{"enable.idempotence", "true"}, {"linger.ms", "100"}};
    if (is_transaction) settings["transactional.id"] = topic;
    kafka_producer producer(address, settings);
    if (is_transaction) producer.begin();
    std::int32_t partition = 0;
    for (std::string value; std::cin >> partition && std::getline(std::cin.ignore(), value);)
        producer.send(topic, partition, value);
    producer.flush();
    if (is_transaction) producer.commit();
}

void read_lines(const std::string& address, const std::string& topic, const std::string& header) {
    joinery::extras::kafka_source source(
        address, topic, {.complete = true, .settings = {{"fetch.wait.max.ms", "5"}}});
    for (std::uint32_t p = 0; p < source.partitions(); ++p)
        while (!source.ended(p)) {
            if (const auto found = source.poll_message(p))
                std::cout << (header.empty() ? found->bytes : found->text(header)) << '\n';
            else
                std::this_thread::sleep_for(std::chrono::milliseconds(2));
        }
}

[[noreturn]] void follow(const std::string& address, const std::string& topic) {
    joinery::extras::kafka_source source(address, topic, {.settings = {{"log_level", "0"}}});
    for (;; std::this_thread::sleep_for(std::chrono::milliseconds(50)))
        for (std::uint32_t p = 0; p < source.partitions(); ++p)
            while (const auto found = source.poll_message(p))
                std::cout << found->bytes << std::endl;
}

/// A new broker refuses until it has elected the group's coordinator.
std::optional<std::uint64_t> committed_offset(joinery::extras::consumer_group& group,
                                              std::uint32_t partition) {
    for (int retries = 100; retries > 0; --retries) {
        try {
            return group.committed(partition);
        } catch (const joinery::stream::source_failure&) {
            std::this_thread::sleep_for(std::chrono::milliseconds(200));
        }
    }
    return group.committed(partition);
}

void print_offsets(const std::string& address, const std::string& topic, const std::string& name) {
    joinery::extras::kafka_consumer_group group(address, topic, name);
    const std::uint32_t partitions = joinery::extras::kafka_source(address, topic).partitions();
    for (std::uint32_t p = 0; p < partitions; ++p) {
        const auto offset = committed_offset(group, p);
        std::cout << (offset ? std::to_string(*offset) : "none") << '\n';
    }
}

} // namespace

int main(int argc, char** argv) {
    doctest::Context context;
    context.setAsDefaultForAssertsOutOfTestCases();
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    const std::vector<std::string> words(argv + 1, argv + argc);
    const auto is = [&](const char* verb, std::size_t count) {
        return words.size() == count && words[0] == verb;
    };
    if (is("broker", 1)) return serve();
    if (is("make", 4))
        kafka_producer(words[1]).make(words[2], {}, std::stoi(words[3]));
    else if (is("grow", 4))
        kafka_producer(words[1]).grow(words[2], std::stoul(words[3]));
    else if (is("write", 3) || is("commit", 3))
        write_lines(words[1], words[2], is("commit", 3));
    else if (is("read", 3) || is("read", 4))
        read_lines(words[1], words[2], words.size() == 4 ? words[3] : "");
    else if (is("follow", 3))
        follow(words[1], words[2]);
    else if (is("offsets", 4))
        print_offsets(words[1], words[2], words[3]);
    else if (is("trim", 4))
        kafka_producer(words[1]).remove_before(words[2], std::stoull(words[3]));
    else if (is("remove", 3))
        kafka_producer(words[1]).remove(words[2]);
    else
        return 2;
}
