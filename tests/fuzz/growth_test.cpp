// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <crdt/g_set.hpp>
#include <gossip/detail/datagram/greeting.hpp>
#include <gossip/detail/datagram/message.hpp>
#include <gossip/detail/membership/member_message.hpp>
#include <gossip/engine.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "../cases.hpp"
#include "../gossip/support/puppet.hpp"
#include "memory.hpp"

namespace growth_test {

// However much comes, what an engine keeps of it has an end.

namespace {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
namespace wire = joinery::wire;
namespace detail = joinery::gossip::detail;
using namespace std::chrono_literals;
using gossip_test::puppet;

using engine = gossip::engine<crdt::g_set<std::uint32_t>>;

constexpr auto start = gossip::time_point{} + 1h;
std::uint64_t slower() { return joinery_test::divisor() > 1 ? 5 : 1; }

gossip::config config_of(const std::string& name) {
    gossip::config made{.incarnation = 1};
    made.name = name;
    made.address = name + ":1";
    made.max_peers = 16;
    made.max_events = 16;
    return made;
}

engine victim(bool confirms = false) {
    gossip::config settings = config_of("a");
    settings.confirm_joins = confirms;
    engine at(settings, 1);
    at.tick(start);
    return at;
}

// An engine asks when it ticks; whoever greets it again has the answer.
bool meet(puppet& member, engine& at, gossip::time_point now) {
    member.meet(at, "a:1", now);
    at.tick(now);
    return member.meet(at, "a:1", now);
}

// f(engine, round, now) lets something come; what the engine holds after all rounds is little more
// than after the first half of them.
template <class F>
void check_growth(engine at, std::uint64_t rounds, gossip::duration step, F f) {
    std::vector<std::byte> buffer(65536);
    std::size_t held = 0;
    auto now = start;
    for (std::uint64_t round = 0; round < rounds; ++round) {
        f(at, round, now += step);
        at.tick(now);
        while (at.poll_outgoing(buffer)) {}
        while (const auto happened = at.poll_event())
            if (happened->kind == gossip::event_kind::join_requested)
                at.admit(happened->name, round % 2 == 0);
        if (round == rounds / 2) held = memory::used();
    }
    const std::size_t after = memory::used();
    MESSAGE(held << " bytes, then " << after);
    CHECK(after < held + 64 * 1024);
}

// The same with one member that stays and says something in each round.
template <class F>
void check_talk(std::uint64_t rounds, gossip::duration step, F f) {
    engine at = victim();
    puppet member(config_of("b"));
    REQUIRE(meet(member, at, start));
    REQUIRE(at.live_count() == 1);
    check_growth(at, rounds, step, [&](engine& to, std::uint64_t round, gossip::time_point now) {
        if (step > 1ms) meet(member, to, now); // it is asked now and then
        member.heard.clear();
        to.receive({}, member.seal_message(f(round)), now);
    });
}

struct ping : detail::probe_message {
    static constexpr detail::kind of = detail::kind::ping;
};

} // namespace

TEST_CASE("members that come and take each other's place are forgotten") {
    for (const bool confirms : {false, true}) {
        std::uint64_t came = 0;
        check_growth(victim(confirms), 8000 / slower(), 1s,
                     [&](engine& at, std::uint64_t round, gossip::time_point now) {
                         puppet member(config_of("n" + std::to_string(round)));
                         came += meet(member, at, now) ? 1U : 0U;
                     });
        CHECK(came > (confirms ? 0 : 500 / slower())); // most of them wait for the application
    }
}

TEST_CASE("who only greets leaves nothing behind") {
    const auto key = wire::mac::derived({}, wire::content_hash64(detail::bytes_of("joinery")));
    check_growth(victim(), 50'000 / slower(), 100us,
                 [&](engine& at, std::uint64_t round, gossip::time_point now) {
                     const std::string address = "n" + std::to_string(round);
                     detail::greeting said;
                     said.what = round % 2 == 0 ? detail::kind::hello : detail::kind::welcome;
                     said.run = said.nonce = round;
                     said.address = address;
                     at.receive(address, said.sealed(key, 100), now);
                 });
}

TEST_CASE("a member that is called something else again and again takes no memory") {
    check_talk(4000 / slower(), 20ms, [name = std::string()](std::uint64_t round) mutable {
        name = "n" + std::to_string(round);
        ping said;
        said.flags = ping::says_words;
        said.words.emplace();
        said.words->version = static_cast<std::uint32_t>(round << 20U) + 1;
        said.words->name = name;
        return said;
    });
}

TEST_CASE("hints at members that are not there are few at a time") {
    std::vector<std::string> addresses(100);
    check_talk(3000 / slower(), 50ms, [&](std::uint64_t round) {
        detail::hints_message said;
        for (std::string& each : addresses) {
            each = "n" + std::to_string(round) + ":" + std::to_string(said.hints.size());
            said.hints.push_back({round + 1, {}, each});
        }
        return said;
    });
}

TEST_CASE("small blobs that are offered and never given are few") {
    check_talk(50'000 / slower(), 10us,
               [](std::uint64_t round) { return detail::offer_message{{round, 1}, 1}; });
}

TEST_CASE("a blob in very small pieces is not gathered for ever") {
    const wire::digest digest{1, 1};
    const std::byte one{1};
    engine at = victim();
    puppet member(config_of("b"));
    REQUIRE(meet(member, at, start));
    const detail::offer_message offer{digest, std::uint64_t{1} << 20U};
    at.receive({}, member.seal_message(offer), start);
    check_growth(at, 100'000 / slower(), 10us,
                 [&](engine& to, std::uint64_t round, gossip::time_point now) {
                     const detail::piece_message piece{digest, 2 * round, {&one, 1}};
                     to.receive({}, member.seal_message(piece), now);
                 });
}

TEST_CASE("greetings that nobody polls the answers of are few") {
    const auto key = wire::mac::derived({}, wire::content_hash64(detail::bytes_of("joinery")));
    engine at = victim();
    for (std::uint64_t n = 1; n <= 10'000; ++n) {
        const std::string address = "n" + std::to_string(n);
        detail::greeting said;
        said.run = said.nonce = n;
        said.address = address;
        at.receive(address, said.sealed(key, 100), start);
    }
    std::vector<std::byte> buffer(2000);
    std::size_t waiting = 0;
    while (at.poll_outgoing(buffer)) ++waiting;
    CHECK(waiting <= 4096);
}

} // namespace growth_test
