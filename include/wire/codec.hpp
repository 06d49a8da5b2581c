// SPDX-License-Identifier: Apache-2.0
#pragma once

// put(writer&, value) and get(reader&, value) for every type the library can carry:
//   bool 0 or 1; 8-bit integers one byte; unsigned varint, signed zigzag varint; enums as their
//   integer; float and double as fixed-width bits; string: length and bytes; vector of integers:
//   count and a little-endian column; other vectors, set, map: count and elements, keys strictly
//   ascending; array, pair, tuple: the elements; optional: 0, or 1 and the value; types with write
//   and read members; Boost.Hana structs by field; anything else through its cereal functions.

#include <cstddef>
#include <cstdint>
#include <new>
#include <optional>
#include <span>
#include <stdexcept>
#include <type_traits>
#include <utility>
#include <vector>

#include "detail/brief.hpp"
#include "detail/get.hpp"
#include "detail/put.hpp"
#include "error.hpp"
#include "limits.hpp"
#include "schema.hpp"

namespace joinery::wire {

/// The format that is written. Format 1 is read too: its ids of fields do not cover the type.
inline constexpr std::uint8_t format_version = 2;

namespace detail {

template <class T>
void put_frame(writer& w, const T& value, std::uint8_t version = format_version) {
    if (version == 1) w.use(field_ids::by_name);
    w.u8('J');
    w.u8('N');
    w.u8(version);
    w.fixed32(type_id<T>());
    put(w, value);
}

template <class T>
bool get_header(reader& r) {
    const bool magic = r.u8() == 'J' && r.u8() == 'N';
    if (!magic) r.fail(errc::bad_magic);
    const std::uint8_t version = magic ? r.u8() : format_version;
    if (version == 0 || version > format_version) r.fail(errc::unsupported_version);
    r.expect(version == 1 ? field_ids::by_name : field_ids::by_name_and_type);
    constexpr std::uint32_t accepted = type_id_of<T, true>();
    if (const auto id = r.fixed32(); id != type_id<T>() && id != accepted) r.fail(errc::wrong_type);
    return r.ok();
}

/// Makes the exception that is being handled the reader's error.
inline void fail_by_exception(reader& r) noexcept {
    try {
        throw;
    } catch (const std::bad_alloc&) {
        r.fail(errc::too_large);
    } catch (const std::length_error&) {
        r.fail(errc::too_large);
    } catch (...) {
        r.fail(errc::bad_value); // a user's cereal function threw
    }
}

/// The value that `read` fills from the whole of the reader's bytes; every way to fail becomes the
/// reader's error, which ends up in `why`.
template <class T, class Read>
std::optional<T> guarded(reader& r, error& why, Read read) noexcept {
    try {
        T value{};
        read(value);
        if (r.left() != 0) r.fail(errc::trailing_bytes);
        why = r.error();
        if (r.ok()) return std::optional<T>(std::in_place, std::move(value));
        return std::nullopt;
    } catch (...) {
        fail_by_exception(r);
    }
    why = r.error();
    return std::nullopt;
}

template <class T>
std::optional<T> decode_frame(reader& r, error& why) noexcept {
    return guarded<T>(r, why, [&](T& value) {
        if (get_header<T>(r)) get(r, value);
    });
}

/// The bytes of encode() if they are brief, see brief.hpp.
template <has_brief_form T>
bool write_brief_frame(brief_writer& out, const T& value) {
    constexpr std::uint32_t id = type_id<T>();
    out.u8('J');
    out.u8('N');
    out.u8(format_version);
    out.fixed(id);
    return write_brief(out, value);
}

/// The functions that decode are noexcept.
template <class T>
concept decodes_brief =
    has_brief_form<T> && std::is_nothrow_default_constructible_v<T> &&
    std::is_nothrow_move_constructible_v<T> && std::is_nothrow_move_assignable_v<T>;

/// Stands behind the header of framed bytes. It has declined unless that is T's in this format.
template <class T>
brief_reader brief_frame_reader(std::span<const std::byte> bytes) {
    constexpr std::uint32_t id = type_id<T>();
    brief_reader in(bytes);
    in.expect('J');
    in.expect('N');
    in.expect(format_version);
    in.require(in.skip(id));
    return in;
}

/// The value of framed bytes if they are brief.
template <has_brief_form T>
std::optional<T> read_brief_frame(std::span<const std::byte> bytes) {
    const brief_reader in = brief_frame_reader<T>(bytes);
    std::optional<T> value(std::in_place);
    if (!in.ok() || !read_brief(in, *value)) value.reset();
    return value;
}

/// decode_nested() if the bytes are brief. A value that is new saves a move.
template <has_brief_form T>
bool replace_by_brief(std::span<const std::byte> bytes, T& value) {
    if (native<T> && brief_form<T>::is_new(value)) {
        if (read_brief(brief_reader(bytes), value)) return true;
        value = T{};
    } else if (T read{}; read_brief(brief_reader(bytes), read)) {
        value = std::move(read);
        return true;
    }
    return false;
}

} // namespace detail

/// The framed bytes of a top-level value: 'J' 'N', version, type id, value.
template <class T>
std::vector<std::byte> encode(const T& value) {
    if constexpr (detail::has_brief_form<T>)
        if (detail::brief_writer out; detail::write_brief_frame(out, value)) return out.copy();
    writer w;
    detail::put_frame(w, value);
    return w.take();
}

/// The same in an earlier format, for bytes that are compared with earlier ones.
template <class T>
std::vector<std::byte> encode_as(const T& value, std::uint8_t version) {
    writer w;
    detail::put_frame(w, value, version);
    return w.take();
}

/// The value that has exactly these framed bytes, or nothing and why. Unknown fields are refused.
template <class T>
std::optional<T> try_decode(std::span<const std::byte> bytes, const limits& allowed,
                            error& why) noexcept {
    if constexpr (detail::decodes_brief<T>)
        if (detail::is_brief(bytes.size(), allowed))
            if (auto value = detail::read_brief_frame<T>(bytes)) {
                why = {};
                return value;
            }
    reader r(bytes, allowed, unknown_fields::refuse);
    return detail::decode_frame<T>(r, why);
}

/// As try_decode(), but fields of structs that this build does not know are passed over and
/// counted in `skipped`.
template <class T>
std::optional<T> try_decode_skipping(std::span<const std::byte> bytes, const limits& allowed,
                                     error& why, std::size_t& skipped) noexcept {
    reader r(bytes, allowed, unknown_fields::skip);
    auto value = detail::decode_frame<T>(r, why);
    skipped = r.skipped_fields();
    return value;
}

/// The value that has exactly these framed bytes. Throws decode_error; unknown fields are refused.
template <class T>
T decode(std::span<const std::byte> bytes, const limits& allowed = {}) {
    error why;
    auto value = try_decode<T>(bytes, allowed, why);
    if (!value) throw decode_error(why);
    return std::move(*value);
}

/// The number of bytes of the nested form, without writing them.
template <class T>
std::size_t encoded_size(const T& value) {
    if constexpr (detail::has_brief_form<T>)
        if (detail::brief_writer out; detail::write_brief(out, value)) return out.size();
    writer w = writer::counting();
    put(w, value);
    return w.size();
}

/// The nested form: no frame.
template <class T>
std::vector<std::byte> encode_nested(const T& value) {
    if constexpr (detail::has_brief_form<T>)
        if (detail::brief_writer out; detail::write_brief(out, value)) return out.copy();
    writer w;
    put(w, value);
    return w.take();
}

/// Reads exactly a nested form. Returns false and leaves `value` unchanged if it is refused.
template <class T>
bool decode_nested(std::span<const std::byte> bytes, T& value, const limits& allowed = {},
                   unknown_fields unknown = unknown_fields::refuse) noexcept {
    if constexpr (detail::decodes_brief<T>)
        if (detail::is_brief(bytes.size(), allowed) && detail::replace_by_brief(bytes, value))
            return true;
    reader r(bytes, allowed, unknown);
    try {
        T read{};
        get(r, read);
        if (r.left() != 0) r.fail(errc::trailing_bytes);
        if (r.ok()) value = std::move(read);
    } catch (...) {
        detail::fail_by_exception(r);
    }
    return r.ok();
}

namespace detail {

/// Reads a value that Joinery has stored. Its writer has held it, with all copies of its keys, and
/// it must open under the limits that it opened under before. So those copies are not charged.
class stored_reader : public reader {
public:
    explicit stored_reader(std::span<const std::byte> bytes, const limits& allowed = {},
                           unknown_fields unknown = unknown_fields::refuse)
        : reader(bytes, allowed, unknown) {
        shared_keys::charge_nothing(*this);
    }
};

/// try_decode() of such a value.
template <class T>
std::optional<T> try_decode_stored(std::span<const std::byte> bytes, const limits& allowed,
                                   error& why) noexcept {
    stored_reader r(bytes, allowed);
    return decode_frame<T>(r, why);
}

/// decode() of such a value.
template <class T>
T decode_stored(std::span<const std::byte> bytes, const limits& allowed = {}) {
    error why;
    auto value = try_decode_stored<T>(bytes, allowed, why);
    if (!value) throw decode_error(why);
    return std::move(*value);
}

/// decode_nested() of such a value.
template <class T>
bool decode_stored_nested(std::span<const std::byte> bytes, T& value, const limits& allowed) {
    stored_reader r(bytes, allowed);
    error why;
    auto read = guarded<T>(r, why, [&](T& into) { get(r, into); });
    if (read) value = std::move(*read);
    return read.has_value();
}

} // namespace detail
} // namespace joinery::wire
