// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../stream/message.hpp"
#include "../../../csv_options.hpp"
#include "../../system/json_text.hpp"
#include "../../system/text.hpp"
#include "../files/guessed_text.hpp"
#include "csv_decimal.hpp"
#include "csv_directives.hpp"
#include "csv_head.hpp"
#include "csv_row.hpp"
#include "csv_splitter.hpp"
#include "framing.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// The rows of one CSV file. Without read_head, those of messages.
class csv_framing : public framing {
public:
    explicit csv_framing(csv_options options,
                         stream::job_rules rules = stream::detail::newest_rules)
        : options_(std::move(options)), rules_(rules) {
        const char separator = options_.separator == 0 ? ',' : options_.separator;
        adopt({0, 0, separator, options_.columns}, false);
    }

    void expect_finished_file() override { lookahead_ = csv_lookahead::whole_title; }

    std::optional<std::size_t> read_head(std::string_view text, bool last) override {
        if (options_.directives && (rules_ >= stream::job_rules::v0_5 || options_.comment != 0)) {
            std::optional<csv_head> declared = read_directives(text, last, options_, rules_);
            if (!declared) return std::nullopt;
            if (!declared->declared.empty()) return adopt_declared(std::move(*declared));
        }
        const bool is_old = rules_ == stream::job_rules::v0_3;
        const csv_lookahead lookahead = is_old ? csv_lookahead::one_line : lookahead_;
        std::optional<csv_head> found =
            csv_head_reader(text, last, options_, lookahead, rules_).read();
        if (!found) return std::nullopt;
        adopt(std::move(*found), !is_old);
        warn_of_head(text);
        return head_.end;
    }

    std::optional<frame> find_record(std::string_view text, bool last) override {
        constexpr std::size_t spare = 64; // empty fields at the end
        const std::optional<frame> line = first_line(text, last);
        if (line && is_comment(text, options_.comment))
            return frame{line->size, line->next, !changes_columns(text.substr(0, line->size))};
        std::optional<frame> row = options_.quoting == false || has_single_lines_
                                       ? line
                                       : first_row(text, last, head_.separator, options_.escape,
                                                   head_.names.size() + spare, line);
        if (!row) return row;
        if (row->size > line->size) has_joined_lines_ = true;
        row->skip = is_no_record(without_mark(text.substr(0, row->size)));
        return row;
    }

    void parse(stream::message& record) override {
        const char* const wrong = row_.split(record.bytes, head_.separator);
        const bool is_loose =
            splits_loosely_ && (wrong != nullptr || !fits(row_)) && split_loosely(record.bytes);
        if (is_loose && wrong == nullptr) check_loose_quotes();
        const csv_row& row = is_loose ? loose_ : row_;
        const std::vector<std::string_view>& fields = row.fields();
        record.notation = {decimal_, options_.time};
        if (has_mark_per_row_) record.notation.decimal = decimal_of(fields, ';', rules_);
        if (head_.names.empty()) {
            record.problem = "no header row was found in the file: set .header_line or .columns";
        } else if (has_undecoded_names_) {
            record.problem = problem_ = "the header is line " + std::to_string(head_.line) +
                                        ", and " + std::string(not_decoded);
        } else if (changes_columns(record.bytes)) {
            record.problem = problem_ = "this line names other columns than line " +
                                        std::to_string(head_.line) +
                                        ", which still apply: split the file here";
        } else if (wrong != nullptr && !is_loose) {
            problem_ = "field " + std::to_string(fields.size() + 1) + " " + wrong;
            const char* advice = missing_option(record.bytes);
            if (*advice == 0 && !options_.quoting && problem_.find("quote") != problem_.npos)
                advice = "; if quotes are plain text, set .quoting = false";
            record.problem = problem_ += advice;
        } else if (!fits(row)) {
            record.problem = problem_ = wrong_width(fields.size()) + missing_option(record.bytes);
        } else {
            for (std::size_t i = 0; i < headers_.size(); ++i) headers_[i].value = fields[i];
            record.headers = headers_;
            if (has_joined_lines_ && !options_.quoting) check_joined_rows(record);
            if (watches_commas_ && (head_.separator != ',' || row.has_quoted_field()))
                check_commas(record.bytes, headers_);
        }
    }

    std::size_t read_record(std::string_view text, stream::message& record) override {
        const std::span<const block_row> rows = csv_framing::read_block(text, 1, record);
        if (rows.empty()) return 0;
        record.bytes = rows[0].bytes;
        record.headers = rows[0].headers;
        return rows[0].length;
    }

