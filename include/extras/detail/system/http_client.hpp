// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "http_connection.hpp"
#include "http_parser.hpp"
#include "tcp_socket.hpp"

#include <netdb.h>
#include <string>
#include <system_error>
#include <utility>

namespace joinery::extras::detail {

/// HTTP/1.1 over a socket, without TLS. Only the lookup of a host name can outlast a deadline.
class http_client final : public http_connection {
public:
    explicit http_client(std::string host_and_port) : at_(std::move(host_and_port)) {}

    http_answer begin(const std::string& path, const std::string& body, clock::time_point end,
                      const std::string& authorization) override {
        if (at_.find(':') == std::string::npos)
            return {0, false, {}, "the address has no port", true};
        if (!is_reusable()) close();
        parser_ = {};
        error_ = "timeout";
        if (!socket_.is_open() && !connect(end)) return {0, false, {}, error_};
        const std::string request =
            "POST " + path + " HTTP/1.1\r\nHost: " + at_ +
            (authorization.empty() ? "" : "\r\nAuthorization: " + authorization) +
            "\r\nContent-Type: application/json\r\nContent-Length: " + std::to_string(body.size()) +
            "\r\n\r\n" + body;
        const bool is_sent = check(socket_.send(request, end));
        // A server that stops reading may still have sent an error response.
        while (parser_.status() == 0 && receive(end)) {}
        if (parser_.status() == 0) return close(), http_answer{0, true, {}, error()};
        has_partial_request_ = !is_sent;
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
    bool is_receiving() const override { return socket_.is_open() && !parser_.is_whole(); }
    void close() override { socket_.close(); }

private:
    /// Records an error of the socket. True if there is none.
    bool check(int code) {
        if (code != 0)
            error_ = code == deadline_passed ? "timeout" : std::generic_category().message(code);
        return code == 0;
    }
    // Proxies close idle connections. A write into one of those would have no known outcome.
    bool is_reusable() const {
        return socket_.is_open() && !has_partial_request_ && parser_.is_whole() &&
               !parser_.closes() && !socket_.has_input();
    }
    bool connect(clock::time_point end) {
        const auto [host, port] = split_host_port(at_);
        addrinfo wanted{};
        wanted.ai_socktype = SOCK_STREAM;
        addrinfo* found = nullptr;
        if (const int why = ::getaddrinfo(host.c_str(), port.c_str(), &wanted, &found))
            return error_ = ::gai_strerror(why), false;
        for (const addrinfo* each = found; each != nullptr; each = each->ai_next)
            if (check(socket_.connect(*each, end))) break;
        ::freeaddrinfo(found);
        return socket_.is_open();
    }
    /// Reads once. False if there is no more, or nothing in time.
    bool receive(clock::time_point end) {
        if (!is_receiving()) return false;
        char buffer[16384];
        const auto [bytes, code] = socket_.receive(buffer, end);
        if (check(code)) bytes.empty() ? parser_.finish() : parser_.feed(bytes);
        if (code == deadline_passed) return false;
        if (bytes.empty() || !parser_.error().empty()) close();
        return true;
    }

    std::string at_;
    tcp_socket socket_;
    bool has_partial_request_ = false; ///< a request was not sent whole
    http_parser parser_;
    std::string error_;
};

} // namespace joinery::extras::detail
