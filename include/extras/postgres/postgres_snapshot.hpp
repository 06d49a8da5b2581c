// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../detail/connectors/sink/sql_transaction.hpp"
#include "../sink_snapshot.hpp"
#include "detail/postgres_session.hpp"

#include <cerrno>
#include <chrono>
#include <filesystem>
#include <iomanip>
#include <memory>
#include <optional>
#include <span>
#include <spawn.h>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <sys/wait.h>
#include <system_error>
#include <utility>
#include <vector>

extern "C" char** environ;

namespace joinery::extras {

/// The database of a postgres_sink with this name, for job_tool. Its backup is a file for
/// pg_restore. `dump` is the program that writes it, with further arguments.
class postgres_snapshot final : public sink_snapshot {
public:
    explicit postgres_snapshot(std::string where, const std::string& name = {},
                               std::vector<std::string> dump = {"pg_dump"})
        : where_(std::move(where)), tables_(name), dump_(std::move(dump)) {}

    keys take() override {
        session_.emplace(where_);
        ask("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY");
        ask("SET LOCAL idle_in_transaction_session_timeout = 0");
        const auto rows = ask("SELECT partition::text, last_key FROM " + tables_.steps);
        keys all;
        for (int row = 0; row < PQntuples(rows.get()); ++row) {
            const std::string text = detail::text_at(rows, row, 1);
            const auto key = std::as_bytes(std::span(text));
            all[{std::stoll(detail::text_at(rows, row, 0))}].assign(key.begin(), key.end());
        }
        return all;
    }
    void save(const std::filesystem::path& to) override {
        const std::string id = detail::text_at(ask("SELECT pg_export_snapshot()"), 0, 0);
        std::vector<std::string> command = dump_;
        command.insert(command.end(), {"--format=custom", "--no-password", "--snapshot=" + id,
                                       "--file=" + to.string(), "--dbname=" + server()});
        run(std::move(command), std::string("PGPASSWORD=") + PQpass(session_->get()));
        session_.reset();
    }

private:
    detail::postgres_result ask(const std::string& text) {
        const auto end = std::chrono::steady_clock::now() + std::chrono::minutes(1);
        auto result = session_->exchange(text, {}, end);
        if (!result) session_->fail("take a snapshot of the sink");
        return result;
    }
    // The connection string without secrets: every user can read a command line.
    std::string server() const {
        const detail::postgres_hosts given(where_);
        const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> all(
            PQconninfo(session_->get()), PQconninfoFree);
        std::ostringstream text;
        for (const auto* each = all.get(); each != nullptr && each->keyword != nullptr; ++each)
            if (given.has(each->keyword) && each->val != nullptr && *each->dispchar != '*')
                text << each->keyword << '=' << std::quoted(each->val, '\'') << ' ';
        return text.str();
    }
    static void run(std::vector<std::string> command, std::string password) {
        std::vector<char*> words, variables{password.data()};
        for (std::string& each : command) words.push_back(each.data());
        for (char** each = environ; *each != nullptr; ++each)
            if (!std::string_view(*each).starts_with("PGPASSWORD=")) variables.push_back(*each);
        words.push_back(nullptr);
        variables.push_back(nullptr);
        pid_t child = 0;
        if (const int why =
                ::posix_spawnp(&child, words[0], nullptr, nullptr, words.data(), variables.data()))
            throw std::system_error(why, std::generic_category(), "cannot run " + command[0]);
        int status = -1;
        while (::waitpid(child, &status, 0) < 0 && errno == EINTR) {}
        if (status != 0) throw std::runtime_error(command[0] + " has failed");
    }

    std::string where_;
    detail::sink_tables tables_;
    std::vector<std::string> dump_;
    std::optional<detail::postgres_session> session_;
};

} // namespace joinery::extras
