// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "eventually.hpp"
#include "whole_files.hpp"

#include <concepts>
#include <csignal>
#include <cstdio>
#include <fcntl.h>
#include <filesystem>
#include <grp.h>
#include <iostream>
#include <optional>
#include <stdexcept>
#include <string>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <type_traits>
#include <unistd.h>
#include <utility>
#include <vector>

namespace extras_test {

struct child_options {
    int kill_signal = SIGKILL;
    std::optional<std::pair<::uid_t, ::gid_t>> user = {};
};

/// A child process. It is killed when this object, or the thread that started it, ends.
class child {
public:
    child() = default;

    /// Runs f() for at most two minutes, unless f calls alarm(). The exit code is f's result, if it
    /// has one, or 99 if it throws. Precondition: this process has no other threads.
    template <std::invocable F>
    explicit child(F f) : child(std::filesystem::path(), std::move(f)) {}
    /// The same, with its output appended to a file.
    template <std::invocable F>
    child(std::filesystem::path log, F f) : log_(std::move(log)) {
        if (fork() == 0) ::_exit(exit_code_of(f));
    }
    /// Runs a program in the folder of its log.
    child(std::vector<std::string> command, std::filesystem::path log,
          const child_options& options = {})
        : log_(std::move(log)), options_(options) {
        std::vector<char*> argv;
        for (std::string& each : command) argv.push_back(each.data());
        argv.push_back(nullptr);
        const std::filesystem::path folder = log_.parent_path();
        if (fork() != 0) return;
        if (::chdir(folder.c_str()) == 0) ::execv(argv[0], argv.data());
        ::_exit(127);
    }

    child(child&& other) noexcept { *this = std::move(other); }
    child& operator=(child&& other) noexcept {
        std::swap(log_, other.log_);
        std::swap(options_, other.options_);
        std::swap(pid_, other.pid_);
        std::swap(code_, other.code_);
        return *this;
    }
    ~child() { kill(); }

    /// -1 after wait() or kill().
    ::pid_t pid() const { return pid_; }
    /// With SIGSTOP, it returns once the process has stopped.
    void signal(int number) const {
        if (pid_ <= 0) return;
        // A stopped process gets SIGHUP if its group is orphaned, as when the test's shell exits.
        if (number == SIGSTOP) ::setpgid(pid_, pid_);
        ::kill(pid_, number);
        if (number == SIGSTOP) wait_until_stopped();
    }
    void kill(std::optional<int> number = {}) {
        signal(number.value_or(options_.kill_signal));
        wait();
    }
    /// Its exit code, or minus the signal that ended it.
    int wait() {
        int status = 0;
        if (pid_ > 0 && ::waitpid(std::exchange(pid_, -1), &status, 0) > 0)
            code_ = WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
        return code_;
    }
    /// False if it ends instead.
    bool wait_until_stopped() const {
        ::siginfo_t event{};
        ::waitid(P_PID, static_cast<::id_t>(pid_), &event, WSTOPPED | WEXITED | WNOWAIT);
        return event.si_code == CLD_STOPPED;
    }

    std::string output() const { return read_file(log_); }
    /// Waits for a line of output that contains `mark`, and returns the rest of that line.
    std::string line_behind(const std::string& mark) const {
        std::string all;
        const auto has_line = [&] {
            all = output();
            return all.find('\n', all.find(mark)) != std::string::npos;
        };
        if (!eventually(has_line)) throw std::runtime_error("never printed: " + mark + "\n" + all);
        all.erase(0, all.find(mark) + mark.size());
        return all.substr(0, all.find('\n'));
    }

private:
    ::pid_t fork() {
        std::cout.flush();
        std::fflush(nullptr);
        pid_ = ::fork();
        if (pid_ < 0) throw std::runtime_error("fork failed");
        if (pid_ > 0) return pid_;

        if (options_.user) {
            const auto [user, group] = *options_.user;
            if (::setgroups(0, nullptr) != 0 || ::setgid(group) != 0 || ::setuid(user) != 0)
                ::_exit(126);
        }
        ::prctl(PR_SET_PDEATHSIG, options_.kill_signal); // after setuid, which clears it
        if (!log_.empty()) {
            const int file = ::open(log_.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
            ::dup2(file, STDOUT_FILENO);
            ::dup2(file, STDERR_FILENO);
        }
        return 0;
    }
    // noexcept: a failed REQUIRE must not unwind into the child's copy of the test runner.
    template <class F>
    static int exit_code_of(F& f) noexcept {
        ::alarm(120);
        int code = 0;
        try {
            if constexpr (std::is_void_v<decltype(f())>)
                f();
            else
                code = f();
        } catch (const std::exception& error) {
            std::cout << "thrown: " << error.what() << '\n';
            code = 99;
        }
        std::cout.flush();
        return code;
    }

    std::filesystem::path log_;
    child_options options_;
    ::pid_t pid_ = -1;
    int code_ = -1;
};

} // namespace extras_test
