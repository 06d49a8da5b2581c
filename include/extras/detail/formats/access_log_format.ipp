// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "access_framing.hpp"
#include "access_log_format.hpp"

#include <memory>

namespace joinery::extras::detail {

make_framing access_log_format(std::optional<int> shift) {
    return [shift](stream::job_rules) { return std::make_unique<access_framing>(shift); };
}

} // namespace joinery::extras::detail
