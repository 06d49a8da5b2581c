// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <utility>

namespace joinery::containers {

/// Nothing, or a value on the heap; a copy copies the value. The code that copies and destroys it
/// is not inlined, so an empty one costs one test.
template <class T>
class aside {
public:
    aside() = default;
    aside(T value) : held_(new T(std::move(value))) {}
    aside(const aside& other) : held_(other.held_ != nullptr ? copied(*other.held_) : nullptr) {}
    aside(aside&& other) noexcept : held_(other.held_) { other.held_ = nullptr; }
    aside& operator=(aside other) noexcept {
        reset();
        held_ = other.held_;
        other.held_ = nullptr;
        return *this;
    }
    ~aside() { reset(); }

    explicit operator bool() const { return held_ != nullptr; }
    const T* get() const { return held_; }
    T& operator*() { return *held_; }
    const T& operator*() const { return *held_; }
    T* operator->() { return held_; }
    const T* operator->() const { return held_; }
    void emplace() {
        reset();
        held_ = new T;
    }
    void reset() noexcept {
        if (held_ != nullptr) [[unlikely]]
            drop(held_);
        held_ = nullptr;
    }

private:
    [[gnu::noinline]] static T* copied(const T& value) { return new T(value); }
    [[gnu::noinline]] static void drop(const T* held) noexcept { delete held; }

    T* held_ = nullptr;
};

} // namespace joinery::containers
