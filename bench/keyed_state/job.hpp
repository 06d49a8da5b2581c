// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../checkpointer/journal.hpp"
#include "plan.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <string>
#include <thread>
#include <vector>

namespace joinery::bench::keyed {

using checkpoints::entry;
using checkpoints::seconds_between;

/// What is built beside this program.
inline std::string sibling(const std::string& name) {
    return std::filesystem::read_symlink("/proc/self/exe").string() + '_' + name;
}

/// Processes of worker.cpp.
class job {
public:
    job(const std::string& role, const std::string& store, std::size_t count)
        : command_{sibling("worker"), role, store, workers.folder()} {
        for (const std::uint16_t port : replicas::free_ports(SOCK_DGRAM, count)) add_worker(port);
    }

    replicas::processes workers;
    checkpoints::journal log{workers.folder()};

    void add_worker(std::uint16_t port) {
        const std::string address = "127.0.0.1:" + std::to_string(port);
        if (seed_.empty()) seed_ = address;
        std::vector<std::string> words = command_;
        words.insert(words.end(), {'w' + std::to_string(workers.size()), address, seed_});
        workers.start(words, log.path);
    }

    /// The first `count` entries that match. It gives up after ten minutes without any entry.
    std::vector<entry> await(const std::string& what, std::size_t count, auto matches) {
        auto end = std::chrono::steady_clock::now() + 10min;
        std::vector<entry> found;
        for (std::size_t seen = 0; found.size() < count; std::this_thread::sleep_for(20ms)) {
            require(std::chrono::steady_clock::now() < end, "timeout: " + what);
            log.read();
            if (seen < log.entries.size()) end = std::chrono::steady_clock::now() + 10min;
            for (; found.size() < count && seen < log.entries.size(); ++seen)
                if (log.entries[seen].what == what && matches(log.entries[seen]))
                    found.push_back(log.entries[seen]);
        }
        return found;
    }
    /// The first commit of this epoch or a later one.
    entry await_commit(std::uint64_t epoch) {
        return await("committed", 1, [&](const entry& it) { return it.epoch >= epoch; }).front();
    }
    /// Sends a command to the workers from `first` on, and adds up the values of their answers.
    std::uint64_t ask(const std::string& command, const std::string& answer,
                      std::size_t first = 0) {
        const std::uint64_t sent = replicas::ns_of();
        for (std::size_t each = first; each < workers.size(); ++each)
            workers[each].send(command + '\n');
        std::uint64_t sum = 0;
        const auto is_new = [&](const entry& it) { return it.ended > sent; };
        for (const entry& each : await(answer, workers.size() - first, is_new)) sum += each.value;
        return sum;
    }
    /// The workers from `first` on compare their state with the plan, and then do nothing more.
    void verify(const plan& played, std::size_t first = 0) {
        require(ask("verify", "verified", first) == played.space.keys, "keys are missing");
    }

private:
    std::vector<std::string> command_;
    std::string seed_;
};

} // namespace joinery::bench::keyed
