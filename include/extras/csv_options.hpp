// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../stream/notation.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace joinery::extras {

/// What a file does not show, or shows wrongly. All workers of a job need the same options.
struct csv_options {
    /// The names of the columns of messages, or of files without a header row.
    std::vector<std::string> columns = {};
    /// 0: a comma in messages; in a file what its `sep=` line or its first rows show.
    char separator = 0;
    /// The line of the header row in each file, from 1 on. 0: it is found below any title.
    std::size_t header_line = 0;
    /// Without it, as the value, its row or the first row of its file shows it.
    std::optional<stream::decimal_mark> decimal = {};
    stream::time_format time = stream::time_format::usual;
    /// False: a quote is a character like any other. True: quotes are those of RFC 4180. Without
    /// it they are too, but a quote that joins whole rows is reported.
    std::optional<bool> quoting = {};
    /// A line that begins with it is no record. 0: none, but `#` in a file with a line `#Fields:`.
    char comment = 0;
    /// Within quotes, it makes text of a quote, a line break or itself: '\\' for Spark and MySQL.
    char escape = 0;
    /// False: a line `#Fields:` is a header or a row like any other, and makes no comments.
    bool directives = true;
};

} // namespace joinery::extras
