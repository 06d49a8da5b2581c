// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../wire/schema.hpp"
#include "../config.hpp"

namespace joinery::gossip::detail {

/// Adds the names that State declares, unless the program has chosen one.
template <class State>
config with_state_name(config settings) {
    if (!settings.state_name.empty()) return settings;
    if constexpr (wire::named_schema<State>) settings.state_name = State::schema_name;
    if constexpr (requires { State::accepted_schema_name; })
        settings.accepted_state_name = State::accepted_schema_name;
    return settings;
}

} // namespace joinery::gossip::detail
