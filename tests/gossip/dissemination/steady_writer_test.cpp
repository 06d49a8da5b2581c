// SPDX-License-Identifier: Apache-2.0
// What travels, and what is repaired, while one engine writes without a pause.
#include <crdt/lww_map.hpp>
#include <crdt/or_set.hpp>
#include <gossip/detail/repair/shortfall.hpp>
#include <gossip/engine.hpp>
#include <testing/network.hpp>

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace steady_writer_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
using namespace std::chrono_literals;

namespace {

using table = crdt::lww_map<std::uint64_t, std::string>;

struct two_engines {
    joinery::testing::network<gossip::engine<table>> net{1};
    std::uint64_t writes = 0;

    explicit two_engines(std::size_t relay_bytes = gossip::config{}.relay_bytes,
                         gossip::duration staleness = {}) {
        for (const std::string name : {"a", "b"}) {
            gossip::config settings{.incarnation = 1};
            settings.name = settings.address = name;
            settings.seeds = {"a"};
            settings.relay_bytes = relay_bytes;
            settings.staleness = staleness;
            net.add(name, gossip::engine<table>(settings, net.size() + 1));
        }
        net.run_for(10s);
    }
    void put(std::uint64_t key, std::size_t bytes) {
        net.engine(0).update([&](table& all, crdt::replica_id self) {
            return all.put(self, ++writes, key, std::string(bytes, 'x'));
        });
    }
    /// A large value every 2 ms.
    void write_for(std::chrono::milliseconds length, std::uint64_t keys) {
        for (; length > 0ms; length -= 2ms) {
            put(writes % keys, 800);
            net.run_for(2ms);
        }
    }
    const gossip::engine<table>& operator[](std::size_t node) const { return net.engine(node); }
};

} // namespace

