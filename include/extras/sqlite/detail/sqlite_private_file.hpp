// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <charconv>
#include <cstddef>
#include <fcntl.h>
#include <string>
#include <string_view>
#include <unistd.h>

namespace joinery::extras::detail {

inline std::string percent_decoded(std::string_view text) {
    std::string made;
    for (std::size_t at = 0; at < text.size(); ++at) {
        auto byte = static_cast<unsigned char>(text[at]);
        if (byte == '%' && at + 2 < text.size()) {
            const char* const digits = text.data() + at + 1;
            unsigned char escaped = 0;
            if (std::from_chars(digits, digits + 2, escaped, 16).ptr == digits + 2) {
                byte = escaped;
                at += 2;
            }
        }
        made += static_cast<char>(byte);
    }
    return made;
}

/// The path of the file that SQLite may create for a name, which is a path or a URI. Empty: none.
inline std::string path_to_create(std::string_view name) {
    if (!name.starts_with("file:")) return std::string(name == ":memory:" ? "" : name);
    name = name.substr(0, name.find('#')).substr(5);
    std::string_view path = name.substr(0, name.find('?'));
    std::string query = std::string(name.substr(path.size())) + '&';
    query.front() = '&'; // in place of the question mark
    if (path == ":memory:" || (query.contains("&mode=") && !query.contains("&mode=rwc&")))
        return {};
    if (path.starts_with("//localhost/")) path.remove_prefix(11);
    if (path.starts_with("//") && !path.starts_with("///")) return {}; // SQLite refuses other hosts
    return percent_decoded(path);
}

/// Creates a missing database as an empty file of mode 600. SQLite has no option for that, and a
/// later chmod would not affect a process that has already opened the file. Errors are ignored,
/// since SQLite reports them when it opens the file.
inline void create_private_database(std::string_view name) {
    const std::string path = path_to_create(name);
    if (path.empty() || ::access(path.c_str(), F_OK) == 0) return;
    const int handle = ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (handle >= 0) ::close(handle);
}

} // namespace joinery::extras::detail
