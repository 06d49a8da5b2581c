// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../coordination/cell.hpp"
#include "../coordination/fence.hpp"
#include "../wire/hash.hpp"
#include "detail/postgres_handles.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>

// Needs the C client of PostgreSQL (Debian: libpq-dev) and the library pq.

namespace joinery::extras {

/// Cells in a database of PostgreSQL. Tested with versions 15 and 18.
///
/// State      a connection, which is made anew when it is lost or an answer is late. The table
///            joinery_cells has a row for each cell.
/// Invariant  a version begins with the number of the server's timeline, which rises when a standby
///            takes over. Two standbys that take over at the same time have the same: prevent that.
/// Cost       one transaction for each write. A watch waits for a notification, and looks once a
///            second, as a pooler or a new connection may lose one.
/// One thread at a time may use an object.
class postgres_cells {
public:
    static constexpr bool versions_rise = true;

    /// `where` is a connection string or address of libpq. Throws std::runtime_error if the
    /// database cannot be used.
    explicit postgres_cells(std::string where) : where_(std::move(where)) {
        if (!is_connected(in(std::chrono::seconds(10)))) fail("connect");
        const auto is_there = [&] {
            return is_fine(
                ask("SELECT FROM joinery_cells LIMIT 0", {}, in(std::chrono::seconds(10))));
        };
        if (is_there()) return;
        // Of two that make it at the same time one may get an error, but then it is there.
        ask("CREATE TABLE joinery_cells "
            "(name text PRIMARY KEY, version bigint NOT NULL, value bytea NOT NULL)",
            {}, in(std::chrono::seconds(10)));
        if (!connection_ || !is_there()) fail("make the table joinery_cells");
    }

    coordination::answer read(const std::string& name, coordination::duration within) {
        return look(name, in(within));
    }

    coordination::answer compare_and_set(const std::string& name, std::uint64_t version,
                                         const std::string& value, coordination::duration within) {
        return set(name, version, value, in(within));
    }

    coordination::answer watch(const std::string& name, std::uint64_t version,
                               coordination::duration within) {
        const auto end = in(within);
        listen(name, (std::max)(end, in(shortest)));
        for (;;) {
            auto found = read(name, (std::max)(end - clock::now(), shortest));
            if (found.what != coordination::outcome::done || found.version > version) return found;
            if (clock::now() >= end) {
                found.what = coordination::outcome::unchanged;
                return found;
            }
            await_notice((std::min)(end, in(std::chrono::seconds(1))));
        }
    }

    /// Calls f(connection) in a transaction if the fence is that of a holder, or returns `refused`.
    /// What f writes and the check are one step. If f throws or a command in it fails, nothing is
    /// written. Until f returns nobody can renew a claim in the same cell, so it is to be short.
    template <std::invocable<PGconn*> F>
    coordination::outcome write(const coordination::fence& shown, F f,
                                coordination::duration within = std::chrono::seconds(10)) {
        using coordination::outcome;
        const auto end = in(within);
        if (!is_connected(end) || !is_fine(ask("BEGIN ISOLATION LEVEL READ COMMITTED", {}, end)))
            return outcome::unavailable;
        const rollback unless_committed(*this);
        // Until the end nobody else changes the cell, so the server drops a holder that freezes.
        const auto limit = std::to_string(
            std::clamp<std::int64_t>(within / std::chrono::milliseconds(1), 1, INT32_MAX));
        if (!is_fine(
                ask(("SELECT set_config('idle_in_transaction_session_timeout', $2::text, true), " +
                     durable() + " FROM joinery_cells WHERE name = $1::text FOR UPDATE")
                        .c_str(),
                    {&shown.name, &limit}, end)))
            return outcome::unavailable;
        const auto its = look(shown.name, end);
        if (its.what != outcome::done) return outcome::unavailable;
        const auto after = coordination::admit(its.value, shown);
        if (!after) return outcome::refused;
        f(connection_.get());
        if (PQtransactionStatus(connection_.get()) != PQTRANS_INTRANS) return outcome::unavailable;
        if (*after != its.value && set(shown.name, its.version, *after, end).what != outcome::done)
            return outcome::unavailable;
        const result ended = ask("COMMIT", {}, end);
        if (!is_fine(ended)) return connection_ ? outcome::unavailable : outcome::unknown;
        return PQcmdStatus(ended.get()) == std::string("COMMIT") ? outcome::done
                                                                 : outcome::unavailable;
    }
    /// Writes a cell if the fence is that of a holder.
    coordination::answer write(const coordination::fence& shown, const std::string& name,
                               const std::string& value,
                               coordination::duration within = std::chrono::seconds(10)) {
        coordination::check_target(shown, name);
        coordination::answer made;
        const auto change = [&](PGconn*) {
            made = set(name, read(name, within).version, value, in(within));
            if (made.what != coordination::outcome::done) ask("ROLLBACK", {}, in(within));
        };
        made.what = write(shown, change, within);
        return made;
    }

