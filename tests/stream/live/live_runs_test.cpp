// SPDX-License-Identifier: Apache-2.0
// Has generated cases.
// Random schedules of live jobs. JOINERY_SEED=s plays one; JOINERY_SCHEDULES=n plays n from there.
#include <stream/detail/worker/write_queue.hpp>

#include "../../cases.hpp"
#include "live_jobs.hpp"
#include "live_oracle.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <initializer_list>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace live_runs_test {

namespace {

using namespace live_world;
using counters = std::map<std::string, std::uint64_t>;

constexpr milliseconds slide = 1s, delay = 600ms, idle = 1500ms, ahead = 4s, skew = 200ms;
constexpr milliseconds emit_every = 300ms, turn = 200ms;

template <class T>
T one_of(gossip::random& chance, std::initializer_list<T> choices) {
    return choices.begin()[chance.below(choices.size())];
}

/// What stays the same during a schedule.
struct plan {
    explicit plan(gossip::random& chance)
        : is_aggregate(chance.chance(4, 5)),
          has_bursts(chance.chance(1, 5)),
          is_assigned(chance.chance(1, 3)),
          upgrades(chance.chance(1, 4)),
          stragglers(one_of(chance, {3U, 3U, 25U})),
          partitions(1 + chance.below(3)),
          workers(one_of(chance, {3U, 3U, 3U, 4U})) {
        if (is_aggregate && chance.chance(9, 10)) {
            windows = {slide * one_of(chance, {1, 1, 2, 3}), slide, delay, idle, ahead};
            if (chance.chance(1, 4)) windows.idle = 0s;
            windows.shards = one_of(chance, {1U, 2U});
        }
        options.cut_every = one_of(chance, {2U, 4U, 100U});
        options.skip_bad = true;
        options.max_waiting = one_of(chance, {1U, 3U, 64U});
        options.patience = 1s;
        options.interval = 200ms;
        options.emit_every = emit_every;
        options.checkpoint_every = one_of(chance, {500ms, 1500ms, 4000ms});
    }

    bool is_aggregate;
    bool has_bursts;  ///< of wrong timestamps, which may make punctual records late
    bool is_assigned; ///< by own(): partitions have any number of owners
    bool upgrades;
    unsigned stragglers; ///< for 20 punctual records
    std::size_t partitions;
    std::size_t workers;
    stream::window_options windows;
    stream::worker_options options;
};

/// Appends records of all kinds, at a rate that changes.
class producer {
public:
    producer(gossip::random& chance, const plan& how) : chance_(&chance), plan_(&how) {}

    void produce(input& all, timestamp now) {
        for (std::size_t p = 0; p < all.size(); ++p) {
            if (p == rates_.size()) rates_.push_back(pick_rate());
            if (chance_->chance(1, 40)) rates_[p] = pick_rate();
            for (int i = 0; i < 2; ++i)
                if (chance_->chance(rates_[p], 100)) add(all, p, pick_kind(p), now);
        }
    }
    void add(input& all, std::size_t p, record_kind kind, timestamp now) {
        timestamp time = now - up_to(*chance_, delay - skew - 1ms);
        if (kind == record_kind::straggler) time = now - delay - up_to(*chance_, 6s);
        if (kind == record_kind::absurd) time = now + 24h * 365;
        if (kind == record_kind::wrong) // by the slowest clock at the start of its batch
            time = (std::max)(now, noon) + up_to(*chance_, ahead - 2 * skew - emit_every);
        const auto key = static_cast<std::uint32_t>(chance_->below(4));
        // Values are so large that a sum tells which records it has.
        const auto value = static_cast<std::int64_t>(1 + chance_->below(1U << 30U));
        all[p].append({time, key, value, kind}, chance_->chance(1, 10) ? 2 : 0);
    }

private:
    unsigned pick_rate() { return one_of(*chance_, {0U, 10U, 50U, 50U}); }
    record_kind pick_kind(std::size_t p) {
        const std::uint64_t n =
            chance_->below(24 + plan_->stragglers + (plan_->has_bursts ? 6 : 0));
        if (n < 2) return n == 0 ? record_kind::absurd : record_kind::bad;
        if (n < 2 + plan_->stragglers) return record_kind::straggler;
        bool& is_wrong = is_wrong_[p];
        is_wrong = n >= 22 + plan_->stragglers && (!is_wrong || plan_->has_bursts);
        return is_wrong ? record_kind::wrong : record_kind::punctual;
    }

