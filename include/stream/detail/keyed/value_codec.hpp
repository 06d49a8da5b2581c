// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../../../wire/detail/shared/schema_hash.hpp"
#include "../../timestamp.hpp"
#include "layout_of.hpp"
#include "records.hpp"

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <set>
#include <string>
#include <type_traits>
#include <utility>

namespace joinery::stream::detail::keyed {

/// What a key group stores about each table that has written to it.
struct table_type {
    std::string key;
    std::uint32_t value_kind = 0;
    std::set<std::uint32_t> fields = {}; ///< see list_fields

    bool has_fields_of(const table_type& other) const {
        return std::ranges::includes(fields, other.fields);
    }

    void write(wire::writer& w) const {
        wire::put(w, key);
        w.fixed32(value_kind);
        wire::put(w, fields);
    }
    void read(wire::reader& r) {
        wire::get(r, key);
        value_kind = r.fixed32();
        wire::get(r, fields);
    }
};

/// How much of a type list_fields has seen, from best to worst.
enum class field_coverage : std::uint8_t {
    complete,
    has_opaque_parts, ///< types with their own codec, which may contain further structs
    too_deep
};

/// Adds an id for each field of a struct and each alternative of a variant in T, which depends on
/// its name, its kind and the path to it. `Depth` ends the search in a recursive type.
template <class T, bool IsInField, int Depth = 8>
field_coverage list_fields(std::set<std::uint32_t>& into, std::uint32_t path) {
    namespace traits = wire::detail;
    field_coverage coverage = field_coverage::complete;
    [[maybe_unused]] const auto enter = [&]<class Part, bool IsField>(std::uint32_t step,
                                                                      bool is_listed) {
        if (is_listed) into.insert(wire::fnv1a_combine(path, step));
        field_coverage of_part = field_coverage::too_deep;
        if constexpr (Depth > 0)
            of_part = list_fields<Part, IsField, Depth - 1>(into, wire::fnv1a_combine(path, step));
        coverage = (std::max)(coverage, of_part);
    };
    if constexpr (traits::field_coded<T>) {
        wire::for_each_field<T>([&]<class Field>(Field) {
            using type = typename Field::template type<T>;
            if constexpr (!std::same_as<type, wire::unknown_members>)
                enter.template operator()<type, true>(Field::wire_id, true);
        });
    } else if constexpr (traits::is_variant<T> || traits::is_tuple<T>) {
        [&]<class... Part>(traits::types<Part...>) {
            [[maybe_unused]] std::uint32_t index = 0;
            (enter.template operator()<Part, IsInField>(
                 wire::fnv1a_combine(++index, traits::kind_of<Part>()), traits::is_variant<T>),
             ...);
        }(typename traits::parts<T>::type());
    } else if constexpr (traits::is_map<T>) {
        enter.template
        operator()<std::pair<typename T::key_type, typename T::mapped_type>, IsInField>(0, false);
    } else if constexpr (traits::is_vector<T> || traits::is_set<T> || traits::is_array<T> ||
                         traits::is_optional<T>) {
        enter.template operator()<typename T::value_type, IsInField>(0, false);
    } else if constexpr (chrono_type<T>) {
        static_assert(IsInField, "a table must be able to tell its values from those of another "
                                 "type: put a time into a struct with BOOST_HANA_DEFINE_STRUCT, "
                                 "and include <cereal/types/chrono.hpp>");
        static_assert(traits::cereal_writes<T>,
                      "a stream::timestamp or another type of std::chrono has no encoding until "
                      "you include <cereal/types/chrono.hpp>, after Joinery's headers");
    } else {
        static_assert(
            IsInField || std::is_empty_v<T> || traits::kind_of<T>() != wire::fnv1a("struct"),
            "a table must be able to tell its values from those of another type: name the "
            "members with BOOST_HANA_DEFINE_STRUCT, or give the type a schema_name");
        if (!traits::is_standard<T> && !std::is_empty_v<T>)
            coverage = field_coverage::has_opaque_parts;
    }
    return coverage;
}

/// `unknown` has the fields of a later program, which an earlier one writes back.
template <class Value>
struct value_codec {
    /// Nothing lies beside a struct of CRDTs in a replica, which may skip fields. A table must not.
    static constexpr bool is_crdt_struct = [] {
        if constexpr (wire::detail::field_coded<Value> && !wire::native<Value>)
            return wire::detail::is_state<Value>() && !wire::detail::has_room_for_unknown<Value>();
        return false;
    }();
    using unknown =
        std::conditional_t<is_crdt_struct, wire::unknown_members, wire::members_beside<Value>>;
    static constexpr std::uint32_t kind = wire::detail::kind_of<Value>();

    static table_type type(std::string key) {
        table_type made{std::move(key), kind};
        list_fields<Value, false>(made.fields, 0);
        return made;
    }
    static value_layout layout() { return layout_of<Value>(); }
    static void put(wire::writer& w, const Value& value, const unknown& others) {
        if constexpr (is_crdt_struct)
            wire::detail::put_fields(w, value, &others);
        else
            wire::put(w, value, others);
    }
    static void get(wire::reader& r, Value& value, unknown& others) {
        if constexpr (is_crdt_struct) {
            others = {};
            wire::detail::get_fields(r, value, &others);
        } else {
            wire::get(r, value, others);
        }
    }
};

/// The value of an expiring table.
template <class Value>
struct with_deadline {
    timestamp deadline = end_of_time;
    Value value{};
};

template <class Value>
struct value_codec<with_deadline<Value>> {
    using unknown = typename value_codec<Value>::unknown;

    static table_type type(std::string key) {
        table_type made = value_codec<Value>::type(std::move(key));
        made.value_kind = wire::fnv1a_combine(wire::fnv1a("deadline"), made.value_kind);
        return made;
    }
    static value_layout layout() { return layout_of<Value>(); }
    static void put(wire::writer& w, const with_deadline<Value>& entry, const unknown& others) {
        w.svarint(entry.deadline.time_since_epoch().count());
        value_codec<Value>::put(w, entry.value, others);
    }
    static void get(wire::reader& r, with_deadline<Value>& entry, unknown& others) {
        entry.deadline = timestamp(timestamp::duration(r.svarint()));
        value_codec<Value>::get(r, entry.value, others);
    }
};

} // namespace joinery::stream::detail::keyed
