// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "open_document.hpp"

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <string_view>
#include <utility>

namespace joinery::gossip::detail::sets {

/// The open documents of a set, in the order of their last use (rule S2).
///
/// Cost       O(log n) for each call, however many documents are in use.
class document_cache {
public:
    using pointer = std::shared_ptr<open_document>;

    document_cache(std::size_t max_bytes, std::size_t min_count)
        : max_bytes_(max_bytes), min_count_(min_count) {}

    std::size_t size() const { return order_.size(); }
    /// Null if it is closed.
    open_document* find(std::string_view name) const {
        const auto found = by_name_.find(name);
        return found == by_name_.end() ? nullptr : found->second->document.get();
    }
    /// The same, and counts as a use.
    pointer use(std::string_view name) {
        const auto found = by_name_.find(name);
        if (found == by_name_.end()) return nullptr;
        order_.splice(order_.end(), order_, found->second);
        return found->second->document;
    }
    bool is_in_use(std::string_view name) const {
        const auto found = by_name_.find(name);
        return found != by_name_.end() && found->second->is_in_use();
    }
    template <class F>
    void for_each_under(std::string_view key, F f) const {
        auto each = by_name_.lower_bound(key);
        for (; each != by_name_.end() && covers(key, each->first); ++each)
            f(*each->second->document);
    }

    void add(const pointer& document) {
        std::list<entry> one{{document}};
        by_name_.emplace(document->name(), one.begin());
        order_.splice(order_.end(), one);
        weigh(document->name());
    }
    /// Call it when the document's record has changed.
    void weigh(std::string_view name) noexcept {
        const auto found = by_name_.find(name);
        if (found == by_name_.end()) return;
        entry& its = *found->second;
        bytes_ -= std::exchange(its.weight, its.document->weight());
        bytes_ += its.weight;
    }
    void remove(std::string_view name) noexcept {
        const auto place = by_name_.extract(name).mapped();
        bytes_ -= place->weight;
        order_.erase(place);
    }

    /// A document that should close now; else null.
    open_document* next_to_close() {
        constexpr unsigned max_looks = 8; // later calls go on behind those
        if (bytes_ <= max_bytes_ || order_.size() <= min_count_) return nullptr;
        for (unsigned looks = 0; looks < max_looks; ++looks) {
            if (!order_.front().is_in_use()) return order_.front().document.get();
            order_.splice(order_.end(), order_, order_.begin());
        }
        return nullptr;
    }

private:
    struct entry {
        pointer document;
        std::size_t weight = 0;

        bool is_in_use() const {
            return document.use_count() > 1 || document->store().typed().is_watched();
        }
    };

    std::size_t max_bytes_;
    std::size_t min_count_;
    std::list<entry> order_; ///< the least recently used first
    std::map<std::string_view, std::list<entry>::iterator> by_name_;
    std::size_t bytes_ = 0;
};

} // namespace joinery::gossip::detail::sets
