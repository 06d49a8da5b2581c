// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/backoff.hpp"
#include "../storage/key_value_wrapper.hpp"
#include "detail/stores/calls.hpp"
#include "detail/stores/new_version.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras {

struct retry_options {
    int attempts = 20;                          ///< with the first; the timeout may allow fewer
    std::chrono::milliseconds backoff{10};      ///< doubles each time; a pause is 50 to 100 % of it
    std::chrono::milliseconds max_backoff{500}; ///< at most an hour
    std::chrono::milliseconds attempt_timeout{0}; ///< 0: all that is left of the call's timeout
};

/// Sends again what was `unavailable`, within the call's timeout. An `unknown` write is never sent
/// again. It becomes `ok` if one of its keys has its version, and else stays `unknown`: it may have
/// been overwritten, or may still happen. An erase leaves no version, so it stays `unknown`.
/// Safe for many threads if the inner store is.
class retry final : public storage::key_value_wrapper {
public:
    /// `inner` must outlive this object.
    explicit retry(storage::key_value& inner, retry_options options = {})
        : key_value_wrapper(inner), options_(options) {
        if (options.attempts < 1 || options.backoff.count() < 1 ||
            options.max_backoff < options.backoff || options.max_backoff > std::chrono::hours(1) ||
            options.attempt_timeout.count() < 0)
            throw std::invalid_argument("retry: needs attempts >= 1, attempt_timeout >= 0, and "
                                        "1 ms <= backoff <= max_backoff <= 1 h");
    }

private:
    /// Calls attempt(timeout) until it returns true, or attempts or time run out.
    template <class Attempt>
    void repeat(const detail::call_deadline& end, Attempt attempt) const {
        containers::backoff<std::chrono::microseconds> delays(options_.backoff,
                                                              options_.max_backoff);
        const milliseconds most = options_.attempt_timeout;
        for (int made = 1;; ++made) {
            if (attempt(most.count() == 0 ? end.left() : (std::min)(most, end.left()))) return;
            const auto half = delays.next() / 2;
            const auto pause = half + detail::jitter(half);
            // An attempt with next to no time would end as `unknown`.
            if (made == options_.attempts || pause + options_.backoff > end.left()) return;
            std::this_thread::sleep_for(pause);
        }
    }
    /// The results of send(items, timeout), which gets again only the items that were unavailable.
    template <class Result, class Item, class Send>
    std::vector<Result> each(std::span<const Item> items, const detail::call_deadline& end,
                             Send send) const {
        std::vector<Result> results;
        std::vector<Item> again;
        const auto is_open = [](const Result& its) {
            return its.outcome == storage::outcome::unavailable;
        };
        repeat(end, [&](milliseconds timeout) {
            auto answers = send(results.empty() ? items : std::span<const Item>(again), timeout);
            auto next = answers.begin();
            for (Result& its : results)
                if (is_open(its)) its = std::move(*next++);
            if (results.empty()) results = std::move(answers);
            again.clear();
            for (std::size_t i = 0; i < items.size(); ++i)
                if (is_open(results[i])) again.push_back(items[i]);
            return again.empty();
        });
        return results;
    }

    /// A read can show a write that no standby has yet, so a check follows, as a write.
    bool is_proven(storage::batch writes, storage::version its, const detail::call_deadline& end) {
        std::vector<std::string> keys;
        for (const storage::write& one : writes)
            if (one.action == storage::action::put) keys.push_back(one.key);
        if (its == storage::version{} || end.left().count() == 0) return false;
        try {
            const auto found = get_each(keys, {end.left()});
            for (std::size_t i = 0; i < keys.size(); ++i) {
                if (!found[i].ok() || found[i].version != its) continue;
                const storage::write check{
                    .key = keys[i], .expect = its, .action = storage::action::check};
                storage::status checked;
                repeat(end, [&](milliseconds left) { // it changes nothing, so twice is harmless
                    checked = inner().apply({check}, left);
                    return checked.ok() || checked.outcome == storage::outcome::conflict;
                });
                return checked.ok();
            }
        } catch (const storage::store_error&) { // to throw would say that nothing was written
        }
        return false;
    }

    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        return each<storage::get_result>(keys, detail::call_deadline(how.timeout),
                                         [&](auto some, milliseconds left) {
                                             return inner().get_each(some, {left, how.stale});
                                         });
    }
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        const detail::call_deadline end(timeout);
        auto results = each<storage::apply_result>(batches, end, [&](auto some, milliseconds left) {
            return inner().apply_each(some, left);
        });
        for (std::size_t i = 0; i < results.size(); ++i)
            if (results[i].outcome == storage::outcome::unknown &&
                is_proven(batches[i], results[i].version, end))
                results[i] = {{storage::outcome::ok}, results[i].version};
        return results;
    }
    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options& how) override {
        storage::scan_result page;
        repeat(detail::call_deadline(how.timeout), [&](milliseconds left) {
            page = inner().scan(prefix, cursor, limit, {left, how.stale});
            return page.ok();
        });
        return page;
    }

    retry_options options_;
};

} // namespace joinery::extras
