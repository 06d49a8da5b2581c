// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <joinery/crdt/g_counter.hpp>
#include <joinery/crdt/hyperloglog.hpp>
#include <joinery/crdt/top.hpp>
#include <joinery/extras/consumer_base.hpp>

#include <cereal/types/chrono.hpp> // for the timestamp in a row

using namespace joinery;
using namespace std::chrono_literals;

struct minute_row {
    BOOST_HANA_DEFINE_STRUCT(minute_row, (stream::timestamp, start), (std::uint64_t, clicks),
                             (std::int64_t, users), (std::string, top_pages));
};

struct totals {
    crdt::g_counter clicks;
    crdt::hyperloglog<std::string> users;
    crdt::sized_top<3, 1024> pages;
};

// Counts clicks by user, and emits each minute's totals over all partitions.
auto define_job(extras::consumer_base<totals>& loop, stream::keyed_state& state,
                stream::outbox<minute_row>& output, auto& clicks) {
    const auto counts = state.table<std::string, std::uint64_t>(1);
    const auto on_click = [&loop, counts](const extras::consumer_record& click) {
        const std::string user(click.text("user")), page(click.text("page"));
        totals* minute = loop.window(click.group, click.event_time); // this group's part
        if (minute == nullptr) return loop.reject(click, "its minute is closed");
        ++counts.update(click.group, user);

        const auto id = loop.id_of(click.group);
        minute->clicks.increment(id);
        minute->users.insert(user);
        minute->pages.insert(id, page);
        loop.total(click.group).clicks.increment(id);
    };
    loop.read("clicks", clicks, on_click, {.time_of = [](auto& each) { return each.time("at"); }});
    loop.on_window(1min, [&output](auto group, stream::timestamp start, const totals& all) {
        output.emit(group, {start, static_cast<std::uint64_t>(all.clicks.value()),
                            std::llround(all.users.value()), all.pages.json()});
    });
    return counts;
}
