// SPDX-License-Identifier: Apache-2.0
// What one member does about others, in order and in time: docs/core/gossip.md, "Membership".
#include "../support/speakers.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace detector_test {

using namespace gossip_test;

namespace {

namespace detail = gossip::detail;
using state = detail::hint::state;

// What the others have been told of a member lately, and to how many of them this was said.
std::size_t told_of(company& at, const speaker& whom, state is) {
    std::size_t members = 0;
    for (speaker& by : at.all) {
        bool told = false;
        for (const auto& heard : by.heard) {
            if (heard.what != detail::kind::hints) continue;
            detail::hints_message message;
            detail::bytes_view rest;
            REQUIRE(detail::decode_front(heard.body, message, rest));
            for (const auto& each : message.hints)
                told |= each.run == whom.run() && each.address == whom.address() && each.is == is;
        }
        members += told ? 1U : 0U;
    }
    return members;
}

// A member whose parts can be reached.
struct open_member {
    open_member(gossip::membership_config settings, std::uint64_t seed)
        : parts(std::move(settings), seed) {}
    gossip::receipt receive(std::string_view from, std::span<const std::byte> bytes,
                            gossip::time_point now) {
        parts.advance(now);
        detail::members::incoming rest;
        return {parts.receive(from, bytes, rest)};
    }
    void tick(gossip::time_point now) {
        parts.advance(now);
        parts.tick();
    }
    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        return parts.self.links.poll(buffer, traffic, [](const auto&) {});
    }
    std::optional<gossip::event> poll_event() { return parts.self.events.poll(); }
    std::vector<gossip::peer> members() const { return parts.list(); }

    detail::members parts;
    gossip::statistics traffic;
};

} // namespace

TEST_CASE("each member is pinged once in a turn, one a period") {
    company at(5);
    std::vector<std::size_t> counts(5);
    for (int turn = 0; turn < 4; ++turn) {
        at.run_for(5s);
        for (std::size_t each = 0; each < 5; ++each) counts[each] += at.all[each].pings().size();
    }
    for (const std::size_t count : counts) {
        CHECK(count >= 3);
        CHECK(count <= 5);
    }
    CHECK(counts[0] + counts[1] + counts[2] + counts[3] + counts[4] == 20);
    CHECK(at.it.counts().suspicions == 0);
}

TEST_CASE("who does not answer is asked through others, suspected, and dead in the end") {
    company at(6);
    speaker& silent = at.all[0];
    silent.answers = false;
    while (silent.pings().empty()) at.run_for(10ms);
    const auto asked = at.now;
    CHECK(at.until(event_kind::member_suspect) == 620ms + 10ms); // 2.5 time-outs, as it is found
    CHECK(at.status(silent) == member_status::suspect);
    CHECK(at.it.live_count() == 6);
    std::size_t helpers = 0;
    for (std::size_t each = 1; each < 6; ++each)
        helpers += at.all[each].each<detail::carry_message>([&](const auto& message, auto when) {
            CHECK(message.run == silent.run());
            CHECK(message.address == silent.address());
            CHECK(when - asked == 250ms);
            CHECK(silent.take(message.datagram, at.now).empty()); // a ping that it understands
        });
    CHECK(helpers == 3);
    CHECK(at.it.counts().probes_failed == 1);
    CHECK(at.it.counts().indirect_probes == 3);
    CHECK(at.it.counts().nacks == 3);
    CHECK(at.it.health() == 0); // the helpers have heard it
    silent.heard.clear();
    // Nobody has found the same: suspicion 2 x log10 (at least 1) x spread 3 periods.
    CHECK(at.until(event_kind::member_down) == 6s);
    CHECK(at.status(silent) == member_status::dead);
    CHECK(at.it.live_count() == 5);
    CHECK(silent.pings().size() >= 4); // again and again
    CHECK(at.it.counts().suspicions == 1);
    CHECK(at.it.counts().deaths == 1);
    at.run_for(3s);
    CHECK(told_of(at, silent, state::silent) >= 3); // some at random, who pass it on
    CHECK(told_of(at, silent, state::dead) >= 3);
    CHECK(told_of(at, silent, state::there) == 0);
}

TEST_CASE("an application's large messages do not prolong the suspicion of a deaf member") {
    company at(6);
    speaker& deaf = at.all[0];
    deaf.answers = false;
    at.until(event_kind::member_suspect);
    std::vector<std::byte> message(1000);
    message[0] = static_cast<std::byte>(detail::kind::application);
    for (int tenth = 0; tenth < 70; ++tenth) {
        at.say(deaf, deaf.seal(message));
        at.run_for(100ms);
    }
    CHECK(at.status(deaf) == member_status::dead);
}

