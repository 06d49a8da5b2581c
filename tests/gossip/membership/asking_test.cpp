// SPDX-License-Identifier: Apache-2.0
// Who is asked whether it is there, by whom, and for how long: the parts of the failure detector.
#include <gossip/detail/datagram/questions.hpp>
#include <gossip/detail/membership/hint_queue.hpp>
#include <gossip/detail/membership/probes.hpp>
#include <gossip/detail/membership/suspicion.hpp>

#include <doctest/doctest.h>

#include <cmath>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace asking_test {

namespace gossip = joinery::gossip;
using gossip::detail::hint_queue;
using gossip::detail::member_id;
using gossip::detail::probes;
using gossip::detail::questions;
using namespace std::chrono_literals;

namespace {

constexpr gossip::time_point start{1h};

// Tells all hints until none is left; whom, in this order.
std::vector<member_id> tell_all(hint_queue& of, std::size_t members) {
    std::vector<member_id> told;
    while (!of.empty() && told.size() < 100'000)
        of.tell(members, [&](member_id whom) {
            told.push_back(whom);
            return true;
        });
    return told;
}

} // namespace

TEST_CASE("a member is pinged, then asked through others, and has failed after 2.5 waits") {
    probes at;
    CHECK(at.empty());
    CHECK(at.next_deadline() == gossip::time_point::max());
    at.begin(7, start);
    at.begin(7, start - 1s); // it is being asked
    CHECK(at.asks(7));
    CHECK(!at.asks(8));
    CHECK(at.next_deadline() == start);
    CHECK(!at.take(start - 1ms));
    auto due = at.take(start);
    REQUIRE(due);
    CHECK(due->whom == 7);
    CHECK(due->what == probes::step::ping);
    CHECK(!at.take(start + 1h)); // until it was pinged
    at.pinged(7, start, 100ms);
    at.pinged(8, start, 1ms); // is not asked
    at.helped();              // nobody was asked to help with this one
    CHECK(at.next_deadline() == start + 100ms);
    CHECK(!at.take(start + 99ms));
    due = at.take(start + 100ms);
    REQUIRE(due);
    CHECK(due->what == probes::step::ask_others);
    CHECK(at.next_deadline() == start + 250ms);
    at.helped();
    at.helped();
    CHECK(!at.take(start + 249ms));
    due = at.take(start + 250ms);
    REQUIRE(due);
    CHECK(due->what == probes::step::fail);
    CHECK(due->helpers == 2);
    CHECK(at.empty());
}

TEST_CASE("what is due first is done first, and who has answered is asked no more") {
    probes at;
    at.begin(1, start + 3s);
    at.begin(2, start + 1s);
    at.begin(3, start + 2s);
    at.end(3);
    CHECK(!at.asks(3));
    CHECK(at.next_deadline() == start + 1s);
    CHECK(at.take(start + 5s)->whom == 2);
    CHECK(at.take(start + 5s)->whom == 1);
    CHECK(!at.take(start + 5s));
}

TEST_CASE("no more than 1,024 members are asked at once") {
    probes at;
    for (member_id each = 1; each <= 1100; ++each) at.begin(each, start);
    CHECK(at.asks(1024));
    CHECK(!at.asks(1025));
    at.end(1);
    at.begin(1025, start);
    CHECK(at.asks(1025));
}

TEST_CASE("a question is open until it is closed, too old, or one of more than 4,096") {
    questions at;
    for (std::uint64_t each = 1; each <= questions::most; ++each) {
        questions::question& made = at.open(each, start + 1ms * static_cast<int>(each));
        made.whom = 5;
        made.size = 1200;
        made.repeated = true;
    }
    REQUIRE(at.find(1) != nullptr);
    CHECK(at.find(1)->sent == start + 1ms);
    CHECK(at.find(questions::most + 1) == nullptr);
    const auto& latest = at.open(questions::most + 1, start + 1h);
    CHECK(latest.whom == gossip::detail::nobody);
    CHECK(latest.size == 0);
    CHECK(!latest.repeated);
    CHECK(at.find(1) == nullptr);
    CHECK(at.find(2) != nullptr);
    at.close(3);
    CHECK(at.find(3) == nullptr);
    const auto& again = at.open(3, start + 1h); // nothing is left of the former one
    CHECK(again.whom == gossip::detail::nobody);
    CHECK(again.size == 0);
    CHECK(!again.repeated);
    at.close(3);
    at.expire(start + 10ms);
    CHECK(at.find(9) == nullptr);
    CHECK(at.find(10) != nullptr);
    at.expire(start + 2h);
    CHECK(at.find(questions::most + 1) == nullptr);
}

TEST_CASE("a hint is told a number of times that grows with the logarithm of the members") {
    for (const std::size_t members : {0U, 1U, 9U, 99U, 999U, 9999U}) {
        CAPTURE(members);
        hint_queue at;
        at.start(1);
        const auto times = static_cast<double>(tell_all(at, members).size());
        const double exact = 4 * (std::log10(static_cast<double>(members + 1)) + 1) + 2;
        CHECK(times <= exact);
        CHECK(times > exact - 1.5);
    }
    for (std::uint64_t n = 2; n < 100'000; n += 1 + n / 7)
        CHECK(std::abs(static_cast<double>(gossip::detail::log10_milli(n)) -
                       1000 * std::log10(static_cast<double>(n))) < 30);
    CHECK(gossip::detail::log10_milli(0) == 0);
    CHECK(gossip::detail::log10_milli(1) == 0);
}

TEST_CASE("the least told hints come first, as many as there is room for") {
    hint_queue at;
    for (member_id each = 1; each <= 3; ++each) at.start(each);
    std::vector<member_id> told;
    const auto two = [&](member_id whom) {
        if (told.size() % 3 == 2) { // no room
            told.push_back(0);
            return false;
        }
        told.push_back(whom);
        return true;
    };
    at.tell(9, two);
    CHECK(told == std::vector<member_id>{3, 2, 0}); // the latest first
    told.clear();
    at.tell(9, two);
    CHECK(told == std::vector<member_id>{1, 3, 0});
    at.start(3); // it is news again
    told.clear();
    at.tell(9, two);
    CHECK(told.front() == 3);
    at.stop(3);
    at.stop(2);
    for (const member_id each : tell_all(at, 9)) CHECK(each == 1);
}

TEST_CASE("of more than 256 hints the one told most gives way") {
    hint_queue at;
    at.start(1000);
    at.tell(9, [](member_id) { return true; });
    for (member_id each = 1; each < hint_queue::most; ++each) at.start(each);
    std::size_t there = 0, old = 0;
    const auto count = [&] {
        there = old = 0;
        hint_queue copy = at;
        copy.tell(9, [&](member_id whom) {
            ++there;
            old += whom == 1000 ? 1U : 0U;
            return true;
        });
    };
    count();
    CHECK(there == hint_queue::most);
    CHECK(old == 1);
    at.start(hint_queue::most);
    count();
    CHECK(there == hint_queue::most);
    CHECK(old == 0);
}

TEST_CASE(
    "a suspicion lasts suspicion x log10(members) periods, three times as long without witnesses") {
    gossip::membership_config settings;
    settings.probe_interval = 1s;
    const auto seconds = [&](std::size_t members, std::size_t witnesses) {
        return std::chrono::duration<double>(
                   gossip::detail::suspicion_time(settings, members, witnesses))
            .count();
    };
    for (const std::size_t members : {4U, 10U, 100U, 1000U}) {
        CAPTURE(members);
        const double least = 2 * std::max(std::log10(static_cast<double>(members)), 1.0);
        CHECK(seconds(members, 2) == doctest::Approx(least).epsilon(0.03));
        CHECK(seconds(members, 7) == seconds(members, 2));
        CHECK(seconds(members, 0) == doctest::Approx(3 * least).epsilon(0.03));
        // Lifeguard: the first witness counts more than the second.
        CHECK(seconds(members, 1) ==
              doctest::Approx(least * (3 - 2 * std::log(2) / std::log(3))).epsilon(0.03));
    }
    // With nobody else who could find the same, nobody is waited for.
    CHECK(seconds(2, 0) == doctest::Approx(2));
    CHECK(seconds(3, 0) == doctest::Approx(6));
    CHECK(seconds(3, 1) == doctest::Approx(2));
    settings.suspicion_spread = 0;
    CHECK(seconds(100, 0) == seconds(100, 2));
    settings.suspicion = 5;
    CHECK(seconds(10, 2) == doctest::Approx(5).epsilon(0.03));
}

} // namespace asking_test
