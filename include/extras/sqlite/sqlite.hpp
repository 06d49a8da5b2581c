// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../storage/key_value.hpp"
#include "../detail/stores/new_version.hpp"
#include "detail/sqlite_connection.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <sqlite3.h>
#include <string>
#include <string_view>
#include <vector>

// Needs SQLite 3 (Debian: libsqlite3-dev) and the library sqlite3.

namespace joinery::extras {

/// A storage::key_value in a database of SQLite, for the processes of one machine.
///
/// State      a connection and its prepared statements; the tables joinery_values and
///            joinery_fences.
/// Invariant  a write is synced before it is acknowledged or can be read.
/// Cost       one transaction for each call, however many batches it has.
/// A timeout limits the wait for other connections, not for the disk. Calls throw store_error if
/// the file is damaged, or was deleted, moved or replaced.
class sqlite : public storage::key_value {
public:
    /// Opens the file, or makes it with mode 600. Throws store_error, or std::runtime_error if a
    /// retry may help.
    explicit sqlite(const std::string& file) try
        : database_(file, schema, SQLITE_OPEN_NOMUTEX, detail::sqlite_mode::owner_only) {
    } catch (const detail::sqlite_error& failed) {
        throw_if_lasting(failed);
    }

    storage::capabilities capabilities() const override {
        return {.max_key = 4096,
                .max_value = 64U << 20U,
                .max_batch = 10'000,
                .has_ttl = true,
                .has_fences = true,
                .keeps_acknowledged = true};
    }

private:
    using clock = std::chrono::steady_clock;
    using outcome = storage::outcome;
    using statement = detail::sqlite_statement;

    // With rowids, since a table without them is slow with large values.
    static constexpr const char* schema =
        "CREATE TABLE IF NOT EXISTS joinery_values (key BLOB PRIMARY KEY NOT NULL, "
        "version INTEGER NOT NULL, expires INTEGER, value BLOB NOT NULL);"
        "CREATE INDEX IF NOT EXISTS joinery_values_expiry ON joinery_values (expires) "
        "WHERE expires IS NOT NULL;"
        "CREATE TABLE IF NOT EXISTS joinery_fences "
        "(name BLOB PRIMARY KEY NOT NULL, token INTEGER NOT NULL) WITHOUT ROWID";
    static constexpr std::size_t page_bytes = 16U << 20U;

    /// One run of a statement, at its first row. The arguments outlive it, or it has no rows.
    class query {
    public:
        template <class... Values>
        query(const sqlite& on, const statement& its, const Values&... values)
            : on_(on.database_), statement_(its.get()) {
            [[maybe_unused]] int at = 0;
            if (((bind(++at, values) != SQLITE_OK) || ...)) on_.fail("use joinery_values");
            next();
        }

        explicit operator bool() const { return has_row_; }
        void next() {
            const int result = ::sqlite3_step(statement_.get());
            has_row_ = result == SQLITE_ROW;
            if (!has_row_ && result != SQLITE_DONE) on_.fail("use joinery_values");
        }
        std::uint64_t number(int column) const {
            return static_cast<std::uint64_t>(::sqlite3_column_int64(statement_.get(), column));
        }
        std::string_view bytes(int column) const {
            const void* const first = ::sqlite3_column_blob(statement_.get(), column);
            return {static_cast<const char*>(first),
                    static_cast<std::size_t>(::sqlite3_column_bytes(statement_.get(), column))};
        }
        /// Of a row that begins with version and expires.
        bool is_live() const { return has_row_ && (number(1) == 0 || number(1) > unix_time()); }

    private:
        int bind(int at, std::uint64_t value) {
            return ::sqlite3_bind_int64(statement_.get(), at, static_cast<sqlite3_int64>(value));
        }
        int bind(int at, std::string_view value) { // a null pointer would bind NULL
            return ::sqlite3_bind_blob64(statement_.get(), at, value.empty() ? "" : value.data(),
                                         value.size(), SQLITE_STATIC);
        }
        struct reset {
            void operator()(sqlite3_stmt* used) const { ::sqlite3_reset(used); }
        };

        const detail::sqlite_connection& on_;
        std::unique_ptr<sqlite3_stmt, reset> statement_;
        bool has_row_ = false;
    };
    template <class... Values>
    void run(const statement& its, const Values&... values) {
        const query done(*this, its, values...);
    }

    static std::uint64_t unix_time() {
        const auto now = std::chrono::system_clock::now().time_since_epoch();
        return static_cast<std::uint64_t>(std::chrono::duration_cast<milliseconds>(now).count());
    }
    static void throw_if_lasting(const detail::sqlite_error& failed) {
        using cause = storage::store_error::cause;
        for (const int code : {SQLITE_ERROR, SQLITE_CORRUPT, SQLITE_NOTADB, SQLITE_CONSTRAINT})
            if (failed.code == code) throw storage::store_error(cause::corrupt, failed.what());
        for (const int code : {SQLITE_READONLY, SQLITE_PERM, SQLITE_CANTOPEN})
            if (failed.code == code) throw storage::store_error(cause::denied, failed.what());
        if (failed.code == SQLITE_TOOBIG)
            throw storage::store_error(cause::too_large, failed.what());
    }
    static storage::status unavailable(const detail::sqlite_error& failed) {
        throw_if_lasting(failed);
        return {outcome::unavailable, failed.what()};
    }
    /// Looking for the file costs a system call, so reads do it at most once a millisecond.
    void begin_call(milliseconds timeout, bool writes) {
        const auto now = clock::now();
        database_.wait_for_others(timeout, now);
        if (!writes && now < next_check_) return;
        next_check_ = {};
        database_.check_file();
        if (!writes) next_check_ = now + milliseconds(1);
    }

    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override try {
        begin_call(how.timeout, false);
        const detail::sqlite_connection::rollback at_the_end{database_.get()};
        if (keys.size() > 1) run(begin_read_); // which takes the file's locks once
        std::vector<storage::get_result> found(keys.size());
        for (std::size_t i = 0; i < keys.size(); ++i) {
            found[i].outcome = outcome::ok;
            if (const query row(*this, get_, keys[i]); row.is_live()) {
                found[i].value.emplace(row.bytes(2));
                found[i].version = {row.number(0)};
            }
        }
        return found;
    } catch (const detail::sqlite_error& failed) {
        return {keys.size(), {unavailable(failed)}};
    }

