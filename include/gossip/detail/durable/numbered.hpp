// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/entries.hpp"
#include "../../../crdt/version_vector.hpp"
#include "../../../wire/codec.hpp"
#include "../../../wire/fields.hpp"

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

    /// The numbers of the ids that stand in a piece of the state, that of `self` being `own`.
    /// Each type writes an id as its eight bytes, those of applications too, so no type has to
    /// list them.
    crdt::version_vector numbers_in(const State& piece, crdt::replica_id self = {},
                                    std::uint64_t own = 0) const {
        crdt::version_vector found;
        const auto bytes = wire::encode_nested(piece);
        const auto last_bytes = last_bytes_of_ids(self, bytes.size());
        for (std::size_t end = 8; end <= bytes.size(); ++end) {
            if (!last_bytes[std::to_integer<std::size_t>(bytes[end - 1])]) continue;
            const crdt::replica_id id{wire::detail::load_le<std::uint64_t>(&bytes[end - 8])};
            const auto number = own != 0 && id == self ? own : numbers.get(id);
            if (number > found.get(id)) found.merge(crdt::version_vector::of(id, number));
        }
        return found;
    }
    /// The nested form of a part with the numbers that must not travel without it. The part is
    /// afterwards as it was.
    std::vector<std::byte> encode_completed(numbered& part) const {
        auto own = std::exchange(part.numbers, crdt::join(numbers_in(part.state), part.numbers));
        auto bytes = wire::encode_nested(part);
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
            using numbers_name = boost::hana::string<'(', 'n', 'u', 'm', 'b', 'e', 'r', 's', ')'>;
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
                using numbers_name =
                    boost::hana::string<'(', 'n', 'u', 'm', 'b', 'e', 'r', 's', ')'>;
                return boost::hana::make_tuple(
                    boost::hana::make_pair(state_name{}, state_getter{}),
                    boost::hana::make_pair(numbers_name{}, numbers_getter{}));
            }
        }
    };
};

} // namespace joinery::gossip::detail
