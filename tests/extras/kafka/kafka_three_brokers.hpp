// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include "../support/child_process.hpp"
#include "../support/dropping_proxy.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"
#include "kafka_broker.hpp"

#include <csignal>
#include <cstdint>
#include <filesystem>
#include <map>
#include <string>

namespace extras_test {

// Apache Kafka as the nodes 1, 2 and 3, with a proxy before each. Node 1 is also the only
// controller, so it must stay up. Another one loses its partitions four seconds after it stops.
class kafka_three_brokers {
public:
    // They answer some seconds later.
    kafka_three_brokers() {
        for (const int n : {1, 2, 3}) {
            proxies_.try_emplace(n, host_, static_cast<std::uint16_t>(behind_proxy + n));
            write_file(file(n, ".properties"), properties(n));
        }
        child_process format(
            kafka_broker::command(folder_.path(), {"kafka.tools.StorageTool", "format", "-c",
                                                   file(1, ".properties"), "-t", id}),
            file(1, ".log"));
        REQUIRE_MESSAGE(format.wait() == 0, read_file(file(1, ".log")));
        for (const int n : {2, 3}) { // all that formatting does for a mere broker
            std::filesystem::create_directory(file(n, ""));
            write_file(file(n, "/meta.properties"),
                       "version=1\nnode.id=" + std::to_string(n) + "\ncluster.id=" + id);
        }
        revive();
    }

    std::string address(int n = 1) const { return at(direct + n); }
    // A client that begins here reaches all nodes through their proxies.
    std::string proxied_address() const { return at(proxies_.at(1).port()); }

    void kill(int n) { nodes_.erase(n); }
    // All that were killed, with the data that they had.
    void revive() {
        for (const int n : {1, 2, 3})
            nodes_.try_emplace(
                n, kafka_broker::command(folder_.path(), {"kafka.Kafka", file(n, ".properties")}),
                file(n, ".log"));
    }
    void freeze(int n, bool frozen) const { nodes_.at(n).signal(frozen ? SIGSTOP : SIGCONT); }
    // From the clients of proxied_address() only.
    void cut_off(int n, bool is_cut) { proxies_.at(n).cut(is_cut); }

private:
    static constexpr int controller = 19200, direct = 19210, behind_proxy = 19220;
    static constexpr const char* id = "AAAAAAAAAAAAAAAAAAAAQw";

    std::string at(int port) const { return host_ + ':' + std::to_string(port); }
    std::string file(int n, const char* suffix) const {
        return (folder_.path() / std::to_string(n)).string() + suffix;
    }
    std::string properties(int n) const {
        const std::string listeners = "listeners=DIRECT://" + at(direct + n) + ",PROXIED://";
        return listeners + at(behind_proxy + n) +
               (n == 1 ? ",CONTROLLER://" + at(controller) : "") + "\nadvertised." + listeners +
               at(proxies_.at(n).port()) +
               "\nprocess.roles=" + (n == 1 ? "broker,controller" : "broker") +
               "\nnode.id=" + std::to_string(n) + "\ncontroller.quorum.voters=1@" + at(controller) +
               "\nlog.dirs=" + file(n, "") + R"(
controller.listener.names=CONTROLLER
inter.broker.listener.name=DIRECT
listener.security.protocol.map=DIRECT:PLAINTEXT,PROXIED:PLAINTEXT,CONTROLLER:PLAINTEXT
auto.create.topics.enable=false
default.replication.factor=3
min.insync.replicas=2
replica.fetch.backoff.ms=100
broker.session.timeout.ms=4000
broker.heartbeat.interval.ms=400
initial.broker.registration.timeout.ms=600000
transaction.state.log.num.partitions=3
log.cleaner.dedupe.buffer.size=2097152
)";
    }

    scratch folder_;
    std::string host_ = kafka_broker::own_host();
    std::map<int, dropping_proxy> proxies_;
    std::map<int, child_process> nodes_;
};

} // namespace extras_test
