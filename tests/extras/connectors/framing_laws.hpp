// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <extras/detail/connectors/files/utf8.hpp>
#include <extras/detail/connectors/formats/framing.hpp>

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace extras_test {

/// A record as one line: `name=value|...`, or `!` and its problem.
inline std::string shown(const joinery::stream::message& record) {
    if (!record.problem.empty()) return std::string("!").append(record.problem);
    std::string all;
    for (const auto& [name, value] : record.headers)
        all.append(all.empty() ? "" : "|").append(name).append("=").append(value);
    return all;
}

/// Whether read_record does what find_record and parse do, as far as `logs` would call it.
inline bool reads_alike(joinery::extras::detail::framing& format, std::string_view text) {
    text = text.substr(0, joinery::extras::detail::utf8_prefix(text));
    if (text.empty() || text.starts_with("\xEF\xBB\xBF")) return true;
    const auto read = [&](auto how) {
        joinery::stream::message record;
        const std::size_t next = how(record);
        return std::tuple(next, record.bytes, record.notation.decimal, record.notation.time,
                          record.timestamp, shown(record));
    };
    return read([&](auto& to) { return format.read_record(text, to); }) ==
           read([&](auto& to) { return format.framing::read_record(text, to); });
}

/// Each record of a file that grows by `step` bytes at a time, with its end. A replay cuts the file
/// at such an end; if that gives another record, its text says so.
inline std::vector<std::pair<std::size_t, std::string>>
read_growing(joinery::extras::detail::framing& format, std::string_view file, std::size_t step) {
    std::vector<std::pair<std::size_t, std::string>> found;
    std::optional<std::size_t> at;
    for (std::size_t size = step;; size += step) {
        const bool last = size >= file.size();
        const std::string_view text = file.substr(0, size);
        if (!at) at = format.read_head(text, last);
        while (at && *at < text.size()) {
            if (!reads_alike(format, text.substr(*at))) return {{0, "read_record differs"}};
            const auto next = format.find_record(text.substr(*at), last);
            if (!next) break;
            const auto again = format.find_record(text.substr(*at, next->next), true);
            if (!again || again->size != next->size || again->next != next->next ||
                again->skip != next->skip || next->next == 0)
                return {{*at, "replay differs"}};
            joinery::stream::message record{.bytes = text.substr(*at, next->size)};
            *at += next->next;
            if (next->skip) continue;
            format.parse(record);
            found.emplace_back(*at, shown(record) + char('0' + int(record.notation.decimal)));
        }
        if (last && at != file.size()) return {{0, "bytes are left"}};
        if (last) return found;
    }
}

} // namespace extras_test
