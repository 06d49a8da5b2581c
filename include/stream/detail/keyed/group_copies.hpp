// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../checkpointer/copy_source.hpp"
#include "group_state.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

namespace joinery::stream::detail::keyed {

/// The groups in the local store that this worker does not own. No table sees them.
class group_copies {
public:
    explicit group_copies(local_store& store) : store_(store) {}

    /// Takes a group that has moved away. The next catch-up continues or drops it.
    void add(std::unique_ptr<group_state> group) {
        const std::uint32_t id = group->id();
        groups_[id] = std::move(group);
    }
    /// Hands out the copy of a group, or else a group that is not loaded.
    std::unique_ptr<group_state> take(std::uint32_t id) {
        if (auto found = groups_.extract(id)) return std::move(found.mapped());
        needs_room_ = has_budget_;
        return std::make_unique<group_state>(store_, id);
    }
    /// Drops the copies that are not of this lineage; all, if a restore needs their room.
    void retain(std::uint64_t lineage) {
        for (const auto& [id, group] : groups_)
            if (needs_room_ || !group->has_lineage(lineage)) unwanted_.insert(id);
        needs_room_ = false;
        while (!unwanted_.empty()) drop_next();
    }
    void clear() { retain(0); }

    /// Returns what the copies lack.
    checkpointing::journal_offsets begin_catch_up(const checkpointing::catch_up& target) {
        cancel_catch_up();
        for (const auto& each : groups_)
            if (!target.journals.contains(each.first)) unwanted_.insert(each.first);
        for (const auto& [id, journal] : target.journals) {
            add(take(id));
            group_state& copy = *groups_.at(id);
            copy.restore(journal, target.lineage);
            if (!copy.is_loaded()) missing_[id] = copy.played();
        }
        has_budget_ = target.has_budget;
        needs_room_ = false;
        return missing_;
    }
    void cancel_catch_up() {
        if (!unwanted_.empty()) needs_room_ = has_budget_;
        unwanted_.clear();
        missing_.clear();
        playing_.reset();
    }
    /// Precondition: work() has returned 0.
    void stage(const checkpoint_part& part) {
        if (!missing_.contains(part.group)) return;
        groups_.at(part.group)->stage(part);
        playing_ = part.group;
    }
    /// Plays one run, or drops one group, which counts as a whole run. Returns the bytes.
    std::size_t work(std::size_t run_bytes) {
        if (unwanted_.empty()) return playing_ ? groups_.at(*playing_)->play(run_bytes) : 0;
        drop_next();
        return run_bytes;
    }

private:
    void drop_next() {
        const std::uint32_t id = *unwanted_.begin();
        store_.clear(id);
        groups_.erase(id);
        unwanted_.erase(id);
    }

    local_store& store_;
    std::map<std::uint32_t, std::unique_ptr<group_state>> groups_;
    bool has_budget_ = false;
    bool needs_room_ = false; ///< the store has a group that the budget has not counted

    // The present catch-up
    std::set<std::uint32_t> unwanted_;
    checkpointing::journal_offsets missing_;
    std::optional<std::uint32_t> playing_;
};

} // namespace joinery::stream::detail::keyed
