// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

namespace joinery::extras::detail {

/// SQL that frees the locks of frozen and vanished clients.
///
/// The server times out a transaction that is idle, but not one whose client stalls in the middle
/// of a request or a result. So a transaction publishes its timeout, and other clients enforce it.
/// A single write publishes none, since all its data has arrived before it takes a lock.
struct postgres_stalls {
    /// In milliseconds, and never 0, which would turn a timeout off.
    static std::int64_t time_until(std::chrono::steady_clock::time_point end) {
        const auto left = end - std::chrono::steady_clock::now();
        return std::clamp<std::int64_t>(left / std::chrono::milliseconds(1) + 1, 1, INT32_MAX);
    }
    /// What to add to a timeout for bytes that are sent while it runs, since others cannot see them
    /// flow: a second for each 64 kB, and at most a minute.
    static std::chrono::milliseconds time_to_send(std::size_t bytes) {
        return std::chrono::milliseconds(std::min<std::size_t>(bytes / 64, 60'000));
    }
    /// An expression that publishes a timeout in pg_locks, by a lock that excludes nobody.
    static std::string publish(const std::string& milliseconds) {
        return "pg_advisory_xact_lock_shared(" + lock_space() + ", " + milliseconds + "::int)";
    }
    /// The same for a transaction of several round trips, which may also be idle.
    static std::string limit(std::int64_t milliseconds) {
        const std::string text = "'" + std::to_string(milliseconds) + "'";
        return publish(text) + "::text, set_config('idle_in_transaction_session_timeout', " + text +
               ", true)";
    }
    /// The statement, with its timeout in a comment. Unlike publish(), that takes no snapshot.
    static std::string timed(const std::string& sql, std::chrono::steady_clock::time_point end) {
        return "/* " + std::to_string(time_until(end)) + " ms */ " + sql;
    }

    /// Terminates the sessions that wait for their client beyond their timeout. A write without one
    /// gets 2 s if it blocks another, or if $1 says that it may have. A commit that waits for a
    /// standby is left alone.
    static std::string evict() {
        return R"(
            SELECT pg_terminate_backend(pid) FROM pg_stat_get_activity(NULL) AS its
            WHERE wait_event_type = 'Client' AND xact_start IS NOT NULL
              AND datid = (SELECT datid FROM pg_stat_get_activity(pg_backend_pid()))
              AND (pg_has_role(usesysid, 'USAGE') OR pg_has_role('pg_signal_backend', 'USAGE'))
              AND now() - state_change > interval '1 ms' * coalesce(
                substring(query FROM '^/[*] joinery [0-9]+ [*]/ /[*] ([0-9]{1,10}) ms')::int8,
                (SELECT max(objid::int8) FROM pg_locks WHERE pid = its.pid AND objsubid = 2
                  AND locktype = 'advisory' AND classid = )" +
               lock_space() + R"(),
                CASE WHEN state = 'active' AND backend_xid IS NOT NULL
                  AND starts_with(query, '/* joinery ') AND ($1::text::bool OR pid IN (
                    SELECT unnest(pg_blocking_pids(pid)) FROM pg_locks WHERE NOT granted))
                THEN 2000 END))";
    }

private:
    static std::string lock_space() { return "1785686388"; }
};

} // namespace joinery::extras::detail
