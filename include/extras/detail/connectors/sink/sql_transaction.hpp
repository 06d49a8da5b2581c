// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/dead_letter.hpp"
#include "../../../sink_error.hpp"
#include "letter_details.hpp"
#include "value.hpp"

#include <algorithm>
#include <cstddef>
#include <exception>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

/// The sink's internal tables. Their names need no quotes.
struct sink_tables {
    /// PostgreSQL cuts a name at 63 bytes and SQLite ignores case: either would merge two jobs.
    explicit sink_tables(const std::string& job) {
        if (job.size() > 40 ||
            job.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_") != std::string::npos)
            throw std::invalid_argument("the name of a sink has at most 40 of a-z, 0-9 and _");
        if (job.empty()) return;
        steps += '_' + job;
        dead_letters += '_' + job;
    }

    std::string steps = "joinery_steps";
    std::string dead_letters = "joinery_dead_letters";
};

inline std::string quoted_name(std::string_view name) {
    std::string made = "\"";
    for (const char each : storable_text(name)) made.append(each == '"' ? 2 : 1, each);
    return made + '"';
}

/// In capitals, after any spaces, semicolons and comments.
inline std::string first_keyword(std::string_view sql) {
    std::string word;
    for (std::size_t at = 0, depth = 0; at < sql.size(); ++at) {
        const std::string_view two = sql.substr(at, 2);
        const auto capital = static_cast<char>(sql[at] & ~0x20);
        if (depth == 0 && capital >= 'A' && capital <= 'Z') {
            word += capital;
        } else if (!word.empty()) {
            break;
        } else if (two == "/*" || (two == "*/" && depth > 0)) {
            depth = two == "/*" ? depth + 1 : depth - 1;
            ++at;
        } else if (two == "--" && depth == 0) {
            at = (std::min)(sql.find_first_of("\r\n", at), sql.size());
        }
    }
    return word;
}

/// Throws a sink_error for a statement of the program that would separate rows from their key.
inline void check_statement(std::string_view sql) {
    if (sql.find('\0') != std::string_view::npos) throw sink_error("a statement contains a NUL");
    const std::string word = first_keyword(sql);
    if (word.empty()) throw sink_error("a call takes exactly one statement, and has none");
    for (const std::string_view each :
         {"ABORT", "BEGIN", "COMMIT", "COPY", "END", "PREPARE", "ROLLBACK", "START"})
        if (word == each)
            throw sink_error("a sink controls its transactions, and does not run " + word);
}

/// The transaction that gets the rows of a step. `Statements` has run(sql, values), and may have
/// check_columns(quoted table, count).
///
/// Invariant  once a statement has failed, the step fails, also if the program catches the error.
template <class Statements>
class sql_transaction {
public:
    explicit sql_transaction(Statements& statements) : statements_(statements) {}
    sql_transaction(const sql_transaction&) = delete;
    sql_transaction& operator=(const sql_transaction&) = delete;

    /// Adds a row, with the values in the order of the table's columns.
    template <class... Values>
        requires(sizeof...(Values) > 0)
    void insert(std::string_view table, const Values&... values) {
        insert_row(table, values_of(values...));
    }
    /// Runs one statement, whose parameters $1, $2 and so on are bound to the values.
    template <class... Values>
    void execute(std::string_view sql, const Values&... values) {
        run(sql, values_of(values...));
    }

    /// Calls rows(*this) and adds the dead letters. If one has details, provide_detail_columns()
    /// adds the columns that an older table lacks, and returns whether it has them now.
    template <class Rows, class Provide>
    void fill(Rows& rows, const sink_tables& tables, std::span<const stream::dead_letter> letters,
              Provide provide_detail_columns) {
        rows(*this);
        if (failure_) std::rethrow_exception(failure_);
        const bool keeps_details =
            std::ranges::any_of(letters, stream::detail::has_details) && provide_detail_columns();
        for (const stream::dead_letter& each : letters) {
            if (keeps_details && stream::detail::has_details(each))
                insert_with_details(tables.dead_letters, each);
            else
                insert_letter(tables.dead_letters, each);
        }
    }

private:
    void insert_letter(const std::string& table, const stream::dead_letter& letter) {
        execute("INSERT INTO " + table +
                    " (reason, partition, record_offset, place, detail, record) "
                    "VALUES ($1, $2, $3, $4, $5, $6)",
                name_of(letter.reason), letter.partition, letter.offset, letter.place,
                letter.detail, std::as_bytes(std::span(letter.bytes)));
    }
    void insert_with_details(const std::string& table, const stream::dead_letter& letter) {
        execute("INSERT INTO " + table +
                    " (reason, partition, record_offset, place, detail, record, record_key, "
                    "record_time, record_headers) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)",
                name_of(letter.reason), letter.partition, letter.offset, letter.place,
                letter.detail, std::as_bytes(std::span(letter.bytes)), key_as_bytes(letter),
                letter.timestamp, headers_as_json(letter));
    }
    template <class F>
    void attempt(F f) {
        if (failure_) std::rethrow_exception(failure_);
        try {
            f();
        } catch (...) {
            failure_ = std::current_exception();
            throw;
        }
    }
    void run(std::string_view sql, std::span<const sink_value> values) {
        attempt([&] {
            check_statement(sql);
            statements_.run(sql, values);
        });
    }
    void insert_row(std::string_view table, std::span<const sink_value> values) {
        attempt([&] {
            if (table != table_ || values.size() != columns_) choose(table, values.size());
            statements_.run(insert_, values);
        });
    }
    void choose(std::string_view table, std::size_t columns) {
        const std::string name = quoted_name(table);
        if constexpr (requires { statements_.check_columns(name, columns); })
            statements_.check_columns(name, columns);
        table_ = table;
        columns_ = columns;
        insert_ = "INSERT INTO " + name + " VALUES ($1";
        for (std::size_t i = 2; i <= columns; ++i) insert_ += ", $" + std::to_string(i);
        insert_ += ')';
    }

    Statements& statements_;
    std::exception_ptr failure_;
    std::string table_, insert_; ///< of the last row
    std::size_t columns_ = 0;
};

/// For a statement that was given more or fewer values than it has parameters.
[[noreturn]] inline void refuse_count(std::string_view sql, std::size_t wanted, std::size_t given) {
    throw sink_error(std::to_string(given) + " values for " + std::to_string(wanted) +
                     " parameters, in: " + std::string(sql));
}

} // namespace joinery::extras::detail
