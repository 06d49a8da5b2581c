// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <csignal>
#include <filesystem>
#include <stdexcept>

#include <sys/wait.h>
#include <unistd.h>

namespace compat {

/// Calls write(folder) in a child process, and throws unless that ends by SIGKILL.
/// Precondition: this process has one thread.
inline void run_until_killed(void (*write)(const std::filesystem::path&),
                             const std::filesystem::path& folder) {
    const pid_t child = ::fork();
    if (child == 0) {
        ::alarm(120);
        [&]() noexcept { write(folder); }(); // an exception must not reach the parent's handlers
        ::_exit(1);
    }
    int status = 0;
    if (child > 0) ::waitpid(child, &status, 0);
    if (!WIFSIGNALED(status) || WTERMSIG(status) != SIGKILL)
        throw std::runtime_error("cannot write " + folder.string());
}

} // namespace compat