    /// To make tables and to read them, in the thread that uses this object. Null after a call
    /// without an answer, until the next call.
    PGconn* connection() const { return connection_.get(); }

private:
    using clock = std::chrono::steady_clock;
    static constexpr coordination::duration shortest =
        std::chrono::milliseconds(200); // for an answer

    using result = detail::postgres_result;
    struct rollback {
        postgres_cells& of;
        explicit rollback(postgres_cells& its) : of(its) { of.is_writing_ = true; }
        rollback(const rollback&) = delete;
        rollback& operator=(const rollback&) = delete;
        ~rollback() {
            of.is_writing_ = false;
            if (of.connection_ && PQtransactionStatus(of.connection_.get()) != PQTRANS_IDLE)
                of.ask("ROLLBACK", {}, in(std::chrono::seconds(1)));
        }
    };

    static clock::time_point in(coordination::duration time) { return clock::now() + time; }
    static bool is_fine(const result& of) {
        const auto status = PQresultStatus(of.get());
        return status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK;
    }
    [[noreturn]] void fail(const std::string& what) const {
        throw std::runtime_error("cannot " + what + ": " +
                                 (connection_ ? PQerrorMessage(connection_.get()) : "no answer"));
    }

    bool is_connected(clock::time_point end) {
        if (connection_ && PQstatus(connection_.get()) == CONNECTION_OK) return true;
        if (is_writing_) return false; // what follows belongs to a transaction that is gone
        heard_.clear();
        connection_.reset(PQconnectStart(where_.c_str()));
        for (auto at = PGRES_POLLING_WRITING; at != PGRES_POLLING_OK;
             at = PQconnectPoll(connection_.get()))
            if (at == PGRES_POLLING_FAILED ||
                !detail::await(connection_, at == PGRES_POLLING_READING ? POLLIN : POLLOUT, end))
                return false;
        // A server that answers before it has written forgets who holds what.
        return is_fine(ask("SELECT set_config('synchronous_commit', 'on', false) "
                           "WHERE current_setting('synchronous_commit') = 'off'",
                           {}, end));
    }

    /// The last result of a command. If there is none in time the connection is given up, as the
    /// answer would be taken for that to the next command.
    result ask(const char* text, std::initializer_list<const std::string*> values,
               clock::time_point end) {
        std::array<const char*, 4> bytes{};
        std::array<int, 4> sizes{}, formats{1, 1, 1, 1};
        std::size_t count = 0;
        for (const std::string* each : values) {
            bytes[count] = each->data();
            sizes[count++] = static_cast<int>(each->size());
        }
        result last;
        PGconn* const to = connection_.get();
        const auto n = static_cast<int>(count);
        // Only while sending: the caller's own commands expect a blocking connection.
        PQsetnonblocking(to, 1);
        const bool is_sent = PQsendQueryParams(to, text, n, nullptr, bytes.data(), sizes.data(),
                                               formats.data(), 1) == 1;
        if (!detail::flush(connection_, end)) {
            connection_.reset();
            return nullptr;
        }
        PQsetnonblocking(to, 0);
        if (is_sent)
            for (;;) {
                while (PQisBusy(connection_.get()) == 1)
                    if (!detail::await(connection_, POLLIN, end) ||
                        PQconsumeInput(connection_.get()) == 0) {
                        connection_.reset();
                        return nullptr;
                    }
                result next(PQgetResult(connection_.get()));
                if (!next) break;
                last = std::move(next);
            }
        if (PQstatus(connection_.get()) != CONNECTION_OK) {
            connection_.reset();
            return nullptr;
        }
        return last;
    }

