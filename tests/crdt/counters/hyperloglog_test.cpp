// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/hyperloglog.hpp>

#include "../../cases.hpp"
#include "../support/every_order.hpp"

namespace hyperloglog_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

namespace {

using sketch = crdt::hyperloglog<std::uint64_t>;

const crdt::replica_id a{1}, b{2};

template <class S>
S of(std::uint64_t from, std::uint64_t to) {
    S s;
    for (auto i = from; i < to; ++i) s.add(a, i);
    return s;
}

struct errors {
    double bias = 0; // mean of the relative errors
    double rms = 0;
};

// The relative errors of `trials` sketches of n elements each, all elements different.
template <class S>
errors measure(std::uint64_t n, std::uint64_t trials) {
    double sum = 0, squares = 0;
    for (std::uint64_t t = 0; t < trials; ++t) {
        const auto error = of<S>(t * n, (t + 1) * n).value() / static_cast<double>(n) - 1;
        sum += error;
        squares += error * error;
    }
    const auto count = static_cast<double>(trials);
    return {sum / count, std::sqrt(squares / count)};
}

using two_blocks = crdt::hyperloglog<std::uint64_t, 7>;

// The bytes of a sketch with these ranks, written register by register.
std::vector<std::byte> bytes_of(const std::vector<unsigned>& ranks) {
    wire::writer w;
    w.varint(ranks.size() / 64);
    for (auto block = ranks.begin(); block != ranks.end(); block += 64) {
        const auto occupied = 64 - std::count(block, block + 64, 0U);
        w.varint(0);
        w.u8(static_cast<std::uint8_t>(occupied));
        for (unsigned offset = 0; offset < 64 && occupied < 24; ++offset) {
            if (block[offset] == 0) continue;
            w.u8(static_cast<std::uint8_t>(offset << 6U | block[offset]));
            w.u8(static_cast<std::uint8_t>(offset >> 2U));
        }
        for (unsigned plane = 0; plane < 6 && occupied >= 24; ++plane) {
            std::uint64_t word = 0;
            for (unsigned offset = 0; offset < 64; ++offset)
                word |= std::uint64_t{block[offset] >> plane & 1U} << offset;
            w.fixed64(word);
        }
    }
    return w.take();
}

// Every `step`th register has a rank, and all ranks occur.
std::vector<unsigned> ranks_of(unsigned step, unsigned seed) {
    std::vector<unsigned> ranks(two_blocks::registers);
    for (unsigned i = seed % step; i < ranks.size(); i += step)
        ranks[i] = 1 + static_cast<unsigned>(wire::mix(seed, i) % two_blocks::max_rank);
    return ranks;
}

template <class S, class Body>
wire::errc refusal(Body body) {
    wire::writer w;
    body(w);
    wire::reader r(w.bytes());
    S s;
    s.read(r);
    return r.error().code;
}

} // namespace

TEST_CASE("insert has the effect of add") {
    using coarse = crdt::hyperloglog<std::uint64_t, 9>;
    coarse added, inserted;
    for (std::uint64_t i = 0; i < 5'000; ++i) {
        added.add(a, i);
        inserted.insert(i);
        REQUIRE(inserted == added);
        if (i % 50 == 0) REQUIRE(inserted.value() == added.value());
    }
    CHECK(wire::encode(inserted) == wire::encode(added));
}

TEST_CASE("a string_view counts as its string") {
    for (const std::size_t length : {0U, 5U, 127U, 128U, 300U}) {
        const std::string text(length, 'x');
        crdt::hyperloglog<std::string> inserted;
        inserted.insert(std::string_view(text));
        CHECK(inserted == crdt::hyperloglog<std::string>().add(a, text));
    }
}

TEST_CASE("all ranks are read, merged and written, in lists and in words") {
    for (unsigned seed = 0; seed < 64; ++seed) {
        CAPTURE(seed);
        auto ranks = ranks_of(1 + seed % 8, seed);
        const auto others = ranks_of(1 + seed / 8, seed + 100);
        two_blocks mine, theirs;
        REQUIRE(wire::decode_nested(bytes_of(ranks), mine));
        REQUIRE(wire::decode_nested(bytes_of(others), theirs));
        CHECK(wire::encode_nested(mine) == bytes_of(ranks));
        mine.merge(theirs);
        for (std::size_t i = 0; i < ranks.size(); ++i) {
            ranks[i] = std::max(ranks[i], others[i]);
            REQUIRE(mine.rank(i) == ranks[i]);
        }
        CHECK(wire::encode_nested(mine) == bytes_of(ranks));
    }
}

TEST_CASE("the estimate counts the registers of each rank, also if all have the same") {
    using block = crdt::detail::register_block;
    for (const unsigned kinds : {1U, 16U, 59U}) {
        std::vector<block> blocks(crdt::detail::blocks_per_batch);
        crdt::detail::rank_counts expected{}, found{};
        for (std::size_t i = 0; i < 64 * blocks.size(); ++i) {
            const auto rank = static_cast<std::uint8_t>(1 + wire::mix(i) % kinds);
            blocks[i / 64].set(i % 64, rank);
            ++expected.at(rank);
        }
        crdt::detail::count_ranks(blocks, found);
        CHECK(found == expected);
    }
}

