// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include "scratch.hpp"
#include "whole_files.hpp"

#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <sstream>
#include <string>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include <vector>

namespace extras_test {

// Apache Kafka as one process in KRaft mode, on a loopback address of its own. It ends with this
// object. kafka_broker/pom.xml fetches its jars.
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
        return std::filesystem::path(__FILE__).parent_path() / "../../build/kafka";
    }
    static bool is_installed() { return !java().empty() && std::filesystem::exists(jars()); }

    // It answers some seconds later.
    kafka_broker() {
        const auto id = static_cast<std::uint32_t>(::getpid());
        host_ = "127." + std::to_string(100 + (id >> 16U) % 100) + "." +
                std::to_string((id >> 8U) % 256) + "." + std::to_string(1 + id % 250);
        const std::string file = (folder_.path() / "server.properties").string();
        write_file(file, properties());
        int status = -1;
        ::waitpid(start({"kafka.tools.StorageTool", "format", "-c", file, "-t",
                         "AAAAAAAAAAAAAAAAAAAAQg"}),
                  &status, 0);
        REQUIRE_MESSAGE(status == 0, read_file(folder_.path() / "log"));
        process_ = start({"kafka.Kafka", file});
    }
    kafka_broker(const kafka_broker&) = delete;
    kafka_broker& operator=(const kafka_broker&) = delete;
    ~kafka_broker() {
        ::kill(process_, SIGKILL);
        ::waitpid(process_, nullptr, 0);
    }

    std::string address() const { return host_ + ":19092"; }
    // For the user "anna" with the password "right", by SASL PLAIN.
    std::string address_with_login() const { return host_ + ":19094"; }
    void freeze(bool frozen) const { ::kill(process_, frozen ? SIGSTOP : SIGCONT); }

private:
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
sasl.enabled.mechanisms=PLAIN
listener.name.login.plain.sasl.jaas.config=\
  org.apache.kafka.common.security.plain.PlainLoginModule required user_anna="right";
auto.create.topics.enable=false
broker.session.timeout.ms=600000
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
log.cleaner.backoff.ms=100
log.cleaner.dedupe.buffer.size=2097152
)";
    }

    ::pid_t start(std::vector<std::string> words) const {
        words.insert(words.begin(), {java(), "-Xmx512m", "-XX:+UseSerialGC", "-XX:-UsePerfData",
                                     "-XX:TieredStopAtLevel=1", "-cp", (jars() / "*").string()});
        std::vector<char*> command;
        for (std::string& each : words) command.push_back(each.data());
        command.push_back(nullptr);
        const std::string log = (folder_.path() / "log").string();
        const ::pid_t process = ::fork();
        REQUIRE(process >= 0);
        if (process == 0) {
            ::prctl(PR_SET_PDEATHSIG, SIGKILL);
            const int out = ::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
            ::dup2(out, STDOUT_FILENO);
            ::dup2(out, STDERR_FILENO);
            ::execv(command[0], command.data());
            ::_exit(127);
        }
        return process;
    }

    scratch folder_;
    std::string host_;
    ::pid_t process_ = -1;
};

} // namespace extras_test