    // The version of a cell is at least the first one of the timeline, whether anybody has written
    // it there or not: so what a holder derives from it is new too. 16 bits are for the timeline,
    // 47 for the writes in it.
    static constexpr std::uint64_t line_size = std::uint64_t{1} << 47U;
    static const std::string& began() {
        static const std::string made =
            "(('x' || left(pg_walfile_name(pg_current_wal_lsn()), 8))::bit(32)::bigint << 47)";
        return made;
    }
    // Part of each write, as a pooler does not keep a session's settings. Other levels than `off` stay.
    static std::string durable() {
        return "CASE current_setting('synchronous_commit') WHEN 'off' "
               "THEN set_config('synchronous_commit', 'on', true) END";
    }
    static coordination::answer failed(const result& of) {
        const char* const said = PQresultErrorField(of.get(), PG_DIAG_MESSAGE_PRIMARY);
        return {coordination::outcome::unavailable, 0, {}, said != nullptr ? said : "no answer"};
    }
    coordination::answer look(const std::string& name, clock::time_point end) {
        static const std::string command =
            "SELECT greatest(version, " + began() +
            ")::text, value FROM "
            "(SELECT $1::text AS name) AS wanted LEFT JOIN joinery_cells AS its USING (name)";
        if (!is_connected(end)) return {coordination::outcome::unavailable};
        const result row = ask(command.c_str(), {&name}, end);
        if (!is_fine(row) && !is_writing_) connection_.reset(); // it may have become a standby
        if (!is_fine(row) || PQntuples(row.get()) != 1) return failed(row);
        return {coordination::outcome::done, version_of(row),
                std::string(PQgetvalue(row.get(), 0, 1),
                            static_cast<std::size_t>(PQgetlength(row.get(), 0, 1)))};
    }
    coordination::answer set(const std::string& name, std::uint64_t version,
                             const std::string& value, clock::time_point end) {
        if (!is_connected(end)) return {coordination::outcome::unavailable};
        const std::string expected = std::to_string(version), channel = channel_of(name);
        static const std::string told =
            " RETURNING its.version::text, pg_notify($4::text, ''), " + durable();
        static const std::string first =
            "INSERT INTO joinery_cells AS its SELECT $1::text, " + began() +
            " + 1, $3::bytea WHERE $2::text::bigint = " + began() +
            " ON CONFLICT (name) DO UPDATE SET version = excluded.version, value = excluded.value "
            "WHERE its.version < excluded.version" +
            told;
        static const std::string next =
            "UPDATE joinery_cells AS its SET version = version + 1, value = $3::bytea "
            "WHERE name = $1::text AND version = $2::text::bigint AND version > " +
            began() + told;
        const auto& change = version % line_size == 0 ? first : next;
        const auto values = {&name, &expected, &value, &channel};
        // Nothing is prepared by name: a pooler may close a client that names what it has lost.
        const result row = ask(change.c_str(), values, end);
        if (!connection_) return {};
        if (!is_fine(row)) return failed(row);
        if (PQntuples(row.get()) == 1) return {coordination::outcome::done, version_of(row), value};
        auto found = read(name, end - clock::now());
        if (found.what == coordination::outcome::done) found.what = coordination::outcome::refused;
        return found;
    }
    static std::uint64_t version_of(const result& row) {
        const std::string text(PQgetvalue(row.get(), 0, 0),
                               static_cast<std::size_t>(PQgetlength(row.get(), 0, 0)));
        return std::strtoull(text.c_str(), nullptr, 10);
    }

    static std::string channel_of(const std::string& name) {
        return "joinery_" + std::to_string(wire::content_hash64(std::as_bytes(std::span(name))));
    }
    void listen(const std::string& name, clock::time_point end) {
        if (!is_connected(end) || heard_ == name) return;
        heard_ = name;
        ask("UNLISTEN *", {}, end);
        if (connection_) ask(("LISTEN " + channel_of(name)).c_str(), {}, end);
    }
    void await_notice(clock::time_point end) {
        while (connection_) {
            const std::unique_ptr<PGnotify, void (*)(void*)> told(PQnotifies(connection_.get()),
                                                                  PQfreemem);
            if (told || !detail::await(connection_, POLLIN, end)) return;
            if (PQconsumeInput(connection_.get()) == 0) connection_.reset();
        }
    }

    std::string where_;
    std::string heard_; ///< the cell whose changes the server tells
    detail::postgres_connection connection_;
    bool is_writing_ = false;
};

static_assert(coordination::cell<postgres_cells>);

} // namespace joinery::extras
