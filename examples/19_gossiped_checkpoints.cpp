// SPDX-License-Identifier: Apache-2.0
// Three workers sum a partition each in a loop of their own, and gossip a stream::checkpoint. One
// is killed and restored, and the total is exact. docs/core/checkpoint-crdt.md explains it.
#include <joinery/crdt/g_counter.hpp>
#include <joinery/gossip/engine.hpp>
#include <joinery/stream/accumulator.hpp>
#include <joinery/stream/checkpoint.hpp>

#include <chrono>
#include <iostream>
#include <map>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

using namespace joinery;
using namespace std::chrono_literals;
using accumulator = stream::accumulator<crdt::g_counter>;

// The input. Like a Kafka topic, it can be read again from any offset.
const std::vector<std::string> partitions = {"east", "north", "west"};
constexpr std::uint64_t partition_length = 400;
constexpr std::uint64_t epoch_length = 100;
std::uint64_t read_record(std::uint64_t offset) { return offset + 1; }

// Snapshots by epoch and partition. It stands for durable storage that all workers can read.
using snapshot_store = std::map<std::pair<std::uint64_t, std::string>, std::vector<std::byte>>;

accumulator load(const snapshot_store& store, const stream::certificate& certificate,
                 const std::string& partition) {
    const auto& snapshot = store.at({certificate.epoch, partition});
    if (!stream::verify(certificate, partition, snapshot))
        throw std::runtime_error("the snapshot of " + partition + " is damaged");
    wire::error error;
    return accumulator::resume(snapshot, error).value();
}

struct worker {
    std::string partition;
    snapshot_store& store;
    gossip::engine<stream::checkpoint> engine;
    std::optional<accumulator> sum = {}; // empty after a crash, until it is restored
    std::uint64_t acknowledged = 0;      // an epoch

    void begin_job() {
        stream::plan plan;
        plan.generation = 1;
        plan.members = partitions;
        engine.update([&](auto& checkpoint, auto) { return checkpoint.set_plan(plan); });
        sum.emplace(partition);
    }

    void step() {
        if (!sum) return restore();
        if (sum->next() < partition_length) process_record();
        acknowledge();
    }

    void process_record() {
        const std::uint64_t offset = sum->next();
        const std::uint64_t value = read_record(offset);
        sum->process(offset, [&](auto& state, auto id) { return state.increment(id, value); });
        if (sum->next() % epoch_length == 0 || sum->next() == partition_length)
            submit(offset / epoch_length + 1);
    }

    void submit(std::uint64_t epoch) {
        const std::vector<std::byte> snapshot = sum->checkpoint_bytes();
        store[{epoch, partition}] = snapshot; // durable before it is reported

        stream::submission report;
        report.epoch = epoch;
        report.member = partition;
        report.root = merkle::chunks::of(snapshot).root();
        report.bytes = snapshot.size();
        report.offsets[partition] = {(epoch - 1) * epoch_length, sum->next()};
        engine.update([&](auto& checkpoint, auto) { return checkpoint.submit(report).second; });
    }

    // With a shared store, a complete epoch's snapshots are safe. With a disk for each worker, copy
    // them here first: see stream::transfer.
    void acknowledge() {
        const auto complete = engine.state().latest(stream::restore_policy::complete);
        if (!complete || complete->epoch <= acknowledged) return;
        engine.update([&](auto& checkpoint, auto) {
            return checkpoint.acknowledge(complete->epoch, complete->plan_id, partition).second;
        });
        acknowledged = complete->epoch;
    }

    void restore() {
        const auto stable = engine.state().latest();
        if (!stable) return; // gossip has not brought one yet
        sum = load(store, *stable, partition);
        std::cout << partition << " resumes at offset " << sum->next() << '\n';
    }
};

// The network and the clock. A worker's name and address are those of its partition.
struct cluster {
    snapshot_store store;
    std::map<std::string, worker> workers;
    gossip::time_point now;
    std::uint64_t starts = 0; // each start needs a new incarnation and a new random seed

    worker& start(const std::string& name) {
        ++starts;
        const gossip::config config{.name = name, .incarnation = starts, .seeds = partitions};
        return workers.emplace(name, worker{name, store, {config, starts}}).first->second;
    }

    void step() {
        std::vector<std::byte> buffer(1400);
        for (auto& [name, each] : workers) {
            each.engine.tick(now);
            each.step();
            while (const auto out = each.engine.poll_outgoing(buffer)) {
                if (!workers.contains(out->to)) continue;
                workers.at(out->to).engine.receive(name, std::span(buffer).first(out->size), now);
            }
        }
    }

    void run(gossip::duration length) {
        for (const auto end = now + length; now < end; now += 10ms) step();
    }

    // Prints and returns the total of the newest checkpoint that one worker knows to be stable.
    std::uint64_t report(const std::string& name) const {
        const stream::certificate stable = workers.at(name).engine.state().latest().value();
        crdt::g_counter sums;
        for (const std::string& partition : partitions)
            crdt::merge(sums, load(store, stable, partition).state());
        const auto total = static_cast<std::uint64_t>(sums.value());
        std::cout << name << ": epoch " << stable.epoch << " is stable, total " << total << '\n';
        return total;
    }
};

int main() try {
    cluster job;
    for (const std::string& name : partitions) job.start(name).begin_job();
    job.run(2500ms);

    std::cout << "west is killed at offset " << job.workers.at("west").sum->next() << '\n';
    job.workers.erase("west");
    job.run(5s);
    job.report("east");
    for (const std::string& name : job.workers.at("east").engine.state().missing(3))
        std::cout << "east: epoch 3 waits for " << name << '\n';

    job.start("west");
    job.run(10s);

    std::uint64_t expected = 0;
    for (std::uint64_t offset = 0; offset < partition_length; ++offset)
        expected += partitions.size() * read_record(offset);
    for (const std::string& name : partitions)
        if (job.report(name) != expected) return 1;
    std::cout << "one pass over the input gives " << expected << '\n';
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
