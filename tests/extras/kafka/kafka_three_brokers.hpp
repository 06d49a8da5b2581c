// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../support/dropping_proxy.hpp"
#include "../support/server_process.hpp"
#include "kafka_broker.hpp"

#include <cstdint>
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
            const server_process& node = nodes_.try_emplace(n).first->second;
            write_file(node.folder() / file, properties(n));
        }
        nodes_.at(1).run(
            kafka_broker::command({"kafka.tools.StorageTool", "format", "-c", file, "-t", id}));
        for (const int n : {2, 3}) // all that formatting does for a mere broker
            write_file(nodes_.at(n).data() / "meta.properties",
                       "version=1\nnode.id=" + std::to_string(n) + "\ncluster.id=" + id);
        revive();
    }

    std::string address(int n = 1) const { return at(direct + n); }
    // A client that begins here reaches all nodes through their proxies.
    std::string proxied_address() const { return at(proxies_.at(1).port()); }

    void kill(int n) { nodes_.at(n).kill(); }
    // All that were killed, with the data that they had.
    void revive() {
        for (auto& [n, node] : nodes_) node.launch(kafka_broker::command({"kafka.Kafka", file}));
    }
    void freeze(int n, bool frozen) const { nodes_.at(n).freeze(frozen); }
    // From the clients of proxied_address() only.
    void cut_off(int n, bool is_cut) { proxies_.at(n).cut(is_cut); }

private:
    static constexpr int controller = 19200, direct = 19210, behind_proxy = 19220;
    static constexpr const char* id = "AAAAAAAAAAAAAAAAAAAAQw";
    static constexpr const char* file = "server.properties";

    std::string at(int port) const { return host_ + ':' + std::to_string(port); }
    std::string properties(int n) const {
        const std::string listeners = "listeners=DIRECT://" + at(direct + n) + ",PROXIED://";
        return listeners + at(behind_proxy + n) +
               (n == 1 ? ",CONTROLLER://" + at(controller) : "") + "\nadvertised." + listeners +
               at(proxies_.at(n).port()) +
               "\nprocess.roles=" + (n == 1 ? "broker,controller" : "broker") +
               "\nnode.id=" + std::to_string(n) + "\ncontroller.quorum.voters=1@" + at(controller) +
               "\nlog.dirs=" + nodes_.at(n).data().string() + R"(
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

    std::string host_ = own_address();
    std::map<int, dropping_proxy> proxies_;
    std::map<int, server_process> nodes_;
};

} // namespace extras_test
