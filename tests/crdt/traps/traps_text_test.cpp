// SPDX-License-Identifier: Apache-2.0
// Where other libraries tear, lose, double or misplace text, and the exact outcome here. Each case
// is joined in every order, with doubled deltas, and compared by value and by bytes.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/list.hpp>
#include <crdt/or_map.hpp>
#include <crdt/text.hpp>
#include <gossip/random.hpp>

namespace traps_text_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using crdt::text;

namespace {

const crdt::replica_id a{1}, b{2}, c{3};

text written(crdt::replica_id by, std::string_view what) {
    text made;
    made.insert(by, 0, what);
    return made;
}

std::string hex(const text& of) {
    std::string digits;
    for (const auto byte : wire::encode_nested(of))
        for (const unsigned half : {4U, 0U})
            digits += "0123456789abcdef"[std::to_integer<unsigned>(byte) >> half & 15U];
    return digits;
}
std::size_t size_of(const text& of) { return wire::encoded_size(of); }

// What all of them say together: the same in every order, also if some come twice.
std::string joined(std::vector<text> all) {
    std::vector<std::size_t> order(all.size());
    for (std::size_t i = 0; i < order.size(); ++i) order[i] = i;
    text first;
    for (const auto& each : all) first.merge(each);
    do {
        text now;
        for (const auto i : order) {
            now.merge(wire::decode<text>(wire::encode(all[i])));
            now.merge(all[order[0]]);
        }
        CHECK(now == first);
        CHECK(wire::encode(now) == wire::encode(first));
    } while (std::next_permutation(order.begin(), order.end()));
    return first.value();
}

// The longest path of an element.
std::uint32_t depth_of(const text& of) {
    std::uint32_t most = 0;
    of.content().for_runs(
        [&](const auto& first, auto, auto) { most = std::max(most, first.in->depth); });
    return most;
}
std::size_t bunches_of(const text& of) {
    std::vector<const void*> all;
    of.content().for_runs([&](const auto& first, auto, auto) { all.push_back(first.in); });
    std::sort(all.begin(), all.end());
    return static_cast<std::size_t>(std::unique(all.begin(), all.end()) - all.begin());
}

} // namespace

TEST_CASE("two who type forwards in one place do not tear each other's words") {
    const text old = written(a, "AC");
    text one = old, two = old;
    for (std::size_t i = 0; i < 3; ++i) {
        one.insert(a, 1 + i, std::string_view("xyz").substr(i, 1));
        two.insert(b, 1 + i, std::string_view("123").substr(i, 1));
    }
    CHECK(joined({one, two}) == "A123xyzC");
}

TEST_CASE("nor do two who type backwards") {
    const text old = written(a, "AC");
    text one = old, two = old;
    for (std::size_t i = 0; i < 3; ++i) {
        one.insert(a, 1, std::string_view("xyz").substr(i, 1));
        two.insert(b, 1, std::string_view("123").substr(i, 1));
    }
    CHECK(joined({one, two}) == "A321zyxC");
}

TEST_CASE("what is put before a passage stays with it") {
    const text last = written(c, "ccc");
    text one = last;
    one.insert(a, 0, "aaa");
    CHECK(joined({one, written(b, "bbb")}) == "bbbaaaccc");
}

TEST_CASE("text before one's own text is no reason to tear it") {
    const text old = written(a, "x");
    text one = old, two = old;
    one.insert(a, 1, "67");
    one.insert(a, 1, "5");
    two.insert(b, 1, "V");
    CHECK(joined({one, two}) == "xV567");
}

