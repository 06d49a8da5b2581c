// SPDX-License-Identifier: Apache-2.0
// One process of job.hpp: worker start|restart STORE WORKLOAD FOLDER NAME ADDRESS SEED
// A bare reader of its objects: worker keep|drop STORE KEY...
#include "stores.hpp"
#include "workload.hpp"

#include <extras/host.hpp>
#include <extras/shared_checkpointer.hpp>

#include <cstdio>
#include <cstdlib>
#include <exception>
#include <span>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace joinery::bench::checkpoints {
namespace {

/// Submits the workload's epochs, and at least one in each generation. It has no shuffle.
struct processor {
    extras::shared_checkpointer<>& checkpoints;
    workload load;
    checkpointer::restore part = {};

    void operator()(checkpointer::restore& next) {
        entry{"restored", next.generation, next.epoch}.print();
        part = std::move(next);
        checkpoints.confirm_restore(part.generation);
    }
    void operator()(checkpointer::begin& next) {
        const bool is_first = next.epoch == part.epoch + 1;
        if (next.epoch > load.epochs && !is_first) return;
        const bool crashes =
            load.crash_every != 0 && next.epoch % load.crash_every == 0 && !is_first;
        if (crashes && part.self == 0) {
            entry{"crashed", next.generation, next.epoch}.print();
            std::_Exit(0);
        }
        checkpointer::snapshot state = load.snapshot(part, next.epoch);
        const std::uint64_t began = ns_of(), cpu = ns_of(CLOCK_THREAD_CPUTIME_ID);
        if (checkpoints.submit(next.generation, next.epoch, std::move(state)))
            entry{"submit", next.generation, next.epoch, ns_of(CLOCK_THREAD_CPUTIME_ID) - cpu,
                  began}
                .print();
        if (crashes) checkpoints.fail(next.generation, "the first member has crashed");
    }
    void operator()(checkpointer::committed& done) {
        entry{"committed", done.generation, done.epoch}.print();
        require(done.watermark == static_cast<std::int64_t>(done.epoch), "a watermark is wrong");
        // Only now, so that it takes no core from a member that still restores.
        if (done.epoch == part.epoch + 1) {
            load.verify(part);
            entry{"verified", part.generation, part.epoch}.print();
        }
        checkpoints.confirm_commit(done.generation, done.epoch);
    }
    void operator()(checkpointer::stopped& end) { require(false, "stopped: " + end.error); }
    void operator()(auto&) {}
};

stream::checkpointer_options options_of(const workload& load, bool restarts) {
    stream::checkpointer_options made{
        .job = "bench", .key_groups = load.groups, .interval = load.interval};
    if (load.name == each_second.name) return made; // recovery is timed at the defaults
    made.join_delay = 100ms;
    made.roll_call = 100ms;
    made.min_members = restarts || load.crash_every == 0 ? worker_count : worker_count - 1;
    if (restarts) made.head_timeout = 1s;
    return made;
}

void work(const std::vector<std::string>& words) {
    extras::host host({.name = words.at(5),
                       .listen = words.at(6),
                       .seeds = {words.at(7)},
                       .data = words.at(4),
                       .takes_signals = false});
    host.on_event([](const gossip::event& it) {
        if (it.kind == gossip::event_kind::member_down) entry{"member_down"}.print();
    });
    const workload load = workload_named(words[3]);
    extras::shared_checkpointer<> checkpoints(
        host, [&] { return traced_store(words[2]); }, options_of(load, words[1] == "restart"));
    for (processor handle{checkpoints, load};;)
        if (auto event = checkpoints.poll(1s)) std::visit(handle, *event);
}

void read(const std::string& where, std::span<const std::string> keys, bool keeps) {
    const auto store = connect(where);
    std::vector<std::string> values;
    std::uint64_t bytes = 0;
    const std::uint64_t began = ns_of();
    for (const std::string& key : keys) {
        if (!keeps) values.clear();
        bytes += values.emplace_back(store->get(key, {1min}).value.value()).size();
    }
    entry{.what = "read", .value = bytes, .began = began}.print();
    ::pause();
}

} // namespace
} // namespace joinery::bench::checkpoints

int main(int argc, char** argv) try {
    namespace checkpoints = joinery::bench::checkpoints;
    const std::vector<std::string> words(argv, argv + argc);
    if (words.size() < 4) return 2;
    if (words[1] == "keep" || words[1] == "drop")
        checkpoints::read(words[2], std::span(words).subspan(3), words[1] == "keep");
    else
        checkpoints::work(words);
} catch (const std::exception& failed) {
    std::fprintf(stderr, "error: %s\n", failed.what());
    return 1;
}
