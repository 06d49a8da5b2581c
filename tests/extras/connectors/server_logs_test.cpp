// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Logs whose writers escape nothing or pad their columns, under the rules of 0.5 and of today.
#include <doctest/doctest.h>

#include "../../cases.hpp"
#include "../../stream/text/fast_paths.hpp"
#include "framing_laws.hpp"

#include <extras/csv_options.hpp>
#include <extras/detail/connectors/formats/access_log_format.hpp>
#include <extras/detail/connectors/formats/csv_format.hpp>
#include <extras/simdjson/detail/json_framing.hpp>

#include <cstddef>
#include <memory>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace server_logs_test {

namespace {

namespace detail = joinery::extras::detail;
namespace stream = joinery::stream;
using texts = std::vector<std::string>;
constexpr auto of_0_5 = stream::job_rules::v0_5;
constexpr auto of_today = stream::job_rules::v1_0;

/// The field of each record, or "bad" or "none".
texts values(const detail::make_framing& make, std::string_view text, std::string_view name,
             stream::job_rules rules = of_today) {
    const std::unique_ptr<detail::framing> format = make(rules);
    text.remove_prefix(format->read_head(text, true).value_or(0));
    texts all;
    while (const auto found = text.empty() ? std::nullopt : format->find_record(text, true)) {
        stream::message record{.bytes = text.substr(0, found->size)};
        text.remove_prefix(found->next);
        if (found->skip) continue;
        format->parse(record);
        const std::string_view value = record.has(name) ? record.text(name) : "none";
        all.emplace_back(record.problem.empty() ? value : "bad");
    }
    return all;
}

std::string access(const std::string& line, std::string_view name,
                   stream::job_rules rules = of_today, std::string_view log_format = {}) {
    return values(detail::access_log_format({}, log_format), line, name, rules).at(0);
}
std::string request(const std::string& agent, const std::string& tail,
                    const std::string& target = "/a") {
    return "192.0.2.1 - - [05/Jan/2026:09:56:52 +0000] \"GET " + target +
           R"( HTTP/1.1" 200 201 "-" ")" + agent + '"' + tail;
}
constexpr const char* of_traefik = R"( 7 "shop@file" "http://192.0.2.9:80" 3ms)";

texts statuses(const std::string& text, stream::job_rules rules = of_today,
               const joinery::extras::csv_options& options = {}) {
    return values(detail::csv_format(options), text, "status", rules);
}

} // namespace

TEST_CASE("nginx's request time beats a number with a unit behind it") {
    CHECK(access(request("curl", " 0.250 30s"), "ms") == "250");
    CHECK(access(request("curl", " 0.250 30s"), "ms", of_0_5) == "30000");
    CHECK(access(request("curl", " 30s 0.250"), "ms") == "30000");
    CHECK(access(request("curl", " 0.250 rt=5ms"), "ms") == "5");
}

TEST_CASE("a line that no syntax fits is split at the first text behind each variable") {
    const auto check = [](const char* format, const char* line) {
        CAPTURE(line);
        CHECK(access(line, "status", of_today, format) == "400");
        CHECK(access(line, "status", of_0_5, format) == "bad");
        const auto reader = detail::access_log_format({}, format)(of_today);
        reader->take_warning(); // of the format itself
        extras_test::read_growing(*reader, line, 1000);
        CHECK(reader->take_warning().has_value());
    };
    check("$remote_user [$time_local] $status $request_time",
          "- [Tue Nov 14 12:00:00.000000 2023] 400 2ms");
    check("$remote_user|$time_iso8601|$http_host|$status", "-|2023-11-14T12:00:00+00:00|a b|400");
    check("$request_method $uri $server_protocol $status", "GET /a RTSP/1.0 400");
    CHECK(access("GET /a b RTSP/1.0 400", "status", of_today,
                 "$request_method $uri $server_protocol $status") == "bad");
}

TEST_CASE("a line of Traefik is split from its end, whatever quotes a client has sent") {
    for (const char* agent : {"curl", R"(Tab 10" Build 5s (x))", R"("Mozilla/5.0")", "a\\", "\""})
        for (const char* target : {"/a", R"(/a?q={"a":1})", "/a?q=\""}) {
            const std::string line = request(agent, of_traefik, target);
            CAPTURE(line);
            CHECK(access(line, "ms") == "3");
            CHECK(access(line, "agent") == agent);
            CHECK(access(line, "path") == "/a");
            CHECK(access(line, "router") == "shop@file");
            CHECK(access(line, "upstream") == "http://192.0.2.9:80");
            CHECK(access(line, "forwarded") == "none");
        }
    CHECK(access(request("curl", " 7 - - 0ms"), "router") == "-");
    CHECK(access(request("curl", of_traefik), "forwarded", of_0_5) == "shop@file");
    CHECK(access(request("curl", R"( 7 "192.0.2.7" "x" 3ms)"), "forwarded") == "192.0.2.7");
    CHECK(access(request("curl", R"( "192.0.2.7" 7 "-" "-" 3ms)"), "forwarded") == "192.0.2.7");
    const std::string whole = request("curl", of_traefik);
    CHECK(access(whole.substr(0, whole.find("rl")) + whole, "ms") == "bad");
}

