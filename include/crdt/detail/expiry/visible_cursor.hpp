// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../container/cursors.hpp"

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <utility>

namespace joinery::crdt::detail {

/// Walks over the keys and values of timed_writes that its horizon does not hide.
template <class K, class V, class Writes>
class visible_cursor {
    using place = decltype(std::declval<const typename Writes::cells&>().begin());

public:
    using reference = std::pair<const K&, const V&>;
    using value_type = reference;
    using difference_type = std::ptrdiff_t;
    using iterator_concept = std::forward_iterator_tag;
    using iterator_category = std::input_iterator_tag;
    using pointer = arrow<value_type>;

    /// The end.
    visible_cursor() = default;
    visible_cursor(place at, std::uint64_t horizon) : at_(at), horizon_(horizon) { pass(); }

    reference operator*() const { return {at_->first, *at_->second.value()}; }
    pointer operator->() const { return {**this}; }
    visible_cursor& operator++() {
        ++at_;
        pass();
        return *this;
    }
    visible_cursor operator++(int) {
        auto before = *this;
        ++*this;
        return before;
    }
    friend bool operator==(const visible_cursor& a, const visible_cursor& b) {
        return a.at_ == b.at_;
    }

private:
    void pass() {
        while (at_ != place{} && Writes::value_at(at_->second, horizon_) == nullptr) ++at_;
    }

    place at_{};
    std::uint64_t horizon_ = 0;
};

} // namespace joinery::crdt::detail
