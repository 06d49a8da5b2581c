// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../tests/extras/support/scratch.hpp"
#include "calls.hpp"

#include <extras/sqlite/sqlite.hpp>

#include <sqlite3.h>

#include <cstddef>
#include <cstdint>
#include <string>

namespace joinery::bench::databases {

/// Prepared statements, with the adapter's journal and syncs.
class bare_sqlite : public bare_client {
public:
    explicit bare_sqlite(const std::string& file) {
        ::sqlite3_open_v2(file.c_str(), &database_,
                          SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE | SQLITE_OPEN_NOMUTEX,
                          nullptr);
        ::sqlite3_exec(database_,
                       "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; "
                       "CREATE TABLE bare (key BLOB PRIMARY KEY, version INTEGER, value BLOB)",
                       nullptr, nullptr, nullptr);
        get_ = prepare("SELECT value, version FROM bare WHERE key = ?1");
        put_ = prepare("INSERT INTO bare VALUES (?1, ?3, ?2) "
                       "ON CONFLICT (key) DO UPDATE SET version = ?3, value = ?2");
        swap_ = prepare("UPDATE bare SET version = version + 1, value = ?2 "
                        "WHERE key = ?1 AND version = ?3");
    }
    ~bare_sqlite() override {
        for (sqlite3_stmt* each : {get_, put_, swap_}) ::sqlite3_finalize(each);
        ::sqlite3_close(database_);
    }

    std::string get(const std::string& key) override {
        bind(get_, 1, key);
        require(::sqlite3_step(get_) == SQLITE_ROW, "SQLite lacks a key");
        const auto* bytes = static_cast<const char*>(::sqlite3_column_blob(get_, 0));
        std::string found(bytes, static_cast<std::size_t>(::sqlite3_column_bytes(get_, 0)));
        ::sqlite3_reset(get_);
        return found;
    }
    void put(const std::string& key, std::int64_t version) override { write(put_, key, version); }
    void compare_and_set(const std::string& key, std::int64_t version) override {
        write(swap_, key, version);
    }

private:
    sqlite3_stmt* prepare(const char* sql) {
        sqlite3_stmt* made = nullptr;
        require(::sqlite3_prepare_v2(database_, sql, -1, &made, nullptr) == SQLITE_OK, sql);
        return made;
    }
    static void bind(sqlite3_stmt* to, int at, const std::string& bytes) {
        ::sqlite3_bind_blob64(to, at, bytes.data(), bytes.size(), nullptr);
    }
    void write(sqlite3_stmt* by, const std::string& key, std::int64_t version) {
        bind(by, 1, key);
        bind(by, 2, value);
        ::sqlite3_bind_int64(by, 3, version);
        require(::sqlite3_step(by) == SQLITE_DONE && ::sqlite3_changes(database_) == 1,
                "SQLite refuses a write");
        ::sqlite3_reset(by);
    }

    sqlite3* database_ = nullptr;
    sqlite3_stmt *get_ = nullptr, *put_ = nullptr, *swap_ = nullptr;
};

inline void sqlite_rows(rows& table) {
    const extras_test::scratch folder;
    extras::sqlite store(folder.path() / "adapter.db");
    bare_sqlite bare(folder.path() / "bare.db");
    call_rows(table, "SQLite", store, bare);
}

} // namespace joinery::bench::databases
