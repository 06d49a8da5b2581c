// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/prefetch.hpp"
#include "../../dot.hpp"
#include "../value/steady.hpp"

#include <algorithm>
#include <cstddef>
#include <span>
#include <utility>

namespace joinery::crdt::detail {

/// One dot and its element, or nothing. A move leaves nothing behind.
template <class T>
struct lone_element {
    dot first;
    movable<T> second{};
    bool there = false;
    bool outside = false; ///< whether it was read from bytes

    lone_element() = default;
    lone_element(const lone_element&) = default;
    lone_element(lone_element&& other) noexcept
        : first(other.first),
          second(std::move(other.second)),
          there(std::exchange(other.there, false)),
          outside(other.outside) {}
    lone_element& operator=(const lone_element& other) {
        if (this != &other) *this = lone_element(other);
        return *this;
    }
    lone_element& operator=(lone_element&& other) noexcept {
        if (this == &other) return *this;
        first = other.first;
        second = std::move(other.second);
        there = std::exchange(other.there, false);
        outside = other.outside;
        return *this;
    }
    ~lone_element() = default;

    explicit operator bool() const { return there; }
    /// Precondition: it is there.
    const T& value() const { return held_in<T>(second); }
    void emplace(const dot& d, T value, bool from_outside) {
        second = std::move(value); // first what may fail
        first = d;
        there = true;
        outside = from_outside;
    }
    void reset() { *this = lone_element(); }
};

/// A few dots with their elements: looking at all of them is quicker than any index.
///
/// State      one element in the object itself, or all by dot in a column.
/// Cost       O(n), which is `most` at most.
template <class T>
class few_elements {
public:
    using row = lone_element<T>;
    static constexpr std::size_t most = 16;

    std::span<const row> rows() const {
        return all_.empty() ? std::span<const row>(&only_, only_ ? 1 : 0)
                            : std::span<const row>(all_);
    }
    std::size_t size() const { return all_.size() + (only_ ? 1 : 0); }
    /// Whether it is as it was constructed.
    bool is_new() const { return !only_ && all_.capacity() == 0; }
    const row* find(const dot& d) const {
        for (const row& each : rows())
            if (each.first == d) return &each;
        return nullptr;
    }
    bool contains(const T& value) const {
        for (const row& each : rows())
            if (each.value() == value) return true;
        return false;
    }
    void prefetch_rows() const {
        for (const row& each : all_) containers::prefetch_ends(&each);
    }
    /// Calls f(element) once an element, however many dots it has.
    template <class F>
    void for_each_element(F f) const {
        const auto all = rows();
        for (std::size_t i = 0; i < all.size(); ++i) {
            std::size_t first = 0;
            while (first < i && !(all[first].value() == all[i].value())) ++first;
            if (first == i) f(all[i].value());
        }
    }

    /// Room for so many, which append() then gives one by one, in order, to be filled.
    void reserve(std::size_t n) {
        if (n > 1) all_.reserve(n);
    }
    row& append() { return all_.capacity() == 0 ? only_ : all_.emplace_back(); }
    /// Precondition: there is room, and d is not held. If memory runs out, nothing has changed.
    void put(const dot& d, T value, bool outside) {
        if (size() == 0) return only_.emplace(d, std::move(value), outside);
        row made;
        made.emplace(d, std::move(value), outside);
        if (all_.size() == all_.capacity())
            all_.reserve((std::max<std::size_t>)(4, 2 * all_.size()));
        if (only_) all_.push_back(std::move(only_));
        auto at = all_.end();
        while (at != all_.begin() && d < (at - 1)->first) --at;
        all_.insert(at, std::move(made));
    }
    /// Precondition: d is held.
    void replace(const dot& d, T value, bool outside) {
        const_cast<row*>(find(d))->emplace(d, std::move(value), outside);
    }
    /// Precondition: d is held.
    void drop(const dot& d) noexcept {
        if (only_) return only_.reset();
        all_.erase(all_.begin() + (find(d) - all_.data()));
    }

private:
    row only_;
    containers::column<row> all_;
};

} // namespace joinery::crdt::detail