TEST_CASE("the more have found the same, the sooner a suspected member is dead") {
    const auto time_to_die = [](std::size_t silent, std::size_t dead) {
        company at(8);
        at.all[0].answers = false;
        at.until(event_kind::member_suspect);
        const auto hint = [&](std::size_t by, state is) {
            const detail::hints_message said{{at.all[0].hint_as(is)}};
            for (int again = 0; again < 3; ++again) // one voice, however often it is heard
                at.say(at.all[by], at.all[by].say(said));
        };
        for (std::size_t each = 0; each < silent; ++each) hint(1 + each, state::silent);
        for (std::size_t each = 0; each < dead; ++each) hint(5 + each, state::dead);
        return at.until(event_kind::member_down);
    };
    CHECK(time_to_die(0, 0) == 6s);
    const auto one = time_to_die(1, 0);
    CHECK(one > 3s);
    CHECK(one < 4s);
    CHECK(time_to_die(2, 0) == 2s);
    CHECK(time_to_die(3, 0) == 2s);
    CHECK(time_to_die(0, 1) == one);
    CHECK(time_to_die(0, 2) == 1s); // two have waited long enough already
}

TEST_CASE("who answers after all is alive, is told of no more, and gets more time the next time") {
    company at(6);
    speaker& slow = at.all[0];
    slow.answers = false;
    at.until(event_kind::member_suspect);
    at.run_for(1s);
    CHECK(told_of(at, slow, state::silent) > 0);
    slow.answers = true;
    CHECK(at.until(event_kind::member_alive) <= 700ms);
    CHECK(at.status(slow) == member_status::alive);
    CHECK(at.it.counts().denials == 1);
    for (speaker& each : at.all) each.heard.clear();
    at.run_for(3s);
    CHECK(told_of(at, slow, state::silent) == 0);
    slow.answers = false;
    slow.heard.clear();
    while (slow.pings().empty()) at.run_for(10ms);
    CHECK(at.until(event_kind::member_suspect) > 1200ms); // it fails twice first
    CHECK(at.until(event_kind::member_down) == 12s);
    slow.answers = true;
    // The dead are looked for, and all hear that one is back.
    CHECK(at.until(event_kind::member_up) <= 30s);
    at.run_for(2s);
    CHECK(told_of(at, slow, state::there) >= 3);
}

TEST_CASE("a member that is not heard itself has more patience with the others") {
    company at(5);
    for (speaker& each : at.all) each.answers = false;
    at.run_for(4s);
    const auto health = at.it.health();
    CHECK(health >= 2);
    CHECK(health <= 8);
    at.run_for(60s);
    CHECK(at.it.health() == 8);
    for (speaker& each : at.all) each.answers = true;
    at.run_for(60s);
    CHECK(at.it.health() == 0);
    CHECK(at.it.live_count() == 5);
}

TEST_CASE("what others say of a member is asked for there, and who is unknown is greeted once") {
    company at(4);
    speaker& doubted = at.all[0];
    at.run_for(1s);
    doubted.heard.clear();
    const auto said = at.now;
    at.say(at.all[1], at.all[1].say(detail::hints_message{{doubted.hint_as(state::silent)}}));
    CHECK(at.events().empty());
    at.run_for(260ms);
    const auto pings = doubted.pings();
    REQUIRE(!pings.empty());
    CHECK(pings.front() - said <= 250ms);
    CHECK(at.status(doubted) == member_status::alive);

    at.sent_to_others.clear();
    detail::hints_message many;
    std::vector<std::string> names;
    for (int each = 0; each < 100; ++each) names.push_back("new" + std::to_string(each) + ":1");
    for (std::uint64_t each = 0; each < 100; ++each)
        many.hints.push_back({each + 1, state::there, names[each]});
    many.hints.push_back(many.hints.front());
    many.hints.push_back({7, state::dead, "dead:1"});
    at.say(at.all[1], at.all[1].say(many));
    std::set<std::string> greeted;
    for (const auto& each : at.sent_to_others) CHECK(greeted.insert(each.to).second);
    CHECK(greeted.size() == 64); // in an interval
    CHECK(!greeted.contains("dead:1"));
    at.run_for(200ms);
    at.say(at.all[1], at.all[1].say(many));
    CHECK(at.sent_to_others.size() > 64);
}

TEST_CASE("two whose word a member is not there are enough for a suspicion at the first silence") {
    company at(6);
    speaker& silent = at.all[0];
    silent.answers = false;
    at.say(at.all[1], at.all[1].say(detail::hints_message{{silent.hint_as(state::silent)}}));
    silent.heard.clear();
    while (silent.pings().empty()) at.run_for(10ms);
    CHECK(at.until(event_kind::member_suspect) <= 260ms);
}

