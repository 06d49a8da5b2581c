// SPDX-License-Identifier: Apache-2.0
#include "../support/members.hpp"
#include "../support/presence_world.hpp"

#include <crdt/g_set.hpp>
#include <gossip/detail/durable/journal.hpp>
#include <gossip/engine.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <new>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace {
std::uint64_t allocations = 0;
std::uint64_t failing_allocation = 0; ///< its number; 0: none
} // namespace

// Counts for the whole test program; only this file reads the count. Not inlined, because g++ then
// takes the pair of malloc and delete for a mistake.
[[gnu::noinline]] void* operator new(std::size_t size) {
    if (++allocations == failing_allocation) throw std::bad_alloc();
    if (void* place = std::malloc(size == 0 ? 1 : size)) return place;
    throw std::bad_alloc();
}
// Or it would come from elsewhere than where it is given back to.
[[gnu::noinline]] void* operator new(std::size_t size, const std::nothrow_t&) noexcept {
    ++allocations;
    return std::malloc(size == 0 ? 1 : size);
}
[[gnu::noinline]] void operator delete(void* place) noexcept { std::free(place); }
[[gnu::noinline]] void operator delete(void* place, std::size_t) noexcept { std::free(place); }

namespace allocation_test {

using namespace gossip_test;

namespace {

struct tally {
    std::uint64_t allocations = 0;
    std::uint64_t messages = 0;
    double each() const { return static_cast<double>(allocations) / static_cast<double>(messages); }
};
tally all;

// What is allocated inside of it, and how much it has received.
template <class Inner>
class watched : public Inner {
public:
    using Inner::Inner;

    auto receive(std::string_view from, std::span<const std::byte> datagram,
                 gossip::time_point now) {
        ++all.messages;
        return counted([&] { return Inner::receive(from, datagram, now); });
    }
    void tick(gossip::time_point now) {
        counted([&] { return Inner::tick(now), true; });
    }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        return counted([&] { return Inner::poll_outgoing(buffer); });
    }

private:
    template <class F>
    static auto counted(F&& f) {
        const std::uint64_t before = allocations;
        auto made = f();
        all.allocations += allocations - before;
        return made;
    }
};

using notes = joinery::crdt::g_set<std::string>;
using engine = watched<gossip::engine<notes>>;
using member_alone = watched<gossip::membership>;

constexpr std::size_t nodes = 8;

std::string short_name(std::size_t node) { return "m" + std::to_string(node); }
// Above what a std::string holds in itself.
std::string long_name(std::size_t node) {
    return "[2001:db8:85a3:8d3:1319:8a2e:370:" + std::to_string(7340 + node) + "]:7946";
}

template <class Config, class Naming>
Config config_of(std::size_t node, Naming&& name_of) {
    Config made;
    made.incarnation = 1;
    made.trusts_transport = true;
    made.name = made.address = name_of(node);
    for (std::size_t seed = 0; seed < 3; ++seed) made.seeds.push_back(name_of(seed));
    return made;
}

template <class Engine, class Config, class Naming>
testing::network<Engine> cluster_of(Naming&& name_of) {
    testing::network<Engine> net(1, testing::faults{0, 0, 10ms, 10ms});
    for (std::size_t node = 0; node < nodes; ++node)
        net.add(name_of(node), Engine(config_of<Config>(node, name_of), node));
    net.run_for(120s);
    return net;
}

template <class Network>
tally watch(Network& net, std::chrono::nanoseconds length) {
    all = {};
    net.run_for(length);
    return all;
}

} // namespace

TEST_CASE("allocations per message after warm-up: an engine at rest makes none") {
    auto net = cluster_of<engine, gossip::config>(short_name);
    const tally rest = watch(net, 60s);
    CHECK(rest.messages >= nodes * 60 * 2);
    CHECK(rest.allocations == 0);
}

TEST_CASE("allocations per message after warm-up: a member at rest makes none") {
    auto net = cluster_of<member_alone, gossip::membership_config>(short_name);
    const tally rest = watch(net, 60s);
    CHECK(rest.messages >= nodes * 60 * 2);
    CHECK(rest.allocations == 0);
}

TEST_CASE("allocations per message after warm-up: long addresses cost what hands them out") {
    auto net = cluster_of<engine, gossip::config>(long_name);
    const tally rest = watch(net, 60s);
    CHECK(rest.messages >= nodes * 60 * 2);
    CHECK(rest.each() <= 1);
}