TEST_CASE("sparse sketches merge block by block, wherever the missing blocks belong") {
    for (std::uint64_t mine = 1; mine < 400; mine *= 3)
        for (std::uint64_t theirs = 1; theirs < 400; theirs *= 3) {
            const auto overlap = std::min(mine, theirs) / 2;
            auto joined = of<sketch>(0, mine);
            CHECK(joined.merge(of<sketch>(mine - overlap, mine + theirs)));
            CHECK(joined == of<sketch>(0, mine + theirs));
        }
}

TEST_CASE("a list whose offsets do not ascend within its block is refused") {
    const auto list = [](std::uint16_t first, std::uint16_t second) {
        return refusal<sketch>([=](wire::writer& w) {
            for (const unsigned head : {1U, 0U, 2U}) w.varint(head);
            w.fixed32(first | std::uint32_t{second} << 16U);
        });
    };
    CHECK(list(5 * 64 + 8, 63 * 64 + 1) == wire::errc::none);
    CHECK(list(5 * 64 + 1, 5 * 64 + 2) == wire::errc::non_canonical);
    CHECK(list(5 * 64 + 1, 4 * 64 + 1) == wire::errc::non_canonical);
    CHECK(list(5 * 64 + 1, 64 * 64 + 1) == wire::errc::non_canonical);
    CHECK(list(5 * 64 + 8, 6 * 64) == wire::errc::non_canonical);
}

TEST_CASE("an element counts once") {
    sketch s;
    CHECK(s.value() == 0);
    CHECK(s.add(a, 7) != sketch{});
    CHECK(std::lround(s.value()) == 1);
    CHECK(s.add(b, 7) == sketch{});
    CHECK(std::lround(s.value()) == 1);
}

TEST_CASE("equal registers have equal bytes, in any order and however often merged") {
    const auto x = of<sketch>(0, 40), y = of<sketch>(30, 5000), z = of<sketch>(4000, 4100);
    const auto joined = in_every_order<sketch>({x, y, z});
    CHECK(wire::encode(joined) == wire::encode(of<sketch>(0, 5000)));
    auto again = joined;
    CHECK(!again.merge(joined));
    CHECK(!again.merge(x));
    CHECK(wire::encode(again) == wire::encode(joined));
}

