// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../coordination/cell.hpp"
#include "../../coordination/fence.hpp"
#include "../../wire/hash.hpp"
#include "detail/postgres_session.hpp"
#include "detail/postgres_table.hpp"
#include "detail/postgres_versions.hpp"

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>

// Needs the C client of PostgreSQL (Debian: libpq-dev) and the library pq.

namespace joinery::extras {

/// Cells in a database of PostgreSQL.
///
/// State      a connection, which is made anew when it is lost or an answer is late. The table
///            joinery_cells has a row for each cell.
/// Invariant  a version begins with an epoch, which rises when a standby takes over, after
///            pg_upgrade and when a dump is restored. Two standbys that take over at the same time
///            have the same: prevent that.
/// Cost       one transaction for each write. A watch waits for a notification, and looks once a
///            second, as a pooler or a new connection may lose one.
/// Each call throws std::runtime_error for what no retry can fix, such as a wrong password or a
/// missing right. One thread at a time may use an object.
class postgres_lock_store {
public:
    static constexpr bool versions_rise = true;

    struct options {
        /// Of the table. Empty: where the database has it, or else the first of the search path.
        std::string schema = {};
    };

    /// `where` is a connection string or address of libpq. Throws std::runtime_error if the
    /// database cannot be used.
    explicit postgres_lock_store(const std::string& where)
        : postgres_lock_store(where, options{}) {}
    postgres_lock_store(const std::string& where, const options& with)
        : session_(where), table_(detail::postgres_table::open(session_, with.schema)) {
        const auto end = in(std::chrono::seconds(10));
        if (!session_.connect(end) ||
            !session_.exchange("SELECT CASE WHEN NOT pg_is_in_recovery() THEN " + mark() + " END",
                               {}, end))
            session_.fail("read the server's timeline and system identifier, which tokens need");
    }

    coordination::answer read(const std::string& name, coordination::duration within) {
        return look(name, in(within));
    }

    coordination::answer compare_and_set(const std::string& name, std::uint64_t version,
                                         const std::string& value, coordination::duration within) {
        return set(name, version, value, in(within));
    }

    coordination::answer watch(const std::string& name, std::uint64_t version,
                               coordination::duration within) {
        const auto end = in(within);
        session_.listen(channel_of(name), (std::max)(end, in(shortest)));
        for (;;) {
            auto found = read(name, (std::max)(end - clock::now(), shortest));
            if (found.what != coordination::outcome::done || found.version > version) return found;
            if (clock::now() >= end) {
                found.what = coordination::outcome::unchanged;
                return found;
            }
            session_.await_notification((std::min)(end, in(std::chrono::seconds(1))));
        }
    }

    /// Calls f(connection) in a transaction if the fence is that of a holder, or returns `refused`.
    /// What f writes and the check are one step. If f throws or a command in it fails, nothing is
    /// written. Until f returns nobody can renew a claim in the same cell, so it is to be short.
    template <std::invocable<PGconn*> F>
    coordination::outcome write(const coordination::fence& shown, F f,
                                coordination::duration within = std::chrono::seconds(10)) {
        using coordination::outcome;
        const auto end = in(within);
        const detail::postgres_session::transaction all(session_, end);
        // Until the end nobody else changes the cell, so the server drops a holder that freezes.
        const auto limit = detail::postgres_stalls::limit(detail::postgres_stalls::time_until(end));
        if (!all.is_open()) return outcome::unavailable;
        const auto locked = session_.ask("SELECT " + limit + ", " + durably() + " FROM " +
                                             table_.name() + " WHERE name = $1::text FOR UPDATE",
                                         {shown.name}, end);
        if (!locked) return outcome::unavailable;
        const auto its = look(shown.name, end);
        if (its.what != outcome::done) return outcome::unavailable;
        const auto after = coordination::admit(its.value, shown);
        if (!after || PQntuples(locked.get()) == 0) return outcome::refused;
        f(session_.get());
        if (!all.is_open()) return outcome::unavailable;
        if (*after != its.value && set(shown.name, its.version, *after, end).what != outcome::done)
            return outcome::unavailable;
        if (session_.ask("COMMIT", {}, end)) return outcome::done;
        return connection() != nullptr ? outcome::unavailable : outcome::unknown;
    }
    /// Writes a cell if the fence is that of a holder.
    coordination::answer write(const coordination::fence& shown, const std::string& name,
                               const std::string& value,
                               coordination::duration within = std::chrono::seconds(10)) {
        coordination::check_target(shown, name);
        coordination::answer made;
        const auto change = [&](PGconn*) {
            made = set(name, read(name, within).version, value, in(within));
            if (made.what == coordination::outcome::done) return;
            if (made.what == coordination::outcome::refused)
                made.reason = "another transaction wrote " + name;
            session_.exchange("ROLLBACK", {}, in(within));
        };
        made.what = write(shown, change, within);
        if (made.what != coordination::outcome::done &&
            made.what != coordination::outcome::refused && made.reason.empty())
            made.reason = reason();
        return made;
    }

