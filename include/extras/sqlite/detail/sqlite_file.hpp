// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sqlite_handles.hpp"

#include <chrono>
#include <sqlite3.h>
#include <string>

namespace joinery::extras::detail {

/// An open database file, for the stores and the sink. Calls throw Error.
template <class Error>
class sqlite_file {
public:
    /// Undoes a transaction that is still open at the end of its scope.
    struct rollback {
        sqlite3* of;
        ~rollback() {
            if (::sqlite3_get_autocommit(of) == 0)
                ::sqlite3_exec(of, "ROLLBACK", nullptr, nullptr, nullptr);
        }
    };

    /// Opens the file, or creates it.
    explicit sqlite_file(const std::string& file, int flags = 0,
                         sqlite_mode mode = sqlite_mode::by_umask)
        : database_(open_sqlite(file, SQLITE_OPEN_CREATE | SQLITE_OPEN_URI | flags, mode)) {
        if (::sqlite3_errcode(get()) != SQLITE_OK) fail("open " + file);
    }

    sqlite3* get() const { return database_.get(); }
    /// Returns the result code. `value` gets the first column of the last row, if there is one.
    int run(const char* sql, std::string* value = nullptr) const {
        const auto on_row = [](void* to, int, char** row, char**) {
            if (to != nullptr && row != nullptr && *row != nullptr)
                *static_cast<std::string*>(to) = *row;
            return 0;
        };
        return ::sqlite3_exec(get(), sql, on_row, value, nullptr);
    }
    /// The same, but returns the value and throws on failure.
    std::string query(const std::string& sql) const {
        std::string value;
        if (run(sql.c_str(), &value) != SQLITE_OK) fail(sql);
        return value;
    }
    sqlite_statement prepare(const std::string& sql) const {
        sqlite3_stmt* made = nullptr;
        if (::sqlite3_prepare_v2(get(), sql.c_str(), -1, &made, nullptr) != SQLITE_OK) fail(sql);
        return sqlite_statement(made);
    }

    /// Returns the journal mode, which stays the old one on a file system without shared memory.
    /// Empty after an error. Retries, as SQLite does not wait for others that open the same file.
    std::string enable_wal(std::chrono::milliseconds timeout) const {
        for (auto left = timeout.count();; left -= 10) {
            std::string mode;
            const int result = run("PRAGMA journal_mode = WAL", &mode);
            if (result == SQLITE_OK) return mode;
            if (result != SQLITE_BUSY || left <= 0) return {};
            ::sqlite3_sleep(10);
        }
    }
    /// Makes commits durable. False after an error.
    bool enable_sync() const {
        run("PRAGMA fullfsync = ON"); // or macOS does not flush the drive
        // With WAL this is FULL. Without, FULL would not be durable.
        return run("PRAGMA synchronous = EXTRA") == SQLITE_OK;
    }
    /// Throws if the path now names another file, or none. SQLite would go on writing to the old
    /// one, which no other process can open.
    void check_file() const {
        int moved = 0;
        if (::sqlite3_file_control(get(), "main", SQLITE_FCNTL_HAS_MOVED, &moved) == SQLITE_OK &&
            moved != 0)
            throw_error(SQLITE_CORRUPT, std::string(::sqlite3_db_filename(get(), "main")) +
                                            " was deleted, moved or replaced while it was open");
    }
    [[noreturn]] void fail(const std::string& what) const {
        throw_error(::sqlite3_errcode(get()), "cannot " + what + ": " + ::sqlite3_errmsg(get()));
    }

private:
    [[noreturn]] static void throw_error([[maybe_unused]] int code, const std::string& what) {
        if constexpr (requires { Error(code, what); })
            throw Error(code, what);
        else
            throw Error(what);
    }

    sqlite_database database_;
};

} // namespace joinery::extras::detail
