// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "transient_error.hpp"

#include <sqlite3.h>

#include <cstdint>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

namespace processor {

/// A connection to SQLite with durable commits. Throws transient_error if the file stays locked.
class database {
public:
    explicit database(const std::string& file) : file_(file) {
        sqlite3* opened = nullptr;
        const int result = ::sqlite3_open(file.c_str(), &opened);
        handle_.reset(opened);
        check(result);
        // The switch to WAL ignores the busy timeout, and workers start together.
        for (int waited = 0;
             waited < busy_ms && try_run("PRAGMA journal_mode = WAL") == SQLITE_BUSY;)
            waited += ::sqlite3_sleep(10);
        ::sqlite3_busy_timeout(opened, busy_ms);
        run("PRAGMA synchronous = FULL");
    }

    /// Runs a statement without results. `sql` is a literal, which is prepared once.
    void run(const char* sql, const auto&... values) {
        sqlite3_stmt* const statement = prepared(sql);
        [[maybe_unused]] int index = 0;
        (check(bind(statement, ++index, values)), ...);
        ::sqlite3_step(statement);
        check(::sqlite3_reset(statement)); // returns the step's error
    }

    void atomically(auto body) {
        run("BEGIN IMMEDIATE");
        try {
            body();
            run("COMMIT");
        } catch (...) {
            try_run("ROLLBACK");
            throw;
        }
    }

private:
    static constexpr int busy_ms = 10'000;

    struct closer {
        void operator()(sqlite3* handle) const { ::sqlite3_close(handle); }
        void operator()(sqlite3_stmt* statement) const { ::sqlite3_finalize(statement); }
    };

    static int bind(sqlite3_stmt* statement, int index, std::uint64_t number) {
        return ::sqlite3_bind_int64(statement, index, static_cast<sqlite3_int64>(number));
    }
    static int bind(sqlite3_stmt* statement, int index, std::string_view text) {
        return ::sqlite3_bind_text64(statement, index, text.data(), text.size(), SQLITE_STATIC,
                                     SQLITE_UTF8);
    }
    sqlite3_stmt* prepared(const char* sql) {
        auto& cached = statements_[sql];
        if (!cached) {
            sqlite3_stmt* statement = nullptr;
            check(::sqlite3_prepare_v2(handle_.get(), sql, -1, &statement, nullptr));
            cached.reset(statement);
        }
        return cached.get();
    }
    int try_run(const char* sql) {
        return ::sqlite3_exec(handle_.get(), sql, nullptr, nullptr, nullptr);
    }
    void check(int result) const {
        if (result == SQLITE_OK) return;
        const std::string message = file_ + ": " + ::sqlite3_errmsg(handle_.get());
        if (result == SQLITE_BUSY) throw transient_error(message);
        throw std::runtime_error(message);
    }

    std::string file_;
    std::unique_ptr<sqlite3, closer> handle_;
    std::map<const char*, std::unique_ptr<sqlite3_stmt, closer>> statements_;
};

} // namespace processor
