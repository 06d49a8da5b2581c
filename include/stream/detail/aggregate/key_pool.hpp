// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../timestamp.hpp"
#include "key_dictionary.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

namespace joinery::stream::detail {

/// The dictionary that the partitions of a worker may share, for each large pane. It owns none.
class key_pool {
public:
    /// Returns the pane's dictionary. That becomes `own` if there is none of half its size.
    std::shared_ptr<key_dictionary> offer(const key_hasher& hash, timestamp end,
                                          const std::shared_ptr<key_dictionary>& own) {
        const std::lock_guard held(guard_);
        auto& entry = panes_[{hash.seed(), end}];
        if (auto found = entry.lock(); found && size_of(*found) >= size_of(*own) / 2) return found;
        entry = own;
        std::erase_if(panes_, [](const auto& each) { return each.second.expired(); });
        return own;
    }

private:
    static std::uint32_t size_of(const key_dictionary& keys) {
        const auto held = keys.read_lock();
        return keys.size();
    }

    std::mutex guard_;
    std::map<std::pair<std::uint64_t, timestamp>, std::weak_ptr<key_dictionary>> panes_;
};

} // namespace joinery::stream::detail
