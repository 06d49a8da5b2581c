// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <type_traits>
#include <vector>

#include "named_members.hpp"
#include "zero.hpp"

namespace joinery::wire::detail {

// A struct is the number of its fields that are not zero, then of each its id, length and bytes, by
// ascending id. What a program does not know of a value it keeps in the struct's own member of type
// unknown_members, or beside the struct; a known member that is a struct itself has there, under
// its own id, what is unknown of it.

/// What the program does not know of a struct, null if that is nothing.
template <class T>
const unknown_members* unknown_of(const T& object, const unknown_members* beside) {
    for_each_field<T>([&]<class F>(F) {
        if constexpr (holds_unknown<typename F::template type<T>>) beside = &F::get(object);
    });
    return beside == nullptr || beside->empty() ? nullptr : beside;
}

template <class F, class T>
void put_field(writer& w, const T& object, bool absent) {
    if constexpr (!holds_unknown<typename F::template type<T>>) {
        if (absent) return;
        w.fixed32(F::wire_id);
        const std::size_t start = w.begin_sized();
        put(w, F::get(object));
        w.end_sized(start);
    }
}

template <class F, class T>
void put_named(writer& w, const T& object, std::uint64_t id) {
    if constexpr (!holds_unknown<typename F::template type<T>>) {
        if (id != F::id) return;
        w.fixed32(F::id);
        const std::size_t start = w.begin_sized();
        put(w, F::get(object));
        w.end_sized(start);
    }
}

/// The same in format 1: by ids of names alone, without fields that equal the default of their
/// type.
template <class T>
void put_fields_by_name(writer& w, const T& object) {
    [&]<class... F>(fields<F...>) {
        constexpr std::array<std::uint32_t, sizeof...(F) + 1> ids{F::id..., 0};
        const std::array<bool, sizeof...(F) + 1> absent{
            (holds_unknown<typename F::template type<T>> ||
             equal_fn{}(F::get(object), typename F::template type<T>{}))...,
            true};
        w.varint(static_cast<std::size_t>(std::count(absent.begin(), absent.end(), false)));
        for (std::uint32_t last = 0;;) { // few structs have many fields
            std::uint64_t next = std::uint64_t{1} << 32U;
            for (std::size_t i = 0; i < sizeof...(F); ++i)
                if (!absent[i] && ids[i] >= last && ids[i] < next) next = ids[i];
            if (next >> 32U != 0) return;
            (put_named<F>(w, object, next), ...);
            if (next == ~std::uint32_t{0}) return;
            last = static_cast<std::uint32_t>(next) + 1;
        }
    }(fields_of<T>{});
}

template <class T>
void put_with_unknown(writer& w, const T& object, const unknown_members& unknown);

/// Whether a struct has a member for what the program does not know of it.
template <class T>
constexpr bool keeps_unknown() {
    return []<class... F>(fields<F...>) {
        return (false || ... || holds_unknown<typename F::template type<T>>);
    }(fields_of<T>{});
}

/// `beside` points to the unknown members that are kept elsewhere. Where there can be none, what
/// writes them is not compiled.
template <class T, class Beside = std::nullptr_t>
void put_fields(writer& w, const T& object, Beside beside = nullptr) {
    static_assert(
        names_all_members<T>(),
        "a member or a base of this struct is missing in its BOOST_HANA macro, so it would "
        "be neither merged nor sent: name it there");
    if (w.ids() == field_ids::by_name) return put_fields_by_name(w, object);
    if constexpr (keeps_unknown<T>() || !std::is_null_pointer_v<Beside>)
        if (const auto* unknown = unknown_of(object, beside))
            return put_with_unknown(w, object, *unknown);
    [&]<class... F>(fields<F...>) {
        const std::array<bool, sizeof...(F) + 1> absent{is_zero(F::get(object))..., true};
        std::size_t present = 0;
        for (const bool each : absent) present += each ? 0U : 1U;
        w.varint(present);
        [[maybe_unused]] std::size_t i = 0;
        (put_field<F>(w, object, absent[i++]), ...);
    }(fields_by_id<T>{});
}

template <class T>
void put_with_unknown(writer& w, const T& object, const unknown_members& unknown) {
    std::map<std::uint32_t, std::vector<std::byte>> members;
    unknown.for_each([&](std::uint32_t id, std::span<const std::byte> value) {
        members[id].assign(value.begin(), value.end());
    });
    for_each_field<T>([&]<class F>(F) {
        using type = typename F::template type<T>;
        if constexpr (!holds_unknown<type>) {
            const auto found = members.find(F::wire_id);
            if (found == members.end() && is_zero(F::get(object))) return;
            writer inner;
            if constexpr (open_struct<type>) {
                const unknown_members below(found == members.end()
                                                ? std::span<const std::byte>{}
                                                : std::span<const std::byte>(found->second));
                put_fields(inner, F::get(object), &below);
            } else {
                put(inner, F::get(object));
            }
            members[F::wire_id] = inner.take();
        }
    });
    w.varint(members.size());
    for (const auto& [id, value] : members) {
        w.fixed32(id);
        w.varint(value.size());
        w.raw(value);
    }
}

/// One level of depth for the lifetime of a call.
class level {
public:
    explicit level(reader& r) : reader_(r), entered_(r.enter()) {}
    level(const level&) = delete;
    level& operator=(const level&) = delete;
    ~level() {
        if (entered_) reader_.leave();
    }
    explicit operator bool() const { return entered_; }

private:
    reader& reader_;
    bool entered_;
};

/// Whether a field of T has this id in the bytes at hand. Where nothing says which ids they have,
/// the first that is known decides.
template <class F>
bool has_id(reader& r, std::uint32_t id) {
    if (r.ids() != field_ids::by_name && id == F::wire_id) {
        r.expect(field_ids::by_name_and_type);
        return true;
    }
    if (r.ids() != field_ids::by_name_and_type && id == F::id) {
        r.expect(field_ids::by_name);
        return true;
    }
    return false;
}

/// Whether a field has the value of one that is missing. Those of format 1 have the initialisers of
/// their own type, not those of the struct around them.
template <class Type>
bool is_missing(const reader& r, const Type& value) {
    if constexpr (field_coded<Type> || is_array<Type> || is_tuple<Type> || is_variant<Type>)
        if (r.ids() == field_ids::by_name) return equal_fn{}(value, Type{});
    return is_zero(value);
}

template <class T>
void get_fields(reader& r, T& object, unknown_members* unknown = nullptr);

/// Reads the field if the id is its own.
template <class F, class T>
bool get_field(reader& r, std::uint32_t id, T& object, unknown_members* unknown) {
    using type = typename F::template type<T>;
    if constexpr (holds_unknown<type>) {
        return false;
    } else {
        if (!has_id<F>(r, id)) return false;
        const std::size_t skipped = r.skipped_fields();
        const std::byte* outer = r.narrow(r.length());
        unknown_members below;
        if constexpr (open_struct<type>)
            get_fields(r, F::get(object), unknown == nullptr ? nullptr : &below);
        else
            get(r, F::get(object));
        r.widen(outer);
        // a field that holds only fields we do not know is bottom to us, and rightly there
        if (!below.empty())
            unknown->add(F::wire_id, below.bytes());
        else if (r.skipped_fields() == skipped && is_missing(r, F::get(object)))
            r.fail(errc::non_canonical);
        return true;
    }
}

/// Takes note of a field that the program does not know, or refuses it.
template <class T>
void get_unknown(reader& r, std::uint32_t id, unknown_members* unknown) {
    const bool kept = unknown != nullptr && r.ids() != field_ids::by_name;
    const bool skipped = r.on_unknown() == unknown_fields::skip ||
                         (r.on_unknown() == unknown_fields::skip_in_states && is_state<T>());
    if (!kept && !skipped) return r.fail_newer(errc::unknown_field);
    const auto value = r.raw(r.length());
    if (!kept) return r.note_skipped();
    if (r.take_memory(value.size() + 16) && r.ok()) unknown->add(id, value);
}

template <class T>
void get_fields(reader& r, T& object, unknown_members* unknown) {
    const level inside(r);
    if (!inside) return;
    const std::size_t n = r.count(sizeof(std::uint32_t) + 1, 0);
    std::uint32_t id = n == 0 ? 0 : r.fixed32();
    if (r.ids() == field_ids::either) for_each_field<T>([&]<class F>(F) { has_id<F>(r, id); });
    if (r.ids() == field_ids::by_name)
        set_fields_default(object);
    else
        set_zero(object);
    for_each_field<T>([&]<class F>(F) {
        if constexpr (holds_unknown<typename F::template type<T>>) unknown = &F::get(object);
    });
    for (std::size_t i = 0; i < n && r.ok(); ++i) {
        const std::uint32_t previous = id;
        if (i > 0) id = r.fixed32();
        if (i > 0 && id <= previous) return r.fail(errc::non_canonical);
        const bool known = [&]<class... F>(fields<F...>) {
            return (get_field<F>(r, id, object, unknown) || ...);
        }(fields_of<T>{});
        if (!known && r.ok()) get_unknown<T>(r, id, unknown);
    }
}

} // namespace joinery::wire::detail
