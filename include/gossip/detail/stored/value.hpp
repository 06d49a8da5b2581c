// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/entries.hpp"
#include "../../../crdt/kept_fields.hpp"
#include "../../../wire/codec.hpp"
#include "../own_bytes.hpp"
#include "../sync/written_fields.hpp"
#include "store_port.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <utility>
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
        if (auto brief = read_brief(bytes)) return {std::move(*brief), {}};
        stored_value value;
        wire::reader r(bytes, limits_of_own_bytes({}));
        if (wire::detail::get_header<State>(r)) value.kept.read_state(r, value.state);
        if (r.left() != 0) r.fail(wire::errc::trailing_bytes);
        if (!r.ok()) throw wire::decode_error(r.error());
        return value;
    }
    /// Merges the state of these bytes into another, and returns the rest. Throws as decode().
    static crdt::kept_fields merge_into(State& into, std::span<const std::byte> bytes) {
        if (merge_brief_fields(into, bytes)) return {};
        stored_value value = decode(bytes);
        if (detail::is_unwritten(into))
            into = std::move(value.state);
        else
            crdt::detail::merge_moved(into, {value.state}, nullptr);
        return std::move(value.kept);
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

private:
    /// Most deltas have a brief form, which is read at a fraction of the cost.
    static std::optional<State> read_brief(std::span<const std::byte> bytes) {
        if constexpr (wire::detail::has_brief_form<State>)
            if (bytes.size() <= wire::detail::max_brief_bytes)
                return wire::detail::read_brief_frame<State>(bytes);
        return std::nullopt;
    }
    /// Saves making a whole struct for each delta. After false, some fields may have been merged.
    static bool merge_brief_fields(State& into, std::span<const std::byte> bytes) {
        if constexpr (wire::reflected<State> && wire::detail::has_brief_form<State>) {
            using form = wire::detail::brief_form<State>;
            static const bool has_initialisers = !form::is_new(State{});
            if (has_initialisers || bytes.size() > wire::detail::max_brief_bytes) return false;
            auto in = wire::detail::brief_frame_reader<State>(bytes);
            form::read_each(in, [&]<class Field>(Field, auto& value) {
                crdt::detail::merge_moved(Field::get(into), {value}, nullptr);
            });
            return in.ok() && in.left() == 0;
        } else {
            return false;
        }
    }
};

} // namespace joinery::gossip::detail
