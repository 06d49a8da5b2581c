// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../crdt/lattice.hpp"
#include "../../../../stream/keyed_state.hpp"
#include "../../../../wire/codec.hpp"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// The start and the end of a window, in milliseconds since 1970.
using window_key = std::pair<std::int64_t, std::int64_t>;

inline std::string window_name(std::int64_t start) {
    return "the window that starts at " + std::to_string(start) + " ms since 1970";
}

/// The tables of job-wide windows and totals, and which of their values this epoch has changed.
template <class Totals>
class aggregate_tables {
    using reserved = stream::detail::keyed::reserved_table;

public:
    using window_table = stream::ordered_table<window_key, Totals>;

    explicit aggregate_tables(stream::keyed_state& state)
        : open(state.ordered_table<window_key, Totals>(reserved::open_windows)),
          merged(state.ordered_table<window_key, Totals>(reserved::merged_windows)),
          marks(state.table<std::uint8_t, std::pair<std::int64_t, std::int64_t>>(
              reserved::window_marks)),
          totals_(state.table<std::uint8_t, Totals>(reserved::totals)) {}

    window_table open;   ///< each group's parts that it has not sent
    window_table merged; ///< in group 0: the merge of the parts that have been sent
    /// For each group: the size of its windows or 0, and the time until which they are closed.
    stream::keyed_table<std::uint8_t, std::pair<std::int64_t, std::int64_t>> marks;

    /// The group's first window, if that ends by `time`.
    static std::optional<std::pair<window_key, Totals>>
    first_until(const window_table& table, std::uint32_t group, std::int64_t time) {
        std::optional<std::pair<window_key, Totals>> first;
        const window_key limit(time, (std::numeric_limits<std::int64_t>::min)());
        table.scan(group, {}, limit, [&](const window_key& key, const Totals& value) {
            if (key.second <= time) first.emplace(key, value);
            return false;
        });
        return first;
    }

    // The references hold until forget_changes().
    Totals& update_window(std::uint32_t group, const window_key& key) {
        auto& windows = changes_[group].windows;
        const auto found = windows.find(key.first);
        if (found != windows.end()) return *found->second;
        return *windows.emplace(key.first, &open.update(group, key)).first->second;
    }
    Totals& update_total(std::uint32_t group) {
        group_changes& changes = changes_[group];
        if (changes.total == nullptr) {
            changes.total = &totals_.update(group, 0);
            changes.former_total_bytes = size_of(*changes.total);
        }
        return *changes.total;
    }
    Totals total(std::uint32_t group) const { return totals_.find(group, 0).value_or(Totals{}); }
    bool has_changed_total(std::uint32_t group) const {
        const auto found = changes_.find(group);
        return found != changes_.end() && found->second.total != nullptr;
    }
    /// At each seal and restore.
    void forget_changes() { changes_.clear(); }

    /// Throws std::length_error if this epoch has made a window or the total too large. Nothing is
    /// committed then that could not be sent.
    void check_sizes(const Totals& committed_total, std::size_t max_bytes) const {
        const auto check = [&](const Totals& value, const auto& name) {
            if (const std::size_t size = size_of(value); size > max_bytes)
                throw std::length_error(
                    "consumer: " + name() + " has " + std::to_string(size) +
                    " bytes, and the checkpointer's head has room for " +
                    std::to_string(max_bytes) +
                    "; the epoch is discarded, so put less into it and start again");
        };
        std::optional<Totals> grown;
        for (const auto& each : changes_) {
            for (const auto& window : each.second.windows)
                check(*window.second, [&] {
                    return "the part of key group " + std::to_string(each.first) + " in " +
                           window_name(window.first);
                });
            const Totals* total = each.second.total;
            if (total == nullptr || size_of(*total) <= each.second.former_total_bytes) continue;
            if (!grown) grown = committed_total;
            crdt::merge(*grown, *total);
        }
        if (grown) check(*grown, [] { return std::string("the running total"); });
    }
    static std::size_t size_of(const Totals& value) { return wire::encoded_size(value); }

private:
    struct group_changes {
        std::map<std::int64_t, Totals*> windows; ///< by their start
        Totals* total = nullptr;
        std::size_t former_total_bytes = 0;
    };

    stream::keyed_table<std::uint8_t, Totals> totals_;
    std::map<std::uint32_t, group_changes> changes_;
};

} // namespace joinery::extras::detail