    /// To make tables and to read them, in the thread that uses this object. Null after a call
    /// without an answer, until the next call.
    PGconn* connection() const { return session_.get(); }
    /// What the server or libpq said when a command of this object last failed, without secrets.
    const std::string& reason() const { return session_.reason(); }

private:
    using clock = std::chrono::steady_clock;
    using row = detail::postgres_versions::row;
    static constexpr coordination::duration shortest =
        std::chrono::milliseconds(200); // for an answer
    static constexpr const char* epoch_row = detail::postgres_table::epoch_row;
    static constexpr const char* deleted_row = detail::postgres_table::deleted_row;

    struct cell {
        std::uint64_t version = 0;
        std::optional<row> stored;
    };

    static clock::time_point in(coordination::duration time) { return clock::now() + time; }
    static std::string durably() { return detail::postgres_session::durably; }
    static std::string channel_of(const std::string& name) {
        return "joinery_" + std::to_string(wire::content_hash64(std::as_bytes(std::span(name))));
    }
    static void check(const std::string& name) {
        if (name == epoch_row || name == deleted_row)
            throw std::invalid_argument("this name of a cell is reserved");
    }
    std::string mark() const {
        return "concat_ws(' ', left(pg_walfile_name(pg_current_wal_lsn()), 8), "
               "(pg_control_system()).system_identifier, " +
               table_.literal + "::regclass::oid)";
    }
    coordination::answer
    failed(coordination::outcome what = coordination::outcome::unavailable) const {
        return {what, 0, {}, reason()};
    }
    coordination::answer failed_write() const {
        return connection() != nullptr ? failed() : failed(coordination::outcome::unknown);
    }

    // A read would confirm a write whose wait for the standby was canceled. A row lock is logged,
    // so its commit waits until the standby has all that came before.
    bool await_standby(clock::time_point end) {
        if (repeated_waits_ == session_.canceled_waits() ||
            PQtransactionStatus(connection()) != PQTRANS_IDLE)
            return true;
        const auto lock = "SELECT " + durably() + " FROM " + table_.name() +
                          " WHERE name = $1::text FOR KEY SHARE";
        if (!session_.may_write(end) || !session_.ask(lock, {epoch_row}, end)) return false;
        repeated_waits_ = session_.canceled_waits();
        return true;
    }
    // Reads the cell and the epoch in one snapshot. Only a new epoch needs a scan of the table.
    std::optional<cell> fetch(const std::string& name, clock::time_point end) {
        check(name);
        if (!session_.connect(end) || !await_standby(end)) return std::nullopt;
        for (bool scans = false;; scans = true) {
            const auto all = session_.ask(
                "SELECT name, version::text, value, mark, " +
                    (scans ? "(SELECT max(version)::text FROM " + table_.name() + ")" : "''") +
                    " FROM " + mark() + " AS mark LEFT JOIN " + table_.name() +
                    " ON name IN ($1::text, $2::text, $3::text)",
                {name, epoch_row, deleted_row}, end);
            if (!all) return std::nullopt;
            const auto number = [&](int at, int column) -> std::uint64_t {
                return std::strtoull(detail::text_at(all, at, column).c_str(), nullptr, 10);
            };
            const auto find = [&](const std::string& wanted) -> std::optional<row> {
                for (int at = 0; at < PQntuples(all.get()); ++at)
                    if (PQgetisnull(all.get(), at, 0) == 0 && detail::text_at(all, at, 0) == wanted)
                        return row{number(at, 1), detail::text_at(all, at, 2)};
                return std::nullopt;
            };
            versions_ = {detail::text_at(all, 0, 3), find(epoch_row), number(0, 4)};
            if (!versions_.is_recorded() && !scans) continue;
            auto stored = find(name);
            const auto version =
                stored ? versions_.of_row(stored->version)
                       : versions_.of_missing(find(deleted_row).value_or(row{}).version);
            missing_ = stored ? std::nullopt : std::optional(version);
            return cell{version, std::move(stored)};
        }
    }
    static coordination::answer answer_of(coordination::outcome what, cell its) {
        return {what, its.version, its.stored ? std::move(its.stored->value) : std::string()};
    }
    coordination::answer look(const std::string& name, clock::time_point end) {
        auto found = fetch(name, end);
        return found ? answer_of(coordination::outcome::done, std::move(*found)) : failed();
    }

