// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "aggregating_program.hpp"

#include <stream/checkpoint_store.hpp>
#include <testing/memory_store.hpp>
#include <testing/network.hpp>

namespace consumer_simulation {

/// Which program a worker runs.
struct version {
    bool is_newer = false; ///< it reads "audit"
    bool has_aggregates = false;
    bool has_new_field = false; ///< in its totals

    friend bool operator==(const version&, const version&) = default;
};

/// Neither option, warm_up_timeout alone, or also has_failover_copies.
enum class copies : std::uint8_t { none, for_rescales, for_failover };

/// Consumers with real checkpointers, their network, store and sink. A worker's number is that of
/// its node. Whatever goes wrong throws.
class world : public stage {
public:
    static constexpr millis step_period = 20ms;
    static constexpr millis store_latency = 30ms; ///< the most, each way

    struct process {
        std::unique_ptr<worker> program;
        version runs;
        bool is_dead = false, is_leaving = false, has_store = true;
        bool can_read_objects = true;
        bool warms_up = false;
        millis frozen_until{0};
    };

    explicit world(std::uint64_t seed)
        : stage(seed), network(random.next(), {.delay_max = 10ms}), store_(random.next()) {
        network.observe([this](std::size_t node, network_node& its) { drain(node, its); });
    }
    world(const world&) = delete;
    world& operator=(const world&) = delete;
    ~world() = default;

    stream::checkpointer_options options{.job = "job", .key_groups = 5};
    job around;
    ledger commits{*this, around};
    oracle sink{*this, around, commits};
    sink_link link{sink, commits};
    testing::network<network_node> network;
    std::deque<process> workers;
    bool has_store = true;

    std::vector<std::size_t> running() const {
        std::vector<std::size_t> all;
        for (std::size_t node = 0; node < workers.size(); ++node)
            if (!workers[node].is_dead && !workers[node].is_leaving) all.push_back(node);
        return all;
    }
    static std::string name_of(std::size_t node) { return "w" + std::to_string(node); }
    stream::checkpointer_status status_of(std::size_t node) const {
        return network.engine(node).status();
    }
    bool has_copies() const {
        return std::ranges::any_of(
            running(), [this](std::size_t node) { return status_of(node).copied_groups != 0; });
    }
    bool have_all_exited() const { return std::ranges::all_of(workers, &process::is_dead); }
    /// Whether a worker's /status has a problem of this event whose text has these words.
    bool shows(const std::string& event, const std::string& words) const {
        for (const std::size_t node : running())
            for (const auto& problem : workers[node].program->status().problems)
                if (problem.event == event && problem.text.find(words) != std::string::npos)
                    return true;
        return false;
    }

    /// For the workers that start from now on.
    void set_copies(copies kept, millis timeout) {
        options.warm_up_timeout.reset();
        if (kept != copies::none) options.warm_up_timeout = timeout;
        options.has_failover_copies = kept == copies::for_failover;
        log("new workers have copies of kind", static_cast<int>(kept), "within", timeout.count());
    }
    void start(version runs) {
        const std::size_t node = workers.size();
        gossip::config settings;
        settings.name = settings.address = name_of(node);
        for (const std::size_t other : running()) settings.seeds.push_back(name_of(other));
        process& added = workers.emplace_back(process{.program = {}, .runs = runs});
        added.warms_up = options.warm_up_timeout.has_value();
        if (runs.has_new_field)
            added.program = std::make_unique<aggregating_program<canary_totals>>(
                *this, around, link, runs.is_newer);
        else if (runs.has_aggregates)
            added.program =
                std::make_unique<aggregating_program<totals>>(*this, around, link, runs.is_newer);
        else if (runs.is_newer)
            added.program = std::make_unique<program<newer_row>>(*this, around, link, true);
        else
            added.program = std::make_unique<program<older_row>>(*this, around, link, false);
        if (runs.is_newer) note_audit_history();
        log("node", node, "starts", runs.is_newer ? "the newer program" : "the older program",
            runs.has_aggregates ? "with aggregates" : "");
        network.add(settings.address, added.program->make_node(settings, options));
        after(between(0ms, step_period), [this, node] { work(node); });
    }
    void kill(std::size_t node) {
        log("node", node, "ends");
        workers[node].is_dead = true;
        network.stop(node);
    }
    void stop(std::size_t node) {
        if (workers[node].is_dead) return;
        log("node", node, "is asked to stop");
        workers[node].is_leaving = true;
        network.engine(node).stop();
    }
    void freeze(std::size_t node, millis length) {
        log("node", node, "freezes for", length.count());
        workers[node].frozen_until = std::max(workers[node].frozen_until, now() + length);
        network.pause(node, length);
    }
    /// For has_store and its like.
    void suspend(bool& is_there, millis length) {
        is_there = false;
        after(length, [&is_there] { is_there = true; });
    }

    /// Pins the latest checkpoint, unless there is none or the last savepoint is still needed.
    bool pin() {
        if (head_.checkpoints.empty() || commits.savepoint()) return false;
        commits.pin(admin().pin(savepoint_name));
        return true;
    }
    /// The tool refuses that while an object of the savepoint is lost.
    void roll_back() {
        if (!admin().verify(savepoint_name).empty()) return;
        log("rollback to epoch", admin().roll_back(savepoint_name));
        commits.roll_back();
        sink.roll_back();
        const std::optional<std::int64_t> former = head_.last_watermark();
        head_ =
            stream::detail::checkpointing::decode_head(store_.get(keys().of_head()).value.value());
        commits.rollback_generation = head_.generation;
        ++seen["completed rollback"];
        if (has_copies()) ++seen["rollback with copies"];
        if (head_.last_watermark() < former) ++seen["rollback of the watermark"];
    }
    void unpin() {
        admin().unpin(savepoint_name);
        commits.unpin();
        sink.unpin();
    }
    /// Each object of the latest checkpoint vanishes with a chance of one in `rarity`, until an
    /// operator puts it back from a backup.
    void lose_objects(std::size_t rarity, millis length) {
        for (const auto& each : head_.latest().objects) {
            const std::string key = keys().of_object(each.first);
            const std::optional<std::string> value = store_.get(key).value;
            if (!value || !one_in(rarity)) continue;
            store_.erase(key);
            lost_keys_.insert(key);
            after(length, [this, key, value] { store_.put(key, *value); });
        }
    }
    bool is_checkpoint_whole() { return admin().verify().empty(); }

