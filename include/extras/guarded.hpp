// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/key_value_wrapper.hpp"
#include "detail/stores/calls.hpp"

#include <functional>
#include <utility>

namespace joinery::extras {

/// What a call does with a key; `fence` with a fence's name, and `scan` with a prefix.
enum class verb : std::uint8_t { get, put, erase, check, fence, scan };
using accesses = std::vector<std::pair<verb, std::string>>;

/// A store as one principal may use it. A call is allowed as a whole, or throws store_error with
/// the cause `denied`. Cheap enough for one request. Safe for many threads if all that it uses is.
class guarded final : public storage::key_value_wrapper {
public:
    using rule = std::function<bool(std::string_view principal, verb, std::string_view key)>;
    /// Records a decision, as audit_log does. Unless that is `ok`, the call is `unavailable`.
    using recorder = std::function<storage::status(const std::string& principal, const accesses&,
                                                   bool is_allowed, milliseconds timeout)>;

    /// `inner` must outlive this object.
    guarded(storage::key_value& inner, std::string principal, rule allow, recorder record = {})
        : key_value_wrapper(inner),
          principal_(std::move(principal)),
          allow_(std::move(allow)),
          record_(std::move(record)) {}

private:
    storage::status admit(const accesses& all, const detail::call_deadline& end) const {
        const auto denied = std::ranges::find_if_not(
            all, [&](const auto& each) { return allow_(principal_, each.first, each.second); });
        storage::status made{storage::outcome::ok};
        if (record_ && !all.empty())
            made = record_(principal_, all, denied == all.end(), end.left());
        if (!made.ok()) made = {storage::outcome::unavailable, "not recorded: " + made.reason};
        if (denied == all.end()) return made;
        throw storage::store_error(storage::store_error::cause::denied,
                                   "guarded: " + std::string(storage::name_of(denied->first)) +
                                       " is denied" + (made.ok() ? "" : "; " + made.reason));
    }

    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        const detail::call_deadline end(how.timeout);
        accesses all;
        for (const std::string& key : keys) all.emplace_back(verb::get, key);
        if (const auto made = admit(all, end); !made.ok()) return {keys.size(), {made}};
        return inner().get_each(keys, {end.left(), how.stale});
    }
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        constexpr verb of_action[] = {verb::put, verb::erase, verb::check};
        const detail::call_deadline end(timeout);
        accesses all;
        for (const storage::batch writes : batches)
            for (const storage::write& each : writes) {
                all.emplace_back(of_action[static_cast<std::size_t>(each.action)], each.key);
                if (each.fence) all.emplace_back(verb::fence, each.fence->name);
            }
        if (const auto made = admit(all, end); !made.ok()) return {batches.size(), {made}};
        return inner().apply_each(batches, end.left());
    }
    /// A page has values, so each of its keys needs `get` too.
    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options& how) override {
        const detail::call_deadline end(how.timeout);
        if (auto made = admit({{verb::scan, std::string(prefix)}}, end); !made.ok()) return {made};
        storage::scan_result page = inner().scan(prefix, cursor, limit, {end.left(), how.stale});
        accesses all;
        for (const storage::entry& each : page.entries) all.emplace_back(verb::get, each.key);
        if (const auto made = admit(all, end); !made.ok()) return {made};
        return page;
    }

    std::string principal_;
    rule allow_;
    recorder record_;
};

} // namespace joinery::extras
