// SPDX-License-Identifier: Apache-2.0
// Checkpoint aggregation inside your own loop: two workers sum their partitions and agree, without
// a coordinator, on which checkpoint is complete, and which is stable.
#include <joinery/crdt/g_counter.hpp>
#include <joinery/stream.hpp>

#include <array>
#include <iostream>
#include <map>

using namespace joinery;
using accumulator = stream::accumulator<crdt::g_counter>;

struct worker {
    accumulator sum;               // one partition: its offset and its state
    stream::checkpoint known = {}; // a CRDT: what all workers have reported
};

int main() {
    std::array workers{worker{accumulator("east")}, worker{accumulator("west")}};
    const auto broadcast = [&](const stream::checkpoint& delta) { // your network: any order will do
        const auto bytes = wire::encode(delta);
        for (worker& to : workers) crdt::merge(to.known, wire::decode<stream::checkpoint>(bytes));
    };

    stream::plan plan;
    plan.generation = 1;
    plan.members = {"east", "west"};
    broadcast(workers[0].known.set_plan(plan));

    std::map<std::pair<std::uint64_t, std::string>, std::vector<std::byte>> store; // your disks
    for (std::uint64_t epoch = 1; epoch <= 3; ++epoch) {
        for (auto& [sum, known] : workers) {
            const std::uint64_t begin = sum.next();
            while (sum.next() < epoch * 100) // the input, not the clock, ends an epoch
                sum.process(sum.next(), [](auto& n, auto id) { return n.increment(id, 2); });

            const auto bytes = sum.checkpoint_bytes();
            store[{epoch, sum.partition()}] = bytes;

            stream::submission report; // only once the bytes are durable
            report.epoch = epoch;
            report.member = sum.partition();
            report.root = merkle::chunks::of(bytes).root();
            report.bytes = bytes.size();
            report.offsets[sum.partition()] = {begin, sum.next()};
            broadcast(known.submit(report).second);
        }

        const auto plan_id = workers[0].known.plan_for(epoch)->id();
        for (auto& [sum, known] : workers) // complete now; stable once a quorum has the bytes
            broadcast(known.acknowledge(epoch, plan_id, sum.partition()).second);
    }

    // After a crash: any worker names the newest stable checkpoint, and verifies the stored bytes.
    const stream::certificate latest = workers[1].known.latest().value();
    crdt::g_counter total;
    for (const std::string& partition : plan.members) {
        const auto& bytes = store.at({latest.epoch, partition});
        if (!stream::verify(latest, partition, bytes)) return 1;
        wire::error why;
        crdt::merge(total, accumulator::resume(bytes, why).value().state());
    }
    std::cout << "epoch " << latest.epoch << ": " << crdt::to_string(total.value()) << '\n';
    return latest.epoch == 3 && total.value() == 1200 ? 0 : 1;
}
