// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include <extras/detail/system/http_parser.hpp>
#include <extras/etcd/detail/etcd_session.hpp>

#include <cstddef>
#include <memory>
#include <random>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace etcd_parsers_test {

namespace detail = joinery::extras::detail;

namespace {

/// Status, body and error after these bytes, in pieces of a size, and the end of the connection.
std::string parsed(std::string_view bytes, std::size_t piece) {
    detail::http_parser parser;
    for (std::size_t at = 0; at < bytes.size(); at += piece) parser.feed(bytes.substr(at, piece));
    parser.finish();
    REQUIRE(parser.is_whole() == parser.error().empty());
    const std::string body = parser.take_body();
    REQUIRE(body.size() <= bytes.size());
    return std::to_string(parser.status()) + " " + body + std::string(parser.error());
}

const std::vector<std::string> responses{
    "HTTP/1.1 200 OK\r\ncontent-LENGTH:5 \r\nX-Note: chunked\r\n\r\nhello",
    "HTTP/1.1 200\r\nTransfer-Encoding: Chunked\r\n\r\n2;a=b\r\nhe\r\n03\r\nllo\r\n0\r\nT: "
    "1\r\n\r\n",
    "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\nContent-Length: 5\n\nhello",
    "HTTP/1.0 200 OK\r\nX-Content-Length: 1\r\n\r\nhello"};

/// Gives the same answer to every request.
struct fixed_connection : detail::http_connection {
    explicit fixed_connection(detail::http_answer given) : answer(std::move(given)) {}
    detail::http_answer begin(const std::string&, const std::string&, clock::time_point,
                              const std::string&) override {
        return answer;
    }
    std::string next_part(clock::time_point) override { return {}; }
    std::string error() const override { return {}; }
    bool is_receiving() const override { return false; }
    void close() override {}
    detail::http_answer answer;
};
detail::etcd::session session_with(int status, const std::string& body) {
    return {{"a", "b"},
            {.transport =
                 [=](const std::string&) {
                     return std::make_unique<fixed_connection>(
                         detail::http_answer{status, true, body});
                 },
             .password = "sesame"}};
}

} // namespace

TEST_CASE("each way to frame an HTTP response gives its body") {
    for (const std::string& each : responses)
        for (std::size_t piece = 1; piece <= each.size(); ++piece)
            CHECK(parsed(each, piece) == "200 hello");
}

TEST_CASE("a malformed, cut or oversized HTTP response is refused") {
    const auto error = [](const std::string& rest) {
        return parsed("HTTP/1.1 200 OK\r\n" + rest, 999);
    };
    CHECK(error("Content-Length: -1\r\n\r\n") == "0 a bad Content-Length");
    CHECK(error("Content-Length: 1\r\nContent-Length: 2\r\n\r\n") == "0 a bad Content-Length");
    CHECK(error("Content-Length: 9\r\n\r\n") == "200 the connection was closed early");
    CHECK(error("Transfer-Encoding: chunked\r\n\r\n10000000000000000\r\n") ==
          "200 a malformed HTTP chunk");
    CHECK(error(std::string(70'000, 'x')) == "0 HTTP headers of more than 64 KiB");
}

TEST_CASE("mutated HTTP responses parse alike however they are cut") {
    const unsigned seed = 1 + doctest::getContextOptions()->rand_seed;
    INFO("seed ", seed);
    std::mt19937 random(seed);
    for (int round = 0; round < 20'000; ++round) {
        std::string bytes = responses[random() % responses.size()];
        for (auto changes = 1 + random() % 3; changes > 0; --changes) {
            const std::string& other = responses[random() % responses.size()];
            const std::size_t at = random() % (bytes.size() + 1), cut = random() % 4,
                              from = random() % other.size();
            bytes.replace(at, cut,
                          random() % 2 == 0 ? std::string(1, static_cast<char>(random()))
                                            : other.substr(from, random() % 30));
        }
        REQUIRE(parsed(bytes, 1 + random() % 7) == parsed(bytes, bytes.size() + 1));
    }
}

TEST_CASE("only JSON with etcd's header is an answer") {
    const auto is_answer = [](const std::string& body) {
        return session_with(200, body).call("/", "{}", {}).is_ok;
    };
    CHECK(is_answer(R"( { "x" : "\"[" , "header" : { "revision" : "7" } } )"));
    CHECK_FALSE(is_answer(""));
    CHECK_FALSE(is_answer("{}"));
    CHECK_FALSE(is_answer("<html>maintenance</html>"));
    CHECK_FALSE(is_answer(R"({"header":{"revision":"7"})"));
    CHECK_FALSE(is_answer(std::string(1'000'000, '[')));
}

TEST_CASE("a rejection throws once every member has given it, and an outage never") {
    auto rejected = session_with(403, "no\r\nsesame");
    CHECK(rejected.call("/", "{}", {}).reason == "etcd a: HTTP 403, not from etcd's API: no  ***");
    CHECK_THROWS_AS(rejected.call("/", "{}", {}), joinery::extras::etcd_error);
    auto busy = session_with(429, R"({"code":8,"message":"etcdserver: too many requests"})");
    auto down = session_with(503, "no server");
    for (int i = 0; i < 3; ++i) {
        CHECK_FALSE(busy.call("/", "{}", {}).is_ok);
        CHECK_FALSE(down.call("/", "{}", {}).is_ok);
    }
}

} // namespace etcd_parsers_test
