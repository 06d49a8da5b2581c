// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../container/chunk_slot.hpp"
#include "../value/steady.hpp"

#include <cstddef>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// A column of elements each of which stands in a slot: for elements whose moves can fail.
template <class T>
class slot_column {
    using column = containers::column<chunk_slot<T>>;

public:
    using iterator = typename column::iterator;

    std::size_t size() const { return slots_.size(); }
    bool empty() const { return slots_.empty(); }
    std::size_t capacity() const { return slots_.capacity(); }
    iterator begin() { return slots_.begin(); }
    iterator end() { return slots_.end(); }
    const T& operator[](std::size_t i) const { return *slots_[i]; }
    T& at(std::size_t i) { return *slots_[i]; }

    void reserve(std::size_t n) { slots_.reserve(n); }
    void shrink_to_fit() { slots_.shrink_to_fit(); }
    void push_back(T value) { slots_.push_back({std::move(value)}); }
    void insert(iterator at, const T& value) { slots_.insert(at, chunk_slot<T>{value}); }
    void erase(iterator from, iterator to) { slots_.erase(from, to); }
    void set(std::size_t i, T value) { slots_[i] = chunk_slot<T>{std::move(value)}; }

    friend bool operator==(const slot_column& a, const slot_column& b) {
        bool equal = a.size() == b.size();
        for (std::size_t i = 0; equal && i < a.size(); ++i) equal = a[i] == b[i];
        return equal;
    }

private:
    column slots_;
};

/// Where the elements of a chunk stand.
template <class T>
using chunk_column = std::conditional_t<moves_safely<T>, containers::column<T>, slot_column<T>>;

} // namespace joinery::crdt::detail
