// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include <extras/http_server.hpp>

#include <asio/connect.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/read.hpp>
#include <asio/write.hpp>

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <sys/resource.h>
#include <unistd.h>
#include <vector>

namespace http_server_test {

namespace extras = joinery::extras;
using asio::ip::tcp;
using namespace std::chrono_literals;

namespace {

const tcp::endpoint any_port(asio::ip::address_v4::loopback(), 0);

std::optional<extras::http_page> pages(std::string_view path) {
    if (path == "/status") return extras::http_page{"application/json", "{}\n"};
    if (path == "/") return extras::http_page{"text/html", "", "default-src 'none'"};
    if (path == "/down") return extras::http_page{"text/plain", "down\n", {}, false};
    if (path == "/much") return extras::http_page{"text/plain", std::string(50 << 20, 'x')};
    return std::nullopt;
}

tcp::socket connected(asio::io_context& io, const extras::http_server& to) {
    tcp::socket made(io);
    made.connect(to.at());
    return made;
}

/// What the server answers to these bytes, while io runs for at most `time`.
std::string answer(asio::io_context& io, tcp::socket& client, std::string_view request,
                   std::chrono::milliseconds time = 10s) {
    asio::write(client, asio::buffer(request));
    std::string received;
    bool ended = false;
    asio::async_read(client, asio::dynamic_buffer(received),
                     [&](asio::error_code, std::size_t) { ended = true; });
    io.restart();
    const auto deadline = std::chrono::steady_clock::now() + time;
    while (!ended && io.run_one_until(deadline) > 0) {}
    asio::error_code ignored;
    if (!ended) client.close(ignored);
    io.restart();
    io.poll();
    return received;
}

std::string first_line(const std::string& of) { return of.substr(0, of.find('\r')); }

} // namespace

TEST_CASE("Pages are served to GET, and everything else is refused") {
    asio::io_context io;
    const extras::http_server server(io, any_port, pages);
    const auto ask = [&](std::string_view request) {
        auto client = connected(io, server);
        return answer(io, client, request);
    };
    const std::string page = ask("GET /status?x=1 HTTP/1.1\r\nHost: localhost\r\n\r\n");
    CHECK(first_line(page) == "HTTP/1.1 200 OK");
    CHECK(page.find("Content-Type: application/json\r\nContent-Length: 3\r\n") !=
          std::string::npos);
    CHECK(page.ends_with("\r\n\r\n{}\n"));
    CHECK(page.find("Content-Security-Policy") == std::string::npos);
    CHECK(
        ask("GET / HTTP/1.1\r\n\r\n").find("\r\nContent-Security-Policy: default-src 'none'\r\n") !=
        std::string::npos);
    CHECK(ask("HEAD /status HTTP/1.0\r\n\r\n").ends_with("\r\n\r\n"));
    CHECK(first_line(ask("GET /etc/passwd HTTP/1.1\r\n\r\n")) == "HTTP/1.1 404 Not Found");
    CHECK(first_line(ask("POST /status HTTP/1.1\r\n\r\n")) == "HTTP/1.1 405 Method Not Allowed");
    SUBCASE("405 names the methods that are allowed") {
        CHECK(ask("PUT / HTTP/1.1\r\n\r\n").find("\r\nAllow: GET, HEAD, OPTIONS\r\n") !=
              std::string::npos);
    }
    CHECK(first_line(ask("hello\r\n\r\n")) == "HTTP/1.1 400 Bad Request");
    CHECK(first_line(ask("\r\n\r\n")) == "HTTP/1.1 400 Bad Request");
    CHECK(first_line(ask(std::string(8192, 'x'))) == "HTTP/1.1 400 Bad Request");
}

TEST_CASE("Clients that say or read nothing do not keep others waiting for long") {
    asio::io_context io;
    extras::http_options options;
    options.max_connections = 3;
    options.max_time = 200ms;
    const extras::http_server server(io, any_port, pages, options);
    std::vector<tcp::socket> idle;
    for (int i = 0; i < 8; ++i) idle.push_back(connected(io, server));
    asio::write(idle[0], asio::buffer(std::string_view("GET /much HTTP/1.1\r\n\r\n")));
    asio::write(idle[1], asio::buffer(std::string_view("GET /stat")));
    auto client = connected(io, server);
    const auto began = std::chrono::steady_clock::now();
    CHECK(first_line(answer(io, client, "GET /status HTTP/1.1\r\n\r\n")) == "HTTP/1.1 200 OK");
    CHECK(std::chrono::steady_clock::now() - began < 5s);
}

TEST_CASE("Many silent clients are gone after a moment, though answers may take long") {
    asio::io_context io;
    extras::http_options options;
    options.max_silence = 50ms;
    options.max_time = 30s;
    const extras::http_server server(io, any_port, pages, options);
    std::vector<tcp::socket> silent;
    for (int i = 0; i < 64; ++i) silent.push_back(connected(io, server));
    auto client = connected(io, server);
    CHECK(first_line(answer(io, client, "GET /status HTTP/1.1\r\n\r\n")) == "HTTP/1.1 200 OK");
    auto slow = connected(io, server);
    asio::write(slow, asio::buffer(std::string_view("GET /much HTTP/1.1\r\n\r\n")));
    io.run_for(200ms); // longer than a client may be silent
    CHECK(answer(io, slow, "").ends_with("xxx"));
}

TEST_CASE("Clients that ask and never read do not fill the memory") {
    asio::io_context io;
    const extras::http_server server(io, any_port, pages);
    std::vector<tcp::socket> clients;
    for (int i = 0; i < 4; ++i) {
        clients.push_back(connected(io, server));
        asio::write(clients.back(), asio::buffer(std::string_view("GET /much HTTP/1.1\r\n\r\n")));
        io.run_for(50ms);
    }
    for (std::size_t i = 1; i < 4; ++i)
        CHECK(first_line(answer(io, clients[i], "")) == "HTTP/1.1 503 Service Unavailable");
    clients[0].close();
    io.run_for(50ms);
    auto client = connected(io, server);
    CHECK(first_line(answer(io, client, "GET /status HTTP/1.1\r\n\r\n")) == "HTTP/1.1 200 OK");
}

TEST_CASE("Out of descriptors, accepting pauses instead of spinning") {
    asio::io_context io;
    extras::http_options options;
    options.pause = 50ms;
    const extras::http_server server(io, any_port, pages, options);
    auto client = connected(io, server);
    ::rlimit before{};
    REQUIRE(::getrlimit(RLIMIT_NOFILE, &before) == 0);
    ::rlimit few = before;
    const int next = ::dup(0);
    ::close(next);
    few.rlim_cur = static_cast<::rlim_t>(next);
    REQUIRE(::setrlimit(RLIMIT_NOFILE, &few) == 0);
    const std::size_t steps = io.run_for(500ms);
    REQUIRE(::setrlimit(RLIMIT_NOFILE, &before) == 0);
    CHECK(steps > 2);
    CHECK(steps < 50);
    CHECK(first_line(answer(io, client, "GET /status HTTP/1.1\r\n\r\n")) == "HTTP/1.1 200 OK");
}

TEST_CASE("A server that is gone leaves nothing behind") {
    asio::io_context io;
    std::optional<extras::http_server> server(std::in_place, io, any_port, pages);
    auto client = connected(io, *server);
    io.poll();
    server.reset();
    CHECK(answer(io, client, "GET /status HTTP/1.1\r\n\r\n").find("200 OK") == std::string::npos);
}

TEST_CASE("On the loopback, a Host is served only if it is localhost, an address or allowed") {
    asio::io_context io;
    extras::http_server server(io, any_port, pages);
    const auto status = [&](const std::string& header) {
        auto client = connected(io, server);
        return answer(io, client, "GET /status HTTP/1.1\r\n" + header + "\r\n\r\n").substr(9, 3);
    };
    CHECK(status("Host: worker.example") == "421");
    CHECK(status("Host: localhost:9100") == "200");
    server.allow_hosts({"Worker.example"});
    for (const char* each : {"Host: worker.EXAMPLE:9100", "host:localhost", "Host: 127.0.0.1:80",
                             "Host: [::1]:80", "Accept: */*"})
        CHECK_MESSAGE(status(each) == "200", each);
    for (const char* each : {"Host: other.example", "HOST: worker.example.other.example",
                             "Host: 127.0.0.1.other.example", "Host:", "Host: ["})
        CHECK_MESSAGE(status(each) == "421", each);
}

TEST_CASE("OPTIONS gets the status of the page, without its text") {
    asio::io_context io;
    const extras::http_server server(io, any_port, pages);
    const auto ask = [&](const std::string& path) {
        auto client = connected(io, server);
        return answer(io, client, "OPTIONS " + path + " HTTP/1.0\r\n\r\n");
    };
    CHECK(ask("/status").starts_with("HTTP/1.1 200 OK\r\nAllow: GET, HEAD, OPTIONS\r\n"));
    CHECK(ask("/status").find("Content-Length: 0\r\n") != std::string::npos);
    CHECK(ask("/down").starts_with("HTTP/1.1 503"));
    CHECK(ask("/other").ends_with("not found\n"));
}

TEST_CASE("The lines of a request may end in a bare LF, wherever it is split") {
    asio::io_context io;
    extras::http_server server(io, any_port, pages, {.max_time = 1min, .max_silence = 1min});
    const auto check = [&](std::string_view request, const std::string& status) {
        for (std::size_t split = 0; split < request.size(); ++split) {
            auto client = connected(io, server);
            asio::write(client, asio::buffer(request.substr(0, split)));
            io.poll();
            REQUIRE(answer(io, client, request.substr(split)).starts_with("HTTP/1.1 " + status));
        }
    };
    check("GET /status HTTP/1.0\n\n", "200");
    check("GET /status HTTP/1.1\nHost: localhost\nA: b\n\r\n", "200");
    check("GET /status HTTP/1.1\r\nHost: localhost\r\n\r\n", "200");
    check("GET /status HTTP/1.1\nHost: other.example\n\n", "421");
}

TEST_CASE("Idle connections give way to one that waits") {
    asio::io_context io;
    const extras::http_server server(io, any_port, pages, {.max_time = 8s, .max_silence = 8s});
    std::vector<tcp::socket> idle;
    for (int i = 0; i < 16; ++i) idle.push_back(connected(io, server));
    auto client = connected(io, server);
    CHECK(first_line(answer(io, client, "GET /status HTTP/1.1\r\n\r\n", 7s)) == "HTTP/1.1 200 OK");
}

} // namespace http_server_test
