// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/shared/footprint.hpp"
#include "detail/undo/state_step.hpp"
#include "struct.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <deque>
#include <type_traits>
#include <utility>

namespace joinery::crdt {

/// One user's undo and redo, for a causal type or a struct of them. The history is local, and an
/// undo is an ordinary delta. Its members return a function, and nothing happens until that is
/// passed to an update of a document, an engine or a replica, or is called with (state, id):
///
///     doc.update(me, history.record(&board::nodes, move_card));
///     doc.update(me, history.undo());
///
/// Fields that are not causal, such as a g_counter or an lww_map, are not undone. A history serves
/// one whole state and one replica id, and must outlive the functions that it returns.
///
/// State      for each step the dots that it minted, and a copy of what it cancelled. Once an undo
///            has restored text, also a copy of the state's anchors.
/// Invariant  an undo leaves later writes of others alone, and what they have built on. Anchors in
///            the state keep their elements. The history clears itself if the state was rolled back
///            behind it, or if the id has changed.
/// Cost       recording O(log n) for each dot of the entries that change; an undo the same, and
///            O(steps). One that restores text also reads the anchors that are new in causal
///            fields, and all those in other fields.
template <class State>
class undo_history {
    static_assert(detail::has_causal_field<State>,
                  "undo_history needs a causal type, such as text, ordered_tree, or_set, or_map or "
                  "row_map, or a struct that has one");

public:
    /// Keeps the last 100 steps.
    undo_history() = default;
    explicit undo_history(std::size_t max_steps) : max_steps_(max_steps) {}

    /// Wraps the function of an update, f(state&, id) or f(changes&), so that it becomes a new
    /// step, and nothing is left to redo. An update that changes nothing is no step. If f throws,
    /// what it has changed belongs to the step. The history is cleared if memory runs out for the
    /// step itself, or if f assigns a value or merges other replicas' writes instead of calling
    /// mutators.
    template <class F>
    [[nodiscard]] auto record(F f) {
        return recording(std::move(f), false);
    }
    /// The same for f(field&, id) on one field of a struct, named as `&board::nodes`.
    template <class Field, std::same_as<State> Struct, class F>
    [[nodiscard]] auto record(Field Struct::* field, F f) {
        return recording(on_field(field, std::move(f)), false);
    }
    /// As record(), but the update joins the last step: a further letter of a word, or another
    /// field. After an undo, a redo or a record() without effect, it begins a step.
    template <class F>
    [[nodiscard]] auto extend(F f) {
        return recording(std::move(f), true);
    }
    template <class Field, std::same_as<State> Struct, class F>
    [[nodiscard]] auto extend(Field Struct::* field, F f) {
        return recording(on_field(field, std::move(f)), true);
    }

    /// The function of an update that reverts the last step. It skips a step of which nothing is
    /// left. It also skips one that added a node or a row which another user has since moved or
    /// written into, or below which other nodes now stand. Its delta is bottom if no step remains.
    [[nodiscard]] auto undo() {
        return detail::in_place{[this](State& state, replica_id self) {
            State delta{};
            begin_update(state, self);
            while (can_undo() && !revert(state, undo_steps_, redo_steps_, delta)) {}
            return delta;
        }};
    }
    /// The function of an update that reverts the last undo. It skips none, so n undos and n redos
    /// end where they began. But it changes nothing if it would erase a node or a row that another
    /// user has built on since that undo.
    [[nodiscard]] auto redo() {
        return detail::in_place{[this](State& state, replica_id self) {
            State delta{};
            begin_update(state, self);
            if (can_redo()) revert(state, redo_steps_, undo_steps_, delta);
            return delta;
        }};
    }

    /// Whether a step is stored. Others may since have overwritten all of it.
    bool can_undo() const { return !undo_steps_.empty(); }
    bool can_redo() const { return !redo_steps_.empty(); }
    /// Forgets all steps. Call it when the state is replaced by another.
    void clear() noexcept {
        undo_steps_.clear();
        redo_steps_.clear();
        anchors_.clear();
        is_step_open_ = false;
    }

private:
    using step = detail::state_step<State>;
    using recorder = typename step::recorder;

