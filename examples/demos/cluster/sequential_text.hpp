// SPDX-License-Identifier: Apache-2.0
// The sequential program's own reading of a file, by the rules of docs/extras/sources.md. It
// shares no code with extras::text_files, which the workers use, so that each checks the other.
#pragma once

#include "text.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <zlib.h>

namespace cluster {

namespace detail {

// Nothing if it is truncated or damaged.
inline std::optional<std::string> gunzip(std::string packed) {
    std::string bytes;
    std::array<char, 65536> block{};
    for (std::size_t at = 0; at != std::string::npos; at = packed.find_first_not_of('\0', at)) {
        z_stream zip{};
        int result = inflateInit2(&zip, MAX_WBITS + 16);
        while (result == Z_OK) {
            const std::size_t offered = std::min(packed.size() - at, block.size());
            zip.next_in = reinterpret_cast<Bytef*>(packed.data() + at);
            zip.avail_in = static_cast<uInt>(offered);
            zip.next_out = reinterpret_cast<Bytef*>(block.data());
            zip.avail_out = static_cast<uInt>(block.size());
            result = inflate(&zip, Z_NO_FLUSH);
            bytes.append(block.data(), block.size() - zip.avail_out);
            at += offered - zip.avail_in;
        }
        inflateEnd(&zip);
        if (result != Z_STREAM_END) return std::nullopt;
    }
    return bytes;
}

inline bool is_archive(std::string_view bytes) {
    for (const char* mark : {"\x1F\x8B", "PK\3\4", "\x28\xB5\x2F\xFD", "\xFD\x37zXZ", "7z\xBC\xAF",
                             "\x04\x22\x4D\x18", "Rar!\x1A", "%PDF-"})
        if (bytes.starts_with(mark)) return true;
    return bytes.starts_with("BZh") && bytes.find("1AY&SY") == 4;
}

inline bool is_utf8(std::string_view bytes) {
    for (std::size_t at = 0; at < bytes.size(); at += character_at(bytes, at).size)
        if (character_at(bytes, at).size == 0) return false;
    return true;
}

// Calls f(line) for each line, without its LF, CR LF or CR and without a byte-order mark.
template <class F>
void for_each_line(std::string_view text, F f) {
    for (;;) {
        if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
        if (text.empty()) return;
        const std::string_view line = text.substr(0, text.find_first_of("\r\n"));
        f(line);
        text.remove_prefix(line.size());
        if (!text.empty()) text.remove_prefix(text.starts_with("\r\n") ? 2 : 1);
    }
}

} // namespace detail

// The lines of a file, each with LF as its end; nothing if it is no text in UTF-8.
inline std::optional<std::string> text_of(std::string bytes) {
    if (bytes.starts_with("\x1F\x8B")) {
        auto unpacked = detail::gunzip(std::move(bytes));
        if (!unpacked) return std::nullopt;
        bytes = std::move(*unpacked);
    }
    if (detail::is_archive(bytes) || !detail::is_utf8(bytes) || bytes.contains('\0'))
        return std::nullopt;
    std::string text;
    detail::for_each_line(bytes, [&](std::string_view line) { text.append(line).push_back('\n'); });
    return text;
}

} // namespace cluster
