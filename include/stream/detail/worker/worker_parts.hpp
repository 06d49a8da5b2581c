// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/application_message.hpp"
#include "../../../gossip/identity.hpp"
#include "../../archive_request.hpp"
#include "../../partition_status.hpp"
#include "../../worker_options.hpp"
#include "../finite/finite_run.hpp"
#include "../live/live_run.hpp"
#include "bases.hpp"
#include "checkpoint_store.hpp"
#include "copier.hpp"
#include "event_queue.hpp"
#include "holders.hpp"
#include "notices.hpp"
#include "shared_progress.hpp"
#include "transfers.hpp"
#include "wait_list.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// The parts of a worker's core, and the order in which they act. A Port is the job_port of a live
/// job or the finite_port of another, and selects the run.
template <class Lazy>
class worker_parts {
    template <class T>
    using lazy = std::conditional_t<true, T, Lazy>; ///< compiled only where there is a worker

public:
    using time_point = gossip::time_point;

    worker_options options;
    lazy<event_queue> events;
    lazy<wait_list> waits;
    lazy<shared_progress> shared;
    lazy<checkpoint_store> store;
    lazy<peer_transfers> peers;
    lazy<bases> savepoints;
    std::shared_ptr<archive_queue> archive;
    std::optional<lazy<finite_run>> finite; ///< one of these two
    std::optional<lazy<live_run>> live;
    bool is_assigned = false; ///< the program says which partitions it owns

    worker_parts(const gossip::identity& who, const worker_options& given, std::string version)
        : options(given.usable()),
          waits(options.patience),
          shared(who, options, std::move(version)),
          store(who, options, shared.info(), events),
          peers(wire::mix(who.random(0), who.started_ms), options),
          savepoints(options),
          archive(options.archive ? options.archive() : nullptr),
          copier_(who, options),
          expected_((std::max)(who.expect, std::size_t{2})),
          is_alone_(who.seeds.empty() && who.expect <= 1) {
        shared.engine().merge_local(store.saved());
    }

    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            time_point now) {
        using outcome = enum gossip::receipt::status;
        if (blob_exchange::is_mine(datagram)) {
            if (!copier_.legacy().receive(from, datagram, now)) return {outcome::stale};
            shared.mark_dirty();
            return {};
        }
        const auto taken = shared.engine().receive(from, datagram, now);
        if (gossip::is_message(datagram)) {
            take_messages(now);
        } else {
            if (taken.status == outcome::ok) copier_.legacy().note(from, shared.engine(), now);
            shared.note_news();
        }
        return taken;
    }

    template <class Port>
    void tick(Port& job, time_point now) {
        if (now_ == time_point{}) began_ = now;
        now_ = now;
        shared.engine().tick(now);
        peers.channels().tick(shared.engine(), now);
        take_messages(now);
        store.tick(now);
        tick_run(job);
        if (now >= next_look()) {
            look(job);
            waits.report(events, now);
        }
        copier_.legacy().tick(store.shelf(), now,
                              [&](cut next) { store.keep(shared, std::move(next)); });
    }
    time_point next_deadline() const {
        const auto answer = now_ + std::chrono::milliseconds(5); // an archive wakes nobody
        return (std::min)({shared.engine().next_deadline(), peers.channels().next_deadline(),
                           copier_.legacy().next_deadline(), next_look(),
                           store.archive().is_busy() ? answer : (time_point::max)(),
                           live ? live->next_deadline() : (time_point::max)()});
    }

    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        if (auto next = shared.engine().poll_outgoing(buffer)) return next;
        auto& channels = peers.channels();
        if (auto next = channels.poll_outgoing(shared.engine(), buffer)) return next;
        peers.serve([&](const topic& what, const auto& question) {
            if (what.is_cuts) return cut_request<>::answer(store.shelf(), question);
            return live ? live->answer(pane_request::named(what.name)) : std::vector<std::byte>{};
        });
        if (auto next = channels.poll_outgoing(shared.engine(), buffer)) return next;
        return copier_.legacy().poll_outgoing(buffer, store.shelf());
    }

    void leave() {
        shared.engine().leave();
        is_leaving_ = true;
        store.save(shared.state(), true);
    }

    live_status status() const {
        live_status made = live ? live->status(shared) : live_status{};
        made.waits = waits.shown(now_);
        for (job_wait& each : made.waits)
            each.is_overdue = each.lasted >= 15 * options.patience && !peers.is_fetching();
        return made;
    }
    bool is_finished() const { return is_finished_; }
    bool input_differs() const { return finite && finite->terms().differs(); }
    std::map<std::uint32_t, contradiction> stopped() const {
        return live ? live->stopped() : shared.stopped();
    }

    /// show(live_workers, status) adds what the run knows.
    template <class Show>
    std::vector<partition_status> statuses(Show show) const {
        const lazy<holders> live_workers(shared.state(), shared.engine().members(), shared.self());
        const std::set<std::uint32_t> mine = owned();
        std::set<std::uint32_t> known = mine;
        for (std::uint32_t p = 0; p < options.partitions; ++p) known.insert(p);
        for (const auto& [which, claims] : live_workers.claims())
            if (which.line == shared.info().line) known.insert(which.partition);
        std::map<std::uint32_t, crdt::replica_id> owners;
        if (!is_assigned) owners = live_workers.owners(shared.info().line, options.partitions);
        const auto stops = stopped();
        std::vector<partition_status> all;
        for (const std::uint32_t p : known) {
            partition_status& made = all.emplace_back();
            made.partition = p;
            if (stops.contains(p)) made.stopped = stops.at(p);
            if (owners.contains(p)) made.run = owners.at(p);
            if (mine.contains(p)) made.run = shared.self();
            show(live_workers, made);
        }
        return all;
    }

