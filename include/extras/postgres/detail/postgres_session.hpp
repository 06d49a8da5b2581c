// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/backoff.hpp"
#include "../../../wire/random_seed.hpp"
#include "postgres_handles.hpp"
#include "postgres_hosts.hpp"
#include "postgres_stalls.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// A connection to PostgreSQL whose calls have deadlines, and which is made anew when it is lost.
///
/// State      the connection or an attempt at one, which outlives a call; the back-off; whether the
///            server may still run a command that timed out.
/// Invariant  it leaves at most one waiting command on the server. A pooler may change the
///            server's session between transactions: only notifications are lost by that.
/// What no retry can fix throws std::runtime_error; other failures leave their reason().
class postgres_session {
public:
    using clock = std::chrono::steady_clock;
    using values = std::initializer_list<std::string_view>;

    /// Two expressions, for the transaction of the command that has them. A server that answers
    /// before it has written forgets in a crash what it has acknowledged. And only a warning tells
    /// that the wait for a standby was canceled.
    static constexpr const char* durably =
        "CASE current_setting('synchronous_commit') WHEN 'off' "
        "THEN set_config('synchronous_commit', 'on', true) END, "
        "CASE current_setting('client_min_messages') WHEN 'error' "
        "THEN set_config('client_min_messages', 'warning', true) END";
    static constexpr const char* wait_canceled = "the wait for a synchronous standby was canceled";

    /// Rolls back unless it was committed. Meanwhile a lost connection is not made anew.
    class transaction {
    public:
        transaction(postgres_session& of, clock::time_point end) : of_(of) {
            is_open_ =
                of_.may_write(end) && of_.ask("BEGIN ISOLATION LEVEL READ COMMITTED", {}, end);
            of_.is_pinned_ = true;
            of_.state_.clear();
        }
        transaction(const transaction&) = delete;
        transaction& operator=(const transaction&) = delete;
        ~transaction() {
            of_.is_pinned_ = false;
            if (of_.connection_ && of_.state_ == "25006") of_.leave(of_.reason_); // read only
            if (of_.connection_ && PQtransactionStatus(of_.get()) != PQTRANS_IDLE)
                of_.exchange("ROLLBACK", {}, clock::now() + std::chrono::seconds(1));
        }
        bool is_open() const {
            return is_open_ && PQtransactionStatus(of_.get()) == PQTRANS_INTRANS;
        }

    private:
        postgres_session& of_;
        bool is_open_ = false;
    };

