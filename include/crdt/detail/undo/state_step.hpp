// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/fields.hpp"
#include "field_step.hpp"

#include <array>
#include <cstddef>
#include <deque>
#include <initializer_list>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// A tuple of references to the causal values in a state, however deep in structs they lie.
template <class S>
auto causal_fields(S& state) {
    using type = std::remove_const_t<S>;
    if constexpr (causal_type<type>)
        return std::tie(state);
    else if constexpr (wire::reflected<type>)
        return [&]<class... Field>(wire::fields<Field...>) {
            return std::tuple_cat(causal_fields(Field::get(state))...);
        }(wire::fields_of<type>{});
    else
        return std::tuple<>();
}
template <class S>
using causal_fields_of = decltype(causal_fields(std::declval<S&>()));
template <class S>
inline constexpr bool has_causal_field = std::tuple_size_v<causal_fields_of<S>> != 0;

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
    /// Calls f(index) for each causal value; `index` is a constant.
    template <class F>
    static void for_each_index(F f) {
        [&]<std::size_t... I>(std::index_sequence<I...>) {
            (f(std::integral_constant<std::size_t, I>{}), ...);
        }(std::index_sequence_for<C...>{});
    }
    /// Calls f with the first element of each tuple, then with the second, and so on.
    template <class F, class... Tuple>
    static void zip(F f, Tuple&&... tuples) {
        for_each_index([&](auto index) { f(std::get<decltype(index)::value>(tuples)...); });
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
    void inherit(const reversals& undo) {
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

    /// Sets `delta` to what reverts the step, and returns false if that is bottom. `stacks` has all
    /// steps of the history.
    bool invert(const State& state, replica_id self,
                std::initializer_list<const std::deque<state_step>*> stacks, reversals& undo,
                State& delta) const {
        bool has_effect = false;
        for_each_index([&](auto index) {
            constexpr std::size_t i = decltype(index)::value;
            const auto& value = std::get<i>(causal_fields(state));
            auto& change = std::get<i>(causal_fields(delta));
            change =
                std::get<i>(fields_).inverse(value, self, erased_by_others<i>(stacks), undo[i]);
            has_effect = has_effect || !change.context().empty();
        });
        return has_effect;
    }
    static void apply(State& state, State& delta) {
        const auto apply_field = [](auto& value, auto& change) {
            if (!change.context().empty()) causal_access::apply(value, change);
        };
        zip(apply_field, causal_fields(state), causal_fields(delta));
    }

private:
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
};

} // namespace joinery::crdt::detail