namespace {

// Teams write one passage each into one gap, apart; members see each other at once. How many pieces
// there are more than passages.
std::size_t torn(joinery::gossip::random& random, std::size_t turns) {
    text old;
    for (auto n = random.below(7); n != 0; --n)
        old.insert({1 + random.below(6)}, static_cast<std::size_t>(random.below(old.size() + 1)),
                   std::string_view("base").substr(0, 1 + random.below(3)));
    const auto gap = static_cast<std::size_t>(random.below(old.size() + 1));
    text all;
    for (std::uint64_t team = 0; team < 2; ++team) {
        text own = old;
        std::size_t length = 0;
        for (std::size_t i = 0; i < turns; ++i) {
            const crdt::replica_id self{1 + team + 2 * random.below(3)};
            if (length > 3 && random.chance(1, 5)) {
                own.erase(self, gap + 1 + random.below(length - 2), 1);
                --length;
                continue;
            }
            const auto at = random.chance(1, 2) ? length : random.below(length + 1);
            const auto n = 1 + random.below(2);
            own.insert(self, gap + at, std::string(n, team == 0 ? '0' : '1'));
            length += n;
        }
        all.merge(own);
    }
    std::string passages;
    for (const char each : all.value())
        if (each == '0' || each == '1') passages += each;
    passages.erase(std::unique(passages.begin(), passages.end()), passages.end());
    return passages.size() - 2;
}

} // namespace

TEST_CASE("a passage that several write together stays in one piece") {
    joinery::gossip::random random(1);
    for (int i = 0; i < 300; ++i) CHECK(torn(random, 1 + random.below(14)) == 0);
}

TEST_CASE("so does one of many turns, whose paths were cut short") {
    joinery::gossip::random random(2);
    for (int i = 0; i < 60; ++i) CHECK(torn(random, 80) == 0);
}

TEST_CASE("text at the start is at the start, whatever the ids are") {
    for (const auto who : {a, c}) {
        text now = written(b, "bc");
        now.insert(who, 0, "a");
        CHECK(joined({now}) == "abc");
    }
}

TEST_CASE("text inside of what another one erases stays") {
    const text old = written(a, "ab");
    text one = old, two = old;
    one.erase(a, 0, 2);
    two.insert(b, 1, "X");
    CHECK(joined({one, two}) == "X");
}

TEST_CASE("a delta that comes before the text it was typed into is there at once") {
    text author;
    const text around = author.insert(a, 0, "ac");
    const text between = author.insert(b, 1, "b");
    text reader;
    reader.merge(between);
    CHECK(reader.value() == "b");
    reader.merge(around);
    CHECK(reader.value() == "abc");
    CHECK(joined({around, between}) == "abc");
}

TEST_CASE("text that comes after its erasure does not come back") {
    text author;
    const text around = author.insert(a, 0, "ac");
    const text between = author.insert(b, 1, "b");
    const text erased = author.erase(c, 0, 1);
    text reader;
    for (const text* each : {&erased, &around, &between, &around}) reader.merge(*each);
    CHECK(reader.value() == "bc");
    CHECK(joined({erased, around, between}) == "bc");
}

TEST_CASE("two erasures that overlap take out what either does") {
    const text old = written(a, "hello");
    text one = old, two = old;
    one.erase(a, 1, 2);
    two.erase(b, 2, 2);
    CHECK(joined({one, two}) == "ho");
}

TEST_CASE("one correction by two people is there twice") {
    const text old = written(a, "hello");
    text one = old, two = old;
    one.assign(a, "Hello");
    two.assign(b, "Hello");
    CHECK(joined({one, two}) == "HelloHello"); // assign replaces whole words
}

TEST_CASE("typed and pasted text have equal bytes") {
    text typed;
    for (std::size_t i = 0; i < 5; ++i) typed.insert(a, i, std::string_view("hello").substr(i, 1));
    CHECK(hex(typed) == hex(written(a, "hello")));
}

TEST_CASE("who goes on after a backspace goes on in the same bunch") {
    text now = written(a, "helo");
    now.erase(a, 3, 1);
    now.insert(a, 3, "lo");
    CHECK(now.value() == "hello");
    CHECK(bunches_of(now) == 1);
    CHECK(size_of(now) == 28);
}

TEST_CASE("an emptied text keeps 16 bytes and uses no dot again") {
    text now = written(a, "ab");
    now.erase(a, 0, 2);
    CHECK(hex(now) == "01010000000000000001000100000000");
    const text delta = now.insert(a, 0, "c");
    CHECK(delta.context().contains({a, 3}));
    CHECK(delta.context().size() == 1);
}

