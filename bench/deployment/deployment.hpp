// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../checkpointer/journal.hpp"
#include "manifest.hpp"
#include "pod_status.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace joinery::bench::deployments {

using replicas::now;
using replicas::require;

struct pod {
    std::size_t index = 0; ///< in the order of their starts
    std::string name, address, seed;
    std::filesystem::path folder;  ///< that all pods share
    std::filesystem::path scratch; ///< is removed when the pod has ended

    pod_status status = {};
    double started = now();
    std::optional<double> admitted = {}; ///< when it first processed key groups

    double next_probe = 0;
    int failed_probes = 0;
    std::optional<double> ready_since = {};
};

/// Processes that are started, probed and ended as Kubernetes does with the manifest's pods.
class deployment {
public:
    using pod_template = std::function<std::vector<std::string>(const pod&)>;

    /// Starts the replicas. Their log stays in logs/NAME/journal, beside this program.
    deployment(const std::string& name, pod_template command)
        : log(empty_log_folder(name)), command_(std::move(command)) {
        std::printf("  the log is %s\n", log.path.c_str());
        while (running_.size() < rules.replicas) add();
    }

    const manifest rules;
    checkpoints::journal log;

    /// Oldest first, without those that are terminating.
    const std::vector<pod>& running() const { return running_; }
    /// The most resident memory that any pod has had.
    double peak_bytes() const { return peak_bytes_; }

    void add() {
        const std::size_t index = processes_.size();
        const std::string address =
            "127.0.0.1:" + std::to_string(replicas::free_ports(SOCK_DGRAM, 1).front());
        running_.push_back({.index = index,
                            .name = name_of(index),
                            .address = address,
                            .seed = running_.empty() ? address : running_.back().address,
                            .folder = processes_.folder(),
                            .scratch = scratch_of(index)});
        note("start", index);
        processes_.start(command_(running_.back()), log.path);
    }
    void kill(std::size_t index) {
        note("SIGKILL", index);
        end(index, SIGKILL);
    }
    void freeze(std::size_t index, std::chrono::seconds duration) {
        note("SIGSTOP", index);
        processes_.kill(index, SIGSTOP);
        std::this_thread::sleep_for(duration);
        note("SIGCONT", index);
        processes_.kill(index, SIGCONT);
    }
    /// Replaces each pod. One that is terminating counts neither as available nor as surge.
    void roll_out() {
        const std::size_t first_new = processes_.size();
        const auto has_old = [&] { return running_.front().index < first_new; };
        await("the rolling update", [&] {
            while (has_old() && available() > rules.replicas - rules.max_unavailable)
                terminate_oldest();
            while (processes_.size() < first_new + rules.replicas &&
                   running_.size() < rules.replicas + rules.max_surge)
                add();
            return !has_old() && terminating_.empty();
        });
    }
    void scale_to_zero() {
        while (!running_.empty()) terminate_oldest();
        await("the end of all pods", [&] { return terminating_.empty(); });
    }

    /// Watches the pods meanwhile. Throws if one fails, or outlasts its grace period.
    void await(const std::string& what, const std::function<bool()>& holds) {
        constexpr double timeout_seconds = 1200;
        const double deadline = now() + timeout_seconds;
        for (watch(); !holds(); watch()) {
            require(now() < deadline, "timeout: " + what);
            std::this_thread::sleep_for(std::chrono::milliseconds(100));
        }
    }
    void wait_until(double time) {
        await("the clock", [&] { return now() >= time; });
    }

private:
    struct termination {
        int signal = 0;
        double deadline = 0;
    };

    static std::filesystem::path empty_log_folder(const std::string& name) {
        std::filesystem::path folder =
            std::filesystem::read_symlink("/proc/self/exe").parent_path() / "logs" / name;
        std::filesystem::remove_all(folder);
        std::filesystem::create_directories(folder);
        return folder;
    }
    static std::string name_of(std::size_t index) { return 'w' + std::to_string(index); }
    std::filesystem::path scratch_of(std::size_t index) const {
        return processes_.folder() / (name_of(index) + "-state");
    }
    void note(const char* action, std::size_t index) const {
        std::ofstream(log.path, std::ios::app) << "# " << action << ' ' << name_of(index) << '\n';
    }

    void terminate_oldest() {
        note("SIGTERM", running_.front().index);
        end(running_.front().index, SIGTERM);
    }
    void end(std::size_t index, int signal) {
        processes_.kill(index, signal);
        terminating_[index] = {signal, now() + rules.grace_seconds};
        std::erase_if(running_, [&](const pod& each) { return each.index == index; });
    }
    std::size_t available() const {
        return static_cast<std::size_t>(std::ranges::count_if(running_, [&](const pod& each) {
            return each.ready_since && now() >= *each.ready_since + rules.min_ready_seconds;
        }));
    }

    void watch() {
        log.read();
        peak_bytes_ = (std::max)(peak_bytes_, processes_.peak_resident());
        for (pod& each : running_) {
            processes_[each.index].send("\n");
            std::istringstream(processes_[each.index].line()) >> each.status;
            if (!each.admitted && each.status.own_groups != 0) each.admitted = now();
            if (now() >= each.next_probe) probe(each);
        }
        std::erase_if(terminating_,
                      [&](const auto& each) { return reap(each.first, each.second); });
    }
    void probe(pod& probed) const {
        probed.next_probe = now() + rules.probe_seconds;
        probed.failed_probes = probed.status.is_ready ? 0 : probed.failed_probes + 1;
        if (probed.status.is_ready && !probed.ready_since) probed.ready_since = now();
        if (probed.failed_probes >= rules.failure_threshold) probed.ready_since.reset();
    }
    /// Returns whether the pod has ended.
    bool reap(std::size_t index, const termination& how) const {
        if (!processes_.has_ended(index)) {
            require(now() < how.deadline, name_of(index) + " has outlasted its grace period");
            return false;
        }
        require(how.signal == SIGKILL || processes_.has_succeeded(index),
                name_of(index) + " has failed after SIGTERM");
        std::filesystem::remove_all(scratch_of(index));
        return true;
    }

    pod_template command_;
    replicas::processes processes_;
    std::vector<pod> running_;
    std::map<std::size_t, termination> terminating_; ///< by index
    double peak_bytes_ = 0;
};

} // namespace joinery::bench::deployments
