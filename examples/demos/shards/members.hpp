// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../cluster/launching.hpp"

#include <csignal>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <poll.h>
#include <stdexcept>
#include <string>
#include <unistd.h>
#include <utility>
#include <vector>

namespace sharded {

// The cluster has done something wrong, as opposed to the launcher or its user.
class misbehaviour : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};

// The member processes: starts, pauses and kills them, and carries lines to and from them.
class members {
public:
    static constexpr std::size_t founders = 5;

    // `command` is the program and the options of all. Disks and logs are in `directory`.
    members(std::vector<std::string> command, std::string directory, bool serve_status)
        : command_(std::move(command)), directory_(std::move(directory)), serves_(serve_status) {
        for (std::size_t i = 0; i < founders; ++i) start(i);
    }

    static std::string name(std::size_t i) { return "m" + std::to_string(i + 1); }
    // Each launcher has a loopback address of its own, so that none takes a dead member's port.
    static std::string address(std::size_t i) {
        const int id = ::getpid();
        return "127." + std::to_string(64 + (id >> 16)) + "." + std::to_string(id >> 8 & 255) +
               "." + std::to_string(id & 255) + ":" + std::to_string(17101 + i);
    }
    std::vector<std::size_t> running() const {
        std::vector<std::size_t> found;
        for (const auto& [i, each] : all_)
            if (each.process) found.push_back(i);
        return found;
    }

    void start(std::size_t i) {
        member& it = all_[i];
        if (it.process) return;
        std::vector<std::string> command = command_;
        command.insert(command.end(),
                       {"--name", name(i), "--listen", address(i), "--data", directory_ + "/disks",
                        "--expect", std::to_string(founders), "--log-format", "text", "--wall-ms",
                        std::to_string(it.wall_ms)});
        for (std::size_t seed = 0; seed < founders; ++seed)
            if (seed != i) command.insert(command.end(), {"--seed", address(seed)});
        if (serves_) command.insert(command.end(), {"--status", "127.0.0.1:0"});
        it.process.emplace(command, log_of(i));
        for (const auto& [verb, line] : it.ailments) send(i, line);
    }
    // Returns the lines that it had still written.
    std::vector<std::string> kill(std::size_t i) {
        auto& process = all_[i].process;
        std::vector<std::string> last;
        if (!process) return last;
        process->kill();
        if (process->wait() != 128 + SIGKILL) throw ended(i);
        while (auto line = process->read_line()) last.push_back(std::move(*line));
        process.reset();
        return last;
    }
    void erase_disk(std::size_t i) const {
        std::filesystem::remove_all(directory_ + "/disks/" + name(i));
    }
    void pause(std::size_t i, bool pauses) {
        if (all_[i].process) all_[i].process->kill(pauses ? SIGSTOP : SIGCONT);
    }

    void send(std::size_t i, const std::string& line) {
        if (all_[i].process) all_[i].process->write_line(line);
    }
    // Sends a fault, and again after each restart.
    void afflict(std::size_t i, const std::string& verb, const std::string& values) {
        send(i, all_[i].ailments[verb] = verb + " " + values);
    }
    // What i sends to these is dropped, and nothing else.
    void cut(std::size_t i, const std::vector<std::size_t>& from) {
        std::string addresses;
        for (const std::size_t each : from) addresses += address(each) + " ";
        afflict(i, "cut", addresses);
    }
    void set_clock(std::size_t i, int percent, int jump_ms, int wall_ms) {
        all_[i].wall_ms = wall_ms;
        afflict(i, "clock",
                std::to_string(percent) + " " + std::to_string(jump_ms) + " " +
                    std::to_string(wall_ms));
    }

    // Waits that long at most for lines, and calls f(i, line) for each. Throws misbehaviour if a
    // member has ended by itself.
    template <class F>
    void receive(int milliseconds, F f) {
        const std::vector<std::size_t> asked = running();
        std::vector<pollfd> outputs;
        for (const std::size_t i : asked)
            outputs.push_back({all_[i].process->output_fd(), POLLIN, 0});
        if (::poll(outputs.data(), outputs.size(), milliseconds) <= 0) return;
        for (std::size_t at = 0; at < asked.size(); ++at) {
            if (outputs[at].revents == 0) continue;
            while (const auto line = all_[asked[at]].process->read_line()) f(asked[at], *line);
            if ((outputs[at].revents & POLLHUP) != 0) throw ended(asked[at]);
        }
    }

private:
    struct member {
        std::optional<cluster::child_process> process; // none while it is dead
        std::map<std::string, std::string> ailments;   // the last line of each verb
        int wall_ms = 0;
    };

    std::string log_of(std::size_t i) const { return directory_ + "/" + name(i) + ".log"; }
    misbehaviour ended(std::size_t i) {
        const int status = all_[i].process->wait();
        std::ifstream log(log_of(i));
        std::string last;
        for (std::string line; std::getline(log, line);) last = line;
        return misbehaviour(name(i) + " has ended with status " + std::to_string(status) + ": " +
                            last);
    }

    std::vector<std::string> command_;
    std::string directory_;
    bool serves_;
    std::map<std::size_t, member> all_;
};

} // namespace sharded
