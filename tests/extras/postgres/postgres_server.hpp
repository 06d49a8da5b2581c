// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include "../../skip.hpp"
#include "../support/own_address.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"

#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <grp.h>
#include <pwd.h>
#include <string>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include <vector>

namespace extras_test {

/// A PostgreSQL of our own, with its files in a folder. It ends with this object.
class postgres_server {
public:
    /// The folder of initdb and postgres: that in JOINERY_POSTGRES, or the newest of the system;
    /// empty if there is none.
    static std::string programs() {
        if (const char* given = std::getenv("JOINERY_POSTGRES"); given != nullptr) return given;
        for (int version = 25; version >= 12; --version) {
            auto folder = "/usr/lib/postgresql/" + std::to_string(version) + "/bin";
            if (::access((folder + "/initdb").c_str(), X_OK) == 0) return folder;
        }
        for (const char* folder : {"/usr/bin", "/usr/local/bin"})
            if (::access((std::string(folder) + "/initdb").c_str(), X_OK) == 0) return folder;
        return {};
    }

    /// Tests need no syncs.
    explicit postgres_server(bool syncs = false) : postgres_server(nullptr, syncs) {}
    /// A standby that follows `primary`; null: no standby.
    explicit postgres_server(const postgres_server* primary, bool syncs = false) : syncs_(syncs) {
        // It refuses to run as root.
        if (::getuid() == 0) {
            user_ = ::getpwnam("postgres");
            if (user_ == nullptr) user_ = ::getpwnam("nobody");
            REQUIRE(user_ != nullptr);
            REQUIRE(::chown(folder_.path().c_str(), user_->pw_uid, user_->pw_gid) == 0);
        }
        finish(primary == nullptr ? initdb()
                                  : run({programs() + "/pg_basebackup", "--no-sync", "-R", "-c",
                                         "fast", "-h", primary->address_, "-p", primary->port(),
                                         "-U", "joinery", "-D", data()}));
        start();
    }
    postgres_server(const postgres_server&) = delete;
    postgres_server& operator=(const postgres_server&) = delete;
    ~postgres_server() {
        kill();
        if (pooler_ <= 0) return;
        ::kill(pooler_, SIGKILL);
        ::waitpid(pooler_, nullptr, 0);
    }

    /// Moves the data into a new cluster by pg_upgrade, and starts that.
    void upgrade() {
        kill(SIGINT);
        const auto data = folder_.path() / "data", old = folder_.path() / "old";
        std::filesystem::rename(data, old);
        finish(initdb());
        finish(run({programs() + "/pg_upgrade", "-b", programs(), "-B", programs(), "-d", old, "-D",
                    data, "-U", "joinery", "--link", "-o", "-c fsync=off", "-O", "-c fsync=off"}));
        start();
    }
    /// Empty if there is no PgBouncer.
    static std::string pooler_program() {
        for (const char* each : {"/usr/sbin/pgbouncer", "/usr/bin/pgbouncer"})
            if (::access(each, X_OK) == 0) return each;
        return {};
    }
    /// Starts a PgBouncer in transaction mode that resets the session after each transaction, as if
    /// each got another one. Returns the connection string.
    std::string start_pooler() {
        const auto its = std::to_string(port_ + 1000);
        std::ofstream(folder_.path() / "users") << "\"joinery\" \"\"\n";
        std::ofstream(folder_.path() / "pool.ini")
            << "[databases]\npostgres = host=" << address_ << " port=" << port_
            << "\n[pgbouncer]\nlisten_addr=" << address_ << "\nlisten_port=" << its
            << "\nunix_socket_dir=\nauth_type=trust\nauth_file=users\npool_mode=transaction\n"
               "server_reset_query_always=1\nserver_login_retry=0\n";
        pooler_ = run({pooler_program(), "pool.ini"});
        return where() + " port=" + its;
    }
    std::filesystem::path data() const { return folder_.path() / "data"; }

    void start() {
        const auto folder = folder_.path().string();
        process_ = run({programs() + "/postgres", "-D", folder + "/data", "-k", folder, "-h",
                        address_, "-p", port(), "-c", syncs_ ? "fsync=on" : "fsync=off", "-c",
                        "max_connections=200"});
    }
    /// SIGQUIT is a crash, SIGINT a clean shutdown.
    void kill(int signal = SIGQUIT) {
        if (process_ <= 0) return;
        ::kill(process_, signal);
        ::waitpid(process_, nullptr, 0);
        process_ = -1;
    }
    /// Makes a standby a primary, and waits for that.
    void promote() { finish(run({programs() + "/pg_ctl", "promote", "-D", data()})); }
    ::pid_t process() const { return process_; }
    std::string where() const {
        return "host=" + address_ + " port=" + port() + " user=joinery dbname=postgres";
    }
    std::string port() const { return std::to_string(port_); }
    std::string log() const { return read_file(folder_.path() / "log"); }

private:
    ::pid_t initdb() const {
        return run({programs() + "/initdb", "--no-sync", "-A", "trust", "-U", "joinery", "-E",
                    "UTF8", "--locale=C", "-D", data()});
    }
    void finish(::pid_t started) const {
        int status = 0;
        ::waitpid(started, &status, 0);
        REQUIRE_MESSAGE(status == 0, log());
    }
    ::pid_t run(std::vector<std::string> words) const {
        std::vector<char*> command;
        for (std::string& each : words) command.push_back(each.data());
        command.push_back(nullptr);
        const auto log = (folder_.path() / "log").string();
        const ::pid_t made = ::fork();
        REQUIRE(made >= 0);
        if (made != 0) return made;
        if (user_ != nullptr && (::setgroups(0, nullptr) != 0 || ::setgid(user_->pw_gid) != 0 ||
                                 ::setuid(user_->pw_uid) != 0))
            ::_exit(126);
        ::prctl(PR_SET_PDEATHSIG, SIGQUIT);
        const int to = ::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
        ::dup2(to, STDOUT_FILENO);
        ::dup2(to, STDERR_FILENO);
        if (::chdir(folder_.path().c_str()) == 0) ::execv(command[0], command.data());
        ::_exit(127);
    }

    scratch folder_;
    std::string address_ = own_address();
    inline static int made_ = 0;
    int port_ = 5432 + made_++;
    const ::passwd* user_ = nullptr;
    ::pid_t process_ = -1, pooler_ = -1;
    bool syncs_;
};

inline bool has_postgres() {
    return joinery_test::has(!postgres_server::programs().empty(), "PostgreSQL");
}
inline bool has_pooler() {
    return joinery_test::has(!postgres_server::pooler_program().empty(), "PgBouncer");
}

} // namespace extras_test
