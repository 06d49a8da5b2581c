// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/error.hpp"
#include "../crdt/lattice.hpp"
#include "../crdt/replica_id.hpp"
#include "detail/state/state_port.hpp"

#include <concepts>
#include <exception>
#include <type_traits>
#include <utility>

namespace joinery::gossip {

namespace detail {

/// The first line of an error that says what is wrong with the function of an update.
template <class F, class State>
struct update_check {
    static constexpr bool holds = std::is_invocable_r_v<State, F&, State&, crdt::replica_id>;
    static_assert(holds,
                  "the function of update() takes (state&, replica_id) and returns the delta "
                  "of its one change: `return s.add(id, x);`");
};

template <class F, class State>
inline constexpr bool returns_delta = update_check<F, State>::holds;

/// Calls f(id), which writes under that id. If others claim all numbers of it, so that f has none
/// left, it is called with other(), which `id` then becomes.
template <class Other, class F>
auto write_under(crdt::replica_id& id, const Other& other, F&& f) {
    try {
        return f(id);
    } catch (const crdt::counter_exhausted&) {
        const crdt::replica_id fresh = other();
        auto made = f(fresh);
        id = fresh;
        return made;
    }
}

} // namespace detail

/// Several changes of a state that become one update: change(&cart::items, f) calls f(items, id),
/// which makes exactly one mutator call and returns its delta.
template <class State>
class changes {
public:
    /// `other` gives another id to write under if `self` has no numbers left. `*had_no_effect` is
    /// set if one of the changes returns bottom.
    changes(State& state, crdt::replica_id& self, detail::function_ref<crdt::replica_id()> other,
            bool* had_no_effect = nullptr)
        : state_(state), self_(self), other_(other), had_no_effect_(had_no_effect) {}

    template <class Field, class F>
    void operator()(Field State::*field, F f) {
        static_assert(detail::returns_delta<F, Field>);
        const bool earlier = std::exchange(is_torn_, true);
        const Field delta = detail::write_under(
            self_, other_, [&](crdt::replica_id as) { return Field(f(state_.*field, as)); });
        note(delta);
        crdt::extend(delta_.*field, delta);
        is_torn_ = earlier;
    }
    /// The same for a state that is no struct.
    template <class F>
    void operator()(F f) {
        static_assert(detail::returns_delta<F, State>);
        const bool earlier = std::exchange(is_torn_, true);
        const State delta = detail::write_under(
            self_, other_, [&](crdt::replica_id as) { return State(f(state_, as)); });
        note(delta);
        crdt::extend(delta_, delta);
        is_torn_ = earlier;
    }
    const State& delta() const { return delta_; }
    /// Whether the function of a change has thrown, so that the state may have more than delta().
    bool is_torn() const { return is_torn_; }

private:
    template <class Delta>
    void note(const Delta& delta) {
        if (had_no_effect_ != nullptr && delta == Delta{}) *had_no_effect_ = true;
    }

    State& state_;
    crdt::replica_id& self_;
    detail::function_ref<crdt::replica_id()> other_;
    bool* had_no_effect_;
    bool is_torn_ = false;
    State delta_{};
};

namespace detail {

/// Runs the function of an update, in either form, and returns its delta. Changes that were
/// recorded stand even if it throws, so that exception waits in `thrown` until they are spread.
template <class State, class F, class Other>
State run_update(F& f, State& state, crdt::replica_id& self, const Other& other,
                 std::exception_ptr& thrown) {
    if constexpr (std::invocable<F&, State&, crdt::replica_id>) {
        static_assert(returns_delta<F, State>);
        return write_under(self, other, [&](crdt::replica_id as) { return State(f(state, as)); });
    } else {
        changes<State> change(state, self, other);
        try {
            f(change);
        } catch (...) {
            thrown = std::current_exception();
        }
        return change.delta();
    }
}

} // namespace detail
} // namespace joinery::gossip
