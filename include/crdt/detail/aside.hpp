// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <utility>

namespace joinery::crdt::detail {

/// Nothing, or a value behind a pointer that few objects have: the others pay for a test alone, for
/// what copies and destroys it stands elsewhere.
template <class T>
class aside {
public:
    aside() = default;
    aside(T value) : held_(new T(std::move(value))) {}
    aside(const aside& other) : held_(other.held_ != nullptr ? copied(*other.held_) : nullptr) {}
    aside(aside&& other) noexcept : held_(std::exchange(other.held_, nullptr)) {}
    aside& operator=(aside other) noexcept {
        std::swap(held_, other.held_);
        return *this;
    }
    ~aside() { reset(); }

    explicit operator bool() const { return held_ != nullptr; }
    T& operator*() { return *held_; }
    const T& operator*() const { return *held_; }
    T* operator->() { return held_; }
    const T* operator->() const { return held_; }
    void reset() noexcept {
        if (held_ != nullptr) [[unlikely]]
            drop(std::exchange(held_, nullptr));
    }

private:
    [[gnu::noinline]] static T* copied(const T& value) { return new T(value); }
    [[gnu::noinline]] static void drop(const T* held) noexcept { delete held; }

    T* held_ = nullptr;
};

} // namespace joinery::crdt::detail
