// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "manifest.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace joinery::stream::detail::checkpointing {

/// What a member with journals remembers of its objects from one upload to the next: the bytes of
/// those that folds will read, and since when each is half dead.
///
/// Cost       the bytes of 16 full objects. The least recently used goes first.
class object_cache {
public:
    explicit object_cache(std::size_t object_bytes) : capacity_(16 * object_bytes) {}

    const std::string* find(const object_name& name) {
        const auto found = values_.find(name);
        if (found == values_.end()) return nullptr;
        found->second.used = ++uses_;
        return &found->second.value;
    }
    void insert(const object_name& name, std::string value) {
        const std::size_t size = value.size();
        if (values_.emplace(name, entry{std::move(value), ++uses_}).second) size_ += size;
        const auto last_use = [](const auto& each) { return each.second.used; };
        while (size_ > capacity_) erase(std::ranges::min_element(values_, {}, last_use));
    }
    /// For how many epochs the object has been half dead, which it is in this one.
    std::uint64_t half_dead_for(const object_name& name, std::uint64_t epoch) {
        return epoch - half_dead_since_.emplace(name, epoch).first->second;
    }
    void keep_only(const std::map<object_name, object_info>& live) {
        for (auto each = values_.begin(); each != values_.end();)
            if (const auto at = each++; !live.contains(at->first)) erase(at);
        std::erase_if(half_dead_since_, [&](const auto& it) { return !live.contains(it.first); });
    }

private:
    struct entry {
        std::string value;
        std::uint64_t used;
    };

    void erase(std::map<object_name, entry>::iterator at) {
        size_ -= at->second.value.size();
        values_.erase(at);
    }

    std::size_t capacity_, size_ = 0;
    std::uint64_t uses_ = 0;
    std::map<object_name, entry> values_;
    std::map<object_name, std::uint64_t> half_dead_since_;
};

} // namespace joinery::stream::detail::checkpointing
