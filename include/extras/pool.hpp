// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/key_value.hpp"
#include "detail/stores/calls.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <concepts>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::extras {

struct pool_options {
    std::size_t size = 8; ///< the most stores that exist at once
};

/// Any number of threads share a few stores, which are made as they are needed.
///
/// Callers get a store in the order of their arrival. Waiting counts against the timeout, and ends
/// as `unavailable` when a tenth is left: a later call would time out and cost a connection.
/// A store that threw is destroyed. One that answered `unavailable` or `unknown` has closed its
/// connection itself and stays, since a new one would not know which server was the primary.
template <std::derived_from<storage::key_value> Store>
class pool final : public storage::key_value {
public:
    /// One store for one thread, until this object ends. It must end before the pool.
    class lease {
    public:
        lease(const lease&) = delete;
        lease& operator=(const lease&) = delete;
        ~lease() {
            if (from_ == nullptr) return;
            if (store_) from_->failovers_ += store_->failovers() - failovers_;
            if (is_doubtful_ || std::uncaught_exceptions() > exceptions_) store_.reset();
            from_->give_back(std::move(store_));
        }

        explicit operator bool() const { return store_ != nullptr; }
        /// Why there is no store.
        const std::string& reason() const { return reason_; }
        /// Throws std::runtime_error if there is no store.
        Store& operator*() const { return store_ ? *store_ : throw std::runtime_error(reason_); }
        Store* operator->() const { return &**this; }
        /// The store is destroyed when the lease ends, as it is if an exception ends the lease.
        void discard() { is_doubtful_ = true; }

    private:
        friend pool;
        lease() = default;
        // It delegates, so that the destructor runs if the factory throws.
        lease(pool& from, milliseconds patience) : lease() {
            if (!from.take(store_, patience)) {
                reason_ = "pool: all stores are in use";
                return;
            }
            from_ = &from;
            try {
                if (!store_) store_ = from.make_();
                failovers_ = store_->failovers();
            } catch (const storage::store_error&) {
                throw;
            } catch (const std::runtime_error& failed) {
                reason_ = failed.what();
            }
        }

        pool* from_ = nullptr;
        std::unique_ptr<Store> store_;
        std::string reason_;
        std::uint64_t failovers_ = 0;
        int exceptions_ = std::uncaught_exceptions();
        bool is_doubtful_ = false;
    };

    /// make() returns a Store or a std::unique_ptr to one. It is called once here, and later by
    /// several threads at once. It should not block, since no timeout interrupts it. A later
    /// std::runtime_error other than store_error makes the call `unavailable`.
    template <std::invocable Make>
    explicit pool(Make make, pool_options options = {})
        : make_([its = std::move(make)] { return made_by(its); }), free_(options.size) {
        if (free_ == 0 || free_ > 100'000)
            throw std::invalid_argument("pool: the size is 1 to 100,000");
        idle_.reserve(free_);
        can_ = idle_.emplace_back(make_())->capabilities();
    }

    /// The adapter itself, for what key_value does not have. The lease is empty if no store became
    /// free in time. A call of the pool by a thread that has a lease needs a second store.
    [[nodiscard]] lease borrow(milliseconds timeout = storage::default_timeout) {
        return lease(*this, std::clamp<milliseconds>(timeout, {}, std::chrono::hours(24)));
    }

    storage::capabilities capabilities() const override { return can_; }
    /// The sum over all stores, also former ones. Each of them may count the same failover.
    std::uint64_t failovers() const override { return failovers_; }

private:
    template <class Make>
    static std::unique_ptr<Store> made_by(const Make& make) {
        if constexpr (std::same_as<decltype(make()), Store>) {
            return std::unique_ptr<Store>(new Store(make())); // a Store need not be movable
        } else {
            std::unique_ptr<Store> made = make();
            if (!made) throw std::invalid_argument("pool: the factory returned no store");
            return made;
        }
    }

    /// Takes a place, and an idle store if there is one.
    bool take(std::unique_ptr<Store>& store, milliseconds patience) {
        std::unique_lock lock(mutex_);
        if (free_ <= waiting_.size()) {
            std::condition_variable turn;
            const auto me = waiting_.insert(waiting_.end(), &turn);
            const bool is_mine =
                turn.wait_for(lock, patience, [&] { return free_ > 0 && me == waiting_.begin(); });
            waiting_.erase(me);
            if (free_ > (is_mine ? 1U : 0U)) wake_next();
            if (!is_mine) return false;
        }
        --free_;
        if (idle_.empty()) return true;
        store = std::move(idle_.back());
        idle_.pop_back();
        return true;
    }
    void give_back(std::unique_ptr<Store> store) {
        const std::lock_guard lock(mutex_);
        if (store) idle_.push_back(std::move(store));
        ++free_;
        wake_next();
    }
    void wake_next() {
        if (!waiting_.empty()) waiting_.front()->notify_one();
    }

    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        const detail::call_deadline end(how.timeout);
        const lease store = borrow(how.timeout * 9 / 10);
        if (store) return store->get_each(keys, {end.left(), how.stale});
        return {keys.size(), detail::unavailable_result<storage::get_result>(store.reason())};
    }
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        const detail::call_deadline end(timeout);
        const lease store = borrow(timeout * 9 / 10);
        if (store) return store->apply_each(batches, end.left());
        return {batches.size(), detail::unavailable_result<storage::apply_result>(store.reason())};
    }
    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options& how) override {
        const detail::call_deadline end(how.timeout);
        const lease store = borrow(how.timeout * 9 / 10);
        if (store) return store->scan(prefix, cursor, limit, {end.left(), how.stale});
        return detail::unavailable_result<storage::scan_result>(store.reason());
    }

    std::function<std::unique_ptr<Store>()> make_;
    storage::capabilities can_;
    std::atomic<std::uint64_t> failovers_ = 0;
    std::mutex mutex_;
    std::size_t free_; ///< places that no lease has
    std::vector<std::unique_ptr<Store>> idle_;
    std::list<std::condition_variable*> waiting_;
};

template <class Make>
    requires std::derived_from<std::invoke_result_t<Make>, storage::key_value>
pool(Make, pool_options = {}) -> pool<std::invoke_result_t<Make>>;
template <class Make>
pool(Make, pool_options = {}) -> pool<typename std::invoke_result_t<Make>::element_type>;

} // namespace joinery::extras
