// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "csv_format.hpp"
#include "csv_framing.hpp"

#include <memory>

namespace joinery::extras::detail {

make_framing csv_format(const csv_options& options) {
    return [options](stream::job_rules rules) {
        return std::make_unique<csv_framing>(options, rules);
    };
}

} // namespace joinery::extras::detail
