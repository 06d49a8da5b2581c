// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/fields.hpp"
#include "../../lattice.hpp"
#include "../../replica_id.hpp"
#include "../update_function.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <type_traits>

namespace joinery::crdt {

/// Numbers of a state that its mutators move. Each type chooses what they mean.
using gauge = std::array<std::uint64_t, 5>;

namespace detail {

/// Unlike ==, which calls memcmp, this compiles to a comparison of the numbers that a type uses.
inline bool is_same_gauge(const gauge& a, const gauge& b) {
    return a[0] == b[0] && a[1] == b[1] && a[2] == b[2] && a[3] == b[3] && a[4] == b[4];
}

/// Counts the writes to an object that has no other number that they all move. It is no part of the
/// value. A mutator's delta counts as one write, and a join of deltas as all of theirs. A delta
/// that no mutator made, such as a difference, has no count and is believed.
class write_count {
public:
    void add_one() { ++count_; }
    /// Precondition: the other object is not bottom.
    void add(const write_count& other) { count_ += other.count_ == 0 ? 1 : other.count_; }

    gauge footprint() const { return {count_}; }
    bool explains(const gauge& earlier, const write_count& delta, bool is_bottom) const {
        if (is_bottom) return count_ == earlier[0];
        return delta.count_ == 0 || count_ - earlier[0] <= delta.count_;
    }

private:
    std::uint64_t count_ = 0; ///< may wrap: only differences are read
};

/// A member that counts changes for a gauge, and takes no room where that needs none.
struct uncounted {};
template <bool IsNeeded>
using change_count_if = std::conditional_t<IsNeeded, std::uint32_t, uncounted>;

template <class S>
consteval std::size_t gauge_count() {
    if constexpr (wire::reflected<S>) {
        return []<class... Field>(wire::fields<Field...>) {
            return (std::size_t{0} + ... + gauge_count<typename Field::template type<S>>());
        }(wire::fields_of<S>{});
    } else {
        return requires(const S& s) { s.explains(s.footprint({}), s, {}); } ? 1 : 0;
    }
}

struct update_call;

} // namespace detail

/// Tells whether a delta has all that a replica did to a state, without a copy of the state.
///
/// State      a gauge for each field whose type has `footprint(self)` and `explains(gauge, delta,
///            self)`. Other types are believed.
/// Invariant  the delta of a mutator, and the join of several, always explain what they did.
/// Cost       O(fields log replicas + |δ|); it asks for no memory.
template <class S>
class footprint {
public:
    /// Before `self` changes the state.
    footprint(const S& state, replica_id self) : self_(self) {
        gauge* next = gauges_.data();
        take(state, next);
    }

    /// Afterwards: false if a change is missing in `delta`.
    bool explains(const S& state, const S& delta) const {
        const gauge* next = gauges_.data();
        return check(state, delta, next);
    }
    /// Calls f(field of the state, that of the delta) where a change is missing, or could be.
    template <class F>
    void for_each_unexplained(const S& state, S& delta, F f) const {
        const gauge* next = gauges_.data();
        visit(state, delta, next, f);
    }

private:
    friend detail::update_call;

    /// Merges the delta into the fields that have not moved, and with `Blindly` into those that
    /// have no gauge.
    template <bool Blindly, class L>
    void catch_up(L& part, const L& delta, const gauge*& next) const {
        if constexpr (wire::reflected<L>) {
            wire::for_each_field<L>([&]<class Field>(Field) {
                catch_up<Blindly>(Field::get(part), Field::get(delta), next);
            });
        } else if constexpr (detail::gauge_count<L>() != 0) {
            if (detail::is_same_gauge(part.footprint(self_), *next++)) crdt::merge(part, delta);
        } else if constexpr (Blindly) {
            crdt::merge(part, delta);
        }
    }
    template <class L>
    void take(const L& part, gauge*& next) {
        if constexpr (wire::reflected<L>)
            wire::for_each_field<L>([&]<class Field>(Field) { take(Field::get(part), next); });
        else if constexpr (detail::gauge_count<L>() != 0)
            *next++ = part.footprint(self_);
    }
    template <class L>
    bool check(const L& part, const L& delta, const gauge*& next) const {
        bool all = true;
        if constexpr (wire::reflected<L>)
            wire::for_each_field<L>([&]<class Field>(Field) {
                all = all && check(Field::get(part), Field::get(delta), next);
            });
        else if constexpr (detail::gauge_count<L>() != 0)
            all = part.explains(*next++, delta, self_);
        return all;
    }
    template <class L, class F>
    void visit(const L& part, L& delta, const gauge*& next, F& f) const {
        if constexpr (wire::reflected<L>)
            wire::for_each_field<L>(
                [&]<class Field>(Field) { visit(Field::get(part), Field::get(delta), next, f); });
        else if (detail::gauge_count<L>() == 0 || !check(part, delta, next))
            f(part, delta);
    }

    replica_id self_;
    std::array<gauge, detail::gauge_count<S>()> gauges_{};
};

namespace detail {

/// A function of the library's own, which leaves its delta in the state.
template <class F>
struct in_place : F {
    using changes_in_place = void;
};
template <class F>
in_place(F) -> in_place<F>;

/// Calls the function of an update, f(state, id), and returns its delta. Afterwards the state has
/// that delta, even if f has worked on a copy.
struct update_call {
    /// The id is an lvalue, unless f takes only rvalues.
    template <class F, class S>
    using argument =
        std::conditional_t<std::is_invocable_v<F&, S&, replica_id&>, replica_id&, replica_id>;

    template <class F, class S>
    static S run(F& f, S& state, replica_id id) {
        // Measuring all fields would cost too much: an engine reports a copy that f makes itself.
        constexpr bool is_believed = wire::reflected<S> && !may_take_copy<F, S, argument<F, S>>;
        if constexpr (is_believed || requires { typename F::changes_in_place; })
            return f(state, static_cast<argument<F, S>&&>(id));
        else
            return run(f, state, id, footprint<S>(state, id));
    }
    template <class F, class S>
    static S run(F& f, S& state, replica_id id, const footprint<S>& earlier) {
        S delta = f(state, static_cast<argument<F, S>&&>(id));
        const gauge* next = earlier.gauges_.data();
        earlier.template catch_up<may_take_copy<F, S, argument<F, S>>>(state, delta, next);
        return delta;
    }
    /// For a caller that has called f itself: merges the delta if f may have made it on a copy, and
    /// returns whether it explains the state.
    template <class F, class S>
    static bool settle(S& state, const S& delta, const footprint<S>& earlier) {
        constexpr bool copies = may_take_copy<F, S, replica_id&>;
        if (!copies && earlier.explains(state, delta)) return true;
        const gauge* next = earlier.gauges_.data();
        earlier.template catch_up<copies>(state, delta, next);
        return earlier.explains(state, delta);
    }
};

} // namespace detail
} // namespace joinery::crdt
