// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>

namespace joinery::stream::detail::keyed {

enum class reserved_table : std::uint8_t {
    catalog = 0,
    batches = 101,
    sink_key,
    inputs,
    watermark,
    // In checkpoints of 0.6 the following tables are absent or stale.
    topics,
    dead_letter_details,
    changed_inputs,
    chunk_types,
    row_types,
    layouts,
    row_layouts,
    drops,
    open_windows,
    merged_windows,
    window_marks,
    totals,
    // So are these in checkpoints of 0.7.
    periods,
    input_notes,
    totals_drops
};

/// The first byte of a table's keys.
struct table_id {
    static constexpr int max_own = 100;
    static constexpr std::uint8_t index_bit = 128; ///< for the deadlines of an expiring table

    // NOLINTBEGIN(google-explicit-constructor)
    table_id(int number) : byte(static_cast<std::uint8_t>(number)) {
        if (number < 1 || number > max_own)
            throw std::invalid_argument("keyed_state: the id of a table is 1 to 100");
    }
    table_id(reserved_table which) : byte(static_cast<std::uint8_t>(which)) {}
    // NOLINTEND(google-explicit-constructor)

    std::uint8_t byte;
};

/// The key of the record that `where` has about a table.
inline std::string key_about(std::uint8_t table, reserved_table where) {
    return {static_cast<char>(where), static_cast<char>(table)};
}

} // namespace joinery::stream::detail::keyed
