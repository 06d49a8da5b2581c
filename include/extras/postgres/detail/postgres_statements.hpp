// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/store.hpp"
#include "../../detail/connectors/sink/sql_transaction.hpp"
#include "../../detail/connectors/sink/value.hpp"
#include "../../sink_error.hpp"
#include "postgres_handles.hpp"
#include "postgres_pipeline.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Runs the statements of a sink on a primary, pipelined, and prepares each once.
///
/// State      a session; the statements that it has prepared; those that await their answer.
/// Invariant  every failure closes the connection, which undoes its transaction, and only connect()
///            makes another: no statement runs outside the transaction that it was meant for.
/// Cost       a round trip for each ask(). Up to 16,000 statements or 4 MB are under way.
/// Calls throw sink_error for a mistake in a statement, maybe an earlier one, or store_failure.
class postgres_statements {
public:
    /// The server may be silent for `timeout`. Tries each host once, with its own timeout.
    postgres_statements(const std::string& where, std::chrono::milliseconds timeout,
                        bool fixed_deadline)
        : pipeline_(postgres_hosts(where)), timeout_(timeout), fixed_deadline_(fixed_deadline) {
        if (session().connect(deadline() + std::chrono::hours(1))) return;
        if (session().settings().may_quote_password()) session().fail("connect");
        session().check_settings();
    }

    postgres_session& session() { return pipeline_.session; }
    postgres_session::clock::time_point deadline() const {
        return postgres_session::clock::now() + timeout_;
    }
    /// Whether a statement has waited too long for a lock since connect().
    bool was_blocked() const { return state_ == "55P03"; }

    /// Precondition: no transaction is open.
    void connect() {
        state_.clear();
        const auto end = deadline();
        for (std::size_t left = session().hosts(); left > 0 && session().may_write(end); --left) {
            if (session().connections() == checked_) return;
            prepared_.clear();
            complete_.clear();
            const auto found =
                ask("SELECT pg_is_in_recovery()::text, current_setting('server_encoding')");
            if (const auto its = text_at(found, 0, 1); its != "UTF8" && its != "SQL_ASCII")
                throw sink_error("the database has the encoding " + its + ", a sink needs UTF8");
            if (text_at(found, 0, 0) == "false") {
                checked_ = session().connections();
                return;
            }
            session().leave("the server is a standby"); // whose keys may be old
        }
        if (session().connections() == 0) session().check_settings();
        throw stream::store_failure("cannot use PostgreSQL: " + session().reason());
    }
    void close() {
        sent_.clear();
        bytes_ = 0;
        if (session().get() != nullptr) session().drop("the transaction was given up");
    }

    /// Queues a statement.
    void run(std::string_view sql, std::span<const sink_value> values = {}) {
        if (sent_.size() >= max_statements || bytes_ >= max_bytes) make_room();
        std::size_t size = sql.size();
        for (const sink_value& each : values) size += each.text.size();
        // The server takes a transaction for idle until a whole message has come.
        if (sent_.empty() && size > transfer_deadline::least_progress) pipeline_.request_results();
        const parameters with(values);
        std::string key(sql);
        for (const Oid each : with.types) key += '\0' + std::to_string(each);
        auto known = prepared_.find(key);
        if (known == prepared_.end()) known = prepare(sql, std::move(key), with);
        pipeline_.send_query(known != prepared_.end() ? known->second.c_str() : nullptr, sql,
                             with.view());
        if (get() == nullptr) lost();
        sent_.push_back({std::string(sql), size});
        bytes_ += size;
    }
    /// Runs a statement after those that are queued, and returns its result, which is binary.
    template <class... Values>
    postgres_result ask(std::string_view sql, const Values&... values) {
        run(sql, values_of(values...));
        return await_all();
    }

    /// PostgreSQL itself takes a row with too few values, and fills it up with nulls.
    void check_columns(const std::string& table, std::size_t count) {
        if (complete_.contains({table, count})) return;
        const auto left =
            ask("SELECT attname::text FROM (SELECT * FROM pg_attribute WHERE attrelid "
                "= $1::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum "
                "OFFSET $2) AS rest WHERE NOT atthasdef AND attidentity = ''",
                table, count);
        if (PQntuples(left.get()) != 0)
            throw sink_error(std::to_string(count) + " values for the table " + table +
                             " leave out its column " + text_at(left, 0, 0));
        if (complete_.size() < max_prepared) complete_.emplace(table, count);
    }

private:
    static constexpr std::size_t max_statements = 16'000, max_bytes = 4'000'000;
    /// A program that builds its statements from data has no end of them.
    static constexpr std::size_t max_prepared = 256;

