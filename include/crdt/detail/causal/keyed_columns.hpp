// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/search_tree.hpp"
#include "../container/payload_column.hpp"
#include "../container/small_column.hpp"
#include "address_numbers.hpp"
#include "dot_view.hpp"
#include "long_keys.hpp"

#include <cstddef>
#include <span>
#include <vector>

namespace joinery::crdt::detail {

/// The views of many dots of a dot_map on the wire: the keys, then the columns of the stores below.
/// If `Bare`, there is mostly one dot below a key, and the keys are a plain column. Else they are a
/// sorted table, followed by the index of each dot's key.
template <class K, class S, bool Bare>
struct keyed_columns {
    using view = keyed_view<K, typename S::view>;

    void read(wire::reader& r, std::size_t n) {
        if constexpr (Bare)
            keys.read(r, n);
        else
            read_table(r, n);
        if (r.ok()) below.read(r, n);
    }
    view at(std::size_t i) const { return {&keys[Bare ? i : of_dot[i]], below.at(i)}; }

    void read_table(wire::reader& r, std::size_t n) {
        const auto size = r.count();
        if (size > n) r.fail(wire::errc::non_canonical);
        if (r.ok()) keys.read(r, size);
        const wire::detail::wire_less<K> before;
        for (std::size_t i = 1; i < keys.size(); ++i)
            if (!before(keys[i - 1], keys[i]) && !r.sorts()) r.fail(wire::errc::non_canonical);
        if (n > r.left()) return r.fail(wire::errc::truncated);
        small_column<bool, 8> used;
        used.resize(keys.size());
        std::size_t unused = keys.size();
        of_dot.reserve(n);
        for (std::size_t i = 0; i < n; ++i) {
            const auto which = r.varint();
            if (which >= keys.size()) return r.fail(wire::errc::bad_value);
            const auto key = static_cast<std::size_t>(which);
            of_dot.push_back(key);
            if (used[key])
                keys.charge_shared(r, key);
            else
                --unused;
            used[key] = true;
        }
        if (unused != 0) r.fail(wire::errc::non_canonical);
    }

    static void write(wire::writer& w, std::span<const view> views) {
        if (views.size() == 1) return write_one(w, views[0]);
        if constexpr (Bare)
            payload_column<K>::write(w, views, [](const view& v) { return v.key; });
        else
            write_table(w, views);
        write_below(w, views);
    }
    /// The same for all views of a map with these entries, whose keys need no sorting.
    template <class Entries>
    static void write_all(wire::writer& w, const Entries& entries, std::span<const view> views) {
        address_numbers numbers(entries.size());
        std::vector<const K*> table;
        table.reserve(entries.size());
        wire::detail::in_wire_order<K>(
            entries, [](const auto& entry) -> const K& { return entry.first; },
            [&](const auto& entry) {
                table.push_back(&entry.first);
                numbers.add(&entry.first);
            });
        write_keys(w, table);
        for (const view& v : views) w.varint(numbers[v.key]);
        write_below(w, views);
    }

    payload_column<K> keys;
    small_column<std::size_t, 1> of_dot;
    typename S::columns below;

private:
    /// The usual delta, without an allocation.
    static void write_one(wire::writer& w, const view& only) {
        if (!Bare) w.varint(1);
        payload_column<K>::write_one(w, *only.key);
        if (!Bare) w.varint(0);
        S::write_columns(w, {&only.below, 1});
    }
    static void write_keys(wire::writer& w, std::span<const K* const> table) {
        w.varint(table.size());
        payload_column<K>::write(w, table, [](const K* key) { return key; });
    }
    static void write_below(wire::writer& w, std::span<const view> views) {
        std::vector<typename S::view> all;
        all.reserve(views.size());
        for (const view& v : views) all.push_back(v.below);
        S::write_columns(w, all);
    }
    static void write_table(wire::writer& w, std::span<const view> views) {
        containers::tree_map<key_pointer<K, wire::detail::wire_less<K>>, std::size_t> indices;
        long_key_results<const std::size_t*> found;
        std::vector<const std::size_t*> index_of_dot;
        index_of_dot.reserve(views.size());
        for (const view& v : views)
            index_of_dot.push_back(found.get(*v.key, indices, [&] { return &indices[{v.key}]; }));
        std::vector<const K*> table;
        for (auto& [name, index] : indices) {
            index = table.size();
            table.push_back(name.key);
        }
        write_keys(w, table);
        for (const std::size_t* index : index_of_dot) w.varint(*index);
    }
};

} // namespace joinery::crdt::detail
