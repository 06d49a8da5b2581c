// SPDX-License-Identifier: Apache-2.0
// How an item travels: advert, pull, items. An engine among members that say what a test wants.
#include "../support/circle.hpp"

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace telling_test {

using namespace circle_test;

namespace {

std::set<std::uint64_t> up_to(std::uint64_t last, std::uint64_t first = 1) {
    std::set<std::uint64_t> all;
    for (; first <= last; ++first) all.insert(first);
    return all;
}
std::uint64_t behind(circle& of, const std::string& name) {
    for (const gossip::lag& each : of.it.lags())
        if (each.name == name) return each.deltas;
    return 0;
}

} // namespace

TEST_CASE("what a member tells of is asked for there, taken in, and told to the others") {
    circle at;
    at.say(0, detail::advert_message{{{writer, 1, 3}}});
    at.say(1, detail::advert_message{{{writer, 2, 4}}});
    CHECK(behind(at, "m0") == 3);
    CHECK(behind(at, "m1") == 3);
    at.listen();
    CHECK(at.asked(0) == up_to(3));
    CHECK(at.asked(1) == up_to(4, 4));
    at.give(0, {1, 2, 3});
    CHECK(at.it.state().elements().size() == 3);
    CHECK(behind(at, "m0") == 0);
    CHECK(behind(at, "m1") == 1);
    at.run_for(10ms);
    const auto first = at.told(0, writer), other = at.told(1, writer);
    CHECK(first.told.empty());
    CHECK(other.told == up_to(3)); // which as one range costs no more than 1 alone
    CHECK(first.given.empty());
    CHECK(other.given.empty()); // nobody has asked
    CHECK(at.asked(0).empty());
    at.give(1, {3, 4}); // once more, and the last
    const auto counts = at.it.statistics();
    CHECK(counts.items_received == 4);
    CHECK(counts.items_duplicate == 1);
    CHECK(counts.pulls == 2);
    CHECK(counts.merges_grew == 4);
    CHECK(counts.pulls_waiting == 0);
    at.run_for(5s);
    CHECK(at.it.statistics().pulls == 2);
    CHECK(at.it.statistics().pull_retries == 0);
}

TEST_CASE("what does not come is asked for again, and then elsewhere") {
    circle at;
    at.say(0, detail::advert_message{{{writer, 1, 2}}});
    at.run_for(10ms);
    CHECK(at.asked(0) == up_to(2));
    std::size_t again = 0;
    for (; at.it.statistics().pull_retries < 4; ++again) {
        REQUIRE(again < 1000);
        at.run_for(10ms);
    }
    std::vector<int> tries;
    at.heard<detail::pull_message>(0, [&](const auto& message) {
        tries.push_back(message.tries);
        CHECK(message.ranges.size() == 1);
    });
    CHECK(tries == std::vector<int>{1, 2});
    at.say(1, detail::advert_message{{{writer, 1, 2}}});
    at.listen();
    CHECK(at.asked(1) == up_to(2));
    at.give(1, {1, 2});
    at.run_for(10s);
    CHECK(at.asked(0).empty());
    CHECK(at.asked(1).empty());
}

TEST_CASE("who holds an item no more is asked neither for it nor for older ones") {
    circle at;
    at.say(0, detail::advert_message{{{writer, 1, 10}, {writer, 12, 20}}});
    at.listen();
    CHECK(at.asked(0).size() == 19);
    CHECK(behind(at, "m0") == 19);
    at.say(0, detail::items_message{{{{writer, 15}, {}}}});
    CHECK(at.it.statistics().pulls_given_up == 1);
    CHECK(behind(at, "m0") == 5);
    at.say(0, detail::advert_message{{{writer, 21, 22}}}); // touches the others
    CHECK(behind(at, "m0") == 7);
    at.say(0, detail::advert_message{{{writer, 24, 24}, {writer, 23, 23}}});
    CHECK(behind(at, "m0") == 9);
    at.say(0, detail::items_message{{{{writer, 24}, {}}}});
    CHECK(behind(at, "m0") == 0);
    at.say(1, detail::advert_message{{{writer, 15, 15}}});
    at.listen();
    CHECK(at.asked(1) == up_to(15, 15)); // others may have it
}

TEST_CASE("small updates are pushed, larger ones are told of and given to who asks") {
    circle at;
    const auto own = at.it.self();
    at.write("small");
    at.listen();
    CHECK(at.told(0, own).given == up_to(1));
    CHECK(at.told(1, own).given == up_to(1));
    CHECK(at.it.statistics().pushes == 2);
    at.write(std::string(100, 'x'));
    at.listen();
    for (const std::size_t to : {0U, 1U}) {
        const auto heard = at.told(to, own);
        CHECK(heard.told == up_to(2, 2));
        CHECK(heard.given.empty());
    }
    CHECK(at.it.statistics().items_relayed == 0);
    at.say(0, detail::pull_message{0, {{own, 1, 3}}});
    at.listen();
    const auto heard = at.told(0, own);
    CHECK(heard.given == up_to(2));
    CHECK(heard.gone == up_to(3, 3)); // there is none
    CHECK(at.it.statistics().items_relayed == 2);
}

TEST_CASE("updates follow each other at once, but many travel together") {
    circle at;
    std::size_t datagrams = 0;
    for (int each = 0; each < 100; ++each) {
        at.write(std::string(100, 'x') + std::to_string(each));
        at.listen();
        const std::size_t told = at.heard<detail::advert_message>(0, [](const auto&) {});
        CHECK((each > 0 || told == 1));
        datagrams += told;
        at.run_for(10ms); // five intervals in all
    }
    CHECK(datagrams >= 10);
    CHECK(datagrams <= 11);
}

TEST_CASE("a question for many items is answered by 64 datagrams, each as full as can be") {
    circle at;
    for (int each = 0; each < 1000; ++each) {
        at.write(std::string(400, 'x') + std::to_string(each));
        at.run_for(10ms); // an item each
    }
    const auto own = at.it.self();
    REQUIRE(at.it.statistics().items_made == 1000);
    at.told(0, own);
    at.say(0, detail::pull_message{0, {{own, 1, 1000}}});
    at.say(0, detail::pull_message{0, {{own, 1, 10}}}); // those wait to be sent
    at.run_for(1s);
    const auto heard = at.told(0, own);
    CHECK(heard.datagrams == 64);
    CHECK(heard.given == up_to(3 * 64));
    CHECK(at.largest <= 1400);
    at.say(0, detail::pull_message{0, {{own, 1, 3}, {own, 5, 5}}});
    at.run_for(10ms);
    const auto again = at.told(0, own);
    CHECK(again.given == std::set<std::uint64_t>{1, 2, 3, 5});
    CHECK(again.datagrams == 2);
}

TEST_CASE("who asks for what is held no more is told so, and can turn to others") {
    auto settings = settings_of("it");
    settings.relay_bytes = 5000;
    circle at(settings);
    for (int each = 0; each < 20; ++each) {
        at.write(std::string(400, 'x') + std::to_string(each));
        at.run_for(10ms);
    }
    const auto own = at.it.self();
    const std::uint64_t dropped = at.it.statistics().dropped_relay_items;
    CHECK(dropped > 5);
    CHECK(dropped < 15);
    at.told(0, own);
    at.say(0, detail::pull_message{0, {{own, 1, 20}}});
    at.run_for(10ms);
    const auto heard = at.told(0, own);
    CHECK(heard.gone == up_to(dropped));
    CHECK(heard.given == up_to(20, dropped + 1));
}

TEST_CASE("who leaves gives its neighbours what they are not known to have") {
    circle at;
    const auto own = at.it.self();
    at.write(std::string(100, 'x'));
    at.run_for(10ms);
    at.say(0, detail::pull_message{0, {{own, 1, 1}}});
    at.write(std::string(100, 'y'));
    at.run_for(10ms);
    at.told(0, own);
    at.told(1, own);
    at.it.leave();
    at.listen();
    CHECK(at.told(0, own).given == up_to(2, 2));
    CHECK(at.told(1, own).given == up_to(2));
}

TEST_CASE("who is told of a future of this engine's own goes on behind it, and says so once") {
    circle at;
    const auto own = at.it.self();
    at.it.restore(at.it.snapshot(), 1); // else it would leave its id
    at.run_for(1s);
    at.say(0, detail::advert_message{{{own, 5, 7}}});
    at.say(0, detail::advert_message{{{own, 8, 9}}});
    at.say(0, detail::advert_message{{{own, 1, std::uint64_t{1} << 63U}}}); // no such number
    const auto events = take_events(at.it);
    CHECK(count_of(events, event_kind::self_ahead) == 1);
    at.write("x");
    at.listen();
    CHECK(at.told(1, own).given == up_to(10, 10));
}

TEST_CASE("questions do not wait behind payload, and payload goes on in the next interval") {
    auto settings = settings_of("it");
    settings.bulk_bytes = 2000;
    circle at(settings);
    const auto own = at.it.self();
    for (int each = 0; each < 10; ++each) at.write(std::string(1200, 'x') + std::to_string(each));
    at.run_for(10ms);
    at.told(0, own);
    at.say(0, detail::pull_message{0, {{own, 1, 10}}});
    at.listen();
    const auto first = at.told(0, own).given.size();
    CHECK(first < 5);
    at.say(0, detail::advert_message{{{writer, 1, 1}}});
    at.listen();
    CHECK(at.asked(0) == up_to(1));
    CHECK(at.told(0, own).given.empty());
    at.run_for(200ms);
    const auto second = at.told(0, own).given.size();
    CHECK(second >= 1);
    CHECK(second <= 3);
    CHECK(at.it.statistics().deferred_bulk >= 1);
}

TEST_CASE("a message fills a datagram to its last byte before it is offered as a blob") {
    std::size_t offered = 0, largest = 0;
    for (std::size_t length = 1250; length < 1400; ++length) {
        circle at(settings_of("it"), 1);
        at.write(std::string(length, 'x'));
        at.listen();
        at.largest = 0;
        at.say(0, detail::pull_message{0, {{at.it.self(), 1, 1}}});
        at.listen();
        const auto heard = at.told(0, at.it.self());
        offered += at.it.statistics().blobs_offered;
        CHECK(heard.given.size() == (at.it.statistics().blobs_offered == 0 ? 1U : 0U));
        largest = std::max(largest, at.largest);
    }
    CHECK(largest == 1400);
    CHECK(offered > 0);
}

TEST_CASE("sixteen small updates an interval are pushed at once, and the others together") {
    circle at;
    for (int each = 0; each < 30; ++each) {
        at.write(std::to_string(each));
        at.listen();
    }
    CHECK(at.told(0, at.it.self()).given == up_to(16));
    at.run_for(210ms);
    CHECK(at.told(0, at.it.self()).given == up_to(30, 17));
}

TEST_CASE("a restore drops the items for others and rebuilds the index") {
    circle at;
    at.write("x");
    at.listen();
    at.it.restore(at.it.snapshot(), 2);
    CHECK(at.it.statistics().relay_bytes == 0);
    CHECK(at.it.statistics().index_rebuilds == 1);
}

} // namespace telling_test
