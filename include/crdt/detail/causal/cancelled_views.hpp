// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <utility>

namespace joinery::crdt::detail {

/// What a mutator's delta took away from entries that it does not write. It is no part of the
/// value, and anything may forget it.
///
/// State      unknown; or known, with a store of those dots if there are any. Every causal value
///            has one, so it is a single pointer: null, to a store, or to itself for no dots.
/// Cost       an overwrite, which takes nothing from other entries, allocates nothing.
template <class Store>
class cancelled_views {
public:
    cancelled_views() = default;
    cancelled_views(const cancelled_views& other) {
        if (other.is_known()) state_ = other.dots() != nullptr ? copied(*other.dots()) : none();
    }
    cancelled_views(cancelled_views&& other) noexcept { take(other); }
    cancelled_views& operator=(cancelled_views other) noexcept {
        forget();
        take(other);
        return *this;
    }
    ~cancelled_views() { forget(); }

    bool is_known() const { return state_ != nullptr; }
    /// Null if there are none, or if they are unknown.
    const Store* dots() const { return state_ == this ? nullptr : static_cast<Store*>(state_); }

    /// They are known from now on, and are those that are put into store().
    void begin() noexcept {
        forget();
        state_ = none();
    }
    /// Precondition: is_known().
    Store& store() {
        if (state_ == this) state_ = new Store;
        return *static_cast<Store*>(state_);
    }
    void forget() noexcept {
        if (state_ == nullptr) return;
        if (state_ != this) drop(dots());
        state_ = nullptr;
    }

private:
    void* none() { return this; }
    void take(cancelled_views& other) noexcept {
        state_ = other.state_ == &other ? none() : other.state_;
        other.state_ = nullptr;
    }
    [[gnu::noinline]] static void* copied(const Store& dots) { return new Store(dots); }
    [[gnu::noinline]] static void drop(const Store* dots) noexcept { delete dots; }

    void* state_ = nullptr;
};

} // namespace joinery::crdt::detail
