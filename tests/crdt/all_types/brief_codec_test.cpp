// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// The codec of brief messages does what the general one does, and takes the usual deltas.
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "../support/seeded_cases.hpp"
#include "../support/two_codecs.hpp"

namespace brief_codec_test {

namespace {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;
using seeded_cases::expect;
using seeded_cases::index_below;
using seeded_cases::rng;
using two_codecs::bytes;
using two_codecs::general_bytes;
using two_codecs::state;

constexpr std::size_t brief_fields = 10;

std::uint64_t any_number(rng& random) { return random.next() >> random.below(64); }

/// Few words, with lengths around those at which a field or a message is too long.
std::string any_word(rng& random) {
    constexpr std::array<std::size_t, 10> lengths{0, 1, 1, 1, 15, 16, 80, 104, 126, 230};
    const std::size_t length = lengths.at(index_below(lengths.size(), random));
    return std::string(length < 80 ? length : length + index_below(12, random), 'w');
}

/// Changes one field, and returns the delta.
state change(state& all, std::size_t field, crdt::replica_id self, rng& random) {
    const std::string key = any_word(random), word = any_word(random);
    const std::uint64_t number = any_number(random), amount = 1 + (number >> 12U);
    const crdt::stamp_t stamp = any_number(random);
    const bool removes = random.chance(1, 4);
    const auto count = [&](auto& sum, auto id) {
        return removes ? sum.decrement(id, amount) : sum.increment(id, amount);
    };
    const auto write_row = [&](auto& row, auto id) {
        two_codecs::row delta;
        if (!removes) delta.hits = row.hits.increment(id, amount);
        if (number % 2 == 0 || removes) delta.name = row.name.assign(id, stamp, word);
        return delta;
    };
    const auto label = [&](auto& set, auto id) { return set.add(id, word); };
    const auto write_cell = [&](auto& columns, auto id) {
        return columns.update(id, key, [&](auto& cell, auto writer) {
            return cell.assign(writer, static_cast<std::uint16_t>(number));
        });
    };
    const auto small = static_cast<std::int32_t>(number % 3) - 1;

    state delta;
    if (field == 0) delta.visits = all.visits.increment(self, amount);
    if (field == 1) delta.clock = all.clock.increment(self);
    if (field == 2) delta.level = all.level.assign(self, stamp, static_cast<std::int16_t>(number));
    if (field == 3)
        delta.names =
            removes ? all.names.erase(self, stamp, key) : all.names.put(self, stamp, key, word);
    if (field == 4)
        delta.amounts = all.amounts.update(self, static_cast<std::uint32_t>(number), count);
    if (field == 5) delta.table = all.table.update(self, key, write_row);
    if (field == 6)
        delta.numbers = removes ? all.numbers.remove(self, small) : all.numbers.add(self, small);
    if (field == 7) delta.note = removes ? all.note.clear(self) : all.note.assign(self, word);
    if (field == 8)
        delta.labels = removes ? all.labels.erase(self, key) : all.labels.update(self, key, label);
    if (field == 9)
        delta.cells =
            removes ? all.cells.erase(self, small) : all.cells.update(self, small, write_cell);
    if (field == brief_fields) delta.peak = all.peak.assign(self, small);
    return delta;
}

bytes damaged(bytes message, rng& random) {
    const std::size_t place = index_below(message.size(), random);
    const auto at = message.begin() + static_cast<std::ptrdiff_t>(place);
    switch (random.below(8)) {
        case 0: message.resize(place); break;
        case 1: message.erase(at); break;
        case 2: message.insert(at + 1, std::byte{0}); break;
        case 3: *at = static_cast<std::byte>(random.below(4)); break;
        case 4: *at ^= static_cast<std::byte>(1U << random.below(8)); break;
        case 5: // a varint that is longer than it must be
            *at |= std::byte{0x80};
            message.insert(at + 1, std::byte{0});
            break;
        case 6: // one that gains a high bit
            *at |= std::byte{0x80};
            message.insert(message.insert(at + 1, std::byte{1}), 6 + index_below(3, random),
                           std::byte{0x80});
            break;
        default: // one that is large, or too large
            *at = static_cast<std::byte>(random.below(3));
            message.insert(at, 1 + index_below(9, random), std::byte{0xff});
    }
    return message;
}

wire::limits any_limits(rng& random) {
    wire::limits allowed;
    if (random.chance(1, 16)) allowed.max_bytes = index_below(100, random);
    if (random.chance(1, 16)) allowed.max_items = index_below(8, random);
    if (random.chance(1, 16)) allowed.max_depth = index_below(6, random);
    return allowed;
}

template <class T>
void compare_codecs(const T& value, rng& random) {
    const bytes message = general_bytes(value);
    expect(wire::encode_nested(value) == message, "a delta has other bytes");
    const auto compare = [&](const bytes& tried) {
        const char* const difference = two_codecs::disagreement<T>(tried, any_limits(random));
        expect(difference == nullptr, difference);
    };
    compare(message);
    for (int n = 0; n < 12; ++n) compare(damaged(message, random));
}

void compare_frames(const state& value, rng& random) {
    const bytes whole = wire::encode(value);
    expect(whole == wire::encode_as(value, wire::format_version), "a frame has other bytes");
    for (const bytes& tried : {whole, damaged(whole, random), damaged(whole, random)}) {
        const wire::limits allowed = any_limits(random);
        wire::error why{wire::errc::bad_magic, 1, {}, true}, expected;
        wire::reader r(tried, allowed);
        expect(wire::try_decode<state>(tried, allowed, why) ==
                   wire::detail::decode_frame<state>(r, expected),
               "a frame has another value");
        expect(why.code == expected.code && why.offset == expected.offset &&
                   why.newer == expected.newer,
               "a frame has another error");
    }
}

template <class T>
bool is_read_and_written_briefly(const T& value) {
    wire::detail::brief_writer out;
    T read{};
    return wire::detail::write_brief(out, value) &&
           wire::detail::read_brief(wire::detail::brief_reader(out.bytes()), read) && read == value;
}

/// Only what cannot throw is decoded briefly.
crdt::g_counter first_visit() noexcept { return crdt::g_counter{}.increment({1}); }

struct initialised {
    crdt::g_counter visits = first_visit();
    crdt::g_counter likes;
    bool operator==(const initialised&) const = default;
};

/// It has other bytes than its base.
struct marked_counter : crdt::g_counter {
    void write(wire::writer& w) const {
        w.u8(7);
        crdt::g_counter::write(w);
    }
};

} // namespace

} // namespace brief_codec_test

