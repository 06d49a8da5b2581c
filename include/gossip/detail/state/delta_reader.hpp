// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../../../wire/codec.hpp"
#include "field_indexes.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

namespace joinery::gossip::detail {

/// Reads deltas of programs that may know another version of the state.
///
/// State      the fields that are apart: they had values that this program cannot take.
/// Invariant  a field of a delta is taken whole or not at all, so that no dot of a value that was
///            not taken counts as seen.
/// Cost       as decoding; again for a delta with such values.
template <class State>
class delta_reader {
public:
    enum class outcome : std::uint8_t { whole, in_part, malformed };

    bool charges_shared_keys = false; ///< see wire::detail::shared_keys

    /// What `delta` then has is what can be taken. Calls newer(name) for each field that is apart
    /// from now on.
    template <class F>
    outcome read(std::span<const std::byte> bytes, const wire::limits& allowed, State& delta,
                 std::uint64_t& skipped_fields, F newer) {
        if constexpr (wire::detail::has_brief_form<State>)
            if (wire::detail::is_brief(bytes.size(), allowed) &&
                wire::detail::brief_form<State>::is_new(delta)) {
                if (wire::detail::read_brief(wire::detail::brief_reader(bytes), delta))
                    return outcome::whole;
                delta = State{};
            }
        const auto skipped = skipped_fields;
        const auto whole = read_all(bytes, allowed, delta, skipped_fields);
        if (skipped_fields != skipped) find_retyped(bytes, newer);
        if (whole != outcome::in_part) return whole;
        delta = State{};
        if constexpr (!wire::reflected<State>) {
            set_apart(field_indexes<State>::fields(), std::string(), newer);
            return outcome::in_part;
        } else {
            wire::reader r(bytes, allowed);
            const std::size_t n = r.count(sizeof(std::uint32_t) + 1, 0);
            for (std::size_t i = 0; i < n && r.ok(); ++i) {
                const std::uint32_t id = r.fixed32();
                const auto field = r.raw(r.length());
                wire::for_each_field<State>([&]<class Field>(Field) {
                    if (id != Field::wire_id || !r.ok()) return;
                    const auto made = read_all(field, allowed, Field::get(delta), skipped_fields);
                    if (made == outcome::malformed) r.fail(wire::errc::bad_value);
                    if (made == outcome::whole) return;
                    Field::get(delta) = {};
                    set_apart(field_indexes<State>::template fields_below<Field>(), Field::name(),
                              newer);
                });
            }
            return r.ok() && r.left() == 0 ? outcome::in_part : outcome::malformed;
        }
    }

    /// Whether some delta was malformed because it exceeds the limits.
    bool has_exceeded_limits() const { return has_exceeded_limits_; }
    /// Whether a field cannot be compared with programs of other versions.
    bool apart(std::uint32_t field) const { return apart_.contains(field); }

private:
    template <class T>
    outcome read_all(std::span<const std::byte> bytes, const wire::limits& allowed, T& into,
                     std::uint64_t& skipped_fields) {
        wire::reader r(bytes, allowed, wire::unknown_fields::skip_in_states);
        r.expect(wire::field_ids::by_name_and_type);
        wire::detail::shared_keys::charge(r, charges_shared_keys);
        wire::get(r, into);
        if (r.newer()) return outcome::in_part;
        const wire::errc error = r.error().code;
        has_exceeded_limits_ |= error == wire::errc::too_large || error == wire::errc::too_many;
        if (!r.ok() || r.left() != 0) return outcome::malformed;
        skipped_fields += r.skipped_fields();
        return outcome::whole;
    }

    /// A field whose type differs is another field; that its name is the same is worth telling.
    template <class F>
    void find_retyped(std::span<const std::byte> bytes, F newer) {
        if constexpr (wire::reflected<State>) {
            wire::reader r(bytes);
            for (std::size_t n = r.count(sizeof(std::uint32_t) + 1, 0); n > 0 && r.ok(); --n) {
                const std::uint32_t id = r.fixed32();
                r.raw(r.length());
                wire::for_each_field<State>([&]<class Field>(Field) {
                    if (Field::retyped(id) && retyped_.insert(Field::wire_id).second)
                        newer(Field::name());
                });
            }
        }
    }

    template <class F>
    void set_apart(const std::vector<std::uint32_t>& fields, const std::string& name, F newer) {
        if (apart_.insert(fields.front()).second) newer(name);
        for (const std::uint32_t each : fields) apart_.insert(each);
    }

    containers::tree_set<std::uint32_t> apart_;
    containers::tree_set<std::uint32_t> retyped_; ///< those whose name came with another type
    bool has_exceeded_limits_ = false;
};

} // namespace joinery::gossip::detail
