// SPDX-License-Identifier: Apache-2.0
#pragma once

// A job with windows and a running total, on a consumer_driver.

#include "driver_job.hpp"

#include <crdt/g_counter.hpp>
#include <crdt/g_set.hpp>

#include <concepts>
#include <functional>
#include <stdexcept>

namespace driver_test {

struct totals {
    BOOST_HANA_DEFINE_STRUCT(totals, (crdt::g_counter, clicks), (crdt::g_set<std::string>, users));
    bool operator==(const totals&) const = default;
};
struct fewer_totals {
    BOOST_HANA_DEFINE_STRUCT(fewer_totals, (crdt::g_counter, clicks));
    bool operator==(const fewer_totals&) const = default;
};

/// Its `users` are of another type, and stay empty.
struct other_totals {
    BOOST_HANA_DEFINE_STRUCT(other_totals, (crdt::g_counter, clicks), (crdt::g_counter, users));
    bool operator==(const other_totals&) const = default;
};

struct settings {
    std::uint32_t partitions = 2;
    std::chrono::seconds size = 60s; ///< 0: only the total
    extras::consumer_options timing = {};
    extras::test_checkpoint from = {};
};

/// A row has a window's start, clicks and users.
template <class Totals = totals>
struct windowed_job {
    static constexpr bool has_users = std::same_as<Totals, totals>;

    extras::consumer_driver<std::string, Totals> test;
    extras::consumer_base<Totals>& loop = test.loop();
    extras::test_topic& clicks;
    bool has_windows;
    bool adds_users_to_total = false, throws_once = false;
    std::size_t max_user_bytes = std::string::npos;
    std::function<void()> after_click = [] {};

    explicit windowed_job(const settings& given = {})
        : test(given.from, given.timing),
          clicks(test.topic(given.partitions)),
          has_windows(given.size != 0s) {
        loop.read("clicks", clicks, [this](const consumer_record& click) { on_click(click); });
        if (!has_windows) return;
        loop.on_window(given.size, [this](auto group, timestamp start, const Totals& all) {
            std::string row = text_of(start) + ':' + crdt::to_string(all.clicks.value());
            if constexpr (has_users) row += '/' + std::to_string(all.users.size());
            test.output().emit(group, row);
            if (std::exchange(throws_once, false)) throw std::domain_error("once");
        });
    }
    void on_click(const consumer_record& click) {
        const auto add = [&](Totals& part, bool adds_user) {
            part.clicks.increment(loop.id_of(click.group));
            if constexpr (has_users)
                if (adds_user)
                    part.users.add(loop.id_of(click.group),
                                   std::string(click.key.substr(0, max_user_bytes)));
        };
        add(loop.total(click.group), adds_users_to_total);
        after_click();
        if (!has_windows) return;
        if (Totals* part = loop.window(click.group, click.event_time))
            add(*part, true);
        else
            loop.reject(click, "its window is closed");
    }
    void click(std::uint32_t partition, std::chrono::seconds time, std::string user = "anna") {
        clicks.push(partition, {.key = std::move(user), .timestamp = noon + time});
    }
    void click_everywhere(std::chrono::seconds time) {
        for (std::uint32_t p = 0; p < clicks.partitions(); ++p) click(p, time);
    }
    /// Lets this time pass in steps. Each step has a call of `act`, and then a commit.
    void run_for(std::chrono::seconds length, std::chrono::seconds step, auto act) {
        for (const timestamp end = test.now() + length; test.now() < end;
             test.advance_clock(step)) {
            act(std::chrono::floor<std::chrono::seconds>(test.now() - noon));
            test.commit();
        }
    }
    lines commit() {
        test.commit();
        return take_rows(test);
    }
    crdt::uint128 total() const { return loop.committed_total().value.value().clicks.value(); }
};

} // namespace driver_test
