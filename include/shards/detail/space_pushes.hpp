// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "peers.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

/// The pushes of whole spaces that are in flight. On a slow link, one can outlive its write.
///
/// State      the latest push of each space, and the targets of all its pushes until they have
///            answered or their channels have closed.
class space_pushes {
public:
    struct transfer {
        contact target;
        std::uint64_t tag = 0;
    };
    struct space_push {
        std::uint64_t tag = 0;
        bool is_bulk = false;
        std::vector<transfer> unanswered;

        bool awaits(const contact& target) const {
            return std::ranges::count(unanswered, target, &transfer::target) != 0;
        }
    };

    bool empty() const { return by_space_.empty(); }
    /// Null if none is in flight.
    const space_push* find(std::string_view space) const {
        const auto found = by_space_.find(space);
        return found == by_space_.end() ? nullptr : &found->second;
    }
    void add(const std::string& space, std::uint64_t tag, bool is_bulk,
             const std::vector<contact>& targets) {
        space_push& latest = by_space_[space];
        latest.tag = tag;
        latest.is_bulk = is_bulk;
        for (const contact& each : targets) latest.unanswered.push_back({each, tag});
        space_of_tag_[tag] = space;
    }
    void on_ack(std::uint64_t tag, const contact& from) {
        const auto found = space_of_tag_.find(tag);
        if (found == space_of_tag_.end()) return;
        std::erase_if(by_space_[found->second].unanswered,
                      [&](const transfer& each) { return each.tag == tag && each.target == from; });
    }
    void forget_finished(const peers& all) {
        for (auto& [space, latest] : by_space_)
            std::erase_if(latest.unanswered,
                          [&](const transfer& each) { return !all.is_open(each.target); });
        std::erase_if(space_of_tag_, [&](const auto& each) {
            return std::ranges::count(by_space_[each.second].unanswered, each.first,
                                      &transfer::tag) == 0;
        });
        std::erase_if(by_space_, [](const auto& each) { return each.second.unanswered.empty(); });
    }

private:
    std::map<std::string, space_push, std::less<>> by_space_;
    std::map<std::uint64_t, std::string> space_of_tag_;
};

} // namespace joinery::shards::detail
