// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/store.hpp"
#include "../../detail/connectors/sink/sql_transaction.hpp"
#include "../../detail/connectors/sink/value.hpp"
#include "../../sink_error.hpp"
#include "sqlite_handles.hpp"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <functional>
#include <map>
#include <span>
#include <sqlite3.h>
#include <string>
#include <string_view>
#include <vector>

namespace joinery::extras::detail {

/// Runs statements on a connection that outlives it, and prepares each once.
class sqlite_statements {
public:
    explicit sqlite_statements(sqlite3* database) : database_(database) {}

    /// Throws sink_error for a mistake in the statement or its values, or else store_failure.
    void run(std::string_view sql, std::span<const sink_value> values) {
        const prepared& its = find(sql);
        if (its.count != values.size()) refuse_count(sql, its.count, values.size());
        sqlite3_stmt* const statement = its.statement.get();
        int result = SQLITE_OK;
        for (std::size_t i = 0; i < its.value_at.size() && result == SQLITE_OK; ++i)
            result = bind(statement, static_cast<int>(i + 1), values[its.value_at[i]]);
        while (result == SQLITE_OK || result == SQLITE_ROW) result = ::sqlite3_step(statement);
        const std::string said = result == SQLITE_DONE ? "" : ::sqlite3_errmsg(database_);
        ::sqlite3_reset(statement);
        ::sqlite3_clear_bindings(statement);
        if (result != SQLITE_DONE) fail(result, said, sql);
    }

private:
    /// A program that builds its statements from data has no end of them.
    static constexpr std::size_t most_prepared = 256;

    struct prepared {
        sqlite_statement statement;
        std::vector<std::size_t> value_at; ///< for each parameter
        std::size_t count = 0;             ///< of values
    };

    [[noreturn]] static void fail(int result, const std::string& said, std::string_view sql) {
        const std::string what = said + ", in: " + std::string(sql);
        for (const int lasting : {SQLITE_ERROR, SQLITE_CONSTRAINT, SQLITE_MISMATCH, SQLITE_TOOBIG,
                                  SQLITE_RANGE, SQLITE_AUTH, SQLITE_MISUSE})
            if ((result & 0xff) == lasting) throw sink_error(what);
        throw stream::store_failure(what);
    }

    const prepared& find(std::string_view sql) {
        if (const auto known = all_.find(sql); known != all_.end()) return known->second;
        const std::string text(sql);
        const char* rest = text.c_str();
        prepared made;
        made.statement = prepare(rest, sql);
        if (!made.statement || prepare(rest, sql))
            throw sink_error("a call takes exactly one statement, in: " + text);
        // To SQLite $2 is a name, whose number is that of its first appearance.
        for (int i = 1; i <= ::sqlite3_bind_parameter_count(made.statement.get()); ++i) {
            const char* const found = ::sqlite3_bind_parameter_name(made.statement.get(), i);
            const std::string_view name = found != nullptr ? found : "";
            std::size_t number = 0;
            if (name.starts_with('$')) std::from_chars(found + 1, found + name.size(), number);
            if (number == 0) number = static_cast<std::size_t>(i);
            made.value_at.push_back(number - 1);
            made.count = (std::max)(made.count, number);
        }
        if (all_.size() >= most_prepared) all_.clear();
        return all_.emplace(text, std::move(made)).first->second;
    }
    // The next statement of `rest`, or null.
    sqlite_statement prepare(const char*& rest, std::string_view sql) {
        sqlite3_stmt* made = nullptr;
        const int result = ::sqlite3_prepare_v2(database_, rest, -1, &made, &rest);
        if (result != SQLITE_OK) fail(result, ::sqlite3_errmsg(database_), sql);
        return sqlite_statement(made);
    }

    static int bind(sqlite3_stmt* to, int at, const sink_value& value) {
        using kind = sink_value::kind;
        const std::string& text = value.text;
        if (value.is_null) return ::sqlite3_bind_null(to, at);
        if (value.type == kind::boolean || value.type == kind::integer)
            return ::sqlite3_bind_int64(to, at, value.integer);
        if (value.type == kind::real) return ::sqlite3_bind_double(to, at, value.real);
        if (value.type == kind::bytes)
            return ::sqlite3_bind_blob64(to, at, text.data(), text.size(), SQLITE_STATIC);
        return ::sqlite3_bind_text64(to, at, text.data(), text.size(), SQLITE_STATIC, SQLITE_UTF8);
    }

    sqlite3* database_;
    std::map<std::string, prepared, std::less<>> all_;
};

} // namespace joinery::extras::detail
