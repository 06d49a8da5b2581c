// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// A peer can put brackets anywhere. Whatever decodes must be a text that can be read and edited.
#include <cstddef>
#include <optional>
#include <string>

#include <doctest/doctest.h>

#include <crdt/undo_history.hpp>

#include "editor_binding.hpp"

namespace rich_damage_test {

using namespace editor_binding;

namespace {

rich_text edit_at_random(rich_text& text, replica_id self, rng& random) {
    const edit change = typist().next(text.size(), random);
    return apply(change, text, self, change.at, change.n);
}

/// It has restored copies, and the ranges that races leave.
rich_text text_of_two_writers(rng& random) {
    rich_text mine, theirs;
    crdt::undo_history<rich_text> history;
    const auto update = [&](rich_text& text, replica_id self) {
        return edit_at_random(text, self, random);
    };
    for (int round = 0; round < 10; ++round) {
        history.record(update)(mine, {1});
        if (random.chance(1, 4)) history.undo()(mine, {1});
        update(theirs, {2});
        if (random.chance(1, 2)) mine.merge(theirs);
        if (random.chance(1, 2)) theirs.merge(mine);
    }
    return mine;
}

std::optional<rich_text> decoded(const buffer& bytes) {
    try {
        return wire::decode<rich_text>(bytes);
    } catch (const wire::decode_error&) {
        return std::nullopt;
    }
}

void check_valid(const rich_text& text) {
    const std::optional<rich_text> copy = decoded(wire::encode(text));
    expect(copy == text, "a state does not survive its encoding");
    expect(copy->spans() == text.spans(), "a decoded copy has other spans");
    std::string letters;
    for (const crdt::text_span& span : text.spans()) letters += span.text;
    expect(letters == text.value(), "the spans have other letters than the text");
}

void check_editable(rich_text& text, rng& random) {
    rich_text reader = through_bytes(text);
    for (int i = 0; i < 4; ++i)
        reader.merge(through_bytes(edit_at_random(text, {1 + random.below(2)}, random)));
    check_valid(text);
    expect(reader == text, "the deltas do not add up to the state");
}

/// The two may hold different contents under one dot.
void check_mergeable(const rich_text& intact, const rich_text& damaged) {
    rich_text merged = through_bytes(intact);
    check_valid(merged); // builds the index, which the merge has to keep right
    merged.merge(damaged);
    check_valid(merged);
}

} // namespace

TEST_CASE("rich_text: damaged bytes are refused, or give a canonical text that can be edited") {
    std::size_t accepted = 0;
    play_seeds(1000, [&](rng& random) {
        const rich_text intact = text_of_two_writers(random);
        for (int i = 0; i < 100; ++i) {
            buffer bytes = wire::encode(intact);
            bytes[index_below(bytes.size(), random)] ^= std::byte{1} << random.below(8);
            std::optional<rich_text> damaged = decoded(bytes);
            if (!damaged) continue;
            ++accepted;
            expect(wire::encode(*damaged) == bytes, "a state has two encodings");
            check_valid(*damaged);
            check_mergeable(intact, *damaged);
            check_editable(*damaged, random);
        }
    });
    CHECK(accepted > 0);
}

} // namespace rich_damage_test
