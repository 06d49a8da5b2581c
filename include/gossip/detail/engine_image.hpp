// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../crdt/kept_fields.hpp"
#include "../../crdt/replica_id.hpp"
#include "../../wire/codec.hpp"

#include <cstdint>
#include <string_view>
#include <tuple>
#include <vector>

namespace joinery::gossip::detail {

/// What an engine's snapshot holds: the state, and how far the items of its incarnation go.
template <class State>
struct image {
    static constexpr std::string_view schema_name = "gossip_snapshot";
    using schema_parameters = std::tuple<State>;

    crdt::replica_id origin;
    std::uint64_t next_sequence = 1; ///< never 0, which announces the last two members
    State state{};
    crdt::kept_fields kept{};
    bool is_blank = false; ///< its engine had started empty, and had not caught up
    std::vector<std::uint64_t> expiring_fields = {}; ///< see auto_expiry::running_fields

    void write(wire::writer& w) const {
        origin.write(w);
        if (is_blank || !expiring_fields.empty()) {
            w.varint(0);
            wire::put(w, is_blank);
            wire::put(w, expiring_fields);
        }
        w.varint(next_sequence);
        kept.write_state(w, state);
    }
    void read(wire::reader& r) {
        origin.read(r);
        next_sequence = r.varint();
        is_blank = false;
        expiring_fields.clear();
        if (next_sequence == 0) {
            wire::get(r, is_blank);
            wire::get(r, expiring_fields);
            next_sequence = r.varint();
            if (r.ok() && !is_blank && expiring_fields.empty()) r.fail(wire::errc::non_canonical);
        }
        kept.read_state(r, state);
    }
};

} // namespace joinery::gossip::detail
