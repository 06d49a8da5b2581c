// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../plan.hpp"
#include "../../submission.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::stream::detail {

/// Whether a submission has exactly the key groups that the plan gives its member.
inline bool groups_fit(const submission& what, const plan& under) {
    const auto owned = under.groups_of(what.member);
    return std::equal(
        owned.begin(), owned.end(), what.groups.begin(), what.groups.end(),
        [](std::uint32_t group, const group_root& each) { return group == each.group; });
}

/// Whether these are submissions of exactly the members and their groups.
inline bool list_fits(const std::vector<submission>& list, const plan& under) {
    if (list.size() != under.members.size()) return false;
    std::size_t groups = 0;
    for (std::size_t i = 0; i < list.size(); ++i) {
        if (list[i].member != under.members[i]) return false;
        groups += list[i].groups.size();
        for (const group_root& each : list[i].groups)
            if (each.group >= under.owners.size() || under.owners[each.group] != i) return false;
    }
    return groups == under.owners.size();
}

} // namespace joinery::stream::detail
