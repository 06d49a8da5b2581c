// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "descriptors.hpp"
#include "transfer_deadline.hpp"
#include "wait_ready.hpp"

#include <cerrno>
#include <chrono>
#include <cstddef>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <span>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace joinery::extras::detail {

/// The two parts of "host:port" or "[host]:port".
inline std::pair<std::string, std::string> split_host_port(const std::string& address) {
    const std::size_t colon = address.rfind(':');
    std::string host = address.substr(0, colon);
    if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
    return {host, address.substr(colon + 1)};
}

/// A TCP client whose calls have a deadline. An error is an errno or deadline_passed; 0 is success.
/// Signals do not interrupt a call, and no call raises SIGPIPE.
class tcp_socket {
public:
    using time_point = std::chrono::steady_clock::time_point;
    struct received {
        std::string_view bytes; ///< empty without an error: the peer has closed
        int error = 0;
    };

    tcp_socket() = default;
    tcp_socket(const tcp_socket&) = delete;
    tcp_socket& operator=(const tcp_socket&) = delete;
    ~tcp_socket() { close(); }

    bool is_open() const { return descriptor_ >= 0; }
    bool has_input() const { return is_readable(descriptor_); }
    void close() {
        if (is_open()) ::close(std::exchange(descriptor_, -1));
    }

    /// The socket is closed after an error.
    int connect(const addrinfo& to, time_point end) {
        close();
        descriptor_ = open_socket(to.ai_family, SOCK_STREAM);
        if (!is_open()) return errno;
        const int on = 1;
        ::setsockopt(descriptor_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        if (::connect(descriptor_, to.ai_addr, to.ai_addrlen) == 0) return 0;
        int error = errno;
        if (error == EINPROGRESS || error == EINTR) error = wait_ready(descriptor_, POLLOUT, end);
        socklen_t size = sizeof error;
        if (error == 0 && ::getsockopt(descriptor_, SOL_SOCKET, SO_ERROR, &error, &size) != 0)
            error = errno;
        if (error != 0) close();
        return error;
    }
    int send(std::string_view bytes, const transfer_deadline& end) const {
        while (!bytes.empty()) {
            const auto size = ::send(descriptor_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
            if (size < 0 && !is_transient_errno(errno)) return errno;
            if (size > 0) bytes.remove_prefix(static_cast<std::size_t>(size));
            if (bytes.empty()) break;
            if (const int error = end.wait(descriptor_, POLLOUT)) return error;
        }
        return 0;
    }
    received receive(std::span<char> buffer, const transfer_deadline& end) const {
        for (;;) {
            if (const int error = end.wait(descriptor_, POLLIN)) return {{}, error};
            const auto size = ::recv(descriptor_, buffer.data(), buffer.size(), 0);
            if (size > 0) end.count(static_cast<std::size_t>(size));
            if (size >= 0) return {{buffer.data(), static_cast<std::size_t>(size)}};
            if (!is_transient_errno(errno)) return {{}, errno};
        }
    }

private:
    int descriptor_ = -1;
};

} // namespace joinery::extras::detail
