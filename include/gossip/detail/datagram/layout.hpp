// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/reader.hpp"
#include "../../../wire/writer.hpp"

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

// A message lists its fields once, in `static void layout(auto& message, auto io)`. A putter writes
// them in that order, and a getter reads them.
namespace joinery::gossip::detail {

using bytes_view = std::span<const std::byte>;

inline constexpr std::size_t max_text = 255;

inline bytes_view bytes_of(std::string_view text) { return std::as_bytes(std::span(text)); }

/// Numbers of a fixed width, least significant byte first, where there is known to be room.
template <class I>
void put_fixed(std::byte*& at, I value) {
    for (std::size_t each = 0; each < sizeof value; ++each)
        *at++ = static_cast<std::byte>(value >> (8 * each) & 0xffU);
}
template <class I>
I fixed_at(const std::byte* at) {
    std::uint64_t value = 0;
    for (std::size_t each = 0; each < sizeof(I); ++each)
        value |= std::to_integer<std::uint64_t>(at[each]) << (8 * each);
    return static_cast<I>(value);
}

struct putter {
    wire::writer& w;

    putter fixed(auto... numbers) { return (part(numbers), ...); }
    putter varint(auto... numbers) { return (w.varint(numbers), ..., *this); }
    putter bytes(bytes_view all) { return (w.varint(all.size()), w.raw(all), *this); }
    putter text(std::string_view all) { return bytes(bytes_of(all)); }
    putter list(const auto& all, std::size_t) {
        w.varint(all.size());
        for (const auto& each : all) part(each);
        return *this;
    }
    template <class T>
    putter part(const T& value) {
        if constexpr (std::is_same_v<T, std::uint64_t>)
            w.fixed64(value);
        else if constexpr (std::is_same_v<T, std::uint32_t>)
            w.fixed32(value);
        else if constexpr (std::is_scalar_v<T>)
            for (std::size_t i = 0; i < sizeof value; ++i)
                w.u8(static_cast<std::uint8_t>(static_cast<std::uint64_t>(value) >> 8 * i));
        else if constexpr (requires { value.write(w); })
            value.write(w);
        else
            T::layout(value, *this);
        return *this;
    }
};

struct getter {
    wire::reader& r;

    getter fixed(auto&... numbers) { return (part(numbers), ...); }
    getter varint(auto&... numbers) { return ((numbers = r.varint()), ..., *this); }
    getter bytes(bytes_view& all) { return (all = r.raw(r.length()), *this); }
    getter text(std::string_view& all) {
        const bytes_view raw = r.raw(r.length());
        if (raw.size() > max_text) r.fail(wire::errc::too_large);
        all = {reinterpret_cast<const char*>(raw.data()), raw.size()};
        return *this;
    }
    /// Refuses a count that the rest of the message cannot hold, at `least_bytes` an element.
    getter list(auto& all, std::size_t least_bytes) {
        all.resize(r.count(least_bytes, sizeof all[0]));
        for (auto& each : all) part(each);
        return *this;
    }
    template <class T>
    getter part(T& value) {
        if constexpr (std::is_same_v<T, std::uint64_t>) {
            value = r.fixed64();
        } else if constexpr (std::is_same_v<T, std::uint32_t>) {
            value = r.fixed32();
        } else if constexpr (std::is_scalar_v<T>) {
            std::uint64_t all = 0;
            for (std::size_t i = 0; i < sizeof value; ++i) all |= std::uint64_t{r.u8()} << 8 * i;
            value = static_cast<T>(all);
        } else if constexpr (requires { value.read(r); }) {
            value.read(r);
        } else {
            T::layout(value, *this);
        }
        return *this;
    }
};

/// Replaces the bytes by what `write(writer&)` writes, in the memory that they have.
template <class Write>
void rewrite(std::vector<std::byte>& bytes, Write&& write) {
    bytes.clear();
    wire::writer w(std::move(bytes));
    write(w);
    bytes = w.take();
}

/// Writes a message: its kind and its body.
template <class Message>
void write_message(wire::writer& w, const Message& message) {
    putter{w}.fixed(Message::of).part(message);
}
template <class Message>
std::vector<std::byte> encode_message(const Message& message) {
    wire::writer w;
    write_message(w, message);
    return w.take();
}

/// Whether `body` is exactly one message of this type.
template <class Message>
bool decode_body(bytes_view body, const wire::limits& limits, Message& out) {
    wire::reader r(body, limits);
    getter{r}.part(out);
    return r.ok() && r.left() == 0;
}

} // namespace joinery::gossip::detail
