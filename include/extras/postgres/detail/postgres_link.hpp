// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../storage/key_value_types.hpp"
#include "../../detail/system/descriptors.hpp"
#include "postgres_pipeline.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Of a binary int8.
inline std::uint64_t number_at(const postgres_result& of, int row, int column) {
    std::uint64_t made = 0;
    for (const char each : text_at(of, row, column))
        made = made << 8U | static_cast<unsigned char>(each);
    return made;
}

/// What became of the statements up to a sync, which are one transaction unless they begin one.
struct postgres_answer : storage::status {
    std::vector<postgres_result> results = {};
    std::string state = {}; ///< SQLSTATE of the error

    /// Throws store_error if no retry can fix the error.
    void check() const {
        using enum storage::store_error::cause;
        static constexpr std::pair<const char*, storage::store_error::cause> lasting[] = {
            {"42501", denied},   {"54", too_large},   {"XX001", corrupt},
            {"XX002", corrupt},  {"0A", unsupported}, {"22", unsupported},
            {"23", unsupported}, {"3F", unsupported}, {"42", unsupported}};
        if (state.empty()) return;
        for (const auto& [start, why] : lasting)
            if (state.starts_with(start)) throw storage::store_error(why, "postgres: " + reason);
    }
};

/// A pipeline of transactions to one host, each with an outcome of its own.
///
/// Invariant  only connect() makes a connection, so nothing goes to a server that was not checked.
///            Between calls of the user each sync() has had its receive().
class postgres_link : public postgres_pipeline {
public:
    /// NULL as a value of send(), which knows it by its address.
    static constexpr char null_text[] = "NULL";
    static constexpr std::string_view null = null_text;

    postgres_link(postgres_hosts host, std::string password_file)
        : postgres_pipeline(std::move(host)), password_file_(std::move(password_file)) {}

    /// Throws store_error if a setting, the login or the server's certificate is refused.
    bool connect(clock::time_point end) {
        if (is_open()) return true;
        try {
            if (!password_file_.empty()) session.settings().set("password", password());
            session.succeeded(); // the back-off is the caller's
            prepared_.clear();
            if (session.connect(end)) return true;
            session.check_settings();
            return false;
        } catch (const std::runtime_error& refused) {
            throw storage::store_error(storage::store_error::cause::denied,
                                       std::string("postgres: ") + refused.what());
        }
    }
    bool seems_open() const {
        return session.get() != nullptr && PQpipelineStatus(session.get()) == PQ_PIPELINE_OFF;
    }
    /// An idle server speaks only to say goodbye. To see that first saves a write from `unknown`.
    bool is_open() {
        if (session.get() == nullptr) return false;
        if (seems_open() && !is_readable(PQsocket(session.get()))) return true;
        return session.drop("the server has closed the connection");
    }

    /// Once for a connection, and not behind a pooler. Precondition: a family never changes.
    postgres_answer prepare(std::span<const std::string> all, clock::time_point end,
                            char family = 'j') {
        if (is_prepared(family) || !session.may_prepare()) return {{storage::outcome::ok}};
        for (std::size_t at = 0; at < all.size(); ++at)
            send_prepare(name(family, at).data(), all[at], {});
        auto made = finish(end);
        if (made.ok()) prepared_ += family;
        if (!made.ok()) session.drop(made.reason);
        return made;
    }
    /// Queues one of the statements of prepare(), with at most 8 values. All is binary.
    void send(std::span<const std::string> all, std::size_t which, postgres_session::values with,
              char family = 'j') {
        static constexpr std::array binary{1, 1, 1, 1, 1, 1, 1, 1};
        std::array<const char*, binary.size()> bytes{};
        std::array<int, binary.size()> sizes{};
        std::size_t at = 0;
        for (const std::string_view each : with) {
            bytes.at(at) = each.data() == null_text ? nullptr : each.empty() ? "" : each.data();
            sizes.at(at++) = static_cast<int>(each.size());
        }
        send_query(is_prepared(family) ? name(family, which).data() : nullptr, all[which],
                   {static_cast<int>(at), bytes.data(), sizes.data(), binary.data()});
    }
    /// Queues any statement. Its values are text or null.
    void send(const std::string& sql, std::span<const char* const> with = {}, bool binary = true) {
        send_query(nullptr, sql, {static_cast<int>(with.size()), with.data()}, binary);
    }
    /// The answer to the oldest sync(). A commit comes after its statements' results, so only the
    /// sync's own result proves it.
    postgres_answer receive(const transfer_deadline& end) {
        postgres_answer made;
        while (postgres_result next = next_result(end)) {
            const auto status = PQresultStatus(next.get());
            if (status == PGRES_PIPELINE_SYNC) return concluded(std::move(made));
            if (is_success(next)) {
                made.results.push_back(std::move(next));
            } else if (status != PGRES_PIPELINE_ABORTED) {
                made.state = error_field(next.get(), PG_DIAG_SQLSTATE);
                if (made.state.empty()) break;
                session.note_error(made.state);
                // The details of an error may quote a row.
                made.reason = made.state + ": " + error_field(next.get(), PG_DIAG_MESSAGE_PRIMARY);
            }
        }
        if (session.get() != nullptr) session.give_up();
        return {{storage::outcome::unknown, made.reason.empty() ? session.reason() : made.reason}};
    }
    postgres_answer finish(const transfer_deadline& end) {
        sync();
        return receive(end);
    }
    postgres_answer ask(const std::string& sql, clock::time_point end) {
        send(sql);
        return finish(end);
    }

private:
    static std::array<char, 3> name(char family, std::size_t at) {
        return {family, static_cast<char>('a' + at)};
    }
    bool is_prepared(char family) const { return prepared_.find(family) != std::string::npos; }
    std::string password() const {
        const auto line = first_line_of(password_file_);
        if (line) return *line;
        throw std::runtime_error("cannot read the password file " + password_file_ + ": " +
                                 std::string(line.error()));
    }
    postgres_answer concluded(postgres_answer made) const {
        if (was_wait_canceled())
            return {{storage::outcome::unknown, postgres_session::wait_canceled}};
        if (made.state.empty()) made.outcome = storage::outcome::ok;
        return made;
    }

    std::string password_file_;
    std::string prepared_; ///< the families that this connection has
};

} // namespace joinery::extras::detail
