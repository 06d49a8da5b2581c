// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../causal/dot_view.hpp"
#include "sequence_dots.hpp"

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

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
template <class Items>
void put_payload(wire::writer& w, const sequence_element<Items>& v) {
    w.u8(v.place.index < 0 ? 1 : 0);
    w.fixed64(path_digest(v.place.in));
    Items::put(w, v.value);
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

/// Walks over the n elements of a run in steps. Each call is f(place, remaining elements, their
/// count), and returns how many elements it has consumed; 0 counts as 1.
template <class Items, class F>
void walk_run(const sequence_place& first, typename Items::piece all, std::size_t n, F f) {
    for (std::size_t i = 0; i < n;) {
        const sequence_place at{first.in, first.index + static_cast<std::int64_t>(i)};
        const auto done = (std::max<std::size_t>)(f(at, all, n - i), 1);
        i += done;
        if (i == n) return;
        const auto units = Items::units(all, done);
        all = Items::part(all, units, all.size() - units);
    }
}
/// How many elements from a place on have dots for which `is` holds.
template <class Is>
std::size_t dots_from(sequence_place at, std::size_t n, Is is) {
    std::size_t some = 0;
    for (; some < n && is({at.owner(), at.counter()}); ++at.index) ++some;
    return some;
}

/// Whether two stores, which hold as many elements, have the same ones at the same places.
template <class Items, class Store>
bool same_elements(const Store& left, const Store& right) {
    using piece = typename Items::piece;
    struct run {
        sequence_place first;
        piece items;
        std::size_t n;
    };
    const auto runs_of = [](const Store& s) {
        std::vector<run> all;
        s.for_runs([&](const sequence_place& first, piece items, std::size_t n) {
            all.push_back({first, items, n});
        });
        return all;
    };
    auto mine = runs_of(left), theirs = runs_of(right);
    std::size_t i = 0, j = 0;
    path_comparison paths;
    while (i < mine.size()) {
        run &x = mine[i], &y = theirs[j];
        if (x.first.index != y.first.index) return false;
        if (!paths.equal(x.first.in, y.first.in)) return false;
        const auto n = (std::min)(x.n, y.n);
        const auto part = [&](const run& of) {
            return of.n == n ? of.items.size() : Items::units(of.items, n);
        };
        const auto units = part(x);
        if (units != part(y) ||
            !Items::equal(Items::part(x.items, 0, units), Items::part(y.items, 0, units)))
            return false;
        const auto pass = [&](run& of, std::size_t& at) {
            of.items = Items::part(of.items, units, of.items.size() - units);
            of.first.index += static_cast<std::int64_t>(n);
            of.n -= n;
            if (of.n == 0) ++at;
        };
        pass(x, i);
        pass(y, j);
    }
    return true;
}

} // namespace joinery::crdt::detail