    /// Connects, and gives each host its timeout. Throws if none can be used.
    explicit postgres_session(const std::string& where) : postgres_session(postgres_hosts(where)) {
        if (!connect(clock::now() + hosts_.timeout() + std::chrono::hours(1))) fail("connect");
    }
    /// Does not connect yet.
    explicit postgres_session(postgres_hosts hosts) : hosts_(std::move(hosts)) {
        const std::chrono::microseconds longest(500'000 + static_cast<int>(id_ % 500'000));
        delays_ = {longest / 64, longest};
    }

    /// Null while there is no connection.
    PGconn* get() const { return connection_.get(); }
    const std::string& reason() const { return reason_; }
    /// How many commits have reported success although their wait for a standby was canceled.
    std::uint64_t canceled_waits() const { return notices_->canceled_waits; }
    [[noreturn]] void fail(const std::string& what) const {
        throw std::runtime_error("cannot " + what + ": " + reason_);
    }
    /// Throws if a setting or the server's certificate is why there is no connection.
    void check_settings() const {
        for (const char* sign :
             {"certificate verify failed", "does not match host name", "does not support SSL",
              "root certificate file", "invalid port number", "invalid integer value", " value: \"",
              "could not match", "definition of service"})
            if (reason_.find(sign) != std::string::npos) fail("connect");
    }

    /// Whether there is a connection by `end`.
    bool connect(clock::time_point end) {
        if (connection_ && PQstatus(get()) != CONNECTION_OK) drop(PQerrorMessage(get()));
        if (is_pinned_) return connection_ != nullptr;
        if (!connection_ && !reconnect(end)) return false;
        if (was_blocked_ && PQtransactionStatus(get()) == PQTRANS_IDLE) evict_stalled({}, end);
        if (has_orphan_ && PQtransactionStatus(get()) == PQTRANS_IDLE) cancel_orphan(end);
        return connection_ != nullptr;
    }
    /// The same, but false while an earlier commit waits: another would only wait beside it.
    bool may_write(clock::time_point end) {
        if (!connect(end)) return false;
        if (is_commit_waiting_) reason_ = "an earlier commit waits for a synchronous standby";
        return !is_commit_waiting_;
    }

    /// The result of a command, or null. If get() is null then too, the command may have run.
    /// Parameters and columns are binary, so text and bytea are the types to use.
    postgres_result ask(const std::string& text, values with, clock::time_point end) {
        return judge(exchange(text, with, end));
    }
    /// The same for the one command that a user runs most. It is prepared, but not behind a pooler,
    /// which may close a client that names a lost statement, nor in a transaction, which that ends.
    postgres_result ask_prepared(const std::string& text, values with, clock::time_point end) {
        if (!may_prepare_ || PQtransactionStatus(get()) != PQTRANS_IDLE)
            return ask(text, with, end);
        is_prepared_ = is_prepared_ || exchange("PREPARE joinery AS " + text, {}, end);
        auto made = is_prepared_ ? exchange({}, with, end) : nullptr;
        if (made || !connection_ || (is_prepared_ && state_ != "26000"))
            return judge(std::move(made));
        may_prepare_ = false;
        return ask(text, with, end);
    }
    /// The same for a command that may be refused: it never throws.
    postgres_result exchange(const std::string& text, values with, clock::time_point end) {
        if (!connection_) return nullptr;
        const std::uint64_t canceled = canceled_waits();
        if (!send(text, with)) return give_up();
        postgres_result last;
        for (;;) {
            if (!await_result(end)) return give_up();
            postgres_result next(PQgetResult(get()));
            if (!next) break;
            last = std::move(next);
        }
        // The caller's own commands on this connection expect it to block.
        if (PQstatus(get()) != CONNECTION_OK || PQsetnonblocking(get(), 0) != 0) return give_up();
        if (canceled_waits() != canceled) {
            drop(wait_canceled);
            return nullptr;
        }
        if (is_success(last)) return last;
        // The details of an error may quote a row.
        const char* const said = PQresultErrorField(last.get(), PG_DIAG_MESSAGE_PRIMARY);
        state_ = error_field(last.get(), PG_DIAG_SQLSTATE);
        note_error(state_);
        reason_ = state_ + ": " + (said != nullptr ? said : PQerrorMessage(get()));
        return nullptr;
    }

    /// Frees the locks of stalled clients, unless it has done so within `period`. Each new
    /// connection does, and so does the call after one that has timed out.
    void evict_stalled(clock::duration period, clock::time_point end) {
        if (clock::now() - evicted_ < period) return;
        evicted_ = clock::now();
        exchange(postgres_stalls::evict(), {std::exchange(was_blocked_, false) ? "t" : "f"}, end);
    }
    /// The server's own lock_timeout and statement_timeout leave the connection open.
    void note_error(const std::string& state) {
        if (state == "55P03" || state == "57014") was_blocked_ = true;
    }

    /// From now on the server notifies of this channel alone. Precondition: it needs no quotes.
    void listen(const std::string& channel, clock::time_point end) {
        if (!connect(end) || channel_ == channel) return;
        channel_ = channel;
        exchange("UNLISTEN *", {}, end);
        exchange("LISTEN " + channel, {}, end);
    }
    void await_notification(clock::time_point end) {
        while (connection_) {
            const std::unique_ptr<PGnotify, void (*)(void*)> got(PQnotifies(get()), PQfreemem);
            if (got || !await(connection_, POLLIN, end)) return;
            if (PQconsumeInput(get()) == 0) drop(PQerrorMessage(get()));
        }
    }

    // For a user that sends commands itself, as postgres_pipeline does.

    std::size_t hosts() const { return hosts_.size(); }
    /// Changes count from the next attempt to connect.
    postgres_hosts& settings() { return hosts_; }
    /// How many there have been.
    std::uint64_t connections() const { return connections_; }
    /// False behind a pooler.
    bool may_prepare() const { return may_prepare_; }
    /// Marks this object's commands in pg_stat_activity.
    std::string tag() const { return "/* joinery " + std::to_string(id_) + " */ "; }
    bool await_result(const transfer_deadline& end) const {
        return detail::await_result(connection_, end);
    }
    void succeeded() {
        has_failed_ = false;
        delays_.reset();
    }
    /// Closes the connection, and tries its host last from now on.
    void leave(const std::string& why) {
        hosts_.demote(get());
        drop(why);
    }
    /// Closes the connection. From the second failure in a row on, the next attempt waits: twice as
    /// long each time, up to between a half and a whole second, which differs among objects.
    bool drop(std::string why) {
        why.erase(why.find_last_not_of('\n') + 1);
        reason_ = std::move(why);
        connection_.reset();
        attempt_.reset();
        channel_.clear();
        retry_ = clock::now();
        if (std::exchange(has_failed_, true)) retry_ += delays_.next();
        return false;
    }
    /// The same after a timeout: a late answer would be taken for that to the next command.
    postgres_result give_up() {
        has_orphan_ = was_blocked_ = true;
        drop(PQstatus(get()) == CONNECTION_OK ? "timeout: no answer from the server"
                                              : PQerrorMessage(get()));
        return nullptr;
    }

