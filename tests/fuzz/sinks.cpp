// SPDX-License-Identifier: Apache-2.0
// What sinks read and rewrite: the keys of a live job's files, the text of records, statements.
#include <extras/detail/connectors/sink/live_end.hpp>
#include <extras/detail/connectors/sink/sql_transaction.hpp>

#include "target.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace sinks_target {

namespace {

namespace detail = joinery::extras::detail;
namespace wire = joinery::wire;

void read_end(fuzz::view in) {
    std::optional<detail::live_end> end;
    fuzz::bounded(in.size(), 32, "memory of an end", [&] { end = detail::live_end::decode(in); });
    if (!end) return;
    fuzz::require(detail::live_end::decode(end->encode()) == end, "an end is read as written");
    for (const auto& each : end->sizes)
        fuzz::require(each.first.find('/') == std::string::npos, "a file is in the folder");
}

// That the text can be restored shows that no two become one.
void store_text(std::string_view text) {
    const std::string stored = detail::storable_text(text);
    std::string restored;
    for (std::string_view rest = stored; !rest.empty();) {
        const std::size_t length = wire::character_length(rest);
        fuzz::require(length != 0 && rest[0] != 0, "UTF-8 without NUL");
        const bool is_escape =
            rest.starts_with("\xef\xbf\xbd") && rest.size() >= 5 &&
            rest.substr(3, 2).find_first_not_of("0123456789ABCDEF") == std::string_view::npos;
        if (is_escape)
            restored += static_cast<char>(std::stoi(std::string(rest.substr(3, 2)), nullptr, 16));
        else
            restored += rest.substr(0, length);
        rest.remove_prefix(is_escape ? 5 : length);
    }
    fuzz::require(restored == text, "text can be restored");
}

} // namespace

void run(const std::uint8_t* data, std::size_t size) {
    const fuzz::view in = std::as_bytes(std::span(data, size));
    read_end(in);
    wire::writer w;
    wire::content_digest(in).write(w);
    w.raw(in);
    read_end(w.bytes());
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    store_text(text);
    fuzz::require(detail::first_keyword(text).size() <= size, "a keyword is a part");
}

const fuzz::target target("sinks", run);

} // namespace sinks_target
