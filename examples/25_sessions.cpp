// SPDX-License-Identifier: Apache-2.0
// An exactly-once consumer: it drops duplicate clicks, joins them with profiles, and emits each
// user's sessions. Start several, and kill any; `scripts/demo --sessions` does.
//
// Both inputs are CSV, partitioned by user and sorted by time. It reads clicks-N.csv and
// profiles-N.csv into sessions.db, or with --kafka BROKER, topics of those names into a topic.
// There, a message's key is its user, and --skip-history 1 starts at the end of the clicks.
#include <joinery/extras/checkpoints_tool.hpp>
#include <joinery/extras/consumer.hpp>
#include <joinery/extras/csv.hpp>
#include <joinery/extras/sqlite/sqlite.hpp>
#include <joinery/extras/sqlite/sqlite_sink.hpp>
#include <joinery/extras/zlib/logs.hpp>
#ifdef WITH_KAFKA
#include <joinery/extras/kafka/kafka_consumer_group.hpp>
#include <joinery/extras/kafka/kafka_sink.hpp>
#include <joinery/extras/kafka/kafka_source.hpp>
#endif

#include <cereal/types/chrono.hpp> // for the timestamps in a session
#include <chrono>
#include <cstdint>
#include <exception>
#include <iomanip>
#include <iostream>
#include <sstream>
#include <string>
#include <string_view>
#include <thread>

using namespace joinery;
using namespace std::chrono_literals;

constexpr auto retry_window = 10min; // a click may come again for so long
constexpr auto session_gap = 30min;

struct session {
    BOOST_HANA_DEFINE_STRUCT(session, (std::string, user), (std::string, country),
                             (stream::timestamp, first), (stream::timestamp, last),
                             (std::uint64_t, clicks));
};

// The tables, the inputs' offsets and the outbox are checkpointed together.
struct sessionizer {
    extras::host& host;
    stream::keyed_state& state;
    extras::threaded_outbox<session>& output;
    extras::consumer_options options = {};

    extras::consumer<session> loop{host, state, output, options};
    stream::keyed_table<std::string, std::string> countries =
        state.table<std::string, std::string>(1);
    stream::expiring_table<std::string> seen_ids = state.expiring_table<std::string>(2);
    stream::expiring_table<std::string, session> open =
        state.expiring_table<std::string, session>(3);
    std::chrono::milliseconds pause{host.number("pause-ms", 0)}; // for each click, to watch it

    void on_profile(const extras::consumer_record& profile) const {
        countries.put(profile.group, profile.text("user"), std::string(profile.text("country")));
    }

    void on_click(const extras::consumer_record& click) {
        std::this_thread::sleep_for(pause);
        if (click.is_late) return loop.reject(click, "its session may have ended");
        const auto group = click.group;
        const auto now = click.event_time;
        const std::string user(click.text("user")), id(click.text("id"));

        if (seen_ids.contains(group, id)) return;
        seen_ids.update(group, id, now + retry_window);

        session& current = open.update(group, user, now + session_gap);
        if (current.clicks == 0)
            current = {user, countries.find(group, user).value_or("unknown"), now, now, 0};
        current.last = now;
        ++current.clicks;
    }

    void run(auto& profiles, auto& clicks, const stream::checkpointer_options& job,
             extras::consumer_group* for_monitors = nullptr,
             extras::topic_start start = extras::topic_start::beginning) {
        const auto time_of = [](const stream::message& record) { return record.time("at"); };
        const auto forget = [&](auto& tombstone) {
            countries.erase(tombstone.group, tombstone.key);
        };
        // As a table, the profiles do not hold back the sessions' deadlines while none changes.
        loop.read("profiles", profiles, [&](auto& each) { on_profile(each); },
                  {.time_of = time_of, .is_table = true, .on_tombstone = forget});
        loop.read("clicks", clicks, [&](auto& each) { on_click(each); },
                  {.time_of = time_of, .group = for_monitors, .starts_at = start});
        loop.expire(seen_ids);
        loop.expire(open, [&](auto group, auto, auto&, auto& ended) { output.emit(group, ended); });

        loop.start([] { return extras::sqlite("checkpoints.db"); }, job);
        while (loop.step(100ms)) {}
    }
};

void from_files(extras::host& host) {
    const auto files = [](const std::string& name) {
        return extras::csv(
            extras::logs({name + "-0.csv", name + "-1.csv", name + "-2.csv", name + "-3.csv"},
                         {.complete = true, .in_order = true}));
    };
    auto profiles = files("profiles"), clicks = files("clicks");
    const auto open_sink = [] { return extras::sqlite_sink("sessions.db"); };
    open_sink().execute("CREATE TABLE IF NOT EXISTS sessions (user, country, first, last, clicks)");
    const auto insert = [](auto& out, const session& row) {
        out.insert("sessions", row.user, row.country, row.first, row.last, row.clicks);
    };

    stream::keyed_state state;
    extras::threaded_outbox<session> output(host, state, open_sink, insert);
    sessionizer sessions{host, state, output};
    sessions.run(profiles, clicks, {.job = "sessions"});
}

#ifdef WITH_KAFKA
// A row of CSV. It has the time of its last click, so a further job can go by event time.
// Kafka's retention goes by that time too.
void send_session(extras::kafka_transaction& out, const session& row) {
    std::ostringstream value;
    value << std::quoted(row.user, '"', '"') << ',' << std::quoted(row.country, '"', '"') << ','
          << row.first.time_since_epoch().count() << ',' << row.last.time_since_epoch().count()
          << ',' << row.clicks;
    out.send({.topic = "sessions", .key = row.user, .value = value.str(), .timestamp = row.last});
}

void from_kafka(extras::host& host, const std::string& broker) {
    extras::csv profiles(extras::kafka_source(broker, "profiles"),
                         {.columns = {"at", "user", "country"}});
    extras::csv clicks(extras::kafka_source(broker, "clicks"), {.columns = {"at", "user", "id"}});
    extras::kafka_consumer_group group(broker, "clicks", "sessions");
    const auto open_sink = [&] { return extras::kafka_sink(broker, "sessions"); };

    stream::keyed_state state;
    extras::threaded_outbox<session> output(host, state, open_sink, send_session,
                                            {.shares_transactions = true});
    // Topics never end, so the clock moves the watermark of a partition that has become quiet.
    sessionizer sessions{host, state, output, {.idle = 3s}};
    sessions.run(profiles, clicks, {.job = "sessions"}, &group,
                 host.number("skip-history", 0) != 0 ? extras::topic_start::end
                                                     : extras::topic_start::beginning);
}
#endif

int main(int argc, char** argv) try {
    if (argc > 1 && argv[1] == std::string_view("checkpoints")) { // for operators
        extras::sqlite store("checkpoints.db");
        return extras::checkpoints_tool(argc - 1, argv + 1, store, "sessions");
    }
    extras::host host(argc, argv, {.is_ephemeral = true});
#ifdef WITH_KAFKA
    if (const std::string broker = host.argument("kafka", ""); !broker.empty()) {
        from_kafka(host, broker);
        return 0;
    }
#endif
    from_files(host);
    return 0;
} catch (const std::exception& failed) {
    std::cerr << failed.what() << '\n';
    return 1;
}
