// SPDX-License-Identifier: Apache-2.0
#pragma once

// Finds the value_layout of a type. The texts of its properties are stored, and must not change.

#include "../../../wire/codec.hpp"
#include "../../../wire/detail/shared/schema_hash.hpp"
#include "value_layout.hpp"

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <tuple>
#include <type_traits>
#include <typeindex>
#include <typeinfo>
#include <utility>

namespace joinery::stream::detail::keyed {

template <class T>
concept duration_type = std::same_as<T, std::chrono::duration<typename T::rep, typename T::period>>;
template <class T>
concept time_point_type =
    std::same_as<T, std::chrono::time_point<typename T::clock, typename T::duration>>;
template <class T>
concept chrono_type = duration_type<T> || time_point_type<T>;
/// A queue or a stack.
template <class T>
concept container_adaptor =
    requires { typename T::container_type; } && !requires { typename T::iterator; };
template <class T>
concept list_type = requires {
    typename T::value_type;
    typename T::allocator_type;
};
template <class T>
concept complex_number = requires(const T& number) {
    { number.imag() } -> std::same_as<typename T::value_type>;
};

/// A place within a value.
struct value_position {
    std::string path = {};
    value_part part = {};
    /// Whether the kind of the enclosing field or value includes the kind of what is here.
    bool is_in_kind = true;
    /// Within a type with its own codec, which need not write the ids of fields.
    bool is_opaque = false;

    /// `step` continues the catalog's id, as in list_fields.
    value_position child(const std::string& suffix, std::uint32_t step = 0) const {
        return {path + suffix,
                {part.field_id, wire::fnv1a_combine(part.catalog_id, step)},
                is_in_kind,
                is_opaque};
    }
    value_position field(const std::string& name, std::uint32_t wire_id) const {
        value_position result = child(path.empty() ? name : '.' + name, wire_id);
        if (!is_opaque) result.part.field_id = wire_id;
        result.is_in_kind = true;
        return result;
    }
    value_position outside_kind() const { return {path, part, false, is_opaque}; }
    value_position opaque() const { return {path, part, is_in_kind, true}; }
};

/// Walks a type. The walk ends at a type that is within itself.
class layout_builder {
public:
    value_layout layout;

    template <class T>
    void add(const value_position& at) {
        if constexpr (std::is_object_v<T>) {
            const std::type_index type = typeid(std::type_identity<T>);
            if (!outer_types_.insert(type).second) return;
            add_by_category<T>(at);
            outer_types_.erase(type);
        }
    }

private:
    /// Structs that contain each other have very many paths, so a layout this large enters no more.
    static constexpr std::size_t max_parts = 1024;

    template <class T>
    void add_by_category(const value_position& at) {
        namespace traits = wire::detail;
        if constexpr (traits::field_coded<T>) {
            add_struct<T>(at);
        } else if constexpr (std::is_enum_v<T>) {
            add<std::underlying_type_t<T>>(at);
        } else if constexpr (std::is_arithmetic_v<T> || traits::integer<T>) {
            add_number<T>(at, false);
        } else if constexpr (chrono_type<T>) {
            add_time<T>(at.outside_kind());
        } else if constexpr (traits::is_variant<T>) {
            add_parts<T>(at.outside_kind(), typename traits::parts<T>::type());
        } else if constexpr (traits::is_tuple<T>) {
            add_parts<T>(at, typename traits::parts<T>::type());
        } else if constexpr (traits::is_optional<T>) {
            add<std::remove_cv_t<typename T::value_type>>(at.child(""));
        } else if constexpr (traits::is_standard<T>) {
            add_elements<T>(at);
        } else {
            add_other<T>(at);
        }
    }
    value_part& part_at(const value_position& at) {
        return layout.parts.emplace(at.path, at.part).first->second;
    }
    void set_encoding(const value_position& at, std::string encoding, const char* sign = "") {
        if (at.is_in_kind) return;
        part_at(at).encoding = std::move(encoding);
        part_at(at).sign = sign;
    }

