// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../entries.hpp"
#include "../container/small_column.hpp"

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace joinery::crdt::detail {

/// An entry of an lww_map<string, string> in its wire form, which is hashed and sent as it is.
///
/// State      key, 1, stamp, writer, and then 0 for a tombstone or 1 and the value.
/// Invariant  the bytes are canonical. Only a default or moved-from object has none.
/// Cost       64 bytes, and a heap block if the encoding has more than 56.
class encoded_write {
public:
    using bytes_view = std::span<const std::byte>;

    encoded_write() = default;
    /// Precondition: validate() or bytes() has returned them.
    explicit encoded_write(bytes_view valid) { assign(valid); }
    encoded_write(std::string_view key, stamp_t stamp, replica_id writer,
                  std::optional<std::string_view> value) {
        bytes_.resize_for_overwrite(text_size(key) + 1 + varint_size(stamp) + sizeof writer + 1 +
                                    (value ? text_size(*value) : 0));
        std::byte* at = store_text(bytes_.data(), key);
        *at++ = std::byte{1};
        at += wire::store_varint(at, stamp);
        wire::detail::store_le(at, writer.value);
        at += sizeof writer;
        *at++ = static_cast<std::byte>(value.has_value());
        if (value) store_text(at, *value);
    }
    /// Reads past one entry, and returns its bytes unless the reader fails.
    static bytes_view validate(wire::reader& r) {
        const bytes_view from = r.ahead();
        r.raw(r.length());
        if (!wire::detail::get_flag(r)) r.fail(wire::errc::non_canonical);
        r.varint();
        r.fixed64();
        if (wire::detail::get_flag(r)) r.raw(r.length());
        const std::size_t size = from.size() - r.left();
        if (size > inline_bytes) r.take_memory(size - inline_bytes);
        if (size >= UINT32_MAX) r.fail(wire::errc::too_large);
        return from.first(size);
    }

    bytes_view bytes() const { return {bytes_.data(), bytes_.size()}; }
    std::string_view key() const { return key_of(bytes()); }
    static std::string_view key_of(bytes_view valid) { return text_at(valid.data()); }
    wire::digest version() const { return wire::content_digest({after_key(), bytes_.end()}); }

    /// What follows the key, ordered as in lww_register.
    struct fields {
        stamp_t stamp = 0;
        replica_id writer;
        bytes_view payload;

        bool is_live() const { return payload.size() > 1; }
        std::optional<std::string_view> value() const {
            return is_live() ? std::optional(text_at(&payload[1])) : std::nullopt;
        }
        std::strong_ordering operator<=>(const fields& other) const {
            if (stamp != other.stamp) return stamp <=> other.stamp;
            if (writer != other.writer) return writer <=> other.writer;
            return wire::detail::compare(payload, other.payload);
        }
    };
    fields decoded() const {
        const std::byte* at = after_key() + 1;
        const stamp_t stamp = next_varint(at);
        const replica_id writer{wire::detail::load_le<std::uint64_t>(at)};
        return {stamp, writer, {at + sizeof writer, bytes_.end()}};
    }
    /// Whether it would replace the key's write, which may be null.
    bool beats(const encoded_write* other) const {
        return other == nullptr || decoded() > other->decoded();
    }

    /// Keeps a heap block that stays half full. If memory runs out, nothing has changed.
    void assign(bytes_view valid) {
        if (bytes_.capacity() > inline_bytes && bytes_.capacity() / 2 > valid.size()) {
            *this = encoded_write(valid);
        } else {
            bytes_.resize_for_overwrite(valid.size());
            copy_plain(valid.data(), valid.size(), bytes_.data());
        }
    }

private:
    static constexpr std::size_t inline_bytes = 56;

    static std::uint64_t next_varint(const std::byte*& at) {
        std::uint64_t number = 0;
        for (unsigned shift = 0; shift < 64; shift += 7) {
            const auto part = std::to_integer<std::uint64_t>(*at++);
            number |= (part & 0x7fU) << shift;
            if (part < 0x80U) break;
        }
        return number;
    }
    static std::string_view text_at(const std::byte* at) {
        const bytes_view text = key_scope::get_sized(at);
        return {reinterpret_cast<const char*>(text.data()), text.size()};
    }
    static std::size_t text_size(std::string_view text) {
        return varint_size(text.size()) + text.size();
    }
    static std::byte* store_text(std::byte* at, std::string_view text) {
        at += wire::store_varint(at, text.size());
        return at + text.copy(reinterpret_cast<char*>(at), text.size());
    }
    const std::byte* after_key() const {
        const std::byte* at = bytes_.data();
        key_scope::get_sized(at);
        return at;
    }

    small_column<std::byte, inline_bytes> bytes_;
};

} // namespace joinery::crdt::detail
