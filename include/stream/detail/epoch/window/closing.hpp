// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../crdt/g_counter.hpp"
#include "../../../../crdt/lattice.hpp"
#include "../../../../crdt/max_register.hpp"
#include "../../../../wire/codec.hpp"

#include <cstdint>
#include <optional>
#include <utility>

namespace joinery::stream::detail {

/// Up to where windows were closed, and how many updates of each replica lay in them then.
///
/// State      the floor; whether it was counted, which one of 0.1 is not; replica ->
///            updates in all windows that were ever closed.
/// Join       the higher floor with its counts; of equal floors the counted one, then the greater
///            counts.
struct closing {
    crdt::max_register<std::int64_t> floor;
    bool counted = false;
    crdt::g_counter held;

    bool merge(const closing& other, crdt::report* = nullptr) {
        if (same_rank(other)) return held.merge(other.held);
        if (!leq(other)) return false;
        closing copy = other; // all that can fail
        *this = std::move(copy);
        return true;
    }
    bool leq(const closing& other) const {
        if (same_rank(other)) return held.leq(other.held);
        return floor == other.floor ? other.counted : floor.leq(other.floor);
    }
    bool same_rank(const closing& other) const {
        return floor == other.floor && counted == other.counted;
    }
    bool below(std::int64_t window) const { return floor.value() && window < *floor.value(); }

    void write(wire::writer& w) const {
        floor.write(w);
        wire::put(w, counted);
        held.write(w);
    }
    void read(wire::reader& r) {
        floor.read(r);
        wire::get(r, counted);
        held.read(r);
    }

    friend bool operator==(const closing&, const closing&) = default;
};

} // namespace joinery::stream::detail
