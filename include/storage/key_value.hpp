// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "key_value_types.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::storage {

/// Versioned values in a database. Keys and values are any bytes; a key is not empty.
///
/// Each call ends within its timeout, which by default restarts while data flows to or from a
/// server. A read is `ok` or `unavailable`. Calls throw store_error, and std::invalid_argument for
/// an empty key, a key twice in a batch, or a negative ttl. One thread at a time may use a store,
/// unless it says otherwise.
///
/// An adapter or a wrapper overrides the virtual functions, whose arguments have been checked
/// against capabilities(). testing/key_value_suite.hpp tests it.
class key_value {
public:
    using milliseconds = std::chrono::milliseconds;

    virtual ~key_value() = default;

    get_result get(std::string key, const read_options& how = {}) {
        return std::move(get_each({&key, 1}, how).front());
    }
    /// A result for each key, in as few round trips as the store allows. They are no snapshot.
    std::vector<get_result> get_each(std::span<const std::string> keys,
                                     const read_options& how = {}) {
        const storage::capabilities can = capabilities();
        for (const std::string& key : keys) check_key(key, can);
        return keys.empty() ? std::vector<get_result>()
                            : do_get(keys, {clamped(how.timeout), how.stale});
    }

    /// Applies all writes or none.
    apply_result apply(const std::vector<write>& writes, milliseconds timeout = default_timeout) {
        const batch one(writes);
        return std::move(apply_each({&one, 1}, timeout).front());
    }
    /// A result for each batch, in as few round trips as the store allows. Batches that share a key
    /// or a fence apply in any order. If it throws for what the server said, others may have
    /// applied.
    std::vector<apply_result> apply_each(std::span<const batch> batches,
                                         milliseconds timeout = default_timeout) {
        const storage::capabilities can = capabilities();
        for (const batch each : batches) check_batch(each, can);
        return batches.empty() ? std::vector<apply_result>() : do_apply(batches, clamped(timeout));
    }
    apply_result put(std::string key, std::string value, expectation expect = anything) {
        const write one{std::move(key), std::move(value), expect};
        const batch alone(&one, 1);
        return std::move(apply_each({&alone, 1}).front());
    }
    apply_result erase(std::string key, expectation expect = anything) {
        return apply({{.key = std::move(key), .expect = expect, .action = action::erase}});
    }

    /// One page of the keys that begin with `prefix`, in no order; begin with an empty cursor. A
    /// key that exists during the whole scan comes at least once. `limit` is a hint, and a page
    /// before the last may be empty.
    scan_result scan(std::string_view prefix, std::string_view cursor = {},
                     std::size_t limit = 1000, const read_options& how = {}) {
        if (!prefix.empty()) check_key(prefix, capabilities());
        return do_scan(prefix, cursor, std::clamp<std::size_t>(limit, 1, 10'000),
                       {clamped(how.timeout), how.stale});
    }
    /// Calls visit(entry&) for each entry of a whole scan, until a page fails. Each page has the
    /// timeout.
    template <class Visit>
    status for_each(std::string_view prefix, Visit visit, const read_options& how = {}) {
        scan_result page;
        do {
            page = scan(prefix, page.cursor, 1000, how);
            for (entry& each : page.entries) visit(each);
        } while (page.ok() && !page.cursor.empty());
        return {page.outcome, std::move(page.reason)};
    }

    virtual storage::capabilities capabilities() const = 0;
    /// Rises when a call finds that another server has taken over, which may have lost writes.
    virtual std::uint64_t failovers() const { return 0; }

protected:
    key_value() = default;
    key_value(const key_value&) = default;
    key_value(key_value&&) = default;
    key_value& operator=(const key_value&) = default;
    key_value& operator=(key_value&&) = default;

private:
    virtual std::vector<get_result> do_get(std::span<const std::string> keys,
                                           const read_options& how) = 0;
    virtual std::vector<apply_result> do_apply(std::span<const batch> batches,
                                               milliseconds timeout) = 0;
    virtual scan_result do_scan(std::string_view prefix, std::string_view cursor, std::size_t limit,
                                const read_options& how) = 0;

    static milliseconds clamped(milliseconds timeout) {
        return std::clamp<milliseconds>(timeout, {}, std::chrono::hours(24));
    }
    static void check_size(const char* what, std::size_t size, std::size_t most) {
        if (size > most)
            throw store_error(store_error::cause::too_large,
                              std::string("storage: ") + what + " of " + std::to_string(size) +
                                  " exceeds this store's limit of " + std::to_string(most));
    }
    static void check_key(std::string_view key, const storage::capabilities& can) {
        if (key.empty()) throw std::invalid_argument("storage: a key or a fence's name is empty");
        check_size("a key's length", key.size(), can.max_key);
    }
    static void check_batch(batch writes, const storage::capabilities& can) {
        const auto unsupported = [](const char* what) {
            return store_error(store_error::cause::unsupported,
                               std::string("storage: this store has no ") + what);
        };
        if (writes.empty()) throw std::invalid_argument("storage: a batch is empty");
        if (writes.size() > 1 && can.max_batch == 1) throw unsupported("batches of several keys");
        check_size("a batch's length", writes.size(), can.max_batch);
        std::vector<std::string_view> keys;
        for (const write& each : writes) {
            check_key(each.key, can);
            check_size("a value's length", each.value.size(), can.max_value);
            if (each.ttl.count() < 0 || each.ttl > std::chrono::hours(24 * 36'500))
                throw std::invalid_argument("storage: a ttl is 0 to 100 years");
            if (each.ttl.count() != 0 && !can.has_ttl) throw unsupported("time to live");
            if (each.fence && !can.has_fences) throw unsupported("fences");
            if (each.fence) check_key(each.fence->name, can);
            if (writes.size() > 1) keys.emplace_back(each.key);
        }
        std::ranges::sort(keys);
        if (std::ranges::adjacent_find(keys) != keys.end())
            throw std::invalid_argument("storage: a batch has a key twice");
    }
};

} // namespace joinery::storage
