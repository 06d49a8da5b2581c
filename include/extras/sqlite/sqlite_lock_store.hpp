// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../coordination/cell.hpp"
#include "../../coordination/fence.hpp"
#include "detail/sqlite_connection.hpp"

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <sqlite3.h>
#include <stdexcept>
#include <string>

// Needs SQLite 3 (Debian: libsqlite3-dev) and the library sqlite3.

namespace joinery::extras {

/// Cells in a database of SQLite, for the processes of one machine.
///
/// State      a connection. The table joinery_cells has a row for each cell; a trigger keeps
///            the greatest version that was deleted from it in joinery_deleted.
/// Invariant  a write is synced before it counts, so versions rise over a power failure too.
/// Cost       one transaction for each write; a watch reads every few milliseconds.
/// Each call throws std::runtime_error if the file is damaged, or was deleted, moved or replaced.
/// One thread at a time may use an object. Several objects, also in other processes, share a file.
class sqlite_lock_store {
public:
    static constexpr bool versions_rise = true;

    /// Opens the file, or makes it. Throws std::runtime_error if that fails.
    explicit sqlite_lock_store(const std::string& file) : database_(file, schema) {}

    coordination::answer read(const std::string& name, coordination::duration within) {
        database_.wait_for_others(within);
        database_.check_file();
        const statement row = database_.prepare(
            "SELECT coalesce(version, " + missing() +
            "), value FROM (SELECT ?1 AS name) LEFT JOIN joinery_cells USING (name)");
        bind(row, 1, name);
        const int result = ::sqlite3_step(row.get());
        if (result != SQLITE_ROW) return failed(coordination::outcome::unavailable);
        const auto* bytes = static_cast<const char*>(::sqlite3_column_blob(row.get(), 1));
        const auto size = static_cast<std::size_t>(::sqlite3_column_bytes(row.get(), 1));
        return {coordination::outcome::done,
                static_cast<std::uint64_t>(::sqlite3_column_int64(row.get(), 0)),
                size == 0 ? std::string() : std::string(bytes, size)};
    }

    coordination::answer compare_and_set(const std::string& name, std::uint64_t version,
                                         const std::string& value, coordination::duration within) {
        database_.wait_for_others(within);
        database_.check_file();
        for (const bool is_new : {false, true}) {
            if (is_new ? version % gap != 0 : version == 0) continue;
            const statement change = database_.prepare(
                is_new ? "INSERT INTO joinery_cells SELECT ?1, ?2 + 1, ?3 WHERE ?2 = " + missing() +
                             " ON CONFLICT DO NOTHING"
                       : "UPDATE joinery_cells SET version = ?2 + 1, value = ?3 WHERE name = ?1 "
                         "AND version = ?2");
            bind(change, 1, name);
            ::sqlite3_bind_int64(change.get(), 2, static_cast<sqlite3_int64>(version));
            bind(change, 3, value);
            const int result = ::sqlite3_step(change.get());
            if (result == SQLITE_BUSY) return failed(coordination::outcome::unavailable);
            if (result != SQLITE_DONE) return failed(coordination::outcome::unknown);
            database_.check_file();
            if (::sqlite3_changes(database_.get()) == 1)
                return {coordination::outcome::done, version + 1, value};
        }
        auto found = read(name, within);
        if (found.what == coordination::outcome::done) found.what = coordination::outcome::refused;
        return found;
    }

    coordination::answer watch(const std::string& name, std::uint64_t version,
                               coordination::duration within) {
        const auto end = clock::now() + within;
        for (;;) {
            auto found = read(name, within);
            if (found.what != coordination::outcome::done || found.version > version) return found;
            const auto left =
                std::chrono::duration_cast<std::chrono::milliseconds>(end - clock::now());
            if (left.count() <= 0) {
                found.what = coordination::outcome::unchanged;
                return found;
            }
            ::sqlite3_sleep(
                static_cast<int>((std::min<std::int64_t>)(left.count(), longest_sleep)));
        }
    }

