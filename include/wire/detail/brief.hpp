// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <utility>

#include "brief_bytes.hpp"
#include "zero.hpp"

// A brief message is the usual delta: at most 256 bytes, with one entry in each field. It is
// written and read without a cereal archive, which alone costs more than such a message does.
//
// The bytes are those of put() and get(). This codec may decline any value and any bytes, and the
// general one then does all the work again. So only the general one refuses bytes, and says why.
// The forms of the CRDTs are in crdt/detail/brief/.
namespace joinery::wire::detail {

/// A specialisation has:
///   levels           at least the depth that get() needs;
///   is_new(value)    whether it is as it was constructed;
///   write(out, value), which declines a value that is bottom;
///   read(in, value), likewise. The value is new. If `in` declines, it can only be assigned to.
template <class T>
struct brief_form {};

inline constexpr std::size_t max_brief_levels = 8;

template <class T>
concept has_brief_form = (brief_form<T>::levels <= max_brief_levels);

/// Whether a message of this size is brief, and cannot exceed these limits if it is read as such.
inline bool is_brief(std::size_t bytes, const limits& allowed) {
    constexpr std::size_t ample_memory = max_brief_bytes * 4096;
    return bytes <= max_brief_bytes && bytes <= allowed.max_bytes &&
           allowed.max_items >= max_brief_bytes && allowed.max_memory >= ample_memory &&
           allowed.max_depth >= max_brief_levels;
}

/// The keys and values that a brief message may have.
template <class T>
concept brief_scalar =
    std::same_as<T, std::string> || (std::integral<T> && sizeof(T) > 1 && sizeof(T) <= 8);

template <brief_scalar T>
void put_scalar(brief_writer& out, const T& value) {
    if constexpr (is_string<T>)
        out.text(value);
    else if constexpr (std::is_signed_v<T>)
        out.varint(zigzag(value));
    else
        out.varint(value);
}

template <brief_scalar T>
T get_scalar(brief_reader& in) {
    if constexpr (is_string<T>) {
        return T(in.text());
    } else {
        // Zigzag keeps a signed number within its width.
        const std::uint64_t bits = in.varint();
        in.require(bits <= (std::numeric_limits<std::make_unsigned_t<T>>::max)());
        return static_cast<T>(std::is_signed_v<T> ? (bits >> 1U) ^ (0 - (bits & 1U)) : bits);
    }
}

/// The most levels of a struct's fields; 0 if none has a brief form.
template <class T, class... Field>
constexpr std::size_t brief_levels_of(fields<Field...>) {
    std::size_t most = 0;
    const auto note = [&most]<class Type>() {
        if constexpr (has_brief_form<Type>) most = (std::max)(most, brief_form<Type>::levels);
    };
    (note.template operator()<typename Field::template type<T>>(), ...);
    return most;
}

/// A state is brief if each of its fields is brief or zero.
template <field_coded T>
    requires(brief_levels_of<T>(fields_of<T>{}) != 0) && (is_state<T>())
struct brief_form<T> {
    static constexpr std::size_t levels = 1 + brief_levels_of<T>(fields_of<T>{});

    static bool is_new(const T& state) {
        return [&]<class... Field>(fields<Field...>) {
            return (is_absent(Field::get(state)) && ...);
        }(fields_of<T>{});
    }
    static void write(brief_writer& out, const T& state) {
        const std::size_t start = out.size();
        std::size_t count = 0;
        out.u8(0);
        [&]<class... Field>(fields<Field...>) {
            ((count += write_field(out, Field::wire_id, Field::get(state))), ...);
        }(fields_by_id<T>{});
        out.fill_in(start, count);
        if (count == 0) out.decline();
    }
    static void read(brief_reader& in, T& state) {
        const std::size_t expected = in.u8();
        std::size_t count = 0;
        [&]<class... Field>(fields<Field...>) {
            ((count += count < expected ? read_field(in, Field::wire_id, Field::get(state)) : 0),
             ...);
        }(fields_by_id<T>{});
        in.require(count != 0 && count == expected);
    }
    /// read() without a whole state: calls f(Field, value) for each field that the bytes have.
    /// `in` may still decline after a call.
    template <class F>
    static void read_each(brief_reader& in, F f) {
        std::size_t left = in.u8();
        in.require(left != 0);
        const auto read_one = [&]<class Field>(Field field) {
            if (left == 0 || !brief_reader(in).skip(Field::wire_id)) return;
            typename Field::template type<T> value{};
            if (read_field(in, Field::wire_id, value) == 0 || !in.ok()) return;
            --left;
            f(field, value);
        };
        [&]<class... Field>(fields<Field...>) { (read_one(Field{}), ...); }(fields_by_id<T>{});
        in.require(left == 0);
    }

private:
    template <class Type>
    static bool is_absent(const Type& value) {
        if constexpr (has_brief_form<Type>)
            return brief_form<Type>::is_new(value);
        else
            return is_zero(value);
    }
    /// Both return the number of fields that they passed: 0 or 1.
    template <class Type>
    static std::size_t write_field(brief_writer& out, std::uint32_t id, const Type& value) {
        if (!out.ok() || is_absent(value)) return 0;
        if constexpr (has_brief_form<Type>) {
            out.fixed(id);
            out.u8(0);
            const std::size_t start = out.size();
            brief_form<Type>::write(out, value);
            out.fill_in(start - 1, out.size() - start);
        } else {
            out.decline();
        }
        return 1;
    }
    template <class Type>
    static std::size_t read_field(brief_reader& in, std::uint32_t id, Type& value) {
        if constexpr (has_brief_form<Type>) {
            if (in.skip(id)) {
                const std::uint64_t length = in.varint();
                const std::size_t before = in.left();
                brief_form<Type>::read(in, value);
                in.require(before - in.left() == length);
                return 1;
            }
        }
        return 0;
    }
};

/// Writes a value's nested form. False if it is not brief.
template <has_brief_form T>
bool write_brief(brief_writer& out, const T& value) {
    brief_form<T>::write(out, value);
    return out.ok();
}

/// Reads all that is left as a nested form. If that fails, `value` can only be assigned to.
/// Precondition: is_brief(), and the value is new or has just been constructed.
template <has_brief_form T>
bool read_brief(brief_reader in, T& value) noexcept {
    try {
        if (!native<T> && !brief_form<T>::is_new(value)) return false; // it has initialisers
        brief_form<T>::read(in, value);
        return in.ok() && in.left() == 0;
    } catch (...) { // memory ran out, which is for the general codec to report
        return false;
    }
}

} // namespace joinery::wire::detail
