// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../containers/function_ref.hpp"

#include <cstddef>

namespace joinery::extras::detail {

/// Processes some records of the partition with this index. Returns whether there may be more.
using partition_feeder = containers::function_ref<bool(std::size_t)>;

/// Gives so many partitions one turn, as a feed_pool does. Returns whether there may be more.
using feed_schedule = containers::function_ref<bool(std::size_t, partition_feeder)>;

} // namespace joinery::extras::detail
