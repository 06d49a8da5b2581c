// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace coordination_test {

/// A guarded write that the store took. The versions of one cell say in which order.
struct effect {
    std::uint64_t version = 0;
    std::uint64_t token = 0;
    std::uint64_t who = 0;
};

/// What is wrong with the effects of the holders of one exclusive lock, or of leaders: each has the
/// store for itself from its first effect to its last, and its token is greater than earlier ones.
inline std::string wrong_order(std::vector<effect> all) {
    std::sort(all.begin(), all.end(),
              [](const effect& a, const effect& b) { return a.version < b.version; });
    std::map<std::uint64_t, std::uint64_t> holders;
    for (std::size_t i = 0; i < all.size(); ++i) {
        const auto& now = all[i];
        if (i > 0 && all[i - 1].version == now.version)
            return "two writes made version " + std::to_string(now.version);
        if (i > 0 && now.token < all[i - 1].token)
            return "token " + std::to_string(now.token) + " wrote after " +
                   std::to_string(all[i - 1].token);
        if (holders.emplace(now.token, now.who).first->second != now.who)
            return "two had token " + std::to_string(now.token);
    }
    return {};
}

/// What somebody did between two moments of one clock.
struct stay {
    std::int64_t from = 0;
    std::int64_t to = 0;
    bool is_exclusive = true;
};

/// The greatest number that were there at once. An exclusive one with anybody else counts as 1000.
inline std::size_t most_at_once(const std::vector<stay>& all) {
    std::size_t most = 0;
    for (const stay& at : all) {
        std::size_t here = 0;
        bool any_exclusive = false;
        for (const stay& each : all)
            if (each.from <= at.from && at.from < each.to) {
                ++here;
                any_exclusive = any_exclusive || each.is_exclusive;
            }
        most = (std::max)(most, any_exclusive && here > 1 ? std::size_t{1000} : here);
    }
    return most;
}

/// One that enters a round of a barrier and leaves it.
struct visit {
    std::uint64_t round = 0;
    std::int64_t entered = 0;
    std::int64_t left = 0;
};

/// Whether somebody left a round before `size` had entered it.
inline bool left_early(const std::vector<visit>& all, std::size_t size) {
    return std::any_of(all.begin(), all.end(), [&](const visit& gone) {
        const auto met = std::count_if(all.begin(), all.end(), [&](const visit& each) {
            return each.round == gone.round && each.entered <= gone.left;
        });
        return static_cast<std::size_t>(met) < size;
    });
}

/// A call to one cell, which began and ended at these moments.
struct operation {
    enum class kind : std::uint8_t { read, written, unknown }; ///< unknown: a write without answer
    kind what = kind::read;
    std::int64_t began = 0;
    std::int64_t ended = 0;
    std::uint64_t before = 0;  ///< the version that a write replaces
    std::uint64_t version = 0; ///< that was read or written
    std::uint64_t value = 0;   ///< differs for each write; 0: there was none
};

/// What is wrong with a cell, or nothing if some order of the calls explains all answers. As each
/// write tells which version it replaces, the versions are that order.
inline std::string wrong_cell(const std::vector<operation>& all) {
    using kind = operation::kind;
    std::map<std::uint64_t, std::uint64_t> values, replaced;
    std::set<std::uint64_t> maybe;
    for (const operation& each : all) {
        if (each.what == kind::unknown) maybe.insert(each.value);
        if (each.what != kind::written) continue;
        if (!values.emplace(each.version, each.value).second) return "a version was written twice";
        if (!replaced.emplace(each.before, each.version).second)
            return "a version was replaced twice";
        if (each.version <= each.before) return "a version fell";
    }
    for (const operation& each : all) {
        if (each.what == kind::unknown) continue;
        const auto at = values.find(each.version);
        const bool is_new = at == values.end() && (each.value == 0 || maybe.contains(each.value));
        if (!is_new && (at == values.end() || at->second != each.value))
            return "a value was read that nobody wrote";
        const auto met = each.what == kind::written ? each.before : each.version;
        for (const operation& earlier : all)
            if (earlier.what != kind::unknown && earlier.ended < each.began &&
                earlier.version > met)
                return "an old version came back";
    }
    return {};
}

} // namespace coordination_test
