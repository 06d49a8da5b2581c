// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "csv_options.hpp"
#include "detail/connectors/formats/csv_format.hpp"
#include "detail/connectors/formats/formatted.hpp"

#include <concepts>
#include <stdexcept>
#include <string>
#include <utility>

namespace joinery::extras {

/// A live source of CSV rows, with each column as a field of the message. It wraps `logs`, where
/// each file has its own header row, or a source with one row in each message. Empty rows and
/// repeated headers are no records; a row that cannot be read has a `problem`. See
/// docs/extras/formats.md.
template <class Source>
class csv : public detail::formatted<Source> {
public:
    /// Throws std::invalid_argument for options that cannot work.
    explicit csv(Source&& source, const csv_options& options = {})
        : detail::formatted<Source>(std::forward<Source>(source), framing_for(options)) {}

private:
    static detail::make_framing framing_for(const csv_options& options) {
        const auto check = [](char c, const std::string& name) {
            if (c == '"' || c == '\n' || c == '\r' || (c & 0x80) != 0)
                throw std::invalid_argument("csv: " + name +
                                            " must be ASCII, and no quote or line end");
        };
        check(options.separator, ".separator");
        check(options.comment, ".comment");
        check(options.escape, ".escape");
        if (options.separator != 0 &&
            (options.separator == options.comment || options.separator == options.escape))
            throw std::invalid_argument("csv: .comment and .escape must differ from .separator");
        if (options.escape != 0 && options.quoting == false)
            throw std::invalid_argument(
                "csv: .escape applies within quotes, but .quoting is false");
        if (!std::same_as<Source, logs> && options.columns.empty())
            throw std::invalid_argument("csv: only logs has header rows; set .columns");
        return detail::csv_format(options);
    }
};

template <class Source>
csv(Source&&, const csv_options& = {}) -> csv<Source>;

} // namespace joinery::extras
