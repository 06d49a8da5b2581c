// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <utility>

namespace joinery::containers {

/// Owns an object of an abstract class as a value: a copy calls its clone(), and a constant owner
/// gives constant access. It is empty after a move.
template <class T>
class cloned {
public:
    cloned() = default;
    cloned(std::unique_ptr<T> object) : object_(std::move(object)) {}
    cloned(const cloned& other) : object_(other ? other->clone() : nullptr) {}
    cloned(cloned&&) noexcept = default;
    cloned& operator=(const cloned& other) {
        if (this != &other) *this = cloned(other);
        return *this;
    }
    cloned& operator=(cloned&&) noexcept = default;

    explicit operator bool() const { return object_ != nullptr; }
    T& operator*() { return *object_; }
    const T& operator*() const { return *object_; }
    T* operator->() { return object_.get(); }
    const T* operator->() const { return object_.get(); }

private:
    std::unique_ptr<T> object_;
};

} // namespace joinery::containers
