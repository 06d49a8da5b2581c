// SPDX-License-Identifier: Apache-2.0
// Entries are found by their ids, and a state is cut into pieces, without a pass over the state.
#include <crdt.hpp>
#include <crdt/text.hpp>
#include <gossip/detail/state/typed_state.hpp>
#include <testing/random_history.hpp>

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <exception>
#include <string>
#include <vector>

#if defined(__GLIBC__)
#include <malloc.h>
#endif

namespace locating_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using joinery::gossip::detail::indexed_state;
using joinery::gossip::detail::typed_state;
using joinery::testing::rng;
using std::string;
using std::uint64_t;

/// An application's container. It hides its visitor from the map, so it cannot be given keys.
struct own_map {
    static constexpr std::string_view schema_name = "own_map";
    crdt::g_set<string> all;

    bool merge(const own_map& other) { return all.merge(other.all); }
    template <class F>
    void for_each_entry(crdt::entry_id path, F& f) const {
        crdt::for_each_entry(
            all, [&](crdt::entry_id id, const wire::digest& version) { f(id, version); }, path);
    }
    own_map fragment(crdt::entry_id path, const crdt::id_set& ids) const {
        return {all.fragment(path, ids)};
    }
    void write(wire::writer& w) const { all.write(w); }
    void read(wire::reader& r) { all.read(r); }
    bool operator==(const own_map&) const = default;
};

struct everything {
    BOOST_HANA_DEFINE_STRUCT(everything, (crdt::lww_map<string, string>, table),
                             (crdt::g_counter, visits), (crdt::g_set<uint64_t>, seen),
                             (crdt::two_p_set<string>, once), (crdt::or_set<string>, tags),
                             (crdt::g_map<string, crdt::or_set<string>>, rooms),
                             (crdt::or_map<uint64_t, crdt::or_set<string>>, carts),
                             (crdt::or_map<string, crdt::text>, pages),
                             (crdt::g_map<uint64_t, own_map>, own),
                             (crdt::expiring_map<string, uint64_t, 3>, recent));
    bool operator==(const everything&) const = default;
};

namespace {

const wire::keyed_hasher hasher(std::vector<std::byte>(16, std::byte{7}));
constexpr crdt::replica_id me{1};

everything step(everything& s, crdt::replica_id self, rng& random) {
    const uint64_t number = random.below(4);
    const string word(random.below(4) * 70, 'w'); // empty, and with a length of two bytes
    const bool adds = random.chance(2, 3);
    const auto in_set = [&](auto& set, crdt::replica_id by) {
        const string element = std::to_string(random.below(4));
        return adds ? set.add(by, element) : set.remove(by, element);
    };
    const auto in_text = [&](crdt::text& page, crdt::replica_id by) {
        return page.insert(by, 0, string(1 + random.below(80), 'x'));
    };
    const auto in_own = [&](own_map& map, crdt::replica_id by) {
        return own_map{map.all.add(by, word)};
    };
    const crdt::stamp_t stamp = s.table.max_stamp() + 1;
    everything delta;
    switch (random.below(14)) {
        case 0: delta.table = s.table.put(self, stamp, word, std::to_string(number)); break;
        case 1: delta.table = s.table.erase(self, stamp, word); break;
        case 2: delta.visits = s.visits.increment(self); break;
        case 3: delta.seen = s.seen.add(self, number); break;
        case 4: delta.once = in_set(s.once, self); break;
        case 5: delta.tags = in_set(s.tags, self); break;
        case 6: delta.rooms = s.rooms.update(self, word, in_set); break;
        case 7: delta.carts = s.carts.update(self, number, in_set); break;
        case 8: delta.carts = s.carts.erase(self, number); break;
        case 9: delta.pages = s.pages.update(self, word, in_text); break;
        case 10: delta.pages = s.pages.erase(self, word); break;
        case 11: delta.recent = s.recent.put(self, s.recent.max_stamp() + 1, word, number); break;
        case 12: delta.recent = s.recent.expire(self, s.recent.horizon() + number); break;
        default: delta.own = s.own.update(self, number, in_own); break;
    }
    return delta;
}

template <class F>
void update(indexed_state<everything>& local, crdt::replica_id self, F f) {
    std::exception_ptr thrown;
    local.update(self, false, f, [](everything&, everything&) {}, thrown);
    REQUIRE(!thrown);
}

std::vector<crdt::entry_id> ids_of(const everything& s, crdt::entry_id path) {
    std::vector<crdt::entry_id> ids;
    crdt::for_each_entry(
        s, [&](crdt::entry_id id, const wire::digest&) { ids.push_back(id); }, path);
    return ids;
}

/// So many keys in each keyed field, some of them all below one key.
everything large(uint64_t keys) {
    everything s;
    for (uint64_t i = 0; i < keys; ++i) {
        const string key = std::to_string(i);
        const auto add = [&](auto& set, crdt::replica_id by) { return set.add(by, key); };
        s.table.put(me, 1, key, key);
        s.recent.put(me, 1, key, i);
        s.seen.add(me, i);
        add(s.once, me);
        add(s.tags, me);
        s.rooms.update(me, i % 2 == 0 ? key : "hall", add);
        s.carts.update(me, i % 2 == 0 ? i : 1, add);
    }
    return s;
}

} // namespace

