// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "deployment.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace joinery::bench::deployments {

/// For each partition the times at which rows became visible, in order.
using output_times = std::vector<std::vector<double>>;

/// Among the gaps of each partition that have ended after that time.
inline double longest_gap(const output_times& output, double since) {
    double longest = 0;
    for (const std::vector<double>& times : output)
        for (std::size_t at = 1; at < times.size(); ++at)
            if (times[at] > since) longest = (std::max)(longest, times[at] - times[at - 1]);
    return longest;
}

/// What a disruption has cost.
struct impact {
    double gap = 0; ///< in seconds
    /// The most that all members together have fetched for one generation, in epochs' appends.
    double fetched_epochs = 0;
};

inline std::vector<double> gaps_of(const std::vector<impact>& impacts) {
    std::vector<double> gaps;
    for (const impact& each : impacts) gaps.push_back(each.gap);
    return gaps;
}

/// Disrupts a job whose input flows steadily. Each call prints what it has measured.
class disruptions {
public:
    disruptions(deployment& pods, std::uint64_t key_groups, std::function<output_times()> output)
        : pods_(pods), key_groups_(key_groups), output_(std::move(output)) {}

    /// Of one more pod, in a job without failover copies.
    impact cold_join() {
        await_output();
        return measure("a join without warm-up", [&] {
            pods_.add();
            pods_.await("the join", [&] { return pods_.running().back().admitted.has_value(); });
        });
    }
    impact rolling_update() {
        settle();
        return measure("a rolling update", [&] { pods_.roll_out(); });
    }
    /// The leader is the first of every three victims.
    std::vector<impact> kills(int count) {
        std::vector<impact> impacts;
        for (int turn = 0; turn < count; ++turn) {
            settle();
            // So that the kills are spread over the second between two commits.
            pods_.wait_until(now() + static_cast<double>(turn) / count);
            impacts.push_back(kill(choose_victim(turn % 3 == 0), "a kill"));
        }
        return impacts;
    }
    impact kill_after_freeze() {
        constexpr double seconds_to_kill = 120;
        replace_killed();
        const pod victim = choose_victim(false);
        pods_.freeze(victim.index, std::chrono::seconds(10));
        const double thawed = now();
        pods_.wait_until(thawed + seconds_to_kill - steady_seconds);
        settle();
        const auto seconds = static_cast<int>(now() - thawed);
        return kill(victim, "a kill " + std::to_string(seconds) + " s after a freeze");
    }

    /// Waits until all replicas are ready, and each key group has a copy that is caught up.
    void settle() {
        const auto has_copies = [&] {
            return all(&pod_status::is_ready) && all(&pod_status::is_caught_up) &&
                   sum(&pod_status::copied_groups) >= key_groups_;
        };
        replace_killed();
        do {
            pods_.await("the failover copies", has_copies);
            await_output();
        } while (!has_copies());
    }

private:
    static constexpr double steady_seconds = 2;

    bool all(bool pod_status::*field) const {
        return std::ranges::all_of(pods_.running(), field, &pod::status);
    }
    std::uint64_t sum(std::uint64_t pod_status::*field) const {
        std::uint64_t total = 0;
        for (const pod& each : pods_.running()) total += each.status.*field;
        return total;
    }

    void replace_killed() {
        while (pods_.running().size() < pods_.rules.replicas) pods_.add();
        pods_.await("readiness", [&] { return all(&pod_status::is_ready); });
    }
    /// Until the running pods process all key groups, and each partition has had output since.
    void await_output() {
        pods_.await("the restores", [&] { return sum(&pod_status::own_groups) == key_groups_; });
        const double steady = now() + steady_seconds;
        const auto has_output = [&](const std::vector<double>& times) {
            return !times.empty() && times.back() > steady;
        };
        pods_.wait_until(steady);
        pods_.await("output", [&] { return std::ranges::all_of(output_(), has_output); });
    }

    /// The oldest pod with key groups, in that role if there is one.
    pod choose_victim(bool is_leader) const {
        return std::ranges::max(pods_.running(), {}, [&](const pod& each) {
            return std::pair(each.status.own_groups != 0, each.status.is_leader == is_leader);
        });
    }
    impact kill(const pod& victim, const std::string& what) {
        const std::string role = victim.status.is_leader ? ", the leader" : "";
        return measure(what + " of " + victim.name + role, [&] { pods_.kill(victim.index); });
    }

    impact measure(const std::string& what, const std::function<void()>& disrupt) {
        const auto epoch_bytes = static_cast<double>(pods_.running().front().status.epoch_bytes);
        const double began = now();
        disrupt();
        await_output();

        impact result{.gap = longest_gap(output_(), began)};
        std::printf("  %s: a gap of %.2f s within %.0f s\n", what.c_str(), result.gap,
                    now() - began);
        for (const auto& [generation, bytes] : fetched_by_generation(began)) {
            std::printf("    generation %zu has fetched %.2f MB; an epoch appends %.2f MB\n",
                        static_cast<std::size_t>(generation), bytes / 1e6, epoch_bytes / 1e6);
            result.fetched_epochs = (std::max)(result.fetched_epochs, bytes / epoch_bytes);
        }
        std::fflush(stdout);
        return result;
    }
    std::map<std::uint64_t, double> fetched_by_generation(double since) const {
        std::map<std::uint64_t, double> bytes;
        for (const auto& each : pods_.log.all("restored", static_cast<std::uint64_t>(since * 1e9)))
            bytes[each.generation] += static_cast<double>(each.value);
        return bytes;
    }

    deployment& pods_;
    std::uint64_t key_groups_;
    std::function<output_times()> output_;
};

} // namespace joinery::bench::deployments
