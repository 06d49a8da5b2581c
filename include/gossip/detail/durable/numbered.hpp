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
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/hana/accessors.hpp>
#include <boost/hana/pair.hpp>
#include <boost/hana/string.hpp>
#include <boost/hana/tuple.hpp>
#include <boost/hana/unpack.hpp>

namespace joinery::gossip::detail {

/// Numbers from here on count no updates: removals, expiring fields, and the goodbyes and marks
/// that derive from the wall clock.
inline constexpr std::uint64_t least_mark = std::uint64_t{1} << 48U;

/// Counts a field that was appended at `last` to an encoded struct of fewer than 127, and moves it
/// to its place by id.
inline std::vector<std::byte> with_field_in_order(std::vector<std::byte> bytes, std::size_t last) {
    const auto id_at = [](const std::byte* at) { return wire::detail::load_le<std::uint32_t>(at); };
    const std::byte* place = &bytes[1];
    while (id_at(place) < id_at(&bytes[last])) crdt::detail::key_scope::get_sized(place += 4);
    const auto at = place - bytes.data();
    const std::size_t size = bytes.size();
    bytes.insert(bytes.begin() + at, size - last, std::byte{});
    std::copy_n(&bytes[size], size - last, bytes.begin() + at);
    bytes.resize(size);
    bytes[0] = static_cast<std::byte>(std::to_integer<unsigned>(bytes[0]) + 1);
    return bytes;
}

/// Adds to `found` the numbers of the ids that occur in the bytes. `own` takes the place of its
/// id's number, unless it is 0.
inline void add_numbers_named(std::span<const std::byte> bytes, const crdt::version_vector& numbers,
                              crdt::dot own, crdt::version_vector& found) {
    const auto add = [&](crdt::replica_id id, std::uint64_t number) {
        if (found.size() == 0)
            found = crdt::version_vector::of(id, number);
        else if (number > found.get(id))
            found.merge(crdt::version_vector::of(id, number));
    };
    const std::string_view text(reinterpret_cast<const char*>(bytes.data()), bytes.size());
    const auto search = [&](crdt::replica_id id, std::uint64_t number) {
        std::array<std::byte, 8> form{};
        wire::detail::store_le(form.data(), id.value);
        if (text.find(reinterpret_cast<const char*>(form.data()), 0, 8) != std::string_view::npos)
            add(id, number);
    };
    const auto is_other = [&](crdt::replica_id id) {
        return own.counter == 0 || id != own.replica;
    };
    if (own.counter != 0) search(own.replica, own.counter);
    if (numbers.size() <= 8)
        return numbers.for_each([&](crdt::replica_id id, std::uint64_t number) {
            if (is_other(id)) search(id, number);
        });
    std::array<bool, 256> may_end{}; // an id, in this byte
    if (numbers.size() > bytes.size())
        may_end.fill(true);
    else
        numbers.for_each([&](crdt::replica_id id, std::uint64_t) {
            may_end[wire::as_size(id.value >> 56U)] = true;
        });
    for (std::size_t end = 8; end <= bytes.size(); ++end) {
        if (!may_end[std::to_integer<std::size_t>(bytes[end - 1])]) continue;
        const crdt::replica_id id{wire::detail::load_le<std::uint64_t>(&bytes[end - 8])};
        if (const auto number = numbers.get(id); number != 0 && is_other(id)) add(id, number);
    }
}

/// Under which id the marks of `writer` stand among the numbers; see lone_start.
inline crdt::replica_id mark_id(crdt::replica_id writer) {
    return crdt::replica_id::of("(withheld)", writer.value);
}

/// Adds to `found` the marks of its ids, but not that of `self`.
inline void add_marks(const crdt::version_vector& numbers, crdt::replica_id self,
                      crdt::version_vector& found) {
    crdt::version_vector marks;
    found.for_each([&](crdt::replica_id writer, std::uint64_t) {
        if (writer == self) return;
        const crdt::replica_id id = mark_id(writer);
        if (const auto mark = numbers.get(id)) marks.merge(crdt::version_vector::of(id, mark));
    });
    if (marks.size() != 0) found.merge(marks);
}

/// A state, and how many updates are known of each id in it.
///
/// State      the state; id -> the greatest known number of its updates, which are counted from 1.
/// Join       field by field; its fields are those of the state and one more.
/// Invariant  whoever knows anything of an update knows its number, or a greater one.
/// Cost       of a part that is sent: a search for each of a few ids, or one look-up for each byte
///            in which an id may end.
template <crdt::replicated State>
struct numbered {
    State state{};
    crdt::version_vector numbers;

    std::uint64_t number_of(crdt::replica_id id) const { return numbers.get(id); }

    /// Adds to a part the numbers that must not travel without it, that of `self` being `own`, and
    /// returns its nested form. Each type writes an id as its eight bytes, those of applications
    /// too, so no type has to list them. The result reuses the memory of `buffer`.
    std::vector<std::byte> complete(numbered& part, crdt::replica_id self, std::uint64_t own,
                                    std::vector<std::byte> buffer = {}) const {
        crdt::version_vector given;
        if (part.numbers.size() != 0) std::swap(given, part.numbers);
        buffer.resize(160);
        wire::writer w(std::move(buffer));
        w.clear();
        wire::put(w, part);
        add_numbers_named(w.bytes(), numbers, {self, own}, part.numbers);
        if (given.size() != 0) part.numbers.merge(given);
        return with_numbers_of(part, self, w);
    }
    /// The same for a part that was written without being made. It has one field, and no numbers.
    std::vector<std::byte> with_named_numbers(wire::writer& written) const {
        numbered only;
        add_numbers_named(written.bytes(), numbers, {}, only.numbers);
        return with_numbers_of(only, {}, written);
    }
    /// Adds marks to the numbers of a part, and those to what `w` has of its other fields.
    std::vector<std::byte> with_numbers_of(numbered& part, crdt::replica_id self,
                                           wire::writer& w) const {
        if (part.numbers.size() == 0) return w.take();
        if (part.numbers.size() > 1 || part.numbers.get(self) == 0)
            add_marks(numbers, self, part.numbers);
        if (w.bytes()[0] >= std::byte{0x7f}) return wire::encode_nested(part);
        using field = wire::field<numbers_name, numbers_getter, crdt::version_vector>;
        const std::size_t last = w.size();
        wire::detail::put_field<field>(w, part, false);
        return with_field_in_order(w.take(), last);
    }
    /// complete(), but the part is afterwards as it was.
    std::vector<std::byte> encode_completed(numbered& part, crdt::replica_id self = {}) const {
        crdt::version_vector own = part.numbers;
        auto bytes = complete(part, self, 0);
        part.numbers = std::move(own);
        return bytes;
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