TEST_CASE("what is cut by located ids is what a pass over the state cuts") {
    for (uint64_t seed = 1; seed <= 30; ++seed) {
        CAPTURE(seed);
        rng random(seed);
        indexed_state<everything> local(hasher);
        everything other;
        for (int round = 0; round < 40; ++round) {
            const uint64_t what = random.below(20);
            if (what < 8) update(local, me, [&](everything& s) { return step(s, me, random); });
            const everything delta = step(other, {2}, random);
            crdt::report found;
            if (what >= 8 && what < 16) local.merge(what < 14 ? delta : other, found);
            if (what == 16) local.assign(everything(local.state()));
            if (what > 16) crdt::merge(other, local.state());

            const everything& s = local.state();
            const crdt::entry_id path = local.path();
            auto some = ids_of(s, path);
            for (const crdt::entry_id id : ids_of(other, path)) some.push_back(id);
            std::erase_if(some, [&](crdt::entry_id) { return random.chance(1, 2); });
            const crdt::id_set plain(some);
            const auto located = local.locate(some);
            const everything asked = crdt::held(other, plain, path);
            REQUIRE((crdt::fragment(s, located.ids(), path) == crdt::fragment(s, plain, path)));
            REQUIRE((crdt::held(s, located.ids(), path) == crdt::held(s, plain, path)));
            REQUIRE((crdt::answer(s, located.ids(), asked, path) ==
                     crdt::answer(s, plain, asked, path)));
        }
    }
}

TEST_CASE("the first block of a text is located without a look at the others") {
    indexed_state<everything> local(hasher);
    everything s;
    const auto write = [&](crdt::text& page, crdt::replica_id by) {
        return page.insert(by, 0, string(6400, 'x'));
    };
    s.pages.update(me, "long", write);
    local.assign(s);
    const crdt::entry_id first = ids_of(s, local.path()).front();
    const auto located = local.locate({&first, 1});
    CHECK(crdt::fragment(s, located.ids(), local.path()).pages.find("long")->size() == 63);
    CHECK(located.looks() < 10);
}

TEST_CASE("an index that resumes while the state changes locates every entry") {
    rng random(1);
    indexed_state<everything> local(hasher);
    local.assign(large(600));
    REQUIRE(local.size() == 4200);
    everything other;
    const auto change = [&](int count) {
        for (crdt::report found; count > 0; --count) {
            local.merge(step(other, {2}, random), found);
            update(local, me, [&](everything& s) { return step(s, me, random); });
            update(local, {0}, [&](everything& s) { // its dots come before all others
                everything delta;
                delta.tags = s.tags.add({0}, std::to_string(random.below(600)));
                return delta;
            });
        }
    };
    local.suspend_index();
    change(50);
    update(local, me, [](everything& s) {
        everything delta;
        delta.table = s.table.put(me, 2, "7", "pending in the index");
        return delta;
    });
    other.table.put({2}, 3, "7", "later");
    crdt::report conflicts;
    local.merge(other, conflicts);
    int steps = 0;
    for (; !local.can_repair(); ++steps) {
        local.resume_index();
        change(20);
    }
    CHECK(steps >= 3);
    CHECK(local.rebuilds() == 1);

    const everything& s = local.state();
    indexed_state<everything> fresh(hasher);
    fresh.assign(s);
    for (const auto field : indexed_state<everything>::fields())
        CHECK(local.index(field)->records().total() == fresh.index(field)->records().total());
    for (const crdt::entry_id id : ids_of(s, local.path())) {
        const auto part = crdt::fragment(s, local.locate({&id, 1}).ids(), local.path());
        REQUIRE(std::ranges::count(ids_of(part, local.path()), id) == 1);
    }
}

