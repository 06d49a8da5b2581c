// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../causal/causal.hpp"
#include "sequence_codec.hpp"
#include "sequence_moves.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

template <class View>
inline constexpr bool views_sequence = false;
template <class Items>
inline constexpr bool views_sequence<keyed_view<dot, sequence_element<Items>>> = true;
template <class K, class Rest>
inline constexpr bool views_sequence<keyed_view<K, Rest>> = views_sequence<Rest>;

/// What a view of an element of a sequence, perhaps below keys, says of the element itself.
template <class Items>
const sequence_element<Items>& element_of(const sequence_element<Items>& v) {
    return v;
}
template <class K, class Rest>
const auto& element_of(const keyed_view<K, Rest>& v) {
    return element_of(v.below);
}
template <class Items>
sequence_element<Items>& element_of(sequence_element<Items>& v) {
    return v;
}
template <class K, class Rest>
auto& element_of(keyed_view<K, Rest>& v) {
    return element_of(v.below);
}
template <class Items>
std::size_t bytes_of_keys(const keyed_view<dot, sequence_element<Items>>&) {
    return 0;
}
template <class K, class Rest>
std::size_t bytes_of_keys(const keyed_view<K, Rest>& v) {
    return column_bytes(*v.key) + 8 + bytes_of_keys(v.below);
}
template <class Items>
std::size_t bytes_of(const sequence_element<Items>& v) {
    return Items::bytes(v.value);
}

/// A store as the common core knows it, which does not see that it has bytes of its own.
template <class Store>
class by_dot_only : public Store {
public:
    by_dot_only() = default;
    by_dot_only(Store store) noexcept : Store(std::move(store)) {}
};
template <class Store>
inline constexpr bool in_common_core = false;
template <class Store>
inline constexpr bool in_common_core<by_dot_only<Store>> = true;

/// Stores of sequences, also below keys: a path for each dot would be most of their bytes.
template <class Store>
concept store_of_sequences = views_sequence<typename Store::view> && !in_common_core<Store>;

/// The causal core of sequences, and of maps of them: the common one, but for what would handle
/// each element with a path of its own. A sequence is written whole, below the keys that lead to
/// it.
template <class Self, dot_store Store>
    requires store_of_sequences<Store>
class causal<Self, Store> : public causal<Self, by_dot_only<Store>> {
    using core = causal<Self, by_dot_only<Store>>;

public:
    using typename core::store;

    void write(wire::writer& w) const {
        this->context().write(w);
        write_store(w, static_cast<const Store&>(core::live()), this->context());
    }
    void read(wire::reader& r) {
        Self& self = static_cast<Self&>(*this);
        if (core::live().dot_count() != 0 || !this->context().empty()) self = Self{};
        causal_context& seen = core::claims(self);
        seen.read(r);
        if (r.ok()) read_store(r, static_cast<Store&>(core::live(self)), seen);
        if (!r.ok()) self = Self{};
    }

    template <class F>
    void for_each_entry(entry_id path, F& f) const {
        if (const key_trail* trail = trail_of(f); trail != nullptr && trail->nesting != nullptr)
            *trail->nesting = (std::max)(*trail->nesting, deepest_place());
        core::for_each_entry(path, f);
    }

    template <class F>
    void split(std::size_t max_bytes, F&& f) const {
        part_builder<Self, F> parts(room_after(max_bytes, part_bytes), f);
        path_costs costs;
        causal_context alive;
        sequence_place previous;
        core::live().for_each([&](const dot& d, const auto& v) {
            alive.add(d);
            const auto& element = element_of(v);
            const auto& place = element.place;
            auto bytes = bytes_of(element) + run_bytes;
            const bool goes_on = place.in == previous.in && parts.fits(bytes) &&
                                 place.counter() == previous.counter() + 1;
            if (!goes_on) {
                bytes += lone_bytes + bytes_of_keys(v);
                if (!parts.fits(bytes + costs.more(place.in))) costs.clear();
                bytes += costs.take(place.in);
                if (place.in->depth > long_path && max_bytes > long_path && !parts.fits(bytes))
                    parts.begin(2 * bytes);
            }
            parts.add(bytes, [&](Self& part) {
                core::claims(part).add(d);
                core::live(part).put(d, v);
            });
            previous = place;
        });
        const auto cancelled = this->context().difference(alive);
        for (const auto& i : cancelled.intervals())
            parts.add(lone_bytes, [&](Self& part) { core::claims(part).add(i); });
        parts.flush();
    }

