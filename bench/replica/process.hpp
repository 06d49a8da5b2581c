// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "client.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <netinet/in.h>
#include <stdexcept>
#include <string>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>
#include <utility>
#include <vector>

namespace joinery::bench::replicas {

inline void require(bool holds, const std::string& otherwise) {
    if (!holds) throw std::runtime_error(otherwise);
}

template <class Predicate>
void await(const std::string& what, Predicate holds) {
    const auto end = std::chrono::steady_clock::now() + std::chrono::minutes(2);
    while (!holds()) {
        require(std::chrono::steady_clock::now() < end, "timeout: " + what);
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
}

/// Seconds of the machine's monotonic clock.
inline double now() { return static_cast<double>(ns_of()) / 1e9; }

inline sockaddr_in loopback(std::uint16_t port) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    at.sin_port = htons(port);
    return at;
}

/// So many different ports of loopback that were free a moment ago.
inline std::vector<std::uint16_t> free_ports(int socket_type, std::size_t count) {
    std::vector<std::uint16_t> ports;
    std::vector<int> sockets;
    while (ports.size() < count) {
        sockaddr_in at = loopback(0);
        socklen_t size = sizeof at;
        sockets.push_back(::socket(AF_INET, socket_type | SOCK_CLOEXEC, 0));
        auto* plain = reinterpret_cast<sockaddr*>(&at);
        require(::bind(sockets.back(), plain, size) == 0, "no free port");
        ::getsockname(sockets.back(), plain, &size);
        ports.push_back(ntohs(at.sin_port));
    }
    for (const int each : sockets) ::close(each);
    return ports;
}

/// Lines over a stream socket, which it owns. A peer that is silent for two minutes has failed.
class line_socket {
public:
    explicit line_socket(int socket) : socket_(socket) {
        const timeval timeout{120, 0};
        ::setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    }
    line_socket(const line_socket&) = delete;
    line_socket& operator=(const line_socket&) = delete;
    ~line_socket() { ::close(socket_); }

    int handle() const { return socket_; }
    /// From now on, line() waits for as long as the other side lives.
    void remove_timeout() const {
        const timeval none{};
        ::setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &none, sizeof none);
    }
    void send(const std::string& text) const {
        const auto sent = ::send(socket_, text.data(), text.size(), MSG_NOSIGNAL);
        require(sent == std::ssize(text), "a process has ended");
    }
    /// The next line, without its end.
    std::string line() {
        while (unread_.find('\n', at_) == std::string::npos) {
            std::array<char, 16'384> more;
            const auto size = ::recv(socket_, more.data(), more.size(), 0);
            require(size > 0, "a process does not answer");
            unread_.erase(0, std::exchange(at_, 0));
            unread_.append(more.data(), static_cast<std::size_t>(size));
        }
        const std::size_t begin = std::exchange(at_, unread_.find('\n', at_) + 1);
        return unread_.substr(begin, unread_.find_first_of("\r\n", begin) - begin);
    }

private:
    int socket_;
    std::string unread_;
    std::size_t at_ = 0;
};

/// Child processes in a new temporary folder. They are killed, and it is removed, with this object.
class processes {
public:
    processes() {
        std::string name = std::filesystem::temp_directory_path() / "joinery_bench_XXXXXX";
        require(::mkdtemp(name.data()) != nullptr, "no temporary folder");
        folder_ = name;
    }
    processes(const processes&) = delete;
    processes& operator=(const processes&) = delete;
    ~processes() {
        for (const pid_t each : all_) ::kill(each, SIGKILL);
        for (const pid_t each : all_) ::waitpid(each, nullptr, 0);
        std::error_code ignored;
        std::filesystem::remove_all(folder_, ignored);
    }

    const std::filesystem::path& folder() const { return folder_; }
    std::size_t size() const { return all_.size(); }
    /// The standard input and output of one of them.
    line_socket& operator[](std::size_t index) { return lines_[index]; }

    /// Its standard error is appended to the file `log`, if that is given.
    void start(std::vector<std::string> words, const std::string& log = {}) {
        std::vector<char*> command;
        for (std::string& each : words) command.push_back(each.data());
        command.push_back(nullptr);
        std::array<int, 2> ends{};
        require(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) == 0,
                "no socket");
        const pid_t child = ::fork();
        require(child >= 0, "cannot fork");
        if (child == 0) {
            ::prctl(PR_SET_PDEATHSIG, SIGKILL);
            ::dup2(ends[1], STDIN_FILENO);
            ::dup2(ends[1], STDOUT_FILENO);
            if (!log.empty())
                ::dup2(::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600), STDERR_FILENO);
            ::execvp(command[0], command.data());
            ::_exit(127);
        }
        ::close(ends[1]);
        all_.push_back(child);
        lines_.emplace_back(ends[0]);
    }

    void kill(std::size_t index, int signal = SIGKILL) const { ::kill(all_[index], signal); }
    /// One that has ended keeps its id and its times until this object ends.
    bool has_ended(std::size_t index) const { return exit_of(index).si_pid != 0; }
    bool has_succeeded(std::size_t index) const {
        return has_ended(index) && exit_of(index).si_status == 0;
    }

    /// User and system time of all their threads, and of their children that have ended.
    double cpu_ns() const {
        double sum = 0;
        for (const pid_t each : all_) {
            clockid_t clock{};
            require(::clock_getcpuclockid(each, &clock) == 0, "a process has ended");
            const double ticks = field_of(each, "stat", 16) + field_of(each, "stat", 17);
            sum += static_cast<double>(ns_of(clock)) +
                   ticks * 1e9 / static_cast<double>(::sysconf(_SC_CLK_TCK));
        }
        return sum;
    }
    /// The resident bytes of all of them.
    double resident() const {
        double pages = 0;
        for (const pid_t each : all_) pages += field_of(each, "statm", 2);
        return pages * static_cast<double>(::sysconf(_SC_PAGESIZE));
    }
    /// The most resident bytes that any of those has had which still run.
    double peak_resident() const {
        double peak = 0;
        for (const pid_t each : all_) {
            std::ifstream file("/proc/" + std::to_string(each) + "/status");
            for (std::string word; file >> word && word != "VmHWM:";) {}
            double kibibytes = 0;
            file >> kibibytes;
            peak = (std::max)(peak, 1024 * kibibytes);
        }
        return peak;
    }

private:
    siginfo_t exit_of(std::size_t index) const {
        siginfo_t state{};
        ::waitid(P_PID, static_cast<id_t>(all_[index]), &state, WEXITED | WNOHANG | WNOWAIT);
        return state;
    }
    /// Fields count from 1, as in proc(5).
    static double field_of(pid_t process, const std::string& file, int field) {
        std::ifstream in("/proc/" + std::to_string(process) + '/' + file);
        std::string word;
        for (; field > 0; --field) in >> word;
        return std::stod(word);
    }

    std::filesystem::path folder_;
    std::vector<pid_t> all_;
    std::deque<line_socket> lines_;
};

} // namespace joinery::bench::replicas
