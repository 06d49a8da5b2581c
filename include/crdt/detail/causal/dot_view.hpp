// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../causal_context.hpp"
#include "../../entries.hpp"
#include "../value/element.hpp"

#include <compare>
#include <cstddef>
#include <type_traits>

namespace joinery::crdt::detail {

/// What stands under one dot of a store, by reference: the keys from the outermost map inwards,
/// then the payload. Valid until the store that it points into changes.
template <class P>
struct payload_view {
    const P* payload = nullptr;
};

template <class K, class Rest>
struct keyed_view {
    const K* key = nullptr;
    Rest below;
};

/// Order of the canonical bytes: of two payloads under one dot the greater wins everywhere.
template <class P>
std::strong_ordering compare_views(const payload_view<P>& a, const payload_view<P>& b) {
    return compare_bytes(*a.payload, *b.payload);
}
template <class K, class Rest>
std::strong_ordering compare_views(const keyed_view<K, Rest>& a, const keyed_view<K, Rest>& b) {
    const auto by_key = compare_bytes(*a.key, *b.key);
    return by_key != 0 ? by_key : compare_views(a.below, b.below);
}

/// Order by the keys alone: views that name one entry are equivalent.
struct entry_before {
    template <class P>
    bool operator()(const payload_view<P>&, const payload_view<P>&) const {
        return false;
    }
    template <class K, class Rest>
    bool operator()(const keyed_view<K, Rest>& a, const keyed_view<K, Rest>& b) const {
        if (*a.key < *b.key) return true;
        return !(*b.key < *a.key) && (*this)(a.below, b.below);
    }
};

template <class P>
entry_id entry_of(entry_id path, const payload_view<P>&) {
    return path;
}
template <class K, class Rest>
entry_id entry_of(entry_id path, const keyed_view<K, Rest>& v) {
    return entry_of(path_of(path, *v.key), v.below);
}

/// Calls f(id of the entry, versions...), with the keys of the view on the trail of f.
template <class F, class P, class... Version>
void tell_entry(F& f, entry_id path, const payload_view<P>&, const Version&... versions) {
    f(path, versions...);
}
template <class F, class K, class Rest, class... Version>
void tell_entry(F& f, entry_id path, const keyed_view<K, Rest>& v, const Version&... versions) {
    tell_entry(f, key_scope(f, path, *v.key).path, v.below, versions...);
}

/// The name of a sequence's block, as a key. Unlike a dot, it may have the counter 0.
struct block_name : dot {
    void read(wire::reader& r) {
        replica.read(r);
        counter = r.varint();
    }
};

/// Calls f() with `v`, which has keys alone, naming each entry that the known keys lead to. False
/// if they are not known.
template <class P, class F>
bool for_known_entries(const id_set&, entry_id, payload_view<P>&, F& f) {
    f();
    return true;
}
template <class K, class Rest, class F>
bool for_known_entries(const id_set& ids, entry_id path, keyed_view<K, Rest>& v, F& f) {
    bool below = true;
    const auto enter = [&](const K& key) {
        v.key = &key;
        below = below && for_known_entries(ids, path_of(path, key), v.below, f);
    };
    using decoded = std::conditional_t<std::is_same_v<K, dot>, block_name, K>;
    return known_keys::for_each<decoded>(ids, path, enter) && below;
}

template <class P>
void put_keys(wire::writer&, const payload_view<P>&) {}
template <class K, class Rest>
void put_keys(wire::writer& w, const keyed_view<K, Rest>& v) {
    wire::put(w, *v.key);
    put_keys(w, v.below);
}

template <class P>
void put_payload(wire::writer& w, const payload_view<P>& v) {
    wire::put(w, *v.payload);
}
template <class K, class Rest>
void put_payload(wire::writer& w, const keyed_view<K, Rest>& v) {
    put_payload(w, v.below);
}

/// The stamp of what stands under a dot, if the payload tells it by max_stamp().
template <class P>
stamp_t stamp_of(const payload_view<P>& v)
    requires requires { v.payload->max_stamp(); }
{
    return v.payload->max_stamp();
}
template <class K, class Rest>
stamp_t stamp_of(const keyed_view<K, Rest>& v)
    requires requires { stamp_of(v.below); }
{
    return stamp_of(v.below);
}

/// Calls f(*at) for the items of a sorted range with dots that lie in `seen`, in dot order, in
/// O(min(intervals, items) log); `dot_of` tells an item's dot, `from` finds the first at a dot.
template <class Range, class DotOf, class From, class F>
void for_items_in(const Range& items, const causal_context& seen, DotOf dot_of, From from, F f) {
    if (seen.interval_count() > items.size()) {
        for (const auto& item : items)
            if (seen.contains(dot_of(item))) f(item);
        return;
    }
    for (const auto& i : seen.intervals())
        for (auto at = from(dot{i.replica, i.first});
             at != items.end() && dot_of(*at).replica == i.replica && dot_of(*at).counter <= i.last;
             ++at)
            f(*at);
}

/// The same for a map from dots.
template <class Map, class F>
void for_dots_in(const Map& map, const causal_context& seen, F f) {
    for_items_in(
        map, seen, [](const auto& item) -> const dot& { return item.first; },
        [&](const dot& d) { return map.lower_bound(d); }, f);
}

} // namespace joinery::crdt::detail
