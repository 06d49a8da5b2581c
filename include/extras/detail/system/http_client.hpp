// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "descriptors.hpp"
#include "http_connection.hpp"
#include "http_parser.hpp"

#include <cerrno>
#include <cstddef>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string>
#include <string_view>
#include <sys/socket.h>
#include <system_error>
#include <unistd.h>
#include <utility>

namespace joinery::extras::detail {

/// HTTP/1.1 over a socket, without TLS. Only the lookup of a host name can outlast a deadline.
class http_client final : public http_connection {
public:
    explicit http_client(std::string host_and_port) : at_(std::move(host_and_port)) {}
    ~http_client() override { close(); }

    http_answer begin(const std::string& path, const std::string& body, clock::time_point end,
                      const std::string& authorization) override {
        if (at_.find(':') == std::string::npos)
            return {0, false, {}, "the address has no port", true};
        if (!is_reusable()) close();
        parser_ = {};
        error_ = "timeout";
        if (socket_ < 0 && !connect(end)) return {0, false, {}, error_};
        const bool is_sent =
            send("POST " + path + " HTTP/1.1\r\nHost: " + at_ +
                     (authorization.empty() ? "" : "\r\nAuthorization: " + authorization) +
                     "\r\nContent-Type: application/json\r\nContent-Length: " +
                     std::to_string(body.size()) + "\r\n\r\n" + body,
                 end);
        // A server that stops reading may have said why.
        while (parser_.status() == 0 && receive(end)) {}
        if (parser_.status() == 0) return close(), http_answer{0, true, {}, error()};
        is_spoiled_ = !is_sent;
        return {parser_.status(), true};
    }
    std::string next_part(clock::time_point end) override {
        std::string part = parser_.take_body();
        while (part.empty() && receive(end)) part = parser_.take_body();
        return part;
    }
    std::string error() const override {
        if (parser_.is_whole()) return {};
        return parser_.error().empty() ? error_ : std::string(parser_.error());
    }
    bool is_receiving() const override { return socket_ >= 0 && !parser_.is_whole(); }
    void close() override {
        if (socket_ >= 0) ::close(socket_);
        socket_ = -1;
    }

private:
    static bool is_transient(int number) { return number == EAGAIN || number == EINTR; }
    bool failed(int number) {
        error_ = std::generic_category().message(number);
        return false;
    }
    // Proxies close idle connections. A write into one of those would have no known outcome.
    bool is_reusable() const {
        if (socket_ < 0 || is_spoiled_ || !parser_.is_whole() || parser_.closes()) return false;
        char next = 0;
        return ::recv(socket_, &next, 1, MSG_PEEK) < 0 && is_transient(errno);
    }
    bool await(short events, clock::time_point end) {
        pollfd its{socket_, events, 0};
        while (const int left = milliseconds_to(end)) {
            const int ready = ::poll(&its, 1, left);
            if (ready > 0) return true;
            if (ready < 0 && !is_transient(errno)) return failed(errno);
        }
        error_ = "timeout";
        return false;
    }
    bool connect(clock::time_point end) {
        const auto colon = at_.rfind(':');
        std::string host = at_.substr(0, colon);
        if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
        addrinfo wanted{};
        wanted.ai_socktype = SOCK_STREAM;
        addrinfo* found = nullptr;
        if (const int why = ::getaddrinfo(host.c_str(), at_.c_str() + colon + 1, &wanted, &found))
            return error_ = ::gai_strerror(why), false;
        for (const addrinfo* each = found; each != nullptr && socket_ < 0; each = each->ai_next)
            if (!connect_to(*each, end)) close();
        ::freeaddrinfo(found);
        return socket_ >= 0;
    }
    bool connect_to(const addrinfo& to, clock::time_point end) {
        socket_ = open_socket(to.ai_family, SOCK_STREAM);
        if (socket_ < 0) return failed(errno);
        const int yes = 1;
        ::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
        if (::connect(socket_, to.ai_addr, to.ai_addrlen) == 0) return true;
        if (errno != EINPROGRESS && errno != EINTR) return failed(errno);
        if (!await(POLLOUT, end)) return false;
        int why = 0;
        socklen_t size = sizeof why;
        if (::getsockopt(socket_, SOL_SOCKET, SO_ERROR, &why, &size) != 0) return failed(errno);
        return why == 0 || failed(why);
    }
    bool send(std::string_view bytes, clock::time_point end) {
        while (!bytes.empty()) {
            const auto n = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
            if (n >= 0)
                bytes.remove_prefix(static_cast<std::size_t>(n));
            else if (!is_transient(errno))
                return failed(errno);
            else if (!await(POLLOUT, end))
                return false;
        }
        return true;
    }
    /// Reads once. False if there is no more, or nothing in time.
    bool receive(clock::time_point end) {
        if (!is_receiving() || !await(POLLIN, end)) return false;
        char more[16384];
        const auto n = ::recv(socket_, more, sizeof more, 0);
        if (n < 0 && is_transient(errno)) return true;
        if (n < 0)
            failed(errno);
        else if (n == 0)
            parser_.finish();
        else
            parser_.feed({more, static_cast<std::size_t>(n)});
        if (n <= 0 || !parser_.error().empty()) close();
        return true;
    }

    std::string at_;
    int socket_ = -1;
    bool is_spoiled_ = false; ///< a request was not sent whole
    http_parser parser_;
    std::string error_;
};

} // namespace joinery::extras::detail
