// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/fields.hpp"
#include "detail/value/mergeable.hpp"
#include "dot.hpp"

#include <cassert>
#include <compare>
#include <concepts>
#include <cstdint>
#include <stdexcept>
#include <utility>
#include <vector>

// For users: each type brings the macros that name the fields of a struct of values.
#include <boost/hana/adapt_struct.hpp>
#include <boost/hana/define_struct.hpp>

namespace joinery::crdt {

/// Hybrid time: 48 bits of milliseconds above a 16-bit counter. See hybrid_clock.
using stamp_t = std::uint64_t;

/// Events `from` to `to` of an origin were truncated before they arrived here.
struct history_gap {
    replica_id origin;
    std::uint64_t from = 0;
    std::uint64_t to = 0;

    friend bool operator==(const history_gap&, const history_gap&) = default;
};

/// What a merge met that the application should hear of. The merge itself is lawful all the same.
struct report {
    std::vector<dot> double_spent;           ///< dots that arrived with two payloads
    std::vector<stamp_t> conflicting_stamps; ///< stamps one replica used for two values
    std::vector<history_gap> history_gaps;   ///< events that can no longer arrive

    bool empty() const {
        return double_spent.empty() && conflicting_stamps.empty() && history_gaps.empty();
    }
};

namespace detail {

template <class L>
concept has_leq = requires(const L& a) {
    { a.leq(a) } -> std::same_as<bool>;
};

template <class L>
concept has_difference = requires(const L& a) {
    { a.difference(a) } -> std::same_as<L>;
};

struct merge_fn {
    template <class L>
    bool operator()(L& a, const L& b, report* found = nullptr) const {
        if constexpr (!merges<L>()) {
            return refuse_unless_crdt<L>();
        } else if constexpr (wire::reflected<L>) {
            bool grew = false;
            wire::for_each_field<L>(
                [&]<class Field>(Field) { grew |= (*this)(Field::get(a), Field::get(b), found); });
            return grew;
        } else if constexpr (requires {
                                 { a.merge(b, found) } -> std::same_as<bool>;
                             }) {
            return a.merge(b, found);
        } else {
            return a.merge(b);
        }
    }
    template <class L>
    bool operator()(L& a, const L& b, report& found) const {
        return (*this)(a, b, &found);
    }
};

struct join_fn {
    template <class L>
    [[nodiscard]] L operator()(L a, const L& b) const {
        merge_fn{}(a, b);
        return a;
    }
};

struct extend_fn {
    template <class L>
    void operator()(L& delta, const L& next) const {
        if constexpr (wire::reflected<L>)
            wire::for_each_field<L>(
                [&]<class Field>(Field) { (*this)(Field::get(delta), Field::get(next)); });
        else if constexpr (requires { delta.extend_delta(next); })
            delta.extend_delta(next);
        else
            merge_fn{}(delta, next);
    }
};

struct leq_fn {
    template <class L>
    [[nodiscard]] bool operator()(const L& a, const L& b) const {
        if constexpr (wire::reflected<L>) {
            bool all = true;
            wire::for_each_field<L>(
                [&]<class Field>(Field) { all = all && (*this)(Field::get(a), Field::get(b)); });
            return all;
        } else if constexpr (has_leq<L>) {
            return a.leq(b);
        } else {
            L joined = b;
            return !merge_fn{}(joined, a);
        }
    }
};

/// Whether no field of a struct in L has an initial value, at any depth.
template <class L>
bool starts_empty(const L& initial) {
    if constexpr (wire::reflected<L>) {
        return [&]<class... Field>(wire::fields<Field...>) {
            return (detail::starts_empty(Field::get(initial)) && ...);
        }(wire::fields_of<L>{});
    } else {
        if constexpr (requires { typename L::fields_of; })
            if (!detail::starts_empty(typename L::fields_of{})) return false;
        return wire::detail::equal_fn{}(initial, L{});
    }
}
template <class L>
bool starts_empty() {
    static const bool is_empty = detail::starts_empty(L{});
    return is_empty;
}

/// For whatever stores or replicates a state: bytes do not carry an initial value.
template <class L>
void require_empty_start() {
    if (!starts_empty<L>())
        throw std::invalid_argument("a field of a struct of CRDTs must have no initial value: "
                                    "remove the initialiser, and merge the value");
}

struct is_bottom_fn {
    template <class L>
    [[nodiscard]] bool operator()(const L& a) const {
        if constexpr (wire::detail::plain_struct<L>)
            assert(starts_empty<L>() && "a field of a struct of CRDTs must have no initial value");
        return wire::detail::equal_fn{}(a, L{});
    }
};

struct compare_fn {
    template <class L>
    [[nodiscard]] std::partial_ordering operator()(const L& a, const L& b) const {
        const bool below = leq_fn{}(a, b);
        const bool above = leq_fn{}(b, a);
        if (below && above) return std::partial_ordering::equivalent;
        if (below) return std::partial_ordering::less;
        return above ? std::partial_ordering::greater : std::partial_ordering::unordered;
    }
};

struct difference_fn {
    template <class L>
    [[nodiscard]] L operator()(const L& a, const L& known) const {
        if constexpr (wire::reflected<L>) {
            L delta{};
            wire::for_each_field<L>([&]<class Field>(Field) {
                Field::get(delta) = (*this)(Field::get(a), Field::get(known));
            });
            return delta;
        } else if constexpr (has_difference<L>) {
            return a.difference(known);
        } else {
            return leq_fn{}(a, known) ? L{} : a;
        }
    }
};

} // namespace detail

/// a becomes a ⊔ b; true if a grew. With a report: also tells double-spent dots and stamps.
inline constexpr detail::merge_fn merge{};
/// a ⊔ b.
inline constexpr detail::join_fn join{};
/// merge for the deltas of mutators that follow each other. The result still knows what they took
/// away, so an index follows it in O(|δ|): see crdt::cancelled.
inline constexpr detail::extend_fn extend{};
/// The lattice order: `b` already contains everything in `a`.
inline constexpr detail::leq_fn leq{};
/// `a == b`, also for a struct of CRDTs that has no such operator.
inline constexpr wire::detail::equal_fn equal{};
/// Whether it is the least element, `L{}`. A delta that changes nothing is.
inline constexpr detail::is_bottom_fn is_bottom{};
/// Both directions of leq: causality, never a total order.
inline constexpr detail::compare_fn compare{};
/// The smallest δ with known ⊔ δ == known ⊔ a.
inline constexpr detail::difference_fn difference{};

/// A join-semilattice: a regular type whose default value is the least element. A type brings
/// `bool merge(const L&, report* = nullptr)` (and `leq`, `difference` when it can do better than
/// the default); a struct of lattices is one by its fields, and needs no operator==.
/// testing/laws.hpp checks:
///     idempotent   a ⊔ a       == a               commutative  a ⊔ b   == b ⊔ a
///     associative  (a ⊔ b) ⊔ c == a ⊔ (b ⊔ c)     identity     a ⊔ L{} == a
///     inflation    leq(a, a ⊔ b)                  growth       merge(a, b) == !leq(b, a)
///     delta        before ⊔ δ == after            difference   known ⊔ (a − known) == known ⊔ a
/// They hold for every value that can be decoded, not only for what correct replicas send.
template <class L>
concept join_semilattice = std::semiregular<L> && detail::merges<L>() && detail::compares<L>();

namespace detail {

/// The first line of an error that says what a user's state lacks.
template <class L>
struct lattice_check {
    static_assert(refuse_unless_crdt<L>());
    static_assert(!merges<L>() || compares<L>(),
                  "this CRDT has no operator==: add to it `friend bool operator==(const T&, const "
                  "T&) = default;`");
    static_assert(std::semiregular<L>, "a CRDT can be copied and has a default constructor");
    using type = L;
};

} // namespace detail

/// L, once it is sure that it may be joined.
template <class L>
using checked_lattice = typename detail::lattice_check<L>::type;

} // namespace joinery::crdt
