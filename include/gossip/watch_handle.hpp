// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <utility>

namespace joinery::gossip {

namespace detail {

/// A watch, as its handle sees it.
class subscription {
public:
    virtual ~subscription() = default;
    virtual void cancel() noexcept = 0;
    virtual bool is_active() const = 0;
};

} // namespace detail

/// Keeps a watch running. It may outlive the engine or replica.
class [[nodiscard]] watch_handle {
public:
    watch_handle() = default;
    explicit watch_handle(std::weak_ptr<detail::subscription> watch) : watch_(std::move(watch)) {}
    watch_handle(watch_handle&&) noexcept = default;
    watch_handle& operator=(watch_handle other) noexcept {
        cancel();
        watch_ = std::move(other.watch_);
        return *this;
    }
    ~watch_handle() { cancel(); }

    /// Ends the calls and destroys the callback, which may call this itself. On a shared_replica
    /// it waits for a running call, except inside that call or the function of a read or update.
    void cancel() noexcept {
        if (const auto watch = watch_.lock()) watch->cancel();
    }
    /// False once the watch is cancelled, or has ended with its engine or replica.
    bool is_active() const {
        const auto watch = watch_.lock();
        return watch && watch->is_active();
    }

private:
    std::weak_ptr<detail::subscription> watch_;
};

} // namespace joinery::gossip
