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

inline void append_utf8(std::string& text, char32_t code) {
    const auto put = [&](char32_t byte) { text.push_back(static_cast<char>(byte)); };
    const auto more = [&](unsigned shift) { put(0x80U | ((code >> shift) & 0x3FU)); };
    if (code < 0x80U) {
        put(code);
    } else if (code < 0x800U) {
        put(0xC0U | (code >> 6U));
        more(0);
    } else if (code < 0x10000U) {
        put(0xE0U | (code >> 12U));
        more(6);
        more(0);
    } else {
        put(0xF0U | (code >> 18U));
        more(12);
        more(6);
        more(0);
    }
}

// Windows-1252, which has all letters of Latin-1, as UTF-8. Its five free bytes stay controls.
inline std::string from_windows_1252(std::string_view bytes) {
    constexpr std::array<char32_t, 32> from_0x80{
        0x20AC, 0x81,   0x201A, 0x192,  0x201E, 0x2026, 0x2020, 0x2021, 0x2C6,  0x2030, 0x160,
        0x2039, 0x152,  0x8D,   0x17D,  0x8F,   0x90,   0x2018, 0x2019, 0x201C, 0x201D, 0x2022,
        0x2013, 0x2014, 0x2DC,  0x2122, 0x161,  0x203A, 0x153,  0x9D,   0x17E,  0x178};
    std::string text;
    for (const char each : bytes) {
        const auto byte = static_cast<unsigned char>(each);
        append_utf8(text, byte - 0x80U < 32U ? from_0x80[byte - 0x80U] : byte);
    }
    return text;
}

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

// What an encoding that is only guessed must give: text without the controls that no text has.
inline bool is_plain_text(std::string_view utf8) {
    for (std::size_t at = 0; at < utf8.size();) {
        const character next = character_at(utf8, at);
        const bool known = (next.code >= '\b' && next.code <= '\r') || next.code == 0x1A ||
                           next.code == 0x1B; // end of file, escape
        const bool control = next.code < 0x20U || (next.code >= 0x7FU && next.code < 0xA0U);
        if (next.size == 0 || (control && !known)) return false;
        at += next.size;
    }
    return true;
}

inline std::u32string units_of(std::string_view bytes, std::size_t width, bool upper_first) {
    std::u32string units(bytes.size() / width, 0);
    for (std::size_t at = 0; at < units.size() * width; ++at) {
        const std::size_t place = upper_first ? width - 1 - at % width : at % width;
        units[at / width] |= char32_t{static_cast<unsigned char>(bytes[at])} << (8 * place);
    }
    return units;
}

// UTF-16 or UTF-32 as UTF-8, with a zero for what is no character. Takes the units that it used.
inline std::string from_units(std::u32string& units, std::size_t width) {
    std::string text;
    std::size_t at = 0;
    for (; at < units.size(); ++at) {
        char32_t code = units[at];
        if (width == 2 && code / 1024 == 0xD800U / 1024) {
            if (at + 1 == units.size()) break;
            if (units[at + 1] / 1024 == 0xDC00U / 1024)
                code = 0x10000U + code % 1024 * 1024 + units[++at] % 1024;
        }
        append_utf8(text, code / 2048 == 0xD800U / 2048 || code > 0x10FFFFU ? 0 : code);
    }
    units.erase(0, at);
    return text;
}

// The width and order of UTF-16 or UTF-32, by a mark or else by the zero bytes of the head.
inline std::optional<std::pair<std::size_t, bool>> wide_form(std::string_view head) {
    constexpr std::array<std::pair<std::size_t, bool>, 4> forms{
        {{4, false}, {4, true}, {2, false}, {2, true}}};
    for (const auto& form : forms)
        if (units_of(head, form.first, form.second).starts_with(U'\uFEFF')) return form;
    for (const auto& form : forms) {
        std::u32string units = units_of(head, form.first, form.second);
        const auto small = std::ranges::count_if(units, [](char32_t unit) { return unit < 256; });
        const auto round =
            std::ranges::count_if(units, [](char32_t unit) { return unit % 256 == 0; });
        if (head.size() % form.first == 0 && small > round && small * 10 >= std::ssize(units) &&
            is_plain_text(from_units(units, form.first)))
            return form;
    }
    return std::nullopt;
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

struct file_text {
    std::string utf8;     // each line with LF as its end
    bool assumed = false; // a line is no Unicode, and was read as Windows-1252
};

// The text of a file; nothing if it is none.
inline std::optional<file_text> text_of(std::string bytes) {
    constexpr std::size_t head_size = 4096;
    if (bytes.starts_with("\x1F\x8B")) {
        auto unpacked = detail::gunzip(std::move(bytes));
        if (!unpacked) return std::nullopt;
        bytes = std::move(*unpacked);
    }
    std::string head = bytes.substr(0, head_size);
    if (detail::is_archive(head)) return std::nullopt;
    bool is_text = true;
    if (const auto form = detail::wide_form(head)) {
        std::u32string units = detail::units_of(bytes, form->first, form->second);
        is_text = bytes.size() % form->first == 0;
        bytes = detail::from_units(units, form->first);
        is_text = is_text && units.empty();
    } else {
        if (head.size() == head_size) // its last character may be cut
            while (!head.empty() && (head.back() & 0x80) != 0) head.pop_back();
        detail::for_each_line(head, [&](std::string_view line) {
            is_text = is_text && (detail::is_utf8(line) ||
                                  detail::is_plain_text(detail::from_windows_1252(line)));
        });
    }
    if (!is_text || bytes.find('\0') != std::string::npos) return std::nullopt;
    file_text read;
    detail::for_each_line(bytes, [&](std::string_view line) {
        const bool unicode = detail::is_utf8(line);
        read.assumed = read.assumed || !unicode;
        read.utf8.append(unicode ? line : detail::from_windows_1252(line)).push_back('\n');
    });
    return read;
}

} // namespace cluster