BOOST_HANA_ADAPT_STRUCT(brief_codec_test::initialised, visits, likes);

namespace brief_codec_test {

TEST_CASE("both codecs write the same bytes, and accept the same") {
    seeded_cases::play_seeds(200, [](rng& random) {
        state all;
        for (int step = 0; step < 60; ++step) {
            const crdt::replica_id self{random.chance(1, 2) ? 1 : any_number(random)};
            const auto any_change = [&] {
                return change(all, index_below(brief_fields + 1, random), self, random);
            };
            state delta = any_change();
            while (random.chance(1, 3)) crdt::merge(delta, any_change());

            compare_codecs(delta, random);
            compare_frames(delta, random);
            wire::for_each_field<state>([&]<class Field>(Field) {
                if (!wire::detail::is_zero(Field::get(delta)))
                    compare_codecs(Field::get(delta), random);
            });
        }
    });
}

TEST_CASE("the delta of a short write, overwrite or removal is brief") {
    const crdt::replica_id anna{1}, bert{2};
    state all;
    const auto check = [](auto field, const auto& change) {
        state delta;
        delta.*field = change;
        CHECK(is_read_and_written_briefly(change));
        CHECK(is_read_and_written_briefly(delta));
    };
    const auto label = [](auto& set, auto id) { return set.add(id, "urgent"); };
    const auto sell = [](auto& sum, auto id) { return sum.decrement(id); };
    for (int round = 0; round < 300; ++round) // the dots reach a second chunk
        for (const crdt::replica_id self : {anna, anna, bert}) {
            check(&state::visits, all.visits.increment(self));
            check(&state::clock, all.clock.increment(self));
            check(&state::level, all.level.assign(self, 1, -7));
            check(&state::names, all.names.put(self, std::uint64_t{1} << 57U, "door", "open"));
            check(&state::names, all.names.erase(self, 5, "window"));
            check(&state::amounts, all.amounts.update(self, 4, sell));
            check(&state::numbers, all.numbers.add(self, -1));
            check(&state::numbers, all.numbers.remove(self, -1));
            check(&state::note, all.note.assign(self, "call back"));
            check(&state::labels, all.labels.update(self, "ticket", label));
        }
}

TEST_CASE("a brief message replaces a value, and refused bytes leave it") {
    two_codecs::titles earlier, later;
    earlier.put({1}, 1, "door", "open");
    later.put({1}, 2, "window", "shut");
    const bytes message = wire::encode_nested(later);

    two_codecs::titles value = earlier;
    CHECK_FALSE(wire::decode_nested(std::span(message).first(message.size() - 1), value));
    CHECK(value == earlier);
    CHECK(wire::decode_nested(message, value));
    CHECK(value == later);
}

TEST_CASE("a field that a brief message lacks is zero, whatever its initialiser") {
    const initialised sent{.visits = {}, .likes = crdt::g_counter{}.increment({2})};
    CHECK(wire::decode<initialised>(wire::encode(sent)) == sent);

    using pages = crdt::g_map<std::string, initialised>;
    CHECK(two_codecs::disagreement<pages>(general_bytes(pages::lift("home", sent))) == nullptr);
}

TEST_CASE("a type that is derived from a CRDT keeps its own bytes") {
    marked_counter value;
    value.increment({1});
    CHECK(wire::encode_nested(value).front() == std::byte{7});
}

} // namespace brief_codec_test
