// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "group_state.hpp"
#include "table_id.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail::keyed {

/// What a key group stores about the latest drop of a table. It stays after the drop, so that a
/// program that still asks for that drop does not erase the next table with this id.
struct drop_marker {
    std::uint64_t number = 0;
    bool is_done = true;

    std::string encode() const {
        std::string bytes;
        append_varint(bytes, number);
        bytes += is_done ? '\1' : '\0';
        return bytes;
    }
    static drop_marker decode(std::string_view bytes) {
        wire::reader r(bytes_of(bytes));
        drop_marker marker{r.varint()};
        wire::get(r, marker.is_done);
        if (!r.ok() || r.left() != 0) refuse_journal("has an unknown format");
        return marker;
    }
};

/// Erases tables by ordinary tombstones, a slice with each seal.
///
/// Invariant  a group loses a table's entries first, then their timers, and last its type. So each
///            checkpoint has a valid table.
/// Cost       each entry is read once. A restore starts again at the table's first key, since a
///            group that 0.6 has written may have entries that are newer than the marker.
class table_dropper {
public:
    explicit table_dropper(std::size_t slice) : slice_(slice) {}

    /// Returns whether the request is new. It holds for each group of each later plan().
    bool request(std::uint8_t table, std::uint32_t number) {
        if (is_requested(table) && requested_.at(table) >= number) return false;
        requested_[table] = number;
        return true;
    }
    bool is_requested(std::uint8_t table) const { return requested_.contains(table); }
    /// A group that has yet to seal the end of this table's drop.
    std::optional<std::uint32_t> unfinished_group(std::uint8_t table) const {
        for (const auto& [group, tasks] : tasks_)
            if (tasks.contains(table)) return group;
        return std::nullopt;
    }
    bool is_dropping(std::uint8_t table, std::uint64_t committed_epoch) const {
        const auto last = last_epochs_.find(table);
        return (last != last_epochs_.end() && last->second > committed_epoch) ||
               unfinished_group(table);
    }

    void forget() {
        tasks_.clear();
        last_epochs_.clear();
    }
    /// Finds the drops that these groups have begun, and the requested ones that they have not.
    void plan(const std::vector<group_state*>& groups) {
        tasks_.clear();
        for (const group_state* group : groups) {
            group_tasks tasks = read_markers(*group);
            for (const auto& [table, number] : requested_) {
                task& drop = tasks[table];
                if (drop.marker.number >= number) continue;
                drop.marker = {number, false};
                drop.is_marker_stored = false;
            }
            std::erase_if(tasks, [](const auto& each) { return each.second.marker.is_done; });
            if (!tasks.empty()) tasks_[group->id()] = std::move(tasks);
        }
    }

    /// All groups of a seal share one slice.
    void begin_seal() { budget_ = slice_; }
    void seal(const group_state& group, std::uint64_t epoch, change_list& into) {
        const auto found = tasks_.find(group.id());
        if (found == tasks_.end()) return;
        for (auto& [table, drop] : found->second) {
            if (erase_entries(group, table, drop.cursor, into) &&
                erase_entries(group, table | table_id::index_bit, drop.cursor, into)) {
                erase_type(group, table, into);
                drop.marker.is_done = true;
                drop.is_marker_stored = false;
                last_epochs_[table] = epoch;
            }
            store_marker(table, drop, into);
        }
        std::erase_if(found->second, [](const auto& each) { return each.second.marker.is_done; });
        if (found->second.empty()) tasks_.erase(found);
    }

private:
    struct task {
        drop_marker marker = {};
        bool is_marker_stored = true;
        std::size_t marker_size = 0; ///< of its stored record
        std::string cursor = {};     ///< all of the table's keys before it are erased
    };
    using group_tasks = std::map<std::uint8_t, task>; ///< by table

    static std::string first_key_of(int table) { return {static_cast<char>(table)}; }

    static group_tasks read_markers(const group_state& group) {
        constexpr int markers = static_cast<int>(reserved_table::drops);
        group_tasks tasks;
        group.scan(first_key_of(markers), first_key_of(markers + 1), [&](const record& entry) {
            const auto table = static_cast<std::uint8_t>(entry.key.back());
            if (entry.key.size() != 2 || table < 1 || table > table_id::max_own)
                refuse_journal("has an unknown format");
            tasks[table] = {drop_marker::decode(entry.value), true, size_of(entry)};
            return true;
        });
        return tasks;
    }
    static void store_marker(std::uint8_t table, task& drop, change_list& into) {
        if (std::exchange(drop.is_marker_stored, true)) return;
        const std::string key = key_about(table, reserved_table::drops);
        const std::string value = drop.marker.encode();
        into.add({key, value}, drop.marker_size);
        drop.marker_size = size_of({key, value});
    }
    /// Returns whether no entry is left.
    bool erase_entries(const group_state& group, int table, std::string& cursor,
                       change_list& into) {
        const std::string from = (std::max)(cursor, first_key_of(table));
        const std::string end = first_key_of(table + 1);
        if (from >= end) return true;
        if (budget_ == 0) return false;
        cursor = end;
        group.scan(from, end, [&](const record& entry) {
            if (budget_ == 0) {
                cursor = entry.key;
                return false;
            }
            into.add({entry.key}, size_of(entry));
            budget_ -= (std::min)(size_of(entry) + sizeof(record), budget_);
            return true;
        });
        return cursor == end;
    }
    static void erase_type(const group_state& group, std::uint8_t table, change_list& into) {
        const auto timers = static_cast<std::uint8_t>(table | table_id::index_bit);
        for (const std::string& key :
             {key_about(table, reserved_table::catalog), key_about(timers, reserved_table::catalog),
              key_about(table, reserved_table::layouts)})
            if (const auto value = group.find(key)) into.add({key}, size_of({key, *value}));
    }

    std::size_t slice_;                                 ///< bytes of entries that one seal erases
    std::size_t budget_ = 0;                            ///< what is left of the slice
    std::map<std::uint8_t, std::uint32_t> requested_;   ///< the number of each table's drop
    std::map<std::uint32_t, group_tasks> tasks_;        ///< by group; none is done
    std::map<std::uint8_t, std::uint64_t> last_epochs_; ///< in which a group finished each table
};

} // namespace joinery::stream::detail::keyed
