// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <extras/postgres/detail/postgres_handles.hpp>

#include <atomic>
#include <chrono>
#include <string>
#include <thread>

namespace extras_test {

/// While it exists, PostgreSQL lacks its synchronous standby, and each wait for it is canceled.
class canceled_commits {
public:
    explicit canceled_commits(const std::string& where)
        : where_(where), link_(PQconnectdb(where.c_str())) {
        name_standby("away");
        thread_ = std::thread([this] {
            for (; !is_over_; std::this_thread::sleep_for(std::chrono::milliseconds(20)))
                ask("SELECT pg_cancel_backend(pid) FROM pg_stat_activity "
                    "WHERE wait_event = 'SyncRep'");
        });
    }
    canceled_commits(const canceled_commits&) = delete;
    canceled_commits& operator=(const canceled_commits&) = delete;
    ~canceled_commits() {
        is_over_ = true;
        thread_.join();
        name_standby("");
    }

private:
    /// The number of rows.
    int ask(const std::string& sql) const {
        const joinery::extras::detail::postgres_result made(PQexec(link_.get(), sql.c_str()));
        return PQntuples(made.get());
    }
    void name_standby(const std::string& name) const {
        ask("ALTER SYSTEM SET synchronous_standby_names = '" + name + "'");
        ask("SELECT pg_reload_conf()");
        while (ask("SELECT WHERE current_setting('synchronous_standby_names') <> '" + name + "'") >
               0)
            std::this_thread::sleep_for(std::chrono::milliseconds(1));
        // The postmaster signals the checkpointer after the backends, and only then answers again.
        PQping(where_.c_str());
        // The checkpointer makes the setting count. The first checkpoint may overtake its signal.
        ask("CHECKPOINT; CHECKPOINT");
    }

    std::string where_;
    joinery::extras::detail::postgres_connection link_;
    std::atomic<bool> is_over_ = false;
    std::thread thread_;
};

} // namespace extras_test
