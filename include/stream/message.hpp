// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "timestamp.hpp"

#include <cstdint>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>

namespace joinery::stream {

/// A header of a message, a column of a CSV row, or a member of a JSON object.
struct header {
    std::string_view name;
    std::string_view value;
};

/// How far a file is read. The source chooses the id, which is not 0 and survives a rename.
struct bookmark {
    std::uint64_t file = 0;
    std::uint64_t end = 0; ///< the byte behind a record

    friend bool operator==(const bookmark&, const bookmark&) = default;
};

/// A record of a live job, with all that its source knows of it. The views are valid until the
/// partition is polled or sought again.
struct message {
    std::uint64_t offset = 0; ///< ascending within the partition; gaps are fine
    std::string_view bytes = {};
    std::string_view key = {};
    std::optional<stream::timestamp> timestamp = {};
    std::span<const header> headers = {};
    /// If it is not empty, the record is bad for every reader alike, and this says why.
    std::string_view problem = {};
    stream::bookmark bookmark = {}; ///< set by sources of files that change

    /// The value of a header. Throws if there is none.
    std::string_view text(std::string_view name) const {
        for (const header& each : headers)
            if (each.name == name) return each.value;
        throw std::invalid_argument("no field " + std::string(name));
    }
};

} // namespace joinery::stream
