// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/fields.hpp"
#include "replica_id.hpp"

#include <array>
#include <cstddef>
#include <cstdint>

namespace joinery::crdt {

/// Numbers of a state that its mutators move. Each type chooses what they mean.
using gauge = std::array<std::uint64_t, 5>;

namespace detail {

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

} // namespace joinery::crdt
