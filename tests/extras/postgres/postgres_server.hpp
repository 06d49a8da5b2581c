// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../skip.hpp"
#include "../support/server_process.hpp"

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <pwd.h>
#include <stdexcept>
#include <string>
#include <unistd.h>

namespace extras_test {

/// A PostgreSQL at own_address(). kill() is a crash, kill(SIGINT) a clean shutdown.
class postgres_server : public server_process {
public:
    /// The folder of initdb and postgres: that in JOINERY_POSTGRES, or the newest of the system;
    /// empty if there is none.
    static std::string programs() {
        if (const char* given = std::getenv("JOINERY_POSTGRES"); given != nullptr) return given;
        for (int version = 25; version >= 12; --version) {
            auto bin = "/usr/lib/postgresql/" + std::to_string(version) + "/bin";
            if (!find_program(bin + "/initdb").empty()) return bin;
        }
        return std::filesystem::path(find_program("initdb")).parent_path();
    }

    /// Tests need no syncs.
    explicit postgres_server(bool syncs = false) : postgres_server(nullptr, syncs) {}
    /// A standby that follows `primary`; null: no standby.
    explicit postgres_server(const postgres_server* primary, bool syncs = false)
        : server_process(unprivileged(SIGQUIT)) {
        if (primary == nullptr)
            initdb();
        else
            run({programs() + "/pg_basebackup", "--no-sync", "-R", "-c", "fast", "-h",
                 primary->address_, "-p", primary->port(), "-U", "joinery", "-D", data()});
        launch({programs() + "/postgres", "-D", data(), "-k", folder(), "-h", address_, "-p",
                port(), "-c", syncs ? "fsync=on" : "fsync=off", "-c", "max_connections=200"});
    }

    /// Moves the data into a new cluster by pg_upgrade, and starts that.
    void upgrade() {
        kill(SIGINT);
        const auto old = folder() / "old";
        std::filesystem::rename(data(), old);
        initdb();
        run({programs() + "/pg_upgrade", "-b", programs(), "-B", programs(), "-d", old, "-D",
             data(), "-U", "joinery", "--link", "-o", "-c fsync=off", "-O", "-c fsync=off"});
        start();
    }
    /// Empty if there is no PgBouncer.
    static std::string pooler_program() { return find_program("pgbouncer"); }
    /// Starts a PgBouncer in transaction mode that resets the session after each transaction, as if
    /// each got another one. Returns the connection string.
    std::string start_pooler() {
        const auto its = std::to_string(port_ + 1000);
        pooler_.emplace(unprivileged(SIGKILL));
        std::ofstream(pooler_->folder() / "users") << "\"joinery\" \"\"\n";
        std::ofstream(pooler_->folder() / "pool.ini")
            << "[databases]\npostgres = host=" << address_ << " port=" << port_
            << "\n[pgbouncer]\nlisten_addr=" << address_ << "\nlisten_port=" << its
            << "\nunix_socket_dir=\nauth_type=trust\nauth_file=users\npool_mode=transaction\n"
               "server_reset_query_always=1\nserver_login_retry=0\n";
        pooler_->launch({pooler_program(), "pool.ini"});
        return where() + " port=" + its;
    }
    /// Makes a standby a primary, and waits for that.
    void promote() { run({programs() + "/pg_ctl", "promote", "-D", data()}); }
    std::string where() const {
        return "host=" + address_ + " port=" + port() + " user=joinery dbname=postgres";
    }
    std::string port() const { return std::to_string(port_); }

private:
    void initdb() const {
        run({programs() + "/initdb", "--no-sync", "-A", "trust", "-U", "joinery", "-E", "UTF8",
             "--locale=C", "-D", data()});
    }
    // PostgreSQL and PgBouncer refuse to run as root.
    static child_options unprivileged(int kill_signal) {
        if (::getuid() != 0) return {kill_signal};
        for (const char* name : {"postgres", "nobody"})
            if (const ::passwd* user = ::getpwnam(name))
                return {kill_signal, std::pair(user->pw_uid, user->pw_gid)};
        throw std::runtime_error("there is no user to run PostgreSQL as");
    }

    std::string address_ = own_address();
    inline static int made_ = 0;
    int port_ = 5432 + made_++;
    std::optional<server_process> pooler_;
};

inline bool has_postgres() {
    return joinery_test::has(!postgres_server::programs().empty(), "PostgreSQL");
}
inline bool has_pooler() {
    return joinery_test::has(!postgres_server::pooler_program().empty(), "PgBouncer");
}

} // namespace extras_test