TEST_CASE("const reads of a suspended index include the changes that are pending") {
    rng random(1);
    indexed_state<everything> local(hasher), current(hasher);
    const auto on_both = [&](const auto& f) {
        update(local, me, f);
        update(current, me, f);
    };
    on_both([](everything& s) {
        for (uint64_t each = 0; each < 4100; ++each) s.seen.add(me, each);
        return s;
    });
    local.suspend_index();
    REQUIRE(!local.can_repair());
    for (const int updates : {1, 10, 1000}) { // the last: some ids share a hint, many repeat
        for (int i = 0; i < updates; ++i)
            on_both([tag = std::to_string(random.below(400))](everything& s) {
                everything delta;
                delta.tags = s.tags.contains(tag) ? s.tags.remove(me, tag) : s.tags.add(me, tag);
                return delta;
            });
        // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): each read has to flush
        const auto copy = local;
        CHECK(copy.size() == current.size());
        CHECK(local.root() == current.root());
    }
    CHECK(local.rebuilds() == 0);
}

TEST_CASE("an index that resumes overtakes a growing state") {
    indexed_state<everything> local(hasher);
    uint64_t next = 0;
    const auto append = [&](int count) {
        everything delta;
        for (; count > 0; --count) delta.seen.add(me, next++);
        crdt::report found;
        local.merge(delta, found);
    };
    append(4100);
    local.suspend_index();
    REQUIRE(!local.can_repair());
    for (int steps = 0; !local.can_repair(); ++steps) {
        REQUIRE(steps < 6);
        append(1500);
        local.resume_index();
    }
    local.suspend_index();
    CHECK(local.can_repair()); // too few changes have followed to pay for that
}

TEST_CASE("an answer looks at the entries that are asked for, and at no others") {
    typed_state<everything> state(hasher, {});
    state.local.assign(large(1000));
    REQUIRE(state.can_repair());
    const auto all = ids_of(state.local.state(), state.local.path());
    REQUIRE(all.size() == 7000);
    std::vector<typed_state<everything>::question> questions(1);
    for (std::size_t at = 0; at < all.size(); at += 100) questions[0].ids.push_back(all[at]);
    for (const bool has_some : {false, true}) {
        if (has_some) questions[0].held.push_back(state.held(questions[0].ids));
        everything answered;
        const std::size_t looks = state.answer(questions, 1200, [&](std::size_t, auto bytes, auto) {
            everything part;
            REQUIRE(wire::decode_nested(bytes, part));
            crdt::merge(answered, part);
        });
        CHECK(looks == 70 + 1); // the horizon of the expiring_map
        CHECK(ids_of(answered, state.local.path()) == questions[0].ids);
    }
}

TEST_CASE("an ask that lists all dots under each entry does not multiply the answer") {
    everything before;
    for (int i = 0; i < 2000; ++i) before.tags.add(me, std::to_string(i));
    everything after = before;
    for (int i = 0; i < 2000; i += 2) after.tags.remove(me, std::to_string(i));
    typed_state<everything> asker(hasher, {}), source(hasher, {});
    asker.local.assign(before);
    source.local.assign(after);
    const auto ids = ids_of(before, asker.local.path());
    std::vector<typed_state<everything>::question> questions(1);
    questions[0].max_blob = 1U << 20U;
    auto& entries = questions[0].entries;
    asker.held_by_entry(ids, [&](auto dots) {
        entries.push_back({ids[entries.size()], {dots.begin(), dots.end()}});
    });
    source.answer(questions, 200, [&](std::size_t, auto bytes, auto) {
        everything part;
        REQUIRE(wire::decode_nested(bytes, part));
        crdt::merge(before, part);
    });
    CHECK((before == after));

    entries.resize(300);
    for (auto& each : entries) each.dots = wire::encode_nested(crdt::context(after));
    std::size_t parts = 0;
    source.answer(questions, 200, [&](std::size_t, auto, auto) { ++parts; });
    CHECK(parts < 150);
}

