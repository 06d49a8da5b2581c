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

/// Whether what a fold returns raises the floor of a `windowed`, also below structs and g_maps. The
/// floor removes windows that no step has carried yet: those of this batch, and of slower
/// partitions.
template <class L>
bool expires_windows(const L& change) {
    if constexpr (!has_windowed<L>) {
        return false;
    } else if constexpr (wire::reflected<L>) {
        bool found = false;
        wire::for_each_field<L>(
            [&]<class Field>(Field) { found = found || expires_windows(Field::get(change)); });
        return found;
    } else if constexpr (requires { change.floor(); }) {
        return change.floor().has_value();
    } else {
        for (const auto& [key, value] : change.entries())
            if (expires_windows(value)) return true;
        return false;
    }
}

inline constexpr const char* expiry_problem = "fold expires windows, which loses those that the "
                                              "sink does not have yet: use stream::aggregate";

/// For a live job. One that is not live only warns, since it may want its recent windows alone.
void refuse_expiry(const auto& change) {
    if (expires_windows(change)) throw std::logic_error(expiry_problem);
}

} // namespace joinery::stream::detail