TEST_CASE("a helper hands a ping on and says so, between members only") {
    company at(3);
    const std::vector<std::byte> datagram(30, std::byte{5});
    const auto carry = [&](std::size_t from, const std::string& to, std::uint64_t run) {
        at.say(at.all[from], at.all[from].say(detail::carry_message{run, to, datagram}));
        std::size_t said = at.all[from].each<detail::carried_message>(
            [](const auto& message, auto) { CHECK(message.datagram.empty()); });
        return said;
    };
    CHECK(carry(0, at.all[1].address(), at.all[1].run()) == 1);
    CHECK(at.all[1].each<detail::carried_message>([&](const auto& message, auto) {
        CHECK(std::equal(message.datagram.begin(), message.datagram.end(), datagram.begin()));
    }) == 1);
    CHECK(carry(0, at.all[1].address(), at.all[1].run() + 1) == 0);
    CHECK(carry(0, "nobody:1", 7) == 0);
    CHECK(at.sent_to_others.empty());
}

TEST_CASE("goodbyes count at once, and who has left is neither asked nor looked for") {
    company at(4);
    speaker& gone = at.all[0];
    gone.has_left = true;
    ++gone.version;
    gone.heard.clear();
    at.say(gone, gone.speak());
    CHECK(count_of(at.events(), event_kind::member_left) == 1);
    CHECK(at.status(gone) == member_status::left);
    CHECK(at.it.live_count() == 3);
    at.say(gone, gone.speak());
    CHECK(at.events().empty());
    at.run_for(60s);
    CHECK(gone.pings().empty());
    CHECK(at.events().empty());
    CHECK(told_of(at, gone, state::dead) > 0);
}

TEST_CASE("words count once and in their order") {
    company at(2);
    speaker& one = at.all[0];
    const auto zone = [&] { return at.it.members().front().zone; };
    one.zone = "east";
    at.say(one, one.speak()); // not a new version
    CHECK(zone() == "");
    one.version = 5;
    at.say(one, one.speak());
    CHECK(zone() == "east");
    CHECK(count_of(at.events(), event_kind::member_changed) == 1);
    one.zone = "west";
    one.version = 4; // was late
    at.say(one, one.speak());
    CHECK(zone() == "east");
    one.version = 5 + 0x7fffffffU; // round the circle
    at.say(one, one.speak());
    one.version = 1;
    one.zone = "north";
    at.say(one, one.speak());
    CHECK(zone() == "north");
    at.events();
    ++one.version;
    at.say(one, one.speak());
    CHECK(at.events().empty()); // nothing has changed
    ++one.version;
    ++one.incarnation;
    at.say(one, one.speak());
    CHECK(count_of(at.events(), event_kind::member_reborn) == 1);
}

TEST_CASE("a member that is alone looks for its seeds ever more slowly, others share the work") {
    auto settings = company::settings_of("it");
    settings.seeds = {"s0:1", "s1:1", "s2:1", "s3:1", "it:1"};
    company alone(0, settings);
    alone.run_for(100s);
    std::vector<gossip::duration> pauses;
    std::set<std::string> met;
    for (std::size_t each = 4; each < alone.sent_to_others.size(); ++each) { // all four at a time
        pauses.push_back(alone.sent_to_others[each].when - alone.sent_to_others[each - 4].when);
        met.insert(alone.sent_to_others[each].to);
    }
    CHECK(met.size() == 4);
    REQUIRE(pauses.size() > 5);
    for (std::size_t each = 1; each < pauses.size(); ++each)
        CHECK(pauses[each] >= pauses[each - 1]);
    CHECK(pauses.front() <= 4s);
    CHECK(pauses.back() >= 8s);
    CHECK(pauses.back() <= 10s);

    company among(20, settings);
    among.run_for(1000s); // 100 times; each of 21 members asks for 4 seeds about 3 / 21 times
    CHECK(among.sent_to_others.size() > 30);
    CHECK(among.sent_to_others.size() < 90);
}

TEST_CASE("the dead are looked for until they are forgotten") {
    auto settings = company::settings_of("it");
    settings.forget_after = 100s;
    company at(2, settings);
    at.all[0].answers = at.all[1].answers = false;
    at.until(event_kind::member_down, 200s);
    at.run_for(60s);
    CHECK(at.it.members().size() == 2);
    at.run_for(130s);
    CHECK(at.it.members().empty());
}

