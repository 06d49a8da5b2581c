// SPDX-License-Identifier: Apache-2.0
#pragma once

// Rolling updates and kills of three consumers with warm-up and failover copies.

#include "../../../tests/extras/s3/s3_server.hpp"
#include "../../rows.hpp"
#include "job.hpp"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <optional>
#include <string>
#include <vector>

namespace joinery::bench::keyed::warm_up {

using deployments::impact;

struct scenario {
    std::string title, log_name;
    std::uint32_t keys = 0;
    int kills = 5;

    std::string rollout_gap = title + ": rolling update, longest gap";
    std::string rollout_fetch = title + ": rolling update, fetched in a pause";
    std::string admission = title + ": admission over a cold join's gap";
    std::string memory = title + ": a member's peak memory";
    std::string kill_gap = title + ": kill, median gap";
    std::string worst_kill_gap = title + ": kill, longest gap";
    std::string kill_fetch = title + ": kill, fetched in the pause";
    std::string kill_memory = title + ": kill, a survivor's peak memory";
    std::string freeze_gap = title + ": gap of a kill after a freeze";
};

inline const scenario small{"warm-up, 0.6 GB", "0.6GB", 600'000};
inline const scenario large{"warm-up, 6 GB", "6GB", 6'000'000};
inline const scenario on_s3{"warm-up on S3, 6 GB", "S3", 6'000'000, 1};
inline const std::string growth_row = "warm-up, both sizes: rolling update, gap at 6 over 0.6 GB";

inline constexpr aim fetch_aim{3, 1}, kill_aim{6, 4};

/// The disruptions that the wanted rows need.
struct steps {
    bool has_cold_join, has_rollout, has_kills, has_freeze;

    steps(const rows& table, const scenario& given)
        : has_cold_join(table.wanted(given.admission)),
          has_rollout(has_cold_join || table.wanted(given.rollout_gap) ||
                      table.wanted(given.rollout_fetch) || table.wanted(given.memory)),
          has_kills(table.wanted(given.kill_gap) || table.wanted(given.worst_kill_gap) ||
                    table.wanted(given.kill_fetch) || table.wanted(given.kill_memory)),
          has_freeze(table.wanted(given.freeze_gap)) {}

    bool any() const { return has_rollout || has_kills || has_freeze; }
};

/// Fills the state with workers that do not warm up. Returns the gap at a join of theirs.
inline std::optional<double> fill(const job& run, bool has_cold_join) {
    deployment pods = run.deploy("cold");
    run.await_backlog(pods);
    std::optional<double> gap;
    if (has_cold_join) gap = run.disruptions_of(pods).cold_join().gap;
    pods.scale_to_zero();
    return gap;
}

/// Returns the longest gap.
inline double rollout_rows(rows& table, const scenario& given, const job& run, deployment& pods,
                           std::optional<double> cold_gap) {
    const impact rollout = run.disruptions_of(pods).rolling_update();
    table.figure(given.rollout_gap, "s", rollout.gap, {3, 1.5});
    table.figure(given.rollout_fetch, "epochs", rollout.fetched_epochs, fetch_aim);
    table.figure(given.memory, "MB", pods.peak_bytes() / 1e6, {600, 450});

    // The later joiners also wait for a leaver.
    const deployments::pod& first = pods.running().front();
    const double admission = first.admitted.value() - first.started;
    std::printf("  the first joiner was admitted after %.2f s\n", admission);
    if (cold_gap) table.figure(given.admission, "x", admission / *cold_gap, {1.5, 1.2});
    return rollout.gap;
}

inline void kill_rows(rows& table, const scenario& given, const job& run, deployment& pods) {
    const std::vector<impact> kills = run.disruptions_of(pods).kills(given.kills);
    const std::vector<double> gaps = gaps_of(kills);
    table.figure(given.kill_gap, "s", median(gaps), kill_aim, better::less, spread(gaps));
    table.plain(given.worst_kill_gap, "s", std::ranges::max(gaps));
    const impact most = std::ranges::max(kills, {}, &impact::fetched_epochs);
    table.figure(given.kill_fetch, "epochs", most.fetched_epochs, fetch_aim);
    table.plain(given.kill_memory, "MB", pods.peak_bytes() / 1e6);
}

/// Returns the longest gap of the rolling update, if there was one.
inline std::optional<double> scenario_rows(rows& table, const scenario& given, const steps& wanted,
                                           const std::optional<std::string>& bucket = {}) {
    if (!wanted.any()) return std::nullopt;
    const job run(given.log_name, given.keys, bucket);
    const std::optional<double> cold_gap = fill(run, wanted.has_cold_join);

    deployment pods = run.deploy("warm");
    run.await_backlog(pods);
    std::optional<double> rollout_gap;
    if (wanted.has_rollout) rollout_gap = rollout_rows(table, given, run, pods, cold_gap);
    if (wanted.has_kills) kill_rows(table, given, run, pods);
    if (wanted.has_freeze) {
        const impact kill = run.disruptions_of(pods).kill_after_freeze();
        table.figure(given.freeze_gap, "s", kill.gap, kill_aim);
    }
    run.verify(pods);
    return rollout_gap;
}

inline void folder_rows(rows& table) {
    const auto measure = [&](const scenario& given) {
        steps wanted(table, given);
        if (table.wanted(growth_row)) wanted.has_rollout = true;
        return scenario_rows(table, given, wanted);
    };
    const std::optional<double> small_gap = measure(small);
    const std::optional<double> large_gap = measure(large);
    if (small_gap && large_gap) table.figure(growth_row, "x", *large_gap / *small_gap, {1.5, 1.1});
}

inline void s3_rows(rows& table, const scenario& given) {
    const auto measure = [&](rows&) {
        if (extras_test::s3_server::program().empty()) return;
        const extras_test::s3_server server;
        steps wanted(table, given);
        wanted.has_cold_join = false;
        wanted.has_freeze = false;
        scenario_rows(table, given, wanted, server.url());
    };
    table.section({given.rollout_gap, given.rollout_fetch, given.memory, given.kill_gap,
                   given.worst_kill_gap, given.kill_fetch, given.kill_memory},
                  measure);
}

} // namespace joinery::bench::keyed::warm_up
