// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <doctest/doctest.h>

#include <csignal>
#include <fcntl.h>
#include <filesystem>
#include <string>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>
#include <vector>

namespace extras_test {

// A program that runs in the folder of its log, until this object or this process ends.
class child_process {
public:
    child_process(std::vector<std::string> words, const std::filesystem::path& log) {
        std::vector<char*> command;
        command.reserve(words.size() + 1);
        for (std::string& each : words) command.push_back(each.data());
        command.push_back(nullptr);
        const std::filesystem::path folder = log.parent_path();
        id_ = ::fork();
        if (id_ == 0) {
            ::prctl(PR_SET_PDEATHSIG, SIGKILL);
            const int out = ::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
            ::dup2(out, STDOUT_FILENO);
            ::dup2(out, STDERR_FILENO);
            if (::chdir(folder.c_str()) == 0) ::execv(command[0], command.data());
            ::_exit(127);
        }
        REQUIRE(id_ > 0);
    }
    child_process(const child_process&) = delete;
    child_process& operator=(const child_process&) = delete;
    ~child_process() {
        signal(SIGKILL);
        wait();
    }

    void signal(int number) const {
        if (id_ > 0) ::kill(id_, number);
    }
    // Until it ends or is stopped. Returns the status of waitpid.
    int wait() {
        int status = -1;
        if (id_ > 0) ::waitpid(id_, &status, WUNTRACED);
        if (!WIFSTOPPED(status)) id_ = -1;
        return status;
    }

private:
    ::pid_t id_ = -1;
};

} // namespace extras_test
