// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <zlib.h>

namespace extras_test {

/// UTF-16 or UTF-32.
inline std::string wide(std::u32string_view text, std::size_t width, bool big_endian) {
    std::string bytes;
    const auto put = [&](std::uint32_t unit) {
        for (std::size_t i = 0; i < width; ++i)
            bytes += static_cast<char>(unit >> (8 * (big_endian ? width - 1 - i : i)));
    };
    for (const std::uint32_t code : text) {
        if (width == 2 && code > 0xffff) {
            put(0xd800 + (code - 0x10000) / 1024);
            put(0xdc00 + code % 1024);
        } else {
            put(code);
        }
    }
    return bytes;
}

/// One member.
inline std::string gzip(std::string bytes) {
    z_stream zip{};
    ::deflateInit2(&zip, Z_DEFAULT_COMPRESSION, Z_DEFLATED, MAX_WBITS + 16, 8, Z_DEFAULT_STRATEGY);
    std::string packed(::deflateBound(&zip, bytes.size()), '\0');
    zip.next_in = reinterpret_cast<Bytef*>(bytes.data());
    zip.avail_in = static_cast<uInt>(bytes.size());
    zip.next_out = reinterpret_cast<Bytef*>(packed.data());
    zip.avail_out = static_cast<uInt>(packed.size());
    ::deflate(&zip, Z_FINISH);
    packed.resize(zip.total_out);
    ::deflateEnd(&zip);
    return packed;
}

} // namespace extras_test
