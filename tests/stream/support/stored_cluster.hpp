// SPDX-License-Identifier: Apache-2.0
#pragma once

// Real checkpointers on a perfect network, over a store whose faults the test chooses.

#include <crdt/g_counter.hpp>
#include <storage/key_value_wrapper.hpp>
#include <stream/checkpoint_store.hpp>
#include <stream/checkpointer.hpp>
#include <testing/memory_store.hpp>
#include <testing/network.hpp>

#include <chrono>
#include <doctest/doctest.h>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace stored_cluster {

using namespace joinery;
using namespace std::chrono_literals;
using doctest::Contains;
namespace inner = stream::detail::checkpointing;
using checkpointer = stream::checkpointer<crdt::g_counter>;
using request = stream::checkpoint_request;
using fault = testing::memory_store::fault;
using contents = std::map<std::string, std::string>;

inline constexpr const char* head_key = "checkpoints/job/head";

inline contents contents_of(storage::key_value& store, const std::string& prefix = "") {
    contents all;
    REQUIRE(store.for_each(prefix, [&](storage::entry& e) { all[e.key] = e.value; }).ok());
    return all;
}
inline bool is_transfer(const request& r) {
    return r.lane == request::purpose::state && r.key.find("/objects/") != std::string::npos;
}
inline std::string flipped(std::string value) {
    value[value.size() / 2] ^= 1;
    return value;
}

/// The hooks may throw, as an adapter does, or let others act.
struct hooked_store : storage::key_value_wrapper {
    explicit hooked_store(key_value& behind) : key_value_wrapper(behind) {}

    std::function<void(const std::string&)> before_get;
    std::function<void(const storage::write&)> before_write;

    std::vector<storage::get_result> do_get(std::span<const std::string> keys,
                                            const storage::read_options& how) override {
        if (before_get) before_get(keys[0]);
        return key_value_wrapper::do_get(keys, how);
    }
    std::vector<storage::apply_result> do_apply(std::span<const storage::batch> batches,
                                                milliseconds timeout) override {
        if (before_write) before_write(batches[0][0]);
        return key_value_wrapper::do_apply(batches, timeout);
    }
};

/// Each epoch is one step of a processor whose whole state follows from its number of steps. That
/// number is the watermark, so each restore and each commit is checked. Until a rollback it equals
/// the epoch.
class cluster {
public:
    struct worker {
        checkpointer::restore restored;
        std::int64_t steps = 0;
        std::vector<std::uint32_t> damaged; ///< as of the last begin
        bool has_finished = false;
        bool polls = true, confirms_restores = true, confirms_commits = true;
        std::optional<checkpointer::stopped> stopped;
        std::vector<request> held;
    };

    stream::checkpointer_options options{
        .job = "job", .key_groups = 4, .inputs = {"a", "b"}, .epoch_timeout = 10s};
    std::vector<std::int64_t> periods{1, 1, 1, 1}; ///< steps from one change of a group to the next
    std::int64_t input_length = 1000;
    bool repairs = false;                      ///< submits damaged groups again
    std::function<bool(const request&)> holds; ///< such requests wait
    std::function<void(checkpointer&, checkpointer::snapshot&)> before_submit;
    std::function<void(gossip::config&)> configure;

    testing::memory_store data;
    hooked_store store{data}; ///< as the workers see it
    stream::checkpoint_store admin{data, "job"};
    testing::network<checkpointer> net{1};
    std::vector<worker> workers;
    std::uint64_t committed = 0;
    std::string log;
    std::size_t serving = 0; ///< for the hooks: whose request this is

    void start(int count = 1) {
        const std::string seed = "w" + std::to_string(workers.size());
        for (; count > 0; --count) {
            gossip::config settings;
            settings.name = settings.address = "w" + std::to_string(workers.size());
            settings.seeds = {seed};
            if (configure) configure(settings);
            workers.emplace_back();
            net.add(settings.name, checkpointer(settings, workers.size(), options));
        }
    }
    /// The store goes back to this content, as by a failover or a restore from a backup.
    void reset_store(const contents& backup) {
        for (const auto& each : contents_of(data)) data.erase(each.first);
        for (const auto& [key, value] : backup) data.put(key, value);
    }
    void kill_all() {
        for (std::size_t i = 0; i < net.size(); ++i) net.stop(i);
    }
    void run_for(gossip::duration time) {
        for (const auto end = net.now() + time; net.now() < end;) step();
    }
    void run_until(const std::function<bool()>& is_done) {
        for (const auto end = net.now() + 400s; !is_done() && net.now() < end;) step();
        REQUIRE_MESSAGE(is_done(), log);
    }
    /// Returns between two epochs.
    void commit(std::uint64_t epochs = 1) {
        run_until([&, goal = committed + epochs] { return committed >= goal; });
        run_for(200ms);
    }
    /// New workers restore the latest checkpoint and go on.
    void check_restart(int count = 1) {
        kill_all();
        const auto steps = head().latest().watermark;
        start(count);
        commit();
        CHECK(last().restored.watermark == steps);
    }

