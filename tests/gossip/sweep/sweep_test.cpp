// SPDX-License-Identifier: Apache-2.0
// The two ends of a sweep, each beside a member that says what a test wants.
#include "../support/circle.hpp"

#include <containers/hex.hpp>
#include <crdt/g_set.hpp>
#include <gossip/detail/sweep/sweep_message.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

namespace sweep_test {

using namespace circle_test;
using numbers = std::set<std::uint64_t>;

namespace {

constexpr std::size_t partner = 2;

struct unreadable {
    int number = 0;

    auto operator<=>(const unreadable&) const = default;
    void save(auto& archive) const { archive(number); }
    void load(auto& /*archive*/) { throw std::runtime_error("unreadable"); }
};

// An engine beside two members, and a partner whose records fit into one chunk.
struct dialogue : circle {
    explicit dialogue(const gossip::config& settings = settings_of("it")) : circle(settings) {
        all.emplace_back(settings_of("partner"), wire::schema_hash<state>);
        REQUIRE(all.back().meet(it, "it:1", now));
    }
    template <class Record>
    void send(const Record& record) {
        say(partner,
            detail::sweep_chunk{{nonce, sent, sent, 0, 1, detail::encode_message(record)}});
        ++sent;
        run_for(10ms);
    }
    // The first record of that kind that the engine has sent.
    template <class Record>
    Record received() {
        collect();
        Record record;
        for (const auto& [number, bytes] : records)
            if (static_cast<detail::sweep_record>(bytes.front()) == Record::of) {
                REQUIRE(detail::decode_body(std::span(bytes).subspan(1), {}, record));
                return record;
            }
        FAIL("no record of kind " << static_cast<int>(Record::of));
        return record;
    }
    void collect() {
        heard<detail::sweep_chunk>(partner, [&](const auto& chunk) {
            if (chunk.count == 0)
                is_refused = true;
            else
                records.try_emplace(chunk.number, chunk.bytes.begin(), chunk.bytes.end());
        });
    }
    // Which of the writer's items the engine pulls from a member that advertises them.
    numbers pulls_of(std::uint64_t first, std::uint64_t last) {
        say(0, detail::advert_message{{{writer, first, last}}});
        listen();
        return asked(0);
    }

    std::uint32_t nonce = 2;
    std::uint64_t sent = 0;
    std::map<std::uint64_t, std::vector<std::byte>> records;
    bool is_refused = false;
};

// The partner serves. It has overwritten "key", whose old value reaches the engine after the cut.
struct as_client : dialogue {
    state source;
    state old_value = source.add(writer, "key");
    state replacement = state().add({1}, "key");

