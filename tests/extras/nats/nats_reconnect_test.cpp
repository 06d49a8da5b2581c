// SPDX-License-Identifier: Apache-2.0
// What becomes of a consumer of nats_source when its connection breaks.
#include <doctest/doctest.h>

#include "../connectors/source_reading.hpp"
#include "../support/dropping_proxy.hpp"
#include "../support/eventually.hpp"
#include "../support/own_address.hpp"
#include "../support/scratch.hpp"
#include "../support/slow_proxy.hpp"
#include "nats_server.hpp"

#include <extras/nats/nats_source.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <nats/nats.h>
#include <string>
#include <thread>

namespace nats_reconnect_test {

using namespace std::chrono_literals;
using extras_test::eventually;
using extras_test::nats_publisher;
using extras_test::reading;
using joinery::extras::nats_source;

namespace {

// A server whose stream "in" has one message.
struct rig {
    extras_test::scratch folder;
    extras_test::nats_server server{folder.path()};

    rig() {
        nats_publisher(server.url()).make("in");
        publish();
    }
    void publish() const { nats_publisher(server.url()).publish("in.a", "text"); }
    std::uint16_t port() const {
        const std::string& url = server.url();
        return static_cast<std::uint16_t>(std::stoi(url.substr(url.rfind(':') + 1)));
    }
};

// An option for a source: its client counts its reconnects here.
auto count_reconnects(std::atomic<int>& count) {
    return [&count](natsOptions* options) {
        const auto add = [](natsConnection*, void* to) { ++*static_cast<std::atomic<int>*>(to); };
        natsOptions_SetReconnectedCB(options, add, &count);
    };
}

} // namespace

TEST_CASE("NATS: a message that a broken connection drops is read again") {
    if (!extras_test::has_nats()) return;
    const rig with;
    const std::string host = extras_test::own_address();
    extras_test::dropping_proxy link(host, with.port());
    std::atomic<int> reconnects = 0;
    nats_source source("nats://" + host + ':' + std::to_string(link.port()), {{"in"}},
                       {.configure = count_reconnects(reconnects)});
    REQUIRE(reading(source, 2) == "1");
    link.drop_next();
    with.publish();
    REQUIRE(eventually([&] { return reconnects > 0; }));
    with.publish();
    CHECK(reading(source, 4) == "2 3");
}

TEST_CASE("NATS: a quiet partition has a consumer again after a restart of the server") {
    if (!extras_test::has_nats()) return;
    rig with;
    nats_source source(with.server.url(), {{"in"}});
    REQUIRE(reading(source, 2) == "1");
    with.server.kill();
    with.server.start();
    nats_publisher observer(with.server.url());
    CHECK(eventually([&] { return !source.poll(0) && observer.consumers("in") > 0; }));
}

TEST_CASE("NATS: a paused partition keeps its queue when a heartbeat shows a dropped message") {
    if (!extras_test::has_nats()) return;
    const rig with;
    const std::string host = extras_test::own_address();
    extras_test::dropping_proxy link(host, with.port());
    nats_source source("nats://" + host + ':' + std::to_string(link.port()), {{"in"}});
    REQUIRE(reading(source, 2) == "1");
    for (int i = 0; i < 2; ++i) with.publish();
    std::this_thread::sleep_for(2s); // until they are in the client's queue
    link.drop_next();
    with.publish();
    nats_publisher(with.server.url()).limit("in", 1);
    std::this_thread::sleep_for(17s); // a heartbeat comes after 15 s
    CHECK(reading(source, 5) == "2 3 4");
}

// With an ordered consumer, AddressSanitizer finds a use after free here.
TEST_CASE("NATS: a source may seek just after it has reconnected") {
    if (!extras_test::has_nats()) return;
    rig with;
    const extras_test::slow_proxy link(with.server.url(), 1'000'000);
    std::atomic<int> reconnects = 0;
    nats_source source("nats://" + link.address(), {{"in"}},
                       {.configure = count_reconnects(reconnects)});
    REQUIRE(reading(source, 2) == "1");
    with.server.kill();
    with.server.start();
    REQUIRE(eventually([&] { return reconnects > 0; }));
    std::this_thread::sleep_for(30ms); // less than a round trip
    source.seek(0, 1);
    CHECK(reading(source, 2) == "1");
}

} // namespace nats_reconnect_test