    std::span<const block_row> read_block(std::string_view text, std::size_t most,
                                          stream::message& common) override {
        const bool may_warn = watches_commas_ && head_.separator != ',';
        const std::span<const block_row> rows = splitter_.split(text, may_warn ? 1 : most);
        if (rows.empty()) return read_other(text, common);
        common.notation = {decimal_, options_.time};
        if (may_warn) check_commas(rows[0].bytes, rows[0].headers);
        return rows;
    }

private:
    /// A name that occurs again becomes name_2, name_3 and so on.
    void adopt(csv_head head, bool has_single_mark) {
        head_ = std::move(head);
        unique_names_ = head_.names;
        while (!unique_names_.empty() && unique_names_.back().empty()) unique_names_.pop_back();
        headers_.clear();
        std::map<std::string, std::size_t> seen;
        for (std::string& name : unique_names_) {
            if (const std::size_t count = ++seen[name]; count > 1)
                name.append("_").append(std::to_string(count));
            headers_.push_back({name, {}});
        }
        using enum stream::decimal_mark;
        const char separator = head_.separator;
        decimal_ = options_.decimal.value_or(decimal_of(head_.first_row, separator, rules_));
        if (!options_.decimal && decimal_ == usual && has_single_mark)
            decimal_ = single_mark_of(head_.first_row, separator, rules_);
        watches_commas_ = !options_.decimal && decimal_ == usual;
        has_mark_per_row_ =
            !options_.decimal && separator == ';' && !shows_one_mark(head_.first_row);
        has_undecoded_names_ =
            options_.columns.empty() && !std::ranges::all_of(head_.names, is_utf8);
        const bool takes_quotes = options_.quoting != false && !watches_commas_;
        splitter_ = headers_.empty() || has_mark_per_row_ || has_undecoded_names_
                        ? csv_splitter()
                        : csv_splitter(headers_, separator, takes_quotes, options_.comment,
                                       options_.escape);
    }

    /// A program has written the file, so nothing is guessed.
    std::size_t adopt_declared(csv_head head) {
        options_.comment = '#';
        if (!options_.decimal && head.separator != ';')
            options_.decimal = stream::decimal_mark::point;
        if (!options_.quoting && head.has_plain_quotes) options_.quoting = false;
        const bool is_csv = head.separator != ' ' && head.separator != '\t';
        has_single_lines_ = !options_.quoting && !is_csv;
        splits_loosely_ = rules_ >= stream::job_rules::v0_6 && !is_csv;
        other_ = row_ = csv_row(options_.quoting != false, options_.escape);
        adopt(std::move(head), true);
        return head_.end;
    }
    bool fits(const csv_row& row) const {
        return row.fields().size() >= headers_.size() && row.used() <= head_.names.size();
    }
    /// IIS escapes no quotes, and other writers pad their columns. Returns whether loose_ has all
    /// columns with quotes as text, with a run of spaces as one, or with both.
    [[gnu::noinline]] bool split_loosely(std::string_view text) {
        for (const bool joins_spaces : {false, true})
            for (const bool has_quoting : {true, false}) {
                if (options_.quoting.value_or(has_quoting) != has_quoting) continue;
                loose_ = csv_row(has_quoting, options_.escape, joins_spaces);
                if (loose_.split(text, head_.separator) == nullptr &&
                    loose_.used() == headers_.size())
                    return true;
            }
        return false;
    }
    /// A row with right quotes may instead lack a field.
    void check_loose_quotes() {
        if (!row_.has_quoted_field() || loose_.has_quoted_field()) return;
        if (!std::exchange(has_warned_of_quotes_, true))
            warn("a row has all its columns only if its quotes are text: set .quoting");
    }
    /// A replay can begin at any row, so the columns of a file cannot change.
    bool changes_columns(std::string_view line) const {
        if (head_.declared.empty()) return false;
        const std::optional<csv_head> other = fields_directive(line, rules_);
        return other && other->declared != head_.declared;
    }

    /// What to append to the problem of a row. Dead letters have it, so older jobs get nothing.
    const char* missing_option(std::string_view row) const {
        if (rules_ < stream::job_rules::v0_5) return "";
        if (options_.comment == 0 && is_comment(row, '#'))
            return "; if the line is a comment, set .comment = '#'";
        if (options_.escape == 0 && options_.quoting != false && row.find("\\\"") != row.npos)
            return R"(; if \" stands for a quote, set .escape = '\\')";
        return "";
    }

    /// Unlike a record, a warning may depend on how much of the file is there.
    void warn_of_head(std::string_view text) {
        const csv_head best =
            csv_head_reader(text, true, options_, csv_lookahead::whole_title, rules_)
                .read()
                .value_or(head_);
        if (const std::size_t other = best.line != head_.line ? best.line : best.other_line)
            warn("line " + std::to_string(other) +
                 " looks like a header, but is read as a record: set .header_line");
        else if (head_.has_rows_above)
            warn("the rows above line " + std::to_string(head_.line) +
                 " are skipped as a title: set .header_line");
        if (head_.has_other_separator)
            warn("several separators fit, and " + json_string({&head_.separator, 1}) +
                 " is taken: set .separator");
        for (std::size_t i = 0; i < unique_names_.size(); ++i) {
            if (head_.names[i].empty() || unique_names_[i] == head_.names[i]) continue;
            warn("several columns are named " + json_string(head_.names[i].substr(0, 60)) +
                 ", which means the first: set .columns and .header_line");
            break;
        }
        const bool is_assumed =
            decimal_ == stream::decimal_mark::likely_point && head_.separator != ',';
        if (is_assumed && !options_.decimal &&
            std::ranges::count(head_.first_row, '.', shown_mark) == 0)
            warn("numbers such as 1.234 are read as fractions, not as thousands: set .decimal");
    }

