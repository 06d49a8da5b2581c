// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/entries.hpp"
#include "../../../crdt/version_vector.hpp"
#include "../../../wire/codec.hpp"
#include "../../../wire/fields.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include <boost/hana/accessors.hpp>
#include <boost/hana/pair.hpp>
#include <boost/hana/string.hpp>
#include <boost/hana/tuple.hpp>
#include <boost/hana/unpack.hpp>

namespace joinery::gossip::detail {

/// Counts a field that was appended at `last` to an encoded struct of fewer than 127, and moves it
/// to its place by id.
inline std::vector<std::byte> with_field_in_order(std::vector<std::byte> bytes, std::size_t last) {
    const auto id_at = [](const std::byte* at) { return wire::detail::load_le<std::uint32_t>(at); };
    const std::byte* place = &bytes[1];
    while (id_at(place) < id_at(&bytes[last])) crdt::detail::key_scope::get_sized(place += 4);
    std::rotate(bytes.data() + (place - bytes.data()), &bytes[last], bytes.data() + bytes.size());
    bytes[0] = static_cast<std::byte>(std::to_integer<unsigned>(bytes[0]) + 1);
    return bytes;
}

/// A state, and how many updates are known of each id in it.
///
/// State      the state; id -> the greatest known number of its updates, which are counted from 1.
/// Join       field by field; its fields are those of the state and one more.
/// Invariant  whoever knows anything of an update knows its number, or a greater one.
/// Cost       of a part that is sent: one look-up for each byte in which an id may end.
template <crdt::replicated State>
struct numbered {
    State state{};
    crdt::version_vector numbers;

    std::uint64_t number_of(crdt::replica_id id) const { return numbers.get(id); }

    /// Adds to a part the numbers that must not travel without it, that of `self` being `own`, and
    /// returns its nested form. Each type writes an id as its eight bytes, those of applications
    /// too, so no type has to list them.
    std::vector<std::byte> complete(numbered& part, crdt::replica_id self,
                                    std::uint64_t own) const {
        crdt::version_vector found = std::exchange(part.numbers, {});
        wire::writer w;
        w.reserve(320);
        wire::put(w, part);
        const auto bytes = w.bytes();
        const auto last_bytes = last_bytes_of_ids(self, bytes.size());
        const auto may_end = [&](std::byte each) {
            return last_bytes[std::to_integer<std::size_t>(each)];
        };
        const std::byte* const end = bytes.data() + bytes.size();
        const std::byte* at = bytes.data() + std::min<std::size_t>(7, bytes.size());
        for (; (at = std::find_if(at, end, may_end)) != end; ++at) {
            const crdt::replica_id id{wire::detail::load_le<std::uint64_t>(at - 7)};
            const auto number = own != 0 && id == self ? own : numbers.get(id);
            if (number > found.get(id)) found.merge(crdt::version_vector::of(id, number));
        }
        part.numbers = std::move(found);
        if (part.numbers.size() == 0) return w.take();
        if (bytes[0] >= std::byte{0x7f}) return wire::encode_nested(part);
        using field = wire::field<numbers_name, numbers_getter, crdt::version_vector>;
        wire::detail::put_field<field>(w, part, false);
        return with_field_in_order(w.take(), bytes.size());
    }
    /// The same, but the part is afterwards as it was.
    std::vector<std::byte> encode_completed(numbered& part) const {
        crdt::version_vector own = part.numbers;
        auto bytes = complete(part, {}, 0);
        part.numbers = std::move(own);
        return bytes;
    }
    /// The bytes in which `self` or a known id ends; all, if there are more ids than `most`.
    std::array<bool, 256> last_bytes_of_ids(crdt::replica_id self, std::size_t most) const {
        std::array<bool, 256> found{};
        const auto note = [&](crdt::replica_id id, std::uint64_t) {
            found[wire::as_size(id.value >> 56U)] = true;
        };
        note(self, 0);
        if (numbers.size() <= most)
            numbers.for_each(note);
        else
            found.fill(true);
        return found;
    }
    numbered only_numbers() const { return {State{}, numbers}; }

    friend bool operator==(const numbered&, const numbered&) = default;

    using numbers_name = boost::hana::string<'(', 'n', 'u', 'm', 'b', 'e', 'r', 's', ')'>;
    struct state_getter {
        template <class T>
        constexpr decltype(auto) operator()(T&& of) const {
            return (static_cast<T&&>(of).state);
        }
    };
    struct numbers_getter {
        template <class T>
        constexpr decltype(auto) operator()(T&& of) const {
            return (static_cast<T&&>(of).numbers);
        }
    };
    template <class Getter>
    struct getter_inside {
        template <class T>
        constexpr decltype(auto) operator()(T&& of) const {
            return Getter{}((static_cast<T&&>(of).state));
        }
    };
    struct with_numbers {
        template <class... Name, class... Getter>
        constexpr auto operator()(boost::hana::pair<Name, Getter>...) const {
            return boost::hana::make_tuple(
                boost::hana::make_pair(Name{}, getter_inside<Getter>{})...,
                boost::hana::make_pair(numbers_name{}, numbers_getter{}));
        }
    };
    /// What Hana asks for the fields.
    struct hana_accessors_impl {
        static constexpr auto apply() {
            if constexpr (wire::reflected<State>) {
                return boost::hana::unpack(boost::hana::accessors<State>(), with_numbers{});
            } else {
                using state_name = boost::hana::string<'(', 's', 't', 'a', 't', 'e', ')'>;
                return boost::hana::make_tuple(
                    boost::hana::make_pair(state_name{}, state_getter{}),
                    boost::hana::make_pair(numbers_name{}, numbers_getter{}));
            }
        }
    };
};

} // namespace joinery::gossip::detail
