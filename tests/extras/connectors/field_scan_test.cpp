// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// The fast paths that split a line into fields, against the general ones.
#include <doctest/doctest.h>

#include "../../cases.hpp"
#include "../../stream/text/fast_paths.hpp"
#include "framing_laws.hpp"

#include <extras/detail/connectors/formats/access_framing.hpp>
#include <extras/detail/system/byte_scan.hpp>
#include <extras/simdjson/detail/json_framing.hpp>

#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <string_view>
#include <vector>

namespace field_scan_test {

namespace detail = joinery::extras::detail;

template <class Scan>
void check_scan(std::string_view text, char wanted) {
    const auto where = [&](auto test) {
        std::uint64_t found = 0;
        for (std::size_t i = 0; i < Scan::width; ++i)
            if (test(i < text.size() ? text[i] : '\0')) found |= std::uint64_t{1} << i;
        return found;
    };
    const Scan scan(text);
    REQUIRE(scan.equal(wanted, '"') == where([&](char c) { return c == wanted || c == '"'; }));
    REQUIRE(scan.control_or(wanted) ==
            where([&](char c) { return c == wanted || (c & 0xE0) == 0; }));
    REQUIRE(scan.non_ascii() == where([](char c) { return (c & 0x80) != 0; }));
}

TEST_CASE("the native and the portable byte scan find what a loop finds") {
    std::mt19937 random(1);
    for (unsigned i = 0; i < joinery_test::share_of(30'000U); ++i) {
        std::vector<char> bytes(i % 70); // no spare capacity, for AddressSanitizer
        const auto wanted = static_cast<char>(i);
        for (char& each : bytes) each = random() % 4 == 0 ? wanted : static_cast<char>(random());
        const std::string_view text(bytes.data(), bytes.size());
        check_scan<detail::byte_scan>(text, wanted);
        check_scan<detail::basic_byte_scan<64, true>>(text, wanted);
        check_scan<detail::basic_byte_scan<16>>(text, wanted);
    }
}

std::string parsed(detail::framing& format, std::string_view line) {
    const std::vector<char> exact(line.begin(), line.end());
    joinery::stream::message record{.bytes = {exact.data(), exact.size()}};
    format.parse(record);
    return extras_test::shown(record);
}

TEST_CASE("the time of an access log begins at the last bracket, wherever others are") {
    detail::access_framing format({});
    for (std::size_t length = 1; length < 40; ++length) {
        const std::string user = "a [" + std::string(length, 'b');
        const std::string fields = parsed(format, "::1 - " + user + R"( [1775174400] "-" 400 0)");
        CHECK(fields.starts_with("client=::1|user=" + user + "|time=1775174400|"));
    }
    CHECK(parsed(format, R"(::1 - ab[03/Apr/2026:14:05:09 +0200] "-" 400 0)").starts_with('!'));
}

TEST_CASE("a JSON line is read alike whatever lines came before it") {
    const char* const samples[] = {
        R"({"at":"2026-04-03","n":10,"x":-0.25,"ok":true,"s":""})",
        R"({"at":7,"n":"more than thirty-two bytes, from Zürich","x":false,"ok":"","s":0})",
        R"({ "a\tb": {"c": [1,2, 3, null, "d" ], "e": {}}, "f" : 1.5 , "g": null })",
        R"({"a":"b"})"};
    std::mt19937 random(3);
    detail::json_framing format({});
    for (unsigned i = 0; i < joinery_test::share_of(300'000U); ++i) {
        const std::string line =
            stream_test::with_typos(samples[i / 50 % 4], "\"\\{}[],: \t01.-e", random);
        if (i % 4 != 0) parsed(format, samples[(i / 50 + i % 4 / 3) % 4]);
        detail::json_framing fresh({});
        INFO(line);
        REQUIRE(parsed(format, line) == parsed(fresh, line));
    }
}

TEST_CASE("a JSON line with a known layout is read in place, also after many others") {
    detail::json_framing format({});
    for (int i = 0; i < 40; ++i)
        parsed(format, R"({"a name that is long enough )" + std::to_string(i) + R"(":1})");
    joinery::stream::message record{.bytes = R"({"a":"Zürich","b":[-1.5,true,false],"c":null})"};
    for (int i = 0; i < 17; ++i) format.parse(record);
    CHECK((record.text("a").data() == &record.bytes[6]));
}

} // namespace field_scan_test