    as_client() {
        source.add({1}, "key");
        nonce = detail::server_nonce(nonce);
        say(partner, detail::digest_message{{detail::standing::leaving, 1, 1}, {}});
        run_for(250ms);
        received<detail::open_record>();
    }
    void run_until_fetch(std::uint64_t mark = 5) {
        send(detail::cancelled_record{wire::encode_nested(crdt::context(old_value))});
        send(detail::cut_record{0, {{writer, 1, mark}}, {{0, 1}}});
        it.merge_local(old_value);
        send(detail::description_record{{{{}, {{ids_of(source, settings_of("it")).at(0), 1}}}}});
        REQUIRE_FALSE(received<detail::fetch_record>().entries.empty());
    }
    void answer() {
        send(detail::entries_record{{wire::encode_nested(replacement)}});
        send(detail::fetched_record{1});
        run_for(2s);
    }
};

} // namespace

TEST_CASE("a cut's cancellations are merged after the pass, or not at all (rule B3)") {
    as_client scene;
    scene.run_until_fetch();
    CHECK(scene.it.state() == scene.old_value);
    SUBCASE("the entry comes") {
        scene.answer();
        CHECK(scene.it.state() == scene.source);
        CHECK(scene.received<detail::done_record>().is_complete == 1);
        CHECK(scene.it.statistics().sweeps == 1);
    }
    SUBCASE("it is too large") {
        scene.send(detail::fetched_record{0});
        scene.run_for(2s);
        CHECK(scene.it.state() == scene.old_value);
        CHECK(scene.received<detail::done_record>().is_complete == 0);
    }
    SUBCASE("the server falls silent") {
        scene.run_for(6s);
        CHECK(scene.it.state() == scene.old_value);
        CHECK(scene.it.statistics().sweeps_given_up == 1);
    }
}

TEST_CASE("a sweep also asks about the entries that only the client holds (rule B2)") {
    as_client scene;
    scene.write("own");
    scene.send(detail::cut_record{0, {}, {{0, 0}}});
    detail::description_record empty_range;
    empty_range.summaries.emplace_back();
    scene.send(empty_range);
    const auto fetch = scene.received<detail::fetch_record>();
    REQUIRE(fetch.entries.size() == 1);
    CHECK(std::ranges::equal(fetch.entries[0].held,
                             wire::encode_nested(crdt::context(scene.it.state()))));
}

TEST_CASE("only a finished sweep confirms items, and only those known to exist (rule B4)") {
    as_client scene;
    scene.give(1, {3});
    scene.run_until_fetch(1'000'000);
    SUBCASE("it runs") { CHECK(scene.pulls_of(1, 5) == numbers{1, 2, 4, 5}); }
    SUBCASE("it has failed") {
        scene.send(detail::fetched_record{0});
        CHECK(scene.pulls_of(1, 5) == numbers{1, 2, 4, 5});
    }
    SUBCASE("it has finished") {
        scene.answer();
        CHECK(scene.pulls_of(1, 5) == numbers{4, 5});
    }
}

TEST_CASE("a member that is far behind skips the history while its sweep runs (rule B5)") {
    dialogue scene;
    scene.say(partner, detail::advert_message{{{writer, 1, 400}}});
    scene.run_for(500ms);
    scene.say(partner, detail::items_message{{{{writer, 1}, wire::encode_nested(state())}}});
    scene.run_for(800ms);
    scene.received<detail::open_record>();
    CHECK(scene.heard<detail::sweep_skip>(partner, [](const auto&) {}) == 1);
    CHECK(scene.pulls_of(1, 402) == numbers{401, 402});
    scene.say(partner, detail::sweep_chunk{{detail::server_nonce(scene.nonce)}});
    CHECK(scene.pulls_of(1, 402).size() == 399);
}

TEST_CASE("a cut has the cancellations that the client lacks, and no mark over a hole (rule B1)") {
    dialogue scene;
    state source;
    source.add({1}, "known");
    source.add({2}, "unknown");
    source.add({3}, "live");
    const state known = source.remove({1}, "known"), unknown = source.remove({2}, "unknown");
    scene.it.merge_local(source);
    scene.give(0, {1, 2, 4});
    scene.send(detail::context_record{wire::encode_nested(known)});
    scene.send(detail::open_record{1000});
    CHECK(std::ranges::equal(scene.received<detail::cancelled_record>().delta,
                             wire::encode_nested(unknown)));
    numbers marked;
    for (const auto& each : scene.received<detail::cut_record>().marks)
        for (auto number = each.lo; each.origin == writer && number <= each.hi; ++number)
            marked.insert(number);
    CHECK(marked == numbers{1, 2, 4});
}

TEST_CASE("after a costly cut, the server answers before its client gives up") {
    gossip::config settings = settings_of("it");
    settings.interval = 20ms;
    dialogue scene(settings);
    for (int part = 0; part < 400; ++part) // they cost as much as 1.6 million entries
        scene.send(detail::context_record{wire::encode_nested(state())});
    scene.send(detail::open_record{1000});
    scene.received<detail::cut_record>();
    scene.send(detail::describe_record{{{}}});
    scene.run_for((detail::sweep_limits::silence - 5) * settings.interval);
    CHECK(scene.received<detail::description_record>().summaries.size() == 1);
}

TEST_CASE("a member hands over only to a complete sweep that was cut after it began to leave") {
    for (const bool is_cut_later : {false, true})
        for (const bool is_complete : {false, true}) {
            dialogue scene;
            if (is_cut_later) scene.it.leave(1min);
            scene.send(detail::open_record{1000});
            if (!is_cut_later) scene.it.leave(1min);
            scene.run_for(10ms);
            scene.send(detail::done_record{is_complete});
            const auto count = std::ranges::count(scene.events(), gossip::event_kind::handed_over,
                                                  &gossip::event::kind);
            CHECK(count == (is_cut_later && is_complete ? 1 : 0));
        }
}

TEST_CASE("a sweep that lacks a later own update is no hand-over") {
    dialogue scene;
    scene.it.leave(1min);
    scene.send(detail::open_record{1000});
    scene.write("later");
    scene.send(detail::done_record{1});
    for (const auto& each : scene.events()) CHECK(each.kind != gossip::event_kind::handed_over);
}

TEST_CASE("a server cannot keep a finished sweep open") {
    as_client scene;
    scene.run_until_fetch();
    scene.answer();
    for (int second = 0; second < 6; ++second, scene.run_for(1s)) {
        scene.say(partner,
                  detail::sweep_chunk{{scene.nonce, 0, 1U << 30U, 0, 1, detail::bytes_of("x")}});
        scene.say(partner, detail::digest_message{{detail::standing::leaving, 1, 1}, {}});
    }
    std::uint32_t latest = 0;
    scene.heard<detail::sweep_chunk>(partner, [&](const auto& chunk) { latest = chunk.nonce; });
    CHECK(latest > scene.nonce);
}

TEST_CASE("a sweep fails if the program throws while it reads an entry") {
    using fragile_engine = gossip::engine<crdt::g_set<unreadable>>;
    testing::network<fragile_engine> net(1);
    for (const std::string name : {"a", "b"}) {
        auto settings = settings_of(name);
        settings.seeds = {"a:1"};
        net.add(settings.address, fragile_engine(settings, net.size()));
    }
    net.run_for(2s);
    net.engine(0).update([](auto& all, auto self) { return all.add(self, unreadable{1}); });
    net.engine(0).leave(5s);
    net.run_for(4s);
    CHECK(net.engine(1).statistics().sweeps == 0);
    CHECK(net.engine(1).statistics().sweeps_given_up > 0);
}

TEST_CASE("a server refuses a client that breaks the protocol") {
    dialogue scene;
    SUBCASE("a question before the cut") { scene.send(detail::describe_record{}); }
    SUBCASE("chunks of a session that has timed out") {
        scene.say(partner, detail::sweep_ack{{scene.nonce, 0, 0, 1, 1, {}}});
    }
    SUBCASE("after the cut") {
        scene.send(detail::open_record{1000});
        scene.collect();
        REQUIRE_FALSE(scene.is_refused);
        SUBCASE("a second cut") { scene.send(detail::open_record{1000}); }
        SUBCASE("no such field") { scene.send(detail::describe_record{{{9, 0, 0}}}); }
        SUBCASE("no such range") { scene.send(detail::describe_record{{{0, 17, 0}}}); }
        SUBCASE("one entry twice") {
            scene.send(detail::fetch_record{0, {{5, 0, {}}, {5, 0, {}}}});
        }
    }
    scene.listen();
    scene.collect();
    CHECK(scene.is_refused);
}

TEST_CASE("a sweep has the bytes that docs/internals/gossip-format.md describes") {
    const auto check = [](const auto& message, std::string expected) {
        std::string found;
        for (const std::byte each : detail::encode_message(message))
            found += joinery::containers::to_hex(std::to_integer<std::uint64_t>(each), 2);
        std::erase(expected, ' ');
        CHECK(found == expected);
    };
    const auto delta = detail::bytes_of("A");
    check(detail::sweep_chunk{{2, 3, 4, 0, 1, delta}}, "21 02000000 03 04 00 01 0141");
    check(detail::sweep_ack{{3, 1, 0, 4, 5, {{0, 2}}}}, "22 03000000 01 00 04 05 01 00 02");
    check(detail::sweep_skip{}, "23");
    check(detail::context_record{delta}, "01 0141");
    check(detail::open_record{300}, "02 ac02");
    check(detail::describe_record{{{7, 16, 9}}}, "03 01 07000000 10 0900000000000000");
    check(detail::fetch_record{7, {{9, 5, delta}}}, "04 07000000 01 0900000000000000 05 0141");
    check(detail::done_record{1}, "05 01");
    check(detail::cancelled_record{delta}, "06 0141");
    check(detail::cut_record{8, {{{6}, 1, 3}}, {{7, 9}}},
          "07 08 01 0600000000000000 01 02 01 07000000 0900000000000000");
    check(detail::description_record{{{{}, {{9, 5}}}}},
          "08 01 00 01 0900000000000000 0500000000000000");
    check(detail::entries_record{{delta}}, "09 0141");
    check(detail::fetched_record{0}, "0a 00");
}

} // namespace sweep_test
