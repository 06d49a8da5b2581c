// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/container/compare_keys.hpp"
#include "detail/value/checked.hpp"
#include "detail/value/element.hpp"
#include "detail/value/steady.hpp"
#include "entries.hpp"

#include <algorithm>
#include <concepts>
#include <functional>
#include <iterator>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::crdt {

/// Grow-only set.
///
/// State      the elements.
/// Join       union; of equal elements with different bytes the lesser bytes stay.
/// Cost       add, contains O(log n); merge, leq and difference of a delta O(|δ| log n).
/// Source     Shapiro et al. 2011, specification 11.
template <class T>
class g_set {
    static_assert(element<detail::checked<T>>);

public:
    static constexpr std::string_view schema_name = "g_set";
    using schema_parameters = std::tuple<T>;
    using locates = g_set;

    /// Adds an element and returns the delta, bottom if it was there.
    g_set add(replica_id, T value) {
        g_set delta;
        if (contains(value)) return delta;
        delta.elements_.insert(value);
        elements_.insert(std::move(value));
        return delta;
    }

    bool contains(const T& value) const { return elements_.contains(value); }
    const std::set<T>& elements() const& { return elements_; }
    /// Those of a temporary are a value, so that a loop over them has them.
    std::set<T> elements() && { return std::move(elements_); }
    std::size_t size() const { return elements_.size(); }
    bool empty() const { return elements_.empty(); }
    /// The elements in order, as a range and one by one; valid until the set changes.
    auto begin() const { return elements().begin(); }
    auto end() const { return elements().end(); }
    template <class F>
    void for_each(F f) const {
        for (const auto& value : *this) f(value);
    }

    /// See crdt::footprint.
    gauge footprint(replica_id) const { return {size()}; }
    bool explains(const gauge& earlier, const g_set& delta, replica_id) const {
        return earlier[0] <= size() && size() <= earlier[0] + delta.size();
    }

    bool merge(const g_set& other, report* = nullptr) {
        const auto before = elements_.size();
        if (&other == this) return false;
        bool respelled = false;
        if constexpr (!detail::one_spelling<T>())
            for (const auto& value : other.elements_) respelled |= respell(value);
        if (other.is_worth_a_walk(*this))
            insert_in_one_pass(other);
        else
            elements_.insert(other.elements_.begin(), other.elements_.end());
        return respelled || elements_.size() != before;
    }
    bool leq(const g_set& other) const {
        if (is_worth_a_walk(other))
            return std::includes(other.elements_.begin(), other.elements_.end(), elements_.begin(),
                                 elements_.end());
        return std::none_of(begin(), end(), [&](const T& value) { return other.lacks(value); });
    }
    g_set difference(const g_set& known) const {
        g_set delta;
        if (is_worth_a_walk(known)) {
            std::set_difference(elements_.begin(), elements_.end(), known.elements_.begin(),
                                known.elements_.end(),
                                std::inserter(delta.elements_, delta.elements_.end()));
            return delta;
        }
        for (const auto& value : elements_)
            if (known.lacks(value)) delta.elements_.insert(delta.elements_.end(), value);
        return delta;
    }

