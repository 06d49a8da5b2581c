// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../epoch/own_limits.hpp"
#include "numbers.hpp"
#include "packed_key.hpp"

#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

// A table knows a key by its bytes: a string's own, those of packed_key::of_word for an integer
// (zigzag if it is signed), and the canonical ones for anything else.
namespace joinery::stream::detail {

template <class Key>
concept word_key = std::integral<Key> && sizeof(Key) >= 2 && sizeof(Key) <= 8;

/// A pair or a tuple of word keys. Its canonical bytes are varints, which need no archive.
template <class Key>
inline constexpr bool word_tuple = false;
template <word_key A, word_key B>
inline constexpr bool word_tuple<std::pair<A, B>> = true;
template <word_key A, word_key B, word_key... More>
inline constexpr bool word_tuple<std::tuple<A, B, More...>> = true;

/// A key as a job hands it in. It may refer to what it was made from.
template <class Key>
class key_input {
public:
    key_input(Key key) : key_(std::move(key)) {}
    void write(wire::writer& w) const { wire::put(w, key_); }

private:
    Key key_;
};

template <>
class key_input<std::string> {
public:
    template <class T>
    key_input(const T& given) {
        static_assert(text_like<T>, "this key is a string, such as r.text()");
        if constexpr (text_like<T>) text_ = given;
    }
    std::string_view text() const { return text_; }
    void write(wire::writer& w) const {
        w.varint(text_.size());
        w.raw(key_bytes(text_));
    }

private:
    std::string_view text_;
};

template <word_key Key>
class key_input<Key> {
public:
    template <class T>
    key_input(const T& given) : key_(as_integer<Key>(given)) {}
    std::uint64_t word() const {
        if constexpr (std::signed_integral<Key>)
            return wire::zigzag(key_);
        else
            return key_;
    }
    void write(wire::writer& w) const { wire::put(w, key_); }

private:
    Key key_;
};

/// A pair or a tuple, whole or as its parts in braces, where a string needs no copy.
template <class Key, class... Part>
class parts_input {
public:
    parts_input(key_input<Part>... parts) : parts_(std::move(parts)...) {}
    parts_input(const Key& key) : parts_(std::make_from_tuple<inputs>(key)) {}
    void write(wire::writer& w) const {
        std::apply([&](const auto&... part) { (part.write(w), ...); }, parts_);
    }
    /// The same bytes for a word_tuple. They are valid during the call of `use`.
    void with_text(auto use) const {
        std::array<std::byte, wire::max_varint * sizeof...(Part)> room{};
        std::size_t size = 0;
        std::apply(
            [&](const auto&... part) {
                ((size += wire::store_varint(room.data() + size, part.word())), ...);
            },
            parts_);
        use(key_text({room.data(), size}));
    }

private:
    using inputs = std::tuple<key_input<Part>...>;
    inputs parts_;
};
template <class A, class B>
class key_input<std::pair<A, B>> : public parts_input<std::pair<A, B>, A, B> {
    using parts_input<std::pair<A, B>, A, B>::parts_input;
};
template <class A, class B, class... More>
class key_input<std::tuple<A, B, More...>>
    : public parts_input<std::tuple<A, B, More...>, A, B, More...> {
    using parts_input<std::tuple<A, B, More...>, A, B, More...>::parts_input;
};

template <word_key Key>
Key key_of_word(std::uint64_t word) {
    return static_cast<Key>(std::signed_integral<Key> ? word >> 1U ^ (0 - (word & 1U)) : word);
}

/// Takes a varint off the text. False unless it is the shortest one of such an integer.
template <word_key Part>
bool take_part(std::string_view& text, Part& part) {
    constexpr std::size_t bits = 8 * sizeof(Part);
    std::uint64_t word = 0;
    for (std::size_t shift = 0; shift < bits && !text.empty(); shift += 7) {
        const std::uint64_t byte = static_cast<unsigned char>(text.front());
        text.remove_prefix(1);
        word |= (byte & 0x7fU) << shift;
        if (byte >= 0x80) continue;
        part = key_of_word<Part>(word);
        return (byte != 0 || shift == 0) && (shift + 7 <= bits || byte >> (bits - shift) == 0);
    }
    return false;
}

/// Returns false if no key has these bytes.
template <class Key>
bool read_key(std::string_view text, Key& key) {
    if constexpr (std::same_as<Key, std::string>) {
        key = text;
        return true;
    } else if constexpr (word_key<Key>) {
        if (text.size() > sizeof(Key) || text.ends_with('\0')) return false;
        key = key_of_word<Key>(packed_key::of_short(text).low());
        return true;
    } else if constexpr (word_tuple<Key>) {
        return std::apply([&](auto&... part) { return (take_part(text, part) && ...); }, key) &&
               text.empty();
    } else {
        return wire::decode_nested(key_bytes(text), key, limits_for(key_bytes(text)));
    }
}

template <class Key>
bool is_key(std::string_view text) {
    Key key{};
    return std::same_as<Key, std::string> || read_key(text, key);
}

/// Precondition: both are keys.
template <class Key>
bool is_before(std::string_view a, std::string_view b) {
    if constexpr (std::same_as<Key, std::string>) {
        return a < b;
    } else {
        Key first{}, second{};
        return read_key(a, first) && read_key(b, second) && first < second;
    }
}

inline std::uint32_t shard_of(std::string_view key, std::uint32_t shards) {
    return shards == 1 ? 0
                       : static_cast<std::uint32_t>(wire::content_hash64(key_bytes(key)) % shards);
}

} // namespace joinery::stream::detail
