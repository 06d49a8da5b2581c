// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sqlite_handles.hpp"

#include <chrono>
#include <memory>
#include <sqlite3.h>
#include <stdexcept>
#include <string>

namespace joinery::extras::detail {

struct sqlite_error : std::runtime_error {
    sqlite_error(int its, const std::string& what) : std::runtime_error(what), code(its & 0xff) {}
    int code;
};

/// A file that several processes share, and whose commits are synced. Calls throw sqlite_error.
class sqlite_connection {
public:
    using clock = std::chrono::steady_clock;

    /// Opens the file, or makes it. Throws std::invalid_argument for a database in memory.
    sqlite_connection(const std::string& file, const char* schema, int flags = 0) {
        sqlite3* opened = nullptr;
        const int result = ::sqlite3_open_v2(
            file.c_str(), &opened,
            SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_URI | flags, nullptr);
        database_.reset(opened);
        if (result != SQLITE_OK) fail("open " + file);
        const char* const path = ::sqlite3_db_filename(opened, "main");
        if (path == nullptr || *path == 0)
            throw std::invalid_argument("SQLite needs a file here that other processes can open");
        if (::sqlite3_db_readonly(opened, "main") != 0)
            throw sqlite_error(SQLITE_READONLY, "cannot write to " + file);
        // SQLite does not wait by itself for others that open the same file.
        constexpr int tries = 1000;
        for (int left = tries; run("PRAGMA journal_mode = WAL") == SQLITE_BUSY && left > 0; --left)
            ::sqlite3_sleep(10);
        wait_for_others(std::chrono::seconds(10));
        // With WAL this is FULL. Where a file system refuses WAL, FULL would not be durable.
        run("PRAGMA fullfsync = ON"); // or macOS does not flush the drive
        if (run("PRAGMA synchronous = EXTRA") != SQLITE_OK || run(schema) != SQLITE_OK)
            fail("use " + file);
    }

    /// Undoes a transaction that is still open at the end of its scope.
    struct rollback {
        sqlite3* of;
        ~rollback() {
            if (::sqlite3_get_autocommit(of) == 0)
                ::sqlite3_exec(of, "ROLLBACK", nullptr, nullptr, nullptr);
        }
    };

    sqlite3* get() const { return database_.get(); }
    int run(const char* text) { return ::sqlite3_exec(get(), text, nullptr, nullptr, nullptr); }
    sqlite_statement prepare(const std::string& text) const {
        sqlite3_stmt* made = nullptr;
        if (::sqlite3_prepare_v2(get(), text.c_str(), -1, &made, nullptr) != SQLITE_OK) fail(text);
        return sqlite_statement(made);
    }
    /// SQLite's own way to wait sleeps ever longer, and others go first.
    void wait_for_others(clock::duration within, clock::time_point now = clock::now()) {
        *deadline_ = now + within;
        const auto wait = [](void* until, int) {
            if (clock::now() >= *static_cast<clock::time_point*>(until)) return 0;
            ::sqlite3_sleep(1);
            return 1;
        };
        ::sqlite3_busy_handler(get(), wait, deadline_.get());
    }
    void check_file() const {
        if (has_moved(get()))
            throw sqlite_error(SQLITE_CORRUPT,
                               std::string(::sqlite3_db_filename(get(), "main")) +
                                   " was deleted, moved or replaced while it was open");
    }
    [[noreturn]] void fail(const std::string& what) const {
        throw sqlite_error(::sqlite3_errcode(get()),
                           "cannot " + what + ": " + ::sqlite3_errmsg(get()));
    }

private:
    std::unique_ptr<clock::time_point> deadline_ = std::make_unique<clock::time_point>();
    sqlite_database database_;
};

} // namespace joinery::extras::detail
