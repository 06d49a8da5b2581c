// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/postgres_link.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::extras {

/// PostgreSQL runs the first like the second.
enum class isolation : std::uint8_t {
    read_uncommitted,
    read_committed,
    repeatable_read,
    serializable
};

/// A statement of a transaction has failed.
class postgres_error : public std::runtime_error {
public:
    postgres_error(std::string its, const std::string& what)
        : std::runtime_error("postgres: " + what), sqlstate(std::move(its)) {}
    std::string sqlstate; ///< empty if the server has not answered
};

/// What the function of postgres::transaction() gets.
class postgres_transaction {
public:
    using row = std::vector<std::optional<std::string>>;

    /// Runs one statement, with `values` for $1, $2 and so on. Values and columns are text, or
    /// nothing for NULL. Throws postgres_error.
    std::vector<row> query(const std::string& sql, const row& values = {}) {
        std::vector<const char*> texts;
        for (const auto& each : values) texts.push_back(each ? checked(*each).c_str() : nullptr);
        if (is_over()) fail();
        on_.send(timed(checked(sql)), texts, false);
        auto made = on_.finish(end_);
        if (!made.ok()) {
            if (made.state != "25P02") failure_ = std::move(made); // which follows another error
            fail();
        }
        if (PQtransactionStatus(on_.session.get()) == PQTRANS_IDLE)
            throw std::logic_error("postgres: the function has ended its own transaction");
        const detail::postgres_result& all = made.results.at(0);
        std::vector<row> rows;
        for (int at = 0; at < PQntuples(all.get()); ++at) {
            row& next = rows.emplace_back();
            for (int column = 0; column < PQnfields(all.get()); ++column)
                if (auto& its = next.emplace_back(); PQgetisnull(all.get(), at, column) == 0)
                    its = detail::text_at(all, at, column);
        }
        return rows;
    }

    postgres_transaction(const postgres_transaction&) = delete;
    postgres_transaction& operator=(const postgres_transaction&) = delete;
    ~postgres_transaction() {
        if (failure_.state == "25006") on_.session.drop(failure_.reason); // read only
        if (PQtransactionStatus(on_.session.get()) != PQTRANS_IDLE)
            on_.ask(timed("ROLLBACK"), end_.at());
        is_running_ = false;
    }

private:
    friend class postgres;
    using stalls = detail::postgres_stalls;

    postgres_transaction(detail::postgres_link& on, const detail::transfer_deadline& end,
                         bool& is_running)
        : on_(on), end_(end), is_running_(is_running) {
        is_running_ = true;
    }
    // One attempt. `conflict`: another may succeed.
    storage::status run(isolation level, auto& f) {
        constexpr const char* names[] = {"READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ",
                                         "SERIALIZABLE"};
        on_.send(std::string("BEGIN ISOLATION LEVEL ") + names[static_cast<std::size_t>(level)]);
        // The server frees the locks of a client that freezes.
        failure_ = on_.ask("SET LOCAL idle_in_transaction_session_timeout = " +
                               std::to_string(stalls::time_until(end_.at())),
                           end_.at());
        if (!failure_.ok()) return {storage::outcome::unavailable, failure_.reason};
        try {
            f(*this);
        } catch (const postgres_error&) {
            if (!is_over()) throw;
        }
        if (!is_over() && end_.has_passed())
            return {storage::outcome::unavailable, "timeout before the commit"};
        if (!is_over()) {
            if (PQtransactionStatus(on_.session.get()) != PQTRANS_INTRANS) fail();
            on_.send(timed("SELECT ") + detail::postgres_session::durably);
            failure_ = on_.ask(timed("COMMIT"), end_.at());
            if (failure_.state.empty()) return {failure_.outcome, failure_.reason};
            if (!is_over()) fail();
        }
        return {is_conflict() ? storage::outcome::conflict : storage::outcome::unavailable,
                failure_.reason};
    }
    std::string timed(const std::string& sql) const { return stalls::timed(sql, end_.at()); }
    bool is_conflict() const { return failure_.state == "40001" || failure_.state == "40P01"; }
    bool is_over() const { return is_conflict() || on_.session.get() == nullptr; }
    [[noreturn]] void fail() const { throw postgres_error(failure_.state, failure_.reason); }
    static const std::string& checked(const std::string& text) {
        if (text.find('\0') == std::string::npos) return text;
        throw std::invalid_argument("postgres: text cannot have a zero byte");
    }

    detail::postgres_link& on_;
    const detail::transfer_deadline& end_;
    bool& is_running_;
    detail::postgres_answer failure_; ///< the last
};

} // namespace joinery::extras
