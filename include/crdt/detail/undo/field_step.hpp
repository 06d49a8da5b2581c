// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../causal/causal.hpp"
#include "restore.hpp"
#include "step_dots.hpp"
#include "store_journal.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// Watches one causal value during one update.
template <class C>
class field_recorder {
public:
    field_recorder() = default;
    field_recorder(const field_recorder&) = delete;
    field_recorder& operator=(const field_recorder&) = delete;
    ~field_recorder() {
        if (value_ != nullptr) causal_access::cancelled(*value_).detach();
    }

    void begin(C& value, replica_id self) {
        if (causal_access::cancelled(value).has_journal())
            throw std::logic_error("an undo_history is already recording this update");
        causal_access::cancelled(value).attach(journal_);
        value_ = &value;
        self_ = self;
        last_before_ = value.context().last(self);
        count_before_ = live().dot_count();
    }
    /// After an exception, the journal may have dots that were not cancelled in the end.
    void drop_survivors() {
        std::vector<dot> survivors;
        cancelled().for_each([&](const dot& d, const auto&) {
            if (live().holds(d)) survivors.push_back(d);
        });
        for (const dot& d : survivors) cancelled().drop(d);
    }

    /// False if dots came or went unseen, by an assignment or a merge of other replicas' writes.
    bool is_complete() {
        const std::uint64_t added = value_->context().last(self_) - last_before_;
        return count_before_ + added == live().dot_count() + cancelled().dot_count();
    }

    const typename C::store& live() const { return causal_access::live(std::as_const(*value_)); }
    typename C::store& cancelled() { return journal_.cancelled(); }
    /// The update is this undo, whose new dots are not all of the writer's id.
    void note(const reversal& undo) { derived_ = undo.fresh.derived(); }
    causal_context minted() const {
        causal_context dots = derived_;
        if (const std::uint64_t last = value_->context().last(self_); last > last_before_)
            dots.add(causal_context::interval{self_, last_before_ + 1, last});
        return dots;
    }
    bool has_changed() {
        return value_->context().last(self_) != last_before_ || !derived_.empty() ||
               cancelled().dot_count() != 0;
    }

private:
    store_journal<typename C::store> journal_;
    C* value_ = nullptr;
    replica_id self_;
    causal_context derived_;
    std::uint64_t last_before_ = 0;
    std::size_t count_before_ = 0;
};

/// What one step of undo did to one causal value: the dots that it minted, and a copy of what it
/// cancelled.
template <class C>
class field_step {
    using store = typename C::store;
    using view = typename store::view;

public:
    /// Makes an update a part of the step.
    void add(field_recorder<C>& update) {
        const causal_context minted = update.minted();
        const store& journal = update.cancelled();
        if constexpr (!views_sequence<view>) drop_superseded(update.live(), journal, minted);
        dots_.minted.merge(minted);
        for (const auto& range : minted.intervals()) last_minted_ = dot{range.replica, range.last};

        const causal_context gone = store_shortcuts::live_dots(journal);
        if (const causal_context older = gone.difference(minted); !older.empty())
            witness_ = dot{older.intervals().back().replica, older.intervals().back().last};
        store_shortcuts::copy(cancelled_, journal, gone.difference(dots_.minted));
        if constexpr (!views_sequence<view>)
            for_each_changed_entry(update.live(), journal, minted,
                                   [&](const view& entry) { note_entry(update.live(), entry); });
    }

    /// False if the value was rolled back to before the step's last update, as far as O(log n) can
    /// tell.
    bool seems_applied(const C& value) const {
        return (!last_minted_ || value.context().contains(*last_minted_)) &&
               !(witness_ && causal_access::live(value).holds(*witness_));
    }
    /// The same after a look at all that the step has minted and cancelled.
    bool is_applied(const C& value) const {
        const causal_context gone = store_shortcuts::live_dots(cancelled_);
        const bool is_gone = gone.leq(value.context()) &&
                             store_shortcuts::live_dots(causal_access::live(value), gone).empty();
        return is_gone && dots_.minted.leq(value.context()) && seems_applied(value);
    }

