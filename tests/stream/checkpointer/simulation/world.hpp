// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "cloned_worker.hpp"
#include "processor.hpp"
#include "remote_store.hpp"

#include <testing/network.hpp>

namespace checkpointer_simulation {

/// Workers with real checkpointers, their network and their store. A worker is known by the number
/// of its run. Whatever goes wrong throws.
class world : public stage {
public:
    using run_list = std::vector<std::size_t>;

    explicit world(std::uint64_t seed) : stage(seed), network(random.next(), {.delay_max = 10ms}) {
        network.observe(
            [this](std::size_t node, checkpointer& its) { drain(tenants_[node], its); });
    }
    world(const world&) = delete;
    world& operator=(const world&) = delete;

    stream::checkpointer_options options{
        .job = "job", .key_groups = 10, .inputs = {"a", "b", "c"}, .object_bytes = 256};
    job around;
    testing::network<checkpointer> network;
    remote_store store{*this, around.judge};
    std::map<std::size_t, cloned_worker> clones; ///< by run
    std::set<std::string> causes;                ///< of all generations
    /// Gets a run, and the key of an object.
    std::function<bool(std::size_t, const std::string&)> is_unreadable =
        [](std::size_t, const std::string&) { return false; };
    bool has_store = true, has_seeds = true;
    bool has_chained_seeds = false; ///< a worker knows only the one that started before it
    /// For a commit, while min_members healthy workers reach each other, the store and the sink.
    millis waited{0}, longest_wait{0};

    const head& stored() const { return around.judge.stored(); }
    health state_of(std::size_t run) const { return around.runs[run].state; }
    checkpointer& checkpointer_of(std::size_t run) { return network.engine(around.runs[run].node); }
    run_list members() const {
        run_list all;
        for (const auto& each : stored().members) all.push_back(std::stoul(each.metadata));
        return all;
    }
    run_list those(health state) const {
        run_list all;
        for (std::size_t run = 0; run < around.runs.size(); ++run)
            if (state_of(run) == state) all.push_back(run);
        return all;
    }
    std::size_t any_of(const run_list& runs) { return runs.at(below(runs.size())); }
    bool are_all_members() const {
        return std::ranges::is_permutation(those(health::well), members());
    }
    /// Whether min_members healthy workers reach each other, the store and the sink.
    bool can_commit() const { return has_store && around.has_sink && has_quorum({}); }
    bool have_all_exited() const { return those(health::dead).size() == around.runs.size(); }

    void start(std::size_t count = 1) {
        for (; count > 0; --count) start_on(network.size());
    }
    /// Starts a worker with the job's name and secret, on a copy of the store as it is now.
    void start_on_clone() {
        const std::size_t run = around.runs.size();
        clones[run].store = store.clone();
        start();
        strike(run, health::cloned);
    }
    void lose_object(millis length) {
        const auto& objects = stored().latest().objects;
        if (objects.empty()) return;
        around.has_lost_objects = true;
        // The newer objects of whole groups are soon replaced anyway.
        const auto index =
            static_cast<std::ptrdiff_t>(options.has_journals ? below(objects.size()) : 0);
        store.lose(around.judge.keys.of_object(std::next(objects.begin(), index)->first), length);
    }
    /// Kills a worker, and starts another with its name and address.
    void restart(std::size_t run) {
        strike(run, health::dead);
        start_on(around.runs[run].node);
    }
    /// Only death strikes a worker that is unwell already.
    void strike(std::size_t run, health fault, millis length = forever) {
        process& it = around.runs[run];
        if (it.state == health::dead || (it.state != health::well && fault != health::dead)) return;
        log("node", it.node, "is", wire::name_of(fault));
        ++seen[std::string(wire::name_of(fault))];
        it.state = fault;
        if (fault == health::without_objects) around.has_lost_objects = true; // so it seems to it
        if (fault == health::dead) return network.stop(it.node);
        if (fault == health::leaving) return processors_[run].ask_to_stop(checkpointer_of(run));
        if (fault == health::frozen) network.pause(it.node, length);
        after(length, [this, run, fault] {
            if (state_of(run) != fault) return;
            log("node", around.runs[run].node, "is well");
            around.runs[run].state = health::well;
        });
    }
    void fail(std::size_t run) { processors_[run].fail(checkpointer_of(run), "a task threw"); }
    void add_input(std::size_t run, const std::string& name) {
        processors_[run].add_input(checkpointer_of(run), name);
    }
    /// In one direction.
    void cut(const run_list& senders, const run_list& receivers) {
        for (const std::size_t sender : senders)
            for (const std::size_t receiver : receivers) {
                const std::size_t from = around.runs[sender].node, to = around.runs[receiver].node;
                if (from == to) continue;
                log("cut from", from, "to", to);
                network.cut(from, to);
                around.cuts.emplace(from, to);
            }
    }
    /// In one direction. This cut does not heal.
    void cut_for_good(std::size_t sender, std::size_t receiver) {
        lasting_cuts_.emplace_back(sender, receiver);
        cut({sender}, {receiver});
    }
    void heal() {
        log("the network heals");
        network.heal();
        around.cuts.clear();
        for (const auto& [sender, receiver] : lasting_cuts_) cut({sender}, {receiver});
    }
    /// For has_store and its like.
    void suspend(bool& is_there, millis length) {
        log("an outage of", length.count());
        is_there = false;
        after(length, [&is_there] { is_there = true; });
    }

