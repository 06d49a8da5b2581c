// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cassert>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <initializer_list>
#include <new>
#include <stdexcept>
#include <type_traits>

namespace joinery::containers {

/// The part of std::vector that Joinery's modules use, for values that move without throwing.
///
/// It exists for the compiler's sake. An engine has vectors of some seventy types, and each
/// std::vector instantiates about a hundred functions where this needs fifteen. That is also why it
/// has loops and casts in place of algorithms and std::move.
///
/// State      values side by side in one block; iterators are pointers.
/// Invariant  if a function throws, the values are as they were. `x = std::move(x)` keeps them.
/// Cost       as std::vector.
template <class T>
class column {
public:
    using value_type = T;
    using iterator = T*;
    using const_iterator = const T*;

    column() = default;
    explicit column(std::size_t n) : column() { resize(n); }
    column(std::size_t n, const T& value) : column() {
        for (reserve(n); end_ != limit_; ++end_) ::new (raw(end_)) T(value);
    }
    column(std::initializer_list<T> all) : column(all.begin(), all.end()) {}
    column(const T* from, const T* to) : column() { append(from, to); }
    column(const column& other) : column(other.begin_, other.end_) {}
    column(column&& other) noexcept : begin_(other.begin_), end_(other.end_), limit_(other.limit_) {
        other.begin_ = other.end_ = other.limit_ = nullptr;
    }
    column& operator=(const column& other) {
        if (this != &other) *this = column(other);
        return *this;
    }
    column& operator=(column&& other) noexcept {
        if (this == &other) return *this;
        release();
        begin_ = other.begin_;
        end_ = other.end_;
        limit_ = other.limit_;
        other.begin_ = other.end_ = other.limit_ = nullptr;
        return *this;
    }
    ~column() { release(); }

    std::size_t size() const { return static_cast<std::size_t>(end_ - begin_); }
    std::size_t capacity() const { return static_cast<std::size_t>(limit_ - begin_); }
    bool empty() const { return begin_ == end_; }
    T* data() { return begin_; }
    T* begin() { return begin_; }
    T* end() { return end_; }
    const T* data() const { return begin_; }
    const T* begin() const { return begin_; }
    const T* end() const { return end_; }
    T& operator[](std::size_t i) { return assert(i < size()), begin_[i]; }
    T& front() { return *begin_; }
    T& back() { return end_[-1]; }
    const T& operator[](std::size_t i) const { return assert(i < size()), begin_[i]; }
    const T& front() const { return *begin_; }
    const T& back() const { return end_[-1]; }

    void reserve(std::size_t n) {
        if (n > capacity()) move_to(n);
    }
    void shrink_to_fit() { move_to(size()); }
    void resize(std::size_t n) {
        if (n > capacity()) move_to(n > 2 * size() ? n : 2 * size());
        T* const former = end_;
        T* at = end_;
        try {
            for (T* const end = begin_ + n; at < end; ++at) ::new (raw(at)) T();
        } catch (...) {
            end_ = at;
            cut(former);
            throw;
        }
        end_ = at;
        cut(begin_ + n);
    }

    /// The value may be one of this column.
    T& push_back(T value) {
        if (end_ == limit_) move_to(empty() ? 1 : 2 * size());
        return *::new (raw(end_++)) T(static_cast<T&&>(value));
    }
    template <class... Args>
    T& emplace_back(Args&&... args) {
        if (end_ == limit_) return push_back(T(static_cast<Args&&>(args)...));
        ::new (raw(end_)) T(static_cast<Args&&>(args)...);
        return *end_++;
    }
    /// Copies values from elsewhere. If a copy throws, those before it stay.
    void append(const T* from, const T* to) {
        const auto n = static_cast<std::size_t>(to - from);
        if (n > capacity() - size()) move_to(size() + (n > size() ? n : size()));
        if constexpr (std::is_trivially_copyable_v<T>) {
            if (n != 0) std::memcpy(raw(end_), from, n * sizeof(T));
            end_ += n;
        } else {
            for (; from != to; ++from, ++end_) ::new (raw(end_)) T(*from);
        }
    }
    T* insert(const T* before, T value) {
        const auto index = before - begin_;
        if (end_ == limit_) move_to(empty() ? 1 : 2 * size());
        T* const at = begin_ + index;
        relocate(at, end_++, at + 1);
        return ::new (raw(at)) T(static_cast<T&&>(value));
    }
    /// Precondition: there is capacity for the value, which is not one of this column.
    [[gnu::noinline]] void insert_reserved(std::size_t index, T&& value) noexcept {
        assert(end_ != limit_);
        T* const at = begin_ + index;
        relocate(at, end_++, at + 1);
        ::new (raw(at)) T(static_cast<T&&>(value));
    }
    /// Moves the values of another column, from `first` on, to the end of this one. Precondition:
    /// there is capacity for them.
    void take_tail(column& from, std::size_t first) noexcept {
        assert(size() + from.size() - first <= capacity());
        relocate(from.begin_ + first, from.end_, end_);
        end_ += from.size() - first;
        from.end_ = from.begin_ + first;
    }

