// SPDX-License-Identifier: Apache-2.0
// Texts in maps are handled by blocks of dots and by runs. The model handles each letter by itself.
// Has generated cases.
#include "../support/seeded_cases.hpp"

#include <crdt/or_map.hpp>
#include <crdt/text.hpp>
#include <wire/codec.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace sequence_map_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using namespace seeded_cases;

namespace {

using texts = crdt::or_map<std::string, crdt::text>;
const crdt::replica_id ada{1}, bert{2};

texts write(texts& all, crdt::replica_id self, const std::string& key, std::size_t at,
            const std::string& letters) {
    return all.update(self, key,
                      [&](crdt::text& text, auto id) { return text.insert(id, at, letters); });
}

std::string some_letters(rng& random) {
    static const std::vector<std::string> kinds{"a", "b", "é", "語", "🌍"};
    std::size_t count = random.chance(1, 2) ? 1 : index_below(150, random) + 1;
    if (random.chance(1, 40)) count = 2500; // more than a leaf
    std::string letters;
    for (const bool is_ascii = random.chance(1, 2); count != 0; --count)
        letters += kinds[index_below(is_ascii ? 2 : kinds.size(), random)];
    return letters;
}

texts edit(texts& all, crdt::replica_id self, rng& random) {
    const std::string key = std::to_string(random.below(3));
    if (random.chance(1, 15)) return all.erase(self, key);
    return all.update(self, key, [&](crdt::text& text, auto id) {
        const std::size_t at = random.chance(1, 3) ? 0 : index_below(text.size() + 1, random);
        if (at == text.size() || random.chance(2, 3))
            return text.insert(id, at, some_letters(random));
        return text.erase(id, at, index_below(text.size() - at, random) + 1);
    });
}

/// Keys of one length, and places as ordered bytes: the tuples compare as two contents of a dot do.
using letter = std::tuple<std::string, std::string, char32_t>;
using letters = std::map<crdt::dot, letter>;

letters letters_of(const texts& all) {
    using crdt::detail::characters;
    letters found;
    for (const auto& [key, text] : all)
        text.for_runs([&](crdt::detail::sequence_place place, std::string_view rest, std::size_t) {
            for (; !rest.empty(); rest.remove_prefix(characters::length(rest[0])), ++place.index)
                found[{place.owner(), place.counter()}] = {key, place_bytes(place),
                                                           characters::first(rest)};
        });
    return found;
}

letters model_join(const texts& a, const texts& b) {
    letters mine = letters_of(a), joined;
    const letters theirs = letters_of(b);
    for (const auto& [d, each] : theirs)
        if (mine.contains(d) || !a.context().contains(d)) joined[d] = std::max(mine[d], each);
    for (const auto& [d, each] : mine)
        if (!b.context().contains(d)) joined[d] = each;
    return joined;
}

/// The version of each entry, as an index would keep it.
struct versions {
    std::map<crdt::entry_id, wire::digest> all;

    explicit versions(const texts& of) { crdt::for_each_entry(of, *this); }
    void operator()(crdt::entry_id id, const wire::digest& version) {
        all[id] = version;
        if (version.zero()) all.erase(id);
    }
    void operator()(crdt::entry_id id, const wire::digest& old, const wire::digest& now) {
        expect(all[id] == old, "a change has another old version");
        (*this)(id, now);
    }
};

/// Checks the bound that a change gives for the bytes of its entry.
struct bound_check {
    const texts& after;
    crdt::detail::key_trail bounds = {};
    int checked = 0;