TEST_CASE("a number before a stray quote is no request time") {
    constexpr const char* agent = R"(Tab 10" Build 5s (x))";
    CHECK(access(request(agent, ""), "ms") == "none");
    CHECK(access(request(agent, " 0.250"), "ms") == "250");
    CHECK(access(request(agent, R"( rt=0.250 uct="0.001" ua="a b")"), "ms") == "250");
    CHECK(access(request(agent, R"( "0.250")"), "ms") == "250");
    CHECK(access(request(agent, R"( "id 5s b")"), "ms") == "none");
    CHECK(access(request(agent, ""), "ms", of_0_5) == "5000");
    for (const char* tail : {R"( 0.250 ua="a b")", R"( 0.250 ua=")", R"( 0.250 ua="0.1)",
                             R"( 0.250 q="a\"b")", R"( 0.250 q="a \" b")"})
        CHECK(access(request("curl", tail), "ms") == "250");
}

TEST_CASE("a block of access lines has the records and the warnings of single ones") {
    const std::string samples[] = {
        request("curl", ""), request("curl", R"( "-" 0.250)", "/a?b"), request("a", of_traefik),
        "shop:443 ::1 - anna [2026-01-05T09:56:52.123456] \"GET / HTTP/2.0\" 404 -",
        request("curl", R"( "TLSv1.3" 1 2)")};
    std::mt19937 random(5);
    std::size_t in_blocks = 0;
    for (unsigned round = 0; round < 20 + joinery_test::share_of(20'000U); ++round) {
        CAPTURE(round);
        std::string file;
        for (int i = 0; i < 12; ++i) {
            const std::string& line = samples[random() % std::size(samples)];
            file +=
                random() % 3 == 0 ? stream_test::with_typos(line, "\"\\[] -\t\r0?/", random) : line;
            file += random() % 4 == 0 ? "\r\n" : "\n";
        }
        const auto make = detail::access_log_format({}, {});
        const auto fast = make(of_today);
        const auto general = make(of_today);
        stream::message common;
        for (std::string_view text = file; !text.empty(); common = {}) {
            const auto rows = fast->read_block(text, 1 + random() % 20, common);
            if (rows.empty()) text.remove_prefix(fast->find_record(text, true)->next);
            auto warning = fast->take_warning();
            for (const detail::block_row& row : rows) {
                stream::message single;
                REQUIRE(general->framing::read_record(text, single) == row.length);
                common.headers = row.headers;
                REQUIRE(extras_test::shown(common) == extras_test::shown(single));
                REQUIRE((row.bytes == single.bytes && row.timestamp == single.timestamp));
                REQUIRE(std::exchange(warning, {}) == general->take_warning());
                text.remove_prefix(row.length);
            }
            in_blocks += rows.size() > 1 ? rows.size() : 0;
        }
    }
    CHECK(in_blocks > 20);
}

TEST_CASE("a row below #Fields may have quotes that are text, and padding") {
    const std::string head = "#Version: 1.0\r\n#Fields: query agent status\r\n";
    const std::string rows = "\"red+shoes\"&p=2 B 200\r\n- \"Mozilla/5.0 404\r\n\"a b\" 500\r\n"
                             " -   B    200\r\n\"a b\"  B  301\r\n-  \"B 302\r\n";
    CHECK(statuses(head + rows) == texts{"200", "404", "500", "200", "301", "302"});
    CHECK(statuses(head + rows, of_0_5) == texts(6, "bad"));
    CHECK(statuses(head + "-    B \n- B 200 7\n") == texts(2, "bad"));
    CHECK(statuses(head + "- \"B 404\n", of_today, {.quoting = true}) == texts{"bad"});

    for (const std::string row : {"\"a b\" 500\n", "\"a b 500\n", "\"a b\"  B  500\n"}) {
        const auto format = detail::csv_format({})(of_today);
        extras_test::read_growing(*format, head + row, 1000);
        CHECK(format->take_warning().has_value() == (row == "\"a b\" 500\n"));
    }
}

TEST_CASE("a blank line or a header row does not hide #Fields, however the file grows") {
    for (const std::string file :
         {"#Version: 1.0\n  \n#Fields: agent status\n(a,b) 200\n(c,d) 404\n",
          "At,Status\n#Software: Mail\n#Fields: At,Status\n1,200\n2,404\n"}) {
        CAPTURE(file);
        CHECK(statuses(file) == texts{"200", "404"});
        CHECK(statuses(file, of_0_5) != texts{"200", "404"});
        const auto grown = [&](std::size_t step) {
            return extras_test::read_growing(*detail::csv_format({})(of_today), file, step);
        };
        CHECK(grown(1) == grown(file.size()));
    }
    const std::string other_names = "At,Status\n#Fields: a,b\n1,200\n";
    CHECK(statuses(other_names) == statuses(other_names, of_0_5));
}

TEST_CASE("without directives, #Fields is a header and # begins a row") {
    const std::string file = "#Fields: channel,status\n#general,1\nanna,2\n";
    CHECK(statuses(file) == texts{"2"});
    CHECK(statuses(file, of_today, {.directives = false}) == texts{"1", "2"});
    CHECK(values(detail::csv_format({.directives = false}), file, "#Fields: channel") ==
          texts{"#general", "anna"});
}

TEST_CASE("a JSON string with a known and an unknown escape has a warning under older rules") {
    detail::json_framing format({}, stream::job_rules::v0_6);
    const auto read = [&](std::string_view line) {
        stream::message record{.bytes = line};
        format.parse(record);
        return std::string(record.text("p")) + (format.take_warning() ? ", warns" : "");
    };
    CHECK(read(R"({"a":"\n","p":"\x22"})") == R"(\x22)");
    CHECK(read(R"({"p":"C:\Users\new"})") == "C:\\Users\new, warns");
    CHECK(read(R"({"p":"C:\Users\new"})") == "C:\\Users\new");
}

} // namespace server_logs_test