    T* erase(const T* from, const T* to) noexcept {
        T* const gap = begin_ + (from - begin_);
        if (from == to) return gap;
        T* rest = gap;
        for (; rest != to; ++rest) rest->~T();
        relocate(rest, end_, gap);
        end_ -= to - from;
        return gap;
    }
    T* erase(const T* at) noexcept { return erase(at, at + 1); }
    /// Precondition: `goes` does not throw, or T is trivially copyable; then values may repeat.
    template <class Predicate>
    void erase_if(Predicate goes) {
        T* kept = begin_;
        for (T* at = begin_; at != end_; ++at)
            if (!goes(*at) && kept++ != at) kept[-1] = static_cast<T&&>(*at);
        cut(kept);
    }
    void pop_back() noexcept { cut(end_ - 1); }
    void clear() noexcept { cut(begin_); }

    friend bool operator==(const column& a, const column& b) {
        if (a.size() != b.size()) return false;
        for (const T *x = a.begin_, *y = b.begin_; x != a.end_; ++x, ++y)
            if (!(*x == *y)) return false;
        return true;
    }

private:
    using raw = void*;

    void cut(T* end) noexcept {
        if constexpr (!std::is_trivially_destructible_v<T>)
            while (end_ != end) (--end_)->~T();
        end_ = end;
    }

    /// Moves values to free memory, which may overlap theirs.
    static void relocate(T* from, T* end, T* to) noexcept {
        static_assert(std::is_nothrow_move_constructible_v<T>);
        const auto n = static_cast<std::size_t>(end - from);
        if constexpr (std::is_trivially_copyable_v<T>) {
            if (n != 0) std::memmove(raw(to), from, n * sizeof(T));
        } else {
            const bool backwards = n != 0 && to == from + 1;
            for (std::size_t step = 0; step != n; ++step) {
                const std::size_t i = backwards ? n - 1 - step : step;
                ::new (raw(to + i)) T(static_cast<T&&>(from[i]));
                from[i].~T();
            }
        }
    }

    [[gnu::noinline]] void move_to(std::size_t room) {
        if (room > PTRDIFF_MAX / sizeof(T)) throw std::length_error("a column is too long");
        T* block = nullptr;
        if constexpr (alignof(T) > __STDCPP_DEFAULT_NEW_ALIGNMENT__)
            block = static_cast<T*>(::operator new(room * sizeof(T), std::align_val_t{alignof(T)}));
        else
            block = static_cast<T*>(::operator new(room * sizeof(T)));
        const std::size_t n = size();
        relocate(begin_, end_, block);
        end_ = begin_;
        release();
        begin_ = block;
        end_ = block + n;
        limit_ = block + room;
    }

    void release() noexcept {
        if (begin_ == nullptr) return;
        if constexpr (!std::is_trivially_destructible_v<T>) cut(begin_);
        if constexpr (alignof(T) > __STDCPP_DEFAULT_NEW_ALIGNMENT__)
            ::operator delete(begin_, std::align_val_t{alignof(T)});
        else
            ::operator delete(begin_);
    }

    T* begin_ = nullptr;
    T* end_ = nullptr;
    T* limit_ = nullptr;
};

} // namespace joinery::containers
