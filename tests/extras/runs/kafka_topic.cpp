// SPDX-License-Identifier: Apache-2.0
// The brokers of librdkafka in a process of their own: kafka_topic TOPIC PARTITIONS <LINES
// Each line is a partition and a message. Once all are there it prints the address, and stays until
// it is killed.
#define DOCTEST_CONFIG_IMPLEMENT
#include "../kafka/kafka_cluster.hpp"

#include <csignal>
#include <cstdint>
#include <iostream>
#include <string>
#include <sys/prctl.h>
#include <unistd.h>

int main(int, char** argv) {
    doctest::Context context;
    context.setAsDefaultForAssertsOutOfTestCases();
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    extras_test::kafka_cluster brokers;
    const std::string topic = argv[1];
    brokers.make(topic, std::stoi(argv[2]));
    std::int32_t partition = 0;
    std::string message;
    for (int i = 1; std::cin >> partition && std::getline(std::cin >> std::ws, message); ++i) {
        brokers.publish(topic, partition, message);
        if (i % 10'000 == 0) brokers.flush(); // the client's queue has an end
    }
    brokers.flush();
    std::cout << brokers.brokers() << std::endl;
    for (;;) ::pause();
}
