// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/detail/shared/footprint.hpp"
#include "../crdt/error.hpp"
#include "../crdt/lattice.hpp"
#include "../crdt/replica_id.hpp"
#include "detail/state/plain_stamps.hpp"
#include "detail/state/state_port.hpp"

#include <concepts>
#include <exception>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {
struct changes_access;
}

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

/// The mistakes that a recorder finds in the changes of one update.
struct recording {
    bool checks_deltas = false; ///< an engine does that itself
    bool is_incomplete = false; ///< a function has changed more than it returned
    plain_stamps stamps = {};

    /// Precondition: this and `change` outlive all copies of `change`.
    template <class Changes>
    void begin(Changes& change) {
        change.original_ = &change;
        change.found_ = this;
    }
};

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
    void operator()(Field State::* field, F f) {
        static_assert(detail::returns_delta<F, Field>);
        original().record(f, state_.*field, original().delta_.*field);
    }
    /// The same for a state that is no struct.
    template <class F>
    void operator()(F f) {
        static_assert(detail::returns_delta<F, State>);
        original().record(f, state_, original().delta_);
    }
    const State& delta() const { return original().delta_; }
    /// Whether the function of a change has thrown, so that the state may have more than delta().
    bool is_torn() const { return original().is_torn_; }

private:
    friend detail::recording;
    friend crdt::detail::changes_access;

    changes& original() { return original_ != nullptr ? *original_ : *this; }
    const changes& original() const { return original_ != nullptr ? *original_ : *this; }

    template <class F, class Part>
    void record(F& f, Part& part, Part& joined) {
        const bool was_torn = std::exchange(is_torn_, true);
        const Part delta = detail::write_under(self_, other_, [&](crdt::replica_id as) {
            const crdt::footprint<Part> earlier(part, as);
            Part made = crdt::detail::update_call::run(f, part, as, earlier);
            if (found_ != nullptr && found_->checks_deltas && !earlier.explains(part, made))
                found_->is_incomplete = true;
            return made;
        });
        if (had_no_effect_ != nullptr && crdt::is_bottom(delta)) *had_no_effect_ = true;
        if (found_ != nullptr) found_->stamps.add(part, delta);
        crdt::extend(joined, delta);
        is_torn_ = was_torn;
    }

    State& state_;
    crdt::replica_id& self_;
    detail::function_ref<crdt::replica_id()> other_;
    bool* had_no_effect_;
    changes* original_ = nullptr; ///< records for its copies, as for a parameter without `&`
    detail::recording* found_ = nullptr;
    bool is_torn_ = false;
    State delta_{};
};

namespace detail {

/// Makes the function of an update of one field one of the state.
template <class State, class Field, class F>
auto on_field(Field State::* field, F& f) {
    static_assert(returns_delta<F, Field>);
    return crdt::detail::in_place{[field, &f](State& state, crdt::replica_id id) {
        State delta{};
        delta.*field = crdt::detail::update_call::run(f, state.*field, id);
        return delta;
    }};
}

/// Runs the function of an update, in either form, and returns its delta. Changes that were
/// recorded stand even if it throws, so that exception waits in `thrown` until they are spread.
template <class State, class F, class Other>
State run_update(F& f, State& state, crdt::replica_id& self, const Other& other,
                 std::exception_ptr& thrown, recording& found) {
    if constexpr (std::invocable<F&, State&, crdt::replica_id>) {
        static_assert(returns_delta<F, State>);
        return write_under(self, other, [&](crdt::replica_id as) {
            return crdt::detail::update_call::run(f, state, as);
        });
    } else {
        changes<State> change(state, self, other);
        found.begin(change);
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