    /// The delta that reverts the step; `others` is what other steps have cancelled in the value.
    C inverse(const C& value, replica_id self, std::vector<const store*> others,
              const anchor_index& anchors, reversal& undo) const {
        const store& live = causal_access::live(value);
        undo.fresh = heirs(value.context(), self);
        store restored;
        restore(restore_scope<store>{dots_, value.context(), anchors, live, cancelled_,
                                     std::move(others)},
                undo, restored);
        undo.fresh.sort();

        causal_context claimed =
            store_shortcuts::live_dots(live, dots_.minted.difference(undo.kept));
        // Else a replica that lacks the step, or has refused it, would show old and new dots.
        claimed.merge(undo.fresh.replaced());
        claimed.merge(undo.pinned);
        claimed.merge(undo.fresh.minted());
        return causal_access::make<C>(std::move(restored), std::move(claimed));
    }
    /// What the step added or left standing lives on under new dots.
    void inherit(const reversal& undo) {
        undo.fresh.rename(dots_.minted);
        undo.fresh.rename(dots_.beside);
    }
    /// For the step that was recorded from `undo`.
    void exclude_pins(const reversal& undo) {
        if (undo.pins.empty()) return;
        dots_.minted = dots_.minted.difference(undo.pins);
        for (const auto& range : undo.pinned.intervals())
            for (dot d{range.replica, range.first}; d.counter <= range.last; ++d.counter)
                store_shortcuts::drop_if_held(cancelled_, d);
    }

    const store& cancelled() const { return cancelled_; }
    const causal_context& minted() const { return dots_.minted; }

private:
    /// Calls f(view) for each entry that an update changed, and in which the step cancelled a dot.
    template <class F>
    void for_each_changed_entry(const store& live, const store& journal,
                                const causal_context& minted, F f) const {
        if (cancelled_.dot_count() == 0) return;
        journal.for_each_leaf([&](const view& entry) {
            if (cancelled_.has_leaf(entry)) f(entry);
        });
        live.for_each_in(minted, [&](const dot&, const view& entry) {
            if (cancelled_.has_leaf(entry) && !journal.has_leaf(entry)) f(entry);
        });
    }
    /// Another replica may write or erase an entry between two updates of one step. An undo then
    /// returns to what that replica left, so the step forgets the entry's older values.
    void drop_superseded(const store& live, const store& journal, const causal_context& minted) {
        std::vector<dot> superseded;
        for_each_changed_entry(live, journal, minted, [&](const view& entry) {
            entry_status<view> before_update(dots_);
            const auto add = [&](const dot& d, const auto&) {
                if (!minted.contains(d)) before_update.add(d);
            };
            live.for_leaf(entry, add);
            journal.for_leaf(entry, add);
            cancelled_.for_leaf(entry, [&](const dot& d, const auto&) {
                if (!before_update.may_restore(d)) superseded.push_back(d);
            });
        });
        for (const dot& d : superseded) store_shortcuts::drop_if_held(cancelled_, d);
    }
    void note_entry(const store& live, const view& entry) {
        bool is_written = false;
        live.for_leaf(entry, [&](const dot& d, const auto&) {
            if (dots_.minted.contains(d))
                is_written = true;
            else
                dots_.beside.add(d);
        });
        cancelled_.for_leaf(entry, [&](const dot& d, const auto&) {
            if (is_written)
                dots_.overwritten.insert(d);
            else
                dots_.overwritten.erase(d);
        });
    }

    store cancelled_;
    step_dots dots_;
    std::optional<dot> last_minted_;
    std::optional<dot> witness_; ///< a dot that the step's latest erasure cancelled
};

} // namespace joinery::crdt::detail
