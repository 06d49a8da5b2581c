// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <sqlite3.h>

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

/// Whether the path that was opened now names another file, or none. SQLite goes on writing to the
/// old one, which no other process can open.
inline bool has_moved(sqlite3* opened) {
    int moved = 0;
    return ::sqlite3_file_control(opened, "main", SQLITE_FCNTL_HAS_MOVED, &moved) == SQLITE_OK &&
           moved != 0;
}

} // namespace joinery::extras::detail
