// SPDX-License-Identifier: Apache-2.0
#pragma once

// The consumer whose data write_totals.hpp stores and totals_test.cpp opens. Types, names and the
// ids of tables never change, since stored data has them.

#include "services.hpp"

#include <crdt/g_counter.hpp>
#include <extras/consumer.hpp>

#include <cereal/types/chrono.hpp>

namespace compat {

struct login_totals {
    BOOST_HANA_DEFINE_STRUCT(login_totals, (crdt::g_counter, logins));
    bool operator==(const login_totals&) const = default;
};
struct last_login {
    BOOST_HANA_DEFINE_STRUCT(last_login, (std::chrono::seconds, at));
};
struct login_row {
    BOOST_HANA_DEFINE_STRUCT(login_row, (std::chrono::seconds, at), (std::string, text));
};

/// A compacted topic in memory.
struct login_topic {
    struct login {
        std::chrono::seconds at; ///< after `start`
        std::string user;
    };
    static constexpr stream::timestamp start{1'699'963'200s};
    static constexpr stream::header trace{"trace", "42"};

    /// By partition and offset. These are the records that the stored job has seen.
    std::vector<std::map<std::uint64_t, login>> logins{
        {{0, {-10s, "ann"}}, {1, {10s, "ann"}}, {2, {70s, "bob"}}, {3, {130s, "ann"}}},
        {{0, {5s, "?"}}, {1, {20s, "cy"}}, {2, {30s, "?"}}, {3, {80s, "cy"}}}};
    bool is_complete = false;
    std::map<std::uint32_t, std::uint64_t> next = {};

    std::uint32_t partitions() const { return static_cast<std::uint32_t>(logins.size()); }
    bool ended(std::uint32_t p) { return is_complete && next[p] > logins[p].rbegin()->first; }
    void seek(std::uint32_t p, std::uint64_t offset) { next[p] = offset; }
    std::uint64_t offset_at(std::uint32_t p, stream::timestamp time) const {
        for (const auto& [offset, each] : logins[p])
            if (start + each.at >= time) return offset;
        return logins[p].size();
    }
    std::optional<stream::message> poll_message(std::uint32_t p) {
        const auto found = logins[p].lower_bound(next[p]);
        if (found == logins[p].end()) return std::nullopt;
        const auto& [offset, each] = *found;
        next[p] = offset + 1;
        return stream::message{offset, each.user, each.user, start + each.at, {&trace, 1}};
    }
};

enum class sink_state { up, away };

/// Emits a row for each login and each minute. Destroying it is a crash.
class login_worker {
    extras::host host_;
    login_topic topic_;

public:
    stream::keyed_state state;
    extras::threaded_outbox<login_row> output;
    extras::aggregating_consumer<login_row, login_totals> loop{host_, state, output};
    int closed_windows = 0;

    login_worker(const path& folder, login_topic topic, sink_state sink)
        : host_(named("ann", folder), {.is_ephemeral = true}),
          topic_(std::move(topic)),
          output(
              host_, state, [=] { return extras::sqlite_sink((folder / "out.db").string()); },
              [=](auto& db, const login_row& row) {
                  if (sink == sink_state::away) throw stream::store_failure("the sink is away");
                  db.insert("output", row.at.count(), row.text);
              },
              {.connections = 1}) {
        loop.read("logins", topic_, [this](const auto& login) { on_login(login); },
                  {.starts_at = login_topic::start});
        loop.on_window(1min, [this](auto group, stream::timestamp start, const login_totals& all) {
            const auto count = static_cast<std::uint64_t>(all.logins.value());
            output.emit(group, {since_start(start), std::to_string(count) + " logins"});
            ++closed_windows;
        });
        const auto open_store = [=] { return extras::sqlite((folder / "store.db").string()); };
        loop.start(open_store, {.job = "logins",
                                .key_groups = 2,
                                .interval = 100ms,
                                .head_timeout = 1s,
                                .join_delay = 10ms,
                                .roll_call = 10ms});
    }

    /// A worker that gets new records needs it.
    void open_table() { last_logins_ = state.table<std::string, last_login>(1); }

    /// Also returns at the job's end.
    void run_until(const std::function<bool()>& is_done) {
        const auto deadline = std::chrono::steady_clock::now() + 60s;
        while (!is_done() && loop.step(10ms))
            ensure(std::chrono::steady_clock::now() < deadline, "end the worker's run");
    }
    void run_to_end() {
        run_until([] { return false; });
    }
    /// Waits for the commit of an epoch that begins after this call.
    void commit() {
        run_until([&] { return loop.committed_total().is_here; });
        const std::uint64_t before = loop.committed_total().epoch;
        run_until([&] { return loop.committed_total().epoch > before + 2; });
    }

private:
    static std::chrono::seconds since_start(stream::timestamp time) {
        return std::chrono::floor<std::chrono::seconds>(time - login_topic::start);
    }
    void on_login(const extras::consumer_record& login) {
        if (login.key == "?") return loop.reject(login, "no such user");
        const std::chrono::seconds at = since_start(login.event_time);
        const auto last = std::exchange(last_logins_.value().update(login.group, login.key).at, at);
        output.emit(login.group,
                    {at, std::string(login.key) + " after " + std::to_string(last.count())});

        const auto id = extras::consumer_base<>::id_of(login.group);
        loop.total(login.group).logins.increment(id);
        if (login_totals* minute = loop.window(login.group, login.event_time))
            minute->logins.increment(id);
    }

    std::optional<stream::keyed_table<std::string, last_login>> last_logins_;
};

} // namespace compat
