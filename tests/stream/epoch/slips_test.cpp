// SPDX-License-Identifier: Apache-2.0
// Forgotten deltas and references in the updates of the stream types.
#include <crdt/g_counter.hpp>
#include <crdt/or_set.hpp>
#include <gossip/engine.hpp>
#include <stream/checkpoint.hpp>
#include <stream/frontier.hpp>
#include <stream/offset_filter.hpp>
#include <stream/partitioned.hpp>
#include <stream/source_keyed.hpp>
#include <stream/windowed.hpp>

#include <doctest/doctest.h>

#include <string>

// NOLINTBEGIN(performance-unnecessary-value-param): the copies are what is tested
namespace slips_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace stream = joinery::stream;

namespace {

constexpr crdt::replica_id anna{1};
constexpr auto count_on_copy = [](auto count, auto id) { return count.increment(id); };
constexpr auto count_one = [](auto& count, auto id) { return count.increment(id); };

struct total {
    BOOST_HANA_DEFINE_STRUCT(total, (int, value));
    void combine(const total& other) { value += other.value; }
    bool operator==(const total&) const = default;
};

/// For each two consecutive changes step(state, n): only both deltas explain them.
template <class L, class Step>
void check_gauge(unsigned steps, Step step) {
    L before;
    for (unsigned n = 0; n + 1 < steps; step(before, n++)) {
        CAPTURE(n);
        L state = before;
        const crdt::footprint earlier(state, anna);
        CHECK(earlier.explains(state, L{}));
        const L first = step(state, n);
        CHECK(earlier.explains(state, first));
        CHECK(!earlier.explains(state, L{}));
        const L second = step(state, n + 1);
        CHECK(!earlier.explains(state, second));
        CHECK(earlier.explains(state, crdt::join(first, second)));
        CHECK(earlier.explains(state, crdt::join(second, first)));
        CHECK(earlier.explains(state, crdt::difference(state, before)));
        CHECK(earlier.explains(state, state));
    }
}

stream::checkpoint next_duty(stream::checkpoint& all, unsigned n) {
    stream::plan plan;
    plan.members = {"a"};
    stream::submission report;
    report.epoch = 1;
    report.member = "a";
    switch (n) {
        case 0: return all.set_plan(plan);
        case 1: return all.submit(report).second;
        case 2: return all.acknowledge(1, plan.id(), "a").second;
        default: return all.raise_floor(all.latest().value_or(stream::certificate{}));
    }
}

} // namespace

TEST_CASE("each stream type notices a forgotten delta") {
    check_gauge<stream::checkpoint>(4, next_duty);
    check_gauge<stream::windowed<crdt::g_counter>>(6, [](auto& all, unsigned n) {
        if (n == 2) return all.emit(1, [](auto, const auto&) {});
        return n == 3 ? all.expire(5) : all.update(anna, n, count_one);
    });
    check_gauge<stream::partitioned<crdt::g_counter>>(3, [](auto& all, unsigned n) {
        return all.advance(std::to_string(n), crdt::g_counter().increment(anna));
    });
    check_gauge<stream::frontier>(
        3, [](auto& all, unsigned n) { return all.advance(std::to_string(n), 1, n); });
    check_gauge<stream::offset_filter>(
        3, [](auto& all, unsigned n) { return all.admit("a", n).second; });
    check_gauge<stream::source_keyed<total>>(
        3, [](auto& all, unsigned n) { return all.update({n}, [](total& sum) { ++sum.value; }); });
}

TEST_CASE("so does a window that is too large to travel whole") {
    stream::windowed<crdt::or_set<std::string>> all;
    const crdt::footprint earlier(all, anna);
    const auto delta = all.update(anna, 0, [](auto& set, auto id) {
        set.add(id, std::string(1000, 'x'));
        return set.add(id, "y");
    });
    CHECK(!earlier.explains(all, delta));
}

TEST_CASE("two changes of a checkpoint in one update are both spread, and reported") {
    gossip::engine<stream::checkpoint> engine({.name = "a"}, 1);
    stream::checkpoint peer;
    for (const unsigned n : {0U, 2U}) {
        peer.merge(engine.update([&](auto& all, auto) {
            next_duty(all, n);
            return next_duty(all, n + 1);
        }));
        CHECK(peer == engine.state());
    }
    int reports = 0;
    while (const auto event = engine.poll_event())
        reports += event->kind == gossip::event_kind::incomplete_delta ? 1 : 0;
    CHECK(reports == 2);
}

TEST_CASE("accumulators and windows count if the function takes its state by value") {
    stream::accumulator<crdt::g_counter> sum("east");
    stream::windowed<crdt::g_counter> windows;
    for (unsigned offset = 0; offset < 3; ++offset) {
        sum.process(offset, count_on_copy);
        windows.update(anna, 0, count_on_copy);
    }
    REQUIRE(sum.state().slot(crdt::replica_id::of("east", 0)) == 3);
    CHECK(windows.find(0)->slot(anna) == 3);
}

} // namespace slips_test
// NOLINTEND(performance-unnecessary-value-param)