    [[gnu::noinline]] void check_commas(std::string_view row,
                                        std::span<const stream::header> fields) {
        if (row.find(',') == row.npos) return;
        for (const auto& [name, value] : fields) {
            if (shown_mark(value) != ',') continue;
            watches_commas_ = false;
            return warn("column " + json_string(name.substr(0, 60)) +
                        " has a decimal comma, but 1.234 is read as a fraction: set .decimal");
        }
    }

    /// Lines that are whole rows may have been joined by quotes that were meant as text. Commas
    /// are common within a quoted field, and tabs are not.
    void check_joined_rows(stream::message& record) {
        for (std::string_view rest = record.bytes; !rest.empty();) {
            const frame line = *first_line(rest, true);
            if (line.next == record.bytes.size()) return;
            const auto separators = std::ranges::count(rest.substr(0, line.size), head_.separator);
            if (line.size > 0 && std::cmp_less(separators + 1, headers_.size())) return;
            rest.remove_prefix(line.next);
        }
        constexpr const char* cause =
            "quotes join lines that each look like a row: set .quoting to "
            "false if quotes are plain text, or else to true";
        if (head_.separator == '\t' && headers_.size() > 1 && rules_ != stream::job_rules::v0_3)
            record.problem = cause;
        else if (!std::exchange(has_warned_of_quotes_, true))
            warn(cause);
    }

    [[gnu::noinline]] std::span<const block_row> read_other(std::string_view text,
                                                            stream::message& record) {
        return block_of(framing::read_record(text, record), record);
    }

    /// An empty row, or the header again. The first characters rule out nearly every other row.
    bool is_no_record(std::string_view text) {
        const char separator = head_.separator;
        const auto is_filler = [&](char c) {
            return c == separator || (c == '"' && options_.quoting != false) || c == ' ' ||
                   c == '\t';
        };
        const auto first = std::ranges::find_if_not(text, is_filler);
        if (first == text.end())
            return other_.split(text, separator) == nullptr && other_.used() == 0;
        const auto named = std::ranges::find_if_not(head_.names, &std::string::empty);
        if (named == head_.names.end()) return false;
        const std::string_view name = without_blanks(*named);
        if (!name.empty() && (name[0] & 0x80) == 0 && folded(name[0]) != folded(*first))
            return false;

        const std::string converted = is_utf8(text) ? "" : text_under(rules_, text);
        if (other_.split(converted.empty() ? text : converted, separator) != nullptr) return false;
        if (other_.used() != headers_.size()) return false;
        for (std::size_t i = 0; i < headers_.size(); ++i)
            if (!same_name(other_.fields()[i], head_.names[i])) return false;
        return true;
    }

    std::string wrong_width(std::size_t fields) const {
        std::string names;
        for (const stream::header& each : headers_) {
            if (names.size() > 200) break;
            names.append(names.empty() ? "" : ", ").append(each.name.substr(0, 60));
        }
        std::string what = "the row has " + std::to_string(fields);
        what += fields == 1 ? " field, but " : " fields, but ";
        what += head_.line == 0 ? ".columns" : "the header in line " + std::to_string(head_.line);
        what += " has " + std::to_string(headers_.size()) + " (" + printable(names) + ")";
        if (fields == 1) what += "; is .separator right?";
        if (fields > headers_.size()) what += "; a field with a separator in it needs quotes";
        if (fields > headers_.size() && head_.line != 0) what += ", a title may need .header_line";
        return what;
    }

    csv_options options_;
    stream::job_rules rules_;
    csv_lookahead lookahead_ = csv_lookahead::first_record;
    csv_head head_;
    stream::decimal_mark decimal_ = stream::decimal_mark::usual;
    bool has_mark_per_row_ = false;
    bool has_undecoded_names_ = false;
    bool watches_commas_ = false;   ///< both marks are read, and there was no warning yet
    bool has_joined_lines_ = false; ///< until then, parse need not look for line breaks
    bool has_warned_of_quotes_ = false;
    bool has_single_lines_ = false; ///< a quote that a client sent must not join lines of a log
    bool splits_loosely_ = false;
    std::vector<std::string> unique_names_;
    std::vector<stream::header> headers_;
    csv_splitter splitter_;
    csv_row row_{options_.quoting != false, options_.escape};
    csv_row other_ = row_; ///< find_record must leave the views into row_ valid
    csv_row loose_ = row_;
    std::string problem_;
};

} // namespace joinery::extras::detail
