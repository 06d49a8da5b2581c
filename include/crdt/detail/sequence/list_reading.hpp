// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sequence.hpp"

#include <concepts>
#include <cstddef>
#include <iterator>
#include <vector>

namespace joinery::crdt::detail {

/// The elements of a list one by one; valid until the list changes.
template <class T>
class list_cursor {
    using items = list_items<T>;

public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = T;
    using difference_type = std::ptrdiff_t;
    using reference = const T&;
    using pointer = const T*;

    list_cursor() = default;
    explicit list_cursor(const sequence_store<items>& in) : in_(&in) { enter(); }

    // No operator->: what has one with `first` and `second` is shown as a map.
    const T& operator*() const { return value_of(*left_.front()); }
    list_cursor& operator++() {
        left_ = left_.subspan(1);
        if (left_.empty()) enter();
        return *this;
    }
    list_cursor operator++(int) {
        auto same = *this;
        ++*this;
        return same;
    }
    friend bool operator==(const list_cursor& a, const list_cursor& b) {
        return a.left_.data() == b.left_.data();
    }

private:
    void enter() { left_ = in_->piece_at(next_++); }

    const sequence_store<items>* in_ = nullptr;
    std::size_t next_ = 0;
    typename items::piece left_; ///< of a piece; none at the end
};

/// How a list is read. `Self` has content().
template <class Self, class T>
class list_reading {
public:
    bool empty() const { return content().dot_count() == 0; }
    std::size_t size() const { return content().dot_count(); }
    /// Throws out_of_range beyond the end.
    const T& operator[](std::size_t i) const {
        if (i >= size()) throw out_of_range();
        return value_of(*content().element_at(i));
    }
    auto begin() const { return list_cursor<T>(content()); }
    auto end() const { return list_cursor<T>(); }
    /// Calls f(element) in order.
    template <std::invocable<const T&> F>
    void for_each(F f) const {
        for (const T& each : *this) f(each);
    }
    /// A copy of all elements.
    std::vector<T> value() const { return {begin(), end()}; }

    /// The place before the element at an index, or after the one that precedes it, as a value.
    /// Throws out_of_range.
    crdt::anchor anchor(std::size_t at, anchor_side side = before) const {
        return anchor_at(content(), at, side);
    }
    /// Where an anchor is now, whatever was inserted and erased.
    std::size_t offset(const crdt::anchor& at) const { return elements_before(content(), at); }

private:
    const auto& content() const { return static_cast<const Self&>(*this).content(); }
};

} // namespace joinery::crdt::detail