private:
    struct notices {
        std::uint64_t canceled_waits = 0;
        PQnoticeReceiver others = nullptr; ///< libpq's own, which calls the notice processor

        static void ignore(void*, const char*) {} // libpq's processor would write to stderr
        static void receive(void* self, const PGresult* said) {
            const char* const from = PQresultErrorField(said, PG_DIAG_SOURCE_FUNCTION);
            if (from != nullptr && std::string_view(from) == "SyncRepWaitForLSN")
                ++static_cast<notices*>(self)->canceled_waits;
            else
                static_cast<notices*>(self)->others(nullptr, said);
        }
    };

    postgres_result judge(postgres_result made) {
        if (made) succeeded();
        if (made || !connection_) return made;
        // Classes of SQLSTATE: unsupported, bad data, login, database, schema, rights or names,
        // limits.
        for (const char* lasting : {"0A", "22", "28", "3D", "3F", "42", "54"})
            if (state_.starts_with(lasting)) fail("use PostgreSQL");
        if ((state_ == "55000" || state_ == "25006") && !is_pinned_) leave(reason_); // a standby
        return nullptr;
    }

    bool reconnect(clock::time_point end) {
        if (!attempt_) {
            if (retry_ >= end) return false;
            std::this_thread::sleep_until(retry_);
            silent_hosts_ = 0;
            start();
        }
        while (step_ != PGRES_POLLING_OK) {
            if (step_ == PGRES_POLLING_FAILED) return refused();
            // An answer may have come between two calls, so the socket is looked at in any case.
            const auto until = (std::max)((std::min)(end, silent_at_),
                                          clock::now() + std::chrono::milliseconds(1));
            if (await(attempt_, step_ == PGRES_POLLING_READING ? POLLIN : POLLOUT, until)) {
                step_ = PQconnectPoll(attempt_.get());
                silent_at_ = clock::now() + hosts_.timeout();
                continue;
            }
            reason_ = "timeout while connecting";
            if (clock::now() < silent_at_) return false;
            hosts_.demote(attempt_.get());
            if (++silent_hosts_ >= hosts_.size()) return drop(reason_);
            start();
        }
        connection_ = std::move(attempt_);
        ++connections_;
        PQsetErrorVerbosity(get(), PQERRORS_DEFAULT);
        notices_->others = PQsetNoticeReceiver(get(), notices::receive, notices_.get());
        PQsetNoticeProcessor(get(), notices::ignore, nullptr);
        // The setting is for the caller's own commands. A pooler gives its clients other process
        // ids.
        const auto own =
            exchange("SELECT pg_backend_pid()::text, CASE current_setting('synchronous_commit') "
                     "WHEN 'off' THEN set_config('synchronous_commit', 'on', false) END",
                     {}, end);
        may_prepare_ = own && text_at(own, 0, 0) == std::to_string(PQbackendPID(get()));
        is_prepared_ = false;
        evict_stalled({}, end);
        return connection_ != nullptr;
    }
    void start() {
        attempt_ = hosts_.start();
        step_ = PQstatus(attempt_.get()) == CONNECTION_BAD ? PGRES_POLLING_FAILED
                                                           : PGRES_POLLING_WRITING;
        silent_at_ = clock::now() + hosts_.timeout();
    }
    bool refused() {
        const std::string said = PQerrorMessage(attempt_.get());
        bool is_lasting = PQconnectionNeedsPassword(attempt_.get()) == 1;
        // PgBouncer has one SQLSTATE for all its errors.
        for (const char* sign :
             {" 28P01: ", " 28000: ", " 3D000: ", " 42501: ", "authentication failed"})
            is_lasting = is_lasting || said.find(sign) != std::string::npos;
        drop(hosts_.may_quote_password() ? "the reason is withheld, as it may quote the password: "
                                           "percent-encode / and @ in the URI"
                                         : said);
        if (is_lasting) fail("connect");
        return false;
    }

    // Queues a command without blocking. No text: the prepared one.
    bool send(const std::string& text, values with) {
        std::vector<const char*> bytes;
        std::vector<int> sizes;
        for (const std::string_view each : with) {
            if (each.size() > largest_value)
                throw std::length_error("a value for PostgreSQL has at most 1,000,000,000 bytes");
            bytes.push_back(each.empty() ? "" : each.data());
            sizes.push_back(static_cast<int>(each.size()));
        }
        const std::vector<int> binary(with.size(), 1);
        PQsetnonblocking(get(), 1);
        const auto count = static_cast<int>(with.size());
        const int sent = text.empty()
                             ? PQsendQueryPrepared(get(), "joinery", count, bytes.data(),
                                                   sizes.data(), binary.data(), 1)
                             : PQsendQueryParams(get(), (tag() + text).c_str(), count, nullptr,
                                                 bytes.data(), sizes.data(), binary.data(), 1);
        return sent == 1;
    }

    // A backend that waits does not notice that its client is gone. One that waits for a lock is
    // cancelled; by a command, since PQcancel has no deadline. One that waits for a standby is not:
    // its write would become visible, and so be acknowledged, without having been replicated.
    void cancel_orphan(clock::time_point end) {
        const auto left = exchange(
            "SELECT wait_event, CASE wait_event_type WHEN 'Lock' THEN pg_cancel_backend(pid) END "
            "FROM pg_stat_activity WHERE state = 'active' AND pid <> pg_backend_pid() "
            "AND starts_with(query, $1::text)",
            {tag()}, end);
        if (!left) return;
        has_orphan_ = PQntuples(left.get()) != 0;
        is_commit_waiting_ = false;
        for (int row = 0; row < PQntuples(left.get()); ++row)
            if (text_at(left, row, 0) == "SyncRep") is_commit_waiting_ = true;
    }

    static constexpr std::size_t largest_value = 1'000'000'000;

    postgres_hosts hosts_;
    std::uint64_t id_ = wire::random_seed();
    std::uint64_t connections_ = 0;
    std::unique_ptr<notices> notices_ = std::make_unique<notices>(); ///< libpq has its address
    postgres_connection connection_, attempt_;
    PostgresPollingStatusType step_ = PGRES_POLLING_FAILED; ///< of the attempt
    clock::time_point silent_at_, retry_, evicted_;
    std::size_t silent_hosts_ = 0;
    containers::backoff<std::chrono::microseconds> delays_{{}, {}};
    bool has_failed_ = false;
    bool is_pinned_ = false, has_orphan_ = false, is_commit_waiting_ = false;
    bool was_blocked_ = false; ///< a command has timed out since evict_stalled()
    bool may_prepare_ = false, is_prepared_ = false;
    std::string channel_, state_, reason_;
};

} // namespace joinery::extras::detail
