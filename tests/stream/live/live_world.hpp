// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <stream/worker.hpp>
#include <testing/network.hpp>

#include "live_parts.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <deque>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

// Workers of a live job in a simulated network, each with a disk and a wall clock of its own.
namespace live_world {

class violation : public std::runtime_error {
public:
    using std::runtime_error::runtime_error;
};
inline void require(bool holds, const char* otherwise) {
    if (!holds) throw violation(otherwise);
}

/// The true time. The simulation starts on 2024-01-01 at 12:00:00.
inline constexpr timestamp noon{1'704'110'400s};
inline timestamp wall_time(time_point now) {
    return noon + std::chrono::floor<milliseconds>(now.time_since_epoch() - 1h);
}

struct machine {
    live_world::disk disk;
    milliseconds skew{0}; ///< of its wall clock
};

struct event : stream::worker_event {
    std::size_t worker = 0;
};

struct world {
    live_world::input input;
    live_world::sink sink;
    std::vector<machine> machines;
    gossip::random chance;
    milliseconds pace = 1ms;     ///< between two polls of a backlog
    std::vector<event> events{}; ///< of all workers, except those of gossip
};

/// What testing::network runs: a worker with its loop around it. It ticks only when the worker asks
/// for it or a write completes, so a deadline that the worker forgets shows as latency.
template <class Job, class Source = source>
class node {
public:
    node(world& all, std::size_t self, const gossip::identity& who,
         const stream::worker_options& options, Job job)
        : all_(&all),
          self_(self),
          options_(options),
          worker_(who, options, std::move(job)),
          source_(all.input) {}

    stream::worker<Job>& it() { return worker_; }
    const stream::worker<Job>& it() const { return worker_; }
    const stream::worker_options& options() const { return options_; }
    Source& reader() { return source_; }
    /// The process dies: it hears no reply any more.
    void die() { replies_.clear(); }

    gossip::receipt receive(const std::string& from, std::span<const std::byte> datagram,
                            time_point now) {
        return worker_.receive(from, datagram, now);
    }
    auto poll_outgoing(std::span<std::byte> buffer) { return worker_.poll_outgoing(buffer); }

    time_point next_deadline() const {
        time_point next = (std::min)(worker_.next_deadline(), next_poll_);
        if (!writes_.empty()) next = (std::min)(next, writes_.begin()->first);
        for (const auto& [slot, reply] : replies_) next = (std::min)(next, reply->arrives);
        return next;
    }

    void tick(time_point now) {
        all_->sink.advance(now);
        complete_writes(now);
        const timestamp wall = wall_time(now) + all_->machines[self_].skew;
        worker_.observe_wall(static_cast<std::uint64_t>(wall.time_since_epoch().count()));
        worker_.tick(now);
        stream::serve_archive(worker_);
        if (options_.emit_every != 0s)
            run_live(now);
        else if constexpr (stream::job<Job>)
            run_finite(now);
        while (auto next = worker_.poll_store())
            writes_.emplace(now + 1ms + up_to(all_->chance, 20ms), std::move(*next));
        while (auto next = worker_.poll_event())
            if (next->kind != stream::worker_event_kind::gossip)
                all_->events.push_back({std::move(*next), self_});
        spins_ = worker_.next_deadline() <= now ? spins_ + 1 : 0;
        require(spins_ < 100, "a deadline does not advance");
    }

private:
    void run_live(time_point now) {
        std::erase_if(replies_, [&](const auto& each) {
            const auto& [slot, reply] = each;
            if (reply->arrives > now) return false;
            if (reply->key)
                worker_.sink_has(slot, *reply->key);
            else
                worker_.sink_failed(slot);
            return true;
        });
        if (next_poll_ <= now || next_poll_ == never)
            next_poll_ = worker_.feed(source_) ? now + all_->pace : never;
        while (const auto step = worker_.poll_step()) {
            commit made{{*step, {}}, self_, options_.job_version};
            for (const auto& each : step->outputs) made.outputs.push_back(plain(each));
            auto reply = all_->sink.send(std::move(made), now);
            require(replies_.emplace(step->slot, std::move(reply)).second,
                    "two steps of one slot are open");
        }
    }

    void run_finite(time_point now) {
        worker_.expect_partitions(source_.partitions());
        while (const auto start = worker_.poll_start())
            source_.seek(start->partition, start->begin);
        for (const std::uint32_t p : worker_.partitions()) {
            while (!worker_.full(p)) {
                try {
                    const auto next = source_.poll_message(p);
                    if (!next) break;
                    if (worker_.at(p).takes(next->offset))
                        worker_.at(p).process(next->offset, next->bytes);
                } catch (const stream::records_lost& gone) {
                    worker_.at(p).lost(gone.first(), gone.end());
                }
            }
            if (source_.ended(p)) worker_.at(p).end();
        }
        if (has_failed_) return; // the steps of the last call must not count as written
        for (const auto& step : worker_.poll_stable()) {
            commit made{{}, self_, options_.job_version, false, now};
            made.slot = stream::sink_slot::partition(step.key.partition);
            made.outputs = {plain(step.changes)};
            has_failed_ = has_failed_ || !all_->sink.write(step, std::move(made));
        }
        if (has_failed_) ++all_->sink.counters["failed finite writes"];
    }

    void complete_writes(time_point now) {
        disk& mine = all_->machines[self_].disk;
        while (!writes_.empty() && writes_.begin()->first <= now) {
            gossip::store_request next = std::move(writes_.extract(writes_.begin()).mapped());
            if (next.what == gossip::store_request::kind::erase) {
                mine.records.erase(next.name);
            } else if (mine.is_full) {
                worker_.failed(next.id);
                continue;
            } else {
                mine.records[next.name] = std::move(next.bytes);
            }
            worker_.stored(next.id);
        }
    }

    static constexpr time_point never = (time_point::max)();

    world* all_;
    std::size_t self_;
    stream::worker_options options_;
    stream::worker<Job> worker_;
    Source source_;
    std::multimap<time_point, gossip::store_request> writes_; ///< by when they complete
    std::map<stream::sink_slot, std::shared_ptr<const sink::reply>> replies_;
    time_point next_poll_ = never;
    int spins_ = 0; ///< ticks in a row after which the next one was due at once
    bool has_failed_ = false;
};

template <class Job, class Source = source>
class cluster {
public:
    /// No worker runs before start().
    cluster(std::uint64_t seed, std::size_t workers, std::size_t partitions,
            stream::worker_options how, Job what)
        : options(std::move(how)),
          job(std::move(what)),
          all{input(partitions), sink(seed + 1), std::vector<machine>(workers),
              gossip::random(seed + 2)},
          net(seed) {}
    cluster(const cluster&) = delete;
    cluster& operator=(const cluster&) = delete;
    ~cluster() = default;

    std::size_t size() const { return all.machines.size(); }
    timestamp now() const { return wall_time(net.now()); }
    stream::worker<Job>& worker(std::size_t i) { return net.engine(i).it(); }
    const stream::worker<Job>& view(std::size_t i) const { return net.engine(i).it(); }
    std::uint32_t version(std::size_t i) const { return net.engine(i).options().job_version; }

    /// Starts all workers that do not run.
    void start() {
        for (std::size_t i = 0; i < size(); ++i)
            if (i == net.size())
                net.add(address(i), make(i));
            else if (!net.running(i))
                start(i);
    }
    void start(std::size_t i) { net.restart(i, make(i)); }
    void kill(std::size_t i) {
        all.sink.advance(net.now());
        net.engine(i).die();
        net.stop(i);
    }
    void kill() {
        for (std::size_t i = 0; i < size(); ++i) kill(i);
    }
    void own(std::size_t i, const std::vector<std::uint32_t>& partitions) {
        worker(i).own(partitions);
    }
    void see_new_partitions() {
        for (std::size_t i = 0; i < size(); ++i) net.engine(i).reader().discover();
    }

    void run_for(gossip::duration length) {
        net.run_for(length);
        all.sink.advance(net.now());
    }
    /// Whether the predicate came true within that time.
    template <class Predicate>
    bool run_until(Predicate holds, gossip::duration longest, gossip::duration grain = 20ms) {
        for (const time_point end = net.now() + longest; !holds(); run_for(grain))
            if (net.now() >= end) return false;
        return true;
    }

    /// A running worker that takes the partition for its own.
    std::optional<std::size_t> owner(std::uint32_t p) const {
        for (std::size_t i = 0; i < size(); ++i)
            for (const stream::partition_status& each : view(i).partition_statuses())
                if (net.running(i) && each.partition == p && each.run == view(i).self()) return i;
        return std::nullopt;
    }
    std::vector<event> events(stream::worker_event_kind kind) const {
        std::vector<event> found;
        std::ranges::copy_if(all.events, std::back_inserter(found),
                             [&](const event& each) { return each.kind == kind; });
        return found;
    }

    stream::worker_options options; ///< of the workers that start from now on
    Job job;                        ///< likewise
    std::string names;              ///< likewise: what their names begin with
    world all;
    testing::network<node<Job, Source>> net;

private:
    static std::string address(std::size_t i) { return "node" + std::to_string(i); }

    node<Job, Source> make(std::size_t i) {
        gossip::identity who;
        who.address = address(i);
        who.name = names + who.address;
        for (std::size_t other = 0; other < size(); ++other)
            if (other != i) who.seeds.push_back(address(other));
        for (std::size_t at = 0; at < who.entropy.size(); at += 8) {
            const std::uint64_t bits = all.chance.next();
            std::memcpy(who.entropy.data() + at, &bits, 8);
        }
        who.started_ms = static_cast<std::uint64_t>(now().time_since_epoch().count()) + ++starts_;
        who.stored = all.machines[i].disk.all();
        return {all, i, who, options, job};
    }

    std::uint64_t starts_ = 0;
};

} // namespace live_world
