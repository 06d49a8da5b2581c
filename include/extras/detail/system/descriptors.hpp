// SPDX-License-Identifier: Apache-2.0
// Opens sockets and files with close-on-exec, which Asio and std::ifstream do not set.
#pragma once

#include "text.hpp"

#include <cstddef>
#include <cstdio>
#include <expected>
#include <fcntl.h>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <sys/socket.h>

namespace joinery::extras::detail {

#ifdef SOCK_CLOEXEC

/// Both return a non-blocking socket, or -1 with errno set.
inline int open_socket(int family, int type) {
    return ::socket(family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
}
inline int accept_socket(int listener) {
    return ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
}

#else // macOS cannot set the flags in the same call

inline int with_socket_flags(int handle) {
    if (handle < 0) return handle;
    const int yes = 1;
    ::fcntl(handle, F_SETFD, FD_CLOEXEC);
    ::fcntl(handle, F_SETFL, O_NONBLOCK);
    ::setsockopt(handle, SOL_SOCKET, SO_NOSIGPIPE, &yes, sizeof yes);
    return handle;
}
inline int open_socket(int family, int type) {
    return with_socket_flags(::socket(family, type, 0));
}
inline int accept_socket(int listener) {
    return with_socket_flags(::accept(listener, nullptr, nullptr));
}

#endif

/// Nothing if it is unreadable or longer than `most`.
inline std::optional<std::string> whole_file(const std::string& path, std::size_t most) {
    const auto close = [](std::FILE* opened) { std::fclose(opened); };
    const std::unique_ptr<std::FILE, decltype(close)> file(std::fopen(path.c_str(), "re"));
    if (!file) return std::nullopt;
    std::string bytes;
    for (char part[4096]; std::feof(file.get()) == 0;) {
        bytes.append(part, std::fread(part, 1, sizeof part, file.get()));
        if (std::ferror(file.get()) != 0 || bytes.size() > most) return std::nullopt;
    }
    return bytes;
}

inline constexpr std::string_view no_small_file = "it is not a readable file of up to 64 KiB";

/// The text of a file such as one with a password, without a byte-order mark; or why it has none.
inline std::expected<std::string, std::string_view> small_file(const std::string& path) {
    const std::optional<std::string> bytes = whole_file(path, 65'536);
    if (!bytes) return std::unexpected(no_small_file);
    if (bytes->starts_with("\xff\xfe") || bytes->starts_with("\xfe\xff"))
        return std::unexpected("it is UTF-16, but must be saved as UTF-8");
    return std::string(without_mark(*bytes));
}
/// Without its line break. An empty file has none.
inline std::expected<std::string, std::string_view> first_line_of(const std::string& path) {
    const auto text = small_file(path);
    if (!text) return text;
    if (text->empty()) return std::unexpected("it is empty");
    const std::string line = text->substr(0, text->find('\n'));
    return line.ends_with('\r') ? line.substr(0, line.size() - 1) : line;
}

} // namespace joinery::extras::detail
