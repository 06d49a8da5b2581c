// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <ranges>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::keyed {

/// A transaction on a keyed state: its changes are kept or undone together.
///
/// Cost       while it is open, a table encodes each value before its first change.
class undo_log {
public:
    using step = std::function<void()>;

    bool is_open() const { return is_open_; }
    bool has_changes() const { return !undo_steps_.empty() || !deferred_steps_.empty(); }

    void begin() { is_open_ = true; }
    /// Returns false if it has this entry already. The key begins with its table's id.
    bool add_entry(std::uint32_t group, const std::string& key) {
        return entries_.emplace(group, key).second;
    }
    void on_undo(step restore) { undo_steps_.push_back(std::move(restore)); }
    /// For a change that nothing in the transaction reads.
    void defer(step change) { deferred_steps_.push_back(std::move(change)); }

    // Each of these closes it.
    void keep() {
        const undo_log closed = std::exchange(*this, {});
        for (const step& change : closed.deferred_steps_) change();
    }
    void undo() {
        const undo_log closed = std::exchange(*this, {});
        for (const step& restore : closed.undo_steps_ | std::views::reverse) restore();
    }
    /// For a state that must be restored anyway.
    void abandon() { *this = {}; }

private:
    bool is_open_ = false;
    std::set<std::pair<std::uint32_t, std::string>> entries_;
    std::vector<step> undo_steps_, deferred_steps_;
};

} // namespace joinery::stream::detail::keyed
