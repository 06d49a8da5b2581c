// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../engine_parts.hpp"
#include "confirmation.hpp"
#include "electorate.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

namespace joinery::gossip::detail {

/// Tracks which updates have reached one level of safety, such as a majority.
///
/// Invariant  `ordered` confirms updates in order and never skips one, so an update that the peers
///            refuse blocks it. After `patience`, `bypass` asks about the updates that callers
///            still wait for, and skips the oldest of them each time it is blocked too.
struct quorum {
    static constexpr std::uint64_t patience = 5; ///< intervals

    explicit quorum(bool of_disks = false) : ordered(of_disks), bypass(of_disks) {}

    confirmation ordered;
    confirmation bypass;
    std::uint64_t left_out = 0; ///< the bypass is for later entries

    bool reached(std::uint64_t update, std::uint64_t item) {
        if (bypass.has(update) || ordered.reached(update, item)) return true;
        return ordered.waited > patience && update > left_out && bypass.reached(update, item);
    }
    bool is_due() const { return ordered.is_due() || bypass.is_due(); }
    template <class Counts>
    void settle(std::size_t needed, Counts counts, bool is_turn) {
        for (auto* each : {&ordered, &bypass}) {
            each->settle(needed, counts);
            if (is_turn && each->waits()) ++each->waited;
        }
        if (ordered.waited == 0) bypass.give_up();
        if (bypass.waited > patience) left_out = bypass.give_up();
    }
};

/// Which updates of a replica another process has, a majority, and the disks of a majority.
///
/// State      a quorum for each of the three; of whom a majority is needed.
/// Invariant  a question that a majority leaves open for long is reported once, until one answers.
template <class = void> // so that only a program with a replica compiles it
class quorums {
public:
    quorums(std::size_t expected, electorate known)
        : members(std::move(known)), expected_(expected) {}

    quorum another;
    quorum majority;
    quorum disks{true};
    electorate members; ///< they vote only without identity.expect

    std::size_t expected() const { return expected_; }
    bool follows_members() const { return expected_ == 0; }
    std::size_t others_for_majority() const {
        return (expected_ != 0 ? expected_ : 1 + members.size()) / 2;
    }
    bool is_due() const { return another.is_due() || majority.is_due() || disks.is_due(); }
    bool is_overdue() const { return overdue_; }

    void hear(const engine_parts::word& said, const std::string& name) {
        for (auto* each : {&another, &majority, &disks}) {
            each->ordered.hear(said, name);
            each->bypass.hear(said, name);
        }
    }
    /// Counts who has the updates. `is_turn` once an interval.
    void settle(peer_table& peers, bool is_turn) {
        another.settle(1, [](const std::string&) { return true; }, is_turn);
        const auto counts = [&](const std::string& holder) {
            return expected_ != 0 || members.contains(holder);
        };
        for (auto* each : {&majority, &disks}) each->settle(others_for_majority(), counts, is_turn);
        const bool overdue = majority.ordered.waited > patience || disks.ordered.waited > patience;
        if (!std::exchange(overdue_, overdue) && overdue)
            peers.tell(event_kind::majority_overdue, others_for_majority());
    }
    /// Asks about the updates up to the `entries`-th; `again`: also those who are silent.
    void ask(engine_parts& core, state_port& state, crdt::replica_id id, std::uint64_t entries,
             random& chance, bool again) {
        for (auto* level : {&another, &majority, &disks})
            for (auto* each : {&level->ordered, &level->bypass}) {
                const bool begins = each->is_due();
                if (begins) {
                    core.make_items(state);
                    each->begin(entries, core.dissemination.next_sequence - 1, chance.next());
                } else if (!again || !each->waits()) {
                    continue;
                }
                each->ask(core, id, (level == &another ? 1 : others_for_majority()) + spare,
                          !begins);
            }
    }

private:
    static constexpr std::size_t spare = 8;       ///< members asked beyond those needed
    static constexpr std::uint64_t patience = 25; ///< intervals

    std::size_t expected_;
    bool overdue_ = false;
};

} // namespace joinery::gossip::detail
