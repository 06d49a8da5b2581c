// SPDX-License-Identifier: Apache-2.0
// Three workers sum a partition each. They share no store: each has its own disk, and they gossip
// their snapshots beside a stream::checkpoint. One is killed and loses its disk, and the total is
// still exact. docs/core/checkpoint-crdt.md explains it.
#include <joinery/crdt/g_counter.hpp>
#include <joinery/crdt/or_set.hpp>
#include <joinery/crdt/struct.hpp>
#include <joinery/gossip/engine.hpp>
#include <joinery/stream/accumulator.hpp>
#include <joinery/stream/checkpoint.hpp>

#include <chrono>
#include <iostream>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

using namespace joinery;
using namespace std::chrono_literals;
using blob = std::vector<std::byte>;
using accumulator = stream::accumulator<crdt::g_counter>;
using accumulators = std::map<std::string, accumulator>;           // by partition
using snapshot_set = crdt::or_set<std::pair<std::uint64_t, blob>>; // each with its epoch

// The input. Like a Kafka topic, it can be read again from any offset.
const std::vector<std::string> partitions = {"east", "north", "west"};
constexpr std::uint64_t epoch_length = 100;
constexpr std::uint64_t partition_length = 4 * epoch_length;
std::uint64_t read_record(std::uint64_t offset) { return offset + 1; }

// What the workers gossip, and what each keeps on its disk.
struct job {
    stream::checkpoint checkpoint;
    snapshot_set snapshots;
};

// Verifies and decodes all snapshots of a certificate. Returns nothing while one is missing, since
// gossip can bring the certificate first.
std::optional<accumulators> load(const job& state, const stream::certificate& certificate) {
    accumulators loaded;
    wire::error error;
    for (const auto& [epoch, snapshot] : state.snapshots)
        for (const std::string& partition : partitions)
            if (epoch == certificate.epoch && stream::verify(certificate, partition, snapshot))
                loaded[partition] = accumulator::resume(snapshot, error).value();
    if (loaded.size() < partitions.size()) return std::nullopt;
    return loaded;
}

struct worker {
    std::string partition;
    blob& disk; // stands for a file that is replaced atomically and synced
    gossip::engine<job> engine;
    accumulator sum{partition};
    std::uint64_t acknowledged_epoch = 0;
    std::uint64_t stable_epoch = 0;
    std::uint64_t stable_total = 0; // of all partitions

    worker(const gossip::config& config, blob& own_disk)
        : partition(config.name), disk(own_disk), engine(config) {
        if (!disk.empty()) engine.restore(disk);
        engine.catch_up(partitions.size());
    }

    void step() {
        if (!engine.caught_up()) return;
        if (!engine.state().checkpoint.plan_for(1)) set_plan();
        follow_stable_epoch();
        if (sum.next() < partition_length) process_record();
        acknowledge();
        disk = engine.snapshot(); // before the engine sends anything of this step
    }

    void set_plan() {
        stream::plan plan;
        plan.generation = 1;
        plan.members = partitions;
        engine.update(&job::checkpoint,
                      [&](auto& checkpoint, auto) { return checkpoint.set_plan(plan); });
    }

    void process_record() {
        const std::uint64_t value = read_record(sum.next());
        sum.process(sum.next(), [&](auto& state, auto id) { return state.increment(id, value); });
        if (sum.next() % epoch_length == 0) submit(sum.next() / epoch_length);
    }

    void submit(std::uint64_t epoch) {
        const blob snapshot = sum.checkpoint_bytes();
        stream::submission report;
        report.epoch = epoch;
        report.member = partition;
        report.root = merkle::chunks::of(snapshot).root();
        report.bytes = snapshot.size();
        report.offsets[partition] = {sum.next() - epoch_length, sum.next()};

        engine.update(&job::snapshots, [&](auto& snapshots, auto self) {
            return snapshots.add(self, {epoch, snapshot});
        });
        engine.update(&job::checkpoint,
                      [&](auto& checkpoint, auto) { return checkpoint.submit(report).second; });
    }

    // An acknowledgement promises that this worker can restore every partition.
    void acknowledge() {
        const auto complete = engine.state().checkpoint.latest(stream::restore_policy::complete);
        if (!complete || complete->epoch <= acknowledged_epoch) return;
        if (!load(engine.state(), *complete)) return;
        engine.update(&job::checkpoint, [&](auto& checkpoint, auto) {
            return checkpoint.acknowledge(complete->epoch, complete->plan_id, partition).second;
        });
        acknowledged_epoch = complete->epoch;
    }

    // Reads the total of a new stable epoch. After a restart, it also resumes from that epoch.
    void follow_stable_epoch() {
        const auto stable = engine.state().checkpoint.latest();
        if (!stable || stable->epoch <= stable_epoch) return;
        const auto loaded = load(engine.state(), *stable);
        if (!loaded) return;

        crdt::g_counter total;
        for (const auto& [name, each] : *loaded) crdt::merge(total, each.state());
        stable_total = static_cast<std::uint64_t>(total.value());
        stable_epoch = stable->epoch;

        if (sum.next() < loaded->at(partition).next()) {
            sum = loaded->at(partition);
            std::cout << partition << " resumes at offset " << sum.next() << '\n';
        }
        discard_before(*stable);
    }

    void discard_before(const stream::certificate& stable) {
        engine.update(&job::checkpoint,
                      [&](auto& checkpoint, auto) { return checkpoint.raise_floor(stable); });
        for (const auto& each : engine.state().snapshots.elements()) {
            if (each.first >= stable.epoch) continue;
            engine.update(&job::snapshots,
                          [&](auto& snapshots, auto self) { return snapshots.remove(self, each); });
        }
    }
};

// The machines, the network and the clock. A worker's name and address are those of its partition.
struct cluster {
    std::map<std::string, blob> disks;
    std::map<std::string, worker> workers;
    gossip::time_point now;

    void start(const std::string& name) {
        const gossip::config config{.name = name, .seeds = partitions};
        workers.try_emplace(name, config, disks[name]);
    }

    void step() {
        blob buffer(1400);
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
        for (const auto end = now + length; now < end; now += 40ms) step();
    }

    // Prints a worker's stable total, and compares it with one pass over the input to that epoch.
    bool check(const std::string& name, std::uint64_t epoch) const {
        std::uint64_t expected = 0;
        for (std::uint64_t offset = 0; offset < epoch * epoch_length; ++offset)
            expected += partitions.size() * read_record(offset);
        const worker& one = workers.at(name);
        std::cout << name << ": epoch " << one.stable_epoch << " is stable, total "
                  << one.stable_total << ", expected " << expected << '\n';
        return one.stable_total == expected;
    }
};

int main() try {
    cluster demo;
    for (const std::string& name : partitions) demo.start(name);
    demo.run(11s); // a worker processes 25 records a second

    std::cout << "west is killed in epoch 3, and loses its disk\n";
    demo.workers.erase("west");
    demo.disks.erase("west");
    demo.run(10s);
    if (!demo.check("east", 2)) return 1;
    for (const std::string& name : demo.workers.at("east").engine.state().checkpoint.missing(3))
        std::cout << "east: epoch 3 waits for " << name << '\n';

    demo.start("west");
    demo.run(20s);
    for (const std::string& name : partitions)
        if (!demo.check(name, 4)) return 1;
} catch (const std::exception& error) {
    std::cerr << error.what() << '\n';
    return 1;
}
