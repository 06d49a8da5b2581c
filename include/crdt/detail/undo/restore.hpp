// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../sequence/sequence_causal.hpp"
#include "anchor_index.hpp"
#include "item_ids.hpp"
#include "restore_sequence.hpp"
#include "restore_tree.hpp"
#include "step_dots.hpp"
#include "store_journal.hpp"

#include <optional>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// One store in a step that is being reverted: a whole causal value, or what lies below a key.
template <class Store>
struct restore_scope {
    const step_dots& step;
    const causal_context& seen; ///< of the whole value
    const anchor_index& anchors;
    const Store& live;
    const Store& cancelled;           ///< by the step
    std::vector<const Store*> others; ///< by other steps; only for sequences
};

template <class Store>
void restore(const restore_scope<Store>& scope, reversal& undo, Store& into);

/// The first heir of an amount that is still unused; none if another undo has brought it back.
/// The search is bounded, since a few received bytes can claim very many generations.
template <class Store>
std::optional<dot> unused_heir(const restore_scope<Store>& scope, const dot& old) {
    constexpr int max_generations = 256;
    dot heir = old;
    for (int generation = 0; generation < max_generations; ++generation) {
        heir = heir_of_amount(heir);
        if (!scope.seen.contains(heir)) return heir;
        if (scope.live.holds(heir)) break;
    }
    return std::nullopt;
}

template <class Store>
void restore_entries(const restore_scope<Store>& scope, reversal& undo, Store& into) {
    scope.cancelled.for_each_leaf([&](const auto& entry) {
        entry_status<typename Store::view> status(scope.step);
        scope.live.for_leaf(entry, [&](const dot& d, const auto&) { status.add(d); });
        scope.cancelled.for_leaf(entry, [&](const dot& d, const auto& v) {
            if (!status.may_restore(d)) return;
            if constexpr (adds_up<typename Store::view>) {
                const std::optional<dot> heir = unused_heir(scope, d);
                if (heir && undo.fresh.derive(d, *heir)) into.put(*heir, v);
            } else {
                into.put(undo.fresh.mint(d), v);
            }
        });
    });
}

template <class Store, class K>
void restore_below(const restore_scope<Store>& scope, const K& key, reversal& undo, Store& into) {
    using value_store = store_below<Store>;
    const value_store nothing;
    const auto below = [&](const Store& map) -> const value_store& {
        const value_store* const found = map.below(key);
        return found != nullptr ? *found : nothing;
    };
    restore_scope<value_store> inner{
        scope.step, scope.seen, scope.anchors, below(scope.live), below(scope.cancelled), {}};
    for (const Store* other : scope.others)
        if (const value_store* const found = other->below(key)) inner.others.push_back(found);
    value_store restored;
    restore(inner, undo, restored);
    detail::copy_below(into, key, std::move(restored));
}

template <class Store>
void restore_map(const restore_scope<Store>& scope, reversal& undo, Store& into) {
    for (const auto& entry : scope.cancelled.entries())
        restore_below(scope, entry.first, undo, into);
    if constexpr (views_tree<typename Store::view>) {
        // A tree has work to do even where the step cancelled nothing: see tree_restorer::pin.
        Store visited;
        scope.live.for_each_in(scope.step.minted, [&](const dot& d, const auto& v) {
            if (scope.cancelled.below(*v.key) != nullptr || visited.below(*v.key) != nullptr)
                return;
            visited.put(d, v);
            restore_below(scope, *v.key, undo, into);
        });
    }
}

/// Puts what returns of the cancelled dots into `into`, under new dots.
template <class Store>
void restore(const restore_scope<Store>& scope, reversal& undo, Store& into) {
    if constexpr (is_tree_store<Store>) {
        tree_restorer(scope.live, scope.step, undo, into).restore(scope.cancelled);
    } else if constexpr (is_sequence<Store>) {
        if (scope.cancelled.dot_count() == 0) return;
        scope.live.with_body([&](const auto& body) {
            sequence_restorer<typename Store::items>(body, scope.anchors, undo.fresh, into)
                .restore(scope.cancelled, scope.others);
        });
    } else if constexpr (views_tree<typename Store::view> || views_sequence<typename Store::view>) {
        restore_map(scope, undo, into);
    } else {
        restore_entries(scope, undo, into);
    }
}

} // namespace joinery::crdt::detail