TEST_CASE("the bytes grow with the elements, up to six bits a register") {
    CHECK(wire::encode(sketch{}).size() < 10);
    CHECK(wire::encode(of<sketch>(0, 1)).size() < 16);
    CHECK(wire::encode(of<sketch>(0, 100)).size() < 600);
    CHECK(wire::encode(of<sketch>(0, 200'000)).size() < 12'288 + 600);
}

TEST_CASE("strings are hashed by their canonical bytes") {
    crdt::hyperloglog<std::string> s;
    for (int i = 0; i < 1000; ++i) s.add(a, "user-" + std::to_string(i % 500));
    CHECK(std::abs(s.value() - 500) < 15);
}

TEST_CASE("a string of any length has the hash of its encoding") {
    for (std::string text; text.size() < 300; text += static_cast<char>(text.size()))
        CHECK(crdt::detail::hash_of(text) == wire::content_hash64(wire::encode_nested(text)));
}

TEST_CASE("the error is that of the theory at any number of elements") {
    struct row {
        std::uint64_t elements, trials;
    };
    const double theory = sketch::standard_error();
    for (const auto [n, all] : {row{10, 400}, row{100, 400}, row{1000, 200}, row{10'000, 100},
                                row{100'000, 40}, row{1'000'000, 12}}) {
        const auto trials = std::max<std::uint64_t>(all / joinery_test::divisor(), 2);
        const auto found = measure<sketch>(n, trials);
        const double spread = std::sqrt(static_cast<double>(trials));
        INFO("elements " << n << ", bias " << found.bias << ", rms " << found.rms);
        MESSAGE("elements " << n << ": bias " << found.bias << ", rms / theory "
                            << found.rms / theory);
        CHECK(std::abs(found.bias) < 4 * theory / spread);
        CHECK(found.rms < 1.02 * theory * (1 + 3 / (spread * std::sqrt(2.0))));
    }
}

TEST_CASE("no bias where the raw estimate hands over to linear counting") {
    using small = crdt::hyperloglog<std::uint64_t, 10>;
    const auto trials = std::max<std::uint64_t>(joinery_test::share_of(1000U), 4);
    for (std::uint64_t n = 512; n <= 8192; n += 512) {
        const auto found = measure<small>(n, trials);
        INFO("elements " << n << ", bias " << found.bias);
        CHECK(std::abs(found.bias) <
              4 * small::standard_error() / std::sqrt(static_cast<double>(trials)));
    }
}

// The theory is for many elements a register; at 16 the error is still 3 % smaller.
TEST_CASE("the standard error is within 2 % of 1.04 / sqrt(m)") {
    using small = crdt::hyperloglog<std::uint64_t, 8>;
    const std::uint64_t trials = joinery_test::share_of(4'000U);
    const auto found = measure<small>(12'000, trials);
    const double ratio = found.rms / small::standard_error();
    // Fewer trials than all of them measure less exactly.
    const double sampling =
        joinery_test::divisor() == 1 ? 0 : 4 / std::sqrt(2 * static_cast<double>(trials));
    MESSAGE("standard error / theory: " << ratio);
    CHECK(std::abs(ratio - 1) < 0.02 + sampling);
}

TEST_CASE("a union is estimated as well as its parts") {
    auto x = of<sketch>(0, 60'000);
    x.merge(of<sketch>(40'000, 100'000));
    CHECK(x == of<sketch>(0, 100'000));
    CHECK(std::abs(x.value() / 100'000 - 1) < 4 * sketch::standard_error());
}

TEST_CASE("ranks beyond what a hash can give are refused") {
    const auto one = [](unsigned rank) {
        return [rank](wire::writer& w) {
            w.varint(1);
            w.varint(0);
            w.varint(1);
            w.u8(static_cast<std::uint8_t>(rank));
            w.u8(0);
        };
    };
    CHECK(refusal<sketch>(one(51)) == wire::errc::none);
    CHECK(refusal<sketch>(one(52)) == wire::errc::bad_value);
    CHECK(refusal<sketch>(one(0)) == wire::errc::non_canonical);
    const auto past_the_end = [](wire::writer& w) {
        w.varint(1);
        w.varint(256);
        w.varint(1);
        w.u8(1);
        w.u8(0);
    };
    CHECK(refusal<sketch>(past_the_end) == wire::errc::bad_value);
    const auto dense = [](std::uint64_t top, std::uint64_t rest) {
        return [=](wire::writer& w) {
            w.varint(1);
            w.varint(0);
            w.varint(64);
            for (int plane = 0; plane < 5; ++plane) w.fixed64(rest);
            w.fixed64(top);
        };
    };
    CHECK(refusal<sketch>(dense(0, ~std::uint64_t{0})) == wire::errc::none);
    CHECK(refusal<sketch>(dense(1, ~std::uint64_t{0})) == wire::errc::bad_value);
    CHECK(refusal<sketch>(dense(0, 1)) == wire::errc::non_canonical);
}

TEST_CASE("sketches of another precision or element are another type") {
    const auto bytes = wire::encode(of<sketch>(0, 10));
    wire::error why;
    const auto other =
        wire::try_decode<crdt::hyperloglog<std::uint64_t, 12>>(bytes, wire::limits{}, why);
    CHECK(!other);
    CHECK(why.code == wire::errc::wrong_type);
}

TEST_CASE("a full sketch skips no add that counts, also after it has read a smaller one") {
    using small = crdt::hyperloglog<std::uint64_t, 8>;
    auto all = of<small>(100'000, 140'000), joined = of<small>(0, 3000);
    const auto bytes = wire::encode_nested(joined);
    wire::reader r(bytes);
    all.read(r);
    for (std::uint64_t each = 3000; each < 20'000; ++each) {
        all.add(a, each);
        joined.merge(of<small>(each, each + 1));
    }
    CHECK(all == joined);
}

TEST_CASE("a full sketch whose count of registers is wrong is refused") {
    using small = crdt::hyperloglog<std::uint64_t, 6>;
    auto read = of<small>(0, 3000);
    auto bytes = wire::encode_nested(read);
    REQUIRE(bytes.at(2) == std::byte{64});
    bytes[2] = std::byte{63};
    CHECK(!wire::decode_nested(bytes, read));
    bytes[2] = std::byte{64};
    for (std::size_t plane = 0; plane < 6; ++plane) bytes.at(3 + 8 * plane) = {};
    CHECK(!wire::decode_nested(bytes, read));
}

TEST_CASE("a wrong count, an empty register or too great a rank is refused in any full block") {
    using small = crdt::hyperloglog<std::uint64_t, 8>;
    const auto whole = wire::encode_nested(of<small>(0, 12'000));
    REQUIRE(whole.size() == 1 + 4 * 50);
    small read;
    for (std::size_t block = 1; block < whole.size(); block += 50) {
        auto bytes = whole;
        bytes[block + 1] = std::byte{63};
        CHECK(!wire::decode_nested(bytes, read));
        for (const std::byte eight_ranks : {std::byte{0}, std::byte{0xff}}) {
            bytes = whole;
            for (std::size_t plane = 0; plane < 6; ++plane)
                bytes[block + 9 + 8 * plane] = eight_ranks;
            CHECK(!wire::decode_nested(bytes, read));
        }
    }
}

} // namespace hyperloglog_test
