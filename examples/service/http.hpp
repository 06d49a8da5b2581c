// SPDX-License-Identifier: Apache-2.0
// The HTTP side of the service, which has nothing to do with replication.
#pragma once

#include <joinery/extras/update_refused.hpp>
#include <joinery/storage/key_value_types.hpp>

#include <httplib.h>

#include <charconv>
#include <chrono>
#include <cstdint>
#include <exception>
#include <future>
#include <iostream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <sys/socket.h>

namespace service {

using httplib::Request;
using httplib::Response;

/// Ends a request with this status and message.
struct http_error : std::runtime_error {
    http_error(int code, const std::string& message) : runtime_error(message), status(code) {}
    int status;
};

inline void reply(Response& response, int status, const std::string& line) {
    response.status = status;
    response.set_content(line + "\n", "text/plain");
    if (status == 429 || status == 503) response.set_header("Retry-After", "1");
    if (status == 401) response.set_header("WWW-Authenticate", "Bearer");
}

inline std::string checked_name(const std::string& name) {
    constexpr std::string_view allowed = "abcdefghijklmnopqrstuvwxyz0123456789._-";
    if (name.empty() || name.size() > 64 || name.find_first_not_of(allowed) != name.npos)
        throw http_error(400, "a name has 1 to 64 of a-z, 0-9, '.', '_' and '-'");
    return name;
}

inline constexpr std::chrono::seconds store_timeout{2};

/// Ends the request unless the call of a store has succeeded.
template <class Result>
Result checked(Result result) {
    using joinery::storage::outcome;
    if (result.outcome == outcome::conflict) throw http_error(409, result.reason);
    if (result.outcome == outcome::unavailable) throw http_error(503, result.reason);
    if (!result.ok()) throw http_error(503, result.reason + "; it may still take effect");
    return result;
}

/// A server with limits, which turns exceptions into answers.
inline void configure(httplib::Server& server) {
    // A connection keeps its thread, and a write spends most of its time waiting for the peers.
    server.new_task_queue = [] { return new httplib::ThreadPool(64); };
    server.set_keep_alive_max_count(1000).set_keep_alive_timeout(2).set_tcp_nodelay(true);
    // The default, SO_REUSEPORT, would let a second process share the port unnoticed.
    server.set_socket_options([](int socket) {
        const int yes = 1;
        ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    });

    // The limit holds only for a body that is plain and states its length.
    server.set_payload_max_length(1024);
    server.set_pre_routing_handler([](const Request& request, Response& response) {
        const bool needs_length =
            request.method != "GET" && request.method != "HEAD" && request.method != "DELETE";
        if (request.has_header("Transfer-Encoding") || request.has_header("Content-Encoding") ||
            (needs_length && !request.has_header("Content-Length"))) {
            reply(response, 411, "send a plain body with a Content-Length");
            return httplib::Server::HandlerResponse::Handled;
        }
        return httplib::Server::HandlerResponse::Unhandled;
    });

    server.set_exception_handler(
        [](const Request&, Response& response, const std::exception_ptr& thrown) {
            try {
                std::rethrow_exception(thrown);
            } catch (const http_error& error) {
                reply(response, error.status, error.what());
            } catch (const joinery::extras::update_refused& error) {
                reply(response, 503, error.what());
            } catch (const std::exception& error) {
                std::cerr << "service: " + std::string(error.what()) + "\n";
                reply(response, 500, "internal error");
            }
        });
}

/// Serves at ADDRESS:PORT in the background. Its destructor finishes the requests in flight.
class listener {
public:
    listener(httplib::Server& server, const std::string& at) : server_(server) {
        const auto colon = at.rfind(':');
        const char* end = at.data() + at.size();
        std::uint16_t port = 0;
        if (colon == std::string::npos || colon == 0 ||
            std::from_chars(at.data() + colon + 1, end, port).ptr != end || port == 0)
            throw std::invalid_argument("--http: not an ADDRESS:PORT: " + at);
        const bool is_v6 = at.front() == '[' && at[colon - 1] == ']';
        if (!server.bind_to_port(is_v6 ? at.substr(1, colon - 2) : at.substr(0, colon), port))
            throw std::invalid_argument("--http: cannot listen at " + at);
        done_ = std::async(std::launch::async, [&server] { server.listen_after_bind(); });
        // Until it runs, stop() has no effect.
        while (!server.is_running() && !ends_within(std::chrono::milliseconds(1))) {}
    }
    listener(const listener&) = delete;
    listener& operator=(const listener&) = delete;
    ~listener() { server_.stop(); }

    /// Before the destructor it ends only if it has failed.
    bool ends_within(std::chrono::milliseconds time) const {
        return done_.wait_for(time) == std::future_status::ready;
    }

private:
    httplib::Server& server_;
    std::future<void> done_;
};

} // namespace service
