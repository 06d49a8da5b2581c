// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <extras/detail/connectors/files/text_reading.hpp>

#include <array>
#include <cstddef>

namespace fuzz {

/// The default, the guesses of older rules, or a named encoding.
inline joinery::extras::detail::text_reading some_reading(std::size_t choice) {
    constexpr std::array encodings{"UTF-8", "UTF-8", "UTF-16LE", "SHIFT_JIS"};
    joinery::extras::detail::text_reading reading(encodings.at(choice % encodings.size()));
    if (choice % encodings.size() == 0) reading.rules = joinery::stream::job_rules::v0_6;
    return reading;
}

} // namespace fuzz
