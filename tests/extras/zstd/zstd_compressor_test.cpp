// SPDX-License-Identifier: Apache-2.0
#include <extras/zstd/zstd_compressor.hpp>

#include <doctest/doctest.h>

#include <cstddef>
#include <span>
#include <vector>

namespace zstd_compressor_test {

namespace {

using bytes = std::vector<std::byte>;
using joinery::extras::zstd_compressor;

bytes rows(std::size_t size) {
    bytes made(size);
    for (std::size_t i = 0; i < size; ++i) made[i] = static_cast<std::byte>(i * i % 97);
    return made;
}

bytes packed(const bytes& raw) {
    bytes made(raw.size());
    made.resize(zstd_compressor<9>().compress(raw, made));
    return made;
}

} // namespace

TEST_CASE("What one level has compressed, another decompresses") {
    const bytes raw = rows(65'536), small = packed(raw);
    CHECK(small.size() < raw.size() / 10);
    CHECK(zstd_compressor().name == zstd_compressor<9>().name);
    bytes again(raw.size());
    CHECK(zstd_compressor().decompress(small, again));
    CHECK(again == raw);
}

TEST_CASE("Bytes that do not get smaller are not compressed") { CHECK(packed(rows(40)).empty()); }

TEST_CASE("A frame of another size than the stated one, or a broken one, is refused") {
    const auto decompress = zstd_compressor().decompress;
    const bytes small = packed(rows(5000));
    bytes into(5001);
    CHECK(!decompress(small, into));
    CHECK(!decompress(small, std::span(into).first(4999)));
    CHECK(!decompress(packed(bytes(std::size_t{8} << 20U)), into));
    into.resize(5000);
    for (std::size_t size = 0; size < small.size(); ++size)
        CHECK(!decompress(std::span(small).first(size), into));
    CHECK(decompress(small, into));
}

} // namespace zstd_compressor_test
