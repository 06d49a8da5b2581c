// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/hex.hpp"
#include "../../../wire/codec.hpp"
#include "../../../wire/fields.hpp"

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <tuple>
#include <utility>

namespace joinery::extras::detail {

/// The name that a type has in the wire format, with its parameters.
template <class T>
std::string type_name() {
    if constexpr (requires { typename T::schema_parameters; }) {
        return []<class... P>(std::tuple<P...>*) {
            std::string all;
            (..., (all += (all.empty() ? "" : ", ") + type_name<P>()));
            return std::string(T::schema_name) + "<" + all + ">";
        }(static_cast<typename T::schema_parameters*>(nullptr));
    } else if constexpr (wire::named_schema<T>) {
        return std::string(T::schema_name);
    } else if constexpr (std::is_arithmetic_v<T>) {
        return std::string(wire::detail::scalar_name<T>());
    } else {
        return wire::detail::is_string<T> ? "string" : wire::reflected<T> ? "struct" : "...";
    }
}

/// The same, and a struct's fields.
template <class T>
std::string type_with_fields() {
    std::string all;
    if constexpr (wire::reflected<T>)
        wire::for_each_field<T>([&]<class Field>(Field) {
            all += (all.empty() ? "" : ", ") + std::string(Field::name()) + ": ";
            all += type_name<typename Field::template type<T>>();
        });
    return type_name<T>() + (all.empty() ? "" : " {" + all + "}");
}

/// The library's usual types by their ids, to a depth of two containers.
inline std::map<std::uint32_t, std::string> library_types() {
    using wire::fnv1a, wire::fnv1a_combine;
    std::map<std::uint32_t, std::string> plain, all;
    for (const char* each : {"string", "bool", "i32", "i64", "u32", "u64", "f64", "struct"})
        plain[fnv1a(each)] = each;
    all[fnv1a_combine(fnv1a("checkpoint"), 2)] = "checkpoint";
    for (const char* each :
         {"g_counter", "pn_counter", "bounded_counter", "causal_counter", "ew_flag", "dw_flag",
          "text", "rich_text", "quantiles", "version_vector", "frontier", "offset_filter",
          "progress", "struct", "certificate", "submission", "plan", "lease", "checkpointer_head"})
        all[fnv1a(each)] = each;
    const auto add = [&](const std::string& name, std::uint32_t id, const auto& parameters) {
        for (const auto& [inner, text] : parameters)
            all.emplace(fnv1a_combine(id, inner), name + text + ">");
    };
    for (const char* each :
         {"g_set", "two_p_set", "or_set", "rw_set", "lww_register", "sequence", "mv_register",
          "max_register", "min_register", "voted_register", "tree", "ordered_tree"})
        add(std::string(each) + "<", fnv1a(each), plain);
    const auto lattices = all;
    for (const char* each : {"windowed", "partitioned", "accumulator"})
        add(std::string(each) + "<", fnv1a(each), lattices);
    for (const auto& [key, text] : plain) {
        for (const char* each : {"lww_map", "row_map", "event_log"})
            add(each + ("<" + text + ", "), fnv1a_combine(fnv1a(each), key), plain);
        for (const char* each : {"g_map", "or_map"})
            add(each + ("<" + text + ", "), fnv1a_combine(fnv1a(each), key), lattices);
    }
    return all;
}

/// The type id of a frame; 0 if the bytes begin with none.
inline std::uint32_t frame_type(std::span<const std::byte> bytes) {
    wire::reader r(bytes.first((std::min)(bytes.size(), std::size_t{7})));
    const bool has_magic = r.u8() == 'J' && r.u8() == 'N';
    r.u8();
    const std::uint32_t id = r.fixed32();
    return has_magic && r.ok() ? id : 0;
}

/// What a frame holds, as far as the hash in its header tells.
inline std::string type_of_frame(std::uint32_t id, std::uint32_t own, const std::string& own_name) {
    auto known = library_types();
    known[own] = own_name;
    for (const auto& [each, name] : known) {
        std::string what = each == own ? name + " with other fields or values" : name;
        if (id == each) return what;
        if (id == wire::fnv1a_combine(wire::fnv1a("gossip_snapshot"), each))
            return "an engine's snapshot of " + what;
        if (id == wire::fnv1a_combine(wire::fnv1a("replica_snapshot"), each))
            return "a replica's snapshot of " + what;
    }
    return "the type " + containers::to_hex(id, 8) + ", which is none of the library's usual ones";
}

/// The error, and if it is about a type, both types.
template <class State>
std::string with_types(const wire::decode_error& wrong, std::span<const std::byte> frame) {
    const bool is_of_type =
        wrong.code() == wire::errc::wrong_type || wrong.code() == wire::errc::unknown_field;
    if (!is_of_type) return wrong.what();
    return wrong.what() + std::string(": found ") +
           type_of_frame(frame_type(frame), wire::type_id<State>(), type_name<State>()) +
           " (names are stored only as hashes); expected " + type_with_fields<State>();
}

} // namespace joinery::extras::detail
