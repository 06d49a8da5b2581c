// SPDX-License-Identifier: Apache-2.0
// A long key stands once in a map, and is read a few times however many dots lie below it.
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/ordered_tree.hpp>
#include <crdt/text.hpp>

namespace long_keys_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

namespace {

// How often a long name was written, or compared with another long one.
std::size_t long_reads = 0;

// Its last letter does not count in comparisons, so equal names can have other bytes.
struct name {
    std::string text;

    bool is_long() const { return text.size() > 1000; }
    std::string_view stem() const { return std::string_view(text).substr(0, text.size() - 1); }
    friend std::strong_ordering operator<=>(const name& a, const name& b) {
        if (a.is_long() && b.is_long()) ++long_reads;
        return a.stem() <=> b.stem();
    }
    friend bool operator==(const name& a, const name& b) { return std::is_eq(a <=> b); }
    template <class Archive>
    void serialize(Archive& archive) {
        if (is_long()) ++long_reads;
        archive(text);
    }
};

name long_name(int number, char last = '.') {
    return {std::string(2000, 'k') + std::to_string(number) + last};
}

using set = crdt::or_set<int>;
using sets = crdt::or_map<name, set>;
using nested = crdt::or_map<name, sets>;

const crdt::replica_id ada{1}, bert{2};
constexpr int dots = 600;

nested add(nested& to, crdt::replica_id self, const name& outer, const name& inner, int n) {
    return to.update(self, outer, [&](sets& in, auto id) {
        return in.update(id, inner, [&](set& all, auto me) { return all.add(me, n); });
    });
}

// Neighbouring dots lie below different keys. Long keys stand outside, inside, and in both places.
nested filled(crdt::replica_id self, int count = dots) {
    const std::vector<name> keys{long_name(0), long_name(1), {"short"}};
    nested all;
    for (int n = 0; n < count; ++n) {
        const auto at = static_cast<std::size_t>(n);
        add(all, self, keys[at % 3], keys[at / 3 % 3], n);
    }
    return all;
}

template <class F>
std::size_t reads_of(F f) {
    long_reads = 0;
    f();
    return long_reads;
}

using change = std::tuple<crdt::entry_id, wire::digest, wire::digest>;

template <class S>
std::vector<change> changes_of(const S& state, const S& delta) {
    std::vector<change> all;
    crdt::changes(state, delta, [&](crdt::entry_id id, const auto& old, const auto& now) {
        all.emplace_back(id, old, now);
    });
    return all;
}

// The entries before and after a merge, which are digested one by one.
template <class S>
void check_changes(const S& state, const S& delta) {
    S merged = state;
    merged.merge(delta);
    std::map<crdt::entry_id, std::pair<wire::digest, wire::digest>> expected, told;
    crdt::for_each_entry(state, [&](auto id, const auto& v) { expected[id].first = v; });
    crdt::for_each_entry(merged, [&](auto id, const auto& v) { expected[id].second = v; });
    std::erase_if(expected, [](const auto& e) { return e.second.first == e.second.second; });
    for (const auto& [id, old, now] : changes_of(state, delta))
        CHECK(told.try_emplace(id, old, now).second);
    CHECK(!told.empty());
    CHECK(told == expected);
}

} // namespace

TEST_CASE("a long key is not read for each dot below it") {
    const nested mine = filled(ada), theirs = filled(bert);
    const auto bytes = wire::encode(theirs);
    nested read, merged = mine;
    CHECK(reads_of([&] { read = wire::decode<nested>(bytes); }) < dots / 2);
    CHECK(read == theirs);
    CHECK(reads_of([&] { CHECK(wire::encode(read) == bytes); }) < dots / 2);
    CHECK(reads_of([&] { CHECK(changes_of(mine, theirs).size() == dots); }) < dots / 2);
    CHECK(reads_of([&] { CHECK(merged.merge(theirs)); }) < dots / 2);
    CHECK(reads_of([&] { CHECK(!merged.merge(theirs)); }) < dots / 2);
    CHECK(reads_of([&] { CHECK(changes_of(merged, theirs).empty()); }) < dots / 2);
    const nested erased = read.clear(bert);
    CHECK(reads_of([&] { CHECK(changes_of(merged, erased).size() == dots); }) < dots / 2);
}

TEST_CASE("nor where nearly equal maps are compared, in a map of texts, or in a tree") {
    sets wide;
    for (int n = 0; n < dots; ++n)
        for (const name& key : {long_name(0), name{std::to_string(n) + '.'}})
            wide.update(ada, key, [n](set& all, auto self) { return all.add(self, n); });
    sets same = wide;
    CHECK(reads_of([&] { CHECK(!same.merge(wide)); }) < dots / 2);

    crdt::or_map<name, crdt::text> texts;
    texts.update(ada, long_name(0), [](crdt::text& text, auto self) {
        return text.insert(self, 0, std::string(dots, 'x'));
    });
    CHECK(reads_of([&] { wire::decode<decltype(texts)>(wire::encode(texts)); }) < dots / 2);

    using tree = crdt::ordered_tree<name>;
    tree crowded;
    for (std::uint64_t id = 1; id <= dots; ++id) {
        tree own;
        crowded.merge(own.insert({id}, long_name(0), own.gap({})));
    }
    CHECK(reads_of([&] { wire::decode<tree>(wire::encode(crowded)); }) < dots / 2);
    CHECK(reads_of([&] { tree().merge(crowded); }) < dots / 2);
    CHECK(reads_of([&] { changes_of(tree(), crowded); }) < dots / 2);
    check_changes(tree(), crowded);
    check_changes({}, texts);
}

TEST_CASE("the changes below long keys have the ids and versions of their entries") {
    const nested mine = filled(ada, 30);
    nested theirs = mine;
    theirs.merge(filled(bert, 20));
    check_changes(nested(), mine);
    check_changes(mine, theirs);
    check_changes(mine, theirs.erase(bert, long_name(1)));
    check_changes(mine, theirs);
}

TEST_CASE("a dot that was used twice moves between long keys, and may empty one") {
    nested mine, theirs;
    for (int n = 0; n < 12; ++n) {
        nested unseen = theirs;
        add(theirs, ada, long_name(n == 4 ? 2 : 0), long_name(n % 2), n);
        if (n == 4) mine.merge(add(unseen, ada, long_name(1), long_name(0), n));
        if (n == 6) mine.merge(add(unseen, ada, long_name(3), long_name(0), n));
    }
    check_changes(mine, theirs);
    check_changes(theirs, mine);
    nested one = mine, other = theirs;
    one.merge(theirs);
    other.merge(mine);
    CHECK(one == other);
}

TEST_CASE("the changes below a long key name it as the map has it, whatever the delta says") {
    nested mine, theirs;
    add(mine, ada, long_name(0, 'a'), {"key"}, 1);
    const nested erased = nested(mine).clear(ada);
    add(theirs, bert, long_name(0, 'b'), {"key"}, 2);
    theirs.merge(erased);
    check_changes(mine, theirs);
}

} // namespace long_keys_test