    coordination::answer set(const std::string& name, std::uint64_t version,
                             const std::string& value, clock::time_point end) {
        check(name);
        if (!session_.may_write(end)) return failed();
        // One command is enough for a row that was written in this epoch, as it stores its version,
        // and for a missing one, as all of those have the same.
        auto stored = version == missing_ ? std::nullopt : std::optional(version);
        bool is_due = versions_.is_recorded() && (!stored || version > versions_.start());
        for (;;) {
            if (is_due) {
                const auto made = store(name, stored, version + 1, value, end);
                if (!made) return failed_write();
                if (PQntuples(made.get()) == 1)
                    return {coordination::outcome::done, version + 1, value};
            }
            auto found = fetch(name, end);
            if (!found) return failed();
            if (found->version != version)
                return answer_of(coordination::outcome::refused, std::move(*found));
            stored = found->stored ? std::optional(found->stored->version) : std::nullopt;
            is_due = versions_.is_recorded();
            if (!is_due && !record_epoch(end)) return failed();
        }
    }
    // Returns a row if the cell's row still has `stored`, or is still missing, and the server is
    // the same.
    detail::postgres_result store(const std::string& name, std::optional<std::uint64_t> stored,
                                  std::uint64_t version, const std::string& value,
                                  clock::time_point end) {
        const std::string is_same = " WHERE " + mark() + " = $5::text AND ";
        const std::string change =
            stored
                ? "UPDATE " + table_.name() + " SET version = $2::text::bigint, value = $3::bytea" +
                      is_same + "name = $1::text AND version = $6::text::bigint"
                : "INSERT INTO " + table_.name() + " SELECT $1::text, $2::text::bigint, $3::bytea" +
                      is_same + "NOT EXISTS (SELECT FROM " + table_.name() +
                      " WHERE name = $6::text AND version >= $2::text::bigint) ON CONFLICT DO "
                      "NOTHING";
        // No cell stores more than 63 bits, so a greater version is refused like any wrong one.
        const auto text = [](std::uint64_t number) {
            return std::to_string(static_cast<std::int64_t>(number));
        };
        const auto run =
            stored ? &detail::postgres_session::ask_prepared : &detail::postgres_session::ask;
        return (session_.*run)(change + " RETURNING pg_notify($4::text, ''), " + durably(),
                               {name, text(version), value, channel_of(name), versions_.mark(),
                                stored ? text(*stored) : deleted_row},
                               end);
    }
    bool record_epoch(clock::time_point end) {
        return session_.ask(
                   "INSERT INTO " + table_.name() +
                       " AS its SELECT $1::text, $2::text::bigint, $3::bytea WHERE " + mark() +
                       " = $4::text ON CONFLICT (name) DO UPDATE SET version = excluded.version, "
                       "value = excluded.value WHERE its.version < excluded.version",
                   {epoch_row, std::to_string(versions_.start()), versions_.mark(),
                    versions_.mark()},
                   end) != nullptr;
    }

    detail::postgres_session session_;
    detail::postgres_table table_;
    detail::postgres_versions versions_;   ///< as last read
    std::optional<std::uint64_t> missing_; ///< the version that was last read, if it had no row
    std::uint64_t repeated_waits_ = 0;     ///< of those that were canceled
};

static_assert(coordination::cell<postgres_lock_store>);

} // namespace joinery::extras
