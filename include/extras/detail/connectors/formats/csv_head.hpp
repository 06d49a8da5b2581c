// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/job_rules.hpp"
#include "../../../../stream/number.hpp"
#include "../../../../stream/parse_time.hpp"
#include "../../../csv_options.hpp"
#include "../files/guessed_text.hpp"
#include "csv_row.hpp"
#include "framing.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The layout of a CSV file, as detected from its first lines.
struct csv_head {
    std::size_t end = 0;  ///< where the records begin
    std::size_t line = 0; ///< of the header row; 0 if there is none
    char separator = ',';
    std::vector<std::string> names = {};
    std::vector<std::string> first_row = {};
    bool has_other_separator = false;       ///< which fits as well
    bool has_rows_above = false;            ///< a line of the title has several fields
    std::size_t other_line = 0;             ///< it could be the header too
    std::vector<std::string> declared = {}; ///< the names in a line `#Fields:`
    bool has_plain_quotes = false;
};

/// How far the rows below a header can show that it is a title.
enum class csv_lookahead : std::uint8_t {
    one_line,     ///< as in 0.3
    first_record, ///< up to a row that fits it, which a growing file must not hold back
    whole_title   ///< also past lines of name and value, which look like a table of two columns
};

/// Finds separator and header row. No later byte changes the answer.
class csv_head_reader {
public:
    csv_head_reader(std::string_view text, bool last, const csv_options& options,
                    csv_lookahead lookahead, stream::job_rules rules)
        : text_(text),
          last_(last),
          lookahead_(lookahead),
          rules_(rules),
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
        for (; rows_ < most_titles; ++rows_) {
            const bool is_named =
                options_.header_line != 0 && is_comment(text_.substr(at_), options_.comment);
            const std::optional<std::size_t> first = is_named ? at_ : skip_blank(at_);
            if (!first) return std::nullopt;
            if (*first == text_.size()) break;
            advance(*first);
            const std::optional<guess> best = best_guess();
            if (!best) return std::nullopt;
            const shape& row = best->row;
            csv_head head = head_of(*best);
            if (!options_.columns.empty()) {
                head.names = options_.columns;
                if (options_.header_line != 0) return head;
                head.end = none.end;
                head.line = 0;
                return head;
            }
            if (options_.header_line != 0) return head;
            if (row.filled > 2 && !row.names) return look_below(*best, none);
            if (row.filled > 1 && row.sound && row.names && !is_title(*best))
                return look_below(*best, pairs && row.filled == 2 ? none : head);
            if (rows_ == 0 && row.sound && row.names) single = head;
            if (row.fields.size() > 1) single.reset();
            pairs = pairs || (row.filled == 2 && !row.names);
            has_rows_above_ = has_rows_above_ || row.filled > 1;
            advance(best->end);
        }
        return single.value_or(none);
    }

