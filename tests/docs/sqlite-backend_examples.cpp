// SPDX-License-Identifier: Apache-2.0
// A backend of your own, with a row for each append and a transaction for each batch.
// docs/internals/replica.md explains it.
#include "own_folder.hpp"

#include "../support/backend_suite.hpp"
#include <extras/folder.hpp>
#include <storage.hpp>

#include <cstddef>
#include <doctest/doctest.h>
#include <filesystem>
#include <functional>
#include <memory>
#include <span>
#include <sqlite3.h>
#include <string>
#include <vector>

namespace sqlite_backend_examples {

namespace extras = joinery::extras;
namespace storage = joinery::storage;
namespace testing = joinery::testing;

class sqlite_backend {
public:
    explicit sqlite_backend(const char* file) {
        sqlite3* opened = nullptr;
        sqlite3_open(file, &opened);
        db_.reset(opened);
        run("PRAGMA locking_mode = EXCLUSIVE"); // the lock of the first write is kept
        run("BEGIN EXCLUSIVE");
        run("CREATE TABLE IF NOT EXISTS parts (n INTEGER PRIMARY KEY, name TEXT, bytes BLOB)");
        run("CREATE INDEX IF NOT EXISTS by_name ON parts (name)");
        run("COMMIT");
    }
    std::vector<storage::stored_record> read_all() {
        std::vector<storage::stored_record> all;
        run("SELECT name, bytes FROM parts ORDER BY name, n", {}, [&](sqlite3_stmt* row) {
            const std::string name = reinterpret_cast<const char*>(sqlite3_column_text(row, 0));
            if (all.empty() || all.back().name != name) all.push_back({name, {}});
            const auto* part = static_cast<const std::byte*>(sqlite3_column_blob(row, 1));
            auto& bytes = all.back().bytes;
            bytes.insert(bytes.end(), part, part + sqlite3_column_bytes(row, 1));
        });
        return all;
    }
    std::vector<storage::store_result> perform(std::span<const storage::store_request> writes) {
        using kind = storage::store_request::kind;
        std::vector<storage::store_result> results;
        if (!sqlite3_get_autocommit(db_.get())) run("ROLLBACK"); // the last batch threw
        run("BEGIN");
        for (const auto& each : writes) {
            if (each.what != kind::append) run("DELETE FROM parts WHERE name = ?1", each);
            if (each.what != kind::erase) run("INSERT INTO parts VALUES (NULL, ?1, ?2)", each);
            results.push_back({.id = each.id, .born = 0, .error = {}});
        }
        run("COMMIT");
        return results;
    }

private:
    void run(
        const char* sql, const storage::store_request& with = {},
        const std::function<void(sqlite3_stmt*)>& on_row = [](sqlite3_stmt*) {}) {
        sqlite3_stmt* query = nullptr;
        int code = sqlite3_prepare_v2(db_.get(), sql, -1, &query, nullptr);
        const std::unique_ptr<sqlite3_stmt, decltype(&sqlite3_finalize)> owner(query,
                                                                               sqlite3_finalize);
        if (code == SQLITE_OK && sqlite3_bind_parameter_count(query) > 0)
            code = sqlite3_bind_text(query, 1, with.name.c_str(), -1, SQLITE_STATIC);
        if (code == SQLITE_OK && sqlite3_bind_parameter_count(query) > 1)
            code =
                sqlite3_bind_blob64(query, 2, with.bytes.data(), with.bytes.size(), SQLITE_STATIC);
        if (code == SQLITE_OK)
            while ((code = sqlite3_step(query)) == SQLITE_ROW) on_row(query);
        if (code == SQLITE_BUSY) throw storage::store_in_use(sqlite3_errmsg(db_.get()));
        if (code != SQLITE_DONE) throw storage::store_failure(sqlite3_errmsg(db_.get()));
    }
    std::unique_ptr<sqlite3, decltype(&sqlite3_close)> db_{nullptr, sqlite3_close};
};

TEST_CASE_FIXTURE(docs_test::own_folder, "a backend on SQLite keeps every promise") {
    const auto broken = testing::check_backend([] { return sqlite_backend("test.db"); });
    for (const std::string& each : broken) FAIL_CHECK(each);
}

TEST_CASE_FIXTURE(docs_test::own_folder, "a program with its own loop gives a folder its backend") {
    const extras::folder disk(sqlite_backend("anna.db"));
    CHECK(std::filesystem::exists("anna.db"));
}

} // namespace sqlite_backend_examples
