// SPDX-License-Identifier: Apache-2.0
// What waits to be sent, and in which order it leaves.
#include <gossip/detail/flow/payload_queue.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace payload_queue_test {

namespace gossip = joinery::gossip;
namespace detail = joinery::gossip::detail;
using detail::priority;
using namespace std::chrono_literals;

namespace {

// A queue for the members "a" and "b", which never report.
struct bench {
    explicit bench(const gossip::config& settings = {})
        : net(gossip::membership_of(settings), chance), queue(settings) {
        for (const std::string address : {"a", "b"}) {
            detail::member& added = net.roster.add(chance.next(), address);
            added.link.heard = true;
        }
    }
    void add(const std::string& to, std::uint64_t mark, priority rank = priority::news,
             std::size_t bytes = 1000) {
        queue.add(*net.roster.at(to).front(), rank, std::vector(bytes, std::byte{3}), {&mark, 1});
    }
    // The next datagram that is no probe.
    std::optional<gossip::outgoing> poll(std::size_t room = 1400) {
        std::vector<std::byte> buffer(room);
        for (;;) {
            auto made = queue.poll(net, buffer, now += 1ms, stats);
            if (!made || buffer[0] == std::byte{3}) return made;
        }
    }
    std::size_t drain() {
        std::size_t count = 0;
        while (poll()) ++count;
        return count;
    }
    void pass(int intervals) {
        for (; intervals > 0; --intervals) queue.begin_interval(stats);
    }

    gossip::random chance{1};
    detail::links net;
    detail::payload_queue queue;
    gossip::statistics stats{};
    gossip::time_point now{1h};
};

} // namespace

TEST_CASE("a mark waits until its datagram is polled, and is known as sent later") {
    bench at;
    at.add("a", 7);
    at.add("a", 9);
    CHECK(at.queue.marks.waits(7));
    REQUIRE(at.poll());
    CHECK(!at.queue.marks.waits(7));
    CHECK(at.queue.marks.waits(9));
    at.pass(3);
    CHECK(at.queue.marks.has_left(7));
    CHECK(!at.queue.marks.has_left(9));
    CHECK(at.stats.deferred_bulk == 0); // it has waited only for a poll
}

TEST_CASE("a mark leaves with a datagram that the buffer has no room for, and is not sent") {
    bench at;
    at.add("a", 7);
    at.add("a", 8, priority::news, 100);
    CHECK(at.poll(500));
    CHECK(at.stats.dropped_outgoing == 1);
    CHECK(at.stats.datagrams_out == 1);
    CHECK(!at.queue.marks.waits(7));
    CHECK(!at.queue.marks.has_left(7));
    CHECK(at.queue.marks.has_left(8));
}

TEST_CASE("a silent member gets one window, holds nobody else up, and loses what waits too long") {
    bench at;
    for (std::uint64_t each = 1; each <= 100; ++each) at.add("a", each);
    CHECK(at.drain() == 45);
    CHECK(at.queue.next_deadline() <= at.now + 5ms);
    at.add("b", 101);
    CHECK(at.drain() == 1);
    at.pass(25);
    CHECK(at.stats.superseded_bulk == 0);
    at.pass(1);
    CHECK(at.stats.superseded_bulk == 55);
    CHECK(!at.queue.marks.waits(100));
    CHECK(at.stats.slowdowns == 0);
}

TEST_CASE("news does not wait behind a transfer") {
    bench at;
    for (std::uint64_t each = 1; each <= 20; ++each) at.add("a", each, priority::background);
    at.poll();
    at.add("a", 21);
    at.poll();
    CHECK(at.queue.marks.has_left(21));
}

TEST_CASE("a full queue drops from the member that has most in it") {
    bench at;
    at.add("b", 1);
    for (std::uint64_t each = 2; each <= 20; ++each) at.add("a", each);
    at.queue.trim(10, at.stats);
    CHECK(at.queue.size() == 10);
    CHECK(at.stats.dropped_outgoing == 10);
    CHECK(at.queue.marks.waits(1));
    CHECK(at.queue.marks.waits(20));
}

TEST_CASE("bulk_bytes caps the payload of an interval") {
    bench at({.bulk_bytes = 5000});
    for (std::uint64_t each = 1; each <= 20; ++each) at.add(each % 2 == 0 ? "a" : "b", each);
    CHECK(at.drain() == 5);
    at.pass(1);
    CHECK(at.drain() == 5);
    at.pass(3); // what was not used is not saved up
    CHECK(at.drain() == 5);
}

TEST_CASE("payload leaves once the updates are stored that were made before it") {
    bench at;
    at.add("a", 1);
    at.queue.hold_back(2, 1);
    at.add("a", 2);
    CHECK(at.drain() == 1);
    at.pass(100);
    CHECK(at.queue.marks.waits(2));
    at.queue.hold_back(3, 2);
    CHECK(at.drain() == 1);
}

} // namespace payload_queue_test
