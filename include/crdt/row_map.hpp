// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/container/cursors.hpp"
#include "detail/value/bottom.hpp"
#include "or_map.hpp"
#include "or_set.hpp"
#include "struct.hpp"

#include <concepts>
#include <cstddef>
#include <map>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include <boost/hana/pair.hpp>
#include <boost/hana/string.hpp>
#include <boost/hana/tuple.hpp>

namespace joinery::crdt {

namespace detail {

/// One field of all rows.
template <class K, class Row, class Field>
struct row_column {
    or_map<K, typename Field::template type<Row>> cells;
    friend bool operator==(const row_column&, const row_column&) = default;
};

template <class K, class Row, class... Field>
std::tuple<row_column<K, Row, Field>...> row_columns(wire::fields<Field...>);

struct row_access {
    /// The or_map that holds a field of all rows, also of those that are absent.
    static const auto& column(const auto& rows, auto field) { return rows.column_in(rows, field); }
};

} // namespace detail

/// Map from keys to rows that can be erased. A row is a struct of causal types.
///
/// State      an or_set of the keys, and an or_map for each field of the row. To the rest of the
///            library it is a struct of these, so a later program may add a field to the row.
/// Join       each of them by itself.
/// Value      the rows whose keys are in the set.
/// Invariant  only the update that makes a row adds its key. So an erase wins over concurrent
///            updates of the row that it has seen, and leaves no half of a row.
/// Cost       update, contains O(log n) plus the field's; find and erase O(row log n).
template <class K, class Row>
class row_map {
    static_assert(wire::reflected<checked_lattice<Row>>,
                  "the row of a row_map is a struct of CRDTs; for one CRDT take or_map");

public:
    static constexpr std::string_view schema_name = "row_map";
    using schema_parameters = std::tuple<K, Row>;
    using key_type = K;
    using row_type = Row;

    /// Makes the row under `key` if there is none, and returns the delta.
    row_map add(replica_id self, const K& key) {
        row_map delta;
        if (!contains(key)) delta.keys_ = keys_.add(self, key);
        return delta;
    }
    /// The same after f(field, self), one mutator call that returns the field's delta. The field is
    /// named as `&Row::title`. If f throws, the map is unchanged.
    template <class Member, class F>
    row_map update(replica_id self, const K& key, Member field, F f) {
        if (!contains(key)) keys_.context().next(self); // throws before anything has changed
        auto change = column_in(*this, field).update(self, key, std::move(f));
        row_map delta = add(self, key);
        column_in(delta, field) = std::move(change);
        return delta;
    }
    /// Takes the row away, and what was seen of its fields.
    row_map erase(replica_id self, const K& key) {
        row_map delta;
        if (!contains(key)) return delta; // fields may have come ahead of their key
        delta.keys_ = keys_.remove(self, key);
        wire::for_each_field<Row>([&]<class Field>(Field) {
            column_of<Field>{}(delta) = column_of<Field>{}(*this).erase(self, key);
        });
        return delta;
    }

    /// A copy of the row, to be read.
    std::optional<Row> find(const K& key) const {
        return contains(key) ? std::optional(row_at(key)) : std::nullopt;
    }
    /// One field without a copy, as or_map::find gives it; null if the row or the field is empty.
    template <class C>
    const typename C::store* find(const K& key, C Row::* field) const {
        return contains(key) ? column_in(*this, field).find(key) : nullptr;
    }
    bool contains(const K& key) const { return keys_.contains(key); }
    std::size_t size() const { return keys_.size(); }
    bool empty() const { return keys_.empty(); }
    /// The keys in order.
    std::vector<K> keys() const { return keys_.elements(); }
    /// Calls f(key, row) in that order.
    template <class F>
    void for_each(F f) const {
        for (const K& key : keys_) f(key, row_at(key));
    }
    /// A copy of all rows.
    std::map<K, Row> value() const {
        std::map<K, Row> all;
        for_each([&](const K& key, Row row) { all.emplace_hint(all.end(), key, std::move(row)); });
        return all;
    }
    /// The same as a range. begin() copies.
    auto begin() const { return detail::copy_cursor(value()); }
    auto end() const { return detail::copy_cursor<std::map<K, Row>>(); }

    bool merge(const row_map& other, report* found = nullptr) {
        return crdt::merge(*this, other, found);
    }
    friend bool operator==(const row_map&, const row_map&) = default;

private:
    friend detail::row_access;

    or_set<K> keys_;
    decltype(detail::row_columns<K, Row>(wire::fields_of<Row>{})) columns_;

    struct keys_of {
        constexpr auto& operator()(auto&& map) const { return map.keys_; }
    };
    template <class Field>
    struct column_of {
        constexpr auto& operator()(auto&& map) const {
            return std::get<detail::row_column<K, Row, Field>>(map.columns_).cells;
        }
    };

    Row row_at(const K& key) const {
        Row row{};
        wire::for_each_field<Row>([&]<class Field>(Field) {
            using type = typename Field::template type<Row>;
            if (const auto* const cell = column_of<Field>{}(*this).find(key))
                Field::get(row) = detail::causal_access::make<type>(*cell);
        });
        return row;
    }
    template <class Name, class Getter, class Type>
    static auto& column_in(row_map& map, wire::field<Name, Getter, Type> field) {
        return column_of<decltype(field)>{}(map);
    }
    template <class Map, class C>
    static auto& column_in(Map& map, C Row::* field) {
        const Row& sample = detail::bottom_of<Row>();
        std::conditional_t<std::is_const_v<Map>, const or_map<K, C>, or_map<K, C>>* found = nullptr;
        wire::for_each_field<Row>([&]<class Field>(Field) {
            if constexpr (std::same_as<typename Field::template type<Row>, C>)
                if (&Field::get(sample) == &(sample.*field)) found = &column_of<Field>{}(map);
        });
        if (found == nullptr)
            throw std::invalid_argument("the row's macro does not name this member");
        return *found;
    }

public:
    /// What Hana asks for the fields.
    struct hana_accessors_impl {
        template <class... Name, class... Getter, class... Type>
        static constexpr auto of(wire::fields<wire::field<Name, Getter, Type>...>) {
            return boost::hana::make_tuple(
                boost::hana::make_pair(boost::hana::string<'(', 'k', 'e', 'y', 's', ')'>{},
                                       keys_of{}),
                boost::hana::make_pair(Name{}, column_of<wire::field<Name, Getter, Type>>{})...);
        }
        static constexpr auto apply() { return of(wire::fields_of<Row>{}); }
    };
};

} // namespace joinery::crdt
