// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include "../../skip.hpp"
#include "../support/child_process.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"

#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <sstream>
#include <string>
#include <unistd.h>
#include <utility>
#include <vector>

namespace extras_test {

// Apache Kafka as one process in KRaft mode, on a loopback address of its own. It ends with this
// object. broker/pom.xml fetches its jars.
class kafka_broker {
public:
    // Empty if there is none on this machine.
    static std::string java() {
        const char* path = std::getenv("PATH");
        std::istringstream folders(path == nullptr ? "" : path);
        for (std::string each; std::getline(folders, each, ':');)
            if (::access((each + "/java").c_str(), X_OK) == 0) return each + "/java";
        return {};
    }
    static std::filesystem::path jars() {
        return std::filesystem::absolute(__FILE__).parent_path() / "../../../build/kafka";
    }
    static bool is_installed() { return !java().empty() && std::filesystem::exists(jars()); }
    static std::string own_host() {
        const auto id = static_cast<std::uint32_t>(::getpid());
        return "127." + std::to_string(100 + (id >> 16U) % 100) + "." +
               std::to_string((id >> 8U) % 256) + "." + std::to_string(1 + id % 250);
    }
    static std::vector<std::string> command(const std::filesystem::path& classes,
                                            std::vector<std::string> words) {
        words.insert(words.begin(), {java(), "-Xmx512m", "-XX:+UseSerialGC", "-XX:-UsePerfData",
                                     "-XX:TieredStopAtLevel=1", "-cp",
                                     (jars() / "*").string() + ':' + classes.string()});
        return words;
    }

    // It answers some seconds later.
    kafka_broker() {
        write_file(file(), properties());
        const auto policy =
            std::filesystem::absolute(__FILE__).parent_path() / "broker/TopicPolicy.java";
        child_process javac(
            command({"com.sun.tools.javac.Main", "-proc:none", "-d", folder_.path(), policy}),
            log());
        REQUIRE_MESSAGE(javac.wait() == 0, read_file(log()));
        const int status = child_process(command({"kafka.tools.StorageTool", "format", "-c", file(),
                                                  "-t", "AAAAAAAAAAAAAAAAAAAAQg"}),
                                         log())
                               .wait();
        REQUIRE_MESSAGE(status == 0, read_file(log()));
        process_.emplace(command({"kafka.Kafka", file()}), log());
    }

    void kill() { process_.reset(); }
    // With the data that it had. The controller takes it back once its old session has expired.
    void revive() {
        if (process_) return;
        process_.emplace(
            command({"kafka.Kafka", file(), "--override", "broker.session.timeout.ms=4000"}),
            log());
    }

    const std::string& host() const { return host_; }
    std::string address() const { return host_ + ":19092"; }
    // For the user "anna" with the password "right", by SASL PLAIN, or for an unsigned token.
    std::string address_with_login() const { return host_ + ":19094"; }
    std::filesystem::path data() const { return folder_.path() / "data"; }
    void freeze(bool frozen) const {
        if (process_) process_->signal(frozen ? SIGSTOP : SIGCONT);
    }

private:
    std::filesystem::path log() const { return folder_.path() / "log"; }
    std::string file() const { return (folder_.path() / "server.properties").string(); }
    std::string properties() const {
        const std::string controller = host_ + ":19093";
        const std::string clients = "PLAINTEXT://" + address() + ",LOGIN://" + address_with_login();
        return "listeners=" + clients + ",CONTROLLER://" + controller +
               "\nadvertised.listeners=" + clients + "\ncontroller.quorum.voters=1@" + controller +
               "\nlog.dirs=" + (folder_.path() / "data").string() + R"(
node.id=1
process.roles=broker,controller
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGIN:SASL_PLAINTEXT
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

    std::vector<std::string> command(std::vector<std::string> words) const {
        return command(folder_.path(), std::move(words));
    }

    scratch folder_;
    std::string host_ = own_host();
    std::optional<child_process> process_;
};

inline bool has_kafka() {
    return joinery_test::has(kafka_broker::is_installed(), "Java, and Kafka in build/kafka");
}

} // namespace extras_test
