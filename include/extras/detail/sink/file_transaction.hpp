// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../stream/dead_letter.hpp"
#include "../../sink_error.hpp"
#include "../text.hpp"
#include "value.hpp"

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

/// RFC 4180, with null, empty text and bytes as PostgreSQL's COPY writes them.
inline void append_csv(std::string& line, const sink_value& value) {
    if (value.is_null) return;
    if (value.type == sink_value::kind::bytes) {
        line += "\\x";
        for (const char each : value.text) append_hex(line, each);
        return;
    }
    const std::string text = value.spelled();
    const bool is_quoted =
        text.empty() || text == "\\." || text.find_first_of(",\"\r\n") != std::string::npos;
    if (is_quoted) line += '"';
    for (const char each : text) line.append(each == '"' ? 2 : 1, each);
    if (is_quoted) line += '"';
}

/// What a step appends to the files of its slot.
class file_transaction {
public:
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
        for (const stream::dead_letter& each : letters)
            insert("joinery_dead_letters", name_of(each.reason), each.partition, each.offset,
                   each.place, each.detail, each.bytes);
        return added_;
    }

private:
    void insert_row(std::string_view table, std::span<const sink_value> values) {
        const auto file = std::string(table) + ".csv";
        if (!added_.contains(file) && !is_table_name(table))
            throw sink_error("the table " + printable(table) + " cannot be the name of a file");
        std::string& text = added_[file];
        for (const sink_value& each : values) {
            append_csv(text, each);
            text += ',';
        }
        text.back() = '\n';
    }

    std::map<std::string, std::string> added_;
};

} // namespace joinery::extras::detail