    /// Calls f(connection) in a transaction if the fence is that of a holder, or returns `refused`.
    /// What f writes and the check are one step. If f throws, nothing is written.
    template <std::invocable<sqlite3*> F>
    coordination::outcome write(const coordination::fence& shown, F f,
                                coordination::duration within = std::chrono::seconds(10)) {
        using coordination::outcome;
        database_.wait_for_others(within);
        if (database_.run("BEGIN IMMEDIATE") != SQLITE_OK) return failed(outcome::unavailable).what;
        const detail::sqlite_connection::rollback unless_committed{database_.get()};
        const auto its = read(shown.name, within);
        if (its.what != outcome::done) return its.what;
        const auto after = coordination::admit(its.value, shown);
        if (!after) return outcome::refused;
        f(database_.get());
        // After some errors, such as a full disk, SQLite rolls back by itself.
        if (::sqlite3_get_autocommit(database_.get()) != 0) return outcome::unavailable;
        if (*after != its.value &&
            compare_and_set(shown.name, its.version, *after, within).what != outcome::done)
            return outcome::unavailable;
        database_.check_file();
        if (database_.run("COMMIT") != SQLITE_OK) return failed(outcome::unknown).what;
        database_.check_file();
        return outcome::done;
    }
    /// Writes a cell if the fence is that of a holder.
    coordination::answer write(const coordination::fence& shown, const std::string& name,
                               const std::string& value,
                               coordination::duration within = std::chrono::seconds(10)) {
        coordination::check_target(shown, name);
        coordination::answer made;
        const auto set = [&](sqlite3*) {
            made = compare_and_set(name, read(name, within).version, value, within);
            if (made.what != coordination::outcome::done) database_.run("ROLLBACK");
        };
        made.what = write(shown, set, within);
        if (made.what == coordination::outcome::unavailable ||
            made.what == coordination::outcome::unknown)
            made.reason = reason_;
        return made;
    }

    /// To make tables and to read them, in the thread that uses this object.
    sqlite3* connection() const { return database_.get(); }
    /// What SQLite said when a command of this object last failed.
    const std::string& reason() const { return reason_; }

private:
    using clock = std::chrono::steady_clock;
    static constexpr std::int64_t longest_sleep = 5;

    static constexpr const char* schema =
        "CREATE TABLE IF NOT EXISTS joinery_cells "
        "(name TEXT PRIMARY KEY, version INTEGER NOT NULL, value BLOB NOT NULL);"
        "CREATE TABLE IF NOT EXISTS joinery_deleted (one INTEGER PRIMARY KEY, version INTEGER NOT "
        "NULL);"
        "CREATE TRIGGER IF NOT EXISTS joinery_on_delete AFTER DELETE ON joinery_cells BEGIN "
        "REPLACE INTO joinery_deleted SELECT 1, max(old.version, coalesce(max(version), 0)) FROM "
        "joinery_deleted; END";
    // The version of a cell without a row is above all that was deleted. Rows of 0.2 count from 1,
    // and the gap keeps them from having this version when a write arrives that expects no row.
    static constexpr std::uint64_t gap = 1U << 20U;
    static std::string missing() {
        const std::string step = std::to_string(gap);
        return "coalesce((SELECT (version / " + step + " + 1) * " + step +
               " FROM joinery_deleted), 0)";
    }

    using statement = detail::sqlite_statement;

    coordination::answer failed(coordination::outcome what) {
        const int code = ::sqlite3_errcode(database_.get()) & 0xff;
        for (const int lasting : {SQLITE_ERROR, SQLITE_CORRUPT, SQLITE_NOTADB, SQLITE_READONLY,
                                  SQLITE_PERM, SQLITE_TOOBIG})
            if (code == lasting) database_.fail("use joinery_cells");
        reason_ = ::sqlite3_errmsg(database_.get());
        return {what, 0, {}, reason_};
    }
    static void bind(const statement& to, int at, const std::string& text) {
        const int result =
            at == 1 ? ::sqlite3_bind_text64(to.get(), at, text.data(), text.size(), SQLITE_STATIC,
                                            SQLITE_UTF8)
                    : ::sqlite3_bind_blob64(to.get(), at, text.data(), text.size(), SQLITE_STATIC);
        if (result != SQLITE_OK)
            throw std::runtime_error(std::string("cannot use a cell: ") + ::sqlite3_errstr(result));
    }

    detail::sqlite_connection database_;
    std::string reason_;
};

static_assert(coordination::cell<sqlite_lock_store>);

} // namespace joinery::extras
