// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "arguments.hpp"
#include "child_process.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <poll.h>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace cluster {

// What the launcher knows of one worker, all of it from the lines that the worker wrote.
struct worker_view {
    std::string name;
    std::unique_ptr<child_process> process; // null while it is dead
    std::string address;
    std::vector<std::size_t> partitions; // that it counts
    std::uint64_t members = 0;           // that it sees, itself included
    std::uint64_t stable = 0;            // records, of all partitions
    std::uint64_t given = 0;             // records that it has counted since its start
    std::uint64_t sent = 0;              // bytes
    std::uint64_t gossiped = 0;          // of these; the others are copies of counts
    bool held = false;                   // it has counted what it may
    std::string digest;                  // of the certificate, once everything is counted
};

// The worker processes: starts, kills and commands them, and listens to them.
class demo_workers {
public:
    // `command` is the program and what all workers are told. Stores and logs are in `directory`.
    demo_workers(std::vector<std::string> command, std::string directory, std::uint16_t port)
        : command_(std::move(command)), directory_(std::move(directory)), port_(port) {}

    // Starts `count` more, which wait for each other.
    void add(std::size_t count) {
        const std::size_t before = size();
        for (std::size_t i = before; i < before + count; ++i) {
            workers_.emplace_back().name = "worker" + std::to_string(i);
            start(i, before + count);
            while (i == 0 && workers_[0].address.empty()) listen(); // the others join by this one
        }
    }
    // One that comes back gets the port that it had.
    void restart(std::size_t i) { start(i, 1); }
    void kill(std::size_t i, bool with_disk) {
        worker_view& worker = workers_[i];
        worker.process->kill();
        worker.process->wait();
        listen_to(worker); // what it still managed to say
        worker.process.reset();
        dead_.given += std::exchange(worker.given, 0);
        dead_.sent += std::exchange(worker.sent, 0);
        dead_.gossiped += std::exchange(worker.gossiped, 0);
        if (with_disk) std::filesystem::remove_all(store() + "/" + worker.name);
    }
    void command(std::size_t i, const std::string& line) {
        if (workers_[i].process) workers_[i].process->write_line(line);
    }
    void command_all(const std::string& line) {
        for (std::size_t i = 0; i < size(); ++i) command(i, line);
    }

    // Waits a little for news of the workers and takes it in. Throws failure if one has died.
    void listen() {
        std::vector<pollfd> watched;
        for (const worker_view& each : workers_)
            if (each.process) watched.push_back({each.process->output_fd(), POLLIN, 0});
        ::poll(watched.data(), watched.size(), 20);
        for (worker_view& each : workers_) {
            if (!each.process) continue;
            const auto status = each.process->status();
            listen_to(each);
            if (status && (*status != 0 || each.digest.empty()))
                throw failure(each.name + " ended with status " + std::to_string(*status) + ": " +
                              last_words(each));
        }
    }

    std::size_t size() const { return workers_.size(); }
    const worker_view& at(std::size_t i) const { return workers_[i]; }
    std::string store() const { return directory_ + "/stores"; }
    std::size_t running() const {
        return static_cast<std::size_t>(
            std::count_if(workers_.begin(), workers_.end(),
                          [](const auto& each) { return each.process != nullptr; }));
    }

    // Whether all see each other and each partition is counted by one of them.
    bool settled(std::size_t partitions) const {
        std::size_t counted = 0;
        for (const worker_view& each : workers_) {
            if (!each.process) continue;
            if (each.members != running()) return false;
            counted += each.partitions.size();
        }
        return counted == partitions && all_counted(partitions);
    }
    // Whether each partition is counted by somebody.
    bool all_counted(std::size_t partitions) const {
        std::set<std::size_t> counted;
        for (const worker_view& each : workers_)
            if (each.process) counted.insert(each.partitions.begin(), each.partitions.end());
        return counted.size() == partitions;
    }
    bool all(bool (*holds)(const worker_view&)) const {
        return std::all_of(workers_.begin(), workers_.end(),
                           [&](const auto& each) { return !each.process || holds(each); });
    }

    // For a source that does not know how long it is.
    void expect(std::uint64_t records) { expected_ = records; }
    // Records of all partitions: how many there are, are counted by whoever is furthest, and are
    // stable.
    std::uint64_t records() const { return std::max(expected_, sum_of(records_)); }
    std::uint64_t counted() const { return sum_of(counted_); }
    std::uint64_t stable() const {
        std::uint64_t most = 0;
        for (const worker_view& each : workers_) most = std::max(most, each.stable);
        return most;
    }
    // The sum over all workers that there ever were.
    std::uint64_t total(std::uint64_t worker_view::* count) const {
        std::uint64_t sum = dead_.*count;
        for (const worker_view& each : workers_) sum += each.*count;
        return sum;
    }

private:
    using by_partition = std::map<std::size_t, std::uint64_t>;

    void start(std::size_t i, std::size_t expected) {
        worker_view& worker = workers_[i];
        std::vector<std::string> command = command_;
        const std::string port = worker.address.empty()
                                     ? std::to_string(port_ == 0 ? 0 : port_ + i)
                                     : worker.address.substr(worker.address.rfind(':') + 1);
        command.insert(command.end(), {"--name", worker.name, "--store", store(), "--port", port,
                                       "--workers", std::to_string(expected)});
        for (const worker_view& each : workers_) {
            if (!each.process || each.address.empty()) continue;
            command.insert(command.end(), {"--seed-address", each.address});
            break;
        }
        worker.partitions.clear();
        worker.members = 0;
        worker.held = false;
        worker.process = std::make_unique<child_process>(command, log_of(worker));
    }

    std::string log_of(const worker_view& worker) const {
        return directory_ + "/" + worker.name + ".log";
    }
    std::string last_words(const worker_view& worker) const {
        std::ifstream log(log_of(worker));
        std::string last;
        for (std::string line; std::getline(log, line);) last = line;
        return last;
    }

    void listen_to(worker_view& worker) {
        while (const auto line = worker.process->read_line()) take_in(worker, *line);
    }
    void take_in(worker_view& worker, const std::string& line) {
        const auto number = [&](const char* key) { return parse_number(key, field_of(line, key)); };
        if (line.starts_with("progress ")) {
            worker.members = number("members");
            worker.stable = number("stable");
            worker.given = number("given");
            worker.sent = number("sent");
            worker.gossiped = number("gossiped");
            worker.held = number("held") == 1;
            worker.partitions.clear();
            for (const std::string& each : split_at(field_of(line, "counted"), ',')) {
                const auto parts = split_at(each, ':'); // partition, counted, records
                const std::size_t partition = parse_number("a partition", parts.at(0));
                worker.partitions.push_back(partition);
                auto& most = counted_[partition];
                most = std::max(most, parse_number("a count", parts.at(1)));
                records_[partition] = parse_number("a count", parts.at(2));
            }
        } else if (line.starts_with("ready ")) {
            worker.address = field_of(line, "address");
        } else if (line.starts_with("finished ")) {
            worker.digest = field_of(line, "digest");
        }
    }

    static std::uint64_t sum_of(const by_partition& counts) {
        std::uint64_t sum = 0;
        for (const auto& each : counts) sum += each.second;
        return sum;
    }

    std::vector<std::string> command_;
    std::string directory_;
    std::uint16_t port_;
    std::vector<worker_view> workers_;
    by_partition counted_;
    by_partition records_;
    std::uint64_t expected_ = 0;
    worker_view dead_; // sums of those that were killed
};

} // namespace cluster