TEST_CASE("a burst on few keys is joined, and no repair fetches the updates that wait") {
    for (const gossip::duration staleness : {0ms, 400ms, 2000ms}) {
        CAPTURE(staleness.count());
        two_engines both(gossip::config{}.relay_bytes, staleness);
        for (int burst = 0; burst < 2; ++burst) {
            const gossip::statistics before = both[1].statistics();
            for (int step = 0; step < 40; ++step) {
                for (int each = 0; each < 250; ++each)
                    both.put(joinery::wire::mix(both.writes) % 1000, 30);
                both.net.run_for(1ms);
            }
            both.net.run_for(5s);
            REQUIRE((both[1].state() == both[0].state()));
            CHECK(both[1].statistics().bytes_in - before.bytes_in < 10'000 * 20);
            CHECK(both[1].statistics().entries_repaired == 0);
        }
    }
}

TEST_CASE("a stream of writes to one key is joined, and is no later for that") {
    two_engines both;
    std::uint64_t earlier = 0;
    for (int turn = 0; turn < 10; ++turn) {
        for (int step = 0; step < 55; ++step) { // half an interval, and the way there
            for (int each = 0; each < 4; ++each) both.put(0, 100);
            both.net.run_for(2ms);
        }
        CHECK(both[1].state().stamp(0) >= earlier);
        earlier = both.writes;
    }
    CHECK(both[1].statistics().items_received < 550 / 4);
    both.net.run_for(110ms);
    CHECK(both[1].state() == both[0].state());

    both.net.run_for(1s);
    both.put(1, 1);
    both.net.run_for(2ms);
    CHECK(both[1].state().contains(1)); // a small update is pushed at once again
}

TEST_CASE("no more than half a megabyte of a stream waits to be joined") {
    for (const std::size_t bytes : {1000U, 4000U}) { // an item each, below and above a datagram
        two_engines both;
        for (int step = 0; step < 12; ++step) {
            for (std::size_t each = 0; each < 100'000 / bytes; ++each) both.put(both.writes, bytes);
            both.net.run_for(2ms);
            CHECK((both.writes - both[0].statistics().items_made) * bytes <= 525'000);
        }
    }
}

TEST_CASE("an update that fits a blob is not split, whatever was joined before it") {
    using words = crdt::or_set<std::string>;
    const gossip::detail::indexed_state<words> source{
        joinery::wire::keyed_hasher(std::vector<std::byte>())};
    const crdt::replica_id self{1};
    for (std::size_t earlier = 40; earlier < 70; ++earlier) { // the trial ends among these
        words state;
        gossip::detail::update_batch<words> batch({1300, 65'536});
        const auto add = [&](const words& delta) {
            batch.add(source, delta, joinery::wire::encoded_size(delta));
        };
        for (std::size_t each = 0; each < earlier; ++each)
            add(state.add(self, std::string(600, static_cast<char>('a' + each % 8))));
        state.add(self, "gone");
        const words large = state.add(self, std::string(62'000, 'z'));
        add(crdt::join(large, state.remove(self, "gone")));
        batch.cut(source, [](auto item) { CHECK_FALSE(item.empty()); });
    }
}

TEST_CASE("no repair begins for a stream that is in flight") {
    two_engines both;
    both.write_for(6s, 1000);
    CHECK(both[0].statistics().repair_sessions + both[1].statistics().repair_sessions == 0);
    both.net.run_for(110ms);
    CHECK(both[1].root() == both[0].root());
}

TEST_CASE("no repair begins for a stream that travels as a few large items") {
    two_engines both;
    for (int step = 0; step < 600; ++step) {
        for (int each = 0; each < 40; ++each) both.put(both.writes % 100, 800);
        both.net.run_for(10ms);
    }
    CHECK(both[1].statistics().blobs_received > 30);
    CHECK(both[0].statistics().repair_sessions + both[1].statistics().repair_sessions == 0);
}

TEST_CASE("what has left the relay buffer is repaired while the stream goes on") {
    two_engines both(100'000);
    both.write_for(1s, 200);
    both.net.cut(0, 1);
    both.put(1000, 100);
    both.write_for(600ms, 200);
    both.net.heal();
    for (int second = 0; second < 20 && !both[1].state().contains(1000); ++second)
        both.write_for(1s, 200);
    CHECK(both[1].state().contains(1000));
}

TEST_CASE("no repair begins for a trickle of writes, however long it lasts") {
    two_engines both;
    for (int step = 0; step < 900; ++step) {
        both.put(both.writes, 100);
        both.net.run_for(50ms);
    }
    CHECK(both[0].statistics().repair_sessions + both[1].statistics().repair_sessions == 0);
}

TEST_CASE("endless writes leave one repair a minute, for a loss that has left no trace") {
    two_engines both;
    for (int step = 0; step < 1200; ++step) {
        both.put(step % 10 == 0 ? 1 : 2, 100);
        both.net.run_for(step % 2 == 0 ? 1ms : 99ms);
    }
    const auto sessions =
        both[0].statistics().repair_sessions + both[1].statistics().repair_sessions;
    CHECK(sessions >= 1);
    CHECK(sessions <= 2);
}

TEST_CASE("one member cannot use up the comparisons that are due with others") {
    gossip::detail::shortfall watch;
    gossip::detail::shortfall::tally liar, honest;
    CHECK_FALSE(watch.needs_repair(honest));
    watch.note(3, 2);
    for (int each = 0; each < 100; ++each) watch.note_compared(liar, true);
    CHECK_FALSE(watch.needs_repair(liar));
    for (int each = 0; each < 2; ++each) {
        CHECK(watch.needs_repair(honest));
        watch.note_compared(honest, false);
    }
    CHECK_FALSE(watch.needs_repair(honest));
}

TEST_CASE("a gap among the items is a shortfall once it has lasted, and only once") {
    gossip::detail::shortfall watch;
    const auto shortfalls = [&](int intervals, std::size_t gaps) {
        int count = 0;
        for (; intervals > 0; --intervals) count += watch.begin_interval(0, 0, gaps) ? 1 : 0;
        return count;
    };
    CHECK(shortfalls(7, 1) + shortfalls(1, 0) == 0);
    CHECK(shortfalls(50, 1) == 1);
    CHECK(shortfalls(50, 2) == 1);
}

} // namespace steady_writer_test
