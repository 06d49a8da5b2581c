// SPDX-License-Identifier: Apache-2.0
#pragma once

// The consumer whose data write_consumers.hpp stores and consumers_test.cpp opens. Types, names and
// the ids of tables never change, since stored data has them.

#include "services.hpp"

#include <extras/consumer.hpp>
#include <stream/checkpoint_store.hpp>

#include <atomic>
#include <fstream>

namespace compat {

struct click_count {
    BOOST_HANA_DEFINE_STRUCT(click_count, (std::uint64_t, clicks));
};

/// Appends a click at so many seconds after noon. Precondition: `second` has two digits.
inline void log_click(const path& folder, int second, const std::string& user) {
    std::ofstream(folder / "clicks.csv", std::ios::app)
        << "2023-11-14T12:00:" << second << "Z," << user << '\n';
}

/// One table of each kind. Every entry shows in a row by the end of the input.
class click_tables {
public:
    click_tables(stream::keyed_state& state, extras::threaded_outbox<std::string>& output)
        : counts_(state.table<std::string, click_count>(1)),
          users_by_time_(state.ordered_table<std::string, std::string>(2)),
          reminders_(state.timers<std::string>(3)),
          sessions_(state.expiring_table<std::string, click_count>(4)),
          output_(output) {}

    /// Emits the user's count, and the users of all clicks so far.
    void add(const extras::consumer_record& click) {
        const std::string user(click.text("user"));
        if (click.is_late) {
            output_.emit(click.group, user + " is late");
            return;
        }
        const std::uint64_t count = ++counts_.update(click.group, user).clicks;
        users_by_time_.update(click.group, click.text("at")) = user;
        if (count == 1) reminders_.set(click.group, click.event_time + 1h, user);
        ++sessions_.update(click.group, user, click.event_time + 1min).clicks;

        std::string row = user + ' ' + std::to_string(count) + ':';
        users_by_time_.scan(click.group, {}, {},
                            [&](const auto&, const std::string& each) { row += ' ' + each; });
        output_.emit(click.group, row);
    }

    void handle_timers(extras::consumer<std::string>& loop) {
        loop.on_timer(reminders_, [this](auto group, auto, const std::string& user) {
            output_.emit(group, "remind " + user);
        });
        loop.expire(sessions_, [this](auto group, auto, const auto& user, const auto& session) {
            output_.emit(group, user + " left after " + std::to_string(session.clicks));
        });
    }

private:
    stream::keyed_table<std::string, click_count> counts_;
    stream::ordered_table<std::string, std::string> users_by_time_;
    stream::timer_table<std::string> reminders_;
    stream::expiring_table<std::string, click_count> sessions_;
    extras::threaded_outbox<std::string>& output_;
};

/// How a run of the consumer ends.
enum class run_end {
    stop,     ///< in order, once a row is delivered
    crash,    ///< without a last epoch, once the sink has refused a committed row
    finished, ///< at the end of the log, which fires all timers
};

/// Runs one worker over clicks.csv, and returns how many records it has handled. The sink only
/// appends, so a row written twice shows.
inline int run_consumer(const path& folder, run_end end) {
    const auto open_sink = [&] { return extras::sqlite_sink((folder / "out.db").string()); };
    open_sink().execute("CREATE TABLE IF NOT EXISTS output (line TEXT)");
    std::atomic<bool> has_output = false;
    const auto write_row = [&](auto& db, const std::string& row) {
        has_output = true;
        if (end == run_end::crash) throw stream::store_failure("the sink is away");
        db.insert("output", row + '\n');
    };

    extras::host host(named("ann", folder), {.is_ephemeral = true});
    stream::keyed_state state;
    extras::threaded_outbox<std::string> output(host, state, open_sink, write_row,
                                                {.connections = 1});
    click_tables tables(state, output);
    extras::csv source(
        extras::logs({(folder / "clicks.csv").string()}, {.complete = end == run_end::finished}));

    int handled = 0;
    const auto on_click = [&](const extras::consumer_record& click) {
        tables.add(click);
        ++handled;
    };
    extras::consumer loop(host, state, output);
    loop.read("clicks", source, on_click,
              {.time_of = [](const stream::message& click) { return click.time("at"); }});
    tables.handle_timers(loop);
    const auto open_store = [&] { return extras::sqlite((folder / "store.db").string()); };
    loop.start(open_store, {.job = "clicks",
                            .key_groups = 2,
                            .interval = 100ms,
                            .head_timeout = 1s,
                            .join_delay = 10ms,
                            .roll_call = 10ms});

    const auto deadline = std::chrono::steady_clock::now() + 60s;
    while (loop.step(10ms)) {
        ensure(std::chrono::steady_clock::now() < deadline, "end the consumer's run");
        if (has_output && end == run_end::crash) break;
        if (has_output && end == run_end::stop) loop.checkpoints().stop();
    }
    return handled;
}

} // namespace compat
