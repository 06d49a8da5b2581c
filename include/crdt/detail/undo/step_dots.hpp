// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../causal_context.hpp"
#include "../causal/dot_view.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

struct amount;

/// In most stores a write replaces the others of its entry. The amounts of a counter add up.
template <class View>
inline constexpr bool adds_up = std::is_same_v<View, payload_view<amount>>;
template <class K, class Rest>
inline constexpr bool adds_up<keyed_view<K, Rest>> = adds_up<Rest>;

/// How the dots of a causal value relate to one step of undo.
struct step_dots {
    causal_context minted;     ///< by the step, or by an undo that has restored one of those
    causal_context beside;     ///< what the step left standing in the entries that it changed
    std::set<dot> overwritten; ///< what it cancelled in entries that it also wrote

    /// Whether a live dot in an entry that the step has changed came after the step.
    bool is_later(const dot& d) const { return !minted.contains(d) && !beside.contains(d); }
};

/// What has become of an entry since a step changed it.
template <class View>
class entry_status {
public:
    explicit entry_status(const step_dots& step) : step_(step) {}

    /// To be called with each live dot of the entry.
    void add(const dot& live) {
        has_minted_ = has_minted_ || step_.minted.contains(live);
        has_later_ = has_later_ || (!adds_up<View> && step_.is_later(live));
    }
    /// Whether a dot that the step cancelled may return: not if the entry was written since, and
    /// not if what the step wrote there was erased.
    bool may_restore(const dot& cancelled) const {
        return !has_later_ && (has_minted_ || !step_.overwritten.contains(cancelled));
    }

private:
    const step_dots& step_;
    bool has_minted_ = false;
    bool has_later_ = false;
};

/// The dot under which a counter's amount returns. It is the same for all replicas, or two undos
/// would add the amount twice. No two dots have one heir, and no writer has an heir's id.
///
/// A context is small if its dots are consecutive, but an heir can follow only one of two dots. In
/// the first generations, the *rows*, it follows the heir of the writer's previous dot, so a run of
/// amounts stays one interval. Later it follows the dot that it replaces, in a *column*, so further
/// undos add no interval.
inline dot heir_of_amount(const dot& old) {
    constexpr std::uint64_t row_size = std::uint64_t{1} << 40U;
    constexpr std::uint64_t first_row = std::uint64_t{1} << 61U;
    constexpr std::uint64_t row_count = 4;
    constexpr std::uint64_t column_size = std::uint64_t{1} << 14U;
    constexpr std::uint64_t first_column = std::uint64_t{1} << 62U;

    const std::uint64_t place = old.counter % row_size;
    if (old.counter >= first_column) {
        if ((old.counter + 1) % column_size != 0) return {old.replica, old.counter + 1};
    } else if (old.counter >= first_row) {
        const std::uint64_t row = (old.counter - first_row) / row_size;
        if (row + 1 < row_count) return {old.replica, old.counter + row_size};
        return {old.replica, first_column + place * column_size};
    }
    // A writer's dot, or the end of a column.
    const replica_id family = replica_id::of("restored amounts", old.replica.value);
    return {{wire::mix(family.value, old.counter / row_size)}, first_row + place};
}

/// The new dots that one undo gives to what it restores in one causal value.
class heirs {
public:
    heirs() = default;
    /// `seen` is the value's context.
    heirs(const causal_context& seen, replica_id self)
        : self_(self), first_(seen.last(self) + 1), next_(first_) {}

    /// Takes `heir` for an amount, which has had the dots from `old` up to that one. False if the
    /// undo has taken it already, for another of those dots.
    bool derive(const dot& old, const dot& heir) {
        runs_.push_back({{old.replica, old.counter, old.counter}, heir, false});
        for (dot at = heir_of_amount(old); at != heir; at = heir_of_amount(at)) passed_.add(at);
        return derived_.add(heir);
    }
    const causal_context& derived() const { return derived_; }

    dot next() const { return {self_, next_}; }
    /// Mints n dots, and returns the first. They replace those from `old` upwards, or downwards.
    /// Throws counter_exhausted.
    dot mint(const dot& old, std::uint64_t n = 1, bool is_descending = false) {
        if (n > max_count - (next_ - 1)) throw counter_exhausted();
        const dot first{self_, std::exchange(next_, next_ + n)};
        const std::uint64_t lowest = is_descending ? old.counter - (n - 1) : old.counter;
        runs_.push_back({{old.replica, lowest, lowest + (n - 1)}, first, is_descending});
        if (old.replica != self_)
            adopted_.add(causal_context::interval{self_, first.counter, next_ - 1});
        return first;
    }
    causal_context minted() const {
        causal_context all = derived_;
        if (next_ != first_) all.add(causal_context::interval{self_, first_, next_ - 1});
        return all;
    }
    /// The minted dots that replace those of other replicas.
    const causal_context& adopted() const { return adopted_; }

    /// To be called between the last mint() and the members below.
    void sort() {
        std::sort(runs_.begin(), runs_.end(),
                  [](const run& a, const run& b) { return a.last_old() < b.last_old(); });
    }
    /// The dots that have heirs.
    causal_context replaced() const {
        causal_context all = passed_;
        for (const run& each : runs_) all.add(each.old);
        return all;
    }
    /// Replaces the old dots in a context by their heirs.
    void rename(causal_context& dots) const {
        if (runs_.empty()) return;
        causal_context old, fresh;
        for (const causal_context::interval& range : dots.intervals()) {
            auto at = std::partition_point(runs_.begin(), runs_.end(), [&](const run& each) {
                return each.last_old() < dot{range.replica, range.first};
            });
            for (; at != runs_.end() && at->first_old() <= dot{range.replica, range.last}; ++at) {
                const std::uint64_t low = (std::max)(range.first, at->old.first);
                const std::uint64_t high = (std::min)(range.last, at->old.last);
                const std::uint64_t heir = at->heir_of(at->is_descending ? high : low);
                old.add(causal_context::interval{range.replica, low, high});
                fresh.add(
                    causal_context::interval{at->first_heir.replica, heir, heir + (high - low)});
            }
        }
        if (old.empty()) return;
        fresh.merge(dots.difference(old));
        dots = std::move(fresh);
    }

private:
    struct run {
        causal_context::interval old;
        dot first_heir;
        bool is_descending = false;

        dot first_old() const { return {old.replica, old.first}; }
        dot last_old() const { return {old.replica, old.last}; }
        std::uint64_t heir_of(std::uint64_t counter) const {
            return first_heir.counter + (is_descending ? old.last - counter : counter - old.first);
        }
    };

    replica_id self_;
    std::uint64_t first_ = 1;
    std::uint64_t next_ = 1;
    std::vector<run> runs_;
    causal_context derived_;
    causal_context adopted_;
    causal_context passed_; ///< the generations between an old dot and its derived heir
};

/// What one undo does to the dots of one causal value, beside cancelling those of its step.
struct reversal {
    heirs fresh;
    causal_context kept; ///< dots of the step that stay after all
    /// Dots that only write down what is shown already, and those that they cancel. A redo leaves
    /// them alone.
    causal_context pins, pinned;
    bool hides_node = false; ///< it removes a node of a tree, and leaves a child of that node
};

} // namespace joinery::crdt::detail
