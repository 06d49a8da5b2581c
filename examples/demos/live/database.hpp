// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../cluster/failure.hpp"

#include <cstddef>
#include <memory>
#include <sqlite3.h>
#include <string>
#include <vector>

namespace live {

// The launcher's connection to the workers' sink. It also reads and writes JSON.
class database {
public:
    using row = std::vector<std::string>;

    explicit database(const std::string& file) {
        sqlite3* opened = nullptr;
        const int result = ::sqlite3_open(file.c_str(), &opened);
        connection_.reset(opened);
        if (result != SQLITE_OK) fail();
        ::sqlite3_busy_timeout(opened, 30'000);
    }

    // The rows of a statement whose ?1, if it has one, is `value`. NULL is an empty text.
    std::vector<row> query(const char* sql, const std::string& value = {}) const {
        sqlite3_stmt* made = nullptr;
        if (::sqlite3_prepare_v2(connection_.get(), sql, -1, &made, nullptr) != SQLITE_OK) fail();
        const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> guard(made, ::sqlite3_finalize);
        ::sqlite3_bind_text(made, 1, value.c_str(), -1, nullptr);
        std::vector<row> rows;
        for (int result = 0; (result = ::sqlite3_step(made)) != SQLITE_DONE;) {
            if (result != SQLITE_ROW) fail();
            rows.emplace_back();
            for (int i = 0; i < ::sqlite3_column_count(made); ++i) {
                const auto* text = reinterpret_cast<const char*>(::sqlite3_column_text(made, i));
                const auto size = static_cast<std::size_t>(::sqlite3_column_bytes(made, i));
                rows.back().emplace_back(size == 0 ? "" : text, size);
            }
        }
        return rows;
    }
    // The first column of the first row.
    std::string one(const char* sql, const std::string& value = {}) const {
        return query(sql, value).at(0).at(0);
    }

private:
    [[noreturn]] void fail() const {
        throw cluster::failure(std::string("SQLite: ") + ::sqlite3_errmsg(connection_.get()));
    }

    std::unique_ptr<sqlite3, int (*)(sqlite3*)> connection_{nullptr, ::sqlite3_close};
};

} // namespace live
