// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/kept_fields.hpp"
#include "../../../wire/codec.hpp"
#include "../own_bytes.hpp"
#include "store_port.hpp"

#include <cstddef>
#include <span>
#include <vector>

namespace joinery::gossip::detail {

/// A state or a delta in a document's record, with the fields that only other versions of the
/// program know. Without such fields, its bytes are those of wire::encode.
template <class State>
struct stored_value {
    State state{};
    crdt::kept_fields kept;

    /// Throws wire::decode_error.
    static stored_value decode(std::span<const std::byte> bytes) {
        stored_value value;
        wire::reader r(bytes, limits_of_own_bytes({}));
        if (wire::detail::get_header<State>(r)) value.kept.read_state(r, value.state);
        if (r.left() != 0) r.fail(wire::errc::trailing_bytes);
        if (!r.ok()) throw wire::decode_error(r.error());
        return value;
    }
    static bool can_decode(std::span<const std::byte> bytes) {
        try {
            decode(bytes);
            return true;
        } catch (const wire::decode_error&) {
            return false;
        }
    }
    static std::vector<std::byte> encode(const State& state, const crdt::kept_fields& kept) {
        const std::vector<std::byte> any_frame = wire::encode(State{});
        wire::writer w;
        w.raw(std::span(any_frame).first(value_header_size));
        kept.write_state(w, state);
        return w.take();
    }
};

} // namespace joinery::gossip::detail
