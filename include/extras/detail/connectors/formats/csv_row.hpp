// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "framing.hpp"
#include "line_framing.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The syntax of RFC 4180 with any separator and line end. Spaces around a field do not count, and
// a quote has a meaning only where a field begins.
namespace joinery::extras::detail {

constexpr bool is_padding(char c, char separator) {
    return (c == ' ' || c == '\t') && c != separator;
}

constexpr std::size_t behind_padding(std::string_view text, std::size_t at, char separator) {
    while (at < text.size() && is_padding(text[at], separator)) ++at;
    return at;
}

/// Precondition: there is a character at `end`.
[[gnu::always_inline]] constexpr std::string_view without_padding(const char* first,
                                                                  const char* end, char separator) {
    if (*first <= ' ' || first == end || end[-1] <= ' ') [[unlikely]] {
        while (first != end && is_padding(*first, separator)) ++first;
        while (first != end && is_padding(end[-1], separator)) --end;
    }
    return {first, static_cast<std::size_t>(end - first)};
}

/// Where the quote at `open` is closed, or npos.
constexpr std::size_t closing_quote(std::string_view text, std::size_t open, char escape) {
    if (escape != 0) {
        for (std::size_t at = open + 1; at < text.size(); ++at) {
            if (text[at] == escape || text.substr(at).starts_with("\"\""))
                ++at;
            else if (text[at] == '"')
                return at;
        }
        return text.npos;
    }
    std::size_t at = text.find('"', open + 1);
    while (at != text.npos && at + 1 < text.size() && text[at + 1] == '"')
        at = text.find('"', at + 2);
    return at;
}

/// Where a field without quotes ends.
constexpr std::size_t field_end(std::string_view text, std::size_t at, char separator) {
    while (at < text.size() && text[at] != separator && text[at] != '\n' && text[at] != '\r') ++at;
    return at;
}

/// The first row. If its quotes are wrong or give it more than `most` fields, that is the first
/// `line` alone, so that one stray quote does not take good rows with it.
inline std::optional<frame> first_row(std::string_view text, bool last, char separator, char escape,
                                      std::size_t most, const std::optional<frame>& line) {
    if (!line || text.substr(0, line->size).find('"') == text.npos) return line;
    std::size_t at = text.size() - without_mark(text).size();
    for (std::size_t fields = 0; fields < most; ++fields, ++at) {
        at = behind_padding(text, at, separator);
        if (at < text.size() && text[at] == '"') {
            at = closing_quote(text, at, escape);
            if (at == text.npos) return last ? line : std::nullopt;
            at = behind_padding(text, at + 1, separator);
        } else {
            at = field_end(text, at, separator);
        }
        if (at == text.size()) return last ? frame{at, at} : std::optional<frame>();
        if (text[at] == separator) continue;
        if (text[at] != '\n' && text[at] != '\r') break;
        const std::optional<frame> end = first_line(text.substr(at), last);
        return end ? frame{at, at + end->next} : end;
    }
    return line;
}

constexpr bool is_comment(std::string_view line, char comment) {
    return comment != 0 && without_mark(line).starts_with(comment);
}

/// The fields of one row. They are views into its text and into this object.
class csv_row {
public:
    /// `joins_spaces`: if spaces are the separator, a run of them is one.
    explicit csv_row(bool has_quoting, char escape = 0, bool joins_spaces = false)
        : has_quoting_(has_quoting), escape_(escape), joins_spaces_(joins_spaces) {}

    /// Returns what is wrong with the field behind those that were read, or null.
    const char* split(std::string_view text, char separator) {
        text = without_mark(text);
        while (text.ends_with('\n') || text.ends_with('\r')) text.remove_suffix(1);
        fields_.clear();
        has_quoted_field_ = false;
        unquoted_.clear();
        unquoted_.reserve(text.size()); // it must not move
        for (std::size_t at = 0;; ++at) {
            while (joins_spaces_ && at < text.size() && text[at] == ' ') ++at;
            const std::size_t first = behind_padding(text, at, separator);
            if (first < text.size() && text[first] == '"' && has_quoting_) {
                const std::size_t close = closing_quote(text, first, escape_);
                if (close == text.npos) return "has a quote that is not closed";
                at = behind_padding(text, close + 1, separator);
                if (at != field_end(text, at, separator))
                    return "continues behind its closing quote; a quote within quotes is doubled";
                has_quoted_field_ = true;
                fields_.push_back(unquote(text.substr(first + 1, close - first - 1)));
            } else {
                std::size_t end = at = field_end(text, first, separator);
                while (end > first && is_padding(text[end - 1], separator)) --end;
                fields_.emplace_back(text.data() + first, end - first);
            }
            if (at == text.size()) return nullptr;
            if (text[at] != separator) return "is on another line; a message holds one row";
        }
    }

    const std::vector<std::string_view>& fields() const { return fields_; }
    bool has_quoted_field() const { return has_quoted_field_; }

    /// The number of fields without the empty ones at the end.
    std::size_t used() const {
        std::size_t count = fields_.size();
        while (count > 0 && fields_[count - 1].empty()) --count;
        return count;
    }

private:
    std::string_view unquote(std::string_view inner) {
        const bool has_escape = escape_ != 0 && inner.find(escape_) != inner.npos;
        if (!has_escape && inner.find('"') == inner.npos) return inner;
        const std::size_t first = unquoted_.size();
        for (std::size_t at = 0; at < inner.size(); ++at) {
            if (inner[at] == '"' ||
                (has_escape && inner[at] == escape_ && can_escape(inner[at + 1])))
                ++at;
            unquoted_ += inner[at];
        }
        return std::string_view(unquoted_).substr(first);
    }

    bool can_escape(char c) const { return c == '"' || c == escape_ || c == '\n' || c == '\r'; }

    bool has_quoting_;
    char escape_;
    bool joins_spaces_;
    bool has_quoted_field_ = false;
    std::vector<std::string_view> fields_;
    std::string unquoted_;
};

} // namespace joinery::extras::detail
