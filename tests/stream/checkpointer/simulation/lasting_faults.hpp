// SPDX-License-Identifier: Apache-2.0
#pragma once

// Schedules with a fault that stays until the end. They check the two bounds that the reference
// gives under "Progress".

#include "schedule.hpp"

#include <array>

namespace checkpointer_simulation {

struct lasting_fault {
    const char* name;
    /// Gets the healthy workers: the members in their order, then the others. Returns the victims.
    world::run_list (*inflict)(world&, const world::run_list&);
    /// A problem names the cause if it has one of these events, or waits for a victim.
    std::vector<std::string> events;
};

inline world::run_list cut_link(world& w, std::size_t from, std::size_t to, bool is_two_way) {
    w.cut_for_good(from, to);
    if (is_two_way) w.cut_for_good(to, from);
    return {from, to};
}
inline std::size_t any_follower(world& w, const world::run_list& runs) {
    return runs.at(1 + w.below(runs.size() - 1));
}
template <health Fault>
world::run_list strike_one(world& w, const world::run_list& runs) {
    const std::size_t run = w.any_of(runs);
    w.strike(run, Fault);
    return {run};
}
/// Spares fewer workers than a generation needs.
template <health Fault>
world::run_list strike_most(world& w, const world::run_list& runs) {
    world::run_list victims = runs;
    for (std::size_t spared = 1; spared < w.options.min_members; ++spared)
        std::erase(victims, w.any_of(victims));
    for (const std::size_t run : victims) w.strike(run, Fault);
    return victims;
}

inline const std::array<lasting_fault, 12> lasting_faults{{
    {"cut from the leader",
     [](world& w, const world::run_list& runs) {
         return cut_link(w, runs[0], any_follower(w, runs), false);
     },
     {"too_few_workers"}},
    {"cut to the leader",
     [](world& w, const world::run_list& runs) {
         return cut_link(w, any_follower(w, runs), runs[0], false);
     },
     {"too_few_workers"}},
    {"two-way cut at the leader",
     [](world& w, const world::run_list& runs) {
         return cut_link(w, runs[0], any_follower(w, runs), true);
     },
     {"too_few_workers"}},
    {"one-way cut between followers",
     [](world& w, const world::run_list& runs) {
         w.around.cuts_shuffle = true;
         return w.one_in(2) ? cut_link(w, runs[1], runs.back(), false)
                            : cut_link(w, runs.back(), runs[1], false);
     },
     {"too_few_workers"}},
    {"two-way cut between followers",
     [](world& w, const world::run_list& runs) {
         w.around.cuts_shuffle = true;
         return cut_link(w, runs[1], runs.back(), true);
     },
     {"too_few_workers"}},
    {"worker without the store", strike_one<health::without_store>, {"head_unreadable"}},
    {"read-only worker",
     strike_one<health::read_only>,
     {"store_unwritable", "head_unwritable", "transfer_failed"}},
    {"hung worker", strike_one<health::hung>, {"restore_overdue"}},
    {"too few workers", strike_most<health::dead>, {"too_few_workers"}},
    {"too few with the store", strike_most<health::without_store>, {"head_unreadable"}},
    {"too few that can write",
     strike_most<health::read_only>,
     {"store_unwritable", "head_unwritable", "transfer_failed"}},
    {"too few that do not hang", strike_most<health::hung>, {"restore_overdue"}},
}};

/// Judges the wait for each commit, while no fault but the lasting one is left.
class progress_oracle {
public:
    progress_oracle(world& w, const lasting_fault& fault, world::run_list victims)
        : world_(w), fault_(fault), victims_(std::move(victims)) {
        begin_wait();
    }

    /// If several workers hang in their restores, these may only be slow.
    bool is_promised() const {
        return world_.can_commit() && world_.those(health::hung).size() <= 1;
    }
    bool has_named_cause() const { return has_named_cause_; }