    template <class F>
    void for_each_entry(entry_id path, F& f) const {
        for (const auto& value : elements_) give(path, value, f);
    }
    template <class F>
    void touched(const g_set& delta, entry_id path, F& f) const {
        for (const auto& value : delta.elements_)
            if (const auto at = elements_.find(value); at != elements_.end()) give(path, *at, f);
    }
    template <class F>
    void changes(const g_set& delta, entry_id path, F& f) const {
        for (const auto& value : delta.elements_) {
            if (!lacks(value)) continue;
            if (const auto at = elements_.find(value); at != elements_.end())
                f(detail::path_of(path, *at), version_of(*at), wire::digest{});
            f(detail::key_scope(f, path, value).path, wire::digest{}, version_of(value));
        }
    }
    g_set fragment(entry_id path, const id_set& ids) const {
        g_set part;
        const auto take = [&](const T& value) {
            if (ids.contains(detail::path_of(path, value)))
                part.elements_.insert(part.elements_.end(), value);
        };
        const auto look_up = [&](const T& value) {
            if (const auto at = elements_.find(value); at != elements_.end()) take(*at);
        };
        if (!detail::known_keys::for_each<T>(ids, path, look_up))
            for (const auto& value : elements_) take(value);
        return part;
    }
    /// See detail::next_piece.
    g_set next_piece(detail::piece_cursor& at) const {
        if (at.seeks_last()) {
            if (!empty()) at.pause_at_last(*std::prev(elements_.end()));
            return {};
        }
        const auto from = at.resume<T>();
        auto value = from ? elements_.lower_bound(*from) : elements_.begin();
        g_set piece;
        for (; value != elements_.end() && at.room() != 0; ++value) {
            piece.elements_.insert(piece.elements_.end(), *value);
            at.take(wire::encoded_size(*value));
        }
        if (value != elements_.end()) at.pause(*value);
        return piece;
    }
    template <class F>
    void split(std::size_t max_bytes, F&& f) const {
        detail::part_builder<g_set, F> parts(detail::room_after(max_bytes, 5), f);
        for (const auto& value : elements_)
            parts.add(std::max<std::size_t>(wire::encoded_size(value), 8),
                      [&](g_set& part) { part.elements_.insert(part.elements_.end(), value); });
        parts.flush();
    }

    void write(wire::writer& w) const {
        w.varint(elements_.size());
        if constexpr (wire::detail::column_type<T>) {
            std::vector<T> column(elements_.begin(), elements_.end());
            if constexpr (!std::same_as<order, std::less<T>>)
                std::sort(column.begin(), column.end(), order{});
            wire::put_column(w, column);
        } else {
            wire::detail::in_wire_order<T>(elements_, std::identity{},
                                           [&](const T& value) { wire::put(w, value); });
        }
    }
    void read(wire::reader& r) {
        elements_.clear();
        constexpr bool block = wire::detail::column_type<T>;
        const auto n = r.count(block ? sizeof(T) : 1, wire::detail::tree_memory<T>);
        std::vector<T> column;
        wire::get_column(r, n, column);
        // Nodes are made once all is read, so that what is refused costs no tree.
        if (r.sorts()) std::sort(column.begin(), column.end(), order{});
        const auto falls = [](const T& a, const T& b) { return !order{}(a, b); };
        if (std::adjacent_find(column.begin(), column.end(), falls) != column.end())
            r.fail(wire::errc::non_canonical);
        if (!r.ok()) return;
        for (auto&& value : column) elements_.insert(elements_.end(), T(std::move(value)));
    }

    friend bool operator==(const g_set& a, const g_set& b) {
        return a.elements_ == b.elements_ &&
               (detail::one_spelling<T>() ||
                std::equal(a.elements_.begin(), a.elements_.end(), b.elements_.begin(),
                           detail::spelled_alike<T>));
    }

private:
    using order = wire::detail::wire_less<T>;

    /// Whether to compare with the other in one pass over both. A delta looks its elements up.
    bool is_worth_a_walk(const g_set& other) const {
        return detail::one_spelling<T>() && size() > other.size() / 16;
    }
    void insert_in_one_pass(const g_set& other) {
        auto at = elements_.begin();
        for (const auto& value : other.elements_) {
            while (at != elements_.end() && detail::key_less(*at, value)) ++at;
            if (at == elements_.end() || detail::key_less(value, *at))
                elements_.insert(at, value);
            else
                ++at;
        }
    }
    /// Whether merging a value would change anything.
    bool lacks(const T& value) const {
        const auto at = elements_.find(value);
        return at == elements_.end() || detail::spelled_before(value, *at);
    }
    /// Puts a value in the place of an equal one with greater bytes; false if there is none.
    bool respell(const T& value) {
        const auto at = elements_.find(value);
        if (at == elements_.end() || !detail::spelled_before(value, *at)) return false;
        std::set<T> made{value}; // all that can fail
        elements_.erase(at);
        elements_.merge(made);
        return true;
    }

    template <class F>
    static void give(entry_id path, const T& value, F& f) {
        f(detail::key_scope(f, path, value).path, version_of(value));
    }
    static wire::digest version_of(const T& value) {
        return detail::version_of([&](wire::writer& w) { wire::put(w, value); });
    }

    detail::steady<std::set<T>> elements_;
};

} // namespace joinery::crdt