    gossip::random* chance_;
    const plan* plan_;
    std::vector<unsigned> rates_;          ///< percent
    std::map<std::size_t, bool> is_wrong_; ///< no punctual record has followed a wrong one yet
};

/// Stretches with faults, each with its own mixture, and then calm until all input is in the sink.
template <class Job>
class schedule {
public:
    schedule(gossip::random& chance, const plan& how)
        : chance_(chance),
          plan_(how),
          producer_(chance, how),
          job_(chance.next(), how.workers, how.partitions, how.options, version(0)),
          pass_(job_.all,
                {how.is_aggregate, how.windows, skew, how.has_bursts ? 0 : how.partitions}) {
        for (machine& each : job_.all.machines) each.skew = up_to(chance, 2 * skew) - skew;
        for (timestamp time = noon - one_of(chance, {0s, 0s, 6s, 30s}); time < noon;
             time += 4 * turn)
            producer_.produce(job_.all.input, time);
        counters_["backlogs"] += job_.all.input[0].records.size() > 10 ? 1U : 0U;
        job_.start();
        assign();
    }

    /// Throws a violation.
    void play() {
        for (std::uint64_t stretches = 1 + chance_.below(3); stretches > 0; --stretches) {
            mix_faults();
            for (int turns = 0; turns < 16; ++turns) {
                if (chance_.chance(1, 2)) happen(chance_.below(plan_.workers));
                go_on();
            }
            if (chance_.chance(1, 2)) continue;
            repair();
            for (int turns = 0; turns < 8; ++turns) go_on();
        }
        repair();
        finish();
        if (!job_.all.input[0].has_ended && chance_.chance(1, 4)) probe();
        if (plan_.windows.has_windows() && chance_.chance(1, 8)) shrink();
    }

    counters counted() const {
        counters all = counters_;
        all.insert(pass_.counters.begin(), pass_.counters.end());
        all.insert(job_.all.sink.counters.begin(), job_.all.sink.counters.end());
        all["lost datagrams"] = job_.net.counts().lost;
        all["cut datagrams"] = job_.net.counts().cut;
        all["late ticks"] = job_.net.counts().late_ticks;
        return all;
    }
    /// A digest of all datagrams and all keys.
    std::uint64_t trace() const {
        std::uint64_t digest = job_.net.trace();
        for (const commit& each : job_.all.sink.log)
            digest = wire::mix(digest, wire::content_hash64(each.to));
        return digest;
    }

private:
    Job version(std::uint32_t number) const {
        if constexpr (std::same_as<Job, tally>)
            return {weight_of(number)};
        else
            return measured(plan_.windows, weight_of(number));
    }

    void go_on() {
        producer_.produce(job_.all.input, job_.now());
        job_.run_for(turn);
        check();
    }

    void check() {
        pass_.follow();
        using kind = stream::worker_event_kind;
        for (const event& each : std::exchange(job_.all.events, {})) {
            require(each.kind != kind::stopped, "a partition has stopped");
            require(!each.text.starts_with("the sink lacks"), "an old key is blamed on the sink");
            // Delays and a clock that is ahead look alike, so this cannot be ruled out.
            counters_["false clock alarms"] += each.kind == kind::clock_differs ? 1U : 0U;
            counters_["full disks"] += each.kind == kind::store_full ? 1U : 0U;
        }
    }

    // The checkpoint that a key names is on a disk, and on `copies` of them unless one was lost.
    void check_bases() const {
        for (const auto& [slot, bytes] : job_.all.sink.keys) {
            if (slot.is_shard()) continue;
            const stream::stable_cut base = stream::live_key::read(bytes).value().base;
            const auto has = [&](const machine& each) {
                return each.disk.records.contains(stream::detail::record_of(base.root));
            };
            require(base.offset == 0 ||
                        std::ranges::count_if(job_.all.machines, has) >= (has_lost_ ? 1 : 2),
                    "the checkpoint that the sink names is lost");
        }
    }

    void mix_faults() {
        const auto sometimes = [&](unsigned per_mille) { return one_of(chance_, {0U, per_mille}); };
        job_.all.sink.chances = {one_of(chance_, {5ms, 50ms, 400ms}), sometimes(100),
                                 sometimes(100), sometimes(100)};
        job_.all.sink.cut_off = chance_.below(2 * plan_.workers);
        job_.net.set_faults({.loss = sometimes(80),
                             .duplication = sometimes(50),
                             .delay_max = one_of(chance_, {1ms, 1ms, 100ms})});
    }

