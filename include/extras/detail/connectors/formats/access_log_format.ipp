// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "access_framing.hpp"
#include "access_log_format.hpp"
#include "pattern_framing.hpp"

#include <memory>

namespace joinery::extras::detail {

make_framing access_log_format(std::optional<int> shift, std::string_view log_format) {
    if (log_format.empty())
        return [shift](stream::job_rules rules) {
            return std::make_unique<access_framing>(shift, rules);
        };
    return [pattern = access_pattern(log_format)](stream::job_rules rules) {
        return std::make_unique<pattern_framing>(pattern, rules);
    };
}

} // namespace joinery::extras::detail
