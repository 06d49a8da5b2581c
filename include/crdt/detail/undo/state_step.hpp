// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "anchor_index.hpp"
#include "causal_fields.hpp"
#include "field_step.hpp"
#include "step_insertions.hpp"

#include <array>
#include <cstddef>
#include <deque>
#include <initializer_list>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// What a gossip::changes works on.
struct changes_access {
    static auto& state(auto& change) { return change.state_; }
    static replica_id self(const auto& change) { return change.self_; }
};

/// One step of undo in a whole state: a field_step for each of its causal values.
template <class State, class Fields = causal_fields_of<State>>
class state_step;

template <class State, class... C>
class state_step<State, std::tuple<C&...>> {
    /// Calls f with the first element of each tuple, then with the second, and so on.
    template <class F, class... Tuple>
    static void zip(F f, Tuple&&... tuples) {
        for_each_field_index<State>(
            [&](auto index) { f(std::get<decltype(index)::value>(tuples)...); });
    }

public:
    using reversals = std::array<reversal, sizeof...(C)>;

    /// Watches a state for as long as it lives.
    class recorder {
    public:
        recorder(State& state, replica_id self) {
            zip([&](auto& each, auto& value) { each.begin(value, self); }, fields_,
                causal_fields(state));
        }
        void drop_survivors() {
            zip([](auto& each) { each.drop_survivors(); }, fields_);
        }
        void note(const reversals& undo) {
            zip([](auto& field, const reversal& each) { field.note(each); }, fields_, undo);
        }
        bool is_complete() {
            return std::apply([](auto&... each) { return (each.is_complete() && ...); }, fields_);
        }
        bool has_changed() {
            return std::apply([](auto&... each) { return (each.has_changed() || ...); }, fields_);
        }
        void add_cancelled_to(anchor_index& anchors) {
            zip([&](auto& each) { anchors.add_store(each.cancelled()); }, fields_);
        }

    private:
        friend state_step;
        std::tuple<field_recorder<C>...> fields_;
    };

    void add(recorder& update) {
        const auto add_field = [](auto& field, auto& of_update) {
            if (of_update.has_changed()) field.add(of_update);
        };
        zip(add_field, fields_, update.fields_);
    }
    /// To be called before add(), with the state that the update has left.
    void note_insertions(const State& state, recorder& update) {
        for_each_field_index<State>([&](auto index) {
            constexpr std::size_t i = decltype(index)::value;
            if constexpr (insertions::has_items(i))
                insertions_.template note<i>(state, std::get<i>(update.fields_).minted(), minted());
        });
    }
    /// What others have built on an item since its insertion still counts after an undo and a redo.
    void take_insertions(state_step& reverted) { insertions_ = std::move(reverted.insertions_); }
    void inherit(const reversals& undo) {
        insertions_.inherit(undo);
        zip([](auto& field, const reversal& each) { field.inherit(each); }, fields_, undo);
    }
    void exclude_pins(const reversals& undo) {
        zip([](auto& field, const reversal& each) { field.exclude_pins(each); }, fields_, undo);
    }

    bool seems_applied(const State& state) const {
        bool all = true;
        zip([&](const auto& field, const auto& value) { all = all && field.seems_applied(value); },
            fields_, causal_fields(state));
        return all;
    }
    bool is_applied(const State& state) const {
        bool all = true;
        zip([&](const auto& field, const auto& value) { all = all && field.is_applied(value); },
            fields_, causal_fields(state));
        return all;
    }

    bool restores_elements() const {
        return std::apply(
            [](const field_step<C>&... field) {
                return ((views_sequence<typename C::store::view> &&
                         field.cancelled().dot_count() != 0) ||
                        ...);
            },
            fields_);
    }
    void add_cancelled_to(anchor_index& anchors) const {
        zip([&](const auto& field) { anchors.add_store(field.cancelled()); }, fields_);
    }

    /// Sets `delta` to what reverts the step, and returns false if that is bottom. `stacks` has all
    /// steps of the history.
    bool invert(const State& state, replica_id self,
                std::initializer_list<const std::deque<state_step>*> stacks,
                const anchor_index& anchors, reversals& undo, State& delta) const {
        bool has_effect = false;
        for_each_field_index<State>([&](auto index) {
            constexpr std::size_t i = decltype(index)::value;
            const auto& value = std::get<i>(causal_fields(state));
            auto& change = std::get<i>(causal_fields(delta));
            change = std::get<i>(fields_).inverse(value, self, erased_by_others<i>(stacks), anchors,
                                                  undo[i]);
            has_effect = has_effect || !change.context().empty();
        });
        return has_effect;
    }
    /// Whether that delta removes a node, a row or an element that other users have built on.
    bool is_built_on(const State& state, replica_id self, const State& delta) const {
        return insertions_.are_built_on({state, delta, self, minted()});
    }
    static void apply(State& state, State& delta) {
        const auto apply_field = [](auto& value, auto& change) {
            if (!change.context().empty()) causal_access::apply(value, change);
        };
        zip(apply_field, causal_fields(state), causal_fields(delta));
    }

private:
    using insertions = step_insertions<State>;

    typename insertions::minted_dots minted() const {
        return std::apply([](const auto&... field) { return std::array{&field.minted()...}; },
                          fields_);
    }
    /// What other steps have erased in a sequence that this step has erased in, too.
    template <std::size_t I>
    auto erased_by_others(std::initializer_list<const std::deque<state_step>*> stacks) const {
        using store = typename std::tuple_element_t<I, std::tuple<C...>>::store;
        const auto has_erased = [](const state_step& step) {
            return std::get<I>(step.fields_).cancelled().dot_count() != 0;
        };
        std::vector<const store*> all;
        if (!views_sequence<typename store::view> || !has_erased(*this)) return all;
        for (const std::deque<state_step>* steps : stacks)
            for (const state_step& other : *steps)
                if (&other != this && has_erased(other))
                    all.push_back(&std::get<I>(other.fields_).cancelled());
        return all;
    }

    std::tuple<field_step<C>...> fields_;
    insertions insertions_;
};

} // namespace joinery::crdt::detail
