// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/time_zone.hpp"

#include <cctz/time_zone.h>

#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <string>

// Zones as cctz reads them, which is wrong for some slim files. They serve only to recognise the
// jobs that release 0.4 began.
namespace joinery::extras::detail {

inline std::optional<stream::time_zone> read_with_cctz(const std::string& name) try {
    cctz::time_zone zone;
    if (!cctz::load_time_zone(name, &zone)) return std::nullopt;
    const auto offset = [&](auto time) { return std::chrono::seconds(zone.lookup(time).offset); };
    auto at = cctz::convert(cctz::civil_second(1800), cctz::utc_time_zone());
    stream::time_zone rules(offset(at));
    cctz::time_zone::civil_transition next;
    while (zone.next_transition(at, &next) && next.to.year() < 2200) {
        const auto found = zone.lookup(next.to).trans;
        if (found <= at) return std::nullopt;
        at = found;
        rules.add(at, offset(at));
    }
    return rules;
} catch (const std::invalid_argument&) {
    return std::nullopt;
}

/// Null if 0.4 refused the zone. Thread-safe.
inline const stream::time_zone* reading_of_0_4(const std::string& name) {
    static std::mutex guard;
    static auto& zones = *new std::map<std::string, std::optional<stream::time_zone>>;
    const std::lock_guard lock(guard);
    if (!zones.contains(name)) zones[name] = read_with_cctz(name);
    const std::optional<stream::time_zone>& zone = zones[name];
    return zone ? &*zone : nullptr;
}

} // namespace joinery::extras::detail
