// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <gossip/seal.hpp>

#include "../../cases.hpp"
#include "../support/scenario.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <cstring>
#include <string>
#include <vector>

namespace seal_test {

using namespace gossip_test;

namespace {

using bytes = std::vector<std::byte>;
using view = std::span<const std::byte>;
using status = gossip::seal_status;

// Enough to tell tampering, and no cipher at all: a host brings a real one.
class toy_cipher {
public:
    static constexpr std::size_t tag_bytes = 16;

    explicit toy_cipher(std::string_view key) : hasher_(secret_of(key)) {}

    void seal(view nonce, view associated, view text, bytes& out) const {
        const bytes hidden = masked(nonce, text);
        const bytes tag = tag_of(nonce, associated, hidden);
        out.insert(out.end(), hidden.begin(), hidden.end());
        out.insert(out.end(), tag.begin(), tag.end());
    }
    bool open(view nonce, view associated, view text, bytes& out) const {
        if (text.size() < tag_bytes) return false;
        const view hidden = text.first(text.size() - tag_bytes), tag = text.last(tag_bytes);
        const bytes right = tag_of(nonce, associated, hidden);
        if (!std::equal(tag.begin(), tag.end(), right.begin())) return false;
        const bytes shown = masked(nonce, hidden);
        out.insert(out.end(), shown.begin(), shown.end());
        return true;
    }

private:
    bytes masked(view nonce, view text) const {
        bytes made(text.begin(), text.end());
        for (std::size_t i = 0; i < made.size(); ++i) made[i] ^= nonce[i % nonce.size()];
        return made;
    }
    bytes tag_of(view nonce, view associated, view text) const {
        wire::writer all;
        all.raw(nonce);
        wire::put(all, bytes(associated.begin(), associated.end()));
        all.raw(text);
        wire::writer w;
        wire::put(w, hasher_(all.bytes()));
        return w.take();
    }

    wire::keyed_hasher hasher_;
};

using channel = gossip::sealed_channel<toy_cipher>;

bytes text(std::string_view of) { return secret_of(of); }

// `random` stands for the bytes of a start.
constexpr std::uint64_t began = 1'700'000'000'000; // milliseconds
gossip::identity start_of(std::string_view name, std::uint64_t random, std::uint64_t at = began) {
    gossip::identity who;
    who.name = name;
    who.cluster = "test";
    std::memcpy(who.entropy.data(), &random, sizeof random);
    who.started_ms = at;
    return who;
}
channel started(const gossip::identity& who, std::size_t max_senders = 1024) {
    channel made(who, max_senders);
    made.add_key(1, toy_cipher("the key"));
    return made;
}
// A channel whose first second is over, so that it opens what others seal.
channel without_key(const gossip::identity& who, std::size_t max_senders = 1024,
                    std::uint64_t max_seals = 1U << 30U) {
    channel made(who, max_senders, max_seals);
    made.observe_wall(began + 1000);
    return made;
}
channel channel_of(std::string_view name, std::string_view cluster = "test") {
    gossip::identity who = start_of(name, 1);
    who.cluster = cluster;
    channel made = without_key(who);
    made.add_key(1, toy_cipher("the key"));
    return made;
}

// A datagram of version 1, as docs/internals/gossip-format.md has it.
bytes untimed(std::string_view name, std::uint64_t epoch, std::uint32_t sequence) {
    const auto hash = [](std::string_view of) {
        return wire::content_hash64(std::as_bytes(std::span(of)));
    };
    wire::writer head, nonce, associated;
    for (const char each : {'J', 'S', '\x01'}) head.u8(static_cast<std::uint8_t>(each));
    head.fixed32(1);
    head.fixed64(hash(name));
    head.fixed64(epoch);
    head.fixed64(sequence);
    nonce.fixed64(wire::mix(hash(name), epoch));
    nonce.fixed32(sequence);
    associated.fixed64(hash("test"));
    associated.raw(head.bytes());
    bytes made = head.take();
    toy_cipher("the key").seal(nonce.bytes(), associated.bytes(), text("x"), made);
    return made;
}

// Seals nothing, and keeps the nonces.
struct nonce_recorder {
    static constexpr std::size_t tag_bytes = 0;
    std::vector<bytes>* used;