// What a state itself allocates for what it has not had before is not the engine's.
TEST_CASE("allocations per message after warm-up: updates that spread cost what is kept of them") {
    auto net = cluster_of<engine, gossip::config>(short_name);
    const auto update = [&](int from, int to) {
        for (int each = from; each < to; ++each) {
            net.engine(static_cast<std::size_t>(each) % nodes)
                .update([&](notes& all_notes, joinery::crdt::replica_id id) {
                    return all_notes.add(id, std::string(100, 'x') + std::to_string(each));
                });
            net.run_for(100ms);
        }
    };
    update(0, 400);
    all = {};
    update(400, 500);
    MESSAGE("allocations a message: " << all.each());
    CHECK(all.messages > 100 * nodes);
    CHECK(all.each() <= 4);
}

TEST_CASE("a state transfer for which memory runs out at its source is not taken for complete") {
    struct scarce : gossip::engine<notes> {
        using engine::engine;
        std::uint64_t allocations_left = 0;

        std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
            failing_allocation = allocations_left == 0 ? 0 : allocations + allocations_left;
            std::optional<gossip::outgoing> made;
            try {
                made = engine::poll_outgoing(buffer);
            } catch (const std::bad_alloc&) {
                made = engine::poll_outgoing(buffer);
            }
            allocations_left = failing_allocation - (std::min)(failing_allocation, allocations);
            failing_allocation = 0;
            return made;
        }
    };
    const auto config = [](const std::string& name) {
        return gossip::config{.name = name, .address = name, .incarnation = 1, .seeds = {"a"}};
    };
    scarce source(config("a"), 1);
    notes many;
    for (int each = 0; each < 1100; ++each)
        many.add({7}, std::string(1000, 'x') + std::to_string(each));
    source.merge_local(many);
    source.restore(source.snapshot(), 1);
    REQUIRE(source.statistics().entries == 1100); // which builds its index
    for (source.allocations_left = 50; source.allocations_left < 1200;
         source.allocations_left += 150) {
        joinery::testing::network<scarce> net(1);
        net.add("a", source);
        net.add("b", scarce(config("b"), 2));
        const auto is_over = [&] {
            const auto counts = net.engine(1).statistics();
            return counts.state_transfers + counts.state_transfers_given_up != 0;
        };
        REQUIRE(net.run_until(is_over, 5s, 1ms));
        CHECK((net.engine(1).statistics().state_transfers == 0 || net.engine(1).state() == many));
    }
}

TEST_CASE("an entry for which memory runs out leaves a replica's log as it was") {
    namespace durable = joinery::gossip::detail;
    const std::vector<std::byte> own(10), received(5000);
    durable::journal disk;
    disk.resume(gossip::log_file(7));
    disk.add(gossip::log_entry::update, own);
    bool failed = false;
    try {
        failing_allocation = allocations + 1;
        disk.add(gossip::log_entry::update, received);
    } catch (const std::bad_alloc&) { // a replica counts that, and goes on
        failed = true;
    }
    failing_allocation = 0;
    REQUIRE(failed);
    disk.add(gossip::log_entry::update, own);
    const auto write = disk.poll();
    REQUIRE(write);
    int found = 0;
    CHECK(gossip::log_file(7).read(write->bytes, [&](auto, auto) { ++found; }));
    CHECK(found == 2);
}

TEST_CASE("presence reports that memory has run out, and continues at the next tick") {
    using presence_test::chat;
    presence_test::engine before({.name = "it", .incarnation = 1}, 1);
    before.put(&chat::online, "a", 1); // the first tick writes it
    std::size_t failures = 0;
    for (std::uint64_t nth = 1;; ++nth) {
        CAPTURE(nth);
        auto it = before;
        failing_allocation = allocations + nth;
        it.tick({});
        if (std::exchange(failing_allocation, 0) > allocations) break;
        if (!it.present(&chat::online).empty() || it.statistics().out_of_memory != 0) continue;
        ++failures;
        it.tick(gossip::time_point(200ms));
        REQUIRE(count_of(take_events(it), event_kind::presence_failed) == 1);
        CHECK(it.present(&chat::online).size() == 1);
    }
    CHECK(failures > 0);
}

} // namespace allocation_test
