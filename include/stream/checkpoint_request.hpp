// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/key_value.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream {

/// What a checkpointer asks of the store. Each goes back once, with the answer filled in, in any
/// order. A failure is an answer too: the checkpointer retries.
struct checkpoint_request {
    enum class kind : std::uint8_t { get, put, erase, list };
    /// Requests for the head come one at a time, and must not wait behind the others.
    enum class purpose : std::uint8_t { head, state, cleanup };

    kind what = kind::get;
    purpose lane = purpose::head;
    std::string key = {}; ///< for list, a prefix
    /// The value that a get has found, or the one to write. Keep that: a retry sends it again.
    std::optional<std::string> value = {};
    storage::expectation expect = storage::anything; ///< for put
    /// For erase; from list, a page. A list for state comes with keys, and keeps those that exist.
    std::vector<std::string> keys = {};
    std::string cursor = {}; ///< for and from list, as in key_value::scan
    std::chrono::milliseconds timeout = storage::default_timeout;
    /// A request for state may be dropped unanswered once a request has a greater generation.
    std::uint64_t generation = 0;

    storage::status result = {};
    storage::version version = {}; ///< from get and put
    bool is_corrupt = false;       ///< the store itself found the value damaged
    bool is_unsupported = false;   ///< the store lacks a feature, so no retry can succeed
    std::optional<std::size_t> max_value = {}; ///< the store's limit, for an early warning

    /// Performs the request and fills in the answer. Blocks; the store's exceptions are failures.
    void perform(storage::key_value& store) {
        std::vector<storage::write> writes;
        try {
            max_value = store.capabilities().max_value;
            if (!store.capabilities().keeps_acknowledged)
                throw storage::store_error(storage::store_error::cause::unsupported,
                                           "this store may lose acknowledged writes");
            switch (what) {
                case kind::get: read(store); break;
                case kind::list: list(store); break;
                case kind::put:
                    writes.push_back({.key = key, .expect = expect, .may_repeat = !expect});
                    writes.front().value.swap(value.value());
                    apply(store, writes);
                    break;
                case kind::erase:
                    for (const std::string& each : keys)
                        writes.push_back(
                            {.key = each, .action = storage::action::erase, .may_repeat = true});
                    apply(store, writes);
            }
        } catch (const storage::store_error& refused) {
            result = {storage::outcome::unavailable, refused.what()};
            is_corrupt = refused.why == storage::store_error::cause::corrupt;
            is_unsupported = refused.why == storage::store_error::cause::unsupported ||
                             (is_check() && refused.why == storage::store_error::cause::denied);
        } catch (const std::exception& failed) {
            result = {storage::outcome::unknown, failed.what()};
        }
        if (what == kind::put && !writes.empty()) value = std::move(writes.front().value);
    }

private:
    void read(storage::key_value& store) {
        storage::get_result found = store.get(key, {timeout});
        result = found;
        value = std::move(found.value);
        version = found.version;
    }
    bool is_check() const { return what == kind::list && lane == purpose::state && !keys.empty(); }
    void list(storage::key_value& store) {
        if (is_check()) return keep_existing(store);
        const storage::scan_result page = store.scan(key, cursor, 4, {timeout}); // it has values
        result = page;
        cursor = page.cursor;
        for (const storage::entry& each : page.entries) keys.push_back(each.key);
    }
    /// A scan would download the values. A check that expects no value conflicts if there is one.
    void keep_existing(storage::key_value& store) {
        constexpr auto check = storage::action::check;
        // A store that ignores the expectation of a check might take it for a put or an erase.
        result = store.apply(
            {{.key = key + "probe", .expect = storage::version{1}, .action = check}}, timeout);
        if (result.ok())
            throw storage::store_error(storage::store_error::cause::unsupported,
                                       "this store ignores the expectation of a check");
        if (result.outcome != storage::outcome::conflict) return;

        std::vector<storage::write> checks;
        for (const std::string& each : keys)
            checks.push_back({.key = each, .expect = storage::absent, .action = check});
        const auto results = apply_singly(store, checks);
        std::vector<std::string> found;
        for (std::size_t i = 0; i < keys.size(); ++i) {
            result = results.at(i);
            if (result.outcome > storage::outcome::conflict) return;
            if (!result.ok()) found.push_back(keys[i]);
        }
        result = {storage::outcome::ok};
        keys = std::move(found);
    }
    std::vector<storage::apply_result>
    apply_singly(storage::key_value& store, const std::vector<storage::write>& writes) const {
        std::vector<storage::batch> batches;
        for (const storage::write& each : writes) batches.emplace_back(&each, 1);
        return store.apply_each(batches, timeout);
    }
    void apply(storage::key_value& store, const std::vector<storage::write>& writes) {
        for (const storage::apply_result& each : apply_singly(store, writes)) {
            result = each;
            version = each.version;
            if (!each.ok()) break;
        }
    }
};

} // namespace joinery::stream