private:
    std::set<std::uint32_t> owned() const { return live ? live->owned() : finite->owned(); }

    void take_messages(time_point now) {
        peers.channels().receive(shared.engine(), now);
        if (peers.receive(now)) shared.mark_dirty();
    }

    time_point next_look() const {
        const auto soon = looked_ + std::chrono::milliseconds(is_leaving_ ? 0 : 5);
        return shared.is_dirty() ? soon : looked_ + options.interval;
    }

    // Acts on the progress as it is known now.
    template <class Port>
    void look(Port& job) {
        looked_ = now_;
        shared.clear_dirty();
        const auto members = shared.engine().members();
        copier_.legacy().set_members(members);
        if (store.is_failing()) waits.note(wait_reason::disk, {}, wait_list::soon);
        if (!store.has_disk_id()) return;
        shared.publish_info();
        shared.forget_runs(members, now_);
        const holders live_workers(shared.state(), members, shared.self());
        store.part_from_twin(shared, live_workers, now_);
        if (live_workers.all().size() >= expected_ && met_ == time_point{}) met_ = now_;
        shared.update_stable(store.shelf(), live_workers);
        store.update_backpressure(shared.state(), live_workers, peers.is_sending());
        watch(job, live_workers);
        const auto needed = savepoints.needed(store, shared);
        store.archive().look(shared, needed, now_);
        copier_.copy(store, shared, peers, live_workers, needed, owned(), now_);
        if (is_settled() && savepoints.settled(shared, live_workers)) {
            begin(job, live_workers);
            has_begun_ = true;
        }
        copier_.forget(store, shared, live_workers, needed, owned());
        publish_claims();
        notices_.report(shared, events, live_workers, stopped(), [&](std::uint32_t p) {
            return live ? live->problem(p) : finite->problem(p);
        });
        note_waits(job, live_workers.disks());
        if (options.partitions != 0 && !is_finished_ && has_begun_)
            finish(live_workers, is_complete(job));
        store.save(shared.state(), shared.info().done || is_leaving_);
    }

    template <class Port>
    void note_waits(Port& job, std::size_t disks) {
        if (disks < options.copies && !shared.info().done)
            waits.note(wait_reason::copies, {}, wait_list::soon,
                       std::to_string(disks) + " of " + std::to_string(options.copies));
        if (store.archive().is_failing()) waits.note(wait_reason::archive, {}, wait_list::if_long);
        if (!has_begun_ && !options.from.empty())
            waits.note(wait_reason::takeover, {}, wait_list::if_long,
                       "it lacks the base " + options.from);
        note_run_waits(job);
    }
    void note_run_waits(finite_port&) { finite->note_waits(store, shared, waits); }
    void note_run_waits(const job_port& job) { live->note_waits(store, shared, job, waits); }

    void tick_run(finite_port& job) { finite->tick(store, shared, events, job, now_); }
    void tick_run(const job_port& job) {
        live->tick(now_);
        live->gather(shared, events, peers, job);
    }

    void watch(finite_port&, const holders& live_workers) {
        savepoints.name(store, shared, events, live_workers, finite->counted());
    }
    void watch(const job_port&, const holders& live_workers) { live->watch(shared, live_workers); }

    void begin(finite_port& job, const holders& live_workers) {
        finite->terms().compare(store.shelf(), shared, events);
        if (!is_assigned) finite->set_owned(store, shared, events, job, dealt(live_workers));
        finite->begin(store, shared, events, job, live_workers, savepoints);
    }
    // A live job has no terms: each key names its input, and batches may have any size.
    void begin(const job_port& job, const holders& live_workers) {
        if (!is_assigned) live->set_owned(shared, dealt(live_workers));
        live->begin(store, shared, job, live_workers);
    }

    bool is_complete(finite_port&) const {
        return finite->is_complete(store, shared, savepoints, options.partitions) &&
               !store.archive().is_busy();
    }
    // A live job does not wait for the archive, since its base moves for as long as it runs.
    bool is_complete(const job_port&) const {
        return live->is_complete(shared, options.partitions);
    }

    void publish_claims() {
        auto claims = store.claims(shared.state());
        for (auto& [which, has] : claims) has.names = savepoints.promises(which);
        shared.publish_claims(claims);
        has_claimed_ = true;
    }

    // Beginning too early is only slow, so nobody waits for long.
    bool is_settled() const {
        if (!has_claimed_) return false; // the disk may have newer cuts than its progress names
        if (is_alone_ || now_ >= began_ + options.patience) return true;
        return met_ != time_point{} && now_ >= met_ + 4 * options.interval;
    }

    std::set<std::uint32_t> dealt(const holders& live_workers) const {
        std::set<std::uint32_t> mine;
        for (const auto& [p, run] : live_workers.owners(shared.info().line, options.partitions))
            if (run == shared.self()) mine.insert(p);
        return mine;
    }

    void finish(const holders& live_workers, bool done) {
        shared.info().done = done;
        shared.publish_info();
        for (const auto& each : live_workers.all())
            if (each.info.line == shared.info().line && each.run != shared.self())
                done = done && each.info.done;
        is_finished_ = done;
        if (!is_finished_ || input_differs()) return;
        std::string but;
        for (const auto& [p, why] : stopped()) but += (but.empty() ? "" : ", ") + std::to_string(p);
        events.push(worker_event_kind::finished, 0, std::move(but));
    }

    lazy<copier> copier_;
    lazy<notices> notices_;
    time_point now_{};
    time_point began_{}; ///< the first tick
    time_point met_{};   ///< when the expected workers were live for the first time
    time_point looked_{};
    std::size_t expected_; ///< workers that it waits for, unless it is alone
    bool is_alone_;
    bool has_begun_ = false;   ///< it knows what to count
    bool has_claimed_ = false; ///< it has published what its disk has
    bool is_leaving_ = false;
    bool is_finished_ = false;
};

} // namespace joinery::stream::detail
