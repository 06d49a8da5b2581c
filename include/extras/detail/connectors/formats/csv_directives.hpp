// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/job_rules.hpp"
#include "../../../csv_options.hpp"
#include "../files/guessed_text.hpp"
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
inline std::optional<csv_head> fields_directive(std::string_view line, stream::job_rules rules) {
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
        head.declared.push_back(text_under(rules, name));
    }
    return head;
}

inline bool begins_with_directive(std::string_view text) {
    constexpr std::string_view names[] = {
        "#Software:", "#Version:", "#Date:", "#Remark:", "#Fields:", "#separator ", "#fields\t"};
    return std::ranges::any_of(names, [&](auto name) { return text.starts_with(name); });
}

/// The head that the lines of # declare which follow `above`, or one with nothing `declared`.
/// Nothing if more of the file is needed.
inline std::optional<csv_head> read_directive_lines(std::string_view text, bool last,
                                                    const csv_head& above,
                                                    const csv_options& options,
                                                    stream::job_rules rules) {
    csv_head head;
    std::size_t at = above.end;
    std::size_t lines = above.line;
    std::string_view row;
    while (const std::optional<frame> line = first_line(text.substr(at), last)) {
        row = text.substr(at, line->size);
        if (rules >= stream::job_rules::v0_6 && without_blanks(row).empty()) row = {};
        if (!row.empty() && !is_comment(row, '#')) break;
        at += line->next;
        ++lines;
        if (std::optional<csv_head> found = fields_directive(std::exchange(row, {}), rules)) {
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

/// The same for the start of a file.
inline std::optional<csv_head> read_directives(std::string_view text, bool last,
                                               const csv_options& options,
                                               stream::job_rules rules) {
    const std::optional<frame> first = first_line(text, last);
    if (!first && !last) return std::nullopt;
    if (options.comment == 0 ? begins_with_directive(text) : options.comment == '#')
        return read_directive_lines(text, last, {}, options, rules);

    // Exchange writes the names above the directives too.
    const bool has_header = options.columns.empty() || options.header_line != 0;
    if (rules < stream::job_rules::v0_6 || options.comment != 0 || !has_header || !first)
        return csv_head{};
    const std::string_view below = text.substr(first->next);
    if (!first_line(below, last) && !last) return std::nullopt;
    if (!begins_with_directive(below)) return csv_head{};
    const auto head = read_directive_lines(text, last, {first->next, 1}, options, rules);
    if (!head) return std::nullopt;
    const auto named =
        fields_directive("#Fields:" + std::string(text.substr(0, first->size)), rules);
    return named && named->declared == head->declared ? head : csv_head{};
}

} // namespace joinery::extras::detail