TEST_CASE("many strangers are asked for, each once") {
    auto settings = company::settings_of("it");
    settings.confirm_joins = true;
    settings.max_members = 4;
    company at(1, settings);
    for (int each = 0; each < 8; ++each) at.join("s" + std::to_string(each));
    at.run_for(5s);
    const auto told = at.events();
    CHECK(count_of(told, event_kind::join_requested) >= 3);
    for (int each = 0; each < 8; ++each)
        CHECK(count_of(told, event_kind::join_requested, "s" + std::to_string(each)) <= 1);
}

TEST_CASE("the largest datagram that reaches a member is searched for, and told of") {
    using sizes = std::vector<std::size_t>;
    const auto search = [](std::size_t path, bool answers = true) {
        company_of<open_member> at(1);
        detail::members& its = at.it.parts;
        detail::member& other = *its.self.find(its.self.links.roster.live().front());
        at.path = path;
        at.sizes.clear();
        at.all[0].answers = answers;
        its.paths.begin(its.self, other);
        its.paths.begin(its.self, other); // one search at a time
        at.run_for(20s);
        std::erase_if(at.sizes, [](std::size_t size) { return size < 500; });
        const auto told = at.events();
        for (const auto& each : told)
            if (each.kind == event_kind::path_limit)
                CHECK(each.amount == (path < 500 ? 0 : other.limit));
        CHECK(its.paths.empty());
        return std::tuple(at.sizes, other.limit, count_of(told, event_kind::path_limit));
    };
    // The second round tries every size, and four more try those that got no answer.
    const auto rounds = [](const sizes& unanswered, int more = 4) {
        sizes all{1400, 1400, 1200, 1000, 500};
        for (int round = 0; round < more; ++round)
            all.insert(all.end(), unanswered.begin(), unanswered.end());
        return all;
    };
    CHECK(search(1400) == std::tuple(sizes{1400}, 1400U, 0U));
    CHECK(search(1399) == std::tuple(rounds({1400}), 1200U, 1U));
    CHECK(search(1100) == std::tuple(rounds({1400, 1200}), 1000U, 1U));
    CHECK(search(999) == std::tuple(rounds({1400, 1200, 1000}), 500U, 1U));
    // It takes longer to be sure that no size passes.
    CHECK(search(400) == std::tuple(rounds({1400, 1200, 1000, 500}, 14), 500U, 1U));
    // If it answers nothing at all, that says nothing of the path.
    CHECK(std::get<1>(search(1400, false)) == 1400U);
}

TEST_CASE("late answers of two members are an overload, which spaces out searches and then fades") {
    company_of<open_member> at(3);
    detail::members& its = at.it.parts;
    const auto other = [&](std::size_t place) -> detail::member& {
        return *its.self.find(its.self.links.roster.live()[place]);
    };
    const auto answer_late = [&](std::size_t place) {
        its.detector.ask(other(place), its.now());
        its.detector.answered(its.self, other(place), 2s);
    };
    answer_late(0);
    CHECK((its.detector.lag() == 0s));
    answer_late(1);
    CHECK((its.detector.lag() == 2s));
    at.run_for(10ms);
    its.paths.begin(its.self, other(0));
    at.run_for(1s);
    REQUIRE(its.paths.empty());
    its.paths.begin(its.self, other(1));
    CHECK(its.paths.empty());
    at.run_for(30s);
    CHECK((its.detector.lag() == 0s));
    its.paths.begin(its.self, other(1));
    CHECK(!its.paths.empty());
}

TEST_CASE("strangers wait for the application, and come in when it says so") {
    auto settings = company::settings_of("it");
    settings.confirm_joins = true;
    company at(0, settings);
    speaker& first = at.join("first"); // nobody is there who could be harmed
    CHECK(count_of(at.events(), event_kind::member_up) == 1);
    speaker& second = at.join("second");
    at.run_for(3s);
    auto told = at.events();
    CHECK(count_of(told, event_kind::join_requested, "second") == 1);
    CHECK(count_of(told, event_kind::member_up) == 0);
    CHECK(at.it.live_count() == 1);
    second.heard.clear();
    at.it.admit("second", true);
    CHECK(count_of(at.events(), event_kind::member_up, "second") == 1);
    CHECK(at.it.live_count() == 2);
    at.run_for(10ms);
    bool waits = true; // it hears that it may come
    for (const auto& each : second.heard)
        if (each.what == detail::kind::ping || each.what == detail::kind::ack)
            if (const auto said = speaker::probe_in(each); said.words) waits = said.words->waits;
    CHECK(!waits);
    at.it.admit("third", false);
    at.join("third");
    at.run_for(3s);
    CHECK(at.events().empty());
    CHECK(at.it.live_count() == 2);
    CHECK(at.status(first) == member_status::alive);
}

} // namespace detector_test
