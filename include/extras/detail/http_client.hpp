// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

namespace joinery::extras::detail {

struct http_answer {
    int status = 0;       ///< 0: none
    bool is_sent = false; ///< the server may have got the request
    std::string body;
};

/// One connection to a server, over which requests follow one another.
///
/// State      the socket, and bytes of an answer that nobody has taken yet.
/// Invariant  no call lasts longer than its deadline. After an answer that is not whole the
///            connection is closed, so that no request gets the answer to another.
class http_client {
public:
    using clock = std::chrono::steady_clock;

    explicit http_client(std::string host_and_port) : at_(std::move(host_and_port)) {}
    http_client(http_client&& other) noexcept
        : at_(std::move(other.at_)),
          socket_(std::exchange(other.socket_, -1)),
          text_(std::move(other.text_)) {}
    http_client& operator=(http_client&& other) noexcept {
        std::swap(at_, other.at_);
        std::swap(socket_, other.socket_);
        std::swap(text_, other.text_);
        return *this;
    }
    ~http_client() { close(); }

    bool is_open() const { return socket_ >= 0; }
    void close() {
        if (socket_ >= 0) ::close(socket_);
        socket_ = -1;
        text_.clear();
    }

    http_answer post(const std::string& path, const std::string& body, clock::time_point end) {
        http_answer made = begin(path, body, end);
        if (made.status == 0) return made;
        while (!is_last_) {
            const std::string part = next_part(end);
            if (part.empty() && !is_last_) {
                close();
                return {0, true, {}};
            }
            made.body += part;
        }
        return made;
    }

    /// Sends a request and reads the head of its answer. The body comes by next_part().
    http_answer begin(const std::string& path, const std::string& body, clock::time_point end) {
        if (!is_open() && !connect(end)) return {};
        const std::string all =
            "POST " + path + " HTTP/1.1\r\nHost: " + at_ +
            "\r\nContent-Type: application/json\r\nContent-Length: " + std::to_string(body.size()) +
            "\r\n\r\n" + body;
        for (std::size_t sent = 0; sent < all.size();) {
            const auto n = ::send(socket_, all.data() + sent, all.size() - sent, MSG_NOSIGNAL);
            if (n > 0)
                sent += static_cast<std::size_t>(n);
            else if (errno != EAGAIN || !await(POLLOUT, end))
                return close(), http_answer{0, true, {}};
        }
        const std::string head = take_to("\r\n\r\n", end);
        http_answer made{0, true, {}};
        if (head.size() > 12) made.status = std::atoi(head.c_str() + 9);
        if (made.status == 0) close();
        is_last_ = false;
        is_chunked_ = head.find("chunked") != std::string::npos;
        const auto length = head.find("Content-Length: ");
        left_ = length == std::string::npos
                    ? 0
                    : std::strtoull(head.c_str() + length + 16, nullptr, 10);
        return made;
    }
    /// The next part of the body. Empty: there was none in time, or it was the last.
    std::string next_part(clock::time_point end) {
        if (!is_chunked_) {
            is_last_ = fill(left_, end);
            return is_last_ ? take(left_) : std::string();
        }
        const auto line = text_.find("\r\n");
        if (line == std::string::npos) {
            if (!fill(text_.size() + 1, end)) return {};
            return next_part(end);
        }
        const std::size_t size = std::strtoull(text_.c_str(), nullptr, 16);
        if (!fill(line + 2 + size + 2, end)) return {};
        is_last_ = size == 0;
        take(line + 2);
        std::string part = take(size);
        take(2);
        return part;
    }

private:
    bool await(short events, clock::time_point end) const {
        pollfd its{socket_, events, 0};
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(end - clock::now()).count();
        return left > 0 && ::poll(&its, 1, static_cast<int>(left)) > 0;
    }
    bool connect(clock::time_point end) {
        const auto colon = at_.rfind(':');
        addrinfo wanted{};
        wanted.ai_socktype = SOCK_STREAM;
        addrinfo* found = nullptr;
        if (colon == std::string::npos ||
            ::getaddrinfo(at_.substr(0, colon).c_str(), at_.c_str() + colon + 1, &wanted, &found) !=
                0)
            return false;
        for (const addrinfo* each = found; each != nullptr && !is_open(); each = each->ai_next) {
            socket_ = ::socket(each->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
            const int yes = 1;
            ::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
            int failed = ::connect(socket_, each->ai_addr, each->ai_addrlen) == 0 ? 0 : errno;
            socklen_t size = sizeof failed;
            if (failed == EINPROGRESS &&
                (!await(POLLOUT, end) ||
                 ::getsockopt(socket_, SOL_SOCKET, SO_ERROR, &failed, &size) != 0))
                failed = ETIMEDOUT;
            if (failed != 0) close();
        }
        ::freeaddrinfo(found);
        return is_open();
    }
    /// Reads until there are so many bytes. If that takes too long, they stay for the next call.
    bool fill(std::size_t size, clock::time_point end) {
        char more[16384];
        while (text_.size() < size) {
            if (!is_open() || !await(POLLIN, end)) return false;
            const auto n = ::recv(socket_, more, sizeof more, 0);
            if (n <= 0) return close(), false;
            text_.append(more, static_cast<std::size_t>(n));
        }
        return true;
    }
    std::string take(std::size_t size) {
        std::string taken = text_.substr(0, size);
        text_.erase(0, size);
        return taken;
    }
    std::string take_to(std::string_view mark, clock::time_point end) {
        for (;;) {
            const auto at = text_.find(mark);
            if (at != std::string::npos) return take(at + mark.size());
            if (!fill(text_.size() + 1, end)) return {};
        }
    }

    std::string at_;
    int socket_ = -1;
    std::string text_;
    bool is_chunked_ = false, is_last_ = true;
    std::size_t left_ = 0;
};

} // namespace joinery::extras::detail