    template <class T>
    void add_struct(const value_position& at) {
        if (layout.parts.size() >= max_parts) return;
        set_encoding(at.outside_kind(), "struct");
        wire::for_each_field<T>([&]<class Field>(Field) {
            using type = typename Field::template type<T>;
            if constexpr (!std::same_as<type, wire::unknown_members>) {
                const value_position field = at.field(Field::name(), Field::wire_id);
                part_at(field);
                add<type>(field);
            }
        });
    }
    /// Integers in a column have their full width. Other integers of several bytes may widen.
    template <class T>
    void add_number(const value_position& at, bool is_in_column) {
        const std::string bits = std::to_string(8 * sizeof(T));
        const char* const sign = wire::detail::is_signed<T> ? "signed" : "unsigned";
        if (std::floating_point<T>)
            set_encoding(at, "float" + bits);
        else if (sizeof(T) == 1)
            set_encoding(at, "byte", std::same_as<T, char> || std::same_as<T, bool> ? "" : sign);
        else
            set_encoding(at, is_in_column ? "int" + bits : "integer", sign);
    }
    template <class T>
    void add_time(const value_position& at) {
        add<typename T::rep>(at);
        value_part& part = part_at(at);
        part.unit = std::to_string(T::period::num);
        if (T::period::den != 1) part.unit += '/' + std::to_string(T::period::den);
        part.unit += " s";
        // Another clock may have the epoch of one of these.
        if constexpr (time_point_type<T>) {
            using clock = typename T::clock;
            if (std::same_as<clock, std::chrono::system_clock>) part.clock = "system clock";
            if (std::same_as<clock, std::chrono::steady_clock>) part.clock = "steady clock";
        }
    }
    /// The members of a tuple, the alternatives of a variant, or the parameters of a schema.
    template <class T, class... Part>
    void add_parts(const value_position& at, wire::detail::types<Part...>) {
        [[maybe_unused]] std::uint32_t index = 0;
        [[maybe_unused]] const auto next = [&](std::uint32_t kind) {
            const std::string suffix = '<' + std::to_string(index++) + '>';
            value_position child = at.child(suffix, wire::fnv1a_combine(index, kind));
            if (wire::detail::is_variant<T>) part_at(child);
            return child;
        };
        (add<std::remove_cv_t<Part>>(next(wire::detail::kind_of<Part>())), ...);
    }
    /// Of a string, vector, array, set or map.
    template <class T>
    void add_elements(const value_position& at) {
        namespace traits = wire::detail;
        using element = std::remove_cv_t<typename T::value_type>;
        if (!traits::is_array<T>) set_encoding(at, "list");
        if constexpr (traits::is_map<T>)
            add<std::pair<typename T::key_type, typename T::mapped_type>>(at.child("[]"));
        else if constexpr (traits::column_type<element>)
            add_number<element>(at.child("[]"), !traits::is_set<T>);
        else
            add<element>(at.child("[]"));
    }
    /// Cereal's containers are known by their members, so that no program pays for their headers.
    template <class T>
    void add_other(const value_position& at) {
        const value_position unnamed = at.outside_kind();
        if constexpr (requires { typename T::schema_parameters; }) {
            using parameters = typename T::schema_parameters;
            if constexpr (wire::detail::is_tuple<parameters>)
                add_parts<T>(at.opaque(), typename wire::detail::parts<parameters>::type());
        } else if constexpr (wire::native<T> || wire::named_schema<T>) {
            return;
        } else if constexpr (complex_number<T>) {
            add<typename T::value_type>(unnamed.opaque().child("[]"));
        } else if constexpr (wire::detail::own_cereal<T>) {
            return; // its member types say nothing about its bytes
        } else if constexpr (container_adaptor<T>) {
            add<typename T::container_type>(unnamed);
        } else if constexpr (requires { typename T::element_type; }) { // a smart pointer
            add<std::remove_cv_t<typename T::element_type>>(unnamed.child(""));
        } else if constexpr (list_type<T>) {
            set_encoding(unnamed, "list");
            add<std::remove_cv_t<typename T::value_type>>(unnamed.child("[]"));
        }
    }

    std::set<std::type_index> outer_types_; ///< around the present one
};

template <class T>
value_layout layout_of() {
    layout_builder builder;
    builder.add<T>({});
    return std::move(builder.layout);
}

} // namespace joinery::stream::detail::keyed
