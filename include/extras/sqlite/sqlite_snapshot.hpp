// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../detail/connectors/sink/sql_transaction.hpp"
#include "../sink_snapshot.hpp"
#include "detail/sqlite_handles.hpp"

#include <cstddef>
#include <filesystem>
#include <sqlite3.h>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::extras {

/// The database of a sqlite_sink with this name, for job_tool. Its backup is a database file.
class sqlite_snapshot final : public sink_snapshot {
public:
    explicit sqlite_snapshot(std::string file, const std::string& name = {})
        : file_(std::move(file)), tables_(name) {}

    keys take() override {
        database_ = open(file_, SQLITE_OPEN_URI);
        sqlite3* const from = database_.get();
        ::sqlite3_busy_timeout(from, 10'000);
        check(from, ::sqlite3_exec(from, "BEGIN", nullptr, nullptr, nullptr));
        const std::string query = "SELECT partition, last_key FROM " + tables_.steps;
        sqlite3_stmt* row = nullptr;
        check(from, ::sqlite3_prepare_v2(from, query.c_str(), -1, &row, nullptr));
        const detail::sqlite_statement owner(row);
        keys all;
        while (check(from, ::sqlite3_step(row)) == SQLITE_ROW) {
            const auto* key = static_cast<const std::byte*>(::sqlite3_column_blob(row, 1));
            all[{::sqlite3_column_int64(row, 0)}].assign(key, key + ::sqlite3_column_bytes(row, 1));
        }
        return all;
    }
    void save(const std::filesystem::path& to) override {
        const auto from = std::move(database_), copy = open(to.string(), SQLITE_OPEN_CREATE);
        // The pages are read in the transaction that is open.
        sqlite3_backup* const pages = ::sqlite3_backup_init(copy.get(), "main", from.get(), "main");
        const int result = pages != nullptr ? ::sqlite3_backup_step(pages, -1) : SQLITE_ERROR;
        check(copy.get(), ::sqlite3_backup_finish(pages));
        check(copy.get(), result);
    }

private:
    int check(sqlite3* of, int result) const {
        if (result == SQLITE_OK || result == SQLITE_ROW || result == SQLITE_DONE) return result;
        throw std::runtime_error("cannot take a snapshot of " + file_ + ": " +
                                 ::sqlite3_errmsg(of));
    }
    detail::sqlite_database open(const std::string& file, int flags) const {
        auto opened = detail::open_sqlite(file, flags);
        check(opened.get(), ::sqlite3_errcode(opened.get()));
        return opened;
    }

    std::string file_;
    detail::sink_tables tables_;
    detail::sqlite_database database_;
};

} // namespace joinery::extras
