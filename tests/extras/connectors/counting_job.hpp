// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../support/scratch.hpp"

#include <crdt/g_counter.hpp>
#include <extras/host.hpp>
#include <stream/source.hpp>
#include <stream/worker.hpp>

#include <csignal>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <unistd.h>
#include <utility>

namespace extras_test {

// A job in one process that counts the records of one partition, and keeps its folder between runs.
class counting_job {
    struct count {
        using batch = std::uint64_t;
        using totals = joinery::crdt::g_counter;
        static void process(batch& records, std::string_view) { ++records; }
        static totals fold(batch records, joinery::crdt::replica_id by, totals before) {
            return before.increment(by, records);
        }
    };

public:
    bool accept_loss = false;
    joinery::stream::job_rules rules = joinery::stream::worker_options().rules;

    // Runs until the input ends, or is sent SIGTERM once it has emitted the total `stop_at`.
    // Returns "20, complete", "10, lacks offsets 10 to 14" or the like.
    template <class Source>
    std::string run(Source&& source, std::uint64_t stop_at = 0) {
        joinery::extras::host host(
            {.name = "anna", .listen = "127.0.0.1:0", .data = folder_.path()});
        joinery::stream::worker<count> worker(
            host.identity(),
            {.copies = 1, .cut_every = 5, .accept_loss = accept_loss, .rules = rules});
        const bool is_complete = host.run(worker, source, [&](const auto& step) {
            if (step.changes.value() == stop_at) ::kill(::getpid(), SIGTERM);
        });
        const auto total = std::to_string(static_cast<std::uint64_t>(worker.total().value()));
        if (is_complete) return total + ", complete";
        if (worker.input_differs()) return total + ", another input";
        const auto why = worker.stopped(0);
        if (!why) return total + ", interrupted";
        return total + (why->missing() ? ", lacks " + why->missing()->text() : ", stopped");
    }

private:
    scratch folder_;
};

// A source whose reader stands still after its first record, while `meanwhile` runs.
template <class Source>
struct overtaken : Source {
    std::function<void()> meanwhile;

    std::optional<joinery::stream::record> poll(std::uint32_t p) {
        const auto found = Source::poll(p);
        if (found && meanwhile) std::exchange(meanwhile, nullptr)();
        return found;
    }
};

} // namespace extras_test
