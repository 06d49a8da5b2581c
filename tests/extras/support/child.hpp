// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <exception>
#include <fcntl.h>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <string>
#include <string_view>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

namespace extras_test {

/// A process that runs f() and ends with what it returns; its output goes to a file. Precondition:
/// this process has no other threads.
class child {
public:
    template <class F>
    child(std::filesystem::path output, F f) : output_(std::move(output)) {
        std::cout.flush();
        std::fflush(nullptr);
        process_ = ::fork();
        REQUIRE(process_ >= 0);
        if (process_ == 0) ::_exit(inside(f));
    }
    child(const child&) = delete;
    child& operator=(const child&) = delete;
    ~child() {
        signal(SIGKILL);
        wait();
    }

    void signal(int number) {
        if (process_ > 0) ::kill(process_, number);
    }
    /// Its exit code, or minus the signal that ended it.
    int wait() {
        if (process_ > 0) {
            int status = 0;
            ::waitpid(process_, &status, 0);
            process_ = 0;
            code_ = WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
        }
        return code_;
    }
    std::string output() const {
        std::ifstream in(output_);
        return {std::istreambuf_iterator<char>(in), {}};
    }
    /// What it printed behind `mark` up to the end of that line, as soon as it is there.
    std::string line_behind(std::string_view mark) const {
        for (int tries = 0; tries < 2000; ++tries) {
            const std::string all = output();
            const auto at = all.find(mark);
            const auto end = all.find('\n', at == std::string::npos ? 0 : at);
            if (at != std::string::npos && end != std::string::npos)
                return all.substr(at + mark.size(), end - at - mark.size());
            std::this_thread::sleep_for(std::chrono::milliseconds(10));
        }
        FAIL("never said: " << mark << "\n" << output());
        return {};
    }

private:
    template <class F>
    int inside(F f) {
        ::alarm(60);
        const int to = ::open(output_.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
        ::dup2(to, STDOUT_FILENO);
        ::dup2(to, STDERR_FILENO);
        int code = 99;
        try {
            code = f();
        } catch (const std::exception& failed) {
            std::cout << "thrown: " << failed.what() << '\n';
        }
        std::cout.flush();
        return code;
    }

    std::filesystem::path output_;
    ::pid_t process_ = 0;
    int code_ = 0;
};

} // namespace extras_test
