// SPDX-License-Identifier: Apache-2.0
// The two ends of a state transfer, each beside a member that says what a test wants.
// Has generated cases.
#include "../support/circle.hpp"
#include "../support/seeds.hpp"

#include <gossip/detail/transfer/reassembly.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace state_transfer_test {

using namespace circle_test;
using detail::record_kind;
using detail::state_chunk;
using detail::state_request;

namespace {

constexpr std::size_t other = 2;

// An engine beside two members, and another that claims a large state.
struct beside_claim : circle {
    explicit beside_claim(std::uint8_t thousands = 100) {
        all.emplace_back(settings_of("large"), wire::schema_hash<state>).claim_state(thousands);
        REQUIRE(all.back().meet(it, "it:1", now));
        listen();
        requests();
    }
    std::size_t requests() {
        return heard<state_request>(other, [&](const auto& each) { nonce = each.nonce; });
    }
    void send(record_kind what, const state& delta) {
        auto bytes = wire::encode_nested(delta);
        bytes.insert(bytes.begin(), static_cast<std::byte>(what));
        say(other, state_chunk{nonce, chunks, chunks, 0, 1, bytes});
        ++chunks;
    }
    // Whether it asks a member for an entry of which that one tells.
    bool repairs(std::size_t with) {
        say(with, detail::differences_message{0, 1, {{++told, 7}}});
        listen();
        return heard<detail::ask_message>(with, [](const auto&) {}) != 0;
    }

    std::uint32_t nonce = 0;
    std::uint64_t chunks = 0, told = 0;
};

} // namespace

TEST_CASE("a piece's cancellations wait until what replaced them is here") {
    beside_claim at;
    state source;
    at.it.merge_local(source.add(writer, "key"));
    const state cancelled = crdt::context(source);
    source.add({1}, "key"); // behind the cursor
    const state replacement = state().add({1}, "key");
    at.send(record_kind::cancelled, cancelled);
    at.send(record_kind::end, crdt::context(replacement));
    at.run_for(1s);
    CHECK(at.it.state().contains("key"));
    CHECK(at.it.statistics().state_transfers == 0);
    SUBCASE("it comes") {
        const auto bytes = wire::encode_nested(replacement);
        at.say(0, detail::items_message{{{{{1}, 1}, bytes}}});
        at.run_for(2s);
        CHECK(at.it.state() == source);
        CHECK(at.it.statistics().state_transfers == 1);
    }
    SUBCASE("it never comes") {
        at.run_for(11s);
        CHECK(at.it.state().contains("key"));
        CHECK(at.it.statistics().state_transfers_given_up == 1);
    }
}

TEST_CASE("a source that adds few entries keeps repair with others away for seconds only") {
    beside_claim at;
    at.all.emplace_back(settings_of("honest"), wire::schema_hash<state>).claim_state(2);
    REQUIRE(at.all.back().meet(at.it, "it:1", at.now));
    CHECK(at.repairs(0)); // it claims no more than is here
    state source;
    int steps = 0;
    for (; !at.repairs(3); ++steps, at.run_for(500ms)) {
        REQUIRE(steps < 20);
        at.send(record_kind::live, source.add(writer, std::string(9000, 'x')));
    }
    CHECK(steps >= 10);
}

TEST_CASE("a silent source is given up, and not asked again") {
    beside_claim at;
    at.run_for(2300ms);
    CHECK(at.it.statistics().state_transfers_given_up == 1);
    CHECK(at.requests() > 0);
    at.run_for(20s);
    CHECK(at.requests() == 0);
}

TEST_CASE("a member that takes no answers keeps no other from being answered") {
    beside_claim at(0);
    at.write("held");
    const auto held = ids_of(std::as_const(at.it).state(), settings_of("it"));
    const auto nothing = wire::encode_nested(state{});
    for (int each = 0; each < 3000; ++each) at.say(other, state_request{1, 0, 0, 5, 0, {}});
    at.listen(); // the refusals fill its window and its lane
    for (const std::size_t ids : {8000U, 512U, 32U, 1U})
        for (int each = 0; each < (ids == 8000 ? 131 : 32); ++each)
            at.say(other, detail::ask_message{std::vector<crdt::entry_id>(ids, 1), nothing});
    at.run_for(300ms);
    at.say(0, detail::ask_message{held, nothing});
    at.run_for(20ms);
    CHECK(at.heard<detail::answer_message>(0, [](const auto&) {}) == 1);
}

