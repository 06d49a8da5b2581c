// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// The cases that every known reconciliation protocol has got wrong somewhere, by number.
#include "../cases.hpp"
#include "session.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace reconciler_test {

using namespace merkle_test;

namespace {

using keyed = merkle::keyed_index;
using sides = two_sides<keyed>;
using state = merkle::reconciler<keyed>::state;

// Everything that was found is what differs, on both sides.
template <class Index>
void check_found(const two_sides<Index>& of, const outcome<Index>& got) {
    CHECK(got.status == merkle::reconciler<Index>::state::done);
    CHECK(got.found_a == of.only_a());
    CHECK(got.found_b == of.only_b());
}

template <class Index>
void check_until_in_sync(two_sides<Index>& of, scenario how, int sessions = 12) {
    using states = typename merkle::reconciler<Index>::state;
    for (int each = 0; each < sessions && probe(of) != states::in_sync; ++each) {
        how.salt = wire::mix(how.salt);
        const auto got = reconcile(of, how, how.salt);
        of.merge(got.found_a, got.found_b);
    }
    CHECK(probe(of) == states::in_sync);
    CHECK(of.equal());
}

} // namespace

TEST_CASE("empty and empty: one probe, in sync") {
    sides both;
    merkle::reconciler<keyed> asking(1);
    const merkle::responder answering(2);
    const auto question = asking.probe(both.a);
    const auto answer = answering.receive(both.b, question, 1);
    CHECK(question.size() == 20);
    CHECK(answer.in_sync);
    CHECK(answer.frames.size() == 1);
    CHECK(answer.frames[0].size() == 4);
    CHECK(asking.receive(both.a, answer.frames[0]).status == state::in_sync);
    CHECK(both.a.memory() == 0);
    check_found(both, reconcile(both));
}

TEST_CASE("empty and full: at most 4.5 bytes a key, two round trips, both directions") {
    for (const std::uint64_t n : {1U, 100U, 10'000U, 100'000U}) {
        for (const bool full_asks : {false, true}) {
            INFO("n " << n << ", the full side asks: " << full_asks);
            sides both;
            both.fill(0, full_asks ? n : 0, full_asks ? 0 : n, 0);
            const auto got = reconcile(both);
            check_found(both, got);
            CHECK(static_cast<double>(got.bytes()) <= 4.5 * static_cast<double>(n) + 250);
            CHECK(got.messages <= 4);
        }
    }
}

