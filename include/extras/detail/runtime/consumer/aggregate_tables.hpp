// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../crdt/lattice.hpp"
#include "../../../../stream/keyed_state.hpp"
#include "../../../../wire/codec.hpp"
#include "window_sizes.hpp"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::extras::detail {

/// The tables of job-wide windows and totals, and which of their values this epoch has changed.
template <class Totals>
class aggregate_tables {
    using reserved = stream::detail::keyed::reserved_table;
    using total_table = stream::keyed_table<std::uint8_t, Totals>;

public:
    using window_table = stream::ordered_table<window_key, Totals>;

    /// A group's part of a window.
    struct part_size {
        std::uint32_t group = 0;
        window_key window = {};
        std::size_t bytes = 0;

        std::string name() const {
            return "the part of key group " + std::to_string(group) + " in " +
                   window_name(window.first);
        }
    };

    explicit aggregate_tables(stream::keyed_state& state)
        : open(add_table<window_table>(state, reserved::open_windows)),
          merged(add_table<window_table>(state, reserved::merged_windows)),
          marks(state.table<std::uint8_t, std::pair<std::int64_t, std::int64_t>>(
              reserved::window_marks)),
          drops_(state.table<std::uint8_t, std::int64_t>(reserved::totals_drops)),
          totals_(add_table<total_table>(state, reserved::totals)),
          transaction_(stream::detail::keyed::access::core_of(state).transaction) {}
    aggregate_tables(const aggregate_tables&) = delete;
    aggregate_tables& operator=(const aggregate_tables&) = delete;
    ~aggregate_tables() = default;

    window_table open;   ///< each group's parts that it has not sent
    window_table merged; ///< in group 0: the merge of the parts that have been sent
    /// For each group: the size of its windows or 0, and the time until which they are closed.
    stream::keyed_table<std::uint8_t, std::pair<std::int64_t, std::int64_t>> marks;

    /// A restore empties the windows and the total of each group whose last drop is earlier.
    std::uint32_t requested_drop = 0;
    std::uint32_t last_drop(std::uint32_t group) const {
        return static_cast<std::uint32_t>(drops_.find(group, 0).value_or(0));
    }
    /// After a restore. Returns whether the number is new to this group.
    bool note_drop(std::uint32_t group, std::uint32_t number) {
        if (number == 0 || last_drop(group) >= number) return false;
        drops_.put(group, 0, number);
        return true;
    }

    /// The group's first window that ends by `time`.
    static std::optional<std::pair<window_key, Totals>>
    first_until(const window_table& table, std::uint32_t group, std::int64_t time) {
        std::optional<std::pair<window_key, Totals>> first;
        const window_key limit(time, (std::numeric_limits<std::int64_t>::min)());
        table.scan(group, {}, limit, [&](const window_key& key, const Totals& value) {
            if (key.second <= time) first.emplace(key, value);
            return !first; // a longer window may hide shorter ones
        });
        return first;
    }

    /// Each change must then go through the table, which saves the former value.
    bool is_in_transaction() const { return transaction_.is_open(); }
    // The references hold until forget_changes(), or until a transaction is undone.
    Totals& update_window(std::uint32_t group, const window_key& key) {
        auto& windows = changes_[group].windows;
        const auto found = windows.find(key);
        if (found != windows.end())
            return is_in_transaction() ? open.update(group, key) : *found->second;
        if (is_in_transaction()) transaction_.on_undo([&windows, key] { windows.erase(key); });
        return *windows.emplace(key, &open.update(group, key)).first->second;
    }
    Totals& update_total(std::uint32_t group) {
        group_changes& changes = changes_[group];
        if (changes.total != nullptr)
            return is_in_transaction() ? total_table(totals_).update(group, 0) : *changes.total;
        if (is_in_transaction()) transaction_.on_undo([&changes] { changes.total = nullptr; });
        changes.total = &total_table(totals_).update(group, 0);
        changes.former_total_bytes = size_of(*changes.total);
        return *changes.total;
    }
    Totals total(std::uint32_t group) const {
        return total_table(totals_).find(group, 0).value_or(Totals{});
    }
    /// Whether total() leaves out fields of a newer program, which the table keeps.
    bool has_newer_total(std::uint32_t group) const {
        return totals_.has_unknown_fields(group, totals_.encode(0));
    }
    bool has_changed_total(std::uint32_t group) const {
        const auto found = changes_.find(group);
        return found != changes_.end() && found->second.total != nullptr;
    }
    /// At each seal and restore.
    void forget_changes() { changes_.clear(); }

    /// Throws std::length_error if this epoch has made a window or the total too large. Nothing is
    /// committed then that could not be sent. Returns the largest part that it has changed.
    part_size check_sizes(const Totals& committed_total, std::size_t max_bytes) const {
        part_size largest;
        std::optional<Totals> grown;
        for (const auto& [group, changes] : changes_) {
            for (const auto& [key, part] : changes.windows)
                if (const std::size_t bytes = size_of(*part); bytes > largest.bytes)
                    largest = {group, key, bytes};
            if (changes.total == nullptr || size_of(*changes.total) <= changes.former_total_bytes)
                continue;
            if (!grown) grown = committed_total;
            crdt::merge(*grown, *changes.total);
        }
        if (largest.bytes > max_bytes) refuse(largest.name(), largest.bytes, max_bytes);
        if (const std::size_t bytes = grown ? size_of(*grown) : 0; bytes > max_bytes)
            refuse("the running total", bytes, max_bytes);
        return largest;
    }
    static std::size_t size_of(const Totals& value) { return wire::encoded_size(value); }

private:
    struct group_changes {
        std::map<window_key, Totals*> windows;
        Totals* total = nullptr;
        std::size_t former_total_bytes = 0;
    };

    template <class Table>
    typename Table::layer& add_table(stream::keyed_state& state, reserved id) {
        auto& core = stream::detail::keyed::access::core_of(state);
        auto& layer = core.add_table<typename Table::layer>(static_cast<std::uint8_t>(id));
        layer.is_obsolete = [this](std::uint32_t group) { return is_obsolete(group); };
        return layer;
    }
    bool is_obsolete(std::uint32_t group) const {
        return requested_drop != 0 && last_drop(group) < requested_drop;
    }
    [[noreturn]] static void refuse(const std::string& name, std::size_t bytes, std::size_t most) {
        throw std::length_error("consumer: " + name + " has " + std::to_string(bytes) +
                                " bytes, and the checkpointer's head has room for " +
                                std::to_string(most) +
                                "; the epoch is discarded, so deploy a program that empties its "
                                "largest field");
    }

    stream::keyed_table<std::uint8_t, std::int64_t> drops_; ///< the number of each group's last
    typename total_table::layer& totals_;
    stream::detail::keyed::undo_log& transaction_;
    std::map<std::uint32_t, group_changes> changes_;
};

} // namespace joinery::extras::detail
