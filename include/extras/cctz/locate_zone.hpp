// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/time_zone.hpp"

#include <cctz/time_zone.h>

#include <chrono>
#include <map>
#include <mutex>
#include <stdexcept>
#include <string>

namespace joinery::extras {

namespace detail {

inline stream::time_zone rules_of_zone(const cctz::time_zone& zone) {
    const auto offset = [&](auto time) { return std::chrono::seconds(zone.lookup(time).offset); };
    auto at = cctz::convert(cctz::civil_second(1800), cctz::utc_time_zone());
    stream::time_zone rules(offset(at));
    // A fixed range, since versions of cctz and of the files differ in how far they go.
    for (cctz::time_zone::civil_transition next;
         zone.next_transition(at, &next) && next.to.year() < 2200;) {
        const auto found = zone.lookup(next.to).trans;
        if (found <= at)
            throw std::invalid_argument("cctz cannot read the rules of " + zone.name());
        at = found;
        rules.add(at, offset(at));
    }
    // cctz 2.3 drops the yearly rule of some slim files, such as Lisbon's ",M3.5.0/1,M10.5.0".
    if (zone.description().find(",M") != std::string::npos &&
        zone.lookup(rules.transitions().back().at).cs.year() < 2199)
        throw std::invalid_argument("cctz lacks the later rules of " + zone.name() +
                                    ": compile its file with zic -b fat");
    return rules;
}

} // namespace detail

/// The zone of an IANA name such as "Europe/Berlin", or of the absolute path of a TZif file. It is
/// read once, and lives as long as the process. Throws std::invalid_argument if there is none.
/// Thread-safe.
inline const stream::time_zone* locate_zone(const std::string& name) {
    static std::mutex guard;
    static auto& zones = *new std::map<std::string, stream::time_zone>; // a job may outlive main
    const std::lock_guard lock(guard);
    if (const auto known = zones.find(name); known != zones.end()) return &known->second;
    cctz::time_zone zone;
    // cctz lists no transitions for the zones that it takes from the C library.
    if (name.starts_with("libc:") || !cctz::load_time_zone(name, &zone))
        throw std::invalid_argument("cannot load the time zone \"" + name +
                                    "\": give a name such as Europe/Berlin, and install tzdata");
    return &zones.emplace(name, detail::rules_of_zone(zone)).first->second;
}

} // namespace joinery::extras