    void run_for(millis length) {
        for (const millis end = now() + length; now() < end; advance(10ms)) network.run_for(10ms);
    }
    void await(millis limit, const char* otherwise, const std::function<bool()>& holds) {
        for (const millis end = now() + limit; !holds(); run_for(100ms))
            expect(now() < end, otherwise);
    }

private:
    using request = stream::checkpoint_request;
    using head = stream::detail::checkpointing::head;
    static constexpr const char* savepoint_name = "earlier";

    stream::checkpoint_store admin() { return {store_, options.job}; }
    stream::detail::checkpointing::job_keys keys() const {
        return stream::detail::checkpointing::job_keys(options.job);
    }
    void on_head(head next) {
        if (commits.generation_starts.try_emplace(next.generation, now()).second)
            on_generation(next);
        if (next.epoch != head_.epoch) {
            log("epoch", next.epoch, "commits a summary of", next.latest().summary.size(), "bytes");
            check_summary(next.latest().summary.size());
            commits.on_commit(next.checkpoints.front().about.generation, next.epoch);
        }
        head_ = std::move(next);
    }
    void on_generation(const head& next) {
        std::set<bool> warm_ups;
        for (std::uint32_t group = 0; group < next.owners.size(); ++group) {
            if (next.owners[group] >= next.members.size()) continue;
            const std::string& name = next.members[next.owners[group]].name;
            commits.owners[next.generation][group] = name;
            warm_ups.insert(workers[std::stoul(name.substr(1))].warms_up);
        }
        if (warm_ups.size() > 1) ++seen["members with and without warm-up"];
    }
    /// A summary stops the workers without one, so the first must wait until they read no input.
    void check_summary(std::size_t size) {
        if (size == 0) return;
        commits.has_had_summary = true;
        if (around.summary_bytes) {
            expect(size <= around.summary_bytes, "the summary exceeds its budget");
            if (size > *around.summary_bytes / 2) ++seen["summary near its budget"];
        }
        if (!head_.latest().summary.empty()) return;
        for (const auto& [input, owner] : head_.inputs) {
            if (owner == stream::detail::checkpointing::nobody) continue;
            const std::size_t node = std::stoul(head_.members.at(owner).name.substr(1));
            expect(workers[node].runs.has_aggregates, "a summary stops a worker that has inputs");
        }
    }

    void note_audit_history() {
        if (!sink.audit_history.empty()) return;
        for (std::uint32_t p = 0; p < around.first_partitions; ++p)
            sink.audit_history[p] = around.log_of({audit, p}).stable_end();
    }
    void work(std::size_t node) {
        process& it = workers[node];
        if (it.is_dead) return;
        const millis busy = now() < it.frozen_until ? 0ms : it.program->step(network.engine(node));
        after(std::max(step_period, busy), [this, node] { work(node); });
        if (!it.program->has_exited()) return;
        network.engine(node).leave();
        kill(node);
    }
    void drain(std::size_t node, network_node& its) {
        while (auto asked = its.poll_request())
            after(between(0ms, store_latency),
                  [this, node, sent = std::move(*asked)] { serve(node, sent); });
        while (const auto entry = its.poll_log()) {
            log("node", node, entry->message);
            if (entry->event == "object_damaged") ++seen["damage found"];
            if (entry->event == "warm_up_timeout") ++seen["warm-up timed out"];
            if (entry->message.starts_with("all planned members")) ++seen["warm-up completed"];
        }
    }
    void serve(std::size_t node, request asked) {
        const bool is_unreadable = !workers[node].can_read_objects &&
                                   asked.what == request::kind::get &&
                                   asked.lane == request::purpose::state;
        if (!has_store || !workers[node].has_store || is_unreadable)
            store_.inject(testing::memory_store::fault::unavailable);
        asked.perform(store_);
        if (is_lost_to_standby(node, asked)) ++seen["follower misses an object"];
        if (asked.what == request::kind::put && asked.result.ok() && asked.key == keys().of_head())
            on_head(stream::detail::checkpointing::decode_head(asked.value.value()));
        after(between(0ms, store_latency), [this, node, asked] { answer(node, asked); });
    }
    /// A worker on standby reads objects only for its copies.
    bool is_lost_to_standby(std::size_t node, const request& done) {
        return done.what == request::kind::get && lost_keys_.contains(done.key) &&
               done.result.ok() && !done.value && !workers[node].is_dead &&
               status_of(node).phase == stream::checkpointer_phase::standby;
    }
    void answer(std::size_t node, const request& done) {
        if (now() < workers[node].frozen_until)
            after(100ms, [this, node, done] { answer(node, done); });
        else if (!workers[node].is_dead)
            network.engine(node).answered(done);
    }

    testing::memory_store store_;
    std::set<std::string> lost_keys_; ///< now or earlier
    head head_;                       ///< as it is stored, except for savepoints
};

} // namespace consumer_simulation
