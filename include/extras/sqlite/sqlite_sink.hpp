// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/step.hpp"
#include "../../stream/store.hpp"
#include "../../wire/reader.hpp"
#include "../../wire/writer.hpp"
#include "../detail/key_bytes.hpp"
#include "../step_refused.hpp"
#include "detail/sqlite_handles.hpp"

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
/// State      a connection. The table joinery_steps has the key of the last step of each partition.
/// Invariant  a step's rows and its key are written in one transaction, which is synced.
/// Cost       one transaction a step.
/// One thread at a time may use a sink. Several sinks, also in other processes, may share a file.
class sqlite_sink {
public:
    /// Opens the file, or makes it. Throws a store_failure if that fails or the database would not
    /// survive a power failure, as one in memory.
    explicit sqlite_sink(const std::string& file,
                         std::chrono::milliseconds patience = std::chrono::seconds(10)) {
        sqlite3* opened = nullptr;
        const int result = ::sqlite3_open_v2(
            file.c_str(), &opened, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_URI,
            nullptr);
        database_.reset(opened);
        if (result != SQLITE_OK) fail("open " + file);
        ::sqlite3_busy_timeout(opened, static_cast<int>(patience.count()));
        // A file system without shared memory refuses WAL: SQLite keeps its old mode and reports
        // nothing. EXTRA is safe with each journal that stays on the disk.
        journal_ = ask_for_wal(patience);
        answer("PRAGMA synchronous = EXTRA");
        const bool is_kept = journal_ == "wal" || journal_ == "delete" || journal_ == "truncate" ||
                             journal_ == "persist";
        if (!is_kept || answer("PRAGMA synchronous") != "3")
            throw stream::store_failure(
                file + " is not safe from a power failure: its journal is " + journal_);
        answer("CREATE TABLE IF NOT EXISTS joinery_steps "
               "(partition INTEGER PRIMARY KEY, last_key BLOB NOT NULL)");
    }

    /// Calls `rows(connection, step.changes)` to write the rows of a step, unless the sink has it
    /// or a newer version of the job has written. `rows` runs inside the transaction and must not
    /// end it; if it throws, nothing is written. Throws step_refused if the step does not fit, and
    /// store_failure if the database fails: the same step may then be written again.
    template <class Changes, std::invocable<sqlite3*, const Changes&> Rows>
    stream::step_verdict write(const stream::step<Changes>& next, Rows rows) {
        transaction all(*this);
        const stream::step_verdict verdict = judge_or_refuse(last(next.key.partition), next);
        if (verdict != stream::step_verdict::take) return verdict;
        all.guard([&] { rows(database_.get(), next.changes); });
        save(next.key);
        all.commit();
        return verdict;
    }

    /// The key of the last step, from which the partition's next owner is to go on.
    std::optional<stream::step_key> last(std::uint32_t partition) const {
        check_file();
        const statement found = prepare("SELECT last_key FROM joinery_steps WHERE partition = ?");
        ::sqlite3_bind_int64(found.get(), 1, partition);
        const int result = ::sqlite3_step(found.get());
        if (result == SQLITE_DONE) return std::nullopt;
        if (result != SQLITE_ROW) fail("read the last step");
        const auto* bytes = static_cast<const std::byte*>(::sqlite3_column_blob(found.get(), 0));
        const auto size = static_cast<std::size_t>(::sqlite3_column_bytes(found.get(), 0));
        wire::reader r(std::span(bytes, size));
        const auto key = detail::get_key(r);
        if (!key || r.left() != 0)
            throw stream::store_failure("the last key of partition " + std::to_string(partition) +
                                        " cannot be read");
        return key;
    }

    /// To make tables and to read them. Use it in the sink's thread.
    sqlite3* connection() const { return database_.get(); }
    /// "wal", unless the file system is unable to.
    const std::string& journal() const { return journal_; }

private:
    // SQLite does not wait here for others that open the same file at the same time.
    std::string ask_for_wal(std::chrono::milliseconds patience) {
        for (auto left = patience.count();; left -= 10) {
            try {
                return answer("PRAGMA journal_mode = WAL");
            } catch (const stream::store_failure&) {
                const int why = ::sqlite3_errcode(database_.get()) & 0xff;
                if (left <= 0 || why != SQLITE_BUSY) throw;
            }
            ::sqlite3_sleep(10);
        }
    }

    using statement = detail::sqlite_statement;

    // Undone unless it is committed.
    class transaction {
    public:
        explicit transaction(sqlite_sink& of) : of_(of) { of_.answer("BEGIN IMMEDIATE"); }
        transaction(const transaction&) = delete;
        transaction& operator=(const transaction&) = delete;
        ~transaction() {
            if (::sqlite3_get_autocommit(of_.connection()) == 0)
                ::sqlite3_exec(of_.connection(), "ROLLBACK", nullptr, nullptr, nullptr);
        }
        // While f runs nothing can be committed, neither this transaction nor one after it.
        template <class F>
        void guard(F f) {
            const hooks none_else(of_.connection());
            f();
            if (none_else.rolled_back || ::sqlite3_get_autocommit(of_.connection()) != 0)
                throw stream::store_failure("the rows of a step must not end its transaction");
        }
        void commit() {
            of_.check_file();
            of_.answer("COMMIT");
            of_.check_file();
        }

    private:
        struct hooks {
            explicit hooks(sqlite3* its) : of(its) {
                ::sqlite3_commit_hook(
                    of, [](void*) { return 1; }, nullptr);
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

    [[noreturn]] void fail(const std::string& what) const {
        throw stream::store_failure("cannot " + what + ": " + ::sqlite3_errmsg(database_.get()));
    }
    void check_file() const {
        if (detail::has_moved(database_.get()))
            throw stream::store_failure(
                std::string(::sqlite3_db_filename(database_.get(), "main")) +
                " was deleted, moved or replaced while it was open");
    }
    statement prepare(const char* text) const {
        sqlite3_stmt* made = nullptr;
        if (::sqlite3_prepare_v2(database_.get(), text, -1, &made, nullptr) != SQLITE_OK)
            fail(text);
        return statement(made);
    }
    // The first column of the first row, if there is one.
    std::string answer(const char* text) {
        const statement asked = prepare(text);
        std::string found;
        int result = ::sqlite3_step(asked.get());
        if (result == SQLITE_ROW)
            if (const auto* column = ::sqlite3_column_text(asked.get(), 0); column != nullptr)
                found = reinterpret_cast<const char*>(column);
        while (result == SQLITE_ROW) result = ::sqlite3_step(asked.get());
        if (result != SQLITE_DONE) fail(text);
        return found;
    }
    void save(const stream::step_key& key) {
        wire::writer bytes;
        detail::put_key(bytes, key);
        const statement change = prepare("INSERT OR REPLACE INTO joinery_steps VALUES (?, ?)");
        ::sqlite3_bind_int64(change.get(), 1, key.partition);
        ::sqlite3_bind_blob(change.get(), 2, bytes.bytes().data(),
                            static_cast<int>(bytes.bytes().size()), SQLITE_STATIC);
        if (::sqlite3_step(change.get()) != SQLITE_DONE) fail("write the last step");
    }

    detail::sqlite_database database_;
    std::string journal_;
};

} // namespace joinery::extras
