// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../../containers/hex.hpp"
#include "../../../../stream/dead_letter.hpp"
#include "../../../sink_error.hpp"
#include "../../system/text.hpp"
#include "letter_details.hpp"
#include "value.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <map>
#include <span>
#include <string>
#include <string_view>

namespace joinery::extras::detail {

/// Whether `table`.csv is a visible file in the folder itself, on any file system.
inline bool is_table_name(std::string_view table) {
    return !table.empty() && table.size() <= 200 && table[0] != '.' &&
           table.find_first_of("/\\") == std::string_view::npos && printable(table) == table;
}

inline void append_csv_text(std::string& line, std::string_view text) {
    const auto is_mark = [](char c) { return c == ',' || c == '"' || c == '\r' || c == '\n'; };
    if (!text.empty() && text != "\\." && std::none_of(text.begin(), text.end(), is_mark)) {
        line += text;
        return;
    }
    line += '"';
    for (const char each : text) line.append(each == '"' ? 2 : 1, each);
    line += '"';
}

/// RFC 4180, with null, empty text and bytes as PostgreSQL's COPY writes them.
inline void append_csv(std::string& line, const sink_value& value) {
    if (value.is_null) return;
    if (value.type == sink_value::kind::bytes) {
        line += "\\x";
        line += containers::to_hex(value.text, containers::upper_hex_digits);
        return;
    }
    if (value.type == sink_value::kind::integer) {
        std::array<char, 20> room{};
        const char* end = std::to_chars(room.data(), room.data() + room.size(), value.integer).ptr;
        line.append(room.data(), static_cast<std::size_t>(end - room.data()));
    } else if (value.type == sink_value::kind::text) {
        append_csv_text(line, value.text);
    } else {
        append_csv_text(line, value.spelled());
    }
}

/// What a step appends to the files of its slot.
class file_transaction {
public:
    file_transaction() = default;
    /// The rows that a function wrote to a copy would be lost.
    file_transaction(const file_transaction&) = delete;
    file_transaction& operator=(const file_transaction&) = delete;

    /// Appends to the file `lines`, as it is.
    void write(std::string_view text) { added_["lines"] += text; }
    /// Appends a line of CSV to the file TABLE.csv. Throws sink_error if that is no file name.
    template <class... Values>
        requires(sizeof...(Values) > 0)
    void insert(std::string_view table, const Values&... values) {
        insert_row(table, values_of(values...));
    }

    /// Calls rows(*this) and adds the dead letters. Returns the text for each file.
    template <class Rows>
    const std::map<std::string, std::string>& fill(Rows& rows,
                                                   std::span<const stream::dead_letter> letters) {
        rows(*this);
        for (const stream::dead_letter& each : letters) {
            insert("joinery_dead_letters", name_of(each.reason), each.partition, each.offset,
                   each.place, each.detail, each.bytes);
            // Not as further columns: the file may have older lines, which lack them.
            if (stream::detail::has_details(each))
                insert("joinery_dead_letter_details", each.partition, each.offset, each.place,
                       key_as_bytes(each), each.timestamp, headers_as_json(each));
        }
        return added_;
    }

private:
    void insert_row(std::string_view table, std::span<const sink_value> values) {
        std::string& text = text_of(table);
        for (const sink_value& each : values) {
            append_csv(text, each);
            text += ',';
        }
        text.back() = '\n';
    }

    std::string& text_of(std::string_view table) {
        // Most steps have one table, which is then found without making its file's name.
        if (added_.size() == 1) {
            auto& [name, text] = *added_.begin();
            if (name.size() == table.size() + 4 && name.starts_with(table) &&
                name.ends_with(".csv"))
                return text;
        }
        const auto file = std::string(table) + ".csv";
        if (!added_.contains(file) && !is_table_name(table))
            throw sink_error("the table " + printable(table) + " cannot be the name of a file");
        return added_[file];
    }

    std::map<std::string, std::string> added_;
};

} // namespace joinery::extras::detail