TEST_CASE("a member gets a transfer every few seconds at most, and one window of it unanswered") {
    beside_claim at(0);
    at.all[other].reports_flow = false;
    state many;
    for (int each = 0; each < 3000; ++each)
        many.add(writer, std::string(100, 'x') + std::to_string(each));
    at.it.merge_local(many);
    std::set<std::uint32_t> served;
    std::size_t bytes = 0;
    for (std::uint32_t nonce = 1; nonce <= 100; ++nonce) {
        at.say(other, state_request{nonce, 0, 1U << 20U, 0, 0, {}});
        at.run_for(10ms);
        at.heard<state_chunk>(other, [&](const auto& each) {
            bytes += each.bytes.size();
            if (each.count != 0) served.insert(each.nonce);
        });
    }
    CHECK(bytes < 50'000);
    CHECK(served == std::set<std::uint32_t>{1});
}

TEST_CASE("chunks and requests with any numbers do no harm") {
    for (const std::uint64_t seed : seeds(200)) {
        INFO("JOINERY_SEED=" << seed);
        gossip::random chance(seed);
        beside_claim at;
        for (int each = 0; each < 30; ++each)
            at.write(std::string(300, 'x') + std::to_string(each));
        const auto number = [&] {
            return chance.chance(1, 8) ? ~chance.below(3) >> chance.below(64) : chance.below(4);
        };
        state source;
        for (int step = 0; step < 50; ++step) {
            auto bytes = wire::encode_nested(source.add(writer, std::to_string(step)));
            bytes.insert(bytes.begin(), static_cast<std::byte>(1 + chance.below(5)));
            if (chance.chance(1, 20)) bytes.resize(chance.below(bytes.size()));
            const bool is_whole = chance.chance(9, 10);
            at.say(other, state_chunk{at.nonce, number(), is_whole ? at.chunks++ : number(),
                                      is_whole ? 0 : number(), is_whole ? 1 : number(), bytes});
            at.say(other, state_request{1,
                                        1,
                                        step == 0 ? 2000 : number(),
                                        step == 0 ? 0 : number(),
                                        number(),
                                        {{number(), number()}, {number(), number()}}});
            at.run_for(10ms);
        }
        at.run_for(12s);
        const auto counts = at.it.statistics();
        CHECK(counts.state_transfers + counts.state_transfers_given_up == 1);
        CHECK(counts.out_of_memory == 0);
        CHECK(at.repairs(0));
    }
}

TEST_CASE("records are complete in any order, and incomplete ones take bounded memory") {
    using outcome = detail::reassembly::outcome;
    detail::reassembly at;
    const std::vector<std::byte> one{std::byte{1}}, two{std::byte{2}}, large(60'000);
    std::vector<std::byte> record;
    CHECK(at.take({0, 0, 4, 1, 2, two}, 100, record) == outcome::more);
    CHECK(at.take({0, 0, 4, 1, 2, two}, 100, record) == outcome::more);
    CHECK(at.take({0, 0, 3, 0, 2, one}, 100, record) == outcome::complete);
    CHECK(record == std::vector{one[0], two[0]});
    CHECK(at.take({0, 0, 0, 0, 1, one}, 100, record) == outcome::complete);
    CHECK(at.next() == 1);
    const auto missing = at.missing(10);
    REQUIRE(missing.size() == 2);
    CHECK(missing[0].offset == 0);
    CHECK(missing[0].length == 2);
    CHECK(missing[1].offset == 4);
    std::uint64_t number = 10;
    while (at.take({0, 0, number, 0, 2, large}, 100'000, record) == outcome::more) number += 2;
    CHECK(number / 2 * large.size() < 14'000'000);
}

TEST_CASE("the last updates of an engine that leaves do not wait for its send window") {
    circle at(settings_of("it"), 1);
    for (int each = 0; each < 60; ++each) at.write(std::string(1000, 'x') + std::to_string(each));
    at.it.leave();
    at.listen(); // and the program ends
    state all;
    at.heard<detail::items_message>(0, [&](const auto& message) {
        for (const detail::item& each : message.items) {
            wire::reader r(each.bytes);
            state delta;
            wire::get(r, delta);
            crdt::merge(all, delta);
        }
    });
    CHECK(all.size() == 60);
}

} // namespace state_transfer_test