    // Text has no type, so that it also fits columns of json, inet, uuid and the like.
    struct parameters {
        explicit parameters(std::span<const sink_value> values) {
            // In the order of the kinds: bool, int8, numeric, float8, none, bytea, timestamptz.
            constexpr Oid of_kind[] = {16, 20, 1700, 701, 0, 17, 1184};
            texts.reserve(values.size());
            for (const sink_value& each : values) {
                if (each.text.size() > 1'000'000'000)
                    throw sink_error("a value for PostgreSQL has at most 1,000,000,000 bytes");
                const std::string& text = texts.emplace_back(each.spelled());
                types.push_back(of_kind[static_cast<std::size_t>(each.type)]);
                bytes.push_back(each.is_null ? nullptr : text.c_str());
                sizes.push_back(static_cast<int>(text.size()));
                formats.push_back(each.type == sink_value::kind::bytes ? 1 : 0);
            }
        }
        postgres_pipeline::parameters view() const {
            return {static_cast<int>(types.size()), bytes.data(), sizes.data(), formats.data(),
                    types.data()};
        }

        std::vector<std::string> texts;
        std::vector<Oid> types;
        std::vector<const char*> bytes;
        std::vector<int> sizes, formats;
    };
    struct statement {
        std::string sql;
        std::size_t size = 0; ///< with its values
    };
    using names = std::map<std::string, std::string>;

    PGconn* get() const { return pipeline_.session.get(); }

    // The server refuses too few values, but ignores those beyond the greatest $n.
    static void check_count(std::string_view sql, std::size_t given) {
        std::size_t most = 0;
        for (auto at = sql.find('$'); at != std::string_view::npos; at = sql.find('$', at + 1)) {
            std::size_t number = 0;
            std::from_chars(sql.data() + at + 1, sql.data() + sql.size(), number);
            most = (std::max)(most, number);
        }
        if (most < given) refuse_count(sql, most, given);
    }
    // The end of prepared_ if the statement is to go without a name.
    names::iterator prepare(std::string_view sql, std::string key, const parameters& with) {
        check_count(sql, with.types.size());
        if (!session().may_prepare() || is_pooled_ || prepared_.size() >= max_prepared)
            return prepared_.end();
        const std::string name = "joinery_" + std::to_string(prepared_.size());
        pipeline_.send_prepare(name.c_str(), sql, with.view());
        sent_.push_back({std::string(sql)});
        return prepared_.emplace(std::move(key), name).first;
    }

    postgres_result await_oldest() {
        postgres_result result =
            pipeline_.next_result(transfer_deadline(timeout_, fixed_deadline_));
        if (!is_success(result)) refused(result, sent_.front().sql);
        bytes_ -= sent_.front().size;
        sent_.pop_front();
        return result;
    }
    // The others stay under way, so that a distant server does not run dry.
    void make_room() {
        pipeline_.request_results();
        while (sent_.size() > max_statements / 8 * 7 || bytes_ > max_bytes / 8 * 7) await_oldest();
    }
    postgres_result await_all() {
        pipeline_.sync();
        postgres_result last;
        while (!sent_.empty()) last = await_oldest();
        if (PQresultStatus(pipeline_.next_result(deadline()).get()) != PGRES_PIPELINE_SYNC ||
            PQsetnonblocking(get(), 0) != 0)
            lost();
        if (pipeline_.was_wait_canceled()) {
            session().drop(postgres_session::wait_canceled);
            lost();
        }
        session().succeeded();
        return last;
    }

    [[noreturn]] void lost() {
        if (get() != nullptr) session().give_up();
        close();
        throw stream::store_failure("cannot use PostgreSQL: " + session().reason());
    }
    // The details of an error are left out, as they may quote a row.
    [[noreturn]] void refused(const postgres_result& error, const std::string& sql) {
        const auto field = [&](int which) { return error_field(error.get(), which); };
        state_ = field(PG_DIAG_SQLSTATE);
        if (state_.empty()) lost();
        const std::string what = state_ + ": " + field(PG_DIAG_MESSAGE_PRIMARY) + ", in: " + sql;
        // A statement's name is unknown or taken: a pooler has changed the session.
        const bool meets_pooler =
            (state_ == "26000" || state_ == "42P05") && !std::exchange(is_pooled_, true);
        if (state_ == "25006") session().leave(what); // read only
        close();
        // 08P01 is a wrong number of values, but also each error of PgBouncer, which is FATAL.
        if (meets_pooler || field(PG_DIAG_SEVERITY_NONLOCALIZED) != "ERROR" || is_transient(state_))
            throw stream::store_failure(what);
        throw sink_error(what);
    }
    static bool is_transient(const std::string& state) {
        // Connections, read only, deadlocks, resources, locks, operators, I/O, internal errors.
        for (const char* each : {"080", "25006", "40", "53", "55006", "55P03", "57", "58", "XX"})
            if (state.starts_with(each)) return true;
        return false;
    }

    postgres_pipeline pipeline_;
    std::chrono::milliseconds timeout_;
    bool fixed_deadline_;
    std::uint64_t checked_ = 0; ///< the number of the last connection to a primary
    names prepared_;            ///< by text and types
    std::set<std::pair<std::string, std::size_t>> complete_; ///< tables and their counts of values
    std::deque<statement> sent_;
    std::size_t bytes_ = 0; ///< of those
    std::string state_;
    bool is_pooled_ = false;
};

} // namespace joinery::extras::detail