    storage::scan_result do_scan(std::string_view prefix, std::string_view cursor,
                                 std::size_t limit, const storage::read_options& how) override try {
        begin_call(how.timeout, false);
        storage::scan_result page{{outcome::ok}};
        std::size_t bytes = 0;
        for (query row(*this, scan_, (std::max)(prefix, cursor));
             row && row.bytes(3).starts_with(prefix); row.next()) {
            if (limit-- == 0 || bytes >= page_bytes) {
                page.cursor = row.bytes(3);
                break;
            }
            bytes += row.bytes(2).size();
            if (row.is_live())
                page.entries.push_back(
                    {std::string(row.bytes(3)), std::string(row.bytes(2)), {row.number(0)}});
        }
        return page;
    } catch (const detail::sqlite_error& failed) {
        return {unavailable(failed)};
    }

    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        std::vector<storage::apply_result> results(batches.size());
        for (auto& each : results) each.version = detail::new_version();
        bool is_committing = false;
        try {
            begin_call(timeout, true);
            const detail::sqlite_connection::rollback unless_committed{database_.get()};
            run(begin_write_);
            std::size_t writes = 0;
            for (std::size_t i = 0; i < batches.size(); ++i) {
                const bool applies =
                    std::ranges::all_of(batches[i], [&](auto& it) { return holds(it); });
                results[i].outcome = applies ? outcome::ok : outcome::conflict;
                if (applies)
                    perform(batches[i], results[i].version);
                else
                    results[i].reason = "an expectation or a fence does not hold";
                writes += batches[i].size();
            }
            reclaim(writes + 100);
            is_committing = true;
            run(commit_);
            database_.check_file();
        } catch (const detail::sqlite_error& failed) {
            // A commit whose sync has failed may be in the log, where recovery would find it.
            const storage::status all = is_committing && failed.code != SQLITE_BUSY
                                            ? storage::status{outcome::unknown, failed.what()}
                                            : unavailable(failed);
            for (auto& each : results) each = {all, each.version};
        }
        return results;
    }
    bool holds(const storage::write& it) const {
        if (it.expect) {
            const query row(*this, version_, it.key);
            if (it.expect->token != (row.is_live() ? row.number(0) : 0)) return false;
        }
        return !it.fence || it.fence->token >= greatest(*it.fence);
    }
    std::uint64_t greatest(const storage::fence& shown) const {
        const query row(*this, fence_, shown.name);
        return row ? row.number(0) : 0;
    }
    void perform(storage::batch writes, storage::version made) {
        for (const storage::write& it : writes) {
            const auto ttl = static_cast<std::uint64_t>(it.ttl.count());
            if (it.action == storage::action::put)
                run(put_, it.key, made.token, ttl == 0 ? 0 : unix_time() + ttl, it.value);
            if (it.action == storage::action::erase) run(erase_, it.key);
            if (it.fence && it.fence->token > greatest(*it.fence))
                run(raise_, it.fence->name, it.fence->token);
        }
    }
    /// Deletes expired rows: once a second, and at each write while more are left.
    void reclaim(std::uint64_t most) {
        if (clock::now() < next_reclaim_) return;
        run(reclaim_, unix_time(), most);
        if (static_cast<std::uint64_t>(::sqlite3_changes(database_.get())) < most)
            next_reclaim_ = clock::now() + std::chrono::seconds(1);
    }

    detail::sqlite_connection database_;
    statement begin_read_ = database_.prepare("BEGIN");
    statement begin_write_ = database_.prepare("BEGIN IMMEDIATE");
    statement commit_ = database_.prepare("COMMIT");
    statement get_ =
        database_.prepare("SELECT version, expires, value FROM joinery_values WHERE key = ?");
    statement version_ =
        database_.prepare("SELECT version, expires FROM joinery_values WHERE key = ?");
    statement scan_ = database_.prepare(
        "SELECT version, expires, value, key FROM joinery_values WHERE key >= ? ORDER BY key");
    statement put_ = database_.prepare(
        "INSERT INTO joinery_values VALUES (?1, ?2, nullif(?3, 0), ?4) "
        "ON CONFLICT (key) DO UPDATE SET version = ?2, expires = nullif(?3, 0), value = ?4");
    statement erase_ = database_.prepare("DELETE FROM joinery_values WHERE key = ?");
    statement fence_ = database_.prepare("SELECT token FROM joinery_fences WHERE name = ?");
    statement raise_ = database_.prepare("REPLACE INTO joinery_fences VALUES (?, ?)");
    statement reclaim_ =
        database_.prepare("DELETE FROM joinery_values WHERE rowid IN "
                          "(SELECT rowid FROM joinery_values WHERE expires <= ? LIMIT ?)");
    clock::time_point next_check_;
    clock::time_point next_reclaim_;
};

} // namespace joinery::extras
