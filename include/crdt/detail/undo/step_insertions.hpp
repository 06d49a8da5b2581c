// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "causal_fields.hpp"
#include "item_ids.hpp"
#include "step_dots.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <tuple>
#include <type_traits>

namespace joinery::crdt::detail {

/// What a causal value of a state is to the items in it, or in others.
struct field_role {
    enum class kind : std::uint8_t { other, tree, list, row_keys };

    kind items = kind::other;
    bool is_map = false;
    bool is_column = false;
    std::size_t row_keys = 0; ///< of a column: the index of the keys of its row_map
};

/// Sets the roles of the causal values of S, which begin at index `first`.
template <class S>
constexpr void assign_roles(std::span<field_role> roles, std::size_t first) {
    if constexpr (causal_type<S>) {
        using store = typename S::store;
        if (views_tree<typename store::view>) roles[first].items = field_role::kind::tree;
        if (views_list<typename store::view>) roles[first].items = field_role::kind::list;
        roles[first].is_map = requires(const store& map) { map.keys(); };
    } else if constexpr (wire::reflected<S>) {
        std::size_t next = first;
        wire::for_each_field<S>([&]<class Field>(Field) {
            using type = typename Field::template type<S>;
            assign_roles<type>(roles, next);
            next += causal_field_count<type>;
        });
        if constexpr (requires { typename S::row_type; }) {
            roles[first].items = field_role::kind::row_keys;
            for (std::size_t column = first + 1; column != next; ++column) {
                roles[column].is_column = true;
                roles[column].row_keys = first;
            }
        }
    }
}

/// Tells whether other users have built on a node, a row or an element that a step has inserted.
///
/// State      for each causal value: the dots that stood under the ids of those items when they
///            came, and the own dots under which undos have since restored other users' writes.
/// Value      others have built on an item if they have since moved it, put a child below it or
///            written into its row. So they have if they have written under its id into any map,
///            unless the id stays in use elsewhere.
/// Cost       O(log n) for each item, and for each dot under its id.
template <class State>
class step_insertions {
    static constexpr std::size_t count = causal_field_count<State>;
    using kind = field_role::kind;

    static constexpr auto roles = [] {
        std::array<field_role, count> all{};
        assign_roles<State>(all, 0);
        return all;
    }();

public:
    /// What a step has minted in each causal value.
    using minted_dots = std::array<const causal_context*, count>;

    /// An undo that is about to be applied.
    struct removal {
        const State& state;
        const State& delta;
        replica_id self;
        minted_dots minted;
    };

    static constexpr bool has_items(std::size_t field) { return roles[field].items != kind::other; }

    /// To be called after an update has minted `added` in field I. `before` is from the step's
    /// earlier updates.
    template <std::size_t I>
    void note(const State& state, const causal_context& added, const minted_dots& before) {
        for_each_item(live<I>(state), added, [&](const auto& id) {
            has_any_ = true;
            // Else what others wrote amid the step would pass for older than its first item.
            const bool is_first = !is_inserted(state, id, before);
            for_each_field_index<State>([&](auto field) {
                constexpr std::size_t j = decltype(field)::value;
                const auto add = [&](const dot& d, const auto&) { earlier_[j].add(d); };
                if constexpr (has_items(j) || roles[j].is_map)
                    if (is_first || j == I || !roles[j].is_map)
                        for_dots_under(live<j>(state), id, add);
            });
            if constexpr (roles[I].items == kind::tree)
                for_child_placements(live<I>(state), id, [&](const dot& d) { earlier_[I].add(d); });
        });
    }
    void inherit(const std::array<reversal, count>& undo) {
        if (!has_any_) return;
        for (std::size_t field = 0; field != count; ++field) {
            undo[field].fresh.rename(earlier_[field]);
            undo[field].fresh.rename(adopted_[field]);
            adopted_[field].merge(undo[field].fresh.adopted());
        }
    }

