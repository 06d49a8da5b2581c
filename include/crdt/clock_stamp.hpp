// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "error.hpp"
#include "lattice.hpp"

#include <concepts>
#include <cstdint>
#include <format>

namespace joinery::crdt {

/// The stamp of a write that happens now, from hybrid_clock::tick or an engine's next_stamp.
///
/// A write with it is raised above the stamp that it replaces, so it takes effect even if another
/// clock is ahead. It converts to a plain number, which is never raised.
class clock_stamp {
public:
    clock_stamp() = default;
    /// It is raised above no stamp that is later than `latest_ms`.
    constexpr explicit clock_stamp(stamp_t stamp, std::uint64_t latest_ms = ~std::uint64_t{0})
        : stamp_(stamp), latest_ms_(latest_ms) {}

    constexpr operator stamp_t() const { return stamp_; }

    /// The stamp of a write that replaces one at `replaced`. Throws clock_exhausted if that is the
    /// last stamp of all.
    constexpr stamp_t over(stamp_t replaced) const {
        if (replaced < stamp_ || replaced >> 16U > latest_ms_) return stamp_;
        if (replaced == ~stamp_t{0}) throw clock_exhausted();
        return replaced + 1;
    }

    constexpr clock_stamp& operator=(stamp_t stamp) {
        stamp_ = stamp;
        return *this;
    }
    constexpr clock_stamp& operator+=(stamp_t steps) { return *this = stamp_ + steps; }
    constexpr clock_stamp& operator++() { return *this += 1; }
    constexpr stamp_t operator++(int) { return stamp_++; }

    /// cereal and fmt see the number.
    template <class Archive>
    stamp_t save_minimal(const Archive&) const {
        return stamp_;
    }
    template <class Archive>
    void load_minimal(const Archive&, const stamp_t& stamp) {
        *this = clock_stamp(stamp);
    }
    friend constexpr stamp_t format_as(const clock_stamp& stamp) { return stamp; }

private:
    stamp_t stamp_ = 0;
    std::uint64_t latest_ms_ = ~std::uint64_t{0};
};

/// The parameter of a last-writer-wins mutator: a clock_stamp, or a plain number. A write with a
/// plain number that is older than the one that it meets changes nothing.
class write_stamp {
public:
    constexpr write_stamp(const clock_stamp& now) : given_(now), is_from_clock_(true) {}
    template <std::convertible_to<stamp_t> Number>
    constexpr write_stamp(const Number& plain) : given_(static_cast<stamp_t>(plain)) {}

    constexpr bool is_from_clock() const { return is_from_clock_; }
    /// The stamp before it is raised.
    constexpr stamp_t given() const { return given_; }
    /// See clock_stamp::over.
    constexpr stamp_t over(stamp_t replaced) const {
        return is_from_clock_ ? given_.over(replaced) : given();
    }

private:
    clock_stamp given_;
    bool is_from_clock_ = false;
};

} // namespace joinery::crdt

template <class Char>
struct std::formatter<joinery::crdt::clock_stamp, Char>
    : std::formatter<joinery::crdt::stamp_t, Char> {};
