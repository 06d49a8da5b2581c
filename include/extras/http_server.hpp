// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/system/addresses.hpp"
#include "detail/system/http_parser.hpp"
#include "detail/system/io_executor.hpp"

#include <asio/buffer.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/read_until.hpp>
#include <asio/steady_timer.hpp>
#include <asio/write.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::extras {

/// An answer to GET.
struct http_page {
    std::string type; ///< as text/plain
    std::string text;
    std::string policy = {};  ///< what a browser is to allow it: its Content-Security-Policy
    bool is_available = true; ///< false: the status is 503, not 200
};

struct http_options {
    std::size_t max_connections = 16;         ///< further ones wait until the system refuses them
    std::size_t max_request = 8192;           ///< bytes
    std::chrono::milliseconds max_time{5000}; ///< from connecting to the end of the answer
    std::chrono::milliseconds pause{200}; ///< after the system had no descriptor for a connection
    std::chrono::milliseconds max_silence{1000};      ///< from connecting to the end of the request
    std::size_t max_answers = std::size_t{16} << 20U; ///< bytes that clients have not taken yet
};

/// Serves a few pages over HTTP/1.1, in the thread that runs the io_context.
///
/// State      the listening socket, and at most max_connections others.
/// Invariant  no call waits for a client. Each connection has one request and a deadline. Answers
///            take no more memory than max_answers, or one page that is longer. While a connection
///            waits for room, the others have a tenth of max_silence.
/// Precondition: the io_context and what `page` uses outlive it.
class http_server {
public:
    using tcp = asio::ip::tcp;
    /// The page at a path such as "/status"; nothing if there is none.
    using pages = std::function<std::optional<http_page>(std::string_view path)>;

    /// Throws std::system_error if it cannot listen there. On the loopback, it begins as after
    /// allow_hosts({}). On any other address, it begins by serving any Host.
    http_server(asio::io_context& io, const tcp::endpoint& at, pages page,
                const http_options& options = {})
        : its_(std::make_shared<shared>(io, at, std::move(page), options)) {
        if (detail::is_loopback(at.address())) allow_hosts({});
        accept(its_);
    }
    http_server(const http_server&) = delete;
    http_server& operator=(const http_server&) = delete;
    ~http_server() {
        asio::error_code ignored;
        its_->listener.close(ignored);
        its_->pause.cancel();
        its_->page = nullptr;
    }

    tcp::endpoint at() const { return its_->listener.local_endpoint(); }

    /// From now on answers 421 unless a request's Host is one of these names, localhost or an IP
    /// address, so that no web page can read the pages by DNS rebinding.
    void allow_hosts(std::vector<std::string> names) {
        for (std::string& each : names) each = detail::http_word(each);
        its_->hosts = std::move(names);
    }

private:
    using clock = std::chrono::steady_clock;
    using timer = asio::basic_waitable_timer<clock, asio::wait_traits<clock>, detail::io_executor>;
    using tcp_socket = asio::basic_stream_socket<tcp, detail::io_executor>;

    struct client;
    struct shared {
        shared(asio::io_context& io, const tcp::endpoint& at, pages all, const http_options& chosen)
            : options(chosen),
              page(std::move(all)),
              protocol(at.protocol()),
              listener(io),
              pause(io) {
            detail::open_private(listener, protocol);
            listener.set_option(tcp_socket::reuse_address(true));
            listener.bind(at);
            listener.listen();
        }

        http_options options;
        pages page;                                    ///< none: the server is gone
        std::optional<std::vector<std::string>> hosts; ///< none: any
        tcp protocol;
        asio::basic_socket_acceptor<tcp, detail::io_executor> listener;
        timer pause;
        std::vector<client*> clients;
        std::size_t held = 0; ///< bytes of answers
        bool is_accepting = false;
    };

    /// One client. It lives as long as a call of its is under way.
    struct client : std::enable_shared_from_this<client> {
        client(std::shared_ptr<shared> server, tcp_socket accepted)
            : its(std::move(server)),
              socket(std::move(accepted)),
              began(clock::now()),
              deadline(socket.get_executor()),
              request(its->options.max_request) {
            its->clients.push_back(this);
        }
        client(const client&) = delete;
        client& operator=(const client&) = delete;
        ~client() {
            std::erase(its->clients, this);
            its->held -= answer.size();
            accept(its);
        }

        std::shared_ptr<shared> its;
        tcp_socket socket;
        clock::time_point began;
        timer deadline;
        std::string received;
        std::string answer;
        std::size_t request;
    };

    /// Finds the end of a request's head for async_read_until. Lines end in CRLF or in LF.
    struct empty_line {
        using result_type = void; ///< by this name Asio knows a match condition
        template <class Iterator>
        std::pair<Iterator, bool> operator()(Iterator begin, Iterator end) const {
            for (auto at = std::find(begin, end, '\n'); at != end; at = std::find(at, end, '\n')) {
                const Iterator line_end = at++;
                if (at != end && *at == '\r') ++at;
                if (at == end) return {line_end, false};
                if (*at == '\n') return {++at, true};
            }
            return {end, false};
        }
    };