    void check() {
        if (world_.stored().epoch != epoch_) begin_wait();
        const stream::checkpointer_options& options = world_.options;
        const auto waited = world_.now() - since_ - options.interval;
        if (is_promised()) {
            expect(waited <= 5 * timeout_ + options.head_timeout + 20 * options.roll_call,
                   "no commit comes within the bound");
        } else if (waited > timeout_ + 4 * options.roll_call) {
            expect(is_cause_named(), "no worker names the cause");
            has_named_cause_ = true;
        }
    }

private:
    void begin_wait() {
        epoch_ = world_.stored().epoch;
        since_ = world_.now();
        timeout_ =
            std::max(world_.stored().timeout(), stream::detail::epoch_timeout_of(world_.options));
    }
    bool is_cause_named() const {
        for (std::size_t run = 0; run < world_.around.runs.size(); ++run) {
            if (world_.state_of(run) == health::dead) continue;
            const stream::checkpointer_status status = world_.checkpointer_of(run).status();
            for (const std::string& event : status.problem_events)
                if (std::ranges::count(fault_.events, event) != 0) return true;
            if (waits_for_victim(status.stall_cause)) return true;
        }
        return false;
    }
    /// The cause lists the awaited workers, or quotes those that the last generation waited for.
    bool waits_for_victim(std::string cause) const {
        const std::size_t list = std::min(cause.find("waits for"), cause.find("waiting for"));
        std::ranges::replace(cause, ')', ',');
        cause += ',';
        return std::ranges::any_of(victims_, [&](std::size_t run) {
            const std::string name = " w" + std::to_string(world_.around.runs[run].node) + ',';
            return cause.find(name, list) != std::string::npos;
        });
    }

    world& world_;
    const lasting_fault& fault_;
    world::run_list victims_;
    std::uint64_t epoch_ = 0;
    millis since_{0};
    gossip::duration timeout_{0}; ///< when the wait began
    bool has_named_cause_ = false;
};

inline void choose_lasting_settings(world& w, const lasting_fault& fault) {
    choose_settings(w);
    const bool kills = fault.inflict == strike_most<health::dead>;
    if (w.one_in(4) || kills) w.options.min_members = 2 + w.below(2);
    w.has_seeds = w.has_seeds || w.options.min_members > 1;
    if (w.one_in(4)) w.options.head_read_interval = w.between(1s, 20s);
    if (w.one_in(8)) w.options.interval = w.between(1s, 10s);
    w.around.cuts_shuffle = w.one_in(2);
    if (w.one_in(2)) w.around.shuffle_timeout = forever;
}

/// At least three healthy workers: the members in their order, then the others.
inline world::run_list healthy_workers(world& w) {
    while (w.those(health::well).size() < 3) w.start();
    world::run_list runs = w.those(health::well);
    const world::run_list members = w.members();
    std::ranges::stable_sort(runs, {}, [&](std::size_t run) {
        return std::ranges::find(members, run) - members.begin();
    });
    return runs;
}

/// The fault strikes a job that runs well, or one in which passing faults are still under way.
inline void
play_lasting(world& w, const lasting_fault& fault, const std::function<void()>& adjust = [] {}) {
    choose_lasting_settings(w, fault);
    adjust();
    w.start(w.one_in(16) ? 10 : 3 + w.below(3));
    w.run_for(w.between(2s, 4s));
    const bool has_passing_faults = w.one_in(3);
    while (has_passing_faults && w.now() < 10s) {
        disturb(w);
        w.run_for(w.between(0ms, 3s));
    }
    w.store.mishaps = 0;
    w.network.set_faults({.delay_max = 10ms});
    for (const auto& each : w.clones) w.strike(each.first, health::dead);
    if (!has_passing_faults) w.run_for(w.between(1s, 3s));

    w.log("lasting", fault.name);
    const world::run_list victims = fault.inflict(w, healthy_workers(w));
    const std::uint64_t generation = w.stored().generation;
    if (has_passing_faults) w.run_for(longest_fault);

    // A job that can commit goes on to its end, at which the world counts the output.
    progress_oracle progress(w, fault, victims);
    const millis end = w.now() + 20s;
    while (!w.stored().is_finished &&
           (w.now() < end || progress.is_promised() || !progress.has_named_cause())) {
        w.around.has_input = w.now() < end;
        w.run_for(200ms);
        progress.check();
        expect(w.now() < end + 30min, "the job never finishes");
    }
    const char* outcome = progress.has_named_cause()           ? ", named"
                          : w.stored().generation > generation ? ", overcome"
                                                               : ", harmless";
    ++w.seen[std::string("lasting ") + fault.name + outcome];
}

} // namespace checkpointer_simulation
