// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <memory>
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
    late(late&& other) noexcept : held_(other.held_.exchange(nullptr)) {}
    late& operator=(late other) noexcept {
        delete held_.exchange(other.held_.exchange(nullptr));
        return *this;
    }
    ~late() { delete get(); }

    T* get() { return held_.load(std::memory_order_acquire); }
    const T* get() const { return held_.load(std::memory_order_acquire); }
    const T* offer(std::unique_ptr<T> made) const {
        T* before = nullptr;
        if (!held_.compare_exchange_strong(before, made.get())) return before;
        return made.release();
    }

private:
    mutable std::atomic<T*> held_ = nullptr;
};

} // namespace joinery::crdt::detail
