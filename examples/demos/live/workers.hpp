// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../cluster/arguments.hpp"
#include "../cluster/child_process.hpp"

#include <asio/ip/tcp.hpp>

#include <chrono>
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace live {

// The worker processes: starts and kills them, and reads their /status.
class workers {
public:
    static constexpr std::size_t count = 3;

    // `command` is the program and the options of all. Disks and logs are in `directory`.
    workers(std::vector<std::string> command, std::string directory)
        : command_(std::move(command)), directory_(std::move(directory)) {
        for (std::size_t i = 0; i < count; ++i) start(i);
    }

    static std::string name(std::size_t i) { return "worker" + std::to_string(i); }
    bool runs(std::size_t i) const { return all_[i].process.has_value(); }
    const std::string& status_address(std::size_t i) const { return all_[i].status; }

    // One that comes back gets the ports that it had.
    void start(std::size_t i) {
        worker& it = all_[i];
        std::vector<std::string> command = command_;
        command.insert(command.end(),
                       {"--name", name(i), "--data", directory_ + "/disks", "--listen", it.address,
                        "--status", it.status, "--expect", std::to_string(count)});
        for (const worker& each : all_)
            if (each.process) command.insert(command.end(), {"--seed", each.address});
        it.process.emplace(command, log_of(i));
        std::optional<std::string> ready;
        while (!(ready = it.process->read_line())) {
            check();
            std::this_thread::sleep_for(std::chrono::milliseconds(5));
        }
        it.address = cluster::field_of(*ready, "address");
        it.status = cluster::field_of(*ready, "status");
    }
    void kill(std::size_t i, bool with_disk) {
        all_[i].process.reset();
        if (with_disk) std::filesystem::remove_all(directory_ + "/disks/" + name(i));
    }

    // Throws failure if one has ended by itself.
    void check() {
        for (std::size_t i = 0; i < count; ++i) {
            if (!runs(i) || !all_[i].process->status()) continue;
            std::ifstream log(log_of(i));
            std::string last;
            for (std::string line; std::getline(log, line);) last = line;
            throw cluster::failure(name(i) + " has ended: " + last);
        }
    }

    // The JSON of a worker's /status; an empty object if it does not answer.
    std::string status(std::size_t i) const {
        const std::string& address = all_[i].status;
        asio::ip::tcp::iostream page;
        page.expires_after(std::chrono::milliseconds(500));
        page.connect("127.0.0.1", address.substr(address.rfind(':') + 1));
        page << "GET /status HTTP/1.1\r\nHost: localhost\r\n\r\n" << std::flush;
        const std::string answer(std::istreambuf_iterator<char>(page), {});
        return answer.ends_with("}}\n") ? answer.substr(answer.find('{')) : "{}";
    }

private:
    struct worker {
        std::optional<cluster::child_process> process; // none while it is dead
        std::string address = "127.0.0.1:0";
        std::string status = "127.0.0.1:0";
    };

    std::string log_of(std::size_t i) const { return directory_ + "/" + name(i) + ".log"; }

    std::vector<std::string> command_;
    std::string directory_;
    std::vector<worker> all_ = std::vector<worker>(count);
};

} // namespace live
