// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../time_zone.hpp"
#include "../../timestamp.hpp"
#include "field_text.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string_view>

// What the abbreviation of a zone means.
namespace joinery::stream::detail {

/// The hours east of UTC. CST, IST and BST are missing because each names several zones.
inline std::optional<int> common_offset(std::string_view name) {
    struct named {
        std::string_view name;
        int hours;
    };
    static constexpr named zones[] = {{"z", 0},    {"utc", 0},  {"gmt", 0},  {"ut", 0},
                                      {"est", -5}, {"edt", -4}, {"cdt", -5}, {"mst", -7},
                                      {"mdt", -6}, {"pst", -8}, {"pdt", -7}, {"cet", 1},
                                      {"cest", 2}, {"eet", 2},  {"eest", 3}, {"jst", 9}};
    for (const named& each : zones)
        if (equal_but_for_case(name, each.name)) return each.hours;
    return std::nullopt;
}

struct own_offset {
    std::optional<std::chrono::milliseconds> east;
    bool is_repeated = false; ///< the clocks went back and the name stayed, as in Moscow in 2014
};

/// What a zone means by a name at a local time. A name that is not in force then counts if it is
/// within a year, so that both seasons' names are known and abandoned ones are not.
inline own_offset offset_in(const time_zone& zone, std::string_view name, timestamp local) {
    constexpr std::chrono::days year{366};
    const auto all = zone.abbreviations();
    auto each = std::ranges::upper_bound(all, local - year, {}, &time_zone::abbreviation::from);
    if (each != all.begin()) --each;
    own_offset found;
    bool is_in_force = false;
    for (; each != all.end() && each->from <= local + year; ++each) {
        if (!equal_but_for_case(name, each->name)) continue;
        const timestamp time = local - each->offset;
        const bool fits = each->from <= time && (each + 1 == all.end() || time < each[1].from);
        if (fits || !is_in_force) found = {each->offset, is_in_force};
        is_in_force = is_in_force || fits;
    }
    return found;
}

} // namespace joinery::stream::detail
