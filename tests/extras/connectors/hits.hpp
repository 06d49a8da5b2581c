// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stream/aggregate.hpp>
#include <stream/worker.hpp>

#include <cstdint>
#include <string>

namespace extras_test {

struct hits {
    BOOST_HANA_DEFINE_STRUCT(hits, (joinery::stream::count, all));
};
/// Shared by the jobs over logs, so that it is compiled once.
using hits_worker =
    joinery::stream::worker<joinery::stream::aggregate_job<std::string, hits, std::int64_t>>;

} // namespace extras_test
