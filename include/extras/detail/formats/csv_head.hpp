// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/number.hpp"
#include "../../../stream/parse_time.hpp"
#include "../../csv_options.hpp"
#include "../encodings.hpp"
#include "../framing.hpp"
#include "csv_decimal.hpp"
#include "csv_row.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// What the start of a CSV file says about its rows.
struct csv_head {
    std::size_t end = 0;  ///< where the records begin
    std::size_t line = 0; ///< of the header row; 0 if there is none
    char separator = ',';
    std::vector<std::string> names = {};
    stream::decimal_mark decimal = stream::decimal_mark::usual;
};

/// Finds separator and header row. It looks no further than the first line below the header, so
/// the first record of a growing file is not held back, and no later byte changes the answer.
class csv_head_reader {
public:
    csv_head_reader(std::string_view text, bool last, const csv_options& options)
        : text_(text),
          last_(last),
          options_(options),
          separators_(options.separator != 0 ? std::string(1, options.separator) : "\t;|,") {}

    /// Nothing if more of the file is needed.
    std::optional<csv_head> read() {
        if (!read_separator_line()) return std::nullopt;
        while (at_ < text_.size() && line_ < options_.header_line) {
            const std::optional<frame> above = first_line(text_.substr(at_), last_);
            if (!above) return std::nullopt;
            at_ += above->next;
            ++line_;
        }
        const csv_head none{at_, 0, ',', options_.columns};
        std::optional<csv_head> single; // the answer if the file has one column
        bool pairs = false;             // a row such as `Exported,2026-04-03` was passed over
        for (std::size_t rows = 0; rows < most_titles; ++rows) {
            const std::optional<std::size_t> first = skip_blank(at_);
            if (!first) return std::nullopt;
            if (*first == text_.size()) break;
            advance(*first);
            const std::optional<guess> best = best_guess();
            if (!best) return std::nullopt;
            const shape& row = best->row;
            csv_head head{best->end, line_, best->separator, row.fields,
                          decimal_of(best->below.fields, best->separator)};
            if (!options_.columns.empty()) {
                head.names = options_.columns;
                if (options_.header_line != 0) return head;
                return csv_head{none.end, 0, head.separator, head.names, head.decimal};
            }
            if (options_.header_line != 0) return head;
            if (row.filled > 2 && !row.names) return none;
            if (row.filled > 1 && row.sound && row.names && !is_title(*best))
                return pairs && row.filled == 2 ? none : head;
            if (rows == 0 && row.sound && row.names) single = head;
            if (row.fields.size() > 1) single.reset();
            pairs = pairs || (row.filled == 2 && !row.names);
            advance(best->end);
        }
        return single.value_or(none);
    }

private:
    static constexpr std::size_t most_titles = 20;
    static constexpr std::size_t most_quoted = 4096; ///< bytes of a header over several lines

    struct shape {
        std::vector<std::string> fields;
        std::size_t used = 0;
        std::size_t filled = 0;
        bool sound = true; ///< its quotes are right
        bool names = true; ///< no field is a number or a time
    };
    /// The row at at_ and the line below it, as one separator splits them.
    struct guess {
        char separator = ',';
        std::size_t end = 0;
        bool gap = false;
        shape row = {};
        shape below = {};
    };

    /// Excel's `sep=;`. Returns false if more of the file is needed.
    bool read_separator_line() {
        const std::optional<frame> first = first_line(text_, last_);
        if (!first) return last_;
        std::string_view line = text_.substr(0, first->size);
        if (line.starts_with('"')) line.remove_prefix(1);
        if (line.size() < 5 || !(line.starts_with("sep=") || line.starts_with("SEP="))) return true;
        const char named = line[4];
        if (named == '"' || line.find_first_not_of(std::string{named, '"', ' '}, 4) != line.npos)
            return true;
        if (options_.separator == 0) separators_ = named;
        advance(first->next);
        return true;
    }

    void advance(std::size_t to) {
        for (; at_ < to; ++line_) at_ += first_line(text_.substr(at_, to - at_), true)->next;
    }

    /// The next line that has more than separators, if all of it is there; else the file's end.
    std::optional<std::size_t> skip_blank(std::size_t at) const {
        const std::string blank = separators_ + " \t\"";
        while (const std::optional<frame> line = first_line(text_.substr(at), last_)) {
            if (text_.substr(at, line->size).find_first_not_of(blank) != text_.npos) return at;
            at += line->next;
        }
        return last_ ? std::optional(at) : std::nullopt;
    }

