// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/codec.hpp"
#include "../own_limits.hpp"
#include "numbers.hpp"
#include "packed_key.hpp"
#include "row_table.hpp"

#include <algorithm>
#include <array>
#include <concepts>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

// A table knows a key by its bytes: a string's own, those of packed_key::of_word for an integer
// (zigzag if it is signed), and the canonical ones for anything else.
namespace joinery::stream::detail {

template <class Key>
concept word_key = std::integral<Key> && sizeof(Key) >= 2 && sizeof(Key) <= 8;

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

/// Returns false if no key has these bytes.
template <class Key>
bool read_key(std::string_view text, Key& key) {
    if constexpr (std::same_as<Key, std::string>) {
        key = text;
        return true;
    } else if constexpr (word_key<Key>) {
        if (text.size() > sizeof(Key) || text.ends_with('\0')) return false;
        const std::uint64_t word = packed_key::of_short(text).low();
        key = static_cast<Key>(std::signed_integral<Key> ? word >> 1U ^ (0 - (word & 1U)) : word);
        return true;
    } else {
        return wire::decode_nested(key_bytes(text), key, limits_for(key_bytes(text)));
    }
}

template <class Key>
bool is_key(std::string_view text) {
    Key key{};
    return text.size() <= packed_key::max_bytes &&
           (std::same_as<Key, std::string> || read_key(text, key));
}

inline std::uint32_t shard_of(std::string_view key, std::uint32_t shards) {
    return shards == 1 ? 0
                       : static_cast<std::uint32_t>(wire::content_hash64(key_bytes(key)) % shards);
}

/// Two words whose order is that of the keys, as far as they differ.
template <class Key>
std::array<std::uint64_t, 2> sort_prefix(std::string_view text) {
    if constexpr (word_key<Key>) {
        Key key = 0;
        read_key(text, key);
        const std::uint64_t sign = std::signed_integral<Key> ? std::uint64_t{1} << 63U : 0;
        return {static_cast<std::uint64_t>(+key) ^ sign, 0};
    } else {
        const auto packed = packed_key::of_short(text.substr(0, packed_key::max_short));
        return {__builtin_bswap64(packed.low()), __builtin_bswap64(packed.high())};
    }
}

/// These rows with their keys, sorted by key; row_of(number) copies or moves one.
template <class Key, class Row, class RowOf>
std::vector<std::pair<Key, Row>> sorted_rows(const row_table<Row>& table,
                                             std::span<const std::uint32_t> numbers, RowOf row_of) {
    std::vector<std::pair<Key, Row>> rows;
    rows.reserve(numbers.size());
    const auto append = [&](std::uint32_t number) {
        read_key(table.key(number), rows.emplace_back(Key{}, row_of(number)).first);
    };
    if constexpr (word_key<Key> || std::same_as<Key, std::string>) {
        struct place {
            std::array<std::uint64_t, 2> prefix;
            std::uint32_t number;
        };
        std::vector<place> order;
        order.reserve(numbers.size());
        for (const auto number : numbers)
            order.push_back({sort_prefix<Key>(table.key(number)), number});
        std::sort(order.begin(), order.end(), [&](const place& a, const place& b) {
            if (a.prefix[0] != b.prefix[0]) return a.prefix[0] < b.prefix[0];
            if (a.prefix[1] != b.prefix[1]) return a.prefix[1] < b.prefix[1];
            return table.key(a.number) < table.key(b.number);
        });
        for (const place& each : order) append(each.number);
    } else {
        for (const auto number : numbers) append(number);
        std::stable_sort(rows.begin(), rows.end(),
                         [](const auto& a, const auto& b) { return a.first < b.first; });
    }
    return rows;
}

} // namespace joinery::stream::detail
