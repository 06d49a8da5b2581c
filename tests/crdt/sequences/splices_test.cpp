// SPDX-License-Identifier: Apache-2.0
// An editor that keeps its own copy of a text, and follows it by splices in its own units.
// Has generated cases.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/for_each_splice.hpp>
#include <crdt/or_map.hpp>
#include <crdt/row_map.hpp>
#include <crdt/text.hpp>
#include <testing/random_history.hpp>

namespace splices_test {

namespace crdt = joinery::crdt;
namespace testing = joinery::testing;

namespace {

const crdt::replica_id a{1}, b{2};

std::u16string to_utf16(std::string_view utf8) {
    std::u16string units;
    for (std::size_t at = 0; at < utf8.size();) {
        const auto lead = static_cast<unsigned char>(utf8[at++]);
        const unsigned trailing = lead < 0x80 ? 0 : lead < 0xE0 ? 1 : lead < 0xF0 ? 2 : 3;
        char32_t point = trailing == 0 ? lead : lead & (0x3FU >> trailing);
        for (unsigned i = 0; i < trailing; ++i)
            point = point << 6U | (static_cast<unsigned char>(utf8[at++]) & 0x3FU);
        if (trailing == 3) units += static_cast<char16_t>(0xD7C0 + (point >> 10U));
        units += static_cast<char16_t>(trailing == 3 ? 0xDC00 + (point & 0x3FFU) : point);
    }
    return units;
}

struct editors {
    std::string in_bytes;
    std::u16string in_utf16;

    auto bytes() {
        return [this](const crdt::splice& s) { in_bytes.replace(s.offset, s.erased, s.inserted); };
    }
    auto utf16() {
        return [this](const crdt::splice& s) {
            in_utf16.replace(s.offset, s.erased, to_utf16(s.inserted));
        };
    }
    bool show(const std::string& text) const {
        return in_bytes == text && in_utf16 == to_utf16(text);
    }
};

crdt::text edit(crdt::text& text, crdt::replica_id self, testing::rng& random) {
    static const std::vector<std::string> words = {"a", "Grüße", "€", "𝄞x", "日本語"};
    const std::size_t at = random.below(text.size() + 1);
    if (random.chance(1, 3)) return text.erase(self, at, random.below(text.size() - at + 1) / 2);
    return text.insert(self, at, words[random.below(words.size())]);
}

struct card {
    BOOST_HANA_DEFINE_STRUCT(card, (crdt::text, body));
    bool operator==(const card&) const = default;
};

} // namespace

TEST_CASE("an editor in bytes sees the right letters erased behind an umlaut") {
    crdt::text theirs;
    theirs.insert(a, 0, "Grüße dich");
    crdt::text mine = theirs;
    editors editor{mine.value(), {}};
    mine.merge<crdt::bytes>(theirs.erase(a, 5, 5), editor.bytes());
    CHECK(editor.in_bytes == "Grüße");
}

TEST_CASE("editors in bytes and in UTF-16 follow merges of deltas and of states") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        INFO("seed ", seed);
        testing::rng random(seed);
        crdt::text first, second, in_bytes, in_utf16;
        editors editor;
        for (int round = 0; round < 60; ++round) {
            const crdt::text delta = edit(first, a, random);
            edit(second, b, random);
            if (random.chance(1, 4)) first.merge(second);
            if (random.chance(1, 4)) second.merge(first);
            const crdt::text& news = random.chance(1, 3) ? second : delta;
            in_bytes.merge<crdt::bytes>(news, editor.bytes());
            in_utf16.merge<crdt::utf16>(news, editor.utf16());
            REQUIRE(editor.show(in_bytes.value()));
        }
    }
}

TEST_CASE("editors follow a text in a row, from the states before and after") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        INFO("seed ", seed);
        testing::rng random(seed);
        const auto write = [&](crdt::text& body, crdt::replica_id self) {
            return edit(body, self, random);
        };
        crdt::row_map<int, card> rows;
        editors editor;
        for (int round = 0; round < 40; ++round) {
            const card before = rows.find(7).value_or(card{});
            for (auto edits = random.below(4); edits != 0; --edits)
                rows.update(random.chance(1, 2) ? a : b, 7, &card::body, write);
            if (random.chance(1, 15)) rows.erase(a, 7);
            const card after = rows.find(7).value_or(card{});
            crdt::for_each_splice<crdt::bytes>(before.body, after.body, editor.bytes());
            crdt::for_each_splice<crdt::utf16>(before.body, after.body, editor.utf16());
            REQUIRE(editor.show(after.body.value()));
        }
    }
}

TEST_CASE("a change of a text in a map is one splice, and no change is none") {
    crdt::or_map<int, crdt::text> notes;
    notes.update(a, 1, [](auto& note, auto self) { return note.insert(self, 0, "pay 900 € now"); });
    const crdt::text_content before = *notes.find(1);
    notes.update(a, 1, [](auto& note, auto self) { return note.erase(self, 4, 6); });

    std::vector<std::size_t> seen;
    const auto note = [&](auto& s) { seen.insert(seen.end(), {s.offset, s.erased}); };
    crdt::for_each_splice<crdt::code_points>(before, before, note);
    CHECK(seen.empty());
    crdt::for_each_splice<crdt::code_points>(before, *notes.find(1), note);
    CHECK(seen == std::vector<std::size_t>{4, 6});
}

TEST_CASE("a callback may change the texts whose splices it gets") {
    crdt::text before;
    before.insert(a, 0, "middle");
    crdt::text after = before;
    after.insert(a, 0, "first ");
    after.insert(a, 12, " last");

    std::string buffer = before.value();
    crdt::for_each_splice<crdt::bytes>(before, after, [&](const crdt::splice& s) {
        after.insert(b, 0, "typed meanwhile ");
        buffer.replace(s.offset, s.erased, s.inserted);
    });
    CHECK(buffer == "first middle last");
}

template <class Text>
constexpr bool follows_without_unit = requires(Text text, void (*f)(const crdt::splice&)) {
    text.merge(text, f);
} || requires(Text text, void (*f)(const crdt::splice&)) { crdt::for_each_splice(text, text, f); };

TEST_CASE("splices have no default unit, which would cut a string inside a character") {
    CHECK_FALSE(follows_without_unit<crdt::text>);
}

TEST_CASE("a long paste is one splice, also in place of a selection") {
    crdt::text mine;
    mine.insert(a, 0, "one two three");
    crdt::text theirs = mine;
    const std::string pasted(10'000, 'p');
    theirs.erase(b, 4, 3);
    theirs.insert(b, 4, pasted);
    int calls = 0;
    const auto check = [&](const crdt::splice& s) {
        ++calls;
        CHECK((s.offset == 4 && s.erased == 3 && s.inserted == pasted));
    };
    crdt::for_each_splice<crdt::bytes>(mine, theirs, check);
    mine.merge<crdt::bytes>(theirs, check);
    CHECK(calls == 2);
}

} // namespace splices_test
