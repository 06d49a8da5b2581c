// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../anchor.hpp"
#include "for_each_anchor.hpp"

#include <cstddef>
#include <iterator>
#include <set>
#include <vector>

namespace joinery::crdt::detail {

/// The anchors that a state holds, and those that the steps of its history may restore.
///
/// State      the anchors in order, and the dots of each causal value that were searched for them.
/// Invariant  it may have more: anchors that have left, and those of other sequences. Each costs
///            an undo one needless cut at most.
/// Cost       O(log n) for each anchor: once in a causal value, and at each update() elsewhere.
class anchor_index {
public:
    /// The nearest anchored places. One without a path stands for none.
    struct neighbours {
        free_place at_or_before, behind;
    };

    /// If not, what steps have cancelled must be added before the next update().
    bool is_built() const { return is_built_; }
    void clear() noexcept {
        anchors_.clear();
        searched_.clear();
        is_built_ = false;
    }
    /// Clears an index that has doubled, so that anchors that have left do not pile up.
    void clear_if_stale() noexcept {
        if (anchors_.size() > 2 * built_size_ + slack) clear();
    }

    template <class Store>
    void add_store(const Store& store) {
        if constexpr (holds_anchors<typename Store::view>())
            store.for_each([&](const dot&, const auto& view) { add(view); });
    }
    /// Adds what has come into the state since the last call.
    template <class State>
    void update(const State& state) {
        std::size_t field = 0;
        add_news(state, field);
        if (!is_built_) built_size_ = anchors_.size();
        is_built_ = true;
    }

    neighbours around(const sequence_place& place) const {
        neighbours found;
        if (anchors_.empty()) return found;
        const auto place_of = [](const anchor& each) {
            return anchor_access::place(each).value_or(free_place{});
        };
        const auto next = anchors_.upper_bound(anchor_access::make(place, after));
        if (next != anchors_.begin()) found.at_or_before = place_of(*std::prev(next));
        if (next != anchors_.end()) found.behind = place_of(*next);
        return found;
    }

private:
    static constexpr std::size_t slack = 64;

    template <class T>
    void add(const T& value) {
        for_each_anchor(value, [&](const anchor& each) { anchors_.insert(each); });
    }
    /// `field` counts the causal values that can hold anchors.
    template <class T>
    void add_news(const T& part, std::size_t& field) {
        if constexpr (!holds_anchors<T>()) {
            return;
        } else if constexpr (causal_type<T>) {
            if (field == searched_.size()) searched_.emplace_back();
            causal_context& searched = searched_[field++];
            const causal_context news = part.context().difference(searched);
            causal_access::live(part).for_each_in(news,
                                                  [&](const dot&, const auto& view) { add(view); });
            searched.merge(news);
        } else if constexpr (wire::reflected<T>) {
            wire::for_each_field<T>([&]<class Field>(Field) { add_news(Field::get(part), field); });
        } else {
            add(part);
        }
    }

    std::set<anchor> anchors_;
    std::vector<causal_context> searched_;
    std::size_t built_size_ = 0;
    bool is_built_ = false;
};

} // namespace joinery::crdt::detail
