// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../causal/dot_view.hpp"
#include "sequence_dots.hpp"

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace joinery::crdt::detail {

/// What stands under one dot of a sequence: its place and its element.
template <class Items>
struct sequence_element : payload_view<no_payload> {
    sequence_place place;
    typename Items::payload value{};
};

template <class Items>
std::strong_ordering compare_views(const sequence_element<Items>& a,
                                   const sequence_element<Items>& b) {
    const auto by_place = compare_places(a.place, b.place);
    return by_place != 0 ? by_place : Items::compare(a.value, b.value);
}

/// Elements that follow each other in one bunch and in a sequence, by reference.
template <class Items>
struct element_run {
    sequence_place first;
    typename Items::piece items;
    std::size_t count = 0;

    sequence_place place(std::size_t i) const {
        return {first.in, first.index + static_cast<std::int64_t>(i)};
    }
    sequence_dots::range counters() const { return sequence_dots::counters(first, count); }

    /// n elements behind the first `skipped`.
    element_run part(std::size_t skipped, std::size_t n) const {
        if (items.size() == count) return {place(skipped), Items::part(items, skipped, n), n};
        const auto from = Items::units(items, skipped);
        const auto rest = Items::part(items, from, items.size() - from);
        const auto units = skipped + n == count ? rest.size() : Items::units(rest, n);
        return {place(skipped), Items::part(rest, 0, units), n};
    }
    element_run behind(std::size_t skipped) const { return part(skipped, count - skipped); }
    /// The elements whose counters lie in a range. Precondition: there are some.
    element_run within(std::uint64_t from, std::uint64_t to) const {
        const auto [low, high] = counters();
        from = (std::max)(from, low);
        to = (std::min)(to, high);
        return part(wire::as_size(first.index < 0 ? high - to : from - low),
                    wire::as_size(to - from + 1));
    }

    /// Whether the first n elements equal those of another run.
    bool has_items_of(const element_run& other, std::size_t n) const {
        return Items::equal(part(0, n).items, other.part(0, n).items);
    }

    /// Calls f(place, element) in the order of the dots. Negative indexes have the reverse order.
    template <class F>
    void for_each_by_dot(F f) const {
        if (first.index < 0) {
            auto rest = items;
            for (std::size_t i = count; i-- != 0;) {
                const auto from = rest.size() - Items::last_units(rest);
                f(place(i), Items::first(Items::part(rest, from, rest.size() - from)));
                rest = Items::part(rest, 0, from);
            }
        } else {
            std::size_t i = 0;
            Items::for_each(items, [&](typename Items::payload value) { f(place(i++), value); });
        }
    }
};

/// Whether two lists of runs, which may be cut in other ways, have the same elements at the same
/// places. It uses them up. Precondition: they have as many elements.
template <class Runs>
bool same_elements(Runs& mine, Runs& theirs) {
    path_comparison paths;
    for (auto x = mine.begin(), y = theirs.begin(); x != mine.end();) {
        if (x->first.index != y->first.index || !paths.equal(x->first.in, y->first.in))
            return false;
        const auto n = (std::min)(x->count, y->count);
        if (!x->has_items_of(*y, n)) return false;
        for (auto* at : {&x, &y}) {
            if ((*at)->count == n)
                ++*at;
            else
                **at = (*at)->behind(n);
        }
    }
    return true;
}

/// One run of elements whose dots lie in one block, or nothing.
template <class Items>
struct lone_run {
    lone_run() = default;
    lone_run(const lone_run&) = default;
    lone_run(lone_run&& other) noexcept
        : path(std::move(other.path)),
          index(other.index),
          count(std::exchange(other.count, 0)),
          block(other.block),
          items(std::move(other.items)) {}
    lone_run& operator=(const lone_run& other) {
        if (this != &other) *this = lone_run(other);
        return *this;
    }
    lone_run& operator=(lone_run&& other) noexcept {
        if (this == &other) return *this;
        path = std::move(other.path);
        index = other.index;
        count = std::exchange(other.count, 0);
        block = other.block;
        items = std::move(other.items);
        return *this;
    }
    ~lone_run() = default;

    void assign(const sequence_place& at, typename Items::piece all, std::uint32_t n) {
        Items::assign(items, all); // all that can fail
        path = bunch_path(at.in);
        index = at.index;
        count = n;
        block = sequence_dots::block_of({at.owner(), at.counter()});
    }

    /// Takes out the first or the last element, and needs no memory; false for any other.
    bool drop_end(std::int64_t at) {
        if (at != index && at != index + (count - 1)) return false;
        const auto all = Items::view(items);
        const auto units = at == index ? Items::units(all, 1) : Items::last_units(all);
        Items::erase(items, at == index ? 0 : all.size() - units, units);
        if (--count == 0)
            path = {};
        else if (at == index)
            ++index;
        return true;
    }
    static bool can_hold(const sequence_place& at, std::size_t n) {
        const auto [first, last] = sequence_dots::counters(at, n);
        return first / sequence_block::size == last / sequence_block::size;
    }
    sequence_place first() const { return {path.get(), index}; }
    element_run<Items> run() const { return {first(), Items::view(items), count}; }
    std::uint64_t alive() const {
        if (count == 0) return 0;
        const auto [low, high] = sequence_dots::counters(first(), count);
        return sequence_block::mask(static_cast<unsigned>(low % sequence_block::size),
                                    static_cast<unsigned>(high % sequence_block::size));
    }

    bunch_path path;
    std::int64_t index = 0;
    std::uint32_t count = 0;
    dot block;
    typename Items::column items;
};

} // namespace joinery::crdt::detail
