// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "range_tree.hpp"
#include "rich_items.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace joinery::crdt::detail {

/// The brackets of a rich text, paired into ranges. It refers to their places and styles.
///
/// State      the brackets by id; a tree of ranges for each name; a tree of the names, each as the
///            range from its first bracket to its last; the turns; the clocks.
/// Invariant  it follows from the brackets alone. A range reaches from the first copy of its
///            opening bracket to the last copy of its closing one, and needs both in that order.
/// Cost       O(log n) for a bracket that comes or goes.
class range_index {
public:
    range_index() = default;
    range_index(const range_index&) = delete;
    range_index& operator=(const range_index&) = delete;
    ~range_index() = default;

    /// If either runs out of memory, the index can only be destroyed.
    void add(const rich_run& run) {
        for_brackets(run, [this](const sequence_place& place, const bracket& end) {
            const dot id = range_id(place, end);
            copies& same = by_id_[id];
            (end.opens() ? same.opening : same.closing).emplace(place, payload_of(end));
            if (end.opens()) ++turns_.try_emplace(turns_.end(), end.turn)->second;
            if (is_clock(end)) clocks_.insert(dot_of(place));
            pair_up(id, same);
        });
    }
    void remove(const rich_run& run) {
        for_brackets(run, [this](const sequence_place& place, const bracket& end) {
            const auto entry = by_id_.find(range_id(place, end));
            copies& same = entry->second;
            (end.opens() ? same.opening : same.closing).erase(place);
            if (end.opens() && --turns_[end.turn] == 0) turns_.erase(end.turn);
            if (is_clock(end)) clocks_.erase(dot_of(place));
            pair_up(entry->first, same);
            if (same.opening.empty() && same.closing.empty()) by_id_.erase(entry);
        });
    }

    /// Null unless both of its brackets are here.
    const mark_range* range(const dot& id) const {
        const auto found = by_id_.find(id);
        return found != by_id_.end() && found->second.range ? &*found->second.range : nullptr;
    }
    /// Null if the name has no range.
    const range_tree* ranges(std::string_view name) const {
        const auto found = by_name_.find(name);
        return found != by_name_.end() ? &found->second.ranges : nullptr;
    }
    /// Calls f(name, ranges) for the names that may have a range between two letters or around
    /// them. No place stands for an end of the text.
    template <class F>
    void for_names(const sequence_place& first, const sequence_place& last, F f) const {
        names_.for_each({{}, last}, {first, {}}, [&](const mark_range& extent) {
            f(extent.style->name, *ranges(extent.style->name));
        });
    }

    /// Calls f(dot, turn) for all brackets of a range; one that closes has no turn.
    template <class F>
    void for_copies(const mark_range& of, F f) const {
        const copies& same = by_id_.find(of.id)->second;
        for (const auto& [place, end] : same.opening) f(dot_of(place), std::optional(end.turn));
        for (const auto& [place, end] : same.closing)
            f(dot_of(place), std::optional<std::uint64_t>());
    }
    const std::set<dot>& clocks() const { return clocks_; }
    /// Of all opening brackets and clocks; 0 if there is none.
    std::uint64_t greatest_turn() const { return turns_.empty() ? 0 : turns_.rbegin()->first; }
    /// How many of them have it.
    std::size_t greatest_turn_count() const { return turns_.empty() ? 0 : turns_.rbegin()->second; }

private:
    struct payload {
        const mark_style* style = nullptr;
        std::uint64_t turn = 0;
    };
    struct by_place {
        bool operator()(const sequence_place& a, const sequence_place& b) const {
            return precedes(a, b);
        }
    };
    /// An undo by each of two users leaves two copies of a bracket.
    struct copies {
        std::map<sequence_place, payload, by_place> opening, closing;
        std::optional<mark_range> range;
    };
    struct name_entry {
        range_tree ranges;
        std::optional<mark_range> extent; ///< as it is in names_
    };

    static payload payload_of(const bracket& end) { return {end.style.get(), end.turn}; }
    static bool is_clock(const bracket& end) { return end.opens() && end.style->name.empty(); }
    static bool has_same_brackets(const std::optional<mark_range>& a,
                                  const std::optional<mark_range>& b) {
        return a && b ? is_same(a->open, b->open) && is_same(a->close, b->close) : !a && !b;
    }
    static std::optional<mark_range> range_of(const dot& id, const copies& same) {
        if (same.opening.empty() || same.closing.empty()) return std::nullopt;
        const auto& [open, first] = *same.opening.begin();
        const sequence_place& close = same.closing.rbegin()->first;
        if (first.style->name.empty() || precedes(close, open)) return std::nullopt;
        return mark_range{id, first.style, first.turn, open, close};
    }

    /// Brings the trees up to date after the brackets of an id have changed.
    void pair_up(const dot& id, copies& same) {
        const std::optional<mark_range> now = range_of(id, same);
        if (has_same_brackets(same.range, now)) return;
        if (same.range) {
            const auto named = by_name_.find(same.range->style->name);
            named->second.ranges.erase(*same.range);
            update_extent(named->second);
            if (named->second.ranges.empty()) by_name_.erase(named);
        }
        same.range = now;
        if (!now) return;
        name_entry& named = by_name_[now->style->name];
        named.ranges.insert(*same.range);
        update_extent(named);
    }
    void update_extent(name_entry& named) {
        std::optional<mark_range> now;
        if (!named.ranges.empty()) {
            now = named.ranges.first_to_open();
            now->close = named.ranges.last_to_close().close;
        }
        if (has_same_brackets(named.extent, now)) return;
        if (named.extent) names_.erase(*named.extent);
        named.extent = now;
        if (now) names_.insert(*named.extent);
    }

    std::map<dot, copies> by_id_;
    std::map<std::string, name_entry, std::less<>> by_name_;
    range_tree names_;
    std::map<std::uint64_t, std::size_t> turns_;
    std::set<dot> clocks_;
};

} // namespace joinery::crdt::detail
