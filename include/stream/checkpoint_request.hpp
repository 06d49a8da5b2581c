// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../storage/key_value.hpp"

#include <chrono>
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
    /// For put, which must leave it here; from get, if the key exists.
    std::optional<std::string> value = {};
    storage::expectation expect = storage::anything; ///< for put
    std::vector<std::string> keys = {};              ///< for erase; from list, a page
    std::string cursor = {};                         ///< for and from list, as in key_value::scan
    std::chrono::milliseconds timeout = storage::default_timeout;
    /// A request for state may be dropped unanswered once a request has a greater generation.
    std::uint64_t generation = 0;

    storage::status result = {};
    storage::version version = {}; ///< from get and put
    bool is_corrupt = false;       ///< the store itself found the value damaged

    /// Performs the request and fills in the answer. Blocks; the store's exceptions are failures.
    void perform(storage::key_value& store) {
        std::vector<storage::write> writes;
        try {
            if (!store.capabilities().keeps_acknowledged)
                throw storage::store_error(storage::store_error::cause::unsupported,
                                           "this store may lose acknowledged writes");
            switch (what) {
                case kind::get: get(store); break;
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
        } catch (const std::exception& failed) {
            result = {storage::outcome::unknown, failed.what()};
        }
        if (what == kind::put && !writes.empty()) value = std::move(writes.front().value);
    }

private:
    void get(storage::key_value& store) {
        storage::get_result found = store.get(key, {timeout});
        result = found;
        value = std::move(found.value);
        version = found.version;
    }
    void list(storage::key_value& store) {
        const storage::scan_result page = store.scan(key, cursor, 4, {timeout}); // it has values
        result = page;
        cursor = page.cursor;
        for (const storage::entry& each : page.entries) keys.push_back(each.key);
    }
    void apply(storage::key_value& store, const std::vector<storage::write>& writes) {
        std::vector<storage::batch> batches;
        for (const storage::write& each : writes) batches.emplace_back(&each, 1);
        for (const storage::apply_result& each : store.apply_each(batches, timeout)) {
            result = each;
            version = each.version;
            if (!each.ok()) break;
        }
    }
};

} // namespace joinery::stream
