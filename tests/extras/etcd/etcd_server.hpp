// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include "../../skip.hpp"
#include "../support/own_address.hpp"
#include "../support/scratch.hpp"
#include "../support/whole_files.hpp"

#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <string>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include <utility>
#include <vector>

namespace extras_test {

/// An etcd of our own with one member or more, and its files in a folder. It ends with this object.
class etcd_server {
public:
    /// What JOINERY_ETCD names, or that of the system; empty if there is none.
    static std::string program() {
        if (const char* given = std::getenv("JOINERY_ETCD"); given != nullptr) return given;
        for (const char* path : {"/usr/bin/etcd", "/usr/local/bin/etcd"})
            if (::access(path, X_OK) == 0) return path;
        return {};
    }

    /// A later flag overrides an earlier one. With --cert-file clients need TLS.
    explicit etcd_server(std::size_t members = 1, std::vector<std::string> flags = {})
        : flags_(std::move(flags)), processes_(members, -1) {
        for (std::size_t i = 0; i < members; ++i) start(i);
    }
    etcd_server(const etcd_server&) = delete;
    etcd_server& operator=(const etcd_server&) = delete;
    ~etcd_server() {
        for (std::size_t i = 0; i < processes_.size(); ++i) kill(i);
    }

    /// The clients' addresses of all members.
    std::vector<std::string> where() const {
        std::vector<std::string> all;
        for (std::size_t i = 0; i < processes_.size(); ++i) all.push_back(at(i, 0));
        return all;
    }
    void start(std::size_t i) {
        const auto name = "m" + std::to_string(i);
        const auto folder = folder_.path().string() + "/" + name;
        std::string all, scheme = "http://";
        for (const std::string& each : flags_)
            if (each.starts_with("--cert-file")) scheme = "https://";
        for (std::size_t j = 0; j < processes_.size(); ++j)
            all += (j == 0 ? "m" : ",m") + std::to_string(j) + "=http://" + at(j, 1);
        std::vector<std::string> words{program(),
                                       "--name=" + name,
                                       "--data-dir=" + folder,
                                       "--listen-client-urls=" + scheme + at(i, 0),
                                       "--advertise-client-urls=" + scheme + at(i, 0),
                                       "--listen-peer-urls=http://" + at(i, 1),
                                       "--initial-advertise-peer-urls=http://" + at(i, 1),
                                       "--initial-cluster=" + all,
                                       "--heartbeat-interval=50",
                                       "--election-timeout=500",
                                       "--logger=zap",
                                       "--log-level=warn"};
        words.insert(words.end(), flags_.begin(), flags_.end());
        std::vector<char*> command;
        for (std::string& each : words) command.push_back(each.data());
        command.push_back(nullptr);
        processes_[i] = ::fork();
        REQUIRE(processes_[i] >= 0);
        if (processes_[i] != 0) return;
        ::prctl(PR_SET_PDEATHSIG, SIGKILL);
        const int to =
            ::open((folder_.path() / "log").c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
        ::dup2(to, STDOUT_FILENO);
        ::dup2(to, STDERR_FILENO);
        ::execv(command[0], command.data());
        ::_exit(127);
    }
    void signal(std::size_t i, int number) const { ::kill(processes_[i], number); }
    void kill(std::size_t i) {
        if (processes_[i] <= 0) return;
        signal(i, SIGKILL);
        ::waitpid(processes_[i], nullptr, 0);
        processes_[i] = -1;
    }
    /// The folder of a member's data, to copy while that is down.
    std::filesystem::path data(std::size_t i) const {
        return folder_.path() / ("m" + std::to_string(i));
    }
    std::string log() const { return read_file(folder_.path() / "log"); }

private:
    std::string at(std::size_t member, std::size_t port) const {
        return address_ + ":" + std::to_string(first_port_ + port + 10 * member);
    }

    std::vector<std::string> flags_;
    scratch folder_;
    // Several servers of one process have other ports.
    std::size_t first_port_ = 2379 + 100 * made_++;
    inline static std::size_t made_ = 0;
    std::string address_ = own_address();
    std::vector<::pid_t> processes_;
};

inline bool has_etcd() { return joinery_test::has(!etcd_server::program().empty(), "etcd"); }

} // namespace extras_test