TEST_CASE("of two letters under one dot the greater stays, and it is reported") {
    const text x = written(a, "x"), y = written(a, "y");
    CHECK(joined({x, y}) == "y");
    crdt::report found;
    text now = y;
    now.merge(x, &found);
    CHECK(found.double_spent == std::vector<crdt::dot>{{a, 1}});
}

TEST_CASE("text written under a key that another one erases stays, alone") {
    using map = crdt::or_map<std::string, text>;
    const auto insert = [](std::size_t at, const char* what) {
        return [=](text& value, crdt::replica_id self) { return value.insert(self, at, what); };
    };
    map one;
    one.update(a, "note", insert(0, "old"));
    map two = one;
    one.erase(a, "note");
    CHECK(one == wire::decode<map>(wire::encode(one)));
    CHECK(one.empty());
    two.update(b, "note", insert(3, "!"));
    two.update(b, "note", insert(0, "?"));
    const map both = crdt::join(one, two);
    CHECK(both == crdt::join(two, one));
    CHECK(both.find("note")->value() == "?!");
}

TEST_CASE("an anchor whose surroundings are erased stays between the same neighbours") {
    text now = written(a, "abcd");
    const auto here = now.anchor(2);
    now.erase(a, 1, 3);
    CHECK(now.offset(here) == 1);
}

TEST_CASE("an anchor moves with text that others insert") {
    const text old = written(a, "abcd");
    const auto here = old.anchor(2);
    text one = old, two = old;
    one.erase(a, 1, 3);
    two.insert(b, 2, "XY");
    two.insert(b, 0, ">");
    CHECK(two.offset(here) == 5);
    CHECK(joined({one, two}) == ">aXY");
    CHECK(crdt::join(one, two).offset(here) == 4);
}

TEST_CASE("a gap has two anchors, one for each neighbour") {
    text now = written(a, "ab");
    const auto left = now.anchor(1, crdt::after), right = now.anchor(1, crdt::before);
    now.insert(b, 1, "-");
    CHECK(now.offset(left) == 1);
    CHECK(now.offset(right) == 2);
}

TEST_CASE("who always writes at the start has one bunch") {
    text now;
    for (int i = 0; i < 200; ++i) now.insert(a, 0, "x");
    CHECK(bunches_of(now) == 1);
    CHECK(size_of(now) == 228);
}

TEST_CASE("paths do not grow with the turns that two take") {
    text now;
    std::uint32_t most = 0;
    for (std::size_t i = 0; i < 200; ++i)
        most = std::max(most, depth_of(now.insert(i % 2 == 0 ? a : b, i, "x")));
    CHECK(most == 16);
}

TEST_CASE("who always inserts in the middle has paths of half as many steps") {
    text now;
    for (std::size_t i = 0; i < 200; ++i)
        now.insert(a, i / 2, std::string(1, static_cast<char>('a' + i % 26)));
    CHECK(depth_of(now) == 100);
    CHECK(joined({now}) == now.value());
}

TEST_CASE("dots that another key of a map uses do not end a bunch") {
    using map = crdt::or_map<std::string, text>;
    const auto insert = [](std::size_t at, const char* what) {
        return [=](text& value, crdt::replica_id self) { return value.insert(self, at, what); };
    };
    map all;
    all.update(a, "one", insert(0, "ab"));
    all.update(a, "two", insert(0, "elsewhere"));
    all.update(a, "one", insert(2, "cd"));
    std::size_t runs = 0;
    const void* in = nullptr;
    all.find("one")->for_runs([&](const auto& first, auto, auto) {
        CHECK((in == nullptr || in == first.in));
        in = first.in;
        ++runs;
    });
    CHECK(runs == 2);
    CHECK(all.find("one")->value() == "abcd");
}

TEST_CASE("a text in parts, joined from the last one, has the same bytes") {
    const text whole = written(a, std::string(50, 'a'));
    for (const std::size_t most : {1U, 70U, 100U, 150U}) {
        std::vector<text> parts;
        crdt::split(whole, most, [&](text part) { parts.push_back(std::move(part)); });
        CHECK((most != 1 || parts.size() == 50));
        text now;
        for (auto part = parts.rbegin(); part != parts.rend(); ++part) now.merge(*part);
        CHECK(hex(now) == hex(whole));
    }
}

