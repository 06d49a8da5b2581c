// SPDX-License-Identifier: Apache-2.0
// Outboxes that deliver to the shared broker, with a test in the place of the checkpointer.
#pragma once

#include <doctest/doctest.h>

#include "../../stream/support/journal_keeper.hpp"
#include "kafka_steps.hpp"

#include <extras/kafka/kafka_sink.hpp>
#include <extras/threaded_outbox.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace kafka_broker_test::kafka_outboxes {

namespace extras = joinery::extras;
namespace stream = joinery::stream;
using texts = std::vector<std::string>;

/// Each client of librdkafka has one such thread.
inline std::size_t open_clients() {
    std::size_t count = 0;
    for (const auto& each : std::filesystem::directory_iterator("/proc/self/task")) {
        std::string name;
        std::ifstream(each.path() / "comm") >> name;
        if (name == "rdk:main") ++count;
    }
    return count;
}

struct worker;

/// Its output topic has its name, and one partition.
struct job {
    explicit job(std::string topic) : name(std::move(topic)) {
        extras_test::kafka_producer(broker().address()).make(name);
        for (std::uint32_t group = 0; group < 5; ++group) keeper.journals[group] = {};
    }

    /// Begins a generation, of which only this worker hears.
    void restore(worker& owner, const std::vector<std::uint32_t>& groups);
    /// Commits an epoch, in which each group has a row of its number and this text.
    void commit(worker& owner, const std::string& text);

    /// The committed rows, sorted.
    texts rows() const {
        texts all = values_in(name);
        std::ranges::sort(all);
        return all;
    }
    bool has_row(const std::string& row) const { return std::ranges::count(rows(), row) != 0; }
    std::size_t end_offset() {
        return static_cast<std::size_t>(topics.ask_high_watermark(name, 0));
    }
    /// Each has left a marker. Precondition: none was aborted.
    std::size_t transactions() {
        const std::size_t count = rows().size();
        return end_offset() - count;
    }

    std::string name;
    keyed_support::journal_keeper keeper;
    extras::detail::kafka_topics topics{broker().address(), {}, {}, 30s};
};

struct worker {
    /// No transaction times out, so only fencing ends that of a frozen owner.
    explicit worker(const job& of, std::size_t connections = 2, bool shares = true)
        : worker(of, [&] { return open_sink(of.name); }, connections, shares) {}
    template <std::invocable Open>
    worker(const job& of, Open open, std::size_t connections = 2, bool shares = true)
        : output(host, state, open,
                 [this, topic = of.name](extras::kafka_transaction& out, const std::string& row) {
                     if (row == frozen_at) eventually([this] { return is_thawed.load(); });
                     out.send(topic, row.substr(0, 5), row);
                 },
                 {.connections = connections, .shares_transactions = shares}) {}

    extras::kafka_sink open_sink(const std::string& name) {
        return {address,
                name,
                {.timeout = 30s,
                 .backoff = 50ms,
                 .settings = {{"transaction.timeout.ms", "600000"}},
                 .configure = [this](rd_kafka_conf_t*) { ++started_clients; }}};
    }
    /// That it has ever started.
    int producers() const { return started_clients - 2; }

    void run_until(const std::function<bool()>& holds) {
        const bool is_done = eventually([&] {
            output.advance(*this);
            return holds();
        });
        REQUIRE_MESSAGE(is_done, warnings);
    }
    void deliver() {
        run_until([this] { return output.undelivered_bytes() == 0; });
    }

    void confirm_restore(std::uint64_t) {}
    void confirm_commit(std::uint64_t, std::uint64_t) {}
    void fail(std::uint64_t, const std::string& reason) { FAIL(reason); }

    static constexpr std::array<const char*, 3> arguments{"test", "--listen", "127.0.0.1:0"};

    std::string address = broker().address();
    std::vector<std::uint32_t> groups;
    std::string frozen_at; ///< the row before which its thread stops
    std::atomic<bool> is_thawed = false;
    std::atomic<int> started_clients = 0;
    std::string warnings;
    extras::host host{3,
                      arguments.data(),
                      "",
                      {.logger =
                           [this](const extras::log_record& entry) {
                               if (entry.event == "sink_failed") warnings += entry.message;
                           },
                       .takes_signals = false,
                       .is_ephemeral = true}};
    stream::keyed_state state;
    extras::threaded_outbox<std::string> output;
};

inline void job::restore(worker& owner, const std::vector<std::uint32_t>& groups) {
    keyed_support::restore_event event = keeper.next_generation();
    const auto is_foreign = [&](const auto& each) {
        return std::ranges::count(groups, each.first) == 0;
    };
    std::erase_if(event.journals, is_foreign);
    std::erase_if(event.groups, is_foreign);
    owner.output.suspend(); // as a consumer does while it loads the state
    owner.output.advance(owner);
    keeper.restore(owner.state, event);
    owner.groups = groups;
    owner.output.restore(event);
    owner.run_until([&] { return owner.output.is_restored(); });
}

inline void job::commit(worker& owner, const std::string& text) {
    for (const std::uint32_t group : owner.groups)
        owner.output.emit(group, std::to_string(group) + text);
    keeper.run_epoch(owner.state);
    owner.output.commit(keeper.epoch);
}

} // namespace kafka_broker_test::kafka_outboxes
