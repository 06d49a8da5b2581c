// SPDX-License-Identifier: Apache-2.0
#pragma once

// Workers that keep copies of each other's key groups.

#include "keyed_tables.hpp"

namespace checkpointer_simulation {

/// What all followers of a world share.
struct follower_settings {
    bool is_steady = true;
    bool are_uneven = false;     ///< some are slow, never follow, or restore without their copies
    std::size_t pace = 50;       ///< calls of follow in a step
    std::set<std::size_t> stuck; ///< runs that have ceased to follow
    std::vector<std::uint32_t> swept; ///< groups that their owners rewrite in each epoch
    /// A restore may fetch the appends of so many epochs.
    std::optional<std::uint64_t> max_lag;
    store_maker make_store = [] { return std::make_unique<stream::detail::keyed::block_store>(); };
    std::shared_ptr<keyed_tables::history> truth = std::make_shared<keyed_tables::history>();
};

class following_tables final : public keyed_tables {
public:
    following_tables(world& w, const std::shared_ptr<follower_settings>& settings)
        : keyed_tables(w, settings->make_store(), settings->truth, settings->is_steady),
          world_(w),
          settings_(settings),
          run_(w.around.runs.size() - 1) {
        if (!is_odd(8)) use_copies();
        if (is_odd(2)) slow_pace_ = w.below(6);
    }

    bool restore(checkpointer& with, const checkpointer::restore& from) override {
        if (!keyed_tables::restore(with, from)) return false;
        const std::uint64_t fetched = with.status().restore_bytes;
        if (fetched != 0 && from.epoch > 10 && fetched <= appended_in(from, 3))
            ++world_.seen["warm restore"];
        if (const auto epochs = settings_->max_lag)
            expect(fetched <= appended_in(from, *epochs), "a restore fetches more than its lag");
        return true;
    }
    void repair(const std::vector<std::uint32_t>& groups) override {
        keyed_tables::repair(groups);
        keyed_tables::repair(settings_->swept);
    }
    void step(checkpointer& with) override {
        if (is_odd(200)) {
            resumes_ = world_.now() + world_.between(0s, 8s);
            ++world_.seen["stalled follower"];
        }
        if (world_.now() < resumes_ || settings_->stuck.contains(run_)) return;
        for (auto left = slow_pace_.value_or(settings_->pace); left > 0 && follow(with); --left) {}
    }

private:
    bool is_odd(std::size_t one_in) { return settings_->are_uneven && world_.one_in(one_in); }
    /// The bytes that the last epochs have added to the restored groups.
    std::uint64_t appended_in(const checkpointer::restore& from, std::uint64_t epochs) const {
        const epoch_name since =
            world_.around.judge.commit_of(from.epoch - std::min(epochs, from.epoch));
        std::uint64_t sum = 0;
        for (const auto& [group, journal] : from.journals)
            sum += journal.end -
                   std::min(journal.end, (*settings_->truth)[{since, group}].journal_end);
        return sum;
    }

    world& world_;
    std::shared_ptr<follower_settings> settings_;
    std::size_t run_;
    std::optional<std::size_t> slow_pace_;
    millis resumes_{0};
};

/// The world keeps the settings alive.
inline follower_settings& attach_followers(world& w) {
    const auto settings = std::make_shared<follower_settings>();
    w.around.attach = [settings, &w] { return std::make_unique<following_tables>(w, settings); };
    return *settings;
}

/// For the workers that start from now on.
inline void choose_warm_up(world& w) {
    w.options.warm_up_timeout = w.between(500ms, 8s);
    w.options.has_failover_copies = !w.one_in(3);
    w.options.failover_budget_bytes.reset();
    if (w.one_in(3)) w.options.failover_budget_bytes = w.below(40'000);
    if (!w.one_in(8)) return;
    w.options.warm_up_timeout.reset();
    w.options.has_failover_copies = false;
}

/// Goes back to any kept checkpoint from which the present one descends.
inline void roll_back(world& w) {
    const auto& kept = w.stored().checkpoints;
    const oracle& judge = w.around.judge;
    if (kept.empty() || !w.around.has_input || judge.has_forgotten_inputs()) return;
    const stream::epoch_statistics target = kept[w.below(kept.size())].about;
    if (judge.is_undone({target.generation, target.epoch})) return;
    if (!w.store.roll_back(target.epoch)) return;
    w.log("a rollback to epoch", target.epoch);
    w.around.output.drop_undone();
    ++w.seen["rollback"];
}

/// Returns the run of a new worker that can read the head, but no objects.
inline std::size_t start_without_objects(world& w, millis length = forever) {
    w.start();
    w.strike(w.around.runs.size() - 1, health::without_objects, length);
    return w.around.runs.size() - 1;
}

/// The usual random faults, and rollbacks, lost and unreadable objects, and uneven followers.
inline void play_followers(world& w, follower_settings& followers) {
    followers.is_steady = w.one_in(3);
    followers.are_uneven = true;
    w.around.has_failing_loads = true;
    play(w, [&] {
        choose_journals(w);
        choose_warm_up(w);
        if (followers.is_steady) w.options.interval = 100ms;
        for (millis at = w.between(3s, 15s); at < 35s; at += w.between(1s, 15s)) {
            w.after(at, [&w] { w.one_in(2) ? roll_back(w) : w.lose_object(w.between(1s, 5s)); });
            w.after(at, [&w] { choose_warm_up(w); });
        }
        if (w.one_in(2)) return;
        w.after(w.between(3s, 35s), [&w] {
            if (w.around.has_input) start_without_objects(w, w.between(1s, longest_fault));
        });
    });
}

/// A job without faults, in which no warm-up should time out.
inline follower_settings& prepare_calm_job(world& w) {
    w.options.has_journals = true;
    w.options.object_bytes = 2048;
    w.options.interval = 500ms;
    w.options.warm_up_timeout = 1min;
    w.around.restore_time = w.around.snapshot_time = w.around.commit_time = 0ms;
    w.around.disk_errors_until = 0s;
    w.around.keeps_states = true;
    return attach_followers(w);
}

/// The disks of a steady job have room for so many groups, and the budget says so.
inline void limit_disks(world& w, std::size_t groups) {
    w.around.disk_groups = groups;
    w.options.interval = 3s; // so that journals stay near their least size
    w.options.has_failover_copies = true;
    w.options.failover_budget_bytes = groups * keyed_tables::steady_bytes;
}

inline bool has_problem(world& w, std::size_t run, const std::string& event) {
    return std::ranges::count(w.checkpointer_of(run).status().problem_events, event) != 0;
}

/// Waits until the healthy workers are the members, and have committed.
inline void settle(world& w, millis limit = 50s) {
    w.await(limit, "the members do not change",
            [&] { return w.are_all_members() && w.stored().has_committed(); });
}

} // namespace checkpointer_simulation
