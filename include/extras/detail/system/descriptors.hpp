// SPDX-License-Identifier: Apache-2.0
// Opens sockets and files with close-on-exec, which Asio and std::ifstream do not set.
#pragma once

#include <cstddef>
#include <cstdio>
#include <fcntl.h>
#include <memory>
#include <optional>
#include <string>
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

/// A whole file, such as one with a password. Nothing if it is unreadable or longer than `most`.
inline std::optional<std::string> small_file(const std::string& path, std::size_t most = 65'536) {
    const auto close = [](std::FILE* opened) { std::fclose(opened); };
    const std::unique_ptr<std::FILE, decltype(close)> file(std::fopen(path.c_str(), "re"));
    if (!file) return std::nullopt;
    std::string text;
    for (char part[4096]; std::feof(file.get()) == 0;) {
        text.append(part, std::fread(part, 1, sizeof part, file.get()));
        if (std::ferror(file.get()) != 0 || text.size() > most) return std::nullopt;
    }
    return text;
}
/// Without its line break. Nothing if the file is empty.
inline std::optional<std::string> first_line_of(const std::string& path) {
    const std::string text = small_file(path).value_or(""), line = text.substr(0, text.find('\n'));
    if (text.empty()) return std::nullopt;
    return line.ends_with('\r') ? line.substr(0, line.size() - 1) : line;
}

} // namespace joinery::extras::detail
