// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../system/text.hpp"
#include "framing.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <span>
#include <string_view>

namespace joinery::extras::detail {

constexpr std::string_view without_blanks(std::string_view text) {
    const auto is_blank = [](char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; };
    while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
    while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
    return text;
}

constexpr bool same_name(std::string_view a, std::string_view b) {
    return std::ranges::equal(without_blanks(a), without_blanks(b), {}, folded, folded);
}

/// Each line that is not blank is a record.
class line_framing : public framing {
public:
    std::optional<frame> find_record(std::string_view text, bool last) final {
        std::optional<frame> line = first_line(text, last);
        if (line) line->skip = without_blanks(without_mark(text.substr(0, line->size))).empty();
        return line;
    }
    [[gnu::flatten]] std::span<const block_row> read_block(std::string_view text, std::size_t,
                                                           stream::message& record) override {
        const std::optional<frame> line = find_record(text, false);
        if (!line || line->skip) return {};
        record.bytes = text.substr(0, line->size);
        parse(record);
        return block_of(line->next, record);
    }
};

} // namespace joinery::extras::detail
