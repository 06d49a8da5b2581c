// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../crdt/g_map.hpp"
#include "../../../../crdt/lattice.hpp"
#include "../../../../crdt/max_register.hpp"
#include "../../../../crdt/min_register.hpp"
#include "../../../../crdt/struct.hpp"
#include "../../../../wire/codec.hpp"
#include "window_sizes.hpp"

#include <boost/hana/define_struct.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// A key group's summary in one epoch. Its owner derives it from the group's tables.
///
/// - `windows` has only the parts that this epoch sends.
/// - `streams_closed` is the time until which all groups with a stream have closed their windows.
///   The other groups follow it.
///
/// Summaries of 0.7 lack the other fields. Only a job that needs one sets it:
///
/// - `progress` is the least event time of the inputs that records have moved in this epoch.
/// - `known_fields` is the number of fields of a program that has left further ones out.
///   It is 0 in the merge of groups that differ in their last drop, where no field is whole.
/// - `drops` is the number of the last drop_totals.
template <class Totals>
struct job_summary {
    using window_map = crdt::g_map<window_key, Totals>;
    BOOST_HANA_DEFINE_STRUCT(job_summary, (window_map, windows), (Totals, total),
                             (crdt::min_register<std::int64_t>, streams_closed),
                             (crdt::min_register<std::int64_t>, progress),
                             (crdt::min_register<std::uint32_t>, known_fields),
                             (crdt::max_register<std::uint32_t>, drops));
    bool operator==(const job_summary&) const = default;

    /// Skips the fields of a newer program. The tables keep them, and the next owner that knows
    /// them sends them again. Throws std::runtime_error for totals of another type.
    static job_summary from_bytes(std::span<const std::byte> bytes) {
        wire::error error;
        wire::detail::stored_reader r(bytes, {}, wire::unknown_fields::skip);
        auto summary = wire::detail::decode_frame<job_summary>(r, error);
        if (!summary)
            throw std::runtime_error(std::string(wire::decode_error(error).what()) +
                                     "; keep the type of the totals, or call drop_totals with a "
                                     "new number, which erases them");
        if (r.skipped_fields() != 0) summary->note_skipped_fields();
        return std::move(*summary);
    }
    void note_skipped_fields() { known_fields.assign({}, field_count()); }
    /// Only some groups have had the last drop_totals. A field of its own would be lost in the
    /// merges of 0.9, and would keep its workers from leading, since they know fewer fields.
    void note_partial_drop() { known_fields.assign({}, 0); }
    void merge_other_groups(const job_summary& other) {
        if (last_drop() != other.last_drop() && !crdt::is_bottom(*this) && !crdt::is_bottom(other))
            note_partial_drop();
        crdt::merge(*this, other);
    }
    std::uint32_t last_drop() const { return drops.value().value_or(0); }
    /// Whether all groups have had the same drops, and no program with fewer fields has left out a
    /// part of the total.
    bool has_whole_total() const {
        const auto known = known_fields.value();
        return !known || *known >= (std::max)(field_count(), 1U);
    }

private:
    static constexpr std::uint32_t field_count() {
        if constexpr (wire::reflected<Totals>)
            return []<class... Field>(wire::fields<Field...>) {
                return std::uint32_t{sizeof...(Field)};
            }(wire::fields_of<Totals>{});
        return 0;
    }
};

/// What each job_summary has, whatever the type of the totals.
struct summary_header {
    BOOST_HANA_DEFINE_STRUCT(summary_header, (crdt::max_register<std::uint32_t>, drops));
};

/// Whether this encoded job_summary is from before the drop with this number.
inline bool is_dropped_summary(std::span<const std::byte> bytes, std::uint32_t drop) {
    if (drop == 0) return false;
    wire::error error;
    std::size_t skipped = 0;
    const auto header = wire::try_decode_skipping<summary_header>(bytes, {}, error, skipped);
    return header && header->drops.value().value_or(0) < drop;
}

} // namespace joinery::extras::detail
