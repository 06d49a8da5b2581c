// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../stream/live_step.hpp"
#include "../../stream/step.hpp"
#include "../../stream/store.hpp"
#include "../detail/connectors/sink/key_bytes.hpp"
#include "../detail/connectors/sink/sql_transaction.hpp"
#include "../live_sink.hpp"
#include "../sink_error.hpp"
#include "../step_refused.hpp"
#include "detail/postgres_statements.hpp"

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

// Needs the C client of PostgreSQL, 14 or newer (Debian: libpq-dev), and the library pq.

namespace joinery::extras {

/// Writes the steps of a job into a database of PostgreSQL, each exactly once.
///
/// State      a connection, which is made anew after a failure. The table joinery_steps has the
///            last key of each partition and shard, and joinery_dead_letters the records that a
///            live job has not counted.
/// Invariant  the first write of a transaction replaces the key if it is the expected one. No
///            commit is made with synchronous_commit off.
/// Cost       two round trips a step.
/// Calls throw store_failure for what a retry may fix, sink_error for a mistake in a statement, and
/// std::runtime_error for a refused login. One thread at a time may use a sink.
class postgres_sink {
public:
    /// What rows are written to: insert(table, values...) and execute(sql, values...). Statements
    /// are sent in batches, so the error of one may come out of a later call.
    using transaction = detail::sql_transaction<detail::postgres_statements>;

    struct options {
        /// Of the job, where several share a schema: its tables are joinery_steps_NAME and
        /// joinery_dead_letters_NAME. At most 40 of a-z, 0-9 and _.
        std::string name = {};
        /// How long a transaction may wait for a lock, or for its own client. The server gets twice
        /// as long to answer.
        std::chrono::milliseconds timeout = std::chrono::seconds(10);
        /// Bounds the wait for each statement. Otherwise that restarts whenever 32 KiB have moved.
        bool fixed_deadline = false;
    };

    /// `where` is a connection string or address of libpq. Makes the sink's tables unless the
    /// search path has them. Throws std::runtime_error for a wrong setting or a missing right. If
    /// the server is away, the first call that reaches it completes the start.
    explicit postgres_sink(const std::string& where) : postgres_sink(where, options{}) {}
    postgres_sink(const std::string& where, const options& with)
        : tables_(with.name),
          timeout_(std::clamp<std::int64_t>(with.timeout.count(), 1, 1 << 29)),
          server_(where, std::chrono::milliseconds(2 * timeout_), with.fixed_deadline) {
        if (server_.session().get() != nullptr) try_start();
    }

    /// Runs one statement outside a step, such as CREATE TABLE IF NOT EXISTS. Sinks take turns, as
    /// PostgreSQL fails one of two that make the same table at once. Until the server has first
    /// answered, one without values that adds to the schema is deferred to the start.
    template <class... Values>
    void execute(std::string_view sql, const Values&... values) {
        if (sizeof...(Values) == 0 && adds_to_schema(sql) && !try_start()) {
            deferred_.emplace_back(sql);
            return;
        }
        start();
        in_transaction(schema_lock, [&] { transaction(server_).execute(sql, values...); });
    }

    /// See live_sink.
    stream::sink_key read_key(stream::sink_slot slot) {
        start();
        connect();
        return confirmed_[slot.number] = select_key(slot);
    }
    /// See live_sink.
    template <std::invocable<transaction&> Rows>
    stream::sink_key commit(const stream::step_head& step, Rows&& rows) {
        start();
        stream::sink_key after = step.to;
        in_transaction({table_id_, static_cast<std::int32_t>(step.slot.number)}, [&] {
            if (replace_key(step))
                transaction(server_).fill(rows, tables_, step.dead_letters,
                                          [&] { return provide_detail_columns(); });
            else
                after = select_key(step.slot);
        });
        return confirmed_[step.slot.number] = after;
    }

