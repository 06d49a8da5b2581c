// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "posix.hpp"
#include "transient_error.hpp"

#include <netinet/tcp.h>
#include <sys/socket.h>

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace processor {

inline descriptor tcp_socket() {
    descriptor made(checked(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), "socket"));
    const int on = 1;
    ::setsockopt(made.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    ::setsockopt(made.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    return made;
}

/// Lines of text over TCP. No call blocks. Throws transient_error when the connection breaks or
/// TCP times out.
class connection {
public:
    explicit connection(descriptor accepted) : socket_(std::move(accepted)) {}
    explicit connection(const std::string& address) : socket_(tcp_socket()) {
        const sockaddr_in peer = parse_address(address);
        if (::connect(socket_.get(), reinterpret_cast<const sockaddr*>(&peer), sizeof peer) < 0)
            throw_unless_pending();
    }

    const descriptor& socket() const { return socket_; }
    std::size_t unsent() const { return output_.size(); }

    void write_line(std::string_view line) { output_.append(line).push_back('\n'); }

    /// Sends as much as the socket takes.
    void flush() {
        if (output_.empty()) return;
        const ssize_t sent = ::send(socket_.get(), output_.data(), output_.size(), MSG_NOSIGNAL);
        if (sent < 0) return throw_unless_pending();
        output_.erase(0, static_cast<std::size_t>(sent));
    }

    /// Buffers what has arrived.
    void receive() {
        char block[64 * 1024];
        const ssize_t size = ::recv(socket_.get(), block, sizeof block, 0);
        if (size < 0) return throw_unless_pending();
        if (size == 0) throw transient_error("shuffle: a peer has closed its connection");
        input_.erase(0, std::exchange(consumed_, 0));
        input_.append(block, static_cast<std::size_t>(size));
    }

    /// The next buffered line, valid until the next receive().
    std::optional<std::string_view> read_line() {
        const std::size_t end = input_.find('\n', consumed_);
        if (end == input_.npos) return std::nullopt;
        const std::size_t start = std::exchange(consumed_, end + 1);
        return std::string_view(input_).substr(start, end - start);
    }

private:
    static void throw_unless_pending() {
        if (errno != EAGAIN && errno != EINPROGRESS && errno != EINTR)
            throw transient_error("shuffle: " + std::generic_category().message(errno));
    }

    descriptor socket_;
    std::string input_, output_;
    std::size_t consumed_ = 0;
};

} // namespace processor
