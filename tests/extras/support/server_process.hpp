// SPDX-License-Identifier: Apache-2.0
#pragma once

// The base of all server fixtures. It throws instead of using doctest, as benchmarks use it too.

#include "../../checkout.hpp"
#include "child.hpp"
#include "eventually.hpp"
#include "own_address.hpp"
#include "scratch.hpp"
#include "whole_files.hpp"

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <unistd.h>
#include <utility>
#include <vector>

namespace extras_test {

/// Where scripts/setup installs what the system's packages lack.
inline std::filesystem::path setup_folder() { return joinery_test::checkout() / "build"; }

/// The path in the environment variable, if that is set. Otherwise that of `name` in the system's
/// folders, or `name` itself if it is absolute. Empty if there is no such program.
inline std::string find_program(const std::filesystem::path& name, const char* variable = "") {
    if (const char* given = std::getenv(variable))
        return *given == '\0' ? "" : std::filesystem::absolute(given).string();
    for (const char* folder : {"/usr/sbin", "/usr/bin", "/usr/local/bin"})
        if (::access((folder / name).c_str(), X_OK) == 0) return folder / name;
    return {};
}

/// A server that runs in a folder of its own, with its log there. Both end with this object.
class server_process {
public:
    explicit server_process(const child_options& options = {}) : options_(options) {
        if (options.user &&
            ::chown(folder().c_str(), options.user->first, options.user->second) != 0)
            throw std::runtime_error("chown failed");
    }

    /// Runs a tool in the folder, and throws if it fails.
    void run(const std::vector<std::string>& command) const {
        if (child(command, folder() / "log", options_).wait() != 0)
            throw std::runtime_error(command.front() + " failed:\n" + log());
    }
    void launch(std::vector<std::string> command) {
        command_ = std::move(command);
        start();
    }
    /// Starts it again after kill(), with the same command and files. Does nothing before that.
    void start() {
        if (process() < 0) process_ = child(command_, folder() / "log", options_);
    }
    void wait_until_ready(const std::function<bool()>& is_ready) const {
        if (!eventually(is_ready, std::chrono::minutes(2), std::chrono::milliseconds(20)))
            throw std::runtime_error(command_.front() + " did not get ready:\n" + log());
    }
    void signal(int number) const { process_.signal(number); }
    void freeze(bool is_frozen = true) const { signal(is_frozen ? SIGSTOP : SIGCONT); }
    void kill(std::optional<int> number = {}) { process_.kill(number); }

    ::pid_t process() const { return process_.pid(); }
    const std::filesystem::path& folder() const { return folder_.path(); }
    std::filesystem::path data() const { return folder() / "data"; }
    std::string log() const { return read_file(folder() / "log"); }

private:
    scratch folder_;
    child_options options_;
    std::vector<std::string> command_;
    child process_;
};

} // namespace extras_test
