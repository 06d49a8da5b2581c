// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sqlite_private_file.hpp"

#include <cstdint>
#include <memory>
#include <mutex>
#include <sqlite3.h>
#include <string>

namespace joinery::extras::detail {

struct sqlite_close {
    // With its last statement: an assignment replaces the connection first.
    void operator()(sqlite3* opened) const { ::sqlite3_close_v2(opened); }
};
using sqlite_database = std::unique_ptr<sqlite3, sqlite_close>;

struct sqlite_finish {
    void operator()(sqlite3_stmt* made) const { ::sqlite3_finalize(made); }
};
using sqlite_statement = std::unique_ptr<sqlite3_stmt, sqlite_finish>;

/// The mode of a database that does not exist yet. SQLite gives it to the log and journal too.
enum class sqlite_mode : std::uint8_t { by_umask, owner_only };

/// Opens for reading and writing. sqlite3_errcode of the result tells whether that has failed.
inline sqlite_database open_sqlite(const std::string& file, int flags,
                                   sqlite_mode mode = sqlite_mode::by_umask) {
    // Closing the new file would drop the POSIX locks that another thread had taken on it by then.
    static std::mutex opening;
    const std::lock_guard held(opening);
    if (mode == sqlite_mode::owner_only) create_private_database(file);
    sqlite3* opened = nullptr;
    ::sqlite3_open_v2(file.c_str(), &opened, SQLITE_OPEN_READWRITE | flags, nullptr);
    return sqlite_database(opened);
}

} // namespace joinery::extras::detail
