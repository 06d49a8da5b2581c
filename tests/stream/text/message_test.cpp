// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
#include <doctest/doctest.h>

#include <stream/message.hpp>

#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <initializer_list>
#include <limits>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "../../cases.hpp"
#include "fast_paths.hpp"

namespace message_test {

namespace stream = joinery::stream;
using stream::decimal_mark;
using stream::number;
using stream::time_format;

template <class F>
std::string error_of(F f) {
    try {
        f();
    } catch (const stream::bad_field& thrown) {
        return thrown.what();
    }
    return "no error";
}

void check_refused(std::initializer_list<std::string> texts, const char* cause, auto read) {
    for (const std::string& text : texts) {
        const std::string error = error_of([&] { read(text); });
        INFO(text, ": ", error);
        CHECK(error.find(cause) != std::string::npos);
    }
}

std::int64_t ms(std::string_view text, time_format format = time_format::usual) {
    return stream::parse_time(text, format).time_since_epoch().count();
}

constexpr std::int64_t april_3 = 1'775'174'400'000; // of 2026
constexpr std::int64_t afternoon = april_3 + (14 * 3600 + 5 * 60 + 9) * 1000;

TEST_CASE("fields are found regardless of case and space, and errors say what is there") {
    const stream::header fields[] = {{" Bytes ", "12"}, {"MS", "1.5"},  {"ms", "2.5"},
                                     {"at", "so\non"},  {"n", "1,234"}, {"day", "03/04/2026"}};
    stream::message r{.headers = fields};
    CHECK(r.text("bytes ") == "12");
    CHECK(r.text("ms") == "2.5");
    CHECK(r.text("Ms") == "1.5");
    CHECK((r.has("AT") && !r.has("a")));
    const std::tuple<int, std::int64_t, double> row{1, r.number("bytes"), r.number("ms")};
    CHECK(row == std::tuple(1, 12, 2.5));
    CHECK(error_of([&] { r.text("site"); }) ==
          R"(no field "site": the record has " Bytes ", "MS", "ms", "at", "n", "day")");
    CHECK(error_of([&] { r.number("at"); }) == R"(field "at": "so\x0aon" is not a number)");
    CHECK(error_of([&] { r.number("ms").integer(); }) ==
          R"(field "ms": "2.5" has a fraction, and an integer is needed)");
    CHECK(error_of([] { stream::message{}.time("at"); }) ==
          R"(no field "at": the record has no fields)");
    CHECK(error_of([] { number(std::string(1000, 'x')).real(); }).size() < 100);

    r.notation = {decimal_mark::point, time_format::day_first};
    CHECK(r.number("n").real() == 1234);
    CHECK(r.number("n", decimal_mark::comma).real() == 1.234);
    CHECK(r.time("day").time_since_epoch().count() == april_3);
    CHECK(r.time("day", time_format::month_first) < r.time("day"));
}

TEST_CASE("the usual spellings of a number") {
    for (const char* text :
         {"1234567", " +1234567\t", "1,234,567", "1.234.567", "1 234 567", "1'234'567",
          "1\u2019234\u2019567", "1\u202f234\u202f567", "12,34,567", "1234567.00", "1234567,0",
          "1234567.", "1.234567E+06", "1,234567e6", "123456700e-2", "0001234567", "1,234,567.000"})
        CHECK_MESSAGE(number(text).integer() == 1234567, std::string(text));
    for (const char* text : {"-1234.5", "\u22121234,5", "-1,234.5", "-1.234,50", "-1 234,5"})
        CHECK_MESSAGE(number(text).real() == -1234.5, std::string(text));
    for (const char* text : {".125", "0,125", ",125", "0.125", "125e-3"})
        CHECK_MESSAGE(number(text, decimal_mark::unknown).real() == 0.125, std::string(text));
    CHECK(number("1.234").real() == 1.234);
    CHECK(number("1.234", decimal_mark::comma).real() == 1234);
    CHECK(number("1234,567").real() == 1234.567);
    CHECK(number("0e99999999999999999999").integer() == 0);
    CHECK(number("1e-999").real() == 0);

    const auto read = [](std::string_view text) { number(text).real(); };
    check_refused({"-",
                   "+",
                   ".",
                   "e5",
                   "1e",
                   "1e+",
                   "1e1.5",
                   "--1",
                   "0x10",
                   "nan",
                   "inf",
                   "12 ms",
                   "$5",
                   "1 2",
                   "1,2,3",
                   "1.2.3",
                   "10.20.30.400",
                   "1,234 567",
                   "1234,567,890",
                   "0,123,456",
                   "1.5,000",
                   "1,,234",
                   "1,a34",
                   "12-"},
                  "is not a number", read);
    check_refused({"", " "}, "is empty", read);
    check_refused({"1,234", "-123,456"}, "decimal_mark::comma", read);
    check_refused({"1e309"}, "too large", read);
    check_refused({"1.234"}, "ambiguous", [](auto t) { number(t, decimal_mark::unknown).real(); });
    check_refused({"1,5"}, "decimal point", [](auto t) { number(t, decimal_mark::point).real(); });
    check_refused({"1.5"}, "decimal comma", [](auto t) { number(t, decimal_mark::comma).real(); });
}

TEST_CASE("two numbers compare by value, and integers exactly") {
    const char* const ascending[] = {
        "-9007199254740993", "-9007199254740992", "-0,5", "-0", "2.5", "10",
        "9007199254740992",  "9007199254740993",  "1e30"};
    for (const auto& a : ascending)
        for (const auto& b : ascending) CHECK(((number(a) <=> number(b)) == (&a <=> &b)));
    CHECK((number("12,50") == number("12.5") && number("1") != number("-1")));
}

namespace own_operators {

double operator*(const number& a, double b) { return a.real() * b; }
auto operator<=>(const number& a, const number& b) { return b.real() <=> a.real(); }

TEST_CASE("a program's own operators for numbers win") {
    CHECK((number("2") < number("1")));
    CHECK(number("1.5") * 100.0 == 150);
#ifndef __clang__ // there it is ambiguous with the built-in operators
    CHECK(number("1.5") * 100 == 150);
#endif
}

} // namespace own_operators

TEST_CASE("a number becomes an integer exactly or not at all") {
    using limits = std::numeric_limits<std::int64_t>;
    CHECK(number("9223372036854775807").integer() == (limits::max)());
    CHECK(number("-9223372036854775808").integer() == (limits::min)());
    CHECK(number("9007199254740993.0000000000000").integer() == 9007199254740993);
    CHECK(number("18446744073709551615").integer<std::uint64_t>() == UINT64_MAX);
    CHECK(number("-0").integer<unsigned>() == 0);
    const auto read = [](std::string_view text) { number(text).integer(); };
    check_refused({"9223372036854775808", "-9223372036854775809", "1e19", "1e30"}, "range", read);
    check_refused({"0.5", "1e-1", "1.000000000000000000000001", "1e-999"}, "fraction", read);
    check_refused({"-1", "18446744073709551616"}, "range",
                  [](auto text) { number(text).template integer<std::uint64_t>(); });
    CHECK(
        (number("404") >= 400 && number("404") == 404U && number("0.5") < 1 && number("-1") < 0U));
    CHECK((number("9007199254740993") > 9007199254740992 && number("1e30") > UINT64_MAX));
}

TEST_CASE("digits alone are read as they are behind a space") {
    const std::uint64_t seed = 1;
    std::mt19937_64 random(seed);
    const auto outcome = [](auto read) {
        std::optional<decltype(read())> value;
        error_of([&] { value = read(); });
        return value;
    };
    for (int i = 0; i < joinery_test::share_of(20'000); ++i) {
        std::string text(i % 2 == 0 ? 1 + random() % 18 : 10 + random() % 2 * 3, '0');
        for (char& c : text) c = static_cast<char>('0' + random() % 10);
        if (i % 3 == 0) text[random() % text.size()] = "/:.\xb9\0"[random() % 5];
        const std::string spaced = " " + text + std::string(16, ' ');
        const auto format = static_cast<time_format>(random() % 8);
        INFO(text, " with seed ", seed);
        REQUIRE(outcome([&] { return number(text).integer(); }) ==
                outcome([&] { return number(spaced).integer(); }));
        REQUIRE(outcome([&] { return number(text).real(); }) ==
                outcome([&] { return number(spaced).real(); }));
        REQUIRE(outcome([&] { return ms(text, format); }) ==
                outcome([&] { return ms(spaced, format); }));
    }
}

TEST_CASE("a number becomes the double that strtod makes of it") {
    const std::string tie = "9007199254740993." + std::string(900, '0');
    CHECK(number(tie).real() == 9007199254740992.0);
    CHECK(number(tie + "1").real() == 9007199254740994.0);
    const std::uint64_t seed = 1;
    std::mt19937_64 random(seed);
    for (int i = 0; i < joinery_test::share_of(200'000); ++i) {
        std::string text(1 + random() % 25, '0');
        for (char& c : text) c = static_cast<char>('0' + random() % 10);
        text.insert(random() % (text.size() + 1), ".");
        if (i % 2 == 0) text += "e" + std::to_string(static_cast<int>(random() % 620) - 340);
        if (number(text).real() != std::strtod(text.c_str(), nullptr))
            FAIL(text, " with seed ", seed);
    }
}

TEST_CASE("the usual spellings of a time") {
    for (const char* text : {"2026-04-03T14:05:09Z",
                             " 2026-04-03 14:05:09 ",
                             "2026-04-03t16:05:09+02:00",
                             "2026-04-03 08:35:09 -0530",
                             "2026-04-03 15:05:09+01",
                             "2026-04-03 14:05:09.0009 UTC",
                             "2026-04-03T16:05:09+02:00[Europe/Berlin]",
                             "2026-04-03 16:05:09 +0200 CEST",
                             "20260403T140509Z",
                             "20260403140509",
                             "2026/4/3 14:05:09",
                             "2026.04.03 14:05:09",
                             "2026-Apr-03 14:05:09",
                             "03/Apr/2026:07:05:09 -0700",
                             "[03/Apr/2026:14:05:09 +0000]",
                             "Fri, 3 Apr 2026 14:05:09 GMT",
                             "Fri, 03 Apr 2026 10:05:09 EDT",
                             "Friday, 03-Apr-26 14:05:09 GMT",
                             "Fri Apr  3 14:05:09 2026",
                             "Fri Apr 3 16:05:09 CEST 2026",
                             "Fri Apr 03 14:05:09 +0000 2026",
                             "Fri Apr 03 2026 16:05:09 GMT+0200 (Central European Summer Time)",
                             "April 3rd, 2026 at 2:05:09 p.m.",
                             "Apr 3, 2026, 2:05:09\u202fPM",
                             "3.4.2026 14:05:09",
                             "03.04.2026, 14:05:09",
                             "3. April 2026 14:05:09",
                             "1775225109",
                             "1775225109000",
                             "1775225109000999",
                             "1775225109000999999",
                             "1.775225109e9",
                             "1,775,225,109"})
        CHECK_MESSAGE(ms(text) == afternoon, std::string(text));
    for (const char* text : {"2026-04-03", "20260403", "3 April 2026", "2026-04-02T24:00:00",
                             "2026-04-03 12:00 AM", "2026-04-02 23:59:60", "202604030000"})
        CHECK_MESSAGE(ms(text) == april_3, std::string(text));
    for (const char* text : {"2026-04-03 14:05:09,25", "2026-04-03T14:05:09.2509999999999Z",
                             "1775225109.25", "1775225109,25", "1775225109250.9"})
        CHECK_MESSAGE(ms(text) == afternoon + 250, std::string(text));
    CHECK(ms("2026-04-03 12 pm") == april_3 + 12 * 3'600'000);
    CHECK(ms("13/04/2026") == ms("04/13/2026"));
    CHECK(ms("04/04/2026") == ms("2026-04-04"));
    CHECK(ms("03-04-2026", time_format::day_first) == april_3);
    CHECK(ms("4/3/26 2:05:09 PM", time_format::month_first) == afternoon);
    CHECK(ms("70", time_format::unix_seconds) == 70'000);
    CHECK(ms("20260403", time_format::unix_milliseconds) == 20260403);
    CHECK(ms("-1", time_format::unix_microseconds) == -1);
    CHECK(ms("2026-04-03", time_format::unix_nanoseconds) == april_3);
    CHECK(ms("46115.5869097222", time_format::spreadsheet_days) == afternoon);
}

TEST_CASE("a time that is wrong or ambiguous is refused with its cause") {
    const auto read = [](std::string_view text) { ms(text); };
    check_refused({"03/04/2026", "3-4-2026 10:00", "26/04/13", "03.04.26"}, "day_first", read);
    check_refused({"46115.5", "2026", "0", "-1775225109"}, "unknown unit", read);
    check_refused({"2026-02-29", "2026-13-01", "04.13.2026", "13/13/2026"}, "calendar", read);
    check_refused({"2026-04-03 24:00:01", "2026-04-03 10:60", "2026-04-03 13:00 PM"}, "of day",
                  read);
    check_refused({"2026-04-03 10:00 CST", "2026-04-03 10:00+24:00"}, "zone", read);
    check_refused({"Apr  3 14:05:09"}, "no year", read);
    check_refused({"14:05:09"}, "no date", read);
    check_refused({"1e30"}, "between the years", read);
    check_refused({""}, "is empty", read);
    check_refused({"-", "[]", "now", "2026-04", "2026-04-03T", "2026-04-031", "2026-04/03",
                   "2026-04-03 10:5", "2026-04-03 10:00:00.", "2026-04-03 10:00Z 5"},
                  "is not a time such as", read);
    check_refused({"04/13/2026"}, "calendar", [](auto text) { ms(text, time_format::day_first); });
}

TEST_CASE("times with fixed places and plain decimals are read as by the general rules") {
    const char* const times[] = {"2024-02-29T23:59:59",
                                 "2023-02-28 20:00:50.123Z",
                                 "2000-12-31T14:05:09.123456789+23:30",
                                 "2099-10-30T04:05:09-0800",
                                 "30/Apr/2026:14:05:09 +0200",
                                 "01/Jan/2001:00:00:00"};
    const char* const numbers[] = {"1.234",
                                   "-0.00",
                                   "12,50",
                                   "1,234",
                                   "1775174400.123456",
                                   "9999999999999999999",
                                   "99999999999999999.9"};
    std::mt19937 random(1);
    for (unsigned i = 0; i < joinery_test::share_of(600'000U); ++i) {
        const std::string time = stream_test::with_typos(times[i % 6], "0123456789:-+. TZ", random);
        const std::string real = stream_test::with_typos(numbers[i % 7], "0019.,- ", random);
        INFO(time, " and ", real);
        REQUIRE(stream_test::time_paths_agree(time, static_cast<time_format>(random() % 8)));
        REQUIRE(stream_test::number_paths_agree(real, static_cast<decimal_mark>(i % 5)));
    }
}

TEST_CASE("the days of 2000 to 2099 take the fast path") {
    for (std::int64_t day = 10'957; day < 47'482; day += joinery_test::divisor()) {
        if (!std::in_range<std::time_t>(day * 86'400)) break;
        const auto seconds = static_cast<std::time_t>(day * 86'400);
        std::tm parts{};
        gmtime_r(&seconds, &parts);
        for (const char* pattern : {"%FT%TZ", "%d/%b/%Y:%T +0000"}) {
            char text[32];
            stream::detail::written_time found;
            REQUIRE(stream::detail::read_fixed_time(
                {text, std::strftime(text, sizeof text, pattern, &parts)}, found));
            REQUIRE(found.time.time_since_epoch() == std::chrono::days(day));
        }
    }
}

TEST_CASE("what strftime writes is read back") {
    const std::uint64_t seed = 1;
    std::mt19937_64 random(seed);
    for (int i = 0; i < joinery_test::share_of(20'000); ++i) {
        const std::time_t at = static_cast<int>(random() % 0xffffffffU + 0x80000000U);
        std::tm parts{};
        ::gmtime_r(&at, &parts);
        char text[5][64];
        std::strftime(text[0], 64, "%Y-%m-%dT%H:%M:%SZ", &parts);
        std::strftime(text[1], 64, "%d/%b/%Y:%H:%M:%S +0000", &parts);
        std::strftime(text[2], 64, "%a %b %e %H:%M:%S %Y", &parts);
        std::strftime(text[3], 64, "%A, %B %d, %Y %I:%M:%S %p", &parts);
        std::strftime(text[4], 64, "%d.%m.%Y %H:%M:%S", &parts);
        for (const char* each : text)
            if (ms(each) != std::int64_t{at} * 1000) FAIL(std::string(each), " with seed ", seed);
    }
}

TEST_CASE("a pattern reads what no usual form does, and refuses what it leaves open") {
    const auto read = [](std::string_view text, std::string_view pattern) {
        const stream::time_options how{.pattern = pattern,
                                       .written_by = stream::parse_time("2027-01-02")};
        return stream::message{}.parse_time(text, how).time_since_epoch().count();
    };
    CHECK(read("260403140509", "%y%m%d%H%M%S") == afternoon);
    CHECK(read("20260403140509250", "%Y%m%d%H%M%S%f") == afternoon + 250);
    CHECK(read("Apr  3 14:05:09", "%b %e %T") == afternoon);
    CHECK(read("I0403 14:05:09.250999", "I%m%d %T") == afternoon + 250);
    CHECK(read("Friday, 3.April 26 2.05.09 pm", "%A, %d.%B %y %I.%M.%S %p") == afternoon);
    CHECK(read("[2026-04-03 16:05:09,25 +0200 CEST]", "[%F %T,%f %z %Z]") == afternoon + 250);
    CHECK(read("Jan 9", "%b %e") == ms("2027-01-09"));
    CHECK(read("Jan 10", "%b %e") == ms("2026-01-10"));
    for (const auto& each : {std::tuple{"2026111", "%Y%m%d", "does not match"},
                             {"2026-04-03 x", "%F", "does not match"},
                             {"2026-04-03", "%F%z", "does not match"},
                             {"2026-04-03 02", "%F %I", "AM or PM"},
                             {"Feb 29", "%b %e", "not a date"},
                             {"14:05", "%R", "no date"},
                             {"1", "%Q", "unknown directive"}})
        check_refused({std::get<0>(each)}, std::get<2>(each),
                      [&](std::string_view text) { read(text, std::get<1>(each)); });
    check_refused({"Apr 3"}, "written_by", [](std::string_view text) {
        stream::message{}.parse_time(text, {.pattern = "%b %e"});
    });
}

/// Reads as a job with these rules does.
struct job_reader {
    stream::job_rules rules = stream::job_rules::v0_5;

    std::int64_t operator()(std::string_view text, std::string_view pattern = {}) const {
        stream::detail::event_clock job{
            .windows = {}, .clock = stream::parse_time("2026-06-01"), .rules = rules};
        const stream::message record{.job_clock = &job};
        return record.parse_time(text, {.pattern = pattern}).time_since_epoch().count();
    }
};

TEST_CASE("a zone's name may follow Z as it follows an offset, except in a job of 0.4") {
    for (const char* text :
         {"2026-04-03T14:05:09Z[Europe/London]", "2026-04-03T14:05:09Z[UTC]",
          "2026-04-03T14:05:09Z[!UTC][u-ca=iso8601]",
          "Fri, 3 Apr 2026 14:05:09 GMT (Greenwich Mean Time)", "2026-04-03 11:05:09 -0300 -03"}) {
        INFO(std::string(text));
        CHECK_NOTHROW(CHECK(job_reader{}(text) == afternoon));
        check_refused({text}, "is not a time", job_reader{stream::job_rules::v0_4});
        check_refused({text}, "is not a time", [](std::string_view same) { ms(same); });
    }
    check_refused({"2026-04-03T14:05:09[UTC]", "2026-04-03T14:05:09Z[UTC",
                   "2026-04-03 11:05:09 -0300 -04", "2026-04-03 11:05:09 -03-03"},
                  "is not a time", job_reader{});
    CHECK(job_reader{}("2026-04-03T14:05:09Z[UTC]", "%FT%T%z[UTC]") == afternoon);
    CHECK(job_reader{}("2026-04-03T14:05:09Z[UTC]", "%FT%T%z") == afternoon);
}

TEST_CASE("a pattern reads the directives of POSIX as strftime writes them, except in 0.4") {
    const std::uint64_t seed = 1;
    INFO("seed ", seed);
    std::mt19937_64 random(seed);
    for (const char* pattern : {"%D %T",
                                "%d %h %Y%n%X",
                                "%F%t%T",
                                "%F %r",
                                "%c",
                                "%x %X",
                                "%Y-%j %T",
                                "%Y%j%H%M%S",
                                "%Y %m %j %T",
                                "%C%y-%m-%d %T",
                                "%y %C %m %d %T",
                                "%Y %U %w %T",
                                "%Y %W %a %T",
                                "%G-W%V-%u %T",
                                "%g%V%u %T",
                                "%F %U %T",
                                "%Ec",
                                "%EY-%Om-%Od %OH:%OM:%OS",
                                "%F %k:%M:%S",
                                "%F %l:%M:%S %P",
                                "%-d.%-m.%Y %_H:%M:%S"})
        for (int i = 0; i < 400; ++i) {
            // Every other time is within a week of a new year.
            const auto year = static_cast<std::time_t>(1 + random() % 66) * 31'556'952;
            const std::uint64_t span = i % 2 == 0 ? 1'209'600 : 31'556'952;
            const std::time_t at = year - 604'800 + static_cast<std::time_t>(random() % span);
            std::tm parts{};
            ::gmtime_r(&at, &parts);
            char text[64];
            if (std::strftime(text, sizeof text, pattern, &parts) == 0) {
                REQUIRE(std::strpbrk(pattern, "kl") != nullptr); // extensions that musl lacks
                MESSAGE("this system's strftime cannot write ", std::string(pattern));
                break;
            }
            INFO(std::string(pattern), ": ", std::string(text));
            REQUIRE(job_reader{}(text, pattern) == std::int64_t{at} * 1000);
            if (i == 0)
                CHECK_THROWS_AS(job_reader{stream::job_rules::v0_4}(text, pattern),
                                stream::bad_field);
        }
    const job_reader read;
    CHECK(read("1775225109", "%s") == afternoon);
    CHECK(read("audit(1775225109.250)", "audit(%s)") == afternoon + 250);
    CHECK(read("1775225109,25 +0200", "%s,%f %:z") == afternoon + 250);
    CHECK(read("-1.5", "%s") == -1500);
    CHECK(read("093 14:05:09", "%j %T") == afternoon);
    CHECK(read("2026-W14", "%G-W%V") == ms("2026-03-30"));
    CHECK(read("2026-04-03 09:05:09 EST -0500", "%F %T %Z %z") == afternoon);
    for (const auto& each : {std::tuple{"2026-366", "%Y-%j", "not a date"},
                             {"2026-000", "%Y-%j", "not a date"},
                             {"2025-W53-1", "%G-W%V-%u", "not a date"},
                             {"2026 00 0", "%Y %U %w", "not a date"},
                             {"2026-W14-8", "%G-W%V-%u", "does not match"},
                             {"1775225109250", "%s", "does not match"}})
        check_refused({std::get<0>(each)}, std::get<2>(each),
                      [&](std::string_view text) { read(text, std::get<1>(each)); });
}

TEST_CASE("a pattern that can read nothing is no fault of the record, except in a job of 0.4") {
    for (const char* pattern : {"%F %Q", "%Q", "%F %E", "%T", "%F %I:%M", "%p %F %I"}) {
        INFO(std::string(pattern));
        const auto read = [&] { job_reader{}("other text", pattern); };
        CHECK_THROWS_AS(error_of(read), std::invalid_argument);
        CHECK_THROWS_AS(job_reader{stream::job_rules::v0_4}("other text", pattern),
                        stream::bad_field);
    }
    for (const char* pattern : {"%F %I %p", "%F 100%", "%%Q %D", "%s", "%c", "%G%V %r"})
        CHECK_THROWS_AS(job_reader{}("other text", pattern), stream::bad_field);
    // The reader and the check of patterns know the same directives.
    for (char letter = '!'; letter <= '~'; ++letter) {
        const std::string pattern = std::string("%F %") + letter;
        const auto outside_job = [&] {
            stream::message{}.parse_time("2026-04-03 ?", {.pattern = pattern});
        };
        INFO(pattern);
        const auto in_job = [&] { job_reader{}("?", pattern + " %p"); };
        if (error_of(outside_job).find("unknown directive") == std::string::npos)
            CHECK_NOTHROW(error_of(in_job));
        else
            CHECK_THROWS(error_of(in_job));
    }
}

TEST_CASE("a pattern whose directives contradict each other gives no time") {
    for (const char* pattern : {"%F %H:%M:%s", "%Y-%m-%d %H:%m:%S"})
        CHECK_THROWS_AS(job_reader{}("2026-04-03 14:10:00", pattern), stream::bad_field);
    CHECK_NOTHROW(job_reader{stream::job_rules::v0_4}("2026-04-03 14:10:00", "%Y-%m-%d %H:%m:%S"));
    CHECK_NOTHROW(job_reader{}("2026-04-03 04 1775225400", "%F %m %s"));
}

TEST_CASE("a field that is both a date and Unix time needs a pattern or a unit") {
    const auto read = [](std::string_view text, time_format format = time_format::usual) {
        const stream::header fields[] = {{"at", text}};
        return stream::message{.headers = fields}.time("at", format).time_since_epoch().count();
    };
    check_refused({"260403140509", "[260403140509.25]", "260403140509250", "090403140509"},
                  "a date or Unix time", read);
    CHECK(read("260403140509", time_format::unix_milliseconds) == 260'403'140'509);
    CHECK(read("946684800000") == ms("2000-01-01"));
}

TEST_CASE("parse_time needs a unit for a number that is both a date and Unix time") {
    check_refused({"260403140509", "[260403140509.25]", "260403140509250", "090403140509"},
                  "a date or Unix time", [](std::string_view text) { ms(text); });
    CHECK(ms("260403140509", time_format::unix_milliseconds) == 260'403'140'509);
    CHECK(ms("946684800000") == ms("2000-01-01"));
}

TEST_CASE("repeated and missing local times follow the rule that is asked for") {
    using namespace std::chrono_literals;
    using rule = stream::ambiguous_time;
    stream::time_zone berlin(1h);
    berlin.add(stream::parse_time("2026-03-29 01:00"), 2h)
        .add(stream::parse_time("2026-10-25 01:00"), 1h);
    stream::detail::event_clock job{{.zone = &berlin}};
    const stream::message r{.job_clock = &job};
    const auto read = [&](std::string_view text, rule how = rule::reject) {
        return r.parse_time(text, {.ambiguous = how}).time_since_epoch().count();
    };
    check_refused({"2026-03-29 02:00", "2026-03-29 02:59:59.999"}, "does not exist", read);
    check_refused({"2026-10-25 02:00", "2026-10-25 02:59:59.999"}, "occurs twice", read);
    CHECK(read("2026-03-29 03:00") - read("2026-03-29 01:59:59.999") == 1);
    CHECK(read("2026-10-25 03:00") - read("2026-10-25 01:59:59.999") == 7'200'001);
    CHECK(read("2026-10-25 02:30", rule::earlier) == ms("2026-10-25 00:30"));
    CHECK(read("2026-10-25 02:30", rule::later) == ms("2026-10-25 01:30"));
    CHECK(read("2026-03-29 02:30", rule::earlier) == ms("2026-03-29 00:30"));
    CHECK(job.warning == nullptr);
    CHECK(read("2026-03-29 02:30", rule::by_watermark) == ms("2026-03-29 01:30"));
    job.clock = job.watermark = stream::parse_time("2026-10-25 00:50");
    CHECK(read("2026-10-25 02:30", rule::by_watermark) == ms("2026-10-25 00:30"));
    job.clock += 40min;
    CHECK(read("2026-10-25 02:30", rule::by_watermark) == ms("2026-10-25 01:30"));
    CHECK(read("1775225109.0") == afternoon);
    CHECK(r.parse_time("46115.5", {.format = time_format::spreadsheet_days}) ==
          stream::parse_time("2026-04-03 10:00"));
}

} // namespace message_test