    /// For a job that is not live: calls `rows(transaction, next.changes)`, unless the sink has the
    /// step or a newer version of the job has written. Throws step_refused if the step does not
    /// fit. Once a live job has written to the partition, this and last() throw store_failure.
    template <class Changes, std::invocable<transaction&, const Changes&> Rows>
    stream::step_verdict write(const stream::step<Changes>& next, Rows rows) {
        stream::step_head step;
        step.slot = stream::sink_slot::partition(next.key.partition);
        step.to = detail::stored_key(next.key);
        step.from = read_key(step.slot);
        for (bool is_taken = false; !is_taken;) {
            const stream::step_verdict verdict =
                judge_or_refuse(detail::finite_key(step.from, next.key.partition), next);
            if (verdict != stream::step_verdict::take) return verdict;
            step.from = commit(step, [&](transaction& to) {
                rows(to, next.changes);
                is_taken = true;
            });
        }
        return stream::step_verdict::take;
    }
    /// The key of the last step of a job that is not live.
    std::optional<stream::step_key> last(std::uint32_t partition) {
        return detail::finite_key(read_key(stream::sink_slot::partition(partition)), partition);
    }

private:
    /// An advisory lock. That of a slot shows who blocks it, also before the slot has a row.
    struct lock_id {
        std::int32_t space, number;
    };
    static constexpr lock_id schema_lock{0x6a6f696e, 0};

    // A change of data is never deferred: the caller would take it for done.
    static bool adds_to_schema(std::string_view sql) {
        const std::string word = detail::first_keyword(sql);
        return word == "CREATE" || word == "ALTER" || word == "COMMENT" || word == "GRANT";
    }
    void start() {
        if (has_started_) return;
        in_transaction(schema_lock, [&] {
            make(tables_.steps, "partition bigint PRIMARY KEY, last_key bytea NOT NULL");
            make(tables_.dead_letters,
                 "reason text NOT NULL, partition bigint NOT NULL, record_offset numeric(20) NOT "
                 "NULL, place text NOT NULL, detail text NOT NULL, record bytea NOT NULL, "
                 "stored_at timestamptz NOT NULL DEFAULT now(), "
                 "record_key bytea, record_time timestamptz, record_headers text");
            const auto id = server_.ask("SELECT $1::regclass::oid::int::text", tables_.steps);
            table_id_ = std::stoi(detail::text_at(id, 0, 0));
        });
        for (; !deferred_.empty(); deferred_.erase(deferred_.begin()))
            in_transaction(schema_lock, [&] { transaction(server_).execute(deferred_.front()); });
        has_started_ = true;
    }
    bool try_start() {
        try {
            start();
        } catch (const stream::store_failure&) { // the next read or commit reports it
        }
        return has_started_;
    }

    void connect() {
        if (is_in_step_) throw sink_error("inside a step, use its transaction and not the sink");
        server_.connect();
    }
    template <class F>
    void in_transaction(lock_id lock, F f) {
        connect();
        is_in_step_ = true;
        try {
            server_.run("BEGIN ISOLATION LEVEL READ COMMITTED");
            server_.run("SELECT " + detail::postgres_stalls::limit(timeout_) +
                            ", set_config('lock_timeout', $1::text, true), "
                            "set_config('client_encoding', 'UTF8', true), "
                            "set_config('client_min_messages', 'warning', true)",
                        detail::values_of(timeout_));
            server_.run("SELECT pg_advisory_xact_lock($1::int, $2::int)",
                        detail::values_of(lock.space, lock.number));
            f();
            server_.run(std::string("SELECT ") + detail::postgres_session::durably);
            server_.ask("COMMIT");
            is_in_step_ = false;
        } catch (...) {
            is_in_step_ = false;
            server_.close();
            if (server_.was_blocked()) evict(lock);
            throw;
        }
    }
    // The server ends an idle transaction itself, but not one whose client froze in the middle of a
    // batch. A commit that waits for a standby is no such case, and is left alone.
    void evict(lock_id lock) {
        const auto end = server_.deadline();
        if (!server_.session().connect(end)) return;
        server_.session().exchange(
            "SELECT pg_terminate_backend(pid) FROM pg_locks JOIN pg_stat_activity USING (pid) "
            "WHERE locktype = 'advisory' AND granted AND datname = current_database() AND "
            "objsubid = 2 AND classid::int::text = $1::text AND objid::int::text = $2::text AND "
            "wait_event_type = 'Client' AND state_change < now() - $3::text::interval",
            {std::to_string(lock.space), std::to_string(lock.number),
             std::to_string(timeout_) + " ms"},
            end);
    }

