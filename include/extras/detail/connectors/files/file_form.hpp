// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../system/text.hpp"
#include "utf8.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// How many bytes at the start of a file decide its form. Stored jobs depend on this decision.
inline constexpr std::size_t head_size = 4096;
inline constexpr std::string_view gzip_mark = "\x1f\x8b";
/// The problem of a line that does not decode.
inline constexpr std::string_view not_decoded =
    "the line does not decode; if the whole file has another encoding, start a new job with the "
    "source's option .encoding";

/// The code units of a text. Only UTF-16 and UTF-32 have more than a byte.
struct code_units {
    std::size_t width = 1; ///< bytes
    bool big_endian = false;

    std::uint32_t at(std::string_view bytes, std::size_t first) const {
        std::uint32_t unit = 0;
        for (std::size_t i = 0; i < width; ++i)
            unit = unit << 8U |
                   static_cast<unsigned char>(bytes[first + (big_endian ? i : width - 1 - i)]);
        return unit;
    }
};

struct file_form {
    code_units units{};
    std::string_view refusal{}; ///< what the file holds, if that is no text
    std::string encoding = {};  ///< from which iconv converts it; else empty
    std::string problem = {};   ///< why it is text that cannot be read with these options

    /// Whether its text has other bytes than the unpacked file.
    bool is_converted() const { return units.width > 1 || !encoding.empty(); }
};

/// The archive or document format with this magic number; empty for anything else.
inline std::string_view container_of(std::string_view head) {
    static constexpr std::array<std::pair<std::string_view, std::string_view>, 8> marks{
        {{gzip_mark, "gzip data"},
         {"PK\3\4", "a zip archive, such as .zip, .xlsx or .docx"},
         {"\x28\xb5\x2f\xfd", "zstd data"},
         {"\xfd\x37zXZ", "xz data"},
         {"7z\xbc\xaf", "a 7z archive"},
         {"\x04\x22\x4d\x18", "lz4 data"},
         {"Rar!\x1a", "a RAR archive"},
         {"%PDF-", "a PDF document"}}};
    for (const auto& [mark, name] : marks)
        if (head.starts_with(mark)) return name;
    if (head.starts_with("BZh") && head.find("1AY&SY") == 4) return "bzip2 data";
    if (head.size() > 257 && head[99] == '\0' && head.substr(257).starts_with("ustar"))
        return "a tar archive";
    return {};
}

struct byte_order_mark {
    std::string_view bytes;
    std::string_view encoding;
};

/// The mark with which a file begins; both are empty if it has none.
inline byte_order_mark mark_of(std::string_view head) {
    static constexpr std::array<byte_order_mark, 5> marks{{{utf8_mark, "UTF-8"},
                                                           {{"\xff\xfe\0\0", 4}, "UTF-32LE"},
                                                           {{"\0\0\xfe\xff", 4}, "UTF-32BE"},
                                                           {"\xff\xfe", "UTF-16LE"},
                                                           {"\xfe\xff", "UTF-16BE"}}};
    for (const byte_order_mark& each : marks)
        if (head.starts_with(each.bytes)) return each;
    return {};
}

/// What keeps the lines of a file from being UTF-8 text as they are; empty if nothing does.
inline std::string_view not_plain(std::string_view head) {
    if (const std::string_view name = container_of(head); !name.empty()) return name;
    if (head.starts_with(utf8_mark)) return "a byte-order mark";
    if (const byte_order_mark mark = mark_of(head); !mark.bytes.empty()) return mark.encoding;
    if (head.contains('\0')) return "zero bytes, as binary data and UTF-16 do";
    if (head.contains('\r')) return "CR or CRLF line ends";
    return utf8_prefix(head) < (std::min)(head.size(), head_size - 3) ? "text that is not UTF-8"
                                                                      : "";
}

} // namespace joinery::extras::detail
