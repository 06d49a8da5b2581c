// SPDX-License-Identifier: Apache-2.0
// The examples of docs/core/checkpoint-crdt.md, which checkpoint_examples.cpp runs. They play all
// workers on one replica.

// The definitions for the others. Each of 12 key groups counts the records of one input.
namespace example_1 {

using counter = stream::accumulator<crdt::g_counter>;

struct job {
    stream::checkpoint checkpoint;
    stream::plan plan{.generation = 1,
                      .members = {"a", "b", "c"},
                      .owners = {},
                      .acks = stream::ack_policy::majority};
    std::map<std::uint32_t, counter> groups;
    std::map<wire::digest, std::vector<std::byte>> disk; // snapshots by root

    job() {
        checkpoint.set_plan(plan.spread(12));
        for (std::uint32_t group = 0; group < 12; ++group)
            groups.emplace(group, counter("input-" + std::to_string(group)));
    }

    // Processes one record of each of the member's inputs, and submits.
    void run(const std::string& member, std::uint64_t epoch) {
        stream::submission report;
        report.epoch = epoch;
        report.plan = plan.id();
        report.member = member;
        report.root = merkle::chunks::of({}).root(); // no state outside the groups
        for (const std::uint32_t group : plan.groups_of(member)) {
            counter& state = groups.at(group);
            const std::uint64_t begin = state.next();
            state.process(begin, [](auto& count, auto id) { return count.increment(id); });
            const auto bytes = state.checkpoint_bytes();
            const auto root = merkle::chunks::of(bytes).root();
            disk[root] = bytes;
            report.groups.push_back(stream::group_root{group, root, bytes.size()});
            report.offsets[state.partition()] = {begin, state.next()};
        }
        if (checkpoint.submit(report).first != stream::verdict::accepted)
            throw std::runtime_error("the submission was refused");
    }

    void commit(std::uint64_t epoch) {
        for (const auto& member : plan.members) run(member, epoch);
        checkpoint.acknowledge_all(epoch, plan.id(), plan.members);
    }

    // What each member does when it learns of a new plan.
    void restore(const std::string& member) {
        const auto stable = checkpoint.latest_until(plan.from - 1);
        if (!stable || stable->epoch != plan.from - 1)
            throw std::runtime_error("retry when gossip has brought the certificate");
        for (const std::uint32_t group : plan.groups_of(member)) {
            const auto& bytes = disk.at(stable->find_group(group)->root);
            if (!stream::verify_group(*stable, group, bytes))
                throw std::runtime_error("the snapshot is damaged");
            wire::error error;
            groups[group] = counter::resume(bytes, error).value();
        }
    }

    void change_members(const std::vector<std::string>& members) {
        plan = plan.successor(members, checkpoint.latest().value().epoch + 1);
        checkpoint.set_plan(plan);
        for (const auto& member : plan.members) restore(member);
    }
};

} // namespace example_1

// Rescale
namespace example_2 {

void rescale() {
    job all;
    all.commit(1);
    const stream::certificate restored = all.checkpoint.latest().value();

    all.change_members({"a", "b", "c", "d"});
    assert(all.plan.groups_of("d").size() == 3);
    for (const auto& member : all.plan.members) all.run(member, 2);

    const auto first = all.checkpoint.latest_until(all.plan.from, stream::restore_policy::complete);
    if (first && first->plan_id == all.plan.id() &&
        restored.inputs_not_continued_by(*first).empty())
        all.checkpoint.acknowledge_all(first->epoch, first->plan_id, all.plan.members);
    assert(all.checkpoint.status_of(2) == stream::status::stable);
}

} // namespace example_2

// Replace a dead worker
namespace example_3 {

void replace_worker() {
    job all;
    all.commit(1);
    for (const std::uint64_t epoch : {2U, 3U}) { // b has died
        all.run("a", epoch);
        all.run("c", epoch);
    }
    assert(all.checkpoint.missing(2) == std::vector<std::string>{"b"});

    all.change_members({"a", "c", "d"});
    all.commit(2);
    assert(all.checkpoint.latest()->generation == 2);
    assert(all.groups.at(0).state().value() == 2);
}

} // namespace example_3

// Restart all workers
namespace example_4 {

void restart_all() {
    job before;
    before.commit(1);
    before.run("a", 2);
    const std::vector<std::byte> saved = wire::encode(before.checkpoint); // store durably

    job after;
    after.disk = before.disk;
    after.checkpoint.merge(wire::decode<stream::checkpoint>(saved));
    after.plan = *after.checkpoint.plan_for(UINT64_MAX); // the newest
    after.change_members(after.plan.members);
    after.commit(2);
    assert(after.checkpoint.latest()->epoch == 2);
    assert(after.groups.at(0).state().value() == 2);
}

} // namespace example_4

// A global counter
namespace example_5 {

void count_globally(gossip::engine<crdt::g_counter>& engine) {
    counter east("east");
    const auto process_until = [&](std::uint64_t end) {
        const auto count = [](auto& total, auto id) { return total.increment(id); };
        while (east.next() < end) engine.merge_local(east.process(east.next(), count));
    };
    process_until(100);
    const auto snapshot = east.checkpoint_bytes();
    process_until(150); // and then a crash

    wire::error error;
    east = counter::resume(snapshot, error).value();
    engine.merge_local(east.state()); // those who had its deltas may be gone
    process_until(200);
    assert(engine.state().value() == 200);
}

} // namespace example_5
