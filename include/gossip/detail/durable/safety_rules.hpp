// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

namespace joinery::gossip::detail {

/// The values of replica_rules.
struct safety_rules {
    bool tells_what_is_stored;
    bool asks_first;
    bool heeds_news;
    std::uint64_t least_log;
};

} // namespace joinery::gossip::detail
