// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/key_value_wrapper.hpp"
#include "detail/stores/calls.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras {

struct breaker_options {
    int failures = 5;                         ///< calls in a row that open the circuit
    std::chrono::milliseconds open_for{1000}; ///< from a failure until the next probe
};

/// Fails fast while a store is down. A call has failed if none of its results is `ok` or
/// `conflict`; one that throws counts as neither. While the circuit is open, calls are
/// `unavailable` at once, except for one probe at a time, whose success closes it. Safe for many
/// threads if the inner store is.
class circuit_breaker final : public storage::key_value_wrapper {
public:
    /// `inner` must outlive this object.
    explicit circuit_breaker(storage::key_value& inner, breaker_options options = {})
        : key_value_wrapper(inner), options_(options) {
        if (options.failures < 1 || options.open_for.count() < 0 ||
            options.open_for > std::chrono::hours(24))
            throw std::invalid_argument("circuit_breaker: needs failures >= 1, and open_for of 0 "
                                        "to 24 h");
    }

    bool is_open() const {
        const std::lock_guard lock(mutex_);
        return failures_ == options_.failures;
    }

private:
    template <class Result, class Call>
    std::vector<Result> guarded(std::size_t count, Call call) {
        std::unique_lock lock(mutex_);
        const bool is_probe = failures_ == options_.failures;
        if (is_probe && (is_probing_ || std::chrono::steady_clock::now() < next_probe_))
            return {count, detail::unavailable_result<Result>(reason_)};
        is_probing_ = is_probe;
        const std::uint64_t began = openings_;
        lock.unlock();
        std::vector<Result> results;
        try {
            results = call();
        } catch (...) {
            lock.lock();
            if (is_probe) is_probing_ = false;
            throw;
        }
        const bool is_answered = std::ranges::any_of(results, [](const Result& its) {
            return its.ok() || its.outcome == storage::outcome::conflict;
        });
        lock.lock();
        if (is_probe) is_probing_ = false;
        if (began != openings_) return results; // it began before the circuit opened
        if (is_answered) {
            failures_ = 0;
        } else if (is_probe || ++failures_ == options_.failures) {
            ++openings_;
            next_probe_ = std::chrono::steady_clock::now() + options_.open_for;
            reason_ = "the circuit is open after: " + results.front().reason;
        }
        return results;
    }

    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        return guarded<storage::get_result>(keys.size(),
                                            [&] { return inner().get_each(keys, how); });
    }
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        return guarded<storage::apply_result>(batches.size(),
                                              [&] { return inner().apply_each(batches, timeout); });
    }
    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options& how) override {
        auto pages = guarded<storage::scan_result>(1, [&] {
            std::vector<storage::scan_result> one;
            one.push_back(inner().scan(prefix, cursor, limit, how));
            return one;
        });
        return std::move(pages.front());
    }

    breaker_options options_;
    mutable std::mutex mutex_;
    int failures_ = 0; ///< in a row; the circuit is open at the limit
    bool is_probing_ = false;
    std::uint64_t openings_ = 0;
    std::chrono::steady_clock::time_point next_probe_;
    std::string reason_;
};

} // namespace joinery::extras
