// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/hash.hpp"
#include "../wire/reader.hpp"
#include "../wire/writer.hpp"
#include "step.hpp"

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace joinery::stream {

/// Why a partition counts no further. The first one found stays.
enum class stop_reason : std::uint8_t {
    two_results,   ///< the same input gave two states: the job is not deterministic
    input_changed, ///< the input is not the one that was counted
    bad_record,    ///< the job threw
    other_base     ///< two runs were asked for one name, and others began from the other's choice
};

/// The offsets from `first` to before `end`.
struct missing_range {
    std::uint64_t first = 0;
    std::uint64_t end = 0;

    std::string text() const {
        return "offsets " + std::to_string(first) + " to " + std::to_string(end - 1);
    }
    friend bool operator==(const missing_range&, const missing_range&) = default;
};

/// Why and where a partition has stopped.
struct partition_failure {
    static constexpr std::string_view schema_name = "contradiction";

    stop_reason why = stop_reason::two_results;
    position at;
    wire::digest one; ///< two_results: the two states
    wire::digest other;

    /// The failure for records that were removed before they were read. Stored jobs have it as
    /// input_changed, with the range of offsets in `one`.
    static partition_failure loss(const position& after, const missing_range& gone) {
        return {stop_reason::input_changed, after, {gone.first, gone.end}, {}};
    }
    /// What was removed from the input before it was counted, if that is the reason.
    std::optional<missing_range> missing() const {
        const auto& [first, end] = one;
        if (why != stop_reason::input_changed || first >= end) return std::nullopt;
        return missing_range{first, end};
    }

    void write(wire::writer& w) const {
        w.u8(static_cast<std::uint8_t>(why));
        at.write(w);
        one.write(w);
        other.write(w);
    }
    void read(wire::reader& r) {
        const auto number = r.u8();
        if (number > 3) r.fail(wire::errc::bad_value);
        why = static_cast<stop_reason>(number);
        at.read(r);
        one.read(r);
        other.read(r);
    }

    friend auto operator<=>(const partition_failure&, const partition_failure&) = default;
};

} // namespace joinery::stream