    void seal(view nonce, view, view, bytes&) const {
        used->emplace_back(nonce.begin(), nonce.end());
    }
    static bool open(view, view, view, bytes&) { return false; }
};

} // namespace

TEST_CASE("what is sealed is opened once, and is what it was") {
    channel from = channel_of("a"), to = channel_of("b");
    bytes opened;
    for (const std::string each : {"", "x", "a longer datagram"}) {
        const bytes sealed = from.seal(text(each));
        CHECK(sealed.size() == each.size() + channel::overhead);
        CHECK(to.open(sealed, opened) == status::ok);
        CHECK(opened == text(each));
        CHECK(to.open(sealed, opened) == status::replayed);
        CHECK(opened.empty());
    }
    CHECK(to.statistics().count(status::ok) == 3);
    CHECK(to.statistics().count(status::replayed) == 3);
}

TEST_CASE("no datagram that is plain, altered, cut or of another cluster or key is opened") {
    channel from = channel_of("a"), to = channel_of("b");
    const bytes sealed = from.seal(text("a datagram"));
    bytes opened;
    CHECK(to.open(text("a datagram"), opened) == status::not_sealed);
    for (std::size_t length = 0; length < sealed.size(); ++length)
        CHECK(to.open(view(sealed).first(length), opened) != status::ok);
    for (std::size_t bit = 0; bit < sealed.size() * 8; ++bit) {
        bytes wrong = sealed;
        wrong[bit / 8] ^= static_cast<std::byte>(1U << (bit % 8));
        CHECK(to.open(wrong, opened) != status::ok);
    }
    channel foreign = channel_of("a", "another");
    CHECK(to.open(foreign.seal(text("x")), opened) == status::auth_failed);
    channel stranger = without_key(start_of("a", 1));
    stranger.add_key(1, toy_cipher("another key"));
    CHECK(to.open(stranger.seal(text("x")), opened) == status::auth_failed);
    channel newer = without_key(start_of("a", 1));
    newer.add_key(7, toy_cipher("the key"));
    CHECK(to.open(newer.seal(text("x")), opened) == status::unknown_key);
    CHECK(to.statistics().count(status::ok) == 0);
    CHECK(to.open(sealed, opened) == status::ok);
}

TEST_CASE("of a million altered datagrams none is opened") {
    channel from = channel_of("a"), to = channel_of("b");
    gossip::random random(32);
    bytes opened;
    const std::uint64_t cases = joinery_test::share_of(1'000'000U);
    bytes sealed;
    for (std::uint64_t each = 0; each < cases; ++each) {
        if (each % 100 == 0) sealed = from.seal(text("a datagram of some bytes"));
        bytes wrong = sealed;
        for (auto n = 1 + random.below(3); n > 0; --n)
            wrong[random.below(wrong.size())] ^= static_cast<std::byte>(1 + random.below(255));
        if (wrong != sealed && to.open(wrong, opened) == status::ok) FAIL("opened");
    }
    CHECK(to.statistics().count(status::ok) == 0);
}

TEST_CASE("datagrams out of order are opened within the window, and each of them once") {
    channel from = channel_of("a"), to = channel_of("b");
    std::vector<bytes> sent;
    for (int i = 0; i < 3000; ++i) sent.push_back(from.seal(text(std::to_string(i))));
    gossip::random random(33);
    bytes opened;
    for (std::size_t part = 0; part < 1500; part += 500) {
        std::vector<std::size_t> order(500);
        for (std::size_t i = 0; i < order.size(); ++i) order[i] = part + i;
        for (std::size_t i = order.size(); i > 1; --i)
            std::swap(order[i - 1], order[random.below(i)]);
        for (const auto i : order) CHECK(to.open(sent[i], opened) == status::ok);
    }
    for (std::size_t i = 0; i < 1500; ++i) CHECK(to.open(sent[i], opened) == status::replayed);
    CHECK(to.open(sent[2999], opened) == status::ok);
    CHECK(to.open(sent[2999 - channel::window], opened) == status::replayed);
    CHECK(to.open(sent[3000 - channel::window], opened) == status::ok);
}

TEST_CASE("in version 1, a former epoch is refused, and a later one begins anew") {
    channel to = channel_of("b");
    bytes opened;
    CHECK(to.open(untimed("a", 1, 1), opened) == status::ok);
    CHECK(opened == text("x"));
    CHECK(to.open(untimed("a", 1, 1), opened) == status::replayed);
    CHECK(to.open(untimed("a", 2, 1), opened) == status::ok);
    CHECK(to.open(untimed("a", 1, 1), opened) == status::stale_epoch);
    CHECK(to.open(untimed("a", 1, 2), opened) == status::stale_epoch);
}

TEST_CASE("a ring of two keys is rotated without loss") {
    channel from = channel_of("a"), to = channel_of("b");
    bytes opened;
    const bytes under_old = from.seal(text("old"));
    to.add_key(2, toy_cipher("the next key"));
    from.add_key(2, toy_cipher("the next key"));
    CHECK_FALSE(from.use_key(3));
    CHECK(from.use_key(2));
    const bytes under_new = from.seal(text("new"));
    CHECK(to.open(under_new, opened) == status::ok);
    CHECK(to.open(under_old, opened) == status::ok);
    CHECK_FALSE(from.use_key(1));
    to.drop_key(1);
    CHECK(to.open(under_old, opened) == status::unknown_key);
    CHECK(to.open(from.seal(text("on")), opened) == status::ok);
}

TEST_CASE("a key that has sealed enough seals no more") {
    channel from = without_key(start_of("a", 1), 10, 3);
    from.add_key(1, toy_cipher("one"));
    for (int i = 0; i < 3; ++i) from.seal(text("x"));
    CHECK(from.seals_left() == 0);
    CHECK_THROWS_AS(from.seal(text("x")), gossip::rekey_required);
    from.add_key(2, toy_cipher("two"));
    CHECK(from.use_key(2));
    CHECK_NOTHROW(from.seal(text("x")));
}

TEST_CASE("only who has the key is remembered, and so many at most") {
    channel to = without_key(start_of("b", 1), 2);
    to.add_key(1, toy_cipher("the key"));
    bytes opened;
    for (int i = 0; i < 100; ++i) {
        channel stranger = without_key(start_of("stranger" + std::to_string(i), 1));
        stranger.add_key(1, toy_cipher("a guess"));
        CHECK(to.open(stranger.seal(text("x")), opened) == status::auth_failed);
    }
    channel a = channel_of("a"), b = channel_of("c"), c = channel_of("d");
    CHECK(to.open(a.seal(text("x")), opened) == status::ok);
    CHECK(to.open(b.seal(text("x")), opened) == status::ok);
    CHECK(to.open(c.seal(text("x")), opened) == status::too_many_senders);
    CHECK(to.open(a.seal(text("x")), opened) == status::ok);
}

TEST_CASE("names that come and go leave room for others") {
    channel to = started(start_of("b", 1));
    bytes opened;
    for (std::uint64_t each = 1; each <= 3000; ++each) {
        const std::uint64_t now = began + 1000 + 100 * each;
        to.observe_wall(now);
        channel pod = started(start_of("pod-" + std::to_string(each), each, now));
        REQUIRE(to.open(pod.seal(text("x")), opened) == status::ok);
    }
}

TEST_CASE("nobody is forgotten whose datagrams could be opened again") {
    channel to = started(start_of("to", 1), 2);
    channel a = started(start_of("a", 2)), b = started(start_of("b", 3)),
            c = started(start_of("c", 4));
    bytes opened;
    for (channel* each : {&to, &a, &b, &c}) each->observe_wall(began + 1000);
    const bytes sealed = a.seal(text("x"));
    CHECK(to.open(sealed, opened) == status::ok);
    CHECK(to.open(b.seal(text("x")), opened) == status::ok);
    for (std::uint64_t second = 1; second <= 61; ++second) {
        for (channel* each : {&to, &b, &c}) each->observe_wall(began + 1000 + 1000 * second);
        CHECK(to.open(c.seal(text("x")), opened) ==
              (second <= 60 ? status::too_many_senders : status::ok));
        CHECK(to.open(sealed, opened) == (second <= 60 ? status::replayed : status::wrong_time));
    }
}

TEST_CASE("no life of a name keeps another one out, and no clock does") {
    channel to = started(start_of("to", 1));
    to.observe_wall(began + 1000);
    bytes opened;
    std::vector<channel> lives;
    for (std::uint64_t random = 2; random < 12; ++random) {
        lives.push_back(started(start_of("a", random)));
        lives.back().observe_wall(began + 1000);
        for (channel& each : lives) CHECK(to.open(each.seal(text("x")), opened) == status::ok);
    }
    lives[0].observe_wall(began + 62'000);
    CHECK(to.open(lives[0].seal(text("x")), opened) == status::wrong_time);
    CHECK(to.open(lives[1].seal(text("x")), opened) == status::ok);
    lives[0].observe_wall(began + 1000); // its clock is mended
    CHECK(to.open(lives[0].seal(text("x")), opened) == status::ok);
}

TEST_CASE("what was opened before a restart is not opened after it") {
    channel from = started(start_of("a", 1)), to = started(start_of("b", 2));
    bytes opened;
    std::vector<bytes> recorded;
    for (std::uint64_t now = began + 1000; now < began + 30'000; now += 100) {
        from.observe_wall(now);
        to.observe_wall(now);
        recorded.push_back(from.seal(text("x")));
        CHECK(to.open(recorded.back(), opened) == status::ok);
    }
    to = started(start_of("b", 3, began + 30'000));
    for (const bytes& each : recorded) CHECK(to.open(each, opened) == status::wrong_time);
    to.observe_wall(began + 31'000);
    for (const bytes& each : recorded) CHECK(to.open(each, opened) == status::wrong_time);
    from.observe_wall(began + 31'000);
    CHECK(to.open(from.seal(text("x")), opened) == status::ok);
    // Its clock was an hour ahead when it started, and is set right.
    to = started(start_of("b", 4, began + 3'600'000));
    to.observe_wall(began + 31'000);
    from.observe_wall(began + 32'000);
    CHECK(to.open(from.seal(text("x")), opened) == status::ok);
}

TEST_CASE("who has sealed a datagram is told, and which of its lives") {
    channel a = started(start_of("a", 1)), again = started(start_of("a", 2)),
            to = started(start_of("b", 3));
    for (channel* each : {&a, &again, &to}) each->observe_wall(began + 1000);
    bytes opened;
    gossip::seal_sender from, other;
    CHECK(to.open(a.seal(text("x")), opened, from) == status::ok);
    CHECK(from.is("a"));
    CHECK_FALSE(from.is("b"));
    CHECK(to.open(again.seal(text("x")), opened, other) == status::ok);
    CHECK(other.is("a"));
    CHECK(other != from);
    CHECK(to.open(untimed("c", 77, 1), opened, from) == status::ok);
    CHECK(from.is("c"));
    CHECK(from.life == 77);
}

TEST_CASE("two starts of a name share no nonce, also if they are given no entropy") {
    std::vector<bytes> used;
    for (std::uint64_t start = 0; start < 20; ++start) {
        gossip::sealed_channel<nonce_recorder> each(start_of("a", start % 2 == 0 ? 0 : start));
        each.add_key(1, {&used});
        for (int i = 0; i < 50; ++i) each.seal({});
    }
    std::sort(used.begin(), used.end());
    CHECK(std::adjacent_find(used.begin(), used.end()) == used.end());
    CHECK(used.size() == 1000);
}

TEST_CASE("a sender's count begins anew after 2^32 datagrams, and nothing is lost or repeated") {
    channel to = started(start_of("b", 1));
    to.observe_wall(began + 1000);
    // As docs/internals/gossip-format.md has it.
    const auto sealed = [](std::uint32_t count) {
        const auto hash = [](std::string_view of) {
            return wire::content_hash64(std::as_bytes(std::span(of)));
        };
        wire::writer head, nonce, associated;
        for (const char each : {'J', 'S', '\x02'}) head.u8(static_cast<std::uint8_t>(each));
        head.fixed32(1);
        head.fixed64(hash("a"));
        head.fixed64(99);
        head.fixed32(count);
        head.fixed32(static_cast<std::uint32_t>(began / 1000 + 1));
        nonce.fixed64(wire::mix(hash("a"), 99));
        nonce.fixed32(count);
        associated.fixed64(hash("test"));
        associated.raw(head.bytes());
        bytes made = head.take();
        toy_cipher("the key").seal(nonce.bytes(), associated.bytes(), text("x"), made);
        return made;
    };
    bytes opened;
    for (const std::uint32_t each : {~5U, ~0U, 3U, 0U, ~3U, 1U}) {
        CHECK(to.open(sealed(each), opened) == status::ok);
        CHECK(to.open(sealed(each), opened) == status::replayed);
    }
}

TEST_CASE("engines come in sync through sealed datagrams, and a plain one changes nothing") {
    std::vector<engine> engines;
    std::vector<channel> channels;
    for (std::size_t node = 0; node < 2; ++node) {
        engines.emplace_back(config_of(node, 2), 5 + node);
        const std::string name = "node" + std::to_string(node);
        channels.push_back(started(start_of(name, 1 + node)));
        engines[node].update(&shared_state::tags, [&](auto& s, auto self) {
            return s.add(self, "of " + std::to_string(node));
        });
    }
    auto now = gossip::time_point{} + 1h;
    bytes opened;
    for (std::uint64_t step = 0; step < 100; ++step, now += 50ms)
        for (std::size_t node = 0; node < 2; ++node) {
            engines[node].tick(now);
            channels[node].observe_wall(began + 50 * step);
            for (const sent& each : take_outgoing(engines[node])) {
                CHECK(channels[1 - node].open(each.bytes, opened) == status::not_sealed);
                // In the second of their start, they take nothing.
                const auto found = channels[1 - node].open(channels[node].seal(each.bytes), opened);
                REQUIRE(found == (step < 20 ? status::wrong_time : status::ok));
                if (found == status::ok) engines[1 - node].receive(address_of(node), opened, now);
            }
        }
    CHECK(engines[0].root() == engines[1].root());
    CHECK(engines[0].state().tags.size() == 2);
}

} // namespace seal_test
