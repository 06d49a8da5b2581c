// SPDX-License-Identifier: Apache-2.0
// Entries that differ: who is asked for them, and who gets them. Members say what a test wants.
#include "../support/circle.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace repairing_test {

using namespace circle_test;

namespace {

using ids = std::vector<crdt::entry_id>;

detail::differences_message telling(const ids& of) {
    detail::differences_message made{0, 1, {}};
    for (const auto each : of) made.entries.push_back({each, 7});
    return made;
}
// The ids that a member was asked for, and whether dots were named for each question.
struct asked {
    ids all;
    std::vector<bool> named;
};
asked asked_of(circle& at, std::size_t member) {
    asked made;
    at.heard<detail::ask_message>(member, [&](const auto& message) {
        CHECK(std::is_sorted(message.ids.begin(), message.ids.end()));
        made.all.insert(made.all.end(), message.ids.begin(), message.ids.end());
        made.named.push_back(!message.held_by_entry.empty());
    });
    return made;
}
// Joins what a member was answered into a state; the number of datagrams.
std::size_t take_answers(circle& at, std::size_t member, state& into) {
    return at.heard<detail::answer_message>(member, [&](const auto& message) {
        state part;
        REQUIRE(wire::decode_nested(message.part, part));
        into.merge(part);
    });
}

} // namespace

TEST_CASE("what a member has and this engine lacks is asked for there, once") {
    circle at;
    at.write("own");
    at.run_for(1s);
    const auto own = ids_of(std::as_const(at.it).state(), settings_of("it")).front();
    at.say(0, telling({own, 3, 2, 1}));
    at.say(1, telling({2, 3, 4}));
    at.listen();
    auto first = asked_of(at, 0);
    CHECK(first.all == ids{1, 2, 3, own});
    CHECK(first.named == std::vector<bool>{false, true}); // the dots of what is held, and changed
    CHECK(asked_of(at, 1).all == ids{4});
    at.run_for(500ms);
    at.say(1, telling({2, 3}));
    at.listen();
    CHECK(asked_of(at, 1).all == ids{2, 3}); // nothing has come
    CHECK(at.it.statistics().asks == 4);
}

TEST_CASE("a member whose answers bring nothing keeps no other from being asked") {
    circle at;
    const auto nothing = wire::encode_nested(state{});
    ids asked_elsewhere;
    for (int each = 0; each < 20; ++each) {
        at.say(0, telling({1}));
        at.say(0, detail::answer_message{nothing});
        at.say(1, telling({1}));
        at.run_for(10ms);
        for (const auto id : asked_of(at, 1).all) asked_elsewhere.push_back(id);
    }
    CHECK(asked_elsewhere == ids{1});
}

TEST_CASE("each entry that is told of is asked for, also while items are being pulled") {
    circle at;
    at.say(0, detail::advert_message{{{writer, 1, 5}}});
    for (crdt::entry_id each = 1; each <= 20; ++each) {
        at.say(0, telling({each}));
        at.say(1, telling({each}));
    }
    at.listen();
    CHECK(asked_of(at, 0).all.size() + asked_of(at, 1).all.size() == 20);
}

TEST_CASE("who tells of entries and gives none is asked no more for a while") {
    circle at;
    std::vector<gossip::duration> when;
    const auto start = at.now;
    for (crdt::entry_id each = 1; at.now < start + 60s; ++each) {
        at.say(0, telling({each}));
        at.listen();
        if (!asked_of(at, 0).all.empty()) when.push_back(at.now - start);
        at.run_for(500ms);
    }
    REQUIRE(when.size() > 8);
    CHECK(when[3] <= 2s);
    CHECK(when[4] - when[0] >= 20s); // 100 intervals
    CHECK(when[4] - when[0] < 21s);
    CHECK(when[8] - when[4] >= 20s);
    // Who does give is asked all the time.
    circle other;
    std::size_t times = 0;
    for (crdt::entry_id each = 1; each <= 40; ++each) {
        other.say(0, telling({each}));
        other.listen();
        times += asked_of(other, 0).all.size();
        state part;
        part.add({each}, std::to_string(each));
        const auto bytes = wire::encode_nested(part);
        other.say(0, detail::answer_message{bytes});
        other.run_for(500ms);
    }
    CHECK(times == 40);
    CHECK(other.it.state().size() == 40);
    CHECK(other.it.statistics().entries_repaired == 40);
}

TEST_CASE("who asks for entries gets them in as few datagrams as they need, 64 a question") {
    circle at;
    for (int each = 0; each < 2000; ++each) {
        at.write(std::string(100, 'x') + std::to_string(each));
        if (each % 100 == 0) at.run_for(10ms);
    }
    at.run_for(3s);
    const auto all = ids_of(std::as_const(at.it).state(), settings_of("it"));
    REQUIRE(all.size() == 2000);
    const auto nothing = wire::encode_nested(state{});
    at.largest = 0;
    const auto ask = [&](std::size_t from, std::size_t count) {
        at.say(0, detail::ask_message{{all.begin() + static_cast<long>(from),
                                       all.begin() + static_cast<long>(from + count)},
                                      nothing});
    };
    ask(0, 90);
    ask(90, 10);
    at.run_for(100ms);
    state got;
    const std::size_t few = take_answers(at, 0, got);
    CHECK(got.size() == 100);
    for (const auto& each : got.elements()) CHECK(at.it.state().contains(each));
    CHECK(few >= 9);
    CHECK(few <= 20);
    CHECK(at.largest <= 1400);
    for (std::size_t from = 0; from < 2000; from += 100) ask(from, 100);
    at.run_for(3s);
    CHECK(take_answers(at, 0, got) > 100);
    CHECK(got.size() == 2000);
    at.say(0, detail::ask_message{all, nothing});
    at.run_for(3s);
    state part;
    CHECK(take_answers(at, 0, part) == 64);
    CHECK(part.size() > 400);
    CHECK(part.size() < 1000);
}

TEST_CASE("who names the dots of what was removed here learns of the removal") {
    circle at;
    at.write("kept");
    at.write("gone");
    at.run_for(1s);
    state old = std::as_const(at.it).state();
    const auto all = ids_of(old, settings_of("it"));
    at.it.update([](state& s, crdt::replica_id self) { return s.remove(self, "gone"); });
    at.run_for(1s);
    const auto held = wire::encode_nested(crdt::context(old));
    at.say(0, detail::ask_message{all, held});
    at.run_for(100ms);
    CHECK(take_answers(at, 0, old) == 1);
    CHECK(old.elements() == at.it.state().elements());
    CHECK(old.size() == 1);
}

TEST_CASE("many questions are answered over several turns, each of them short") {
    circle at;
    state many;
    for (int each = 0; each < 3000; ++each) many.add(writer, std::to_string(each));
    at.it.merge_local(many);
    at.run_for(3s);
    const auto all = ids_of(many, settings_of("it"));
    const auto nothing = wire::encode_nested(state{});
    for (auto from = all.begin(); from != all.end(); from += 100) {
        const detail::ask_message ask{{from, from + 100}, nothing};
        at.it.receive(at.all[0].address(), at.all[0].seal_message(ask), at.now);
    }
    at.listen();
    state got;
    take_answers(at, 0, got);
    CHECK(got.size() <= 600);
    CHECK(at.it.next_deadline() <= at.now + 1ms);
    at.run_for(200ms);
    take_answers(at, 0, got);
    CHECK(got.size() == 3000);
}

} // namespace repairing_test
