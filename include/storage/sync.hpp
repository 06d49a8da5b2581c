// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/shared/crdt_record.hpp"

namespace joinery::storage {

struct sync_options {
    std::size_t page = 100; ///< records in memory and in one round trip
    int attempts = 10;      ///< of a write that conflicts or is `unknown`
    std::chrono::milliseconds timeout = default_timeout; ///< of each call to a store
    wire::limits limits = {};
};

struct sync_report {
    std::uint64_t scanned = 0, written = 0, failed = 0; ///< in both stores together
    /// Key and reason of the first 100 failures. An empty key: any record may have been missed.
    std::vector<std::pair<std::string, std::string>> failures = {};

    bool ok() const { return failed == 0; }
    void fail(const std::string& key, const std::string& reason) {
        if (++failed <= 100) failures.emplace_back(key, reason);
    }
};

namespace detail {

/// Merges these records into `to`. False if that store does not answer.
template <class T>
bool merge_entries(key_value& to, std::span<const entry> page, const sync_options& how,
                   sync_report& report) {
    std::vector<std::string> keys;
    for (const entry& each : page) keys.push_back(each.key);
    std::vector<status> results(page.size());
    std::vector<bool> lacks(page.size()); // it stays true: only an acknowledged write is durable
    const auto next = [&](std::size_t i, const get_result& seen) -> std::optional<write> {
        if (!lacks[i] && seen.value == page[i].value) return {};
        const auto found = crdt_record<T>::decode(keys[i], seen.value, how.limits);
        auto merged = crdt_record<T>::decode(keys[i], page[i].value, how.limits);
        if (histories_differ(merged.updates, found.updates))
            throw store_error(store_error::cause::unsupported,
                              "record " + keys[i] +
                                  ": the stores have different only_store writes");
        merged.updates.merge(found.updates);
        crdt::merge(merged.state, found.state);
        merged.kept.merge(found.kept);
        if (!lacks[i] && seen.value && merged == found) return {};
        lacks[i] = true;
        return write{keys[i], merged.encode(keys[i], how.limits), seen.version};
    };
    const auto timeout = [&] { return how.timeout; };
    outcome last = outcome::ok;
    try {
        int tried = 0;
        do last = update_round(to, keys, results, timeout, next).outcome;
        while (last != outcome::ok && last != outcome::unavailable && ++tried < how.attempts);
    } catch (const store_error& refused) { // one record must not hold up the others
        if (const std::size_t half = page.size() / 2; half != 0)
            return merge_entries<T>(to, page.first(half), how, report) &&
                   merge_entries<T>(to, page.subspan(half), how, report);
        report.fail(keys[0], refused.what());
        return true;
    }
    for (std::size_t i = 0; i < page.size(); ++i) {
        if (!results[i].ok()) report.fail(keys[i], results[i].reason);
        if (results[i].ok() && lacks[i]) ++report.written;
    }
    return last == outcome::ok || last == outcome::conflict;
}

} // namespace detail

/// Merges the extras::records<T> under `prefix` both ways, while both stores take writes. If the
/// report is ok(), each store has all that the other had at the start. If not, run it again.
template <class T>
sync_report sync(key_value& a, key_value& b, std::string_view prefix,
                 const sync_options& how = {}) {
    sync_report report;
    const std::uint64_t failovers = a.failovers() + b.failovers();
    for (const auto& [from, to] : {std::pair(&a, &b), std::pair(&b, &a)}) {
        scan_result page;
        try {
            do {
                page = from->scan(prefix, page.cursor, how.page, {how.timeout});
                report.scanned += page.entries.size();
                if (!detail::merge_entries<T>(*to, page.entries, how, report))
                    page = {{outcome::unavailable, "stopped, since a store does not answer"}};
            } while (page.ok() && !page.cursor.empty());
            if (!page.ok()) report.fail({}, page.reason);
        } catch (const store_error& refused) {
            report.fail({}, refused.what());
        }
    }
    if (a.failovers() + b.failovers() != failovers) report.fail({}, "a store has failed over");
    return report;
}

} // namespace joinery::storage
