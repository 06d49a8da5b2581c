// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "dot_oracle.hpp"
#include "seeds.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <map>
#include <string>
#include <vector>

namespace gossip_test {

// What has happened in the schedules of one test.
class busy_tally {
public:
    void count(const std::string& fault, std::uint64_t times = 1) { counts_[fault] += times; }
    // Counts the fault if it occurs, and returns whether it does.
    bool count_if(const std::string& fault, bool occurs) {
        count(fault, occurs ? 1 : 0);
        return occurs;
    }
    void bound(const std::string& what, std::uint64_t value, std::uint64_t limit) {
        if (value > peaks_[what].value) peaks_[what] = {value, seed_};
        if (value > limit) throw violation(what + ": " + std::to_string(value));
    }
    // Lets time pass in the cluster until `obstacle` returns "".
    template <class Cluster>
    void await(Cluster& cluster, const std::string& what, std::chrono::seconds limit,
               const std::function<std::string()>& obstacle) {
        using std::chrono::milliseconds;
        milliseconds waited(0);
        for (std::string found = obstacle(); !found.empty(); found = obstacle()) {
            if (waited >= limit) throw violation("no " + what + " in time: " += found);
            const milliseconds pause(waited < milliseconds(2000) ? 200 : 1000);
            cluster.pass(pause);
            waited += pause;
        }
        bound("ms until " + what, static_cast<std::uint64_t>(waited.count()), UINT64_MAX);
    }

    // Plays the seeds of seed_range(). If they are at least `count`, each fault must have occurred.
    void play(std::uint64_t count, const std::function<void(std::uint64_t)>& schedule) {
        const std::vector<std::uint64_t> all = seed_range(count);
        for (const std::uint64_t seed : all) {
            INFO("JOINERY_SEED=" << seed);
            seed_ = seed;
            try {
                schedule(seed);
            } catch (const violation& broken) {
                FAIL_CHECK(std::string(broken.what()));
            }
        }
        if (std::getenv("JOINERY_VERBOSE") != nullptr) print();
        if (all.size() < count) return;
        for (const auto& each : counts_) CHECK_MESSAGE(each.second > 0, each.first);
    }

private:
    struct peak {
        std::uint64_t value = 0;
        std::uint64_t seed = 0;
    };

    void print() const {
        for (const auto& [fault, times] : counts_) std::cout << fault << ": " << times << '\n';
        for (const auto& [what, most] : peaks_)
            std::cout << what << ": at most " << most.value << ", seed " << most.seed << '\n';
    }

    std::map<std::string, std::uint64_t> counts_;
    std::map<std::string, peak> peaks_;
    std::uint64_t seed_ = 0;
};

} // namespace gossip_test