TEST_CASE("repair of a block takes out what is erased there, and no more") {
    text mine = written(a, "abcdefgh");
    text other = mine;
    other.erase(b, 0, 1);
    std::vector<crdt::entry_id> ids;
    crdt::for_each_entry(mine, [&](crdt::entry_id id, const wire::digest&) { ids.push_back(id); });
    CHECK(ids.size() == 1);
    const crdt::id_set wanted(ids);
    mine.merge(crdt::answer(other, wanted, crdt::held(mine, wanted)));
    CHECK(mine.value() == "bcdefgh");
}

TEST_CASE("undoing an insertion leaves what others put into it") {
    text now = written(a, "ab");
    const text inserted = now.insert(a, 1, "xy");
    now.insert(c, 2, "-");
    CHECK(now.value() == "ax-yb");
    const text undone = now.erase(a, inserted);
    CHECK(now.value() == "a-b");
    CHECK(undone.context().size() == 2);
}

TEST_CASE("an offset counts what its type says, and never cuts a character") {
    const text old = written(a, "a🌍b");
    CHECK(old.size() == 3);
    CHECK(old.size<crdt::utf16>() == 4);
    CHECK(old.size<crdt::bytes>() == 6);
    CHECK(old.offset<crdt::utf16>(2) == 3);
    CHECK(old.offset(crdt::bytes{5}) == 2);
    text now = old;
    CHECK_THROWS_AS(now.insert(a, crdt::utf16{2}, "-"), crdt::inside_character);
    CHECK_THROWS_AS(now.insert(a, crdt::bytes{3}, "-"), crdt::inside_character);
    CHECK_THROWS_AS(now.insert(a, crdt::utf16{5}, "-"), crdt::out_of_range);
    CHECK(now == old);
    now.insert(a, crdt::utf16{3}, "-");
    CHECK(now.value() == "a🌍-b");
    now.erase(a, crdt::utf16{1}, crdt::utf16{2});
    CHECK(now.value() == "a-b");
}

TEST_CASE("an element is a code point, not what looks like one letter") {
    text now = written(a, "e\u0301");
    CHECK(now.size() == 2);
    now.erase(a, 1, 1);
    CHECK(now.value() == "e");
}

TEST_CASE("assigning a whole text sends what differs") {
    text now = written(a, "ab X cd");
    CHECK(now.assign(a, "ab X cd") == text{});
    const text delta = now.assign(a, "ab cd");
    CHECK(delta.context().size() == 2); // the word and a space
    CHECK(now.value() == "ab cd");
}

TEST_CASE("the changes that a merge tells make the new text of the old one") {
    joinery::gossip::random random(3);
    for (int round = 0; round < 300; ++round) {
        text one = written(a, "one two three"), two = one;
        const auto edit = [&](text& s, crdt::replica_id self) {
            for (auto n = 1 + random.below(6); n != 0; --n) {
                const auto at = static_cast<std::size_t>(random.below(s.size() + 1));
                if (random.chance(1, 2))
                    s.insert(self, at,
                             std::string(1 + random.below(3), 'a' + char(random.below(9))));
                else
                    s.erase(self, at, static_cast<std::size_t>(random.below(s.size() - at + 1)));
            }
        };
        edit(one, a);
        edit(two, b);
        std::string shown = one.value();
        one.merge<crdt::code_points>(
            two, [&](const crdt::splice& s) { shown.replace(s.offset, s.erased, s.inserted); });
        CHECK(shown == one.value());
        CHECK_FALSE(one.merge<crdt::code_points>(
            two, [](const crdt::splice&) { FAIL("nothing changes"); }));
    }
}

TEST_CASE("a copy is a value of its own") {
    const text old = written(a, "abc");
    text now = old;
    now.insert(a, 3, "d");
    CHECK(old.value() == "abc");
    CHECK(now.value() == "abcd");
}

} // namespace traps_text_test
