// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "digest.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace joinery::bench::keyed::warm_up {

/// The rows that a sequential program makes of a partition that has ended. The last is the hash of
/// its final state.
inline digest expected_rows(const input& records, std::uint32_t partition) {
    std::vector<std::optional<value>> state;
    for (key_id key = 0; key < records.keys; ++key)
        state.emplace_back(records.first_value(partition, key));

    digest rows;
    const std::uint64_t last_offset = records.last_offset();
    for (std::uint64_t offset = records.keys; offset < last_offset; ++offset) {
        const change next = records.change_at(partition, offset);
        std::optional<value>& stored = state[next.key];
        if (next.is_erasure) {
            rows.add(stored ? 1 : 0);
            stored.reset();
        } else {
            if (!stored) stored = records.first_value(partition, next.key);
            rows.add(++stored->front());
        }
    }

    digest entries;
    for (key_id key = 0; key < records.keys; ++key)
        if (state[key]) entries.add(key, *state[key]);
    rows.add(entries.hash);
    return rows;
}

} // namespace joinery::bench::keyed::warm_up
