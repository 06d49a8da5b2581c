// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../container/chunk_slot.hpp"
#include "../value/steady.hpp"

#include <cstddef>
#include <cstdint>
#include <new>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// A column of elements that are slow to move, or whose moves can fail. An insertion or a removal
/// shifts their indexes instead.
///
/// State      the elements and holes; their order, unless it is that of the slots.
/// Invariant  there are at most 65,536 slots: a chunk is far smaller, and holes go before it grows.
template <class T>
class slot_column {
public:
    slot_column() = default;
    slot_column(const slot_column& other) {
        reserve(other.size());
        for (std::size_t i = 0; i < other.size(); ++i)
            slots_.emplace_back(other.slots_[other.slot_of(i)]);
    }
    slot_column(slot_column&&) noexcept = default;
    slot_column& operator=(const slot_column& other) {
        if (this != &other) *this = slot_column(other);
        return *this;
    }
    slot_column& operator=(slot_column&&) noexcept = default;
    ~slot_column() = default;

    std::size_t size() const { return order_.empty() ? slots_.size() : order_.size(); }
    bool empty() const { return slots_.empty(); }
    std::size_t capacity() const { return slots_.capacity(); }
    const T& operator[](std::size_t i) const { return *slots_[slot_of(i)]; }

    void reserve(std::size_t n) { slots_.reserve(n); }
    void shrink_to_fit() { compact(size()); }
    template <class Value>
    void push_back(Value&& value) {
        if (!order_.empty()) return insert(size(), std::forward<Value>(value));
        slots_.push_back(chunk_slot<T>{std::forward<Value>(value)});
    }
    [[gnu::noinline]] void insert(std::size_t i, T value) {
        chunk_slot<T> made{std::move(value)};
        if (slots_.size() == capacity()) compact(empty() ? 1 : 2 * size());
        if (size() - i > few || !order_.empty()) {
            make_order();
            order_.insert(order_.begin() + i, static_cast<std::uint16_t>(slots_.size()));
        }
        slots_.insert(order_.empty() ? slots_.begin() + i : slots_.end(), std::move(made));
    }
    void erase(std::size_t i) noexcept {
        if (size() == 1) return void(*this = {});
        try {
            if (size() - i > few) make_order();
        } catch (const std::bad_alloc&) {} // then the elements move
        if (order_.empty()) return void(slots_.erase(slots_.begin() + i));
        [[maybe_unused]] const auto released = std::move(slots_[order_[i]]);
        order_.erase(order_.begin() + i);
    }
    void set(std::size_t i, T value) { slots_[slot_of(i)] = chunk_slot<T>{std::move(value)}; }

    friend bool operator==(const slot_column& a, const slot_column& b) {
        bool equal = a.size() == b.size();
        for (std::size_t i = 0; equal && i < a.size(); ++i) equal = a[i] == b[i];
        return equal;
    }

private:
    static constexpr std::size_t few = 8;

    std::size_t slot_of(std::size_t i) const { return order_.empty() ? i : order_[i]; }
    void make_order() {
        if (!order_.empty()) return;
        order_.resize(slots_.size());
        for (std::size_t i = 0; i < order_.size(); ++i) order_[i] = static_cast<std::uint16_t>(i);
    }
    [[gnu::noinline]] void compact(std::size_t room) {
        slot_column dense;
        dense.reserve(room);
        for (std::size_t i = 0; i < size(); ++i)
            dense.slots_.emplace_back(std::move(slots_[slot_of(i)]));
        *this = std::move(dense);
    }

    containers::column<chunk_slot<T>> slots_;
    containers::column<std::uint16_t> order_;
};

/// Where the elements of a chunk stand.
template <class T>
using chunk_column = std::conditional_t<std::is_trivially_copyable_v<T> && moves_safely<T>,
                                        containers::column<T>, slot_column<T>>;

} // namespace joinery::crdt::detail
