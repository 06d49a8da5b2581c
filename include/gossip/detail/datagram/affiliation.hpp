// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/reader.hpp"
#include "../../../wire/schema.hpp"
#include "../../../wire/writer.hpp"

#include <cstdint>
#include <string_view>

namespace joinery::gossip::detail {

/// The end of a greeting: hashes of the names that say which service its sender belongs to.
/// 0 stands for none.
struct affiliation {
    std::uint32_t state = 0;
    std::uint32_t accepted_state = 0;
    std::uint32_t cluster = 0; ///< the sender's own label, if the greeting's key is of another

    /// "struct" is what wire::type_id calls an unnamed state.
    static std::uint32_t hash_of_state(std::string_view name) {
        return name.empty() || name == "struct" ? 0 : wire::fnv1a(name);
    }

    /// It is not enough that both accept a third name: two services may have had the same one.
    bool shares_state_with(const affiliation& other) const {
        return state == 0 || other.state == 0 || state == other.state ||
               state == other.accepted_state || accepted_state == other.state;
    }

    /// Zeros at the end are omitted.
    unsigned bytes() const {
        if (cluster != 0) return 12;
        if (accepted_state != 0) return 8;
        return state != 0 ? 4 : 0;
    }
    void write(wire::writer& w) const {
        if (bytes() >= 4) w.fixed32(state);
        if (bytes() >= 8) w.fixed32(accepted_state);
        if (bytes() >= 12) w.fixed32(cluster);
    }
    void read(wire::reader& r) {
        for (std::uint32_t* each : {&state, &accepted_state, &cluster})
            *each = r.left() >= 4 ? r.fixed32() : 0;
    }
};

} // namespace joinery::gossip::detail
