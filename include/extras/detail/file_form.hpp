// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// How many bytes at the start of a file decide its form.
inline constexpr std::size_t head_size = 4096;
inline constexpr std::string_view gzip_mark = "\x1f\x8b";
inline constexpr std::string_view utf8_mark = "\xef\xbb\xbf";

inline bool is_utf16(std::string_view head) {
    return head.starts_with("\xff\xfe") || head.starts_with("\xfe\xff");
}

/// Why a file that begins so is neither UTF-8 nor marked UTF-16; empty if it may be.
inline std::string_view not_text(std::string_view head) {
    using namespace std::string_view_literals;
    static constexpr std::array<std::pair<std::string_view, std::string_view>, 9> marks{
        {{gzip_mark, "gzip data"},
         {"PK\3\4", "a zip archive"},
         {"\x28\xb5\x2f\xfd", "zstd data"},
         {"\xfd\x37zXZ", "xz data"},
         {"7z\xbc\xaf", "a 7z archive"},
         {"\x04\x22\x4d\x18", "lz4 data"},
         {"%PDF-", "a PDF document"},
         {"\xff\xfe\0\0"sv, "UTF-32"},
         {"\0\0\xfe\xff"sv, "UTF-32"}}};
    for (const auto& [mark, name] : marks)
        if (head.starts_with(mark)) return name;
    if (head.starts_with("BZh") && head.find("1AY&SY") == 4) return "bzip2 data";
    if (is_utf16(head) || head.find('\0') == std::string_view::npos) return {};
    if (head.size() > 257 && head.substr(257).starts_with("ustar")) return "a tar archive";
    return "binary data, or UTF-16 without a byte-order mark";
}

/// What keeps the bytes between two '\n' from being a line of text; empty if nothing does.
inline std::string_view not_plain(std::string_view head) {
    if (const std::string_view why = not_text(head); !why.empty()) return why;
    if (is_utf16(head)) return "UTF-16";
    if (head.starts_with(utf8_mark)) return "a byte-order mark";
    return head.find('\r') == std::string_view::npos ? "" : "CR or CRLF line ends";
}

} // namespace joinery::extras::detail