    Self renamed(const Self& before, replica_id from, replica_id to) const {
        const moved_dots moved{from, to, before.context().last(from)};
        const moved_places places(moved);
        Self delta;
        core::claims(delta) = moved(this->context());
        core::live().for_each([&](const dot& d, auto v) {
            auto& place = element_of(v).place;
            const bunch_path path = places(place);
            place.in = path.get();
            core::live(delta).put(moved(d), v);
        });
        return delta;
    }

private:
    std::uint32_t deepest_place() const {
        std::uint32_t deepest = 0;
        core::live().for_each([&](const dot&, const auto& v) {
            deepest = (std::max)(deepest, element_of(v).place.in->depth);
        });
        return deepest;
    }

    /// Bytes of a part's counts; of one element more in a run, where a block may begin; and of one
    /// on its own, which may cost a replica, an interval and a run.
    static constexpr std::size_t part_bytes = 24;
    static constexpr std::size_t run_bytes = 2;
    static constexpr std::size_t lone_bytes = 64;
    /// A part that begins with a longer path takes as many bytes again, even beyond the limit. Else
    /// each element would travel with the whole path, and the bytes would grow with its square.
    static constexpr std::size_t long_path = 64;

    template <class S>
    static void write_store(wire::writer& w, const S& all, const causal_context& seen) {
        if constexpr (requires { typename S::items; }) {
            sequence_codec<typename S::items>::write(w, all, seen);
        } else {
            using key = std::remove_cvref_t<decltype(all.entries().begin()->first)>;
            std::vector<const key*> keys;
            for (const auto& entry : all.entries()) keys.push_back(&entry.first);
            const wire::detail::wire_less<key> before;
            std::sort(keys.begin(), keys.end(),
                      [&](const key* a, const key* b) { return before(*a, *b); });
            w.varint(keys.size());
            payload_column<key>::write(w, std::span<const key* const>(keys),
                                       [](const key* each) { return each; });
            for (const key* each : keys) write_store(w, *all.below(*each), seen);
        }
    }

    template <class S>
    static void read_store(wire::reader& r, S& all, const causal_context& seen) {
        if constexpr (requires { typename S::items; }) {
            sequence_codec<typename S::items>::read(r, all, seen);
        } else {
            using key = std::remove_cvref_t<decltype(all.entries().begin()->first)>;
            using below = std::remove_cvref_t<decltype(all.entries().begin()->second)>;
            payload_column<key> keys;
            const auto n = r.count(2, sizeof(below) + 3 * sizeof(key) + 1024);
            if (r.ok()) keys.read(r, n);
            const wire::detail::wire_less<key> before;
            [[maybe_unused]] passing_copies passing; // a list copies an element twice to put it
            for (std::size_t i = 0; i < n && r.ok(); ++i) {
                if (i != 0 && !before(keys[i - 1], keys[i]) && !r.sorts())
                    r.fail(wire::errc::non_canonical);
                below value;
                read_store(r, value, seen);
                if (!r.ok() || !r.take_memory(value.dot_count(), 64)) return;
                if (value.dot_count() == 0) r.fail(wire::errc::non_canonical);
                dot_pass<S> pass;
                value.for_each([&](const dot& d, const auto& v) {
                    if (all.holds(d)) r.fail(wire::errc::bad_value);
                    if constexpr (std::is_pointer_v<decltype(element_of(v).value)>)
                        passing.charge(r, *element_of(v).value);
                    if (r.ok()) pass.put(all, d, {&keys[i], v}, r);
                });
            }
        }
    }
};

} // namespace joinery::crdt::detail
