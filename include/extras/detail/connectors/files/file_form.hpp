// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "encodings.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

namespace joinery::extras::detail {

/// How many bytes at the start of a file decide its form. Stored jobs depend on this decision.
inline constexpr std::size_t head_size = 4096;
inline constexpr std::string_view gzip_mark = "\x1f\x8b";
inline constexpr std::string_view utf8_mark = "\xef\xbb\xbf";

struct file_form {
    code_units units{};
    std::string_view refusal{}; ///< what the file holds, if that is no text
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

/// Whether UTF-8 has controls that texts do not have, which shows that an encoding was guessed
/// wrong.
inline bool has_odd_controls(std::string_view utf8) {
    unsigned before = 0;
    for (const char each : utf8) {
        const unsigned byte = static_cast<unsigned char>(each);
        const bool usual = (byte >= '\b' && byte <= '\r') || byte == 0x1a || byte == 0x1b;
        if ((byte < 0x20 && !usual) || byte == 0x7f || (before == 0xc2 && byte < 0xa0)) return true;
        before = byte;
    }
    return false;
}

/// Whether each line is UTF-8 or looks like Windows-1252.
inline bool is_narrow_text(std::string_view head) {
    if (head.size() == head_size) // its last character may be cut
        while (!head.empty() && static_cast<unsigned char>(head.back()) >= 0x80)
            head.remove_suffix(1);
    if (utf8_prefix(head) == head.size()) return true;
    while (!head.empty()) {
        const std::string_view line = head.substr(0, head.find_first_of("\r\n"));
        if (utf8_prefix(line) < line.size() && has_odd_controls(from_windows_1252(line)))
            return false;
        head.remove_prefix((std::min)(line.size() + 1, head.size()));
    }
    return true;
}

/// Without a byte-order mark, UTF-16 and UTF-32 show in the zero bytes of blanks, line ends and
/// ASCII.
inline bool looks_like(code_units units, std::string_view head) {
    std::size_t zeros = 0;
    std::size_t others = 0;
    for (std::size_t at = 0; at + units.width <= head.size(); at += units.width) {
        const std::uint32_t unit = units.at(head, at);
        zeros += unit < 0x100 ? 1 : 0;
        others += (unit & 0xffU) == 0 ? 1 : 0;
    }
    std::string rest(head);
    std::string text;
    return head.size() % units.width == 0 && zeros > others &&
           zeros * units.width * 10 >= head.size() && transcode(units, rest, text) &&
           !has_odd_controls(text);
}

/// `head` is the first head_size bytes of a file, or all of a shorter one.
inline file_form form_of(std::string_view head) {
    constexpr std::array<code_units, 4> wide{{{4, false}, {4, true}, {2, false}, {2, true}}};
    if (const std::string_view name = container_of(head); !name.empty()) return {{}, name};
    for (const code_units units : wide) {
        if (head.size() < units.width || units.at(head, 0) != 0xfeff) continue;
        for (std::size_t at = 0; at + units.width <= head.size(); at += units.width)
            if (units.at(head, at) == 0) return {{}, "binary data"};
        return {units, {}};
    }
    if (head.find('\0') == std::string_view::npos)
        return {{}, is_narrow_text(head) ? "" : "binary data, or text in an unknown encoding"};
    for (const code_units units : wide)
        if (looks_like(units, head)) return {units, {}};
    return {{}, "zero bytes: binary data, or UTF-16 that needs a byte-order mark"};
}

/// Why a line is not valid UTF-8 text; empty if it is.
inline std::string_view not_plain(std::string_view head) {
    const file_form form = form_of(head);
    if (!form.refusal.empty()) return form.refusal;
    if (form.units.width > 1) return form.units.width == 2 ? "UTF-16" : "UTF-32";
    if (head.starts_with(utf8_mark)) return "a byte-order mark";
    if (head.find('\r') != std::string_view::npos) return "CR or CRLF line ends";
    return utf8_prefix(head) < (std::min)(head.size(), head_size - 3) ? "text that is not UTF-8"
                                                                      : "";
}

} // namespace joinery::extras::detail
