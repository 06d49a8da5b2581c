// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/prefetch.hpp"
#include "dot_pass.hpp"
#include "dot_store.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

template <class K, class S>
void as_dot_map(const dot_map<K, S>&);
template <class P>
void as_dot_fun(const dot_fun<P>&);

template <class Store>
concept is_dot_map = requires(const Store& store) { detail::as_dot_map(store); };
template <class Store>
concept is_dot_fun = requires(const Store& store) { detail::as_dot_fun(store); };

/// What the calls of the concept dot_store could do too, but with further searches or copies.
struct store_shortcuts {
    /// put(), unless the dot is held; then false.
    template <class Store>
    static bool put_if_absent(Store& store, const dot& d, const typename Store::view& v) {
        if constexpr (is_dot_map<Store>) {
            const auto at = store.index_.seek(d);
            if (at.entry != nullptr) return false;
            store.put_at(at, d, v);
        } else {
            if (store.holds(d)) return false;
            store.put(d, v);
        }
        return true;
    }

    /// put_if_absent() for the dots of another store that are in a context.
    template <class Store>
    static void copy(Store& into, const Store& from, const causal_context& among) {
        if constexpr (requires { into.copy_from(from, among); })
            into.copy_from(from, among);
        else
            from.for_each_in(among,
                             [&](const dot& d, const auto& v) { put_if_absent(into, d, v); });
    }

    /// The live dots of a store, or those of them in a context.
    template <class Store, class... Context>
    static causal_context live_dots(const Store& store, const Context&... among) {
        if constexpr (requires { store.live_dots(among...); }) {
            return store.live_dots(among...);
        } else {
            causal_context dots;
            const auto add = [&](const dot& d, const auto&) { dots.add(d); };
            if constexpr (sizeof...(among) == 0)
                store.for_each(add);
            else
                store.for_each_in(among..., add);
            return dots;
        }
    }

    /// drop(), if the dot is held; else false.
    template <class Store>
    static bool drop_if_held(Store& store, const dot& d) {
        if constexpr (is_dot_map<Store>) {
            const auto at = store.index_.seek(d);
            if (at.entry == nullptr) return false;
            store.drop_at(at);
        } else {
            if (!store.holds(d)) return false;
            store.drop(d);
        }
        return true;
    }

    /// Fills an empty store with ascending dots and their columns, which it may move from. What it
    /// copies is charged to their reader; if that fails, the store is empty. If memory runs out,
    /// the store is valid.
    template <class Store>
    static void load(wire::reader& r, Store& store, std::span<const dot> dots,
                     typename Store::columns& columns) {
        if constexpr (is_dot_fun<Store>) {
            for (std::size_t i = 0; i < dots.size(); ++i)
                store.payloads_.emplace_hint(store.payloads_.end(), dots[i],
                                             std::move(columns.payloads[i]));
        } else {
            if constexpr (is_dot_map<Store>) {
                if (dots.size() == 1) return load_one(r, store, dots[0], columns);
                if constexpr (!Store::bare)
                    if (is_ascending(columns.keys)) return load_table(r, store, dots, columns);
            }
            charge_payloads(r, columns);
            dot_pass<Store> pass;
            for (std::size_t i = 0; i < dots.size() && r.ok(); ++i)
                pass.put(store, dots[i], columns.at(i), r);
            if (!r.ok()) store = {};
        }
    }

private:
    /// Charges a copy of what stands below the innermost keys: the payloads, or a set's elements.
    template <class Columns>
    static void charge_payloads(wire::reader& r, [[maybe_unused]] const Columns& columns) {
        if constexpr (requires { columns.keys.charge_copies(r); })
            charge_payloads(r, columns.below);
        else if constexpr (requires { columns.payloads.charge_copies(r); })
            columns.payloads.charge_copies(r);
        else if constexpr (requires { columns.items.charge_copies(r); })
            columns.items.charge_copies(r);
    }

    template <class K, class S>
    static void load_one(wire::reader& r, dot_map<K, S>& map, const dot& d,
                         typename dot_map<K, S>::columns& columns) {
        auto& entry =
            map.stores_.start([&] { return map_entry<K, S>{std::move(columns.keys[0]), S{}}; });
        try {
            load(r, entry.second, {&d, 1}, columns.below);
        } catch (...) {
            map.stores_.clear();
            throw;
        }
        if (!r.ok()) return map.stores_.clear();
        map.index_.append({d, &entry});
    }

    /// The order on the wire is not always that of the map.
    template <class K>
    static bool is_ascending(const payload_column<K>& keys) {
        for (std::size_t i = 1; i < keys.size(); ++i)
            if (!detail::key_less(keys[i - 1], keys[i])) return false;
        return true;
    }

    /// No key is searched for. The entries are allocated in the order of their first dots, as in a
    /// map that was written to: a merge and an encoding pass through them in that order. Keys and
    /// payloads are copied, so that what they allocate lies beside their entry.
    template <class K, class S>
    static void load_table(wire::reader& r, dot_map<K, S>& map, std::span<const dot> dots,
                           typename dot_map<K, S>::columns& columns) {
        constexpr std::size_t ahead = 8;
        const auto& key_of = columns.of_dot;
        columns.keys.charge_copies(r);
        charge_payloads(r, columns);
        if (!r.ok()) return;
        dot_map<K, S> loaded;
        dot_pass<S> pass;
        loaded.hints_.reserve(columns.keys.size());
        containers::column<std::optional<boxed<map_entry<K, S>>>> entries(columns.keys.size());
        for (std::size_t i = 0; i < dots.size(); ++i) {
            if (i + 2 * ahead < dots.size()) {
                containers::prefetch(&entries[key_of[i + 2 * ahead]]);
                containers::prefetch(&columns.keys[key_of[i + 2 * ahead]]);
                detail::prefetch_key(columns.keys[key_of[i + ahead]]);
                if (const std::size_t soon = key_of[i + ahead / 2]; !entries[soon])
                    loaded.hints_.prefetch(columns.keys[soon]);
            }
            auto& entry = entries[key_of[i]];
            if (!entry) {
                entry.emplace(map_entry<K, S>{columns.keys[key_of[i]], S{}});
                loaded.hints_.note(&**entry);
            }
            pass.put((**entry).second, dots[i], columns.below.at(i), r);
            if (!r.ok()) return;
            loaded.index_.append({dots[i], &**entry});
        }
        for (auto& entry : entries) {
            if (!insert_charges::of_append(r, loaded.stores_, (**entry).first)) return;
            loaded.stores_.append_slot(std::move(*entry));
        }
        map = std::move(loaded);
    }
};

} // namespace joinery::crdt::detail
