// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../dot.hpp"
#include "element.hpp"

#include <compare>
#include <cstddef>
#include <iterator>
#include <map>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// A value with the members that this program does not know of it: both count in its bytes, in
/// digests and in ==.
template <class T>
struct content {
    T value{};
    wire::unknown_members unknown;

    content() = default;
    content(T v) : value(std::move(v)) {}

    void write(wire::writer& w) const { wire::put(w, value, unknown); }
    void read(wire::reader& r) { wire::get(r, value, unknown); }

    friend bool operator==(const content&, const content&) = default;
};

/// What a container stores for a value of T: itself, unless other programs may know more of it.
template <class T>
using content_of = std::conditional_t<wire::open_value<T>, content<T>, T>;

template <class T>
const T& value_of(const T& stored) {
    return stored;
}
template <class T>
const T& value_of(const content<T>& stored) {
    return stored.value;
}

/// Values with what is unknown of them, read as the std::map from dots to T that they are to the
/// program: its references and iterators stay as long as the stored values.
template <class T>
class values_by_dot {
    using stored = std::map<dot, content<T>>;

public:
    class iterator {
    public:
        using iterator_category = std::bidirectional_iterator_tag;
        using difference_type = std::ptrdiff_t;
        using value_type = std::pair<const dot&, const T&>;
        using reference = value_type;
        struct pointer {
            value_type item;
            const value_type* operator->() const { return &item; }
        };

        iterator() = default;
        explicit iterator(typename stored::const_iterator at) : at_(at) {}

        reference operator*() const { return {at_->first, at_->second.value}; }
        pointer operator->() const { return {**this}; }
        iterator& operator++() { return ++at_, *this; }
        iterator operator++(int) { return iterator(at_++); }
        iterator& operator--() { return --at_, *this; }
        iterator operator--(int) { return iterator(at_--); }
        friend bool operator==(const iterator&, const iterator&) = default;

    private:
        typename stored::const_iterator at_{};
    };
    using const_iterator = iterator;

    explicit values_by_dot(const stored& all) : all_(&all) {}

    iterator begin() const { return iterator(all_->begin()); }
    iterator end() const { return iterator(all_->end()); }
    iterator find(const dot& d) const { return iterator(all_->find(d)); }
    const T& at(const dot& d) const { return all_->at(d).value; }
    std::size_t count(const dot& d) const { return all_->count(d); }
    bool contains(const dot& d) const { return all_->contains(d); }
    std::size_t size() const { return all_->size(); }
    bool empty() const { return all_->empty(); }
    operator std::map<dot, T>() const { return {begin(), end()}; }

private:
    const stored* all_;
};

} // namespace joinery::crdt::detail
