// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/live_step.hpp"
#include "../../stream/step.hpp"
#include "../../stream/store.hpp"
#include "../../wire/reader.hpp"
#include "../../wire/writer.hpp"
#include "../detail/connectors/sink/key_bytes.hpp"
#include "../detail/connectors/sink/sql_transaction.hpp"
#include "../live_sink.hpp"
#include "../sink_error.hpp"
#include "../step_refused.hpp"
#include "detail/sqlite_file.hpp"
#include "detail/sqlite_statements.hpp"

#include <array>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <sqlite3.h>
#include <string>
#include <string_view>

// Needs SQLite 3 (Debian: libsqlite3-dev) and the library sqlite3.

namespace joinery::extras {

/// Writes the steps of a job into a database of SQLite, each exactly once.
///
/// State      a connection. The table joinery_steps has the last key of each partition and shard,
///            and joinery_dead_letters the records that a live job has not counted.
/// Invariant  a step's rows and its key are written in one transaction, which is synced.
/// Cost       one transaction a step.
/// One thread at a time may use a sink. Several sinks, also in other processes, may share a file.
class sqlite_sink {
public:
    /// What the rows of a live job are written to: insert(table, values...) and
    /// execute(sql, values...).
    using transaction = detail::sql_transaction<detail::sqlite_statements>;

    struct options {
        /// Of the job, where several share a database: its tables are joinery_steps_NAME and
        /// joinery_dead_letters_NAME. At most 40 of a-z, 0-9 and _.
        std::string name = {};
        /// How long to wait for another writer.
        std::chrono::milliseconds timeout = std::chrono::seconds(10);
    };

    /// Opens the file, or makes it. Throws a store_failure if that fails or the database would not
    /// survive a power failure, as one in memory.
    explicit sqlite_sink(const std::string& file,
                         std::chrono::milliseconds patience = std::chrono::seconds(10))
        : sqlite_sink(file, options{{}, patience}) {}
    template <class = void> // so that {} still means a duration
    sqlite_sink(const std::string& file, const options& with)
        : tables_(with.name), database_(file), statements_(database_.get()) {
        ::sqlite3_busy_timeout(database_.get(), static_cast<int>(with.timeout.count()));
        journal_ = database_.enable_wal(with.timeout);
        if (journal_.empty()) database_.fail("PRAGMA journal_mode = WAL");
        if (!database_.enable_sync()) database_.fail("PRAGMA synchronous = EXTRA");
        const bool is_kept = journal_ == "wal" || journal_ == "delete" || journal_ == "truncate" ||
                             journal_ == "persist";
        if (!is_kept || database_.query("PRAGMA synchronous") != "3")
            throw stream::store_failure(
                file + " is not safe from a power failure: its journal is " + journal_);
        database_.query("CREATE TABLE IF NOT EXISTS " + tables_.steps +
                        " (partition INTEGER PRIMARY KEY, last_key BLOB NOT NULL)");
    }

    /// Runs one statement outside a step, such as CREATE TABLE IF NOT EXISTS. Throws sink_error for
    /// a mistake in it, and store_failure.
    template <class... Values>
    void execute(std::string_view sql, const Values&... values) {
        database_.check_file();
        transaction(statements_).execute(sql, values...);
    }

    /// See live_sink.
    stream::sink_key read_key(stream::sink_slot slot) const {
        database_.check_file();
        const statement found =
            database_.prepare("SELECT last_key FROM " + tables_.steps + " WHERE partition = ?");
        ::sqlite3_bind_int64(found.get(), 1, slot.number);
        const int result = ::sqlite3_step(found.get());
        if (result == SQLITE_DONE) return {};
        if (result != SQLITE_ROW) database_.fail("read the last step");
        const auto* bytes = static_cast<const std::byte*>(::sqlite3_column_blob(found.get(), 0));
        if (bytes == nullptr)
            throw stream::store_failure("a key in " + tables_.steps + " is empty");
        return {bytes, bytes + ::sqlite3_column_bytes(found.get(), 0)};
    }
    /// See live_sink. Throws sink_error for a mistake in a statement of `rows`.
    template <std::invocable<transaction&> Rows>
    stream::sink_key commit(const stream::step_head& step, Rows&& rows) {
        write_lock all(*this);
        if (auto found = read_key(step.slot); found != step.from) return found;
        // Not earlier, as the database of a finite job has no such table.
        statements_.run("CREATE TABLE IF NOT EXISTS " + tables_.dead_letters +
                            " (reason TEXT NOT NULL, partition INTEGER NOT NULL, record_offset "
                            "INTEGER NOT NULL, place TEXT NOT NULL, detail TEXT NOT NULL, record "
                            "BLOB NOT NULL, stored_at TEXT NOT NULL DEFAULT "
                            "(strftime('%Y-%m-%dT%H:%M:%fZ', 'now')), "
                            "record_key BLOB, record_time TEXT, record_headers TEXT)",
                        {});
        all.guard<sink_error>([&] {
            transaction(statements_).fill(rows, tables_, step.dead_letters, [&] {
                add_detail_columns();
                return true;
            });
        });
        save(step.slot, step.to);
        all.commit([&] { statements_.run("COMMIT", {}); }); // which checks deferred constraints
        return step.to;
    }