    void happen(std::size_t i) {
        machine& its = job_.all.machines[i];
        if (!job_.net.running(i)) return start(i);
        switch (chance_.below(15)) {
            case 0: kill(i); break;
            case 1:
            case 2:
                kill(i);
                start(i);
                break;
            case 3:
                if (std::exchange(has_lost_, true)) break;
                kill(i);
                its.disk = {};
                ++counters_["lost disks"];
                break;
            case 4: its.disk.is_full = !its.disk.is_full; break;
            case 5: job_.net.partition({{i}}); break;
            case 6: job_.net.cut(i, chance_.below(plan_.workers)); break;
            case 7: job_.net.heal(); break;
            case 8: job_.net.pause(i, up_to(chance_, 3s)); break;
            case 9: grow(); break;
            case 10: toggle_outage(job_.all.input[chance_.below(plan_.partitions)]); break;
            case 11: shut_down(i); break;
            default: assign();
        }
        if (chance_.chance(1, 2)) job_.net.engine(i).reader().discover();
        check_bases();
    }

    void kill(std::size_t i) {
        job_.kill(i);
        ++counters_["kills"];
    }
    void shut_down(std::size_t i) {
        job_.worker(i).drain();
        job_.run_until([&] { return job_.view(i).is_drained(); }, 600ms, 100ms);
        job_.worker(i).leave();
        job_.run_for(50ms);
        job_.kill(i);
        ++counters_["shutdowns"];
    }
    // Once a worker has the new version, it keeps it.
    void start(std::size_t i, bool must_upgrade = false) {
        const bool is_new =
            plan_.upgrades && (must_upgrade || job_.version(i) == 1 || chance_.chance(1, 2));
        job_.options.job_version = is_new ? 1 : 0;
        job_.job = version(job_.options.job_version);
        job_.start(i);
        if (plan_.is_assigned) own(i, chance_.next());
    }
    void grow() {
        if (job_.all.input.size() != plan_.partitions) return;
        job_.all.input.emplace_back();
        for (std::uint64_t n = chance_.below(4); n > 0; --n)
            producer_.add(job_.all.input, plan_.partitions, record_kind::straggler, job_.now());
        ++counters_["new partitions"];
    }
    void toggle_outage(partition& which) {
        which.is_down = !which.is_down;
        counters_["source outages"] += which.is_down ? 1U : 0U;
    }

    void assign() {
        for (std::size_t i = 0; plan_.is_assigned && i < plan_.workers; ++i) own(i, chance_.next());
    }
    void own(std::size_t i, std::uint64_t which) {
        std::vector<std::uint32_t> mine;
        for (std::uint32_t p = 0; p < job_.net.engine(i).reader().partitions(); ++p)
            if ((which >> p & 1U) != 0) mine.push_back(p);
        if (job_.net.running(i)) job_.own(i, mine);
    }

    void repair() {
        job_.net.heal();
        job_.net.set_faults({});
        job_.all.sink.chances = {};
        job_.all.sink.cut_off.reset();
        for (partition& each : job_.all.input) each.is_down = false;
        for (std::size_t i = 0; i < plan_.workers; ++i) {
            job_.all.machines[i].disk.is_full = false;
            if (!job_.net.running(i)) start(i);
        }
        job_.see_new_partitions();
    }

    // One worker of the old version stays until all keys are of the new one: it may have to replay.
    void complete_upgrade() {
        const auto is_new = [&](std::size_t i) { return job_.version(i) == 1; };
        const auto restart = [&](std::size_t i, std::uint32_t number) {
            job_.kill(i);
            job_.options.job_version = number;
            job_.job = version(number);
            job_.start(i);
        };
        if (!is_new(1)) restart(1, 1);
        if (is_new(0)) restart(0, 0);
        for (std::size_t i = 0; plan_.is_assigned && i < plan_.workers; ++i)
            own(i, i < 2 ? ~0U : 0U);
        const auto has_moved = [&] {
            for (std::uint32_t p = 0; p < job_.all.input.size(); ++p) {
                const stream::sink_key& key = job_.all.sink.keys[stream::sink_slot::partition(p)];
                if (stream::live_key::read(key).value().line.number != 1) return false;
            }
            return true;
        };
        require(job_.run_until(has_moved, 60s, turn), "the new version does not take over");
        for (std::size_t i = 0; i < plan_.workers; ++i)
            if (!is_new(i) && chance_.chance(1, 2)) restart(i, 1);
    }

