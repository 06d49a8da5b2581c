// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstddef>
#include <utility>

namespace joinery::containers {

/// Holds one object or none. Copies share the object until one of them changes it.
///
/// Invariant  different copies may be used in different threads, provided that the const members
///            of T may be.
/// Cost       a copy O(1); the first change after a copy copies the object.
template <class T>
class copy_on_write {
public:
    copy_on_write() = default;
    explicit copy_on_write(T value) : held_(new counted{.value = std::move(value)}) {}
    copy_on_write(const copy_on_write& other) noexcept : held_(other.held_) {
        if (held_ != nullptr) held_->owners.fetch_add(1, std::memory_order_relaxed);
    }
    copy_on_write(copy_on_write&& other) noexcept : held_(std::exchange(other.held_, nullptr)) {}
    copy_on_write& operator=(copy_on_write other) noexcept {
        std::swap(held_, other.held_);
        return *this;
    }
    ~copy_on_write() {
        if (held_ != nullptr) release(held_);
    }

    explicit operator bool() const { return held_ != nullptr; }
    /// Precondition: there is an object.
    const T& operator*() const { return held_->value; }
    const T* operator->() const { return &held_->value; }
    /// Whether both have the same object, or both have none.
    bool shares_with(const copy_on_write& other) const { return held_ == other.held_; }

    /// The object, which no copy shares now; a new one if there was none. The reference must not
    /// be used after the next copy. If this throws, nothing has changed.
    T& to_change() {
        if (held_ == nullptr || is_shared(*held_)) [[unlikely]]
            detach();
        return held_->value;
    }
    void reset() noexcept { *this = {}; }

private:
    struct counted {
        std::atomic<std::size_t> owners = 1;
        T value;
    };

    /// It acquires, so that the reads of an owner that has left precede the writes of the last.
    static bool is_shared(const counted& held) {
        return held.owners.load(std::memory_order_acquire) != 1;
    }
    [[gnu::noinline]] static void release(counted* held) noexcept {
        if (!is_shared(*held) || held->owners.fetch_sub(1, std::memory_order_acq_rel) == 1)
            delete held;
    }
    [[gnu::noinline]] void detach() {
        if (held_ == nullptr)
            held_ = new counted{.value = T()};
        else
            release(std::exchange(held_, new counted{.value = held_->value}));
    }

    counted* held_ = nullptr;
};

} // namespace joinery::containers
