// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../crdt/entries.hpp"
#include "../../crdt/lattice.hpp"
#include "equality.hpp"

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::testing::detail {

template <class State>
std::set<crdt::entry_id> entries_of(const State& state) {
    std::set<crdt::entry_id> ids;
    crdt::for_each_entry(state, [&](crdt::entry_id id, const wire::digest&) { ids.insert(id); });
    return ids;
}

/// The updates of all writers in the order in which they were made, and what a reader could see if
/// each of them arrived whole or not at all.
template <class State>
class update_history {
public:
    void add(const State& delta) {
        deltas_.push_back(delta);
        written_.push_back(entries_of(delta));
    }
    void retract(const State& delta) {
        for (std::size_t n = 0; n < deltas_.size(); ++n) {
            if (deltas_[n] != delta) continue;
            deltas_[n] = State{};
            written_[n].clear();
            return;
        }
    }

    /// `before`, joined with each update that `now` has all of. Precondition: before <= now.
    State advance(State before, const State& now) const {
        for (std::size_t n = deltas_.size(); n-- > 0;)
            if (crdt::leq(deltas_[n], now) && crdt::merge(before, deltas_[n]) && before == now)
                break;
        return before;
    }
    /// An entry of `before` that `now` lacks, although no choice of whole updates takes it away.
    std::optional<crdt::entry_id> lost_entry(const State& before, const State& now) const {
        const auto left = entries_of(now);
        for (const crdt::entry_id id : entries_of(before))
            if (!left.contains(id) && entries_of(crdt::join(before, against(id))).contains(id))
                return id;
        return std::nullopt;
    }
    /// Names the updates that wrote an entry, counted from 1.
    std::string writers(crdt::entry_id id) const {
        std::string text = "it was written by the updates";
        for (std::size_t n = 0; n < written_.size(); ++n)
            if (written_[n].contains(id)) text += " " + std::to_string(n + 1);
        return text;
    }

private:
    /// The greatest join of updates that lacks the entry: all that do not write it, and the writes
    /// that lead to a remove. Only later writes replace one, so one backward pass is enough.
    State against(crdt::entry_id id) const {
        State all{};
        for (std::size_t n = 0; n < deltas_.size(); ++n)
            if (!written_[n].contains(id)) crdt::merge(all, deltas_[n]);
        for (std::size_t n = deltas_.size(); n-- > 0;) {
            if (!written_[n].contains(id)) continue;
            State more = crdt::join(all, deltas_[n]);
            if (!entries_of(more).contains(id)) all = std::move(more);
        }
        return all;
    }

    std::vector<State> deltas_;
    std::vector<std::set<crdt::entry_id>> written_; ///< by each delta
};

} // namespace joinery::testing::detail