    void finish() {
        if (plan_.upgrades) complete_upgrade();
        const bool has_rivals = plan_.is_assigned && chance_.chance(1, 3);
        for (std::size_t i = 0; plan_.is_assigned && i < plan_.workers; ++i)
            own(i, i == 1 || (has_rivals && i == 2) ? ~0U : 0U);
        const bool ends = plan_.windows.has_windows() && plan_.windows.idle == 0s;
        for (partition& each : job_.all.input) each.has_ended = ends;
        // One partition gets nothing but records without a usable time any more.
        const bool has_garbage = plan_.windows.idle != 0s && chance_.chance(1, 5);
        for (int turns = 0; !pass_.is_complete(); ++turns) {
            require(turns < 120, "no progress");
            if (has_garbage) producer_.add(job_.all.input, 0, record_kind::absurd, job_.now());
            job_.run_for(4 * turn);
            check();
        }
        check_bases();
    }

    // A single record waits for no disk and no other record.
    void probe() {

        job_.run_for(6s); // the dead are found and pauses are over
        producer_.add(job_.all.input, 0, record_kind::punctual, job_.now());
        job_.run_for(1s);
        check();
        require(pass_.has_read(0), "a single record has to wait");
        ++counters_["latency probes"];
    }

    // Emitted panes and old checkpoints go; those of an old version go with its last worker.
    void shrink() {
        for (std::size_t i = 0; plan_.upgrades && i < plan_.workers; ++i) {
            if (job_.version(i) == 1) continue;
            kill(i);
            start(i, true);
        }
        const std::size_t partitions = job_.all.input.size();
        const auto is_small = [&] {
            return std::ranges::all_of(job_.all.machines, [&](const machine& each) {
                return each.disk.bytes() <= 1500 * partitions;
            });
        };

        require(job_.run_until(is_small, 60s, 1s), "emitted panes or old checkpoints stay");
        check();
        ++counters_["shrunk disks"];
    }

    gossip::random& chance_;
    const plan& plan_;
    producer producer_;
    cluster<Job> job_;
    oracle pass_;
    counters counters_;
    bool has_lost_ = false; ///< a disk
};

struct result {
    std::string wrong;
    std::uint64_t trace = 0;
    counters counted;
};

template <class Job>
result play(gossip::random& chance, const plan& how) {
    schedule<Job> one(chance, how);
    std::string wrong;
    try {
        one.play();
    } catch (const violation& found) {
        wrong = found.what();
    }
    return {wrong, one.trace(), one.counted()};
}
result play(std::uint64_t seed) {
    gossip::random chance(seed);
    const plan how(chance);
    return how.is_aggregate ? play<aggregate>(chance, how) : play<tally>(chance, how);
}

std::uint64_t number_in(const char* variable, std::uint64_t otherwise) {
    const char* text = std::getenv(variable);
    return text != nullptr ? std::strtoull(text, nullptr, 10) : otherwise;
}

} // namespace

TEST_CASE("whatever happens to a live job, its sink equals one pass over the input") {
    const bool has_seed = std::getenv("JOINERY_SEED") != nullptr;
    const std::uint64_t first = number_in("JOINERY_SEED", 1);
    const std::uint64_t count =
        number_in("JOINERY_SCHEDULES", has_seed ? 1 : 20 + joinery_test::share_of(200U));
    counters all;
    for (std::uint64_t seed = first; seed < first + count; ++seed) {
        const result found = play(seed);
        CAPTURE(seed);
        CHECK(found.wrong == "");
        for (const auto& [name, n] : found.counted) all[name] += n;
    }
    std::string text = std::to_string(count) + " schedules";
    for (const auto& [name, n] : all) text += ", " + std::to_string(n) + ' ' + name;
    MESSAGE(text);
    const auto happen = [&](std::initializer_list<std::string> faults) {
        for (const std::string& fault : faults) {
            CAPTURE(fault);
            CHECK(all[fault] > 0);
        }
    };
    if (count < 20) return;
    happen({"kills", "shutdowns", "lost disks", "lost datagrams", "cut datagrams", "late ticks"});
    happen({"sink failures", "lost replies", "overdue commits", "refused steps", "new partitions"});
    happen({"source outages", "idle marks", "late records", "bad records", "future records"});
    if (count < 200) return;
    happen({"full disks", "commits of dead writers", "refused windows", "hand-overs", "backlogs"});
    happen({"latency probes", "shrunk disks"});
}

TEST_CASE("one seed replays a schedule of a live job byte for byte") {
    const std::uint64_t trace = play(1).trace;
    CHECK(play(1).trace == trace);
    CHECK(play(2).trace != trace);
}

} // namespace live_runs_test
