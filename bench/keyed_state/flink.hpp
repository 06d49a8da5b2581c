// SPDX-License-Identifier: Apache-2.0
#pragma once

// The same keys and changes here and in Flink, in turns.

#include "../rows.hpp"
#include "job.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

namespace joinery::bench::keyed {

inline const std::string incremental_row = "bytes written, over Flink's incremental checkpoints";
inline const std::string changelog_row = "bytes written, over Flink's changelog";
inline const std::string duration_row = "p99 of a checkpoint's duration, over Flink's better one";

/// What each side has measured since it was last reset.
struct checkpoint_costs {
    double bytes = 0;
    std::vector<std::uint64_t> durations; ///< in nanoseconds

    double milliseconds(std::size_t percentile) const {
        return static_cast<double>(replicas::percentile(durations, percentile)) / 1e6;
    }
    void print(const char* name) const {
        const double changed = entry_bytes * beside_flink.space.changed_keys({}) *
                               static_cast<double>(durations.size());
        std::printf("  %s: written over changed %.3g, median %.0f ms, p99 %.0f ms\n", name,
                    bytes / changed, milliseconds(50), milliseconds(99));
    }
};

/// A JVM that runs flink/Changes.java.
class flink_side {
public:
    checkpoint_costs costs;

    static bool is_installed() { return std::filesystem::exists(classes() / "Changes.class"); }

    /// `kind` is "incremental" or "changelog".
    explicit flink_side(const std::string& kind) {
        const std::string jars = classes() / "../../flink-state-jars/*";
        jvm_.start(
            {"java", "-Xmx2g", "-XX:+UseSerialGC", "--add-opens=java.base/java.lang=ALL-UNNAMED",
             "--add-opens=java.base/java.util=ALL-UNNAMED",
             "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
             "-Djava.io.tmpdir=" + jvm_.folder().string(), "-cp", classes().string() + ':' + jars,
             "Changes", kind, checkpoints(), std::to_string(beside_flink.space.keys)});
        // In steps, since one answer may take two minutes at most.
        constexpr std::uint32_t step = beside_flink.space.keys / 10;
        for (std::uint32_t first = 0; first < beside_flink.space.keys; first += step)
            ask("fill " + std::to_string(first) + ' ' + std::to_string(step));
    }

    void run_epoch(std::uint64_t epoch) {
        const std::uint64_t updates = ask("change " + std::to_string(epoch) + ' ' +
                                          std::to_string(beside_flink.space.changed_keys({})));
        require(updates == beside_flink.changes(epoch).size(), "Flink has drawn other changes");
        costs.durations.push_back(ask("checkpoint"));
        count_new_files();
    }

private:
    static std::filesystem::path classes() { return sibling("flink"); }
    std::filesystem::path checkpoints() const { return jvm_.folder() / "checkpoints"; }

    std::uint64_t ask(const std::string& command) {
        jvm_[0].send(command + '\n');
        return std::stoull(jvm_[0].line());
    }
    // Flink erases older files meanwhile. A folder that vanishes ends the walk, so it is repeated.
    void count_new_files() {
        for (std::error_code error = std::make_error_code(std::errc::interrupted); error;) {
            std::filesystem::recursive_directory_iterator at(checkpoints(), error), end;
            for (; !error && at != end; at.increment(error)) {
                std::error_code is_no_file;
                const auto size = static_cast<double>(at->file_size(is_no_file));
                if (!is_no_file && seen_.insert(at->path()).second) costs.bytes += size;
            }
        }
    }

    replicas::processes jvm_;
    std::set<std::filesystem::path> seen_;
};

/// Five workers on RocksDB. Workers with their state in memory have warmed the journals up.
class joinery_side {
public:
    /// Of the turns. The first of a generation begins by itself.
    static constexpr std::uint64_t first_epoch =
        beside_flink.filling_epochs + beside_flink.warming_epochs + 2;

    checkpoint_costs costs;

    joinery_side() {
        job("warm", store_.folder(), count).await_commit(beside_flink.last_warming_epoch());
        run_.emplace("turns", store_.folder(), count);
        run_->await("peak", count, [](const entry& it) { return it.epoch == first_epoch - 1; });
    }

    /// It counts the bytes of the epoch before.
    void run_epoch(std::uint64_t epoch) {
        const auto is_this = [&](const entry& it) { return it.epoch == epoch; };
        const auto written = static_cast<double>(run_->ask("change", "changed"));
        costs.bytes += written - std::exchange(written_, written);
        run_->workers[0].send("checkpoint\n");
        const entry requested = run_->await("requested", 1, is_this).front(),
                    committed = run_->await_commit(epoch);
        require(committed.epoch == epoch && committed.ended > requested.ended,
                "an epoch has begun by itself");
        costs.durations.push_back(committed.ended - requested.ended);
        run_->await("peak", count, is_this);
    }

private:
    static constexpr std::size_t count = checkpoints::worker_count;

    replicas::processes store_;
    std::optional<job> run_;
    double written_ = 0;
};

inline void flink_rows(rows& table) {
    // Flink's RocksDB compacts after four checkpoints, so a turn has a multiple of that.
    constexpr std::uint64_t turn_epochs = 8, turns = 5;
    if (!flink_side::is_installed()) return;
    joinery_side ours;
    flink_side incremental("incremental"), changelog("changelog");
    std::uint64_t first = joinery_side::first_epoch;
    const auto take_turn = [&](auto& side) {
        for (std::uint64_t epoch = first; epoch < first + turn_epochs; ++epoch) {
            const auto next = std::chrono::steady_clock::now() + 1s;
            side.run_epoch(epoch);
            std::this_thread::sleep_until(next);
        }
        std::this_thread::sleep_for(3s); // for its compactions
    };
    for (std::uint64_t turn = 0; turn <= turns; ++turn, first += turn_epochs) {
        take_turn(ours);
        take_turn(incremental);
        take_turn(changelog);
        if (turn == 0) ours.costs = incremental.costs = changelog.costs = {};
    }
    ours.costs.print("Joinery");
    incremental.costs.print("incremental");
    changelog.costs.print("changelog");
    table.figure(incremental_row, "x", ours.costs.bytes / incremental.costs.bytes, {0.5, 0.1});
    table.plain(changelog_row, "x", ours.costs.bytes / changelog.costs.bytes);
    const double better_ms =
        std::min(incremental.costs.milliseconds(99), changelog.costs.milliseconds(99));
    table.figure(duration_row, "x", ours.costs.milliseconds(99) / better_ms, {1, 0.3});
}

} // namespace joinery::bench::keyed
