// SPDX-License-Identifier: Apache-2.0
// Zones and local windows, against the C library.
#include <doctest/doctest.h>

#include <extras/cctz/locate_zone.hpp>
#include <stream/parse_time.hpp>
#include <stream/window_options.hpp>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <stdexcept>
#include <string>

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
    for (const char* name : {"", "Berlin", "Europe", "libc:localtime"})
        CHECK_THROWS_AS(locate_zone(name), std::invalid_argument);
    CHECK_THROWS_AS(stream::time_zone(24h), std::invalid_argument);
    CHECK_THROWS_AS(stream::time_zone().add(summer, 1h).add(summer + 47h, 0h),
                    std::invalid_argument);
}

} // namespace locate_zone_test
