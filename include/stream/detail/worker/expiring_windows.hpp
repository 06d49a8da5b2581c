// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/g_map.hpp"
#include "../../../wire/fields.hpp"

#include <stdexcept>

namespace joinery::stream::detail {

template <class L>
inline constexpr bool has_windowed = requires { requires L::schema_name == "windowed"; };
template <class K, class L>
inline constexpr bool has_windowed<crdt::g_map<K, L>> = has_windowed<L>;
template <wire::reflected L>
inline constexpr bool has_windowed<L> = []<class... Field>(wire::fields<Field...>) {
    return (has_windowed<typename Field::template type<L>> || ...);
}(wire::fields_of<L>{});

/// Whether a fold's delta raises the floor of a `windowed`, also inside structs and g_maps. That
/// removes windows which have not been emitted: those of this batch, and of slower partitions.
template <class L>
bool expires_windows(const L& delta) {
    if constexpr (!has_windowed<L>) {
        return false;
    } else if constexpr (wire::reflected<L>) {
        bool found = false;
        wire::for_each_field<L>(
            [&]<class Field>(Field) { found = found || expires_windows(Field::get(delta)); });
        return found;
    } else if constexpr (requires { delta.floor(); }) {
        return delta.floor().has_value();
    } else {
        for (const auto& [key, value] : delta.entries())
            if (expires_windows(value)) return true;
        return false;
    }
}

inline constexpr const char* expiry_problem = "fold expires windows, which loses those that the "
                                              "sink does not have yet: use stream::aggregate";

/// For a live job. A finite job only warns, since it may want only its recent windows.
void refuse_expiry(const auto& delta) {
    if (expires_windows(delta)) throw std::logic_error(expiry_problem);
}

} // namespace joinery::stream::detail
