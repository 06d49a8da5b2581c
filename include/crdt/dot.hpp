// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "replica_id.hpp"

#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iosfwd>
#include <string>

namespace joinery::crdt {

/// The greatest event counter and the greatest counter slot: 2^63 - 1.
inline constexpr std::uint64_t max_count = (std::uint64_t{1} << 63) - 1;

/// One event: the `counter`-th (from 1) of `replica`.
/// Source  Preguiça et al. 2010, arXiv 1011.5808 (dotted version vectors).
struct dot {
    static constexpr std::string_view schema_name = "dot";

    replica_id replica;
    std::uint64_t counter = 0;

    void write(wire::writer& w) const {
        replica.write(w);
        w.varint(counter);
    }
    void read(wire::reader& r) {
        replica.read(r);
        counter = r.varint();
        if (counter == 0 || counter > max_count) r.fail(wire::errc::bad_value);
    }

    friend auto operator<=>(const dot&, const dot&) = default;
    /// What searches use: the same order, without a call.
    friend constexpr bool operator<(const dot& a, const dot& b) {
        return a.replica.value != b.replica.value ? a.replica.value < b.replica.value
                                                  : a.counter < b.counter;
    }
};

/// The replica, a colon and the counter.
template <std::same_as<dot> Dot>
std::string to_string(const Dot& d) {
    return to_string(d.replica) + ':' + std::to_string(d.counter);
}
template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out, const dot& d) {
    return out << to_string(d).c_str();
}

} // namespace joinery::crdt

template <std::same_as<joinery::crdt::dot> Dot>
struct std::hash<Dot> {
    std::size_t operator()(const Dot& d) const noexcept {
        // An odd factor keeps the counters of one replica apart, and those of neighbours.
        return std::hash<std::uint64_t>{}(d.replica.value + d.counter * 0x9e37'79b9'7f4a'7c15U);
    }
};