    static void accept(const std::shared_ptr<shared>& its) {
        if (!its->page || std::exchange(its->is_accepting, true)) return;
        its->listener.async_wait(tcp_socket::wait_read, [its](asio::error_code) {
            its->is_accepting = false;
            if (!its->page) return;
            if (its->clients.size() < its->options.max_connections) return take_connection(its);
            // The first client that ends accepts again.
            const auto time = (std::min)(its->options.max_silence / 10, its->options.max_time);
            for (client* each : its->clients)
                if (each->answer.empty()) close_after(each->shared_from_this(), time);
        });
    }
    static void take_connection(const std::shared_ptr<shared>& its) {
        tcp_socket accepted(its->listener.get_executor());
        const int handle = detail::accept_socket(its->listener.native_handle());
        const std::error_code failed = detail::adopt(accepted, its->protocol, handle);
        if (!failed) serve(std::make_shared<client>(its, std::move(accepted)));
        if (!failed || failed.value() == ECONNABORTED || failed.value() == EAGAIN)
            return accept(its);
        // Out of descriptors: the connection still waits, so that accepting fails at once.
        its->is_accepting = true;
        its->pause.expires_after(its->options.pause);
        its->pause.async_wait([its](asio::error_code) {
            its->is_accepting = false;
            accept(its);
        });
    }

    static void close_after(const std::shared_ptr<client>& each, std::chrono::milliseconds time) {
        each->deadline.expires_at(each->began + time);
        each->deadline.async_wait([weak = std::weak_ptr(each)](asio::error_code cancelled) {
            const auto late = weak.lock();
            asio::error_code ignored;
            if (late && !cancelled && late->deadline.expiry() <= clock::now())
                late->socket.close(ignored);
        });
    }
    static void serve(const std::shared_ptr<client>& each) {
        const http_options& options = each->its->options;
        close_after(each, (std::min)(options.max_silence, options.max_time));
        asio::async_read_until(
            each->socket, asio::dynamic_buffer(each->received, each->request), empty_line(),
            [each](asio::error_code failed, std::size_t head) {
                if (failed && failed != asio::error::not_found) return;
                close_after(each, each->its->options.max_time);
                std::string answer = answer_to(each->received.substr(0, head), *each->its);
                const std::size_t held = each->its->held;
                if (held != 0 && held + answer.size() > each->its->options.max_answers)
                    answer = made("503 Service Unavailable", {"text/plain", "busy\n"}, true);
                each->its->held += answer.size();
                each->answer = std::move(answer);
                asio::async_write(each->socket, asio::buffer(each->answer),
                                  [each](asio::error_code, std::size_t) {
                                      asio::error_code ignored;
                                      each->socket.shutdown(tcp_socket::shutdown_both, ignored);
                                  });
            });
    }

    static bool names_allowed_host(std::string_view request,
                                   const std::vector<std::string>& names) {
        const std::string head = detail::http_word(request);
        constexpr std::string_view mark = "\nhost:";
        const auto at = head.find(mark);
        if (at == std::string::npos) return true; // not a browser
        const auto begin = at + mark.size();
        std::string host =
            detail::http_word(head.substr(begin, head.find_first_of("\r\n", begin) - begin));
        host = host.starts_with('[') ? host.substr(1, host.find(']') - 1)
                                     : host.substr(0, host.find(':'));
        asio::error_code is_name;
        asio::ip::make_address(host, is_name);
        return !is_name || host == "localhost" ||
               std::find(names.begin(), names.end(), host) != names.end();
    }
    static std::string answer_to(std::string_view request, const shared& its) {
        const bool is_for_us = !its.hosts || names_allowed_host(request, *its.hosts);
        const auto word = [&] {
            const std::string_view next = request.substr(0, request.find_first_of(" \r\n"));
            request.remove_prefix((std::min)(next.size() + 1, request.size()));
            return next;
        };
        const std::string_view method = word();
        std::string_view path = word();
        const bool is_http = word().starts_with("HTTP/1.");
        path = path.substr(0, path.find('?'));
        if (!is_http) return made("400 Bad Request", {"text/plain", "bad request\n"}, true);
        constexpr const char* allow = "\r\nAllow: GET, HEAD, OPTIONS";
        if (method != "GET" && method != "HEAD" && method != "OPTIONS")
            return made("405 Method Not Allowed", {"text/plain", "only GET\n"}, true, allow);
        if (!is_for_us)
            return made("421 Misdirected Request", {"text/plain", "unknown host\n"},
                        method != "HEAD");
        auto found = its.page ? its.page(path) : std::nullopt;
        if (!found) return made("404 Not Found", {"text/plain", "not found\n"}, method != "HEAD");
        const char* const status = found->is_available ? "200 OK" : "503 Service Unavailable";
        if (method == "OPTIONS") return made(status, {found->type, ""}, false, allow);
        return made(status, *found, method == "GET");
    }
    static std::string made(std::string_view status, const http_page& page, bool with_text,
                            const char* more_headers = "") {
        return "HTTP/1.1 " + std::string(status) + more_headers + "\r\nContent-Type: " + page.type +
               "\r\nContent-Length: " + std::to_string(page.text.size()) +
               (page.policy.empty() ? "" : "\r\nContent-Security-Policy: " + page.policy) +
               "\r\nCache-Control: no-store\r\nX-Content-Type-Options: nosniff" +
               "\r\nConnection: close\r\n\r\n" + (with_text ? page.text : "");
    }

    std::shared_ptr<shared> its_;
};

} // namespace joinery::extras
