// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../csv_options.hpp"
#include "../files/encodings.hpp"
#include "csv_head.hpp"
#include "csv_row.hpp"
#include "framing.hpp"
#include "line_framing.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

// The lines of # with which the W3C's extended log format (IIS, CloudFront) and Zeek begin a file.
namespace joinery::extras::detail {

/// What a line `#Fields: a b`, or Zeek's `#fields`, declares. Nothing for other lines.
inline std::optional<csv_head> fields_directive(std::string_view line) {
    line = without_mark(line);
    const bool is_zeek = line.starts_with("#fields\t");
    if (!is_zeek && !line.starts_with("#Fields:")) return std::nullopt;
    line = without_blanks(line.substr(8));
    const std::size_t mark = is_zeek ? std::string_view::npos : line.find_first_of("\t,;|");
    csv_head head{.separator = is_zeek ? '\t' : ' ', .has_plain_quotes = is_zeek};
    if (mark != std::string_view::npos) head.separator = line[mark];
    csv_row row(true);
    if (row.split(line, head.separator) != nullptr || row.used() == 0) return std::nullopt;
    for (const std::string_view name : row.fields()) {
        if (name.empty() && head.separator == ' ') continue;
        const bool is_utf8 = utf8_prefix(name) == name.size();
        head.declared.push_back(is_utf8 ? std::string(name) : from_windows_1252(name));
    }
    return head;
}

inline bool begins_with_directive(std::string_view text) {
    constexpr std::string_view names[] = {
        "#Software:", "#Version:", "#Date:", "#Remark:", "#Fields:", "#separator ", "#fields\t"};
    return std::ranges::any_of(names, [&](auto name) { return text.starts_with(name); });
}

/// The head that the lines of # at the start of a file declare, or one with nothing `declared`.
/// Nothing if more of the file is needed.
inline std::optional<csv_head> read_directives(std::string_view text, bool last,
                                               const csv_options& options) {
    csv_head head;
    if (!first_line(text, last) && !last) return std::nullopt;
    if (options.comment == 0 ? !begins_with_directive(text) : options.comment != '#') return head;
    std::size_t at = 0;
    std::size_t lines = 0;
    std::string_view row;
    while (const std::optional<frame> line = first_line(text.substr(at), last)) {
        row = text.substr(at, line->size);
        if (!row.empty() && !is_comment(row, '#')) break;
        at += line->next;
        ++lines;
        if (std::optional<csv_head> found = fields_directive(std::exchange(row, {}))) {
            head = std::move(*found);
            head.line = lines;
        }
    }
    if (row.empty() && !last) return std::nullopt;
    if (options.header_line > lines) return csv_head{};
    head.end = at;
    head.names = options.columns.empty() ? head.declared : options.columns;
    // CloudFront has spaces between its names, and tabs between its values.
    if (head.separator == ' ' && row.find('\t') != std::string_view::npos) head.separator = '\t';
    if (options.separator != 0) head.separator = options.separator;
    return head;
}

} // namespace joinery::extras::detail
