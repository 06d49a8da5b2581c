// SPDX-License-Identifier: Apache-2.0
// Each allocation of each change of a text or a list fails in turn: the change is there or it is
// not, and what is left can be read and joined.
#include <cstddef>
#include <cstdint>
#include <new>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/list.hpp>
#include <crdt/or_map.hpp>
#include <crdt/text.hpp>
#include <gossip/random.hpp>

#include "../support/scarce_memory.hpp"

namespace text_memory_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using joinery::testing::allocations_left;
using joinery::testing::runs_out;
using joinery::testing::unlimited;

namespace {

const crdt::replica_id a{1}, b{2}, c{3};

template <class S, class Change>
void check_change(const char* what, const S& before, const Change& change, bool whole = true) {
    S after = before;
    change(after);
    for (std::size_t n = 0; n < 3000; ++n) {
        INFO(what, ", ", n, " allocations");
        S state = before;
        if (!runs_out(state, n, change)) {
            CHECK(state == after);
            return;
        }
        wire::error why;
        const auto read = wire::try_decode<S>(wire::encode(state), {}, why);
        REQUIRE(read);
        CHECK(*read == state);
        CHECK(crdt::join(state, after) == after);
        if (whole) CHECK((state == before || state == after));
        if (state != before) continue;
        change(state);
        CHECK(state == after);
    }
    FAIL("does not end");
}

} // namespace

TEST_CASE("a text that runs out of memory is as it was, or changed") {
    crdt::text text;
    text.insert(a, 0, std::string(300, 'x'));
    joinery::gossip::random random(1);
    for (int i = 0; i < 60; ++i) {
        text.insert(i % 2 == 0 ? a : b, static_cast<std::size_t>(random.below(text.size())), "é");
        text.erase(a, static_cast<std::size_t>(random.below(text.size() - 3)), 2);
    }
    crdt::text other = text;
    other.insert(c, 100, "many words");
    other.erase(c, 50, 20);
    for (const crdt::text& before :
         {crdt::text{}, text, wire::decode<crdt::text>(wire::encode(text))}) {
        const auto size = before.size();
        const auto check = [&](const char* what, const auto& change) {
            check_change(what, before, change);
            crdt::text author = before;
            const crdt::text delta = change(author);
            check_change("its delta", before, [&](crdt::text& s) { s.merge(delta); });
        };
        check("typing", [&](crdt::text& s) { return s.insert(a, size / 2, "x"); });
        check("a paste",
              [&](crdt::text& s) { return s.insert(c, size / 3, std::string(5000, 'y')); });
        if (size == 0) continue;
        check("a backspace", [&](crdt::text& s) { return s.erase(b, size / 2, 1); });
        check("an erasure", [&](crdt::text& s) { return s.erase(b, size / 4, size / 2); });
        check_change("a merge", before, [&](crdt::text& s) { s.merge(other); }, false);
    }
}

TEST_CASE("so is an empty text that gets a word, and one that gets many holes") {
    crdt::text text;
    text.insert(a, 0, std::string(60, 'x'));
    crdt::text holes = text;
    for (std::size_t at = 1; at < 20; ++at) holes.erase(b, at, 1);
    check_change("holes", text, [&](crdt::text& s) { s.merge(holes); });
    text.insert(b, 0, "y");
    text.clear(a);
    const crdt::text word = crdt::text().insert(c, 0, "aéb");
    check_change("a word", text, [&](crdt::text& s) { s.merge(word); });
}

TEST_CASE("a list that runs out of memory is as it was, or changed") {
    const std::string word = "a word that does not fit into a string itself";
    crdt::list<std::string> list;
    for (int i = 0; i < 40; ++i) list.insert(i % 3 == 0 ? a : b, list.size() / 2, word);
    for (const auto& before : {crdt::list<std::string>{}, list}) {
        const auto insert = [&](auto& s) { return s.insert(c, before.size() / 2, {word, word}); };
        check_change("an insertion", before, insert);
        auto author = before;
        const auto delta = insert(author);
        check_change("its delta", before, [&](auto& s) { s.merge(delta); });
        if (!before.empty())
            check_change("an erasure", before, [&](auto& s) { return s.erase(a, 5, 9); });
    }
}

TEST_CASE("a map of texts that runs out of memory is as it was, or sound") {
    using map = crdt::or_map<std::string, crdt::text>;
    map before;
    const auto write = [](map& m, const char* key, const char* what) {
        return m.update(c, key, [&](auto& t, auto self) { return t.insert(self, 0, what); });
    };
    write(before, "one", "some words");
    write(before, "two", "and others");
    for (const char* key : {"one", "three"})
        check_change("words", before, [&](map& m) { return write(m, key, "more words"); }, false);
}

} // namespace text_memory_test
