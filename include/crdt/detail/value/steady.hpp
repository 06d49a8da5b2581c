// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// Whether values can change places without a chance to fail.
template <class T>
inline constexpr bool moves_safely =
    std::is_nothrow_move_constructible_v<T> && std::is_nothrow_move_assignable_v<T>;

/// A standard container or optional that assignments replace whole or not at all, and that
/// `x = std::move(x)` leaves as it is. Precondition: moves_safely<V>.
template <class V>
class steady : public V {
public:
    using V::V;
    steady() = default;
    steady(V value) noexcept : V(std::move(value)) {}
    steady(const steady&) = default;
    steady(steady&&) noexcept = default;
    steady& operator=(steady other) noexcept {
        V::operator=(static_cast<V&&>(other));
        return *this;
    }
    ~steady() = default;

    friend bool operator==(const steady& a, const steady& b) {
        return static_cast<const V&>(a) == static_cast<const V&>(b);
    }
};

/// Nothing, or a value behind a pointer, with as much of std::optional as is needed here.
template <class T>
class boxed_optional {
public:
    boxed_optional() = default;
    boxed_optional(T value) : held_(std::make_unique<T>(std::move(value))) {}
    boxed_optional(const boxed_optional& other)
        : held_(other ? std::make_unique<T>(*other) : nullptr) {}
    boxed_optional(boxed_optional&&) noexcept = default;
    boxed_optional& operator=(const boxed_optional& other) {
        if (this != &other) *this = boxed_optional(other);
        return *this;
    }
    boxed_optional& operator=(boxed_optional&&) noexcept = default;
    ~boxed_optional() = default;

    bool has_value() const { return held_ != nullptr; }
    explicit operator bool() const { return has_value(); }
    T& operator*() { return *held_; }
    const T& operator*() const { return *held_; }
    T* operator->() { return held_.get(); }
    const T* operator->() const { return held_.get(); }
    void emplace(T&& value) { held_ = std::make_unique<T>(std::move(value)); }
    void reset() { held_.reset(); }

    friend bool operator==(const boxed_optional& a, const boxed_optional& b) {
        return a && b ? *a == *b : a.has_value() == b.has_value();
    }

private:
    std::unique_ptr<T> held_;
};

/// A value as it stands where others may be moved aside, itself or behind a pointer; read by
/// held_in<T>(). Precondition of that: it was given a value.
template <class T>
using movable = std::conditional_t<moves_safely<T>, T, boxed_optional<T>>;
template <class T>
const T& held_in(const T& held) {
    return held;
}
template <class T>
const T& held_in(const boxed_optional<T>& held) {
    return *held;
}

/// Copies a string into the memory of another one, if it fits and fills half of that: a large map
/// whose values are reallocated at each write scatters the heap. Never throws. False, and no
/// change, otherwise and for other types.
template <class T>
bool assign_in_place([[maybe_unused]] T& to, [[maybe_unused]] const T& from) {
    if constexpr (std::is_same_v<T, std::string>) {
        const bool fits = from.size() <= to.capacity() && to.capacity() <= 2 * from.size();
        if (fits) to = from;
        return fits;
    } else if constexpr (std::is_same_v<T, std::optional<std::string>>) {
        return to && from && assign_in_place(*to, *from);
    } else {
        return false;
    }
}

/// Nothing or a value, which assignments replace whole or not at all, whatever throws.
template <class T>
using steady_optional = std::conditional_t<
    std::is_trivially_copyable_v<T>, std::optional<T>,
    std::conditional_t<moves_safely<T>, steady<std::optional<T>>, boxed_optional<T>>>;

} // namespace joinery::crdt::detail