private:
    static constexpr std::size_t most_titles = 20;
    static constexpr std::size_t most_title_bytes = 4096;
    static constexpr std::size_t most_quoted = 4096; ///< bytes of a header over several lines

    struct shape {
        std::vector<std::string> fields;
        std::size_t used = 0;
        std::size_t filled = 0;
        bool sound = true; ///< its quotes are right
        bool names = true; ///< no field is a number or a time

        bool fits(const shape& header) const {
            return fields.size() >= header.used && used <= header.used;
        }
        /// It has values, and is not a name with its value.
        bool is_data() const {
            return !names && (filled > 2 || (filled == 2 && is_value(fields[0])));
        }
    };
    /// The row at at_ and the line below it, as one separator splits them.
    struct guess {
        char separator = ',';
        std::size_t end = 0;
        bool gap = false;
        shape row = {};
        shape below = {};
        bool has_rival = false; ///< another separator gives the same width
    };

    csv_head head_of(const guess& found) const {
        return {found.end,          line_,           found.separator, found.row.fields,
                found.below.fields, found.has_rival, has_rows_above_};
    }

    /// The header of a table below `upper` that shows it to be a title, or else `head`.
    std::optional<csv_head> look_below(const guess& upper, csv_head head) {
        if (lookahead_ == csv_lookahead::one_line) return head;
        const bool may_wait = lookahead_ == csv_lookahead::whole_title;
        bool has_records = false; // a row fits `upper`
        has_rows_above_ = true;
        for (advance(upper.end); ++rows_ < most_titles && at_ < most_title_bytes;) {
            const std::optional<std::size_t> next = skip_blank(at_);
            if (!next) return std::nullopt;
            if (*next == text_.size()) break;
            const bool has_gap = has_blank_line(at_, *next);
            advance(*next);
            const frame line = *first_line(text_.substr(at_), last_);
            const std::string_view text = text_.substr(at_, line.size);
            const shape row = shape_of(text, upper.separator);
            const bool fits = row.fits(upper.row);
            if (row.is_data() && (fits || !may_wait)) break;
            if (has_records && fits && upper.row.used > 2) break;
            if (!may_wait && fits && (has_records || !has_gap || !row.names)) break;
            if (!row.sound && std::ranges::count(text, '"') % 2 != 0)
                break; // a field of many lines

            const std::optional<guess> lower = best_guess();
            if (!lower) return std::nullopt;
            const bool is_split_alike = lower->separator == upper.separator;
            if (begins_table(*lower) && (is_split_alike || !fits) &&
                !std::ranges::equal(row.fields, upper.row.fields, same_name)) {
                const bool stands_apart = !is_split_alike || (has_gap && !lower->gap);
                if (lower->row.used > upper.row.used || (stands_apart && !has_records))
                    return head_of(*lower);
                if (!has_records) head.other_line = line_;
            }
            has_records = has_records || fits;
            advance(at_ + line.next);
        }
        return head;
    }

    static bool begins_table(const guess& found) {
        const shape& row = found.row;
        const bool is_named = row.names && row.filled > 1 && row.filled + 1 >= row.used;
        return row.sound && is_named && !found.below.names && found.below.fits(row);
    }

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

    /// Whether the lines that skip_blank passed over are more than comments.
    bool has_blank_line(std::size_t from, std::size_t to) const {
        while (from < to && is_comment(text_.substr(from), options_.comment))
            from += first_line(text_.substr(from), true)->next;
        return from < to;
    }

    /// The next line with more than separators or a comment, if it is whole; else the file's end.
    std::optional<std::size_t> skip_blank(std::size_t at) const {
        const std::string blank = separators_ + " \t\"";
        while (const std::optional<frame> line = first_line(text_.substr(at), last_)) {
            const std::string_view text = text_.substr(at, line->size);
            if (text.find_first_not_of(blank) != text.npos && !is_comment(text, options_.comment))
                return at;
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
            if (best && rank(*next).first && rank(*next) == rank(*best)) best->has_rival = true;
            const bool plain = separator == ',' && best && best->row.fields.size() <= 1;
            if (!best || rank(*next) > rank(*best) || (plain && rank(*next) == rank(*best)))
                best = std::move(next);
        }
        return best;
    }

    std::optional<guess> guess_with(char separator) const {
        const std::string_view rest = text_.substr(at_);
        const bool cut = rest.size() > most_quoted;
        const std::string_view start = rest.substr(0, most_quoted);
        std::optional<frame> row = first_row(start, last_ && !cut, separator, options_.escape,
                                             most_quoted, first_line(start, last_ && !cut));
        if (!row && cut) row = first_line(rest, last_);
        const bool is_record = !options_.columns.empty() && options_.header_line == 0;
        if (is_record || options_.quoting == false) row = first_line(rest, last_);
        if (!row) return std::nullopt;
        guess made{separator, at_ + row->next};
        made.row = shape_of(rest.substr(0, row->size), separator);
        const std::optional<std::size_t> below = is_record ? at_ : skip_blank(made.end);
        if (!below) return std::nullopt;
        made.gap = has_blank_line(made.end, *below);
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

    shape shape_of(std::string_view text, char separator) const {
        csv_row row(options_.quoting != false, options_.escape);
        shape made;
        made.sound = row.split(text, separator) == nullptr;
        made.used = row.used();
        for (const std::string_view field : row.fields()) {
            made.fields.push_back(text_under(rules_, field));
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
               can_read(field, [&] { return stream::detail::guess_time(field, day_first); }) ||
               can_read(field, [&] { return stream::detail::guess_time(field, month_first); });
    }

    std::string_view text_;
    bool last_;
    csv_lookahead lookahead_;
    stream::job_rules rules_;
    const csv_options& options_;
    std::string separators_;
    std::size_t at_ = 0;
    std::size_t line_ = 1;
    std::size_t rows_ = 0; ///< above at_, without blank ones
    bool has_rows_above_ = false;
};

} // namespace joinery::extras::detail
