// SPDX-License-Identifier: Apache-2.0
// Sets and maps whose keys are integers.
#include "collection_run.hpp"

#include <cstdint>

namespace joinery::bench::driver {
namespace {

const registration integers("integers", run_collection<std::uint64_t>);

} // namespace
} // namespace joinery::bench::driver
