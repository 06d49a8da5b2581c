// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "access_framing.hpp"
#include "access_log_format.hpp"

#include <memory>

namespace joinery::extras::detail {

make_framing access_log_format(std::optional<int> shift, std::string_view log_format) {
    std::optional<access_pattern> pattern;
    if (!log_format.empty()) pattern.emplace(log_format);
    return [shift, pattern](stream::job_rules rules) {
        return std::make_unique<access_framing>(shift, rules, pattern);
    };
}

} // namespace joinery::extras::detail