    template <class Field, class Struct, class F>
    static auto on_field(Field Struct::* field, F f) {
        static_assert(detail::has_causal_field<Field>,
                      "only causal types can be undone: for an lww_map take an or_map of "
                      "mv_register, for a counter causal_counter, for a tree ordered_tree");
        return detail::in_place{[field, f = std::move(f)](State& state, replica_id self) mutable {
            State delta{};
            delta.*field = detail::update_call::run(f, state.*field, self);
            return delta;
        }};
    }
    template <class F>
    auto recording(F f, bool extends) {
        if constexpr (std::invocable<F&, State&, replica_id>) {
            return detail::in_place{
                [this, f = std::move(f), extends](State& state, replica_id self) mutable {
                    State delta{};
                    run(state, self, extends,
                        [&] { delta = detail::update_call::run(f, state, self); });
                    return delta;
                }};
        } else {
            return [this, f = std::move(f), extends](auto& change) mutable {
                using access = detail::changes_access;
                this->run(access::state(change), access::self(change), extends, [&] { f(change); });
            };
        }
    }

    /// A rollback takes the latest updates away, so it shows in the latest step.
    void begin_update(const State& state, replica_id self) {
        const auto is_stale = [&](const std::deque<step>& steps) {
            return !steps.empty() && !steps.back().seems_applied(state);
        };
        if (self != self_ || is_stale(undo_steps_) || is_stale(redo_steps_)) clear();
        self_ = self;
    }
    template <class F>
    void clear_on_failure(F f) {
        try {
            f();
        } catch (...) {
            clear();
            throw;
        }
    }

    template <class Update>
    void run(State& state, replica_id self, bool extends, Update update) {
        begin_update(state, self);
        is_step_open_ = is_step_open_ && extends;
        recorder recorded(state, self);
        try {
            update();
        } catch (...) {
            clear_on_failure([&] {
                recorded.drop_survivors();
                add(state, recorded);
            });
            throw;
        }
        clear_on_failure([&] { add(state, recorded); });
    }
    void add(const State& state, recorder& recorded) {
        if (!recorded.is_complete()) return clear();
        if (!recorded.has_changed() || max_steps_ == 0) return;
        redo_steps_.clear();
        if (!std::exchange(is_step_open_, true) || undo_steps_.empty()) undo_steps_.emplace_back();
        undo_steps_.back().note_insertions(state, recorded);
        undo_steps_.back().add(recorded);
        keep_anchors(recorded);
        if (undo_steps_.size() > max_steps_) undo_steps_.pop_front();
    }

    /// The anchors that an update has cancelled may return later than their text.
    void keep_anchors(recorder& recorded) {
        if (anchors_.is_built()) recorded.add_cancelled_to(anchors_);
        anchors_.clear_if_stale();
    }
    void update_anchors(const State& state) {
        if (!anchors_.is_built())
            for (const std::deque<step>* steps : {&undo_steps_, &redo_steps_})
                for (const step& each : *steps) each.add_cancelled_to(anchors_);
        anchors_.update(state);
    }

    /// Reverts the last step of `from`, and pushes the step that reverts that onto `to`. Returns
    /// false if nothing was left of it, or if it was skipped.
    bool revert(State& state, std::deque<step>& from, std::deque<step>& to, State& delta) {
        is_step_open_ = false;
        if (!from.back().is_applied(state)) {
            clear();
            return false;
        }
        recorder recorded(state, self_);
        if (from.back().restores_elements()) update_anchors(state);
        typename step::reversals reversals;
        bool has_effect = false;
        try {
            has_effect = from.back().invert(state, self_, {&from, &to}, anchors_, reversals, delta);
        } catch (const no_place_left&) {
            from.pop_back(); // it would block all older steps
            throw;
        }
        const bool is_undo = &from == &undo_steps_;
        const bool hides_node = std::any_of(reversals.begin(), reversals.end(),
                                            [](const auto& each) { return each.hides_node; });
        if ((is_undo && (!has_effect || hides_node)) ||
            from.back().is_built_on(state, self_, delta)) {
            from.pop_back();
            delta = State{};
            return false;
        }

        clear_on_failure([&] {
            step::apply(state, delta);
            step& inverse = to.emplace_back();
            inverse.take_insertions(from.back());
            from.pop_back();
            for (std::deque<step>* steps : {&from, &to})
                for (step& each : *steps) each.inherit(reversals);
            recorded.note(reversals);
            if (is_undo) inverse.note_insertions(state, recorded);
            inverse.add(recorded);
            inverse.exclude_pins(reversals);
            keep_anchors(recorded);
        });
        return has_effect;
    }

    std::size_t max_steps_ = 100;
    std::deque<step> undo_steps_, redo_steps_;
    detail::anchor_index anchors_;
    replica_id self_;
    bool is_step_open_ = false; ///< whether extend() joins the last of undo_steps_
};

} // namespace joinery::crdt
