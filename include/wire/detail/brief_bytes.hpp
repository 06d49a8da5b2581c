// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>
#include <vector>

#include "../limits.hpp"
#include "endian.hpp"
#include "shared/varint.hpp"
#include "varint_words.hpp"

// The writer and the reader of brief messages, see brief.hpp. Both are sticky: after decline(),
// every call is harmless, and ok() is false.
namespace joinery::wire::detail {

inline constexpr std::size_t max_brief_bytes = 256;

/// Writes into the object itself, and declines beyond max_brief_bytes.
class brief_writer {
public:
    bool ok() const { return size_ <= max_brief_bytes; }
    void decline() { size_ = max_brief_bytes + 1; }
    std::size_t size() const { return size_; }
    /// Precondition: ok().
    std::span<const std::byte> bytes() const { return {bytes_.data(), size_}; }
    std::vector<std::byte> copy() const { return {bytes_.data(), bytes_.data() + size_}; }

    void u8(std::size_t value) { fixed(static_cast<std::uint8_t>(value)); }
    template <class I>
    void fixed(I value) {
        const std::size_t before = size_; // which the compiler would load again after each byte
        store_le(place(before), value);
        size_ = before + sizeof value;
    }
    void varint(std::uint64_t value) {
        const std::size_t before = size_;
        size_ = before + store_varint(place(before), value);
    }
    /// varint() for a number that mostly has nine bytes.
    void stamp(std::uint64_t value) {
        if (value >> bits_per_word != 0) {
            fixed(spread_septets(value) | continuation_bits);
            value >>= bits_per_word;
        }
        varint(value);
    }
    void text(std::string_view value) {
        varint(value.size());
        if (!ok() || value.size() > max_brief_bytes - size_) return decline();
        std::memcpy(place(size_), value.data(), value.size());
        size_ += value.size();
    }

    /// Replaces an earlier byte by a varint, which must not need more.
    void fill_in(std::size_t offset, std::size_t value) {
        *place(offset) = static_cast<std::byte>(value);
        if (value >= 0x80U) decline();
    }

private:
    /// Numbers beyond the limit all go to the spare bytes at the end.
    std::byte* place(std::size_t offset) {
        return bytes_.data() + (std::min)(offset, max_brief_bytes);
    }

    std::array<std::byte, max_brief_bytes + max_varint> bytes_; ///< not initialised
    std::size_t size_ = 0;
};

/// Reads untrusted bytes, and declines all that a reader would refuse. It then yields zeros.
class brief_reader {
public:
    explicit brief_reader(std::span<const std::byte> bytes)
        : at_(bytes.data()), end_(at_ + bytes.size()) {}

    bool ok() const { return ok_; }
    void decline() {
        ok_ = false;
        end_ = at_;
    }
    void require(bool condition) {
        if (!condition) decline();
    }
    std::size_t left() const { return static_cast<std::size_t>(end_ - at_); }

    /// Passes the next number if it is this one.
    template <class I>
    bool skip(I expected) {
        if (left() < sizeof expected || load_le<I>(at_) != expected) return false;
        at_ += sizeof expected;
        return true;
    }
    void expect(std::uint8_t byte) { require(skip(byte)); }

    std::uint8_t u8() { return fixed<std::uint8_t>(); }
    template <class I>
    I fixed() {
        if (left() < sizeof(I)) return declined<I>();
        at_ += sizeof(I);
        return load_le<I>(at_ - sizeof(I));
    }
    [[gnu::always_inline]] std::uint64_t varint() {
        if (at_ == end_ || *at_ >= std::byte{0x80}) return long_varint();
        return std::to_integer<std::uint64_t>(*at_++);
    }
    /// varint() for a number that mostly has nine bytes.
    std::uint64_t stamp() {
        if (left() < 9) return varint();
        const auto word = load_le<std::uint64_t>(at_);
        const auto last = std::to_integer<std::uint64_t>(at_[8]);
        if ((word & continuation_bits) != continuation_bits || last == 0 || last >= 0x80U)
            return varint();
        at_ += 9;
        return gather_septets(word) | last << bits_per_word;
    }
    std::string_view text() {
        const std::uint64_t length = varint();
        if (length > left()) return declined<std::string_view>();
        at_ += length;
        return {reinterpret_cast<const char*>(at_ - length), as_size(length)};
    }

private:
    std::uint64_t long_varint() {
        std::uint64_t value = 0;
        for (unsigned shift = 0; shift < 64 && at_ != end_; shift += 7) {
            const auto byte = std::to_integer<std::uint64_t>(*at_++);
            value |= (byte & 0x7fU) << shift;
            if (byte >= 0x80U) continue;
            const bool is_overlong = shift != 0 && (byte == 0 || (shift == 63 && byte > 1));
            return is_overlong ? declined<std::uint64_t>() : value;
        }
        return declined<std::uint64_t>();
    }
    template <class T>
    T declined() {
        decline();
        return T{};
    }

    const std::byte* at_;
    const std::byte* end_;
    bool ok_ = true;
};

} // namespace joinery::wire::detail
