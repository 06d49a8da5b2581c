// SPDX-License-Identifier: Apache-2.0
#include "../support/eventually.hpp"
#include "../support/scratch.hpp"

#include <doctest/doctest.h>

#include <extras/host.hpp>

#include <asio/io_context.hpp>
#include <asio/ip/udp.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace host_farewell_test {

namespace extras = joinery::extras;
namespace gossip = joinery::gossip;
namespace storage = joinery::storage;
using namespace std::chrono_literals;
using clock = std::chrono::steady_clock;

/// A socket that never answers, so that nothing but a deadline or the disk wakes the host.
struct silent_peer {
    std::string address() const {
        return "127.0.0.1:" + std::to_string(socket.local_endpoint().port());
    }
    bool gets(char wanted) {
        return extras_test::eventually([&] {
            char got = 0;
            while (got != wanted && socket.available() != 0) socket.receive(asio::buffer(&got, 1));
            return got == wanted;
        });
    }

    asio::io_context io;
    asio::ip::udp::socket socket{io, {asio::ip::address_v4::loopback(), 0}};
};

struct slow_disk {
    static std::vector<storage::stored_record> read_all() { return {}; }
    static std::vector<storage::store_result> perform(std::span<const storage::store_request> all) {
        std::this_thread::sleep_for(150ms);
        std::vector<storage::store_result> results;
        for (const auto& each : all) results.push_back({each.id, 0, ""});
        return results;
    }
};

constexpr char digest = 'd';
constexpr char goodbye = 'g';

/// Sends a digest in each interval, also after leave(). It then makes its last writes one after
/// another, and says goodbye once they are stored.
struct member {
    static gossip::receipt receive(std::string_view, std::span<const std::byte>,
                                   gossip::time_point) {
        return {};
    }
    void tick(gossip::time_point now) {
        ++turns;
        if (now >= next_interval)
            next_interval = now + 50ms;
        else if (!sends_in_each_turn)
            return;
        has_digest = true;
    }
    gossip::time_point next_deadline() const { return next_interval; }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        if (std::exchange(has_digest, false))
            buffer[0] = std::byte{digest};
        else if (has_left && writes_stored == last_writes && !std::exchange(has_said_goodbye, true))
            buffer[0] = std::byte{goodbye};
        else
            return std::nullopt;
        return gossip::outgoing{peer, 1};
    }
    static std::optional<gossip::event> poll_event() { return {}; }
    std::optional<gossip::store_request> poll_store() {
        if (!has_left || writes_begun != writes_stored || writes_begun == last_writes) return {};
        return gossip::store_request{++writes_begun, gossip::store_request::kind::replace, "a", {}};
    }
    void stored(std::uint64_t, std::uint64_t) { ++writes_stored; }
    static void failed(std::uint64_t) { FAIL("the disk has refused a write"); }
    void leave() { has_left = true; }

    std::string peer;
    std::uint64_t last_writes = 0;
    bool sends_in_each_turn = false;

    int turns = 0;
    gossip::time_point next_interval = {};
    bool has_digest = false, has_left = false, has_said_goodbye = false;
    std::uint64_t writes_begun = 0, writes_stored = 0;
};

/// How long a run takes whose condition holds at once.
clock::duration time_to_end(member& component, std::chrono::milliseconds farewell) {
    const extras_test::scratch place;
    extras::host host(
        {.name = "anna", .listen = "127.0.0.1:0", .data = place.path(), .farewell = farewell},
        {.backend = slow_disk(), .logger = [](const extras::log_record&) {}});
    const auto began = clock::now();
    CHECK(host.run(component, [] { return true; }));
    return clock::now() - began;
}

TEST_CASE("a host ends before its timeout although a datagram is due whenever it wakes") {
    silent_peer peer;
    member component{.peer = peer.address()};
    CHECK(time_to_end(component, 10s) < 10s);
    CHECK(peer.gets(goodbye));
}

TEST_CASE("a host that ends sleeps until its last writes are stored, and sends what they release") {
    silent_peer peer;
    member component{.peer = peer.address(), .last_writes = 3};
    const auto taken = time_to_end(component, 10s);
    CHECK(taken < 10s);
    CHECK(component.writes_stored == 3);
    CHECK(peer.gets(goodbye));
    CHECK(component.turns < 20 + taken / 10ms);
}

TEST_CASE("a host that ends sleeps between turns even if each turn sends") {
    silent_peer peer;
    member component{.peer = peer.address(), .sends_in_each_turn = true};
    const auto taken = time_to_end(component, 300ms);
    CHECK(component.turns < 20 + taken / 10ms);
}

} // namespace host_farewell_test