    // IF NOT EXISTS would need the right to create, and looks only into the first schema.
    void make(const std::string& table, const std::string& columns) {
        if (PQntuples(server_.ask("SELECT WHERE to_regclass($1) IS NULL", table).get()) != 0)
            server_.run("CREATE TABLE " + table + " (" + columns + ")");
    }
    // Not at the start, since ALTER TABLE waits for all readers, and most jobs never need it.
    bool provide_detail_columns() {
        const std::string& table = tables_.dead_letters;
        const auto found =
            server_.ask("SELECT FROM pg_attribute WHERE attrelid = to_regclass($1) AND "
                        "attname IN ('record_key', 'record_time', 'record_headers')",
                        table);
        if (PQntuples(found.get()) == 3) return true;
        const auto owned = server_.ask("SELECT FROM pg_class WHERE oid = to_regclass($1) AND "
                                       "relkind IN ('r', 'p') AND pg_has_role(relowner, 'USAGE')",
                                       table);
        if (PQntuples(owned.get()) == 0) return false;
        server_.run(
            "ALTER TABLE " + table +
            " ADD IF NOT EXISTS record_key bytea, "
            "ADD IF NOT EXISTS record_time timestamptz, ADD IF NOT EXISTS record_headers text");
        return true;
    }
    // A key is visible without the standby having it if that wait was canceled, or the server has
    // restarted. A row lock is logged, so its commit waits again; this kind blocks no step.
    stream::sink_key select_key(stream::sink_slot slot) {
        const std::string row = " FROM " + tables_.steps + " WHERE partition = $1";
        const auto found =
            server_.ask("SELECT last_key, (has_table_privilege(tableoid, 'UPDATE') AND "
                        "NOT current_setting('transaction_read_only')::bool)::text" +
                            row,
                        slot.number);
        if (PQntuples(found.get()) == 0) return {};
        const std::string text = detail::text_at(found, 0, 0);
        if (text.empty()) throw stream::store_failure("a key in " + tables_.steps + " is empty");
        const auto bytes = std::as_bytes(std::span(text));
        stream::sink_key key(bytes.begin(), bytes.end());
        const bool may_lock = detail::text_at(found, 0, 1) == "true";
        if (may_lock && key != confirmed_[slot.number])
            server_.ask(std::string("SELECT ") + detail::postgres_session::durably + row +
                            " FOR KEY SHARE",
                        slot.number);
        return key;
    }
    bool replace_key(const stream::step_head& step) {
        const auto changed =
            step.from.empty()
                ? server_.ask("INSERT INTO " + tables_.steps +
                                  " VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING 1",
                              step.slot.number, step.to)
                : server_.ask("UPDATE " + tables_.steps +
                                  " SET last_key = $2 WHERE partition = $1 AND last_key = $3 "
                                  "RETURNING 1",
                              step.slot.number, step.to, step.from);
        return PQntuples(changed.get()) == 1;
    }

    detail::sink_tables tables_;
    std::int64_t timeout_; ///< milliseconds
    detail::postgres_statements server_;
    std::map<std::int64_t, stream::sink_key> confirmed_; ///< the last durable key of each slot
    std::int32_t table_id_ = 0;
    std::vector<std::string> deferred_; ///< statements that start() has to run
    bool has_started_ = false, is_in_step_ = false;
};

static_assert(live_sink<postgres_sink>);

} // namespace joinery::extras