TEST_CASE("full overlap: a probe of 20 bytes, one round trip") {
    sides both;
    both.fill(20'000, 0, 0, 0);
    CHECK(probe(both) == state::in_sync);
    both.a.set(1, version_of(1));
    CHECK(probe(both) == state::differing);
    both.a.erase(1);
    CHECK(probe(both) == state::in_sync);
}

TEST_CASE("all different, and one different of one") {
    sides disjoint;
    disjoint.fill(0, 5'000, 5'000, 0);
    const auto got = reconcile(disjoint);
    check_found(disjoint, got);
    CHECK(got.bytes() <= 5'000 * 9 / 2 + 200);
    for (const bool left : {true, false}) {
        sides one;
        one.fill(0, left ? 1 : 0, left ? 0 : 1, 0);
        const auto found = reconcile(one);
        check_found(one, found);
        CHECK(found.messages == 2);
        CHECK(found.bytes() <= 200);
    }
}

TEST_CASE("roots are those of the contents, whatever the order, and empty nodes vanish") {
    rng chance(5);
    entries all;
    for (std::uint64_t i = 0; i < 3'000; ++i) all.emplace_back(id_of(i), version_of(i));
    keyed built(hasher_of("secret"));
    built.assign(all);
    for (int order = 0; order < 5; ++order) {
        for (std::size_t i = all.size(); i > 1; --i) std::swap(all[i - 1], all[chance.below(i)]);
        keyed grown(hasher_of("secret"));
        for (const auto& [id, version] : all) {
            grown.set(id, version);
            grown.set(~id, version);
        }
        for (const auto& each : all) CHECK(grown.erase(~each.first));
        CHECK(grown.root() == built.root());
        CHECK(grown.records().total() == built.records().total());
        for (const auto& each : all) CHECK(grown.erase(each.first));
        CHECK(grown.records().total() == keyed::cell_type{});
        CHECK(grown.memory() < 300'000);
    }
}

TEST_CASE("a repeated insert is reported, does not cancel and does not count twice") {
    keyed once(hasher_of("secret")), twice(hasher_of("secret"));
    CHECK(once.set(7, version_of(7)));
    CHECK(twice.set(7, version_of(7)));
    CHECK_FALSE(twice.set(7, version_of(7)));
    CHECK(once.root() == twice.root());
    CHECK(twice.size() == 1);
    CHECK(twice.erase(7));
    CHECK_FALSE(twice.erase(7));
    CHECK(twice.root().zero());
}

TEST_CASE("equal values under different keys never cancel") {
    sides both;
    for (std::uint64_t key = 0; key < 64; ++key) both.a.set(key, version_of(1));
    CHECK(probe(both) == state::differing);
    for (std::uint64_t key = 0; key < 64; ++key) both.dirty.insert(key);
    check_found(both, reconcile(both));
    both.b.set(0, version_of(1));
    both.b.set(1, version_of(2));
    check_found(both, reconcile(both));
}

TEST_CASE("keys that are prefixes, empty, or cut elsewhere are different entries") {
    const std::string zeros("\0\0", 2);
    const std::vector<std::vector<std::string>> paths{
        {}, {""}, {"", ""}, {"ab", "c"}, {"a", "bc"}, {"abc"}, {"a"}, {zeros}, {zeros, zeros}};
    const auto hashed = [](const std::vector<std::string>& path) {
        std::uint64_t id = 0;
        for (const std::string& part : path)
            id = wire::mix(id, wire::content_hash64(std::as_bytes(std::span(part))));
        return id;
    };
    sides both;
    std::set<std::uint64_t> ids;
    for (const auto& path : paths) {
        ids.insert(hashed(path));
        both.a.set(hashed(path), version_of(1));
    }
    CHECK(ids.size() == paths.size());
    both.dirty = ids;
    check_found(both, reconcile(both));
}

TEST_CASE("another version of a key is one change, told once to each side") {
    for (const std::uint64_t changed : {1U, 3U, 40U, 700U}) {
        INFO("changed " << changed);
        sides both;
        both.fill(5'000, 0, 0, changed);
        const auto got = reconcile(both);
        check_found(both, got);
        CHECK(got.found_a_times == changed);
        CHECK(got.changed >= changed * 9 / 10); // the side that decodes sees both versions
    }
}

TEST_CASE("a tombstone is an entry, and dropping it on both sides leaves no difference") {
    sides both;
    both.fill(1'000, 0, 0, 0);
    const std::uint64_t victim = id_of(3);
    const wire::digest dead = version_of(1'000'000), updated = version_of(2'000'000);
    both.dirty.insert(victim);
    both.a.set(victim, dead);
    both.b.set(victim, updated);
    check_found(both, reconcile(both));
    both.a.set(victim, std::max(dead, updated));
    both.b.set(victim, std::max(dead, updated));
    CHECK(probe(both) == state::in_sync);
    both.a.erase(victim);
    both.b.erase(victim);
    CHECK(probe(both) == state::in_sync);
    CHECK(both.a.find(victim) == std::nullopt);
}

TEST_CASE("ids and versions that an attacker chose so that plain sums agree are found") {
    const auto check = [](const entries& left, const entries& right) {
        two_sides<merkle::index> both;
        both.fill(500, 0, 0, 0);
        for (const auto& [id, version] : left) both.a.set(id, version), both.dirty.insert(id);
        for (const auto& [id, version] : right) both.b.set(id, version), both.dirty.insert(id);
        CHECK(probe(both) == merkle::reconciler<merkle::index>::state::differing);
        check_found(both, reconcile(both));
    };
    const wire::digest v{0, 1};
    check({{1, v}, {4, v}}, {{2, v}, {3, v}});
    check({{5, {0, 1}}, {6, {0, 4}}}, {{5, {0, 2}}, {6, {0, 3}}});
    const std::uint64_t half = std::uint64_t{1} << 63U;
    check({{half, v}, {half + 8, v}}, {{0, v}, {8, v}});
    entries dependent, none;
    for (unsigned bit = 0; bit < 64; ++bit) {
        dependent.emplace_back(std::uint64_t{1} << bit, v);
        dependent.emplace_back((std::uint64_t{3} << bit) | 1U, v);
    }
    check(dependent, none);
}

TEST_CASE("the published pair that collides under many seeds does not under the secret") {
    // Two words that are complements, and both complemented: the product of a seeded step is the
    // same for many seeds. With a random secret of 192 bytes it is so once in 2^27.
    const std::uint64_t word = 0x9e3779b97f4a7c15U;
    const std::array<std::uint64_t, 4> first{word, ~word, 1, 2}, second{~word, word, 1, 2};
    std::size_t collisions = 0;
    const std::uint64_t seeds = joinery_test::share_of(1'000'000U);
    for (std::uint64_t seed = 0; seed < seeds; ++seed) {
        const wire::keyed_hasher hasher(std::as_bytes(std::span(&seed, 1)));
        const bool long_pair =
            hasher(std::as_bytes(std::span(first))) == hasher(std::as_bytes(std::span(second)));
        const bool entry_pair =
            merkle::leaf_digest(hasher, word, ~word) == merkle::leaf_digest(hasher, ~word, word);
        collisions += long_pair || entry_pair ? 1U : 0U;
    }
    CHECK(collisions == 0);
}

namespace {

// Versions of one position whose short ids agree: 2^18 of them are tried on average.
wire::digest colliding_version(const wire::keyed_hasher& hasher, std::uint64_t position,
                               std::uint32_t short_id) {
    for (std::uint64_t i = 1;; ++i) {
        const wire::digest version{0, i};
        const merkle::detail::record tried{position, merkle::kept_version(version)};
        if (merkle::detail::element(hasher, tried).short_id == short_id) return version;
    }
}

} // namespace

TEST_CASE("equal short ids, on one side or across, hand out no wrong element") {
    two_sides<merkle::index> both;
    both.fill(2'000, 0, 0, 0);
    const auto hasher = hasher_of("secret");
    const std::uint64_t id = id_of(1'000'000);
    const merkle::detail::element one(hasher, {id, merkle::kept_version(version_of(1))});
    const wire::digest same = colliding_version(hasher, id, one.short_id);
    const wire::digest near = colliding_version(hasher, id + 1, one.short_id);
    SUBCASE("two versions of an entry across sides hide each other in the sketch") {
        both.a.set(id, version_of(1));
        both.b.set(id, same);
        both.dirty = {id};
    }
    SUBCASE("two entries of one side cancel each other") {
        both.a.set(id, version_of(1));
        both.a.set(id + 1, near);
        both.dirty = {id, id + 1};
    }
    SUBCASE("an entry of one side looks like one that both hold") {
        both.a.set(id, version_of(1));
        both.b.set(id, version_of(1));
        both.b.set(id + 1, near);
        both.dirty = {id, id + 1};
    }
    SUBCASE("an entry of the asker looks like one that both hold") {
        both.a.set(id, version_of(1));
        both.b.set(id, version_of(1));
        both.a.set(id + 1, near);
        both.dirty = {id, id + 1};
    }
    const auto got = reconcile(both);
    check_found(both, got);
}

TEST_CASE("an overfull sketch is never accepted, nor are random bytes") {
    rng chance(14);
    const merkle::detail::field& field = merkle::detail::active_field();
    const std::size_t tries = joinery_test::share_of(20'000U);
    std::size_t accepted = 0;
    for (const std::size_t width : {std::size_t{1}, std::size_t{4}, std::size_t{8}}) {
        for (std::size_t i = 0; i < tries; ++i) {
            std::array<std::uint32_t, 8> sums{};
            std::uint32_t check = 0;
            const std::size_t held =
                i % 3 == 0 ? 0 : width + 1 + static_cast<std::size_t>(chance.below(9 * width));
            for (std::size_t j = 0; j < held; ++j) {
                const auto id = static_cast<std::uint32_t>(chance.next()) | 1U;
                field.add_powers(&id, 1, sums.data(), width);
                check += merkle::detail::check_of(id);
            }
            if (held == 0) {
                for (auto& each : sums) each = static_cast<std::uint32_t>(chance.next());
                check = static_cast<std::uint32_t>(chance.next());
            }
            merkle::detail::sketch_roots roots;
            if (!merkle::detail::sketch_decoder(field).decode(sums.data(), width, roots)) continue;
            for (std::size_t j = 0; j < roots.count; ++j)
                check -= merkle::detail::check_of(roots.values[j]);
            accepted += check == 0 && (held == 0 || roots.count == held) ? 1U : 0U;
        }
    }
    CHECK(accepted == 0);
}

TEST_CASE("a hostile descent ends, bounded in depth and work") {
    sides both;
    both.fill(3'000, 20, 20, 0);
    rng chance(15);
    for (int form = 0; form < 4; ++form) {
        INFO("form " << form);
        scenario how;
        std::vector<bytes> seen;
        how.answers = [&](bytes frame) {
            // The header stays, so that the session listens; the rest is another frame's, repeated,
            // damaged or random.
            const std::size_t header = 15;
            if (form == 0 && frame.size() > header)
                for (std::size_t i = header; i < frame.size(); ++i)
                    frame[i] = static_cast<std::byte>(chance.next());
            if (form == 1 && frame.size() > header + 8)
                frame[header + 8 + chance.below(frame.size() - header - 8)] ^= std::byte{0x11};
            if (form == 2 && !seen.empty() && frame.size() > header) {
                const bytes& old = seen[chance.below(seen.size())];
                if (old.size() > header) frame.insert(frame.end(), old.begin() + header, old.end());
            }
            if (form == 3) frame.resize(chance.below(frame.size() + 1));
            seen.push_back(frame);
            return frame;
        };
        const auto got = reconcile(both, how, 15);
        CHECK(got.status != state::in_sync);
        CHECK(got.status != state::running);
        CHECK(got.steps < 20'000);
    }
}

namespace {

bytes block_frame(std::uint64_t salt, std::uint64_t cookie, std::uint8_t kind, std::uint8_t level,
                  const std::vector<std::array<std::uint64_t, 2>>& runs, const bytes& payload) {
    wire::writer w;
    merkle::detail::question_header{8, salt, cookie, 1, 1'000'000}.write(w);
    w.u8(kind);
    w.u8(level);
    w.varint(runs.size());
    for (const auto& [gap, length] : runs) {
        w.varint(gap);
        w.varint(length);
    }
    w.varint(payload.size());
    w.raw(payload);
    return w.take();
}

} // namespace

TEST_CASE("hand-made hostile questions are refused or answered within bounds") {
    sides both;
    both.fill(3'000, 0, 0, 0);
    merkle::options allowed;
    allowed.max_credit = 1'000'000 / (joinery_test::divisor() > 1 ? 20 : 1);
    const merkle::responder answering(99, allowed);
    const auto ask = [&](const bytes& frame) { return answering.receive(both.b, frame, 5); };
    const std::uint64_t cookie = [&] {
        merkle::reconciler<keyed> asking(1);
        asking.start(both.a);
        const auto answer = ask(*asking.poll(both.a));
        wire::reader r(answer.frames.at(0));
        r.u8();
        merkle::detail::answer_header header;
        header.read(r);
        return header.cookie;
    }();
    const std::uint64_t huge = std::uint64_t{1} << 63U;
    // Runs outside the level, that overlap by wrapping around, of length zero; levels beyond 64.
    CHECK_FALSE(ask(block_frame(1, cookie, 2, 4, {{{0, 17}}}, {})).accepted);
    CHECK_FALSE(ask(block_frame(1, cookie, 2, 4, {{{16, 1}}}, {})).accepted);
    CHECK_FALSE(ask(block_frame(1, cookie, 2, 64, {{{huge, huge}, {huge, 1}}}, {})).accepted);
    CHECK_FALSE(ask(block_frame(1, cookie, 2, 4, {{{0, 0}}}, {})).accepted);
    CHECK_FALSE(ask(block_frame(1, cookie, 2, 65, {{{0, 1}}}, {})).accepted);
    CHECK_FALSE(ask(block_frame(1, cookie, 0, 0, {{{0, 1}}}, {})).accepted);
    CHECK_FALSE(ask(block_frame(1, cookie, 11, 0, {{{0, 1}}}, {})).accepted);
    CHECK_FALSE(ask(block_frame(1, cookie, 5, 0, {{{0, 1}}}, bytes(3))).accepted);
    // 2^63 groups are asked for: the answer ends with the credit.
    for (const std::uint8_t kind : std::array<std::uint8_t, 3>{2, 3, 4}) {
        const auto frame = block_frame(1, cookie, kind, 64, {{{0, huge}}}, {});
        const auto got = ask(frame);
        std::size_t size = 0;
        for (const auto& each : got.frames) size += each.size();
        CHECK(size <= 8 * frame.size() + allowed.max_credit);
    }
    // A list that claims 2^31 entries.
    CHECK_FALSE(ask(block_frame(1, cookie, 7, 0, {{{0, 1}}},
                                {std::byte{0xff}, std::byte{0xff}, std::byte{0xff}, std::byte{0xff},
                                 std::byte{0xff}, std::byte{0xff}, std::byte{0xff}}))
                    .accepted);
}

TEST_CASE("answers are bounded by the question and the credit, to strangers by the question") {
    sides both;
    both.fill(20'000, 300, 300, 0);
    scenario how;
    how.asker.credit = 4096;
    how.answerer.max_credit = 4096;
    merkle::reconciler<keyed> asking(7, how.asker);
    const merkle::responder answering(8, how.answerer);
    asking.start(both.a);
    const auto open = *asking.poll(both.a);
    const auto total = [](const merkle::responder::answer& of) {
        std::size_t size = 0;
        for (const auto& each : of.frames) size += each.size();
        return size;
    };
    CHECK(total(answering.receive(both.b, open, 5)) <= 8 * open.size() + 4096);
    const auto strange = answering.receive(both.b, open, 5, merkle::responder::trust::stranger);
    CHECK(total(strange) <= open.size());
    CHECK(strange.found.empty());
    // Small frames of all kinds, a five-byte one among them.
    rng chance(16);
    for (std::size_t size = 0; size < 64; ++size) {
        for (int kind = 0; kind < 12; ++kind) {
            bytes frame(size);
            for (auto& each : frame) each = static_cast<std::byte>(chance.next());
            if (size > 0) frame[0] = static_cast<std::byte>(0xd0 + kind);
            const auto got =
                answering.receive(both.b, frame, 5, merkle::responder::trust::stranger);
            CHECK(total(got) <= size);
        }
    }
    // The stranger brings the cookie back and is served.
    how.trust = merkle::responder::trust::stranger;
    how.asker.credit = 96 * 1024;
    how.answerer.max_credit = 1 << 20;
    check_found(both, reconcile(both, how));
}

TEST_CASE("keys that share a long prefix: depth and memory stay bounded") {
    two_sides<merkle::index> both;
    both.fill(500, 0, 0, 0);
    const std::uint64_t base = 0x1234'5678'9abc'0000U;
    for (std::uint64_t i = 0; i < 3'000; ++i) {
        both.a.set(base + i, version_of(i));
        if (i % 10 != 0) both.b.set(base + i, version_of(i));
        if (i % 10 == 0) both.dirty.insert(base + i);
    }
    CHECK(both.a.memory() < 3'500 * 128);
    scenario how;
    check_found(both, reconcile(both, how));
}

TEST_CASE("ids that follow one another cost a session no more than any others") {
    const auto cost_of = [](std::uint64_t step) {
        two_sides<merkle::index> both;
        for (std::uint64_t i = 0; i < 10'000; ++i) {
            const std::uint64_t id = i * step;
            const bool differs = i % 1'000 == 7;
            if (differs) both.dirty.insert(id);
            if (!differs || i % 2'000 == 7) both.a.set(id, version_of(i));
            if (!differs || i % 2'000 != 7) both.b.set(id, version_of(i));
        }
        const auto got = reconcile(both);
        check_found(both, got);
        CHECK(both.dirty.size() == 10);
        CHECK(got.messages <= 6);
        return got.bytes();
    };
    const std::size_t spread = cost_of(0x9e37'79b9'7f4a'7c15U);
    for (const std::uint64_t step : {std::uint64_t{1}, std::uint64_t{1} << 32U})
        CHECK(cost_of(step) <= spread + spread / 2);
}

TEST_CASE("lost, repeated and reordered frames; the responder keeps nothing") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        INFO("seed " << seed);
        sides both;
        both.fill(4'000, 150, 150, 20, seed);
        scenario how;
        how.asker.frame_limit = how.answerer.frame_limit = 300;
        how.asker.max_rounds = 500;
        how.with = {200, 200, 300, 0};
        check_found(both, reconcile(both, how, seed));
    }
    sides both;
    both.fill(4'000, 100, 100, 0);
    merkle::reconciler<keyed> asking(1);
    const merkle::responder answering(2), same(2);
    asking.start(both.a);
    const auto first = *asking.poll(both.a);
    asking.retry(both.a);
    const auto again = asking.poll(both.a);
    REQUIRE(again.has_value());
    CHECK(*again == first);
    CHECK(answering.receive(both.b, first, 5).frames == same.receive(both.b, *again, 5).frames);
}

TEST_CASE("a responder that begins anew in the middle is noticed") {
    sides both;
    both.fill(10'000, 200, 200, 0);
    rng chance(19);
    merkle::reconciler<keyed> asking(1);
    asking.start(both.a);
    const merkle::responder before(2), after(3);
    std::vector<bytes> answers = before.receive(both.b, *asking.poll(both.a), 5).frames;
    for (const auto& each : answers) asking.receive(both.a, each);
    // It comes back with less than it had.
    for (std::uint64_t i = 0; i < 500; ++i) {
        both.b.erase(id_of(i));
        both.dirty.insert(id_of(i));
    }
    scenario how;
    const auto got = run(both, asking, after, how, chance);
    CHECK(got.status == state::done);
    CHECK(got.found_b == both.only_b());
    const auto mine = both.only_a();
    CHECK(std::includes(mine.begin(), mine.end(), got.found_a.begin(), got.found_a.end()));
    for (std::uint64_t i = 0; i < 500; ++i) CHECK(got.found_a.count(id_of(i)) == 1);
}

TEST_CASE("a responder that begins anew again and again ends the session") {
    sides both;
    both.fill(10'000, 500, 500, 0);
    merkle::reconciler<keyed> asking(1);
    asking.start(both.a);
    unsigned responders = 0;
    for (; asking.status() == state::running && responders < 100; ++responders) {
        std::vector<bytes> answers;
        while (const auto question = asking.poll(both.a))
            for (auto& each :
                 merkle::responder(50 + responders).receive(both.b, *question, 5).frames)
                answers.push_back(std::move(each));
        for (const auto& each : answers) asking.receive(both.a, each);
    }
    CHECK(asking.status() == state::exhausted);
    CHECK(responders > 3);
    CHECK(responders < 10);
}

TEST_CASE("changes between any two frames: all that differed throughout is found") {
    for (std::uint64_t seed = 1; seed <= 30; ++seed) {
        INFO("seed " << seed);
        sides both;
        both.fill(3'000, 100, 100, 10, seed);
        const auto mine = both.only_a(), theirs = both.only_b();
        rng chance(seed);
        std::set<std::uint64_t> touched;
        scenario how;
        how.asker.frame_limit = how.answerer.frame_limit = 400;
        how.asker.max_rounds = 200;
        int changes = 0;
        how.between = [&] {
            if (++changes > 400) return;
            const std::uint64_t id = id_of(chance.below(6'000), seed);
            touched.insert(id);
            both.dirty.insert(id);
            keyed& side = chance.chance(1, 2) ? both.a : both.b;
            if (chance.chance(1, 3))
                side.erase(id);
            else
                side.set(id, version_of(chance.next()));
        };
        const auto got = reconcile(both, how, seed);
        CHECK(got.status == state::done);
        for (const std::uint64_t id : mine)
            CHECK((touched.count(id) == 1 || got.found_a.count(id) == 1));
        for (const std::uint64_t id : theirs)
            CHECK((touched.count(id) == 1 || got.found_b.count(id) == 1));
        both.merge(got.found_a, got.found_b);
        how.between = [] {};
        check_until_in_sync(both, how, 4);
    }
}

TEST_CASE("truncated digests that collide: the roots tell, and the next salt finds it") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        INFO("seed " << seed);
        two_sides<merkle::basic_index<0, merkle::by_key>> both;
        both.fill(2'000, 15, 15, 0, seed);
        scenario how;
        how.asker.digest_bits = how.answerer.digest_bits = 1;
        how.salt = seed;
        check_until_in_sync(both, how, 60);
    }
}

TEST_CASE("three replicas in a ring, random pairs: equal roots when it is quiet") {
    rng chance(22);
    std::vector<keyed> all(3, keyed(hasher_of("secret")));
    const std::uint64_t steps = joinery_test::share_of(10'000U);
    const auto exchange = [&](std::size_t from, std::size_t to) {
        sides pair;
        std::swap(pair.a, all[from]);
        std::swap(pair.b, all[to]);
        const auto got = [&] {
            scenario how;
            how.salt = chance.next();
            return reconcile(pair, how, how.salt);
        }();
        CHECK(got.status == state::done);
        pair.merge(got.found_a, got.found_b);
        std::swap(pair.a, all[from]);
        std::swap(pair.b, all[to]);
    };
    for (std::uint64_t step = 0; step < steps; ++step) {
        const auto at = static_cast<std::size_t>(chance.below(3));
        if (chance.chance(9, 10)) {
            all[at].set(chance.below(2'000), version_of(chance.next()));
        } else {
            exchange(at, (at + 1) % 3);
        }
    }
    for (int turn = 0; turn < 2; ++turn)
        for (std::size_t at = 0; at < 3; ++at) exchange(at, (at + 1) % 3);
    CHECK(all[0].root() == all[1].root());
    CHECK(all[1].root() == all[2].root());
}

TEST_CASE("with and without carry-less multiplication: the same sums and decodings") {
    const auto* fast = merkle::detail::carryless_field();
    const auto& table = merkle::detail::table_field();
    const auto& other = fast != nullptr ? *fast : table;
    CHECK(table.multiply(0x80000000U, 2) == 0x8dU);
    CHECK(table.multiply(0x12345678U, 0x9abcdef0U) == other.multiply(0x12345678U, 0x9abcdef0U));
    rng chance(23);
    for (int i = 0; i < joinery_test::share_of(2'000) + 10; ++i) {
        const auto a = static_cast<std::uint32_t>(chance.next());
        const auto b = static_cast<std::uint32_t>(chance.next());
        REQUIRE(table.multiply(a, b) == other.multiply(a, b));
        if (a != 0) REQUIRE(table.multiply(a, other.invert(a)) == 1);
        const std::size_t width = std::array<std::size_t, 3>{1, 4, 8}[chance.below(3)];
        const auto held = static_cast<std::size_t>(chance.below(width + 3));
        std::array<std::uint32_t, 8> left{}, right{};
        std::set<std::uint32_t> ids;
        std::vector<std::uint32_t> batch;
        for (std::size_t j = 0; j < held; ++j) {
            const auto id = static_cast<std::uint32_t>(chance.next()) | 1U;
            ids.insert(id);
            table.add_powers(&id, 1, left.data(), width);
            batch.push_back(id);
        }
        other.add_powers(batch.data(), batch.size(), right.data(), width);
        REQUIRE(left == right);
        merkle::detail::sketch_roots by_table, by_other;
        const bool one = merkle::detail::sketch_decoder(table).decode(left.data(), width, by_table);
        const bool two = merkle::detail::sketch_decoder(other).decode(left.data(), width, by_other);
        REQUIRE(one == two);
        REQUIRE((!one || by_table.values == by_other.values));
        if (ids.size() <= width) {
            REQUIRE(one);
            REQUIRE(ids == std::set<std::uint32_t>(by_table.values.begin(),
                                                   by_table.values.begin() +
                                                       static_cast<int>(by_table.count)));
        }
    }
}

TEST_CASE("an estimate that is wrong by 10 either way: still right, at most twice the bytes") {
    // Too high costs no more than the credit of the first question allows.
    for (const double factor : {0.1, 10.0}) {
        INFO("factor " << factor);
        sides both;
        both.fill(50'000, 1'000, 1'000, 0);
        scenario how;
        how.asker.credit = 12 * 1024;
        const auto right = reconcile(both, how);
        check_found(both, right);
        how.answerer.estimate_factor = factor;
        const auto wrong = reconcile(both, how);
        check_found(both, wrong);
        CHECK(wrong.bytes() <= 2 * right.bytes());
    }
}

TEST_CASE("any frame limit from 256 bytes: the same result in the same round trips") {
    sides both;
    both.fill(30'000, 250, 250, 0);
    std::optional<std::size_t> messages;
    for (const std::size_t limit : {256U, 300U, 512U, 1200U, 9000U, 60'000U}) {
        INFO("limit " << limit);
        scenario how;
        how.asker.frame_limit = how.answerer.frame_limit = limit;
        const auto got = reconcile(both, how);
        check_found(both, got);
        CHECK(got.largest <= limit);
        if (!messages) messages = got.messages;
        CHECK(got.messages == *messages);
    }
}

TEST_CASE("differences of one side cost no more than those of both") {
    for (const std::uint64_t d : {300U, 1'000U, 3'000U}) {
        std::array<std::size_t, 3> bytes_of{};
        for (unsigned part = 0; part < 3; ++part) {
            sides both;
            both.fill(60'000, d * part / 2, d - d * part / 2, 0);
            const auto got = reconcile(both);
            check_found(both, got);
            bytes_of[part] = got.bytes();
        }
        CHECK(bytes_of[0] < bytes_of[1] * 3 / 2);
        CHECK(bytes_of[2] < bytes_of[1] * 3 / 2);
    }
}

TEST_CASE("sessions of every width, and of plain indexes, find the same") {
    const auto check = [](auto sides_of) {
        sides_of.fill(3'000, 60, 60, 30);
        check_found(sides_of, reconcile(sides_of));
    };
    check(two_sides<merkle::basic_index<0, merkle::by_key>>());
    check(two_sides<merkle::basic_index<1, merkle::by_key>>());
    check(two_sides<merkle::basic_index<4, merkle::by_key>>());
    check(two_sides<merkle::basic_index<8, merkle::by_key>>());
    check(two_sides<merkle::basic_index<8, merkle::by_id>>());
}

TEST_CASE("a session goes on with another peer where it was left") {
    sides both;
    both.fill(20'000, 300, 300, 0);
    scenario how;
    how.asker.frame_limit = how.answerer.frame_limit = 600;
    merkle::reconciler<keyed> asking(1, how.asker);
    const merkle::responder first(2, how.answerer), second(3, how.answerer);
    asking.start(both.a);
    std::set<std::uint64_t> found_a;
    const auto answers = first.receive(both.b, *asking.poll(both.a), 5).frames;
    REQUIRE(answers.size() > 3);
    for (std::size_t i = 0; i < answers.size() / 2; ++i)
        for (const auto& each : asking.receive(both.a, answers[i]).found) found_a.insert(each.id);
    CHECK(!found_a.empty());
    asking.resume(both.a, 4);
    rng chance(1);
    auto got = run(both, asking, second, how, chance);
    CHECK(got.status == state::done);
    got.found_a.insert(found_a.begin(), found_a.end());
    CHECK(got.found_a == both.only_a());
}

TEST_CASE("peers of another secret start no session") {
    sides both;
    both.fill(100, 1, 0, 0);
    keyed other(hasher_of("other"));
    const merkle::responder answering(1);
    merkle::reconciler<keyed> asking(2);
    auto got = answering.receive(other, asking.probe(both.a), 1);
    CHECK(asking.receive(both.a, got.frames.at(0)).status == state::refused);
    merkle::reconciler<keyed> opening(3);
    opening.start(both.a);
    got = answering.receive(other, *opening.poll(both.a), 1);
    CHECK(got.found.empty());
    CHECK(opening.receive(both.a, got.frames.at(0)).status == state::refused);
}

} // namespace reconciler_test
