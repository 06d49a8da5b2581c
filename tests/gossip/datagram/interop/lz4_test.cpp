// SPDX-License-Identifier: Apache-2.0
// The engine's blocks of LZ4 beside those of liblz4.
#include <gossip/detail/datagram/lz4.hpp>
#include <testing/random_history.hpp>

#include <doctest/doctest.h>
#include <lz4.h>
#include <lz4hc.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace lz4_test {

namespace lz4 = joinery::gossip::detail::lz4;
using bytes = std::vector<std::byte>;

namespace {

const char* text_of(const bytes& all) { return reinterpret_cast<const char*>(all.data()); }
char* text_of(bytes& all) { return reinterpret_cast<char*>(all.data()); }
int size_of(const bytes& all) { return static_cast<int>(all.size()); }

/// Noise and repetitions, whose lengths and distances lie around the format's thresholds.
bytes sample(std::uint64_t seed) {
    joinery::testing::rng random(seed);
    const auto up_to_bits = [&](std::uint64_t bits) {
        return static_cast<std::size_t>(random.below(std::uint64_t{2} << random.below(bits)));
    };
    const std::size_t size = seed < 40 ? seed : up_to_bits(18);
    bytes made;
    while (made.size() < size) {
        const std::size_t distance = 1 + up_to_bits(17);
        const bool repeats = distance <= made.size() && random.chance(2, 3);
        for (std::size_t left = up_to_bits(10); left > 0; --left)
            made.push_back(repeats ? made[made.size() - distance]
                                   : static_cast<std::byte>(random.next()));
    }
    made.resize(size);
    return made;
}

bytes our_block(const bytes& plain) {
    bytes block;
    lz4::compressor::compress(plain, block);
    return block;
}
bytes their_block(const bytes& plain, bool is_thorough) {
    bytes block(static_cast<std::size_t>(LZ4_compressBound(size_of(plain))));
    const int size =
        is_thorough
            ? LZ4_compress_HC(text_of(plain), text_of(block), size_of(plain), size_of(block), 4)
            : LZ4_compress_default(text_of(plain), text_of(block), size_of(plain), size_of(block));
    block.resize(static_cast<std::size_t>(size));
    return block;
}
std::optional<bytes> our_plain(const bytes& block, std::size_t size) {
    bytes plain(size);
    return lz4::decompress(block, plain) ? std::optional(plain) : std::nullopt;
}
std::optional<bytes> their_plain(const bytes& block, std::size_t size) {
    bytes plain(size);
    const int made =
        LZ4_decompress_safe(text_of(block), text_of(plain), size_of(block), size_of(plain));
    return made == size_of(plain) ? std::optional(plain) : std::nullopt;
}

} // namespace

TEST_CASE("liblz4 reads our blocks, and we read its blocks") {
    std::size_t ours = 0, theirs = 0;
    for (std::uint64_t seed = 1; seed < 400; ++seed) {
        CAPTURE(seed);
        const bytes plain = sample(seed), own = our_block(plain), other = their_block(plain, false);
        REQUIRE((their_plain(own, plain.size()) == plain));
        REQUIRE((our_plain(own, plain.size()) == plain));
        REQUIRE((our_plain(other, plain.size()) == plain));
        REQUIRE((our_plain(their_block(plain, true), plain.size()) == plain));
        ours += own.size();
        theirs += other.size();
    }
    CHECK(ours < theirs + theirs / 10);
}

TEST_CASE("what we take of a damaged block, liblz4 reads alike") {
    std::size_t taken = 0, refused = 0;
    for (std::uint64_t seed = 1; seed < 2000; ++seed) {
        CAPTURE(seed);
        joinery::testing::rng random(seed);
        bytes plain = sample(seed);
        if (plain.empty() || plain.size() > 2000) continue;
        bytes block = our_block(plain);
        CHECK_FALSE(our_plain(block, plain.size() + 1));
        CHECK_FALSE(our_plain(block, plain.size() - 1));
        CHECK_FALSE(our_plain({block.begin(), block.end() - 1}, plain.size()));
        block[static_cast<std::size_t>(random.below(block.size()))] =
            static_cast<std::byte>(random.next());
        const auto read = our_plain(block, plain.size());
        if (read) REQUIRE((their_plain(block, plain.size()) == read));
        ++(read ? taken : refused);
    }
    CHECK(taken > 100);
    CHECK(refused > 30);
}

} // namespace lz4_test