    /// The best separator gives the row the wanted width, or else the most fields.
    std::optional<guess> best_guess() const {
        const auto rank = [&](const guess& each) {
            const std::size_t wanted =
                options_.columns.empty() ? each.below.used : options_.columns.size();
            const std::size_t width = each.row.sound ? each.row.fields.size() : 0;
            return std::pair(width > 1 && each.row.used <= wanted && wanted <= width, width);
        };
        std::optional<guess> best;
        for (const char separator : separators_) {
            std::optional<guess> next = guess_with(separator);
            if (!next) return std::nullopt;
            const bool plain = separator == ',' && best && best->row.fields.size() <= 1;
            if (!best || rank(*next) > rank(*best) || (plain && rank(*next) == rank(*best)))
                best = std::move(next);
        }
        return best;
    }

    std::optional<guess> guess_with(char separator) const {
        const std::string_view rest = text_.substr(at_);
        const bool cut = rest.size() > most_quoted;
        std::optional<frame> row =
            first_row(rest.substr(0, most_quoted), last_ && !cut, separator, most_quoted);
        if (!row && cut) row = first_line(rest, last_);
        const bool is_record = !options_.columns.empty() && options_.header_line == 0;
        if (is_record) row = first_line(rest, last_);
        if (!row) return std::nullopt;
        guess made{separator, at_ + row->next};
        made.row = shape_of(rest.substr(0, row->size), separator);
        const std::optional<std::size_t> below = is_record ? at_ : skip_blank(made.end);
        if (!below) return std::nullopt;
        made.gap = *below > made.end;
        if (const std::optional<frame> line = first_line(text_.substr(*below), last_))
            made.below = shape_of(text_.substr(*below, line->size), separator);
        return made;
    }

    /// Whether a wider row of names follows. One more is not enough in a table of the same width:
    /// an index column has no name.
    bool is_title(const guess& found) const {
        const std::string_view rest = text_.substr(skip_blank(found.end).value_or(text_.size()));
        const std::string_view line = rest.substr(0, first_line(rest, true).value_or(frame{}).size);
        const bool fits = found.below.fields.size() == found.row.fields.size() && !found.gap;
        if (fits) return found.below.names && found.below.filled > found.row.filled + 1;
        return std::ranges::any_of(separators_, [&](char separator) {
            const shape below = shape_of(line, separator);
            return below.names && below.filled > found.row.filled;
        });
    }

    static shape shape_of(std::string_view text, char separator) {
        csv_row row;
        shape made;
        made.sound = row.split(text, separator) == nullptr;
        made.used = row.used();
        for (const std::string_view field : row.fields()) {
            const bool utf8 = utf8_prefix(field) == field.size();
            made.fields.push_back(utf8 ? std::string(field) : from_windows_1252(field));
            made.filled += field.empty() ? 0U : 1U;
            made.names = made.names && !is_value(made.fields.back());
        }
        return made;
    }

    template <class Read>
    static bool can_read(std::string_view field, Read read) {
        if (field.find_first_of("0123456789") == field.npos) return false;
        try {
            read();
            return true;
        } catch (const stream::bad_field&) {
            return false;
        }
    }
    static bool is_number(std::string_view field, stream::decimal_mark mark) {
        return can_read(field, [&] { return stream::number(field, mark); });
    }
    static bool is_value(std::string_view field) {
        using enum stream::time_format;
        // Names such as p99 are common, and an exception for each would be slow.
        if (!field.empty() && (field[0] | 32) >= 'a' && (field[0] | 32) <= 'z' &&
            field.find(' ') == field.npos)
            return false;
        return is_number(field, stream::decimal_mark::point) ||
               is_number(field, stream::decimal_mark::comma) ||
               can_read(field, [&] { return stream::parse_time(field, day_first); }) ||
               can_read(field, [&] { return stream::parse_time(field, month_first); });
    }

    std::string_view text_;
    bool last_;
    const csv_options& options_;
    std::string separators_;
    std::size_t at_ = 0;
    std::size_t line_ = 1;
};

} // namespace joinery::extras::detail
