// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <list>
#include <map>
#include <utility>

namespace joinery::gossip::detail::sets {

/// A queue in which each key waits at most once, with a value.
///
/// Cost       O(log n) for each call.
template <class Key, class Value>
class unique_queue {
public:
    bool empty() const { return order_.empty(); }

    /// Null unless the key waits.
    Value* find(const auto& key) {
        const auto found = entries_.find(key);
        return found == entries_.end() ? nullptr : &found->second.value;
    }
    /// Does nothing if the key waits already.
    void push(Key key, Value value) {
        std::list<const Key*> place(1);
        const auto [added, is_new] =
            entries_.try_emplace(std::move(key), std::move(value), place.begin());
        if (!is_new) return;
        place.front() = &added->first;
        order_.splice(order_.end(), place);
    }
    void erase(const auto& key) {
        const auto found = entries_.find(key);
        if (found == entries_.end()) return;
        order_.erase(found->second.place);
        entries_.erase(found);
    }
    /// Precondition: !empty().
    std::pair<Key, Value> pop() {
        auto first = entries_.extract(*order_.front());
        order_.pop_front();
        return {std::move(first.key()), std::move(first.mapped().value)};
    }
    void clear() noexcept {
        order_.clear();
        entries_.clear();
    }

private:
    struct entry {
        Value value;
        typename std::list<const Key*>::iterator place;
    };

    std::map<Key, entry, std::less<>> entries_;
    std::list<const Key*> order_;
};

} // namespace joinery::gossip::detail::sets
