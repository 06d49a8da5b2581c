// SPDX-License-Identifier: Apache-2.0
#include <gossip/detail/flow/send_window.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

namespace send_window_test {

namespace gossip = joinery::gossip;
using namespace std::chrono_literals;

constexpr std::size_t datagram = 1000;
constexpr std::size_t initial_datagrams = 32;
constexpr gossip::duration rtt = 40ms;

/// A sender that always has payload, and a bottleneck whose queue has no limit.
struct path {
    gossip::detail::send_window window{datagram, rtt};
    gossip::time_point now{1s};
    gossip::duration per_datagram = 500us; ///< so 80 datagrams fill the path
    gossip::time_point queue_end = now;
    std::uint64_t missing = 0;
    bool sends_reports = true;
    std::deque<std::pair<gossip::time_point, gossip::detail::flow_probe>> probes = {};

    gossip::duration queue_delay() const { return queue_end - now; }

    /// Returns the number of datagrams sent.
    std::size_t run_for(gossip::duration time) {
        std::size_t sent = 0;
        for (const auto end = now + time; now < end; now += 1ms) {
            for (; !probes.empty() && probes.front().first <= now; probes.pop_front())
                window.take({probes.front().second, missing}, now);
            for (; window.allows(now); ++sent) send();
        }
        return sent;
    }
    void send() {
        window.note_sent(now, datagram);
        queue_end = std::max(queue_end, now) + per_datagram;
        if (sends_reports && window.needs_probe(now))
            probes.emplace_back(queue_end + rtt, window.probe(now));
    }
};

TEST_CASE("a send window grows until it fills the path, and keeps the queue short") {
    path link;
    link.run_for(2s);
    CHECK(link.run_for(1s) > 1900);
    CHECK(link.queue_delay() < 20ms);
}

TEST_CASE("a trial keeps the queue of a slow link short, and costs a fast one a round trip") {
    path slow, fast;
    slow.per_datagram = 200ms;
    for (path* each : {&slow, &fast}) each->window.require_trial(rtt);
    for (int step = 0; step < 300; ++step) {
        slow.run_for(100ms);
        REQUIRE(slow.queue_delay() <= 1500ms);
    }
    CHECK(slow.run_for(10s) >= 48);
    CHECK((slow.window.passed_trip() != rtt));

    CHECK(fast.run_for(rtt) == 4);
    CHECK(fast.run_for(rtt) >= initial_datagrams);
    CHECK((fast.window.passed_trip() == rtt));
}

TEST_CASE("a slow link does not pass its trial by losing the first datagram") {
    path slow{.per_datagram = 0ms, .missing = 1};
    slow.window.require_trial(rtt);
    slow.send();
    slow.per_datagram = 200ms;
    slow.run_for(2s);
    CHECK(slow.queue_delay() <= 1500ms);
}

TEST_CASE("a link whose peer was only busy passes a later trial") {
    path link;
    link.window.require_trial(rtt);
    link.queue_end += 1s;
    link.run_for(1100ms);
    link.run_for(3 * rtt);
    CHECK((link.window.passed_trip() == rtt));
}

TEST_CASE("a trial is repeated if the pings before it had waited in a queue") {
    path slow{.window = {datagram, 2s, 2s}, .per_datagram = 200ms};
    slow.window.require_trial(rtt);
    CHECK(slow.run_for(rtt) == 4);
}

TEST_CASE("a send window shrinks for loss, by half at most, and recovers") {
    path link;
    link.run_for(2s);
    const std::size_t before = link.window.size();
    link.missing += 1000;
    link.run_for(rtt / 2);
    CHECK(link.window.size() < before * 2 / 3);
    CHECK(link.window.size() > before * 2 / 5);
    link.run_for(2s);
    CHECK(link.run_for(1s) > 1900);
}

TEST_CASE("a send window shrinks for a standing queue, without any loss") {
    path link;
    link.run_for(2s);
    link.per_datagram *= 4;
    link.run_for(3s);
    CHECK(link.queue_delay() < 25ms);
    CHECK(link.run_for(1s) > 475);
}

TEST_CASE("a send window is paced over a part of the round trip") {
    path link;
    const std::size_t burst = link.run_for(1ms);
    CHECK(burst < initial_datagrams / 2);
    CHECK(link.window.deadline() <= link.now);
    CHECK(burst + link.run_for(rtt / 2) == initial_datagrams);
}

TEST_CASE("neither silence nor a report of unsent bytes changes a send window") {
    path link;
    link.sends_reports = false;
    CHECK(link.run_for(1s) == initial_datagrams);
    auto probe = link.window.probe(link.now);
    ++probe.sent;
    link.window.take({probe, 0}, link.now);
    CHECK(link.run_for(1s) == 0);
    CHECK(link.window.size() == initial_datagrams * datagram);
    CHECK(link.window.needs_probe(link.now));
}

} // namespace send_window_test
