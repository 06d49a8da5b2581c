// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/records.hpp"

namespace joinery::extras {

// Defined in storage/.
using storage::store_result;
using storage::tell;

} // namespace joinery::extras
