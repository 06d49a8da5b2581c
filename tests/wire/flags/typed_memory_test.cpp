// SPDX-License-Identifier: Apache-2.0
// A program of its own, compiled with -O3 and with xxHash told to read words where they lie: the
// compiler may then take such a read to come before the array is written.
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <wire/hash.hpp>

namespace wire = joinery::wire;

namespace {

template <class Word, std::size_t Size>
std::array<Word, Size> ramp(Word first) {
    std::array<Word, Size> words;
    for (std::size_t i = 0; i < Size; ++i)
        words[i] = static_cast<Word>(first + static_cast<Word>(i * 7));
    return words;
}

template <class Word, std::size_t Size>
[[gnu::noinline]] wire::digest digest_in_place(Word first) {
    const auto words = ramp<Word, Size>(first);
    return wire::content_digest(std::as_bytes(std::span(words)));
}

template <class Word, std::size_t Size>
[[gnu::noinline]] std::uint64_t hash_in_place(Word first) {
    const auto words = ramp<Word, Size>(first);
    return wire::content_hash64(std::as_bytes(std::span(words)));
}

template <class Word, std::size_t Size>
void check_size() {
    CAPTURE(Size);
    CAPTURE(sizeof(Word));
    volatile Word first = 42; // so that nothing is computed by the compiler
    const auto words = ramp<Word, Size>(first);
    std::vector<std::byte> copy(sizeof words);
    std::memcpy(copy.data(), words.data(), sizeof words);
    CHECK(digest_in_place<Word, Size>(first) == wire::content_digest(copy));
    CHECK(hash_in_place<Word, Size>(first) == wire::content_hash64(copy));
}

template <class Word, std::size_t... Sizes>
void check_sizes(std::index_sequence<Sizes...>) {
    (check_size<Word, Sizes + 1>(), ...);
}

} // namespace

TEST_CASE("digests of arrays are those of their bytes, however they are compiled") {
    check_sizes<std::uint16_t>(std::make_index_sequence<40>());
    check_sizes<std::uint32_t>(std::make_index_sequence<40>());
    check_sizes<std::int64_t>(std::make_index_sequence<20>());
}
