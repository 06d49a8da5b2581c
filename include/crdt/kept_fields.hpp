// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../wire/codec.hpp"
#include "lattice.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

namespace joinery::crdt {

/// The fields of a stored state that this program does not know, or knows only in part: their bytes
/// stay beside the state until a program that knows them joins them.
///
/// State      id and bytes of each, ascending; none for a state that is no struct.
/// Cost       of reading a state with no such fields: that of decoding it.
class kept_fields {
public:
    bool empty() const { return fields_.empty(); }

    /// Writes a state and what is kept beside it: nothing more if that is nothing.
    template <class S>
    void write_state(wire::writer& w, const S& state) const {
        wire::put(w, state);
        if (fields_.empty()) return;
        w.varint(fields_.size());
        for (const auto& [id, bytes] : fields_) {
            w.fixed32(id);
            w.varint(bytes.size());
            w.raw(bytes);
        }
    }

    /// Reads both; the reader must end behind them. If a field has values that this program cannot
    /// take, the reader fails and names the field.
    template <class S>
    void read_state(wire::reader& r, S& state) {
        fields_.clear();
        r.sort();
        if constexpr (!wire::reflected<S>) {
            wire::get(r, state);
        } else {
            state = S{};
            r.on_unknown(wire::unknown_fields::skip_in_states);
            std::optional<std::uint32_t> previous;
            read_fields(r, [&](std::uint32_t id, std::span<const std::byte> bytes) {
                if (previous && id <= *previous) r.fail(wire::errc::non_canonical);
                previous = id;
                if (!read_known(r, id, bytes, state)) keep(id, bytes);
            });
            if (!r.ok() || r.left() == 0) return;
            std::optional<field_view> before;
            read_fields(r, [&](std::uint32_t id, std::span<const std::byte> bytes) {
                const field_view next{id, bytes};
                if (before && !ascend(*before, next)) r.fail(wire::errc::non_canonical);
                before = next;
                if (r.ok() && !join_kept(r, id, bytes, state)) keep(id, bytes);
            });
            if (!before) r.fail(wire::errc::non_canonical); // nothing has no bytes
        }
    }

    /// Those of `other` too.
    void merge(const kept_fields& other) {
        fields_.insert(other.fields_.begin(), other.fields_.end());
    }
    /// Those that `known` lacks.
    kept_fields difference(const kept_fields& known) const {
        kept_fields lacking;
        for (const auto& each : fields_)
            if (!known.fields_.contains(each)) lacking.fields_.insert(each);
        return lacking;
    }

    friend bool operator==(const kept_fields&, const kept_fields&) = default;

private:
    using field = std::pair<std::uint32_t, std::vector<std::byte>>;
    using field_view = std::pair<std::uint32_t, std::span<const std::byte>>;

    static bool ascend(const field_view& a, const field_view& b) {
        return a.first < b.first || (a.first == b.first && std::lexicographical_compare(
                                                               a.second.begin(), a.second.end(),
                                                               b.second.begin(), b.second.end()));
    }

    /// Calls f(id, bytes) for each field; the reader stands before the bytes, and f may read them.
    template <class F>
    static void read_fields(wire::reader& r, F f) {
        const std::size_t n =
            r.count(sizeof(std::uint32_t) + 1, sizeof(field) + wire::reader::node_memory);
        for (std::size_t i = 0; i < n && r.ok(); ++i) {
            const std::uint32_t id = r.fixed32();
            const std::size_t length = r.length();
            const auto bytes = r.ahead().first(length);
            if (!r.ok()) return;
            f(id, bytes);
            if (r.ok() && r.ahead().data() == bytes.data()) r.raw(length);
        }
    }

    template <class Field>
    static bool names(std::uint32_t id, wire::field_ids ids) {
        return (ids != wire::field_ids::by_name && id == Field::wire_id) ||
               (ids != wire::field_ids::by_name_and_type && id == Field::id);
    }

    /// Reads a field that the state has; false if it has not, or if anything in it is unknown.
    template <class S>
    static bool read_known(wire::reader& r, std::uint32_t id, std::span<const std::byte> bytes,
                           S& state) {
        bool whole = false;
        wire::for_each_field<S>([&]<class Field>(Field) {
            if (r.ids() != wire::field_ids::by_name && Field::retyped(id)) {
                r.fail_newer(wire::errc::wrong_type);
                r.name_failure(Field::name());
            }
            if (!names<Field>(id, r.ids()) || r.ahead().data() != bytes.data()) return;
            const std::size_t skipped = r.skipped_fields();
            const std::byte* outer = r.narrow(bytes.size());
            wire::get(r, Field::get(state));
            r.widen(outer);
            whole = r.skipped_fields() == skipped;
            if (whole && crdt::is_bottom(Field::get(state))) r.fail(wire::errc::non_canonical);
            if (!r.ok()) r.name_failure(Field::name());
        });
        return whole;
    }

    /// Joins what another program has kept, in whatever format; false if it is still not known as a
    /// whole.
    template <class S>
    static bool join_kept(wire::reader& r, std::uint32_t id, std::span<const std::byte> bytes,
                          S& state) {
        bool whole = false;
        wire::for_each_field<S>([&]<class Field>(Field) {
            if (!names<Field>(id, wire::field_ids::either) || r.ahead().data() != bytes.data())
                return;
            const std::size_t skipped = r.skipped_fields();
            const auto ids = r.ids();
            r.expect(id == Field::id ? wire::field_ids::by_name
                                     : wire::field_ids::by_name_and_type);
            typename Field::template type<S> part{};
            const std::byte* outer = r.narrow(bytes.size());
            wire::get(r, part);
            r.widen(outer);
            r.expect(ids);
            whole = r.skipped_fields() == skipped;
            if (r.ok())
                crdt::merge(Field::get(state), part);
            else
                r.name_failure(Field::name());
        });
        return whole;
    }

    void keep(std::uint32_t id, std::span<const std::byte> bytes) {
        fields_.emplace_hint(fields_.end(), id, std::vector<std::byte>(bytes.begin(), bytes.end()));
    }

    std::set<field> fields_;
};

} // namespace joinery::crdt
