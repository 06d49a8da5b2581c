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
    std::size_t ask(member_id source, std::uint64_t lo, std::uint64_t hi) {
        return items_in(at.plan({{one, lo, hi}}, none, source, now, now + patience));
    }
    // How many items a member may be asked for at a time.
    std::size_t credit_of(member_id source) const {
        bench copy = *this;
        for (std::uint64_t each = 1; each <= 2000; ++each) copy.at.done({one, each}, {});
        return copy.ask(source, 1'000'000, 1'001'000);
    }
    pulls at;
    relay none{1000, 10};
    gossip::time_point now = start;
};

} // namespace

TEST_CASE("what is here already, or on its way, is not asked for") {
    relay known(1000, 10);
    known.note({one, 3});
    known.note({one, 4});
    pulls at(100);
    CHECK(at.empty());
    CHECK(at.next_deadline() == gossip::time_point::max());
    const auto asked = at.plan({{one, 1, 6}, {two, 9, 9}}, known, 5, start, start + patience);
    REQUIRE(asked.size() == 3);
    CHECK(asked[0].lo == 1);
    CHECK(asked[0].hi == 2);
    CHECK(asked[1].lo == 5);
    CHECK(asked[1].hi == 6);
    CHECK(asked[2].origin == two);
    CHECK(at.size() == 5);
    CHECK(!at.empty());
    CHECK(at.plan({{one, 1, 6}}, known, 5, start, start + patience).empty());
    CHECK(at.next_deadline() == start + patience);
    CHECK(at.done({one, 1}, start + 9ms) == gossip::duration(9ms));
    CHECK(!at.done({one, 1}, start + 9ms)); // nobody was asked for it any more
    CHECK(at.size() == 4);
}

TEST_CASE("of one member no more than 512 items are asked for at a time (fault T11)") {
    bench with;
    CHECK(with.ask(5, 1, 2000) == 512);
    CHECK(with.ask(5, 1, 2000) == 0);
    CHECK(with.ask(6, 1, 2000) == 512); // others have room of their own
    for (std::uint64_t each = 1; each <= 128; ++each) with.at.done({one, each}, start);
    CHECK(!with.at.wants_more(5)); // 384 are on their way
    with.at.done({one, 129}, start);
    CHECK(with.at.wants_more(5));
    CHECK(with.ask(5, 3000, 4000) == 129);
    CHECK(with.at.gone(6) == 512);
    CHECK(with.at.gone(6) == 0);
    CHECK(with.at.size() == 512);
    CHECK(bench(100).ask(5, 1, 2000) == 100);
}

TEST_CASE("a member that is late gets half the credit, down to two items, and earns it back") {
    bench with;
    with.ask(5, 1, 1);
    std::vector<std::size_t> credit;
    std::vector<gossip::duration> waits;
    for (auto asked = start; !with.at.empty(); asked = with.now) {
        with.now = with.at.next_deadline();
        waits.push_back(with.now - asked);
        const auto late = with.at.overdue(with.now);
        CHECK(late.items + late.given_up == 1);
        if (late.given_up == 0) {
            REQUIRE(late.asked.size() == 1);
            const auto& [whom, ranges] = *late.asked.begin();
            CHECK(whom.first == 5);
            CHECK(whom.second == waits.size());
            CHECK(items_in(ranges) == 1);
        }
        credit.push_back(with.credit_of(5));
    }
    // Once is chance. What comes, as in credit_of(), is worth one more.
    CHECK(credit == std::vector<std::size_t>{512, 257, 129, 65, 33, 17, 9, 5, 3, 3, 2});
    REQUIRE(waits.size() == 11);
    CHECK(waits[0] == patience);
    CHECK(waits[1] == patience);
    CHECK(waits[2] == 4 * patience); // asking again makes what is late later
    CHECK(waits[3] == 8 * patience);
    for (std::size_t each = 4; each < waits.size(); ++each) CHECK(waits[each] == 16 * patience);

    for (std::uint64_t each = 1; each < 510; ++each) {
        with.ask(5, each, each);
        with.at.done({one, each}, with.now);
        if (each % 100 == 0) CHECK(with.credit_of(5) == each + 2);
    }
    with.ask(5, 510, 510);
    with.at.done({one, 510}, with.now);
    CHECK(with.credit_of(5) == 512);
}

TEST_CASE("where answers get lost, several in a row are chance") {
    bench with;
    with.ask(5, 1, 1);
    for (int each = 0; each < 3; ++each) {
        with.at.overdue(with.now = with.at.next_deadline(), 3);
        CHECK(with.credit_of(5) == 512);
    }
    with.at.overdue(with.now = with.at.next_deadline(), 3);
    CHECK(with.credit_of(5) < 512);
}

TEST_CASE("items promise something unless their sources are late and give nothing") {
    bench with;
    CHECK(!with.at.promising());
    with.ask(5, 1, 2);
    CHECK(with.at.promising());
    for (int each = 0; each < 2; ++each) with.at.overdue(with.now = with.at.next_deadline());
    CHECK(!with.at.promising());
    with.ask(6, 7, 7);
    CHECK(with.at.promising());
    with.at.gone(6);
    CHECK(!with.at.promising());
    with.at.done({one, 1}, with.now);
    CHECK(with.at.promising());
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
    with.at.hold_off({one, 2}, 1000);
    with.at.hold_off({one, 3}, 1001);
    CHECK(with.at.size() == 1);
    CHECK(with.at.holding_off());
    CHECK(with.ask(6, 2, 3) == 0);
    with.at.wall_reached(999);
    CHECK(with.ask(6, 2, 3) == 0);
    with.at.wall_reached(1000);
    CHECK(with.ask(6, 2, 3) == 1);
    with.at.wall_reached(1001);
    CHECK(!with.at.holding_off());
    CHECK(with.ask(6, 2, 3) == 1);
    bench few(2);
    for (std::uint64_t each = 1; each <= 3; ++each) few.at.hold_off({one, each}, 1000);
    CHECK(few.ask(6, 1, 3) == 1); // no more than that many are remembered
}

} // namespace pulls_test
