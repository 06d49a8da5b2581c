// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/codec.hpp"
#include "detail/sequence/place_bytes.hpp"

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::crdt {

/// To which neighbour of a gap an anchor belongs: it stands before the element that follows, or
/// after the one that precedes.
enum anchor_side : std::uint8_t { before, after };

/// A place in a text or a list that stays between the same elements, whatever comes and goes. It is
/// a value: store it, send it, put it into a set.
///
/// State      the bytes of an element's place, and a side of it; without a place, an end.
/// Value      the sequence tells its offset. Nothing has to exist, not even the element.
/// Invariant  anchors of one sequence ascend from its start to its end. One of an element that
///            an undo has restored is an exception: it still sorts at the element's old place.
class anchor {
public:
    static constexpr std::string_view schema_name = "anchor";

    /// The start of every sequence.
    anchor() = default;
    /// One of its ends: after nothing is the start, before nothing the end.
    explicit anchor(anchor_side side) : side_(side) {}

    void write(wire::writer& w) const {
        wire::put(w, place_);
        w.u8(side_);
    }
    void read(wire::reader& r) {
        wire::get(r, place_);
        const auto side = r.u8();
        side_ = side == before ? before : after;
        if (side > after || (!place_.empty() && !detail::place_of_bytes(place_, true)))
            r.fail(wire::errc::bad_value);
        if (!r.ok()) *this = {};
    }

    friend std::strong_ordering operator<=>(const anchor& a, const anchor& b) {
        if (const auto by_end = a.end() <=> b.end(); by_end != 0) return by_end;
        if (const auto by_place = a.place_.compare(b.place_); by_place != 0) return by_place <=> 0;
        return a.side_ <=> b.side_;
    }
    friend bool operator==(const anchor&, const anchor&) = default;

private:
    friend struct detail::anchor_access;

    /// -1 and 1 for the ends of a sequence.
    int end() const { return !place_.empty() ? 0 : (side_ == after ? -1 : 1); }

    std::string place_;
    anchor_side side_ = after;
};

namespace detail {

/// How sequences make anchors and find them.
struct anchor_access {
    static anchor make(const sequence_place& element, anchor_side side) {
        anchor made(side);
        if (element) made.place_ = place_bytes(element);
        return made;
    }
    static anchor_side side(const anchor& of) { return of.side_; }
    /// Nothing for an end.
    static std::optional<free_place> place(const anchor& of) {
        return of.place_.empty() ? std::nullopt : place_of_bytes(of.place_);
    }
};

} // namespace detail
} // namespace joinery::crdt
