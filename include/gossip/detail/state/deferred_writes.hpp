// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/entries.hpp"
#include "../../../wire/codec.hpp"

#include <cstddef>
#include <cstdint>

namespace joinery::gossip::detail {

/// Writes of peers that were refused for their stamps. They are merged when those are due, and
/// then replace what was written to the same keys meanwhile.
///
/// Invariant  it has no horizon, which does no harm once it is due, and nothing that is due so late
///            that it would block a key for good. When it is full, it starts again.
template <crdt::replicated State>
class deferred_writes {
public:
    /// Takes an irreducible part that is due in so many milliseconds; false if it is not kept.
    bool add(const State& part, std::uint64_t due_in_ms) {
        if (due_in_ms > week_ms || crdt::removes(part)) return false;
        if (bytes_ > max_bytes) *this = {};
        if (crdt::merge(all_, part)) bytes_ += wire::encode_nested(part).size();
        return true;
    }
    const State& all() const { return all_; }

private:
    static constexpr std::uint64_t week_ms = 604'800'000;
    static constexpr std::size_t max_bytes = std::size_t{4} << 20U;

    State all_{};
    std::size_t bytes_ = 0;
};

} // namespace joinery::gossip::detail