    /// Whether an undo would remove an item that others have built on.
    bool are_built_on(const removal& undo) const {
        bool found = false;
        if (!has_any_) return found;
        for_each_field_index<State>([&](auto field) {
            constexpr std::size_t i = decltype(field)::value;
            if constexpr (has_items(i))
                for_each_item(live<i>(undo.state), *undo.minted[i], [&](const auto& id) {
                    found = found || this->template is_built_on<i>(undo, id);
                });
        });
        return found;
    }

private:
    template <std::size_t I>
    static const auto& live(const State& state) {
        return causal_access::live(std::get<I>(causal_fields(state)));
    }
    bool is_by_others(const removal& undo, std::size_t field, const dot& d) const {
        return (d.replica != undo.self || adopted_[field].contains(d)) &&
               !undo.minted[field]->contains(d) && !earlier_[field].contains(d);
    }

    template <std::size_t I, class Id>
    bool is_built_on(const removal& undo, const Id& id) const {
        if (survives<I>(undo, id)) return false;
        bool is_in_item = false, is_in_map = false;
        if constexpr (roles[I].items == kind::tree) {
            is_in_item = has_dots_of_others<I>(undo, id);
            for_child_placements(live<I>(undo.state), id, [&](const dot& d) {
                is_in_item = is_in_item || is_by_others(undo, I, d);
            });
        }
        for_each_field_index<State>([&](auto field) {
            constexpr std::size_t j = decltype(field)::value;
            if constexpr (roles[j].is_map && j != I) {
                // Most elements of lists are no ids, unless their step has filled a map too.
                if (roles[I].items == kind::list && undo.minted[j]->empty()) return;
                if (!this->template has_dots_of_others<j>(undo, id)) return;
                (roles[j].is_column && roles[j].row_keys == I ? is_in_item : is_in_map) = true;
            }
        });
        return is_in_item || (is_in_map && !stays_in_use<I>(undo, id));
    }
    template <std::size_t I, class Id>
    bool has_dots_of_others(const removal& undo, const Id& id) const {
        bool found = false;
        for_dots_under(live<I>(undo.state), id, [&](const dot& d, const auto&) {
            found = found || is_by_others(undo, I, d);
        });
        return found;
    }

    /// Whether field I of a state has the node or the row under a dot for which counts(dot) holds.
    template <std::size_t I, class Id, class Counts>
    static bool has_item(const State& state, const Id& id, Counts counts) {
        bool found = false;
        if constexpr (roles[I].items != kind::list)
            for_dots_under(live<I>(state), id, [&](const dot& d, const auto& view) {
                if (roles[I].items == kind::row_keys || is_existence(view))
                    found = found || counts(d);
            });
        return found;
    }
    /// Whether a step has a node or a row with this id.
    template <class Id>
    static bool is_inserted(const State& state, const Id& id, const minted_dots& minted) {
        bool found = false;
        for_each_field_index<State>([&](auto field) {
            constexpr std::size_t i = decltype(field)::value;
            const auto is_minted = [&](const dot& d) { return minted[i]->contains(d); };
            if constexpr (has_items(i))
                found = found || (!minted[i]->empty() && has_item<i>(state, id, is_minted));
        });
        return found;
    }
    /// An item survives an undo that revives it, and if it was also inserted outside of the step.
    template <std::size_t I, class Id>
    static bool survives(const removal& undo, const Id& id) {
        const auto is_left = [&](const dot& d) { return !undo.minted[I]->contains(d); };
        return has_item<I>(undo.state, id, is_left) || has_item<I>(undo.delta, id, is_left);
    }
    /// Whether another item keeps the id of one in field I: the step has only made a second
    /// reference to it, or has moved it here. Only a node stands in for a node.
    template <std::size_t I, class Id>
    bool stays_in_use(const removal& undo, const Id& id) const {
        bool found = false;
        for_each_field_index<State>([&](auto field) {
            constexpr std::size_t j = decltype(field)::value;
            if constexpr (roles[I].items == kind::tree ? roles[j].items == kind::tree
                                                       : has_items(j)) {
                found = found || has_item<j>(undo.state, id, [&](const dot& d) {
                            return !undo.minted[j]->contains(d) && !is_by_others(undo, j, d);
                        });
                const auto& restored = std::get<j>(causal_fields(undo.delta));
                for_each_item(live<j>(undo.delta), restored.context(), [&](const auto& other) {
                    found = found || have_same_name(id, other);
                });
            }
        });
        return found;
    }

    std::array<causal_context, count> earlier_, adopted_;
    bool has_any_ = false;
};

} // namespace joinery::crdt::detail