    /// Calls `rows(connection, step.changes)` to write the rows of a step, unless the sink has it
    /// or a newer version of the job has written. `rows` runs inside the transaction and must not
    /// end it; if it throws, nothing is written. Throws step_refused if the step does not fit, and
    /// store_failure if the database fails: the same step may then be written again. Once a live
    /// job has written to the partition, this and last() always throw store_failure.
    template <class Changes, std::invocable<sqlite3*, const Changes&> Rows>
    stream::step_verdict write(const stream::step<Changes>& next, Rows rows) {
        write_lock all(*this);
        const stream::step_verdict verdict = judge_or_refuse(last(next.key.partition), next);
        if (verdict != stream::step_verdict::take) return verdict;
        all.guard<stream::store_failure>([&] { rows(database_.get(), next.changes); });
        save(stream::sink_slot::partition(next.key.partition), detail::stored_key(next.key));
        all.commit([&] { database_.query("COMMIT"); });
        return verdict;
    }

    /// The key of the last step, from which the partition's next owner is to go on.
    std::optional<stream::step_key> last(std::uint32_t partition) const {
        return detail::finite_key(read_key(stream::sink_slot::partition(partition)), partition);
    }

    /// To make tables and to read them. Use it in the sink's thread.
    sqlite3* connection() const { return database_.get(); }
    /// "wal", unless the file system is unable to.
    const std::string& journal() const { return journal_; }

private:
    using database = detail::sqlite_file<stream::store_failure>;
    using statement = detail::sqlite_statement;

    void add_detail_columns() {
        const auto add = [&](const std::string& name, const char* type) {
            const std::string found =
                database_.query("SELECT name FROM pragma_table_info('" + tables_.dead_letters +
                                "') WHERE lower(name) = '" + name + "'");
            if (found.empty())
                statements_.run("ALTER TABLE " + tables_.dead_letters + " ADD " + name + ' ' + type,
                                {});
        };
        add("record_key", "BLOB");
        add("record_time", "TEXT");
        add("record_headers", "TEXT");
    }

    // A transaction, which is undone unless it is committed.
    class write_lock {
    public:
        explicit write_lock(sqlite_sink& of) : of_(of) { of_.database_.query("BEGIN IMMEDIATE"); }
        write_lock(const write_lock&) = delete;
        write_lock& operator=(const write_lock&) = delete;
        ~write_lock() { const database::rollback unless_committed{of_.connection()}; }
        // While f runs nothing can be committed, neither this transaction nor one after it.
        template <class Error, class F>
        void guard(F f) {
            const hooks none_else(of_.connection());
            f();
            if (none_else.rolled_back || ::sqlite3_get_autocommit(of_.connection()) != 0)
                throw Error("the rows of a step must not end its transaction");
        }
        template <class F>
        void commit(F send) {
            of_.database_.check_file();
            send();
            of_.database_.check_file();
        }

    private:
        struct hooks {
            explicit hooks(sqlite3* its) : of(its) {
                ::sqlite3_commit_hook(of, [](void*) { return 1; }, nullptr);
                const auto note = [](void* to) { *static_cast<bool*>(to) = true; };
                ::sqlite3_rollback_hook(of, note, &rolled_back);
            }
            hooks(const hooks&) = delete;
            hooks& operator=(const hooks&) = delete;
            ~hooks() {
                ::sqlite3_commit_hook(of, nullptr, nullptr);
                ::sqlite3_rollback_hook(of, nullptr, nullptr);
            }
            sqlite3* of;
            bool rolled_back = false;
        };
        sqlite_sink& of_;
    };

    void save(stream::sink_slot slot, const stream::sink_key& key) {
        const statement change =
            database_.prepare("INSERT OR REPLACE INTO " + tables_.steps + " VALUES (?, ?)");
        ::sqlite3_bind_int64(change.get(), 1, slot.number);
        ::sqlite3_bind_blob64(change.get(), 2, key.data(), key.size(), SQLITE_STATIC);
        if (::sqlite3_step(change.get()) != SQLITE_DONE) database_.fail("write the last step");
    }

    detail::sink_tables tables_;
    database database_;
    detail::sqlite_statements statements_;
    std::string journal_;
};

static_assert(live_sink<sqlite_sink>);

} // namespace joinery::extras