    worker& last() { return workers.back(); }
    stream::checkpointer_status status() { return net.engine(net.size() - 1).status(); }
    /// Of the last worker.
    doctest::String problems() {
        std::string all;
        for (const std::string& each : status().problems) all += each + '\n';
        return all.c_str();
    }
    inner::head head() { return inner::stored_job(data, options.job).read(); }
    /// Where the latest checkpoint has a group.
    std::string key_of(std::uint32_t group) {
        return keys().of_object(head().latest().groups.at(group)[inner::of_state].at(0).object);
    }
    contents objects() { return contents_of(data, keys().of_objects()); }
    /// Counts the objects that no checkpoint names, and checks that all others are there.
    std::size_t unnamed() {
        std::set<std::string> named;
        const inner::head at = head();
        for (const auto& kept : at.checkpoints)
            for (const auto& each : kept.content.objects)
                named.insert(keys().of_object(each.first));
        contents rest = objects();
        for (const std::string& key : named) CHECK(rest.erase(key) == 1);
        return rest.size();
    }
    std::vector<std::uint64_t> kept_epochs() const {
        std::vector<std::uint64_t> all;
        for (const auto& each : admin.list()) all.push_back(each.epoch);
        return all;
    }

private:
    inner::job_keys keys() const { return inner::job_keys(options.job); }
    std::uint64_t changes(std::uint32_t group, std::int64_t steps) const {
        return static_cast<std::uint64_t>((steps + periods[group] - 1) / periods[group]);
    }
    std::vector<std::byte> state_of(std::uint32_t group, std::int64_t steps) const {
        std::vector<std::byte> state(steps == 0 ? 0 : 40);
        for (std::size_t i = 0; i < state.size(); ++i)
            state[i] = static_cast<std::byte>(i + std::size_t{64} * group + changes(group, steps));
        return state;
    }

    void step() {
        net.run_for(50ms);
        for (std::size_t i = 0; i < net.size(); ++i) {
            if (!net.running(i)) continue;
            checkpointer& its = net.engine(i);
            serving = i;
            serve(its, workers[i].held);
            while (const auto entry = its.poll_log()) log += entry->message + '\n';
            if (!workers[i].polls) continue;
            while (const auto event = its.poll()) handle(its, workers[i], *event);
        }
    }
    // The newest first, so that objects arrive out of order.
    void serve(checkpointer& its, std::vector<request>& held) {
        while (auto next = its.poll_request()) held.insert(held.begin(), std::move(*next));
        for (request& each : std::exchange(held, {})) {
            if (holds && holds(each)) {
                held.push_back(std::move(each));
                continue;
            }
            each.perform(store);
            its.answered(std::move(each));
        }
    }
    void handle(checkpointer& its, worker& own, const checkpointer::event& event) {
        if (const auto* restore = std::get_if<checkpointer::restore>(&event)) {
            load(own, *restore);
            if (own.confirms_restores) its.confirm_restore(restore->generation);
        } else if (const auto* begin = std::get_if<checkpointer::begin>(&event)) {
            own.damaged = begin->damaged_groups;
            checkpointer::snapshot state = process(own);
            if (before_submit) before_submit(its, state);
            its.submit(begin->generation, begin->epoch, std::move(state));
        } else if (const auto* done = std::get_if<checkpointer::committed>(&event)) {
            std::uint64_t sum = 0;
            for (std::uint32_t group = 0; group < periods.size(); ++group)
                sum += changes(group, done->watermark.value());
            CHECK(static_cast<std::uint64_t>(done->summary.value()) == sum);
            committed = (std::max)(committed, done->epoch);
            if (own.confirms_commits) its.confirm_commit(done->generation, done->epoch);
        } else if (const auto* stopped = std::get_if<checkpointer::stopped>(&event)) {
            own.stopped = *stopped;
            its.leave();
        }
        own.has_finished = std::holds_alternative<checkpointer::finished>(event);
    }
    void load(worker& own, const checkpointer::restore& from) {
        CHECK(from.epoch >= committed);
        own.restored = from;
        own.steps = from.watermark.value_or(0);
        for (const auto& each : from.groups)
            CHECK((each.second == state_of(each.first, own.steps)));
        for (const auto& each : from.inputs)
            if (!each.first.starts_with("added"))
                CHECK(each.second.position == (own.steps == 0 ? "" : std::to_string(own.steps)));
    }
    checkpointer::snapshot process(worker& own) const {
        checkpointer::snapshot made{.watermark = ++own.steps};
        for (auto& [group, summary] : own.restored.summaries) {
            if (changes(group, own.steps) != changes(group, own.steps - 1))
                summary.increment(checkpointer::id_of(group));
            else if (!repairs || std::ranges::count(own.damaged, group) == 0)
                continue;
            made.groups[group] = state_of(group, own.steps);
            made.summaries[group] = summary;
        }
        for (const auto& each : own.restored.inputs)
            made.inputs[each.first] = {std::to_string(own.steps), own.steps >= input_length};
        return made;
    }
};

} // namespace stored_cluster
