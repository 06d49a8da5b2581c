// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "distinct_sorted.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// What -> gives where * makes a new value.
template <class T>
struct arrow {
    T item;
    const T* operator->() const { return &item; }
};

/// Walks over the entries that `Read::there` lets through, and shows what `Read::get` makes of
/// them.
template <class At, class Read>
class filtered_cursor {
public:
    using reference = decltype(Read::get(*std::declval<const At&>()));
    using value_type = std::remove_cvref_t<reference>;
    using difference_type = std::ptrdiff_t;
    using iterator_concept = std::forward_iterator_tag;
    using iterator_category =
        std::conditional_t<std::is_reference_v<reference>, std::forward_iterator_tag,
                           std::input_iterator_tag>;
    using pointer =
        std::conditional_t<std::is_reference_v<reference>, const value_type*, arrow<value_type>>;

    filtered_cursor() = default;
    filtered_cursor(At at, At end) : at_(at), end_(end) { pass(); }

    reference operator*() const { return Read::get(*at_); }
    pointer operator->() const {
        if constexpr (std::is_reference_v<reference>)
            return &**this;
        else
            return {**this};
    }
    filtered_cursor& operator++() {
        ++at_;
        pass();
        return *this;
    }
    filtered_cursor operator++(int) {
        auto before = *this;
        ++*this;
        return before;
    }
    friend bool operator==(const filtered_cursor& a, const filtered_cursor& b) {
        return a.at_ == b.at_;
    }

private:
    void pass() {
        while (at_ != end_ && !Read::there(*at_)) ++at_;
    }

    At at_{};
    At end_{};
};

/// Walks over a map that was made for it: the rows of a row_map, the nodes of a tree.
template <class Map>
class copy_cursor {
public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = typename Map::value_type;
    using difference_type = std::ptrdiff_t;
    using reference = const value_type&;
    using pointer = const value_type*;

    copy_cursor() = default;
    explicit copy_cursor(Map all)
        : all_(std::make_shared<const Map>(std::move(all))), at_(all_->begin()) {}

    reference operator*() const { return *at_; }
    pointer operator->() const { return &*at_; }
    copy_cursor& operator++() { return ++at_, *this; }
    copy_cursor operator++(int) {
        auto before = *this;
        ++at_;
        return before;
    }
    friend bool operator==(const copy_cursor& a, const copy_cursor& b) {
        return a.ended() || b.ended() ? a.ended() == b.ended() : a->first == b->first;
    }

private:
    bool ended() const { return !all_ || at_ == all_->end(); }

    std::shared_ptr<const Map> all_;
    typename Map::const_iterator at_{};
};

/// Walks in order over elements that stand in none: they are sorted once, by their addresses.
template <class T>
class sorted_cursor {
public:
    using reference = const T&;
    using value_type = T;
    using difference_type = std::ptrdiff_t;
    using iterator_category = std::forward_iterator_tag;
    using pointer = const T*;

    sorted_cursor() = default;
    /// Of equal elements the first one is shown.
    explicit sorted_cursor(std::vector<const T*> all) {
        distinct_sorted<T>::sort(all);
        if (!all.empty()) all_ = std::make_shared<const std::vector<const T*>>(std::move(all));
    }

    reference operator*() const { return *(*all_)[next_]; }
    pointer operator->() const { return (*all_)[next_]; }
    sorted_cursor& operator++() {
        if (++next_ == all_->size()) *this = {};
        return *this;
    }
    sorted_cursor operator++(int) {
        auto before = *this;
        ++*this;
        return before;
    }
    friend bool operator==(const sorted_cursor& a, const sorted_cursor& b) {
        return a.here() == b.here();
    }

private:
    const T* here() const { return all_ ? (*all_)[next_] : nullptr; }

    std::shared_ptr<const std::vector<const T*>> all_;
    std::size_t next_ = 0;
};

} // namespace joinery::crdt::detail