    void run_for(millis length) {
        for (const millis end = now() + length; now() < end;) step();
    }
    void await(millis limit, const char* otherwise, const std::function<bool()>& holds) {
        for (const millis end = now() + limit; !holds(); step()) expect(now() < end, otherwise);
    }
    void await_commit(millis limit) {
        await(limit, "commits do not resume", [this, epoch = epoch_] { return epoch_ > epoch; });
    }
    /// Ends the inputs, and expects a clean end.
    void finish(millis limit) {
        around.has_input = false;
        await(limit, "a worker never finishes", [this] { return have_all_exited(); });
        expect(stored().is_finished, "the job has not finished");
        around.judge.check_no_garbage();
    }

private:
    static constexpr millis grain = 10ms;

    void start_on(std::size_t node) {
        const std::size_t run = around.runs.size();
        gossip::config settings;
        settings.name = settings.address = "w" + std::to_string(node);
        for (const process& each : around.runs)
            if (has_seeds && each.state != health::dead)
                settings.seeds.push_back("w" + std::to_string(each.node));
        if (has_chained_seeds && !settings.seeds.empty()) settings.seeds = {settings.seeds.back()};
        options.metadata = std::to_string(run);
        checkpointer made(settings, random.next(), options);
        log("node", node, "starts");
        around.runs.push_back({node});
        processors_.emplace_back(*this, around);
        tenants_[node] = run;
        if (node < network.size())
            network.restart(node, std::move(made));
        else
            network.add(settings.address, std::move(made));
        after(between(0ms, processor::period), [this, run] { work(run); });
    }
    void work(std::size_t run) {
        if (state_of(run) == health::dead) return;
        after(processor::period, [this, run] { work(run); });
        if (state_of(run) == health::frozen || state_of(run) == health::hung) return;
        if (state_of(run) == health::cloned) return clones.at(run).step(checkpointer_of(run));
        processors_[run].step(checkpointer_of(run));
        if (!processors_[run].has_exited()) return;
        checkpointer_of(run).leave();
        strike(run, health::dead);
    }

    bool is_denied(std::size_t run, const remote_store::request& asked) const {
        using kind = remote_store::request::kind;
        if (state_of(run) == health::without_store) return true;
        if (asked.what == kind::put) return state_of(run) == health::read_only;
        if (asked.what != kind::get || !asked.key.starts_with(around.judge.keys.of_objects()))
            return false;
        return state_of(run) == health::without_objects || is_unreadable(run, asked.key);
    }
    void drain(std::size_t run, checkpointer& its) {
        if (clones.contains(run)) return;
        while (auto asked = its.poll_request()) {
            const bool is_served = has_store && !is_denied(run, *asked);
            store.send(std::move(*asked), is_served,
                       [this, run](remote_store::request done) { answer(run, std::move(done)); });
        }
        while (const auto entry = its.poll_log()) {
            log("node", around.runs[run].node, entry->message);
            ++seen["logged " + entry->event];
            expect(entry->event != "object_damaged" || around.has_lost_objects,
                   "an object of the last checkpoint is gone");
            expect(entry->event != "message_refused", "a sound message is refused");
            expect(!entry->event.starts_with("commit_lost"), "a sound store has lost a commit");
            expect(entry->event != "store_differs" || !clones.empty(), "one store counts as two");
            if (entry->event == "generation") causes.insert(its.status().cause);
        }
    }
    void answer(std::size_t run, remote_store::request done) {
        if (state_of(run) == health::frozen)
            after(100ms, [this, run, done] { answer(run, done); });
        else if (state_of(run) != health::dead)
            checkpointer_of(run).answered(std::move(done));
    }

    void step() {
        for (millis passed{0}; passed < processor::period; passed += grain) {
            network.run_for(grain);
            advance(grain);
        }
        expect(network.counts().stalled == 0, "a tick leaves another tick due");
        if (stored().is_finished)
            expect(!around.has_input && around.output.size() == around.records(), "output is lost");
        waited = can_commit() ? waited + processor::period : 0ms;
        longest_wait = std::max(longest_wait, waited);
        if (epoch_ == stored().epoch) return;
        epoch_ = stored().epoch;
        log("epoch", epoch_, "is committed:", wire::name_of(stored().kind));
        // An epoch from before a kill is no recovery.
        const auto is_dead = [this](std::size_t run) { return state_of(run) == health::dead; };
        if (std::ranges::none_of(members(), is_dead)) waited = 0ms;
    }
    /// Whether later runs can complete this side.
    bool has_quorum(run_list side) const {
        if (side.size() >= options.min_members) return true;
        for (auto run = side.empty() ? 0 : side.back() + 1; run < around.runs.size(); ++run) {
            const auto is_linked = [&](std::size_t other) { return around.are_linked(run, other); };
            if (state_of(run) != health::well || !std::ranges::all_of(side, is_linked)) continue;
            side.push_back(run);
            if (has_quorum(side)) return true;
            side.pop_back();
        }
        return false;
    }

    std::deque<processor> processors_;
    std::map<std::size_t, std::size_t> tenants_;                    ///< the latest run on each node
    std::vector<std::pair<std::size_t, std::size_t>> lasting_cuts_; ///< from run to run
    std::uint64_t epoch_ = 0;
};

} // namespace checkpointer_simulation
