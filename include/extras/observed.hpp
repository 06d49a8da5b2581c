// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/key_value_wrapper.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <string_view>
#include <utility>

namespace joinery::extras {

/// A finished call of a store. Its texts are constants, so it has no key and no value.
struct store_call {
    std::string_view operation; ///< get, apply or scan
    std::size_t size = 1;       ///< keys read, or writes sent
    /// The last storage::outcome among its results. If it threw: the store_error's cause, or error.
    std::string_view outcome = "error";
    std::chrono::system_clock::time_point start = std::chrono::system_clock::now();
    std::chrono::nanoseconds duration{0};
};

/// Reports each call to an observer, in the caller's thread. Safe for many threads if both are.
class observed final : public storage::key_value_wrapper {
public:
    using observer = std::function<void(const store_call&)>;

    /// `inner` must outlive this object, and `report` must not throw.
    observed(storage::key_value& inner, observer report)
        : key_value_wrapper(inner), report_(std::move(report)) {}

private:
    static storage::outcome worst(const storage::scan_result& page) { return page.outcome; }
    static storage::outcome worst(const auto& results) {
        return std::ranges::max_element(results, {}, &storage::status::outcome)->outcome;
    }
    template <class Send>
    std::invoke_result_t<Send> timed(store_call call, Send send) {
        const auto began = std::chrono::steady_clock::now();
        const auto report = [&](std::string_view outcome) {
            call.outcome = outcome;
            call.duration = std::chrono::steady_clock::now() - began;
            report_(call);
        };
        try {
            auto results = send();
            report(storage::name_of(worst(results)));
            return results;
        } catch (const std::exception& failed) {
            const auto* const refused = dynamic_cast<const storage::store_error*>(&failed);
            report(refused != nullptr ? storage::name_of(refused->why) : "error");
            throw;
        }
    }

    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        return timed({"get", keys.size()}, [&] { return inner().get_each(keys, how); });
    }
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        std::size_t size = 0;
        for (const storage::batch writes : batches) size += writes.size();
        return timed({"apply", size}, [&] { return inner().apply_each(batches, timeout); });
    }
    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options& how) override {
        return timed({"scan"}, [&] { return inner().scan(prefix, cursor, limit, how); });
    }

    observer report_;
};

} // namespace joinery::extras
