// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../containers/linkage.hpp"
#include "../../../csv_options.hpp"
#include "framing.hpp"

namespace joinery::extras::detail {

/// The factory of csv_framing.
JOINERY_DECL make_framing csv_format(const csv_options& options);

} // namespace joinery::extras::detail

#ifndef JOINERY_COMPILED
#include "csv_format.ipp"
#endif
