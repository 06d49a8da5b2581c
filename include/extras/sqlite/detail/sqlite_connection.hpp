// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sqlite_file.hpp"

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
class sqlite_connection : public sqlite_file<sqlite_error> {
public:
    using clock = std::chrono::steady_clock;

    /// Opens the file, or makes it. Throws std::invalid_argument for a database in memory.
    sqlite_connection(const std::string& file, const char* schema, int flags = 0,
                      sqlite_mode mode = sqlite_mode::by_umask)
        : sqlite_file(file, flags, mode) {
        const char* const path = ::sqlite3_db_filename(get(), "main");
        if (path == nullptr || *path == 0)
            throw std::invalid_argument("SQLite needs a file here that other processes can open");
        if (::sqlite3_db_readonly(get(), "main") != 0)
            throw sqlite_error(SQLITE_READONLY, "cannot write to " + file);
        enable_wal(std::chrono::seconds(10));
        wait_for_others(std::chrono::seconds(10));
        if (!enable_sync() || run(schema) != SQLITE_OK) fail("use " + file);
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

private:
    std::unique_ptr<clock::time_point> deadline_ = std::make_unique<clock::time_point>();
};

} // namespace joinery::extras::detail