TEST_CASE("the locator finds ids that begin alike or are equal, and gives their memory back") {
    joinery::gossip::detail::entry_locator locator;
    struct {
        crdt::detail::key_trail keys;
        crdt::detail::key_trail* trail() { return &keys; }
    } visitor;
    for (uint64_t key = 0; key < 3000; ++key) {
        const crdt::detail::key_scope scope(visitor, 5, key);
        locator.add(key / 2, visitor.keys);
        locator.add(key / 2, visitor.keys);
    }
    const std::size_t full = locator.memory();
    for (uint64_t id = 0; id < 1500; ++id) {
        std::vector<uint64_t> keys;
        const auto note = [&](uint64_t key) { keys.push_back(key / 2); };
        crdt::detail::known_keys::for_each<uint64_t>(locator.find(crdt::id_set({id})).ids(), 5,
                                                     note);
        locator.erase(id);
        crdt::detail::known_keys::for_each<uint64_t>(locator.find(crdt::id_set({id})).ids(), 5,
                                                     note);
        REQUIRE(keys == std::vector{id, id});
    }
    CHECK(locator.memory() < full / 2);
}

TEST_CASE("the pieces of a state that changes meanwhile have all that it had at first") {
    for (uint64_t seed = 1; seed <= 40; ++seed) {
        CAPTURE(seed);
        rng random(seed);
        everything s;
        for (int i = 0; i < 60; ++i) step(s, {1 + random.below(3)}, random);
        const everything first = s;
        everything pieces, meanwhile;
        for (crdt::detail::piece_cursor at; !at.done();) {
            const everything piece = crdt::detail::next_piece(s, at, 1 + random.below(12));
            REQUIRE(crdt::leq(piece, s));
            crdt::merge(pieces, piece);
            if (seed % 2 == 0) crdt::merge(meanwhile, step(s, {1 + random.below(3)}, random));
        }
        CHECK(crdt::leq(first, pieces));
        CHECK((crdt::join(pieces, meanwhile) == s));
    }
}

TEST_CASE("a piece has no more entries than was asked for, however the keys are nested") {
    const everything s = large(500);
    std::size_t pieces = 0;
    for (crdt::detail::piece_cursor at; !at.done(); ++pieces)
        CHECK(ids_of(crdt::detail::next_piece(s, at, 50), 0).size() <= 50);
    CHECK(pieces <= 80);
}

TEST_CASE("dots that are all gone take few pieces, however many they are") {
    crdt::causal_context seen;
    seen.add(crdt::causal_context::interval{me, 1, uint64_t{1} << 60U});
    const auto set = crdt::detail::causal_access::make<crdt::or_set<string>>({}, seen);
    crdt::or_set<string> joined;
    std::size_t pieces = 0;
    for (crdt::detail::piece_cursor at; !at.done() && pieces < 100; ++pieces)
        joined.merge(crdt::detail::next_piece(set, at, 50));
    CHECK((joined == set));
}

TEST_CASE("erasing a key with a thousand elements does not rebuild the index") {
    indexed_state<everything> local(hasher);
    local.assign(large(2000));
    const std::size_t before = local.size();
    update(local, me, [](everything& s) {
        everything delta;
        delta.carts = s.carts.erase(me, 1);
        return delta;
    });
    CHECK(local.size() == before - 1000);
    CHECK(local.rebuilds() == 1);
}

#if defined(__GLIBC__) && __GLIBC_MINOR__ >= 33
TEST_CASE("a key and a value of 16 bytes take less than 250 with their index") {
    const auto used = [] { return mallinfo2().uordblks + mallinfo2().hblkhd; };
    constexpr uint64_t keys = 20'000;
    const std::size_t before = used();
    indexed_state<everything> local(hasher);
    for (uint64_t i = 0; i < keys; ++i)
        update(local, me, [&](everything& s) {
            const string key = std::to_string(1'000'000'000'000'000 + i * 7919 % keys);
            everything delta;
            delta.table = s.table.put(me, 1, key, key);
            return delta;
        });
    CHECK((used() - before) / keys < 250); // a sanitizer's memory is not counted here
}
#endif

} // namespace locating_test
