// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include "../support/nemesis.hpp"

#include <doctest/doctest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nemesis_test {

using namespace std::chrono_literals;
using joinery::gossip::time_point;
namespace testing = joinery::testing;
using testing::fault_kind;

namespace {

// Sends all others what it knows, a byte each, every hundred milliseconds.
class naive_peer {
public:
    struct outgoing {
        std::string to;
        std::size_t size;
    };

    naive_peer(std::size_t self, std::size_t nodes) : self_(self), nodes_(nodes) {}

    void add(std::uint8_t value) { known.insert(value); }

    time_point next_deadline() const { return next_; }
    void tick(time_point now) {
        if (now < next_) return;
        next_ = now + 100ms;
        for (std::size_t other = 0; other < nodes_; ++other)
            if (other != self_) waiting_.push_back("n" + std::to_string(other));
    }
    std::optional<outgoing> poll_outgoing(std::span<std::byte> buffer) {
        if (waiting_.empty()) return std::nullopt;
        outgoing made{waiting_.front(), known.size()};
        waiting_.pop_front();
        std::size_t at = 0;
        for (const std::uint8_t each : known) buffer[at++] = static_cast<std::byte>(each);
        return made;
    }
    void receive(std::string_view, std::span<const std::byte> bytes, time_point) {
        for (const std::byte each : bytes) known.insert(std::to_integer<std::uint8_t>(each));
    }

    std::set<std::uint8_t> known;

private:
    std::size_t self_;
    std::size_t nodes_;
    time_point next_{};
    std::deque<std::string> waiting_;
};

using network = testing::network<naive_peer>;

struct outcome {
    std::uint64_t trace = 0;
    testing::fault_counts counts;
    std::set<std::uint8_t> at_first;
    std::vector<std::uint64_t> begun;
};

// Plays a schedule; a stale restart starts from the state at the beginning.
outcome play(const testing::schedule& of, std::size_t nodes) {
    network net(of.seed);
    for (std::size_t node = 0; node < nodes; ++node)
        net.add("n" + std::to_string(node), naive_peer(node, nodes));
    testing::nemesis<network> nemesis(net, {});
    nemesis.play(
        of,
        [](network& on, const testing::operation& each) {
            on.engine(each.node).add(static_cast<std::uint8_t>(each.what));
        },
        [&](network& on, std::size_t node, fault_kind kind) {
            naive_peer fresh(node, nodes);
            if (kind == fault_kind::restart_kept)
                fresh.known = std::as_const(on).engine(node).known;
            on.restart(node, fresh);
        });
    outcome made{net.trace(), net.counts(), std::as_const(net).engine(0).known, {}};
    for (std::size_t kind = 0; kind < testing::detail::fault_names.size(); ++kind)
        made.begun.push_back(nemesis.begun(static_cast<fault_kind>(kind)));
    return made;
}

} // namespace

TEST_CASE("one seed draws one schedule and one trace, another seed another") {
    const testing::nemesis_options options;
    const auto first = testing::draw_schedule(7, options);
    CHECK(first == testing::draw_schedule(7, options));
    CHECK(first.faults != testing::draw_schedule(8, options).faults);
    CHECK(play(first, 5).trace == play(first, 5).trace);
    CHECK(play(first, 5).trace != play(testing::draw_schedule(8, options), 5).trace);
    CHECK(testing::to_string(first).find("seed 7") == 0);
}

TEST_CASE("every kind of fault is begun and bites") {
    std::vector<std::uint64_t> begun(testing::detail::fault_names.size());
    testing::fault_counts bitten;
    for (std::uint64_t seed = 1; seed <= 40; ++seed) {
        testing::nemesis_options options;
        options.faults = 10;
        const auto played = play(testing::draw_schedule(seed, options), options.nodes);
        for (std::size_t kind = 0; kind < begun.size(); ++kind) begun[kind] += played.begun[kind];
        bitten.lost += played.counts.lost;
        bitten.duplicated += played.counts.duplicated;
        bitten.reordered += played.counts.reordered;
        bitten.cut += played.counts.cut;
        bitten.queued += played.counts.queued;
        bitten.postponed += played.counts.postponed;
        bitten.late_ticks += played.counts.late_ticks;
        bitten.clock_faults += played.counts.clock_faults;
        bitten.restarts += played.counts.restarts;
    }
    for (const std::uint64_t each : begun) CHECK(each > 0);
    CHECK(bitten.lost > 0);
    CHECK(bitten.duplicated > 0);
    CHECK(bitten.reordered > 0);
    CHECK(bitten.cut > 0);
    CHECK(bitten.queued > 0);
    CHECK(bitten.postponed > 0);
    CHECK(bitten.late_ticks > 0);
    CHECK(bitten.clock_faults > 0);
    CHECK(bitten.restarts > 0);
}

TEST_CASE("a failing schedule shrinks to the fault and the operation that it takes") {
    // The bug: who lost its state is not told of a value that it alone had.
    const std::size_t nodes = 4;
    const auto fails = [&](const testing::schedule& of) {
        std::set<std::uint8_t> done;
        for (const auto& each : of.operations) done.insert(static_cast<std::uint8_t>(each.what));
        return play(of, nodes).at_first != done;
    };
    std::size_t found = 0;
    for (std::uint64_t seed = 1; seed <= 60 && found < 3; ++seed) {
        testing::nemesis_options options;
        options.nodes = nodes;
        options.faults = 8;
        options.operations = 30;
        options.kinds = {fault_kind::restart_lost, fault_kind::partition, fault_kind::loss};
        const auto drawn = testing::draw_schedule(seed, options);
        if (!fails(drawn)) continue;
        ++found;
        const auto least = testing::shrink(drawn, fails);
        INFO(testing::to_string(least));
        CHECK(fails(least));
        CHECK(least.faults.size() <= 2);
        CHECK(least.operations.size() == 1);
    }
    CHECK(found > 0);
}

TEST_CASE("cascading restarts follow each other ever faster") {
    testing::nemesis_options options;
    options.cascade = true;
    options.kinds = {fault_kind::restart_lost};
    const auto drawn = testing::draw_schedule(3, options);
    for (std::size_t each = 2; each < drawn.faults.size(); ++each)
        CHECK(drawn.faults[each].at - drawn.faults[each - 1].at <
              drawn.faults[each - 1].at - drawn.faults[each - 2].at);
}

} // namespace nemesis_test
