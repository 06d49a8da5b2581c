// SPDX-License-Identifier: Apache-2.0
// Zones and local windows, against the C library, date and zic.
#include <doctest/doctest.h>

#include <extras/cctz/locate_zone.hpp>
#include <stream/detail/live/window_digest.hpp>
#include <stream/message.hpp>
#include <stream/parse_time.hpp>
#include <stream/window_options.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "../support/scratch.hpp"

namespace locate_zone_test {

namespace {

using namespace std::chrono_literals;
namespace stream = joinery::stream;
using joinery::extras::locate_zone;
using stream::timestamp;

class libc_zone {
public:
    explicit libc_zone(const char* name) {
        if (const char* set = std::getenv("TZ")) before_ = set;
        setenv("TZ", name, 1);
        tzset();
    }
    libc_zone(const libc_zone&) = delete;
    libc_zone& operator=(const libc_zone&) = delete;
    ~libc_zone() {
        static_cast<void>(before_ ? setenv("TZ", before_->c_str(), 1) : unsetenv("TZ"));
        tzset();
    }

    timestamp to_local(timestamp time) const {
        const auto seconds = static_cast<std::time_t>(time.time_since_epoch() / 1s);
        std::tm parts{};
        localtime_r(&seconds, &parts);
        return time + std::chrono::seconds(parts.tm_gmtoff);
    }

private:
    std::optional<std::string> before_;
};

struct change {
    const char* zone;
    const char* day;
};
constexpr change changes[] = {
    {"Europe/Berlin", "2025-03-30"},       {"Europe/Berlin", "2025-10-26"},
    {"America/Sao_Paulo", "2018-11-04"},   // no midnight
    {"America/Havana", "2024-11-03"},      // two midnights
    {"America/St_Johns", "2006-10-29"},    // back into the day before
    {"Australia/Lord_Howe", "2024-04-07"}, // half an hour
    {"Asia/Kathmandu", "1986-01-01"},      // a quarter
    {"Antarctica/Troll", "2024-03-31"},    // two hours
    {"Pacific/Apia", "2011-12-30"},        // a day is missing
    {"Pacific/Kwajalein", "1969-09-30"},   // 23 hours repeat
};

/// One name of each zone that has differed from the others since 1970.
std::vector<std::string> all_zones() {
    std::vector<std::string> all;
    std::ifstream table("/usr/share/zoneinfo/zone1970.tab");
    for (std::string line; std::getline(table, line);) {
        if (line.starts_with('#')) continue;
        line.erase(0, line.find('\t', line.find('\t') + 1) + 1);
        all.push_back(line.substr(0, line.find('\t')));
    }
    REQUIRE(all.size() > 300);
    return all;
}

void shell(const std::string& command) { REQUIRE(std::system(command.c_str()) == 0); }

timestamp read_in(const char* zone, std::string_view text, std::string_view pattern = {},
                  stream::job_rules rules = stream::job_rules::v0_5) {
    stream::detail::event_clock job{.windows = {.zone = locate_zone(zone)}, .rules = rules};
    return stream::message{.job_clock = &job}.parse_time(
        text, {.pattern = pattern, .ambiguous = stream::ambiguous_time::reject});
}

} // namespace

TEST_CASE("local times and panes around odd transitions are those of the C library") {
    for (const change& each : changes) {
        INFO(std::string(each.zone));
        const libc_zone oracle(each.zone);
        const stream::time_zone* zone = locate_zone(each.zone);
        const timestamp day = stream::parse_time(each.day);
        for (const auto pane : {2h, 8h, 24h}) {
            const stream::window_options windows{.size = pane, .zone = zone};
            const auto number = [&](timestamp local) { return (local - day + 240h) / pane; };
            timestamp shown = oracle.to_local(day - 72h); // the latest so far
            timestamp start = windows.floor(day - 72h);
            for (timestamp time = day - 72h; time < day + 72h; time += 15min) {
                const timestamp local = oracle.to_local(time);
                REQUIRE(zone->to_local(time) == local);
                if (local > shown) REQUIRE(zone->to_utc(local) == time);
                if (number(local) > number(shown)) {
                    REQUIRE(windows.pane_end(time - 1ms) == time);
                    REQUIRE(windows.window_start(time) == start);
                    start = time;
                }
                REQUIRE(windows.floor(time) == start);
                shown = std::max(shown, local);
            }
        }
    }
}

TEST_CASE("a pane stays until its last sliding window, and short panes keep their length") {
    for (const change& each : changes)
        for (const auto pane : {15min, 60min, 120min, 1440min}) {
            INFO(std::string(each.zone), " ", pane.count());
            const stream::window_options windows{
                .size = 3 * pane, .slide = pane, .zone = locate_zone(each.zone)};
            const timestamp day = stream::parse_time(each.day);
            for (timestamp end = windows.floor(day - 96h); end < day + 48h;
                 end = windows.pane_end(end)) {
                const timestamp last = windows.last_window_end(end);
                REQUIRE(windows.window_start(last) < end);
                REQUIRE(windows.window_start(windows.pane_end(last)) >= end);
                REQUIRE(last - end <= windows.reach());
                if (pane == 15min) REQUIRE(windows.pane_end(end) == end + pane);
            }
        }
    const stream::window_options hours{.size = 1h, .zone = locate_zone("Asia/Kolkata")};
    CHECK(hours.floor(stream::parse_time("2025-07-01 12:00")) ==
          stream::parse_time("2025-07-01 11:30"));
}

TEST_CASE("a zone's rules go on behind its table, and an unknown name throws") {
    const timestamp summer = stream::parse_time("2150-07-01");
    CHECK(locate_zone("Europe/Berlin")->to_local(summer) == summer + 2h);
    CHECK(locate_zone("UTC")->to_local(summer) == summer);
    CHECK(locate_zone("Fixed/UTC+01:00:00")->to_local(summer) == summer + 1h);
    for (const char* name : {"", "Berlin", "Europe", "libc:localtime", "zone.tab", "right/UTC"})
        CHECK_THROWS_AS(locate_zone(name), std::invalid_argument);
    CHECK_THROWS_AS(stream::time_zone(24h), std::invalid_argument);
    CHECK_THROWS_AS(stream::time_zone().add(summer, 1h).add(summer + 47h, 0h),
                    std::invalid_argument);
}

TEST_CASE("a job reads what date writes in its zone, in both seasons and in the repeated hour") {
    const extras_test::scratch folder;
    const std::string asked = folder.path() / "asked";
    const std::string written = folder.path() / "written";
    const timestamp since = stream::parse_time("2023-01-01");
    for (const std::string& zone : all_zones()) {
        std::vector<timestamp> times;
        for (const char* day : {"1975-01-15", "1975-07-15", "1994-01-15", "1994-07-15",
                                "2012-01-15", "2026-01-15", "2026-07-15"})
            times.push_back(stream::parse_time(day) + 12h);
        for (const auto& each : locate_zone(zone)->transitions())
            if (each.at > since && each.at < since + 24h * 730)
                times.insert(times.end(), {each.at - 1s, each.at});
        std::ofstream list(asked);
        for (const timestamp time : times) list << '@' << time.time_since_epoch() / 1s << '\n';
        list.close();
        std::string command = "LC_ALL=C TZ=" + zone;
        shell(command.append(" date -f ").append(asked).append(" > ").append(written));
        std::ifstream lines(written);
        for (const timestamp time : times) {
            std::string line;
            std::getline(lines, line);
            INFO(zone, ": ", line);
            CHECK_NOTHROW(CHECK(read_in(zone.c_str(), line) == time));
            CHECK_NOTHROW(CHECK(read_in(zone.c_str(), line, "%a %b %e %T %Z %Y") == time));
        }
    }
}

TEST_CASE("a zone's names count within a year of their use, and then the common ones") {
    const auto utc = [](const char* text) { return stream::parse_time(text); };
    CHECK(read_in("Europe/London", "2026-01-15 12:00 bst") == utc("2026-01-15 11:00"));
    CHECK(read_in("Europe/London", "2026-07-15 12:00 GMT+2") == utc("2026-07-15 10:00"));
    CHECK(read_in("Europe/London", "2026-07-15 12:00 BST +0100", "%F %R %Z %z") ==
          utc("2026-07-15 11:00"));
    CHECK(read_in("Asia/Manila", "2026-07-15 12:00 PDT") == utc("2026-07-15 19:00"));
    CHECK_THROWS_AS(read_in("Europe/London", "2026-01-15 12:00 CST"), stream::bad_field);
    CHECK_THROWS_AS(read_in("Asia/Seoul", "2026-07-15 12:00 KDT"), stream::bad_field);
    // The clocks went back, and the name stayed.
    CHECK(read_in("Europe/Moscow", "2014-10-26 00:30 MSK") == utc("2014-10-25 20:30"));
    CHECK(read_in("Europe/Moscow", "2014-10-26 02:30 MSK") == utc("2014-10-25 23:30"));
    CHECK_THROWS_AS(read_in("Europe/Moscow", "2014-10-26 01:30 MSK"), stream::bad_field);
}

TEST_CASE("a job of 0.4 knows only the common abbreviations") {
    constexpr auto old = stream::job_rules::v0_4;
    CHECK(read_in("Asia/Manila", "2026-01-15 12:00 PST", {}, old) ==
          stream::parse_time("2026-01-15 20:00"));
    CHECK_THROWS_AS(read_in("America/Chicago", "2026-01-15 12:00 CST", {}, old), stream::bad_field);
}

TEST_CASE("slim files give the rules that the C library reads in them") {
    const extras_test::scratch folder;
    const std::string own = folder.path() / "own.zi";
    std::ofstream(own) << "Rule Fixed 2000 max - Mar 21 0:00 1:00 D\n"
                          "Rule Fixed 2000 max - Sep 21 0:00 0 S\n"
                          "Zone Fixed_Days 3:30 - XST 1990\n 3:30 Fixed X%sT\n";
    shell("PATH=$PATH:/usr/sbin zic -b slim -d " + folder.path().string() +
          " /usr/share/zoneinfo/tzdata.zi " + own);
    std::vector<std::string> names = all_zones();
    names.emplace_back("Fixed_Days");
    const timestamp end = stream::parse_time("2200-01-01");
    for (const std::string& name : names) {
        INFO(name);
        const std::string file = folder.path() / name;
        const libc_zone oracle(file.c_str());
        const stream::time_zone* zone = nullptr;
        CHECK_NOTHROW(zone = locate_zone(file));
        if (zone == nullptr) continue;
        std::vector<timestamp> times;
        for (const auto& each : zone->transitions().subspan(1))
            times.insert(times.end(), {each.at - 1s, each.at});
        for (timestamp time; time < end; time += 24h * 61) times.push_back(time);
        CHECK(std::ranges::count_if(times, [&](timestamp time) {
                  return zone->to_local(time) != oracle.to_local(time);
              }) == 0);
    }
}

TEST_CASE("the rule of a file begins behind its last transition, also if that changes nothing") {
    // As in Riga's slim file: no summer time in 2000, and the rule from 2001 on.
    using namespace std::string_literals;
    const auto number = [](std::uint64_t value, unsigned size) {
        std::string bytes;
        while (size-- > 0) bytes += static_cast<char>(value >> (8 * size));
        return bytes;
    };
    const auto table = [&](unsigned time_size) {
        return "TZif2" + std::string(27, '\0') + number(3, 4) + number(2, 4) + number(9, 4) +
               number(922'582'800, time_size) + number(941'331'600, time_size) +
               number(978'386'400, time_size) + "\1\0\0"s + number(7200, 4) + "\0\0"s +
               number(10'800, 4) + "\1\4EET\0EEST\0"s;
    };
    const std::string whole = table(4) + table(8) + "\nEET-2EEST,M3.5.0/3,M10.5.0/4\n";
    const extras_test::scratch folder;
    const std::string file = folder.path() / "Riga";
    for (std::size_t size = 0; size < whole.size(); ++size) {
        std::ofstream(file + std::to_string(size), std::ios::binary) << whole.substr(0, size);
        CHECK_THROWS_AS(locate_zone(file + std::to_string(size)), std::invalid_argument);
    }
    std::ofstream(file, std::ios::binary) << whole;
    for (const auto& [day, offset] :
         {std::pair{"1999-07-01", 3h}, {"2000-07-01", 2h}, {"2001-07-01", 3h}}) {
        const timestamp time = stream::parse_time(day);
        CHECK(locate_zone(file)->to_local(time) == time + offset);
    }

    const stream::time_zone* misread = joinery::extras::detail::reading_of_0_4(file);
    REQUIRE(misread != nullptr);
    const stream::window_options days{.size = 24h, .zone = locate_zone(file)};
    const std::uint64_t of_0_4 = stream::detail::digest_of({.size = 24h, .zone = misread});
    CHECK(stream::detail::is_digest_of(of_0_4, days, stream::job_rules::v0_4));
    CHECK(!stream::detail::is_digest_of(of_0_4, days, stream::job_rules::v0_5));
}

} // namespace locate_zone_test