    crdt::detail::key_trail* trail() { return &bounds; }
    void operator()(crdt::entry_id id, const wire::digest&, const wire::digest& now) {
        if (now.zero() || ++checked > 3) return;
        const texts entry = crdt::fragment(after, crdt::id_set({id}));
        expect(bounds.entry_bytes < 1'000'000, "a short key has no bound");
        expect(wire::encode_nested(entry).size() <= bounds.entry_bytes,
               "an entry exceeds its bound");
    }
};

void check_merge(texts& state, const texts& other) {
    const texts before = state;
    const auto bytes = wire::encode(before);
    const letters expected = model_join(state, other);
    versions index(state);
    crdt::changes(state, other, index);
    const texts news = crdt::difference(other, state);
    const bool is_known = crdt::leq(other, state);

    expect(state.merge(other) != is_known, "leq and merge disagree");
    expect(letters_of(state) == expected, "the join differs from the model's");
    expect(index.all == versions(state).all, "the changes do not lead to the new entries");
    crdt::changes(before, other, bound_check{state});
    expect(crdt::join(before, news) == state, "the difference lacks something");
    expect(wire::encode(before) == bytes, "a copy has changed");
}

void play(rng& random) {
    const bool reuses_dots = random.chance(1, 3);
    std::vector<texts> copies(3), deltas;
    for (int step = 0; step < 30; ++step) {
        const std::size_t who = index_below(copies.size(), random);
        texts& state = copies[who];
        if (!deltas.empty() && random.chance(1, 2)) {
            check_merge(state, texts(one_of(random.chance(1, 2) ? deltas : copies, random)));
            continue;
        }
        versions index(state);
        const texts delta = edit(state, {1 + (reuses_dots ? who / 2 : who)}, random);
        expect(crdt::cancelled(state, delta, index), "a mutator does not name what it erases");
        crdt::touched(state, delta, index);
        expect(index.all == versions(state).all, "an update has changed other entries");
        deltas.push_back(wire::decode<texts>(wire::encode(delta)));
    }
}

} // namespace

TEST_CASE("the bound on the bytes of a block counts the steps of deep paths") {
    texts before;
    for (std::size_t depth = 0; depth < 300; ++depth) write(before, {depth + 10}, "k", depth, "()");
    texts after = before;
    crdt::changes(before, write(after, ada, "k", 300, "x"), bound_check{after});
    CHECK(wire::encode(after.delta_since(before.context())).size() > 3000);
}

TEST_CASE("a map of long texts joins as its single letters do, also with dots used twice") {
    play_seeds(150, play);
}

TEST_CASE("bytes that put one dot below two keys are refused") {
    texts one, other;
    write(one, ada, "a", 0, "xy");
    other = one;
    write(other, bert, "b", 0, "xy");
    auto bytes = wire::encode_nested(other);
    texts read;
    REQUIRE(wire::decode_nested(bytes, read));
    // Both texts take the bytes of the first: no other owner, one bunch, one run, two letters.
    const auto first = wire::encode_nested(one);
    constexpr std::ptrdiff_t text_bytes = 10;
    const auto second =
        std::search(bytes.begin(), bytes.end(), first.end() - text_bytes, first.end());
    REQUIRE(second != bytes.end());
    bytes.erase(second + text_bytes, bytes.end());
    bytes.insert(bytes.end(), first.end() - text_bytes, first.end());
    wire::reader r(bytes);
    read.read(r);
    CHECK(r.error().code == wire::errc::bad_value);
}

TEST_CASE("a text that replaces another in an update brings no dot that the map has seen") {
    texts all;
    write(all, ada, "kept", 0, std::string(100, 'k'));
    write(all, ada, "swapped", 0, std::string(100, 's'));
    crdt::text other;
    other.insert(ada, 0, std::string(70, 'u')); // these dots stand below "kept"
    other.insert(bert, 70, "new");
    all.update(ada, "swapped", [&](crdt::text& text, auto id) {
        text = other;
        return text.insert(id, 0, "");
    });
    CHECK(all.find("kept")->value() == std::string(100, 'k'));
    CHECK(all.find("swapped")->value() == "new");
    CHECK(wire::decode<texts>(wire::encode(all)) == all);
    all.clear(ada);
    CHECK(all.empty());
}

TEST_CASE("copies of a text stay as they were, whichever of them changes") {
    crdt::text first;
    first.insert(ada, 0, std::string(100, 'a'));
    crdt::text second = first, third = first, fourth;
    fourth.merge(first);
    first.insert(ada, 100, "!");
    third.merge(second.erase(bert, 1, 98));
    CHECK(first.value() == std::string(100, 'a') + "!");
    CHECK(second.value() == "aa");
    CHECK(third.value() == "aa");
    CHECK(fourth.value() == std::string(100, 'a'));
}

} // namespace sequence_map_test
