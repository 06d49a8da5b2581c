// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/prefetch.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

namespace joinery::shards::detail {

/// Items that wait for a message with their tag. An item has a member `tag`, 0 while it is free.
///
/// Invariant  tags only rise, and items do not move.
/// Cost       O(1). A free item keeps its memory and its other members for the next use.
template <class Item>
class tagged {
public:
    static constexpr std::size_t capacity = std::size_t{1} << 24U;

    /// Precondition: size() < capacity.
    Item& add() {
        if (free_.empty()) {
            free_.push_back(items_.size());
            items_.push_back(std::make_unique<Item>());
        }
        Item& made = *items_[free_.back()];
        made.tag = ++serial_ * capacity + free_.back();
        free_.pop_back();
        if (!free_.empty()) containers::prefetch_object(items_[free_.back()].get());
        return made;
    }
    Item* find(std::uint64_t tag) {
        const std::size_t at = index_of(tag);
        return tag != 0 && at < items_.size() && items_[at]->tag == tag ? items_[at].get()
                                                                        : nullptr;
    }
    /// Messages with its former tag no longer find it.
    void retag(Item& item) { item.tag = ++serial_ * capacity + index_of(item.tag); }
    void remove(Item& item) {
        free_.push_back(index_of(item.tag));
        item.tag = 0;
    }
    std::size_t size() const { return items_.size() - free_.size(); }

    /// `f` may add and remove items.
    template <class F>
    void for_each(F f) {
        for (std::size_t at = 0; at < items_.size() && size() != 0; ++at)
            if (items_[at]->tag != 0) f(*items_[at]);
    }

private:
    static std::size_t index_of(std::uint64_t tag) {
        return static_cast<std::uint32_t>(tag) % capacity;
    }

    std::vector<std::unique_ptr<Item>> items_;
    std::vector<std::size_t> free_;
    std::uint64_t serial_ = 0;
};

} // namespace joinery::shards::detail
