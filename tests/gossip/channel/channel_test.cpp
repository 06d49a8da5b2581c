// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/channel_pair.hpp"
#include "../support/seeds.hpp"

#include <doctest/doctest.h>
#include <gossip/channels.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <stdexcept>
#include <utility>
#include <vector>

namespace channel_test {

using namespace std::chrono_literals;
namespace gossip = joinery::gossip;
using gossip::detail::packet;
using gossip_test::channel_pair;
using gossip_test::path;
using bytes = std::vector<std::byte>;
using kind = gossip::channel_event_kind;
constexpr auto peer = gossip_test::bare_link::peer;
constexpr std::size_t kib = 1024;

// Begins with its number, if there is room; no stretch of it equals another.
bytes numbered(std::uint64_t number, std::size_t size) {
    bytes made(size);
    gossip::random chance(number);
    for (std::size_t at = 0; at < size; at += 8, number = chance.next())
        std::memcpy(made.data() + at, &number, std::min<std::size_t>(8, size - at));
    return made;
}
std::uint64_t number_of(const bytes& message) {
    std::uint64_t number = 0;
    std::memcpy(&number, message.data(), sizeof number);
    return number;
}
std::vector<bytes> messages(const channel_pair::end& of) {
    std::vector<bytes> all;
    for (const auto& each : of.events)
        if (each.kind == kind::message) all.push_back(each.bytes);
    return all;
}
std::vector<kind> kinds(const channel_pair::end& of) {
    std::vector<kind> all;
    for (const auto& each : of.events) all.push_back(each.kind);
    return all;
}
bool settle(channel_pair& two, gossip::duration within = 600s) {
    return two.run_until(
        [&] {
            return two.ends[0].channels.waiting(peer) + two.ends[1].channels.waiting(peer) == 0;
        },
        within);
}
channel_pair opened(const path& way = {}, const gossip::channel_options& options = {}) {
    channel_pair two(1, way, options);
    two.ends[0].channels.send(peer, {});
    REQUIRE(settle(two));
    for (auto& each : two.ends) each.events.clear();
    return two;
}
path rough_path(gossip::random& chance) {
    return {.round_trip = 100us * (1 + chance.below(300)),
            .queue = 8000 << chance.below(6),
            .lost = chance.below(4) * 1000,
            .repeated = chance.below(3) * 1000,
            .jitter = 1ms * chance.below(8)};
}

TEST_CASE("messages arrive once and in the order of their lane, whatever the path does") {
    for (const std::uint64_t seed : gossip_test::seeds(100)) {
        CAPTURE(seed);
        gossip::random chance(seed);
        channel_pair two(seed, rough_path(chance), {.window = (64 * kib) << chance.below(4)});
        std::array<std::array<std::vector<bytes>, 2>, 2> sent; // by side and lane
        for (std::uint64_t number = 0; number < 120; ++number) {
            const std::size_t side = chance.below(2);
            const std::size_t size = chance.chance(1, 16) ? 64 * kib - 1 + chance.below(3)
                                                          : chance.below(1U << chance.below(19));
            const bytes& made = sent[side][size > 64 * kib].emplace_back(numbered(number, size));
            auto& from = two.ends[side];
            if (size > 64 * kib && chance.chance(1, 2))
                REQUIRE(from.channels.send(peer, std::span(made).first(9),
                                           std::make_shared<bytes>(made.begin() + 9, made.end())));
            else
                REQUIRE(from.channels.send(peer, made));
            from.reads = chance.chance(2, 3);
            from.link.bytes = packet::least_room + chance.below(3000);
            if (chance.chance(1, 3)) two.run_for(1ms * chance.below(40));
        }
        for (auto& each : two.ends) each.reads = true;
        REQUIRE(settle(two));
        two.run_for(2s);
        for (const std::size_t side : {0U, 1U}) {
            std::array<std::vector<bytes>, 2> came;
            for (bytes& each : messages(two.ends[1 - side]))
                came[each.size() > 64 * kib].push_back(std::move(each));
            CHECK((came == sent[side]));
            CHECK(two.ends[side].events.front().kind == kind::opened);
            CHECK(std::ranges::count(kinds(two.ends[side]), kind::closed) == 0);
            CHECK(two.ends[side].channels.waiting(peer) == 0);
        }
    }
}

TEST_CASE("through restarts and replays, each channel delivers a gapless run, and nothing twice") {
    for (const std::uint64_t seed : gossip_test::seeds(200)) {
        CAPTURE(seed);
        gossip::random chance(seed);
        channel_pair two(seed, rough_path(chance));
        std::array<std::vector<bytes>, 2> recorded;
        two.passes = [&](std::size_t from, const bytes& one) {
            return recorded[from].push_back(one), true;
        };
        std::array<std::uint64_t, 2> next{1, 1};
        const auto send = [&](std::size_t side) {
            two.ends[side].channels.send(peer, numbered(next[side]++, 8 + chance.below(3000)));
        };
        for (int step = 0; step < 200; ++step) {
            const std::size_t side = chance.below(2);
            if (chance.chance(1, 30)) two.ends[side].channels = gossip::channels(chance.next());
            if (chance.chance(1, 60)) two.ends[side].channels.close(peer);
            if (const auto& old = recorded[1 - side]; !old.empty())
                two.deliver(side, old[chance.below(old.size())]);
            send(side);
            two.run_for(1ms * chance.below(30));
        }
        for (int round = 0; round < 3; ++round) { // the first may find a channel that is gone
            for (const std::size_t side : {0U, 1U}) send(side);
            REQUIRE(settle(two));
        }
        for (const std::size_t side : {0U, 1U}) {
            std::uint64_t last = 0;
            kind before = kind::closed;
            for (const auto& each : two.ends[1 - side].events) {
                if (each.kind == kind::message) {
                    REQUIRE(before != kind::closed);
                    const std::uint64_t number = number_of(each.bytes);
                    REQUIRE((before == kind::opened ? number > last : number == last + 1));
                    REQUIRE((each.bytes == numbered(number, each.bytes.size())));
                    last = number;
                }
                before = each.kind;
            }
            CHECK(last == next[side] - 1);
        }
        // No datagram of the past disturbs the channel that is open now.
        two.run_for(3s);
        for (auto& each : two.ends) each.events.clear();
        for (const std::size_t side : {0U, 1U})
            for (const auto past = recorded[1 - side]; const bytes& each : past) {
                two.deliver(side, each);
                if (each.size() < 30) two.run_for(1ms);
            }
        two.run_for(2s);
        CHECK(two.ends[0].events.size() + two.ends[1].events.size() == 0);
    }
}

TEST_CASE("a sender hears that its peer has restarted, or has closed the channel") {
    auto two = opened();
    auto& [a, b] = two.ends;
    b.channels = gossip::channels(99);
    a.channels.send(peer, numbered(1, 8));
    REQUIRE(settle(two));
    CHECK(kinds(a) == std::vector{kind::closed});
    CHECK(b.events.empty());
    a.channels.send(peer, numbered(2, 8));
    REQUIRE(settle(two));
    CHECK((messages(b) == std::vector<bytes>{numbered(2, 8)}));
    b.channels.close(peer);
    two.run_for(10ms);
    CHECK(kinds(a) == std::vector{kind::closed, kind::opened, kind::closed});
    CHECK(kinds(b) == std::vector{kind::opened, kind::message, kind::closed});
}

TEST_CASE("an end that has nothing to send hears of it too") {
    auto two = opened();
    auto& [a, b] = two.ends;
    two.run_for(61s);
    CHECK(a.events.size() + b.events.size() == 0);
    CHECK(a.channels.statistics().datagrams_out < 30);
    std::size_t room = a.link.bytes;
    SUBCASE("a restart") { b.channels = gossip::channels(99); }
    SUBCASE("a death") { room = 0; }
    SUBCASE("a close whose notice is lost") {
        two.way.lost = 10'000;
        b.channels.close(peer);
        two.run_for(1ms);
        two.way.lost = 0;
    }
    two.run_until([&] { return a.link.bytes = room, false; }, 5s); // after the run's first tick
    CHECK(kinds(a) == std::vector{kind::closed});
    CHECK(a.channels.next_deadline() == gossip::time_point::max());
}

TEST_CASE("a process that was paused does not take the pause for its timeout") {
    auto two = opened();
    auto& [a, b] = two.ends;
    a.channels.send(peer, numbered(1, 8));
    two.run_for(0s);
    a.busy_until = two.now + 4s;
    REQUIRE(settle(two));
    two.way.lost = 10'000;
    a.channels.send(peer, numbered(2, 8));
    two.run_for(1ms);
    two.way.lost = 0;
    CHECK(settle(two, 1100ms));
}

// The share of the path's rate that arrives in `measured`, after as long a start.
double goodput(const path& way, gossip::duration measured, gossip::duration turn = 0s) {
    auto two = opened(way);
    auto& from = two.ends[0].channels;
    for (auto& each : two.ends) each.turn = turn;
    const auto body = std::make_shared<const bytes>(128 * kib);
    while (from.waiting(peer) < 100'000'000) from.send(peer, {}, body);
    const auto waiting_after_run = [&] {
        two.run_until([&] { return two.ends[1].events.clear(), false; }, measured);
        return static_cast<double>(from.waiting(peer));
    };
    const double before = waiting_after_run();
    const double possible =
        static_cast<double>(way.bytes_per_second) * std::chrono::duration<double>(measured).count();
    return (before - waiting_after_run()) / possible;
}

TEST_CASE("a channel fills the path") {
    constexpr std::int64_t gigabit = 125'000'000, tenth = 12'500'000;
    CHECK(goodput({200us, gigabit, 128'000}, 30ms) > 0.95);
    CHECK(goodput({2ms, gigabit, 250'000}, 60ms) > 0.95);
    CHECK(goodput({20ms, tenth, 250'000}, 600ms) > 0.95);
    CHECK(goodput({100ms, tenth / 5, 250'000}, 2s) > 0.95);
    CHECK(goodput({20ms, tenth, 50'000}, 1s) > 0.6);                // a short queue
    CHECK(goodput({20ms, tenth, 250'000, 0, 0, 4ms}, 700ms) > 0.9); // reordering
    CHECK(goodput({10ms, tenth, 1'000'000}, 600ms, 20ms) > 0.9);    // processes with long turns
}

TEST_CASE("random loss costs a channel about what it costs TCP Reno") {
    for (const auto& [round_trip, lost] :
         {std::pair{1ms, 10U}, {1ms, 100U}, {10ms, 10U}, {10ms, 100U}, {10ms, 1000U}}) {
        const path way{round_trip, 25'000'000, 128'000, lost};
        // Mathis et al. 1997: sqrt(3 / 2p) segments a round trip.
        const double reno = 1360 * std::sqrt(15'000.0 / lost) /
                            std::chrono::duration<double>(round_trip).count() / 25e6;
        CAPTURE(round_trip.count());
        CAPTURE(way.lost);
        CHECK(goodput(way, 250 * round_trip) > 0.8 * std::min(reno, 1.0));
    }
}

TEST_CASE("a transfer needs few acknowledgements, and overflows a short queue seldom") {
    auto two = opened({200us, 125'000'000, 128'000});
    two.ends[0].channels.send(peer, bytes(8192 * kib));
    REQUIRE(settle(two));
    const auto& sent = two.ends[0].channels.statistics();
    CHECK(sent.slowdowns > 0);
    CHECK(sent.lost < sent.datagrams_out / 30);
    CHECK(two.ends[1].channels.statistics().datagrams_out < sent.datagrams_out / 8);
}

TEST_CASE("after a pause a wide window is spread over the round trip") {
    auto two = opened({.round_trip = 100ms, .queue = 10'000'000});
    auto& from = two.ends[0].channels;
    from.send(peer, bytes(1024 * kib));
    REQUIRE(settle(two));
    two.run_for(1s);
    const auto before = from.statistics().datagrams_out;
    from.send(peer, bytes(1024 * kib));
    two.run_for(1ms);
    CHECK(from.statistics().datagrams_out - before < 60);
    two.run_for(90ms);
    CHECK(from.statistics().datagrams_out - before > 300);
}

TEST_CASE("a sender that is called late makes up for what pacing has held back") {
    gossip::detail::pacer pace;
    const auto burst = [&](gossip::time_point now) {
        int count = 0;
        for (; pace.allows(now); ++count) pace.note_sent(now, 1ms);
        return count;
    };
    CHECK(burst(gossip::time_point(1s)) == 11);
    CHECK(burst(gossip::time_point(1050ms)) == 50);
}

TEST_CASE("bytes that were cut differently when they were sent again are taken once") {
    gossip::detail::inbox<> lane(64 * kib, 100);
    bytes stream = numbered(1, 100);
    stream[0] = std::byte{99};
    for (const auto& [begin, end] :
         {std::pair{0U, 10U}, {5U, 20U}, {40U, 60U}, {15U, 50U}, {55U, 100U}})
        REQUIRE(lane.take(begin, std::span(stream).subspan(begin, end - begin)));
    REQUIRE(lane.has_message());
    CHECK((lane.take_message() == bytes(stream.begin() + 1, stream.end())));
}

TEST_CASE("small messages share datagrams, and do not wait for a large one") {
    auto two = opened();
    auto& [a, b] = two.ends;
    const auto before = a.channels.statistics().datagrams_out;
    for (std::uint64_t each = 0; each < 100; ++each) a.channels.send(peer, numbered(each, 20));
    two.run_for(1100us); // half a round trip
    CHECK(b.events.size() == 100);
    CHECK(a.channels.statistics().datagrams_out == before + 2);

    a.channels.send(peer, bytes(4096 * kib));
    a.channels.send(peer, numbered(1, 8), gossip::lane::bulk);
    two.run_for(10ms);
    a.channels.send(peer, numbered(2, 8));
    two.run_for(5ms);
    REQUIRE(b.events.size() == 101);
    CHECK(number_of(b.events.back().bytes) == 2);
    REQUIRE(settle(two));
    CHECK(number_of(b.events.back().bytes) == 1);
}

TEST_CASE("a reader that does not poll holds the sender back, and is reachable") {
    auto two = opened({}, {.window = 128 * kib});
    auto& [a, b] = two.ends;
    b.reads = false;
    for (std::uint64_t each = 0; each < 1000; ++each) a.channels.send(peer, numbered(each, 998));
    two.run_for(3050ms);
    CHECK(a.channels.waiting(peer) == 999'000 - 128 * kib);
    CHECK(!a.channels.unreachable(peer));
    CHECK(b.channels.statistics().refused == 0);
    b.reads = true;
    SUBCASE("the sender hears of the new credit") { REQUIRE(settle(two, 40ms)); }
    SUBCASE("or asks for it") {
        two.way.lost = 10'000;
        two.run_for(1ms);
        two.way.lost = 0;
        REQUIRE(settle(two, 200ms));
    }
    CHECK(b.events.size() == 1000);
}

TEST_CASE("a peer is unreachable after 500 ms without an acknowledgement, until the next") {
    for (const bool is_open : {false, true}) {
        auto two = is_open ? opened() : channel_pair(1, {});
        auto& from = two.ends[0];
        const auto is_unreachable_after = [&](gossip::duration length) {
            two.run_for(length);
            from.channels.tick(from.link, two.now);
            return from.channels.unreachable(peer);
        };
        const auto heard = is_open ? std::optional(two.now) : std::nullopt;
        CHECK(!is_unreachable_after(4s));
        two.way.lost = 10'000;
        from.channels.send(peer, numbered(1, 5000));
        CHECK(!is_unreachable_after(499ms));
        CHECK(is_unreachable_after(1ms));
        CHECK(is_unreachable_after(100s));
        CHECK(from.channels.last_heard(peer) == heard);
        CHECK(from.channels.statistics().datagrams_out < 140);
        two.way.lost = 0;
        CHECK(!is_unreachable_after(1100ms));
        CHECK((messages(two.ends[1]) == std::vector<bytes>{numbered(1, 5000)}));
    }
}

TEST_CASE("lazy acknowledgements travel with a slow reply, and cause no timeout") {
    for (const bool is_lazy : {false, true}) {
        channel_pair two(1, {}, {.lazy_acks = is_lazy});
        for (std::size_t turn = 0; turn < 100; ++turn) {
            two.ends[turn % 2].channels.send(peer, bytes(10));
            two.run_for(15ms);
        }
        REQUIRE(settle(two));
        for (const auto& each : two.ends) {
            CHECK((each.channels.statistics().datagrams_out < 55) == is_lazy);
            CHECK(each.channels.statistics().timeouts == 0);
        }
    }
}

TEST_CASE("the limits refuse a message at the sender, and close the channel at the receiver") {
    CHECK_THROWS_AS(gossip::channels(1, {.window = 1000}), std::invalid_argument);
    channel_pair two(1, {});
    auto& [a, b] = two.ends;
    b.channels = gossip::channels(2, {.max_message = 1000, .max_waiting = 2000});
    CHECK(!b.channels.send(peer, bytes(1001)));
    CHECK(b.channels.send(peer, bytes(1000)));
    CHECK(b.channels.send(peer, bytes(1000)));
    CHECK(!b.channels.send(peer, bytes(1)));
    REQUIRE(settle(two));
    a.channels.send(peer, bytes(1001));
    two.run_for(10ms);
    CHECK(b.channels.statistics().too_large == 1);
    CHECK(kinds(b) == std::vector{kind::opened, kind::closed});
    CHECK(a.events.back().kind == kind::closed);
}

TEST_CASE("packets that claim what cannot be are refused, and the channel goes on") {
    auto two = opened();
    packet real;
    two.passes = [&](std::size_t from, const bytes& one) { return from == 1 || real.read(one); };
    two.ends[0].channels.send(peer, numbered(1, 8));
    REQUIRE(settle(two));
    const auto is_refused = [&](std::uint8_t flags, auto change) {
        packet forged = real;
        forged.flags = flags;
        forged.ack = {};
        change(forged);
        bytes datagram(2000);
        datagram.resize(forged.write_head(datagram) + (forged.is(packet::carries) ? 1 : 0));
        const auto before = two.ends[1].channels.statistics().refused;
        two.deliver(1, datagram);
        return two.ends[1].channels.statistics().refused == before + 1;
    };
    CHECK(!is_refused(packet::carries, [](packet&) {}));
    CHECK(is_refused(packet::carries | 64, [](packet&) {}));
    CHECK(is_refused(packet::carries, [](packet& p) { p.offset += 9 * kib * kib; }));
    CHECK(is_refused(packet::carries, [](packet& p) { p.offset = ~std::uint64_t{0}; }));
    CHECK(is_refused(packet::carries, [](packet& p) { p.from += 2; }));
    CHECK(!is_refused(packet::acks, [](packet&) {}));
    CHECK(is_refused(packet::acks, [](packet& p) { p.ack.lanes[1].received = 1; }));
    CHECK(is_refused(packet::acks, [](packet& p) { p.ack.ranges[p.ack.count++] = {0, 1}; }));
    two.ends[0].channels.send(peer, numbered(2, 8));
    REQUIRE(settle(two));
    CHECK((messages(two.ends[1]) == std::vector<bytes>{numbered(1, 8), numbered(2, 8)}));
}

TEST_CASE("a packet has the bytes that docs/internals/gossip-format.md describes") {
    packet made;
    made.flags = packet::acks | packet::carries | packet::bulk;
    made.to = 0x0807060504030201;
    made.from = 9;
    made.ack = {5, {{{1, 2}, {3, 300}}}, 2, {{{20, 24}, {10, 17}}}};
    made.number = 6;
    made.offset = 7;
    std::array<std::uint8_t, 30> expected{7, 1, 2, 3, 4, 5, 6,    7, 8, 9,  0, 0, 0, 0, 0,
                                          0, 0, 5, 1, 2, 3, 0xac, 2, 2, 24, 4, 3, 7, 6, 7};
    bytes written(200);
    written.resize(made.write_head(written));
    CHECK(std::ranges::equal(written, std::as_bytes(std::span(expected))));
}

} // namespace channel_test
