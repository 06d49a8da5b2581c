// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <utility>

namespace joinery::crdt::detail {

/// What is made when somebody first needs it. Several threads may look at one constant object: what
/// is ready first stays.
template <class T>
class late {
public:
    late() = default;
    late(const late& other) {
        if (const auto* made = other.get()) held_ = new T(*made);
    }
    // No other thread looks at what is moved, so these need no exchange.
    late(late&& other) noexcept : held_(other.get()) {
        other.held_.store(nullptr, std::memory_order_relaxed);
    }
    late& operator=(const late& other) {
        if (this != &other) *this = late(other);
        return *this;
    }
    late& operator=(late&& other) noexcept {
        T* const taken = other.get();
        other.held_.store(nullptr, std::memory_order_relaxed);
        delete get();
        held_.store(taken, std::memory_order_relaxed);
        return *this;
    }
    ~late() { delete get(); }

    T* get() { return held_.load(std::memory_order_acquire); }
    const T* get() const { return held_.load(std::memory_order_acquire); }
    const T* offer(T value) const {
        T* const made = new T(std::move(value));
        T* before = nullptr;
        if (held_.compare_exchange_strong(before, made)) return made;
        delete made;
        return before;
    }

private:
    mutable std::atomic<T*> held_ = nullptr;
};

} // namespace joinery::crdt::detail
