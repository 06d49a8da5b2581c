// SPDX-License-Identifier: Apache-2.0
// Sets and maps whose keys are strings.
#include "collection_run.hpp"

#include <crdt/unordered_lww_map.hpp>

#include <string>

namespace joinery::bench::driver {
namespace {

void run_with_strings(const arguments& given, figures& measured) {
    using unordered = types::lww_map<std::string, crdt::unordered_lww_map>;
    if (given.at(1) == "unordered_lww_map")
        collection_run<unordered>::repeat(given, measured);
    else
        run_collection<std::string>(given, measured);
}

const registration short_keys("strings", run_with_strings);
const registration long_keys("long-strings", run_with_strings);
const registration new_keys("new-keys", run_with_strings);

} // namespace
} // namespace joinery::bench::driver
