// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../containers/linkage.hpp"
#include "framing.hpp"

#include <optional>
#include <string_view>

namespace joinery::extras::detail {

/// The factory of access_framing, or with a log_format of pattern_framing.
JOINERY_DECL make_framing access_log_format(std::optional<int> shift, std::string_view log_format);

} // namespace joinery::extras::detail

#ifndef JOINERY_COMPILED
#include "access_log_format.ipp"
#endif
