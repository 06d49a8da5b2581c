// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "consumer_context.hpp"
#include "source_port.hpp"

#include <cstdint>
#include <exception>
#include <optional>
#include <string>

namespace joinery::extras::detail {

/// The end of an input's committed records, or nothing if its source throws. A program's own
/// source may always throw for end_of_time, or overflow on it and answer too early.
inline std::optional<std::uint64_t> try_stable_end(const consumer_context& context,
                                                   source_port& source, std::uint32_t partition,
                                                   const std::string& input) {
    try {
        return source.offset_at(partition, stream::end_of_time);
    } catch (const std::exception& failed) {
        context.log(log_level::warning, "source_warning",
                    "cannot find the end of the input " + input + ": " + failed.what());
        return std::nullopt;
    }
}

} // namespace joinery::extras::detail
