// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../system/byte_scan.hpp"
#include "csv_row.hpp"
#include "framing.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras::detail {

/// Splits a block of regular CSV rows in one pass. Such a row has a field for each column, is one
/// line that ends with LF or CRLF, and has quotes only around whole fields. csv_row reads the rest.
class csv_splitter {
public:
    /// Takes no row.
    csv_splitter() = default;
    csv_splitter(std::span<const stream::header> columns, char separator, bool takes_quotes,
                 char comment, char escape)
        : rows_(std::clamp<std::size_t>(most_fields / columns.size(), 1, most_rows)),
          width_(columns.size()),
          first_name_(without_blanks(columns[0].name)),
          separator_(separator),
          takes_quotes_(takes_quotes),
          comment_(comment),
          escape_(escape) {
        for (std::size_t i = 0; i < rows_.size(); ++i)
            fields_.insert(fields_.end(), columns.begin(), columns.end());
        for (std::size_t i = 0; i < rows_.size(); ++i)
            rows_[i].headers = std::span(fields_).subspan(i * width_, width_);
    }
    csv_splitter(csv_splitter&&) = default;
    csv_splitter& operator=(csv_splitter&&) = default;
    ~csv_splitter() = default;

    /// Up to `most` regular rows from the start of the text, but none near its end.
    [[gnu::always_inline]] std::span<const block_row> split(std::string_view text,
                                                            std::size_t most) {
        if (text.size() <= scan::width) return {};
        const std::span<const block_row> bare = split_rows<true>(text, most);
        return bare.empty() ? split_rows<false>(text, most) : bare;
    }

private:
    using scan = basic_byte_scan<32>;
    // A block stays in the first-level cache.
    static constexpr std::size_t most_rows = 64;
    static constexpr std::size_t most_fields = 256;

    /// Visits separators, quotes and line ends, and if `Bare` also blanks. A byte follows each.
    template <bool Bare>
    struct marks {
        const char* last_scan;
        char separator;
        const char* scanned = nullptr;
        std::uint64_t left = 0;
        const char* at = nullptr;

        [[gnu::always_inline]] bool scan_from(const char* from) {
            if (from > last_scan) return false;
            scanned = from;
            left = Bare ? scan(from).control_or<' '>(separator, '"')
                        : scan(from).equal(separator, '"', '\r', '\n');
            return true;
        }
        [[gnu::always_inline]] bool next() {
            while (left == 0)
                if (!scan_from(scanned + scan::width)) return false;
            at = scanned + std::countr_zero(left);
            left &= left - 1;
            return true;
        }
    };

    // Bare rows have neither blanks nor quotes, so their fields need no further look.
    template <bool Bare>
    [[gnu::noinline]] std::span<const block_row> split_rows(std::string_view text,
                                                            std::size_t most) {
        marks<Bare> found{&text.back() - scan::width, separator_};
        const char* line = text.data();
        block_row* row = rows_.data();
        stream::header* fields = fields_.data();
        for (const block_row* end = row + (std::min)(most, rows_.size()); row != end; ++row) {
            stream::header* const first = std::exchange(fields, fields + width_);
            if (!found.scan_from(line) || !split_row(found, first, fields - 1)) break;
            const char* line_feed = found.at;
            if (*line_feed != '\n' && (*line_feed != '\r' || *++line_feed != '\n')) break;
            if (may_be_no_record<Bare>(first->value) || *line == comment_) break;
            row->bytes = {line, found.at};
            row->length = static_cast<std::size_t>(line_feed + 1 - line);
            line = line_feed + 1;
        }
        return {rows_.data(), row};
    }

    // Stops at the mark behind the last field.
    template <bool Bare>
    [[gnu::always_inline]] bool split_row(marks<Bare>& found, stream::header* column,
                                          const stream::header* last) const {
        for (const char* field = found.scanned; found.next(); field = found.at + 1, ++column) {
            if constexpr (Bare) {
                column->value = {field, found.at};
            } else if (*field != '"') {
                column->value = without_padding(field, found.at, found.separator);
            } else {
                while (found.next() && *found.at == found.separator) {}
                const char* const close = found.at;
                if (!takes_quotes_ || *close != '"' || !found.next() || found.at != close + 1)
                    return false;
                column->value = {field + 1, close};
                if (escape_ != 0 && column->value.find(escape_) != std::string_view::npos)
                    return false;
            }
            if (column == last) return true;
            if (*found.at != found.separator) break;
        }
        return false;
    }

    // An empty row, the header again, or a row behind a byte-order mark.
    template <bool Bare>
    [[gnu::always_inline]] bool may_be_no_record(std::string_view first) const {
        if (first.empty() || may_have_mark(first.data())) return true;
        if (!Bare && (is_padding(first.front(), 0) || is_padding(first.back(), 0))) return true;
        if (first.size() != first_name_.size()) [[likely]]
            return false;
        return std::ranges::equal(first, first_name_, {}, folded, folded);
    }

    std::vector<block_row> rows_;
    std::vector<stream::header> fields_; ///< of all rows; only their values change
    std::size_t width_ = 0;
    std::string_view first_name_;
    char separator_ = ',';
    bool takes_quotes_ = false;
    char comment_ = 0;
    char escape_ = 0;
};

} // namespace joinery::extras::detail
