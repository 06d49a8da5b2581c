// SPDX-License-Identifier: Apache-2.0
#pragma once

// The consumer whose data write_waits.hpp stores and waits_test.cpp opens. Types, names and the
// number of the drop never change, since stored data has them.

#include "totals.hpp"

namespace compat {

/// login_totals with a further field.
struct wider_totals {
    BOOST_HANA_DEFINE_STRUCT(wider_totals, (crdt::g_counter, logins), (crdt::g_counter, letters));
    bool operator==(const wider_totals&) const = default;
};

/// Partition 1 has handed out nothing yet.
struct quiet_topic : login_topic {
    /// Partition 0 has logins at these times.
    explicit quiet_topic(const std::vector<std::chrono::seconds>& times) {
        logins = {{}, {}};
        for (const std::chrono::seconds at : times)
            logins[0].insert({logins[0].size(), {at, "ann"}});
    }

    bool caught_up(std::uint32_t p) { return logins[p].lower_bound(next[p]) == logins[p].end(); }
    /// The search by time ends too early, so the job has to remember which records to skip.
    std::uint64_t offset_at(std::uint32_t, stream::timestamp) const { return 0; }
    std::uint64_t stable_end(std::uint32_t) const { return 2; }
};

/// Emits a row for each window. Destroying it is a crash.
template <class Totals>
class waiting_worker {
    extras::host host_;
    stream::keyed_state state_;
    extras::threaded_outbox<login_row> output_;
    path store_;

public:
    static constexpr std::chrono::milliseconds period{100};

    quiet_topic topic;
    extras::aggregating_consumer<login_row, Totals> loop;
    int closed_windows = 0;
    int periodic_calls = 0;

    waiting_worker(const path& folder, quiet_topic input, std::chrono::milliseconds idle)
        : host_(named("ann", folder), {.is_ephemeral = true}),
          output_(
              host_, state_, [=] { return extras::sqlite_sink((folder / "out.db").string()); },
              [](auto& db, const login_row& row) { db.insert("output", row.at.count(), row.text); },
              {.connections = 1}),
          store_(folder / "store.db"),
          topic(std::move(input)),
          loop(host_, state_, output_, {.idle = idle}) {
        loop.read("logins", topic, [this](const auto& login) { on_login(login); },
                  {.starts_at = login_topic::start});
        loop.every(period, [this](std::uint32_t) { ++periodic_calls; });
        loop.drop_totals(2);
    }

    /// A size other than a minute holds from the third minute on.
    void start(std::chrono::minutes window_size) {
        loop.on_window(window_size, [this](auto group, stream::timestamp from, const Totals& all) {
            const auto at = std::chrono::floor<std::chrono::seconds>(from - login_topic::start);
            const auto count = static_cast<std::uint64_t>(all.logins.value());
            output_.emit(group, {at, std::to_string(count) + " logins"});
            ++closed_windows;
        });
        if (window_size != 1min) loop.resize_windows(1min, login_topic::start + 2min);

        const auto open_store = [file = store_.string()] { return extras::sqlite(file); };
        loop.start(open_store, {.job = "waits",
                                .key_groups = 2,
                                .interval = 100ms,
                                .head_timeout = 1s,
                                .join_delay = 10ms,
                                .roll_call = 10ms});
    }

    /// Also returns at the job's end.
    void run_until(const std::function<bool()>& is_done) {
        const auto deadline = std::chrono::steady_clock::now() + 60s;
        while (!is_done() && loop.step(10ms))
            ensure(std::chrono::steady_clock::now() < deadline, "end the worker's run");
    }
    void run_until_committed(std::uint64_t logins) {
        run_until([&] {
            const auto total = loop.committed_total().value;
            return total && total->logins.value() == logins;
        });
    }

private:
    void on_login(const extras::consumer_record& login) {
        const auto id = extras::consumer_base<>::id_of(login.group);
        Totals& total = loop.total(login.group);
        total.logins.increment(id);
        if constexpr (std::same_as<Totals, wider_totals>)
            total.letters.increment(id, login.key.size());
        if (Totals* window = loop.window(login.group, login.event_time))
            window->logins.increment(id);
    }
};

} // namespace compat
