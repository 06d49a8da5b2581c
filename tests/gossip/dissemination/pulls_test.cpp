// SPDX-License-Identifier: Apache-2.0
// Items on their way here: what is asked for, where, how often, and how much of one member.
#include <gossip/detail/dissemination/pulls.hpp>
#include <gossip/detail/dissemination/relay.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace pulls_test {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
using gossip::detail::item_range;
using gossip::detail::member_id;
using gossip::detail::pulls;
using gossip::detail::relay;
using namespace std::chrono_literals;

namespace {

constexpr crdt::replica_id one{1}, two{2};
constexpr gossip::time_point start{1h};
constexpr gossip::duration patience = 40ms;

std::size_t items_in(const std::vector<item_range>& ranges) {
    std::size_t sum = 0;
    for (const item_range& each : ranges) sum += each.hi - each.lo + 1;
    return sum;
}

// Questions that are asked and answered at times of one's own.
struct bench {
    explicit bench(std::size_t max = 10'000) : at(max) {}
    std::vector<item_range> plan(member_id source, const std::vector<item_range>& adverts) {
        std::vector<item_range> ranges;
        at.plan(adverts, known, source, now, now + patience, ranges);
        return ranges;
    }
    std::size_t ask(member_id source, std::uint64_t lo, std::uint64_t hi) {
        return items_in(plan(source, {{one, lo, hi}}));
    }
    auto deliver(member_id source, std::uint64_t sequence) {
        known.note({one, sequence});
        return at.done({one, sequence}, source, now);
    }
    // The items that are asked for again meanwhile.
    std::vector<std::uint64_t> wait(gossip::duration length, unsigned by_chance = 1) {
        std::vector<std::uint64_t> again;
        for (const auto end = now + length; now < end;)
            for (const auto& [whom, ranges] : at.overdue(now += 1ms, by_chance).asked)
                for (const item_range& each : ranges)
                    for (auto n = each.lo; n <= each.hi; ++n) again.push_back(n);
        return again;
    }
    pulls at;
    relay known{1000, 10};
    gossip::time_point now = start;
};
using numbers = std::vector<std::uint64_t>;

} // namespace

TEST_CASE("what is here already, or on its way, is not asked for") {
    bench with(100);
    with.known.note({one, 3});
    with.known.note({one, 4});
    CHECK(with.at.empty());
    CHECK(with.at.next_deadline() == gossip::time_point::max());
    const auto asked = with.plan(5, {{one, 1, 6}, {two, 9, 9}});
    REQUIRE(asked.size() == 3);
    CHECK(asked[0].lo == 1);
    CHECK(asked[0].hi == 2);
    CHECK(asked[1].lo == 5);
    CHECK(asked[1].hi == 6);
    CHECK(asked[2].origin == two);
    CHECK(with.at.size() == 5);
    CHECK(with.ask(5, 1, 6) == 0);
    CHECK(with.at.next_deadline() == start + patience);
    with.now += 9ms;
    CHECK(with.deliver(5, 1) == gossip::duration(9ms));
    CHECK(!with.deliver(5, 1)); // nobody was asked for it any more
    CHECK(with.at.size() == 4);
}

TEST_CASE("of one member no more than 512 items are asked for at a time") {
    bench with;
    CHECK(with.ask(5, 1, 2000) == 512);
    CHECK(with.ask(5, 1, 2000) == 0);
    CHECK(with.ask(6, 1, 2000) == 512); // others have room of their own
    for (std::uint64_t each = 1; each <= 128; ++each) with.deliver(5, each);
    CHECK(!with.at.wants_more(5)); // 384 are on their way
    with.deliver(5, 129);
    CHECK(with.at.wants_more(5));
    CHECK(with.ask(5, 3000, 4000) == 129);
    CHECK(with.at.gone(6) == 512);
    CHECK(with.at.gone(6) == 0);
    CHECK(with.at.size() == 512);
    CHECK(bench(100).ask(5, 1, 2000) == 100);
}

TEST_CASE("what does not come is asked for ten times more, ever later") {
    bench with;
    with.ask(5, 1, 1);
    std::vector<gossip::duration> waits;
    for (auto asked = start; !with.at.empty(); asked = with.now) {
        with.now = with.at.next_deadline();
        waits.push_back(with.now - asked);
        const auto late = with.at.overdue(with.now);
        CHECK(late.items + late.given_up == 1);
        if (late.given_up != 0) continue;
        REQUIRE(late.asked.size() == 1);
        CHECK(late.asked.begin()->first.first == 5);
        CHECK(late.asked.begin()->first.second == waits.size());
    }
    REQUIRE(waits.size() == 11);
    CHECK(waits[0] == patience);
    CHECK(waits[1] == patience);
    CHECK(waits[2] == 4 * patience); // asking again makes what is late later
    CHECK(waits[3] == 8 * patience);
    for (std::size_t each = 4; each < waits.size(); ++each) CHECK(waits[each] == 16 * patience);
}

TEST_CASE("an item that is late twice is asked for where it is advertised next") {
    bench with;
    CHECK(with.ask(5, 1, 1) == 1);
    CHECK(with.wait(patience) == numbers{1});
    CHECK(with.ask(6, 1, 1) == 0); // once is chance
    CHECK(with.wait(patience) == numbers{1});
    CHECK(with.ask(5, 1, 1) == 0);
    CHECK(with.ask(6, 1, 1) == 1);
    CHECK(with.ask(7, 1, 1) == 0);
    with.now += 20ms;
    CHECK(with.deliver(6, 1) == gossip::duration(20ms));
    with.ask(5, 2, 2);
    with.wait(patience);
    CHECK(!with.deliver(5, 2)); // of which question, nobody knows
}

TEST_CASE("nothing is asked for again while its source delivers earlier items") {
    bench with;
    with.ask(5, 1, 30);
    for (std::uint64_t each = 1; each <= 30; ++each) {
        CHECK(with.wait(patience - 1ms).empty());
        CHECK(with.ask(6, each, 30) == 0);
        with.deliver(5, each);
    }
}

TEST_CASE("an idle member takes over from a source that holds items back by being slow") {
    bench with;
    with.ask(5, 1, 100);
    for (std::uint64_t each = 1; each <= 40; ++each) {
        with.wait(patience - 1ms);
        with.deliver(5, each);
    }
    CHECK(with.ask(6, 100, 100) == 1);
}

TEST_CASE("an item that later ones have overtaken is asked for again, and no other") {
    bench with;
    with.ask(5, 1, 30);
    numbers again;
    for (std::uint64_t each = 2; each <= 20; ++each) {
        with.deliver(5, each);
        for (const auto n : with.wait(3ms)) again.push_back(n);
    }
    CHECK(again == numbers{1});
}

TEST_CASE("a silent source is asked for its last item, whose arrival shows what is lost") {
    bench with;
    with.ask(5, 1, 30);
    CHECK(with.wait(2 * patience) == numbers{30, 30});
    SUBCASE("it was only busy") {
        for (std::uint64_t each = 1; each <= 30; ++each) with.deliver(5, each);
        CHECK(with.at.empty());
    }
    SUBCASE("its answers were lost") {
        with.deliver(5, 30);
        CHECK(with.wait(patience / 2).size() == 29);
    }
}

TEST_CASE("where answers get lost, a silent source is asked for all items again") {
    bench with;
    with.ask(5, 1, 30);
    CHECK(with.wait(patience, 3).size() == 30);
}

TEST_CASE("items promise something unless their sources are late and give nothing") {
    bench with;
    CHECK(with.at.promised() == 0);
    with.ask(5, 1, 2);
    CHECK(with.at.promised() == 2);
    with.wait(2 * patience);
    CHECK(with.at.promised() == 0);
    with.ask(6, 7, 7);
    CHECK(with.at.promised() == 1);
    with.at.gone(6);
    CHECK(with.at.promised() == 0);
    with.deliver(5, 1);
    CHECK(with.at.promised() == 1);
}

TEST_CASE("what a member holds no more is not waited for, if it was the one asked") {
    bench with;
    with.ask(5, 1, 3);
    CHECK(!with.at.gone({one, 1}, 6));
    CHECK(!with.at.gone({one, 4}, 5));
    CHECK(with.at.size() == 3);
    CHECK(with.at.gone({one, 1}, 5));
    CHECK(with.at.size() == 2);
    CHECK(with.ask(6, 1, 3) == 1);
}

TEST_CASE("what is from the future is not asked for until the wall is there") {
    bench with;
    with.ask(5, 1, 3);
    for (const std::uint64_t each : {2U, 3U}) {
        with.at.done({one, each}, 5, start);
        with.at.hold_off({one, each}, 998 + each);
    }
    CHECK(with.at.size() == 1);
    CHECK(with.ask(6, 2, 3) == 0);
    with.at.wall_reached(999);
    CHECK(with.ask(6, 2, 3) == 0);
    with.at.wall_reached(1000);
    CHECK(with.ask(6, 2, 3) == 1);
    with.at.wall_reached(1001);
    CHECK(with.ask(6, 2, 3) == 1);
    bench few(2);
    for (std::uint64_t each = 1; each <= 3; ++each) few.at.hold_off({one, each}, 1000);
    CHECK(few.ask(6, 1, 3) == 1); // no more than that many are remembered
}

TEST_CASE("a pull whose timeout was inflated does not hold up another source for that long") {
    namespace detail = joinery::gossip::detail;
    const auto switches = [](joinery::gossip::duration first_timeout) {
        const detail::relay known(1000, 8);
        const std::vector<detail::item_range> adverts{{joinery::crdt::replica_id{1}, 1, 1}};
        const joinery::gossip::time_point asked{}, later = asked + 300ms;
        detail::pulls waiting(8);
        std::vector<detail::item_range> ranges;
        waiting.plan(adverts, known, 1, asked, asked + first_timeout, ranges);
        waiting.plan(adverts, known, 2, later, later + 50ms, ranges);
        return !ranges.empty();
    };
    CHECK(switches(1600ms));
    CHECK(!switches(50ms));
}

} // namespace pulls_test
