// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include "own_address.hpp"
#include "scratch.hpp"
#include "text_files.hpp"

#include <csignal>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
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
        const auto data = (folder_.path() / "data").string();
        const ::pid_t made =
            primary == nullptr
                ? run({programs() + "/initdb", "--no-sync", "-A", "trust", "-U", "joinery", "-E",
                       "UTF8", "--locale=C", "-D", data})
                : run({programs() + "/pg_basebackup", "--no-sync", "-R", "-c", "fast", "-h",
                       primary->address_, "-p", primary->port(), "-U", "joinery", "-D", data});
        int status = 0;
        ::waitpid(made, &status, 0);
        REQUIRE_MESSAGE(status == 0, read_file(folder_.path() / "log"));
        start();
    }
    postgres_server(const postgres_server&) = delete;
    postgres_server& operator=(const postgres_server&) = delete;
    ~postgres_server() { kill(); }

    void start() {
        const auto folder = folder_.path().string();
        process_ = run({programs() + "/postgres", "-D", folder + "/data", "-k", folder, "-h",
                        address_, "-p", port(), "-c", syncs_ ? "fsync=on" : "fsync=off", "-c",
                        "max_connections=200"});
    }
    void kill() {
        if (process_ <= 0) return;
        ::kill(process_, SIGQUIT);
        ::waitpid(process_, nullptr, 0);
        process_ = -1;
    }
    std::string where() const {
        return "host=" + address_ + " port=" + port() + " user=joinery dbname=postgres";
    }
    std::string port() const { return std::to_string(port_); }
    std::string log() const { return read_file(folder_.path() / "log"); }

private:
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
        if (::chdir("/") == 0) ::execv(command[0], command.data());
        ::_exit(127);
    }

    scratch folder_;
    std::string address_ = own_address();
    inline static int made_ = 0;
    int port_ = 5432 + made_++;
    const ::passwd* user_ = nullptr;
    ::pid_t process_ = -1;
    bool syncs_;
};

} // namespace extras_test
