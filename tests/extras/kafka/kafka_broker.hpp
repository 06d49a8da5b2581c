// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../checkout.hpp"
#include "../../skip.hpp"
#include "../support/server_process.hpp"

#include <cstdlib>
#include <filesystem>
#include <sstream>
#include <string>
#include <unistd.h>
#include <vector>

namespace extras_test {

// Apache Kafka as one process in KRaft mode, on a loopback address of its own. It ends with this
// object. broker/pom.xml fetches its jars.
class kafka_broker : public server_process {
public:
    // Empty if there is none on this machine.
    static std::string java() {
        const char* path = std::getenv("PATH");
        std::istringstream folders(path == nullptr ? "" : path);
        for (std::string each; std::getline(folders, each, ':');)
            if (::access((each + "/java").c_str(), X_OK) == 0) return each + "/java";
        return {};
    }
    static std::filesystem::path jars() { return setup_folder() / "kafka"; }
    static bool is_installed() { return !java().empty() && std::filesystem::exists(jars()); }
    // The class path includes the folder that it runs in.
    static std::vector<std::string> command(std::vector<std::string> words) {
        words.insert(words.begin(),
                     {java(), "-Xmx512m", "-XX:+UseSerialGC", "-XX:-UsePerfData",
                      "-XX:TieredStopAtLevel=1", "-cp", (jars() / "*").string() + ":."});
        return words;
    }

    // It answers some seconds later.
    kafka_broker() {
        write_file(file(), properties());
        const auto policy = joinery_test::checkout() / "tests/extras/kafka/broker/TopicPolicy.java";
        run(command({"com.sun.tools.javac.Main", "-proc:none", "-d", folder(), policy}));
        run(command(
            {"kafka.tools.StorageTool", "format", "-c", file(), "-t", "AAAAAAAAAAAAAAAAAAAAQg"}));
        launch(command({"kafka.Kafka", file()}));
    }

    // With the data that it had. The controller takes it back once its old session has expired.
    void revive() {
        launch(command({"kafka.Kafka", file(), "--override", "broker.session.timeout.ms=4000"}));
    }

    const std::string& host() const { return host_; }
    std::string address() const { return host_ + ":19092"; }
    // For the user "anna" with the password "right", by SASL PLAIN, or for an unsigned token.
    std::string address_with_login() const { return host_ + ":19094"; }
    // This listener sends its clients to proxy_port, where a test can put a proxy.
    std::string address_behind_proxy() const { return host_ + ":19095"; }
    static constexpr int proxy_port = 19096;

private:
    std::string file() const { return folder() / "server.properties"; }
    std::string properties() const {
        const std::string controller = host_ + ":19093";
        const std::string clients = "PLAINTEXT://" + address() + ",LOGIN://" + address_with_login();
        return "listeners=" + clients + ",PROXIED://" + address_behind_proxy() + ",CONTROLLER://" +
               controller + "\nadvertised.listeners=" + clients + ",PROXIED://" + host_ + ':' +
               std::to_string(proxy_port) + "\ncontroller.quorum.voters=1@" + controller +
               "\nlog.dirs=" + data().string() + R"(
node.id=1
process.roles=broker,controller
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGIN:SASL_PLAINTEXT,\
  PROXIED:PLAINTEXT
sasl.enabled.mechanisms=PLAIN,OAUTHBEARER
create.topic.policy.class.name=TopicPolicy
listener.name.login.oauthbearer.sasl.jaas.config=\
  org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;
listener.name.login.plain.sasl.jaas.config=\
  org.apache.kafka.common.security.plain.PlainLoginModule required user_anna="right";
auto.create.topics.enable=false
broker.session.timeout.ms=600000
broker.heartbeat.interval.ms=500
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
group.initial.rebalance.delay.ms=0
log.cleaner.backoff.ms=100
log.cleaner.dedupe.buffer.size=2097152
)";
    }

    std::string host_ = own_address();
};

inline bool has_kafka() {
    return joinery_test::has(kafka_broker::is_installed(), "Java, and Kafka in build/kafka");
}

} // namespace extras_test
