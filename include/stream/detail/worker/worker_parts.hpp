// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/application_message.hpp"
#include "../../../gossip/identity.hpp"
#include "../../archive_request.hpp"
#include "../../partition_status.hpp"
#include "../../worker_options.hpp"
#include "../finite/finite_run.hpp"
#include "../live/live_run.hpp"
#include "checkpoint_store.hpp"
#include "cluster_view.hpp"
#include "event_queue.hpp"
#include "progress_events.hpp"
#include "replicator.hpp"
#include "savepoint_tracker.hpp"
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

/// The components of a worker, and the control loop that drives them: start reading at reconcile().
/// A Port is a job_port, which selects the live_run, or a finite_port, which selects the
/// finite_run.
///
/// Terms from the public types: a line is one version of the job, a track one partition in one
/// line, and a run one life of a worker process. A claim is the range of a track's checkpoints on
/// one disk. A checkpoint is stable once `copies` disks claim it. The base is the oldest one still
/// needed.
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
    lazy<savepoint_tracker> savepoints;
    std::shared_ptr<archive_queue> archive;
    std::optional<lazy<finite_run>> finite; ///< one of these two
    std::optional<lazy<live_run>> live;
    bool is_assigned = false; ///< the program assigns partitions, through own()

    worker_parts(const gossip::identity& who, const worker_options& given, std::string version,
                 job_name name)
        : options(given.usable()),
          waits(options.patience),
          shared(who, options, std::move(version), name),
          store(who, options, shared.info(), events),
          peers(wire::mix(who.random(0), who.started_ms), options),
          savepoints(options),
          archive(options.archive ? options.archive() : nullptr),
          replicator_(who, options),
          expected_((std::max)(who.expect, std::size_t{2})),
          is_alone_(who.seeds.empty() && who.expect <= 1) {
        shared.engine().merge_local(store.saved());
    }

    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            time_point now) {
        using outcome = enum gossip::receipt::status;
        if (blob_exchange::is_mine(datagram)) {
            if (!replicator_.legacy().receive(from, datagram, now)) return {outcome::stale};
            shared.mark_dirty();
            return {};
        }
        const auto taken = shared.engine().receive(from, datagram, now);
        if (gossip::is_message(datagram)) {
            receive_messages(now);
        } else {
            if (taken.status == outcome::ok)
                replicator_.legacy().learn_source(from, shared.engine(), now);
            shared.mark_dirty_if_changed();
        }
        return taken;
    }

    template <class Port>
    void tick(Port& job, time_point now) {
        if (now_ == time_point{}) started_at_ = now;
        now_ = now;
        shared.engine().tick(now);
        peers.channels().tick(shared.engine(), now);
        receive_messages(now);
        store.tick(now);
        tick_run(job);
        if (now >= next_reconcile()) {
            reconcile(job);
            waits.report(events, now);
        }
        replicator_.legacy().tick(store.index(), now,
                                  [&](job_checkpoint next) { store.add(shared, std::move(next)); });
    }
    time_point next_deadline() const {
        const auto archive_poll = now_ + std::chrono::milliseconds(5); // the archive is polled
        return (std::min)({shared.engine().next_deadline(), peers.channels().next_deadline(),
                           replicator_.legacy().next_deadline(), next_reconcile(),
                           store.archive().is_busy() ? archive_poll : (time_point::max)(),
                           live ? live->next_deadline() : (time_point::max)()});
    }

    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        if (auto next = shared.engine().poll_outgoing(buffer)) return next;
        auto& channels = peers.channels();
        if (auto next = channels.poll_outgoing(shared.engine(), buffer)) return next;
        peers.serve([&](const topic& what, const auto& request) {
            if (what.is_checkpoints) return checkpoint_request<>::respond(store.index(), request);
            return live ? live->serve_pane(pane_request::named(what.name))
                        : std::vector<std::byte>{};
        });
        if (auto next = channels.poll_outgoing(shared.engine(), buffer)) return next;
        return replicator_.legacy().poll_outgoing(buffer, store.index());
    }

    void leave() {
        shared.engine().leave();
        is_leaving_ = true;
        store.save(shared.state(), true);
    }

    live_status status() const {
        live_status result = live ? live->status(shared) : live_status{};
        result.waits = waits.shown(now_);
        for (job_wait& each : result.waits)
            each.is_overdue = each.lasted >= 15 * options.patience && !peers.is_fetching();
        return result;
    }
    bool is_finished() const { return is_finished_; }
    bool input_differs() const { return finite && finite->config().input_differs(); }
    std::map<std::uint32_t, partition_failure> stopped() const {
        return live ? live->stopped() : shared.stopped();
    }

    /// fill_status(cluster, status) adds the fields that depend on the kind of job.
    template <class FillStatus>
    std::vector<partition_status> statuses(FillStatus fill_status) const {
        const lazy<cluster_view> cluster(shared.state(), shared.engine().members(), shared.self());
        const std::set<std::uint32_t> mine = owned();
        std::set<std::uint32_t> known = mine;
        for (std::uint32_t p = 0; p < options.partitions; ++p) known.insert(p);
        for (const auto& [which, claims] : cluster.claims())
            if (which.line == shared.info().line) known.insert(which.partition);
        std::map<std::uint32_t, crdt::replica_id> owners;
        if (!is_assigned) owners = cluster.owners(shared.info().line, options.partitions);
        const auto stops = stopped();
        std::vector<partition_status> all;
        for (const std::uint32_t p : known) {
            partition_status& result = all.emplace_back();
            result.partition = p;
            if (stops.contains(p)) result.stopped = stops.at(p);
            if (owners.contains(p)) result.run = owners.at(p);
            if (mine.contains(p)) result.run = shared.self();
            fill_status(cluster, result);
        }
        return all;
    }

private:
    std::set<std::uint32_t> owned() const { return live ? live->owned() : finite->owned(); }

    void receive_messages(time_point now) {
        peers.channels().receive(shared.engine(), now);
        if (peers.receive(now)) shared.mark_dirty();
    }

    time_point next_reconcile() const {
        const auto soon = reconciled_at_ + std::chrono::milliseconds(is_leaving_ ? 0 : 5);
        return shared.is_dirty() ? soon : reconciled_at_ + options.interval;
    }

    // One pass of the control loop: certify, replicate, start owned partitions, prune, publish.
    template <class Port>
    void reconcile(Port& job) {
        reconciled_at_ = now_;
        shared.clear_dirty();
        const auto members = shared.engine().members();
        replicator_.legacy().set_members(members);
        if (store.is_failing()) waits.note(wait_reason::disk, {}, wait_list::soon);
        if (!store.has_disk_id()) return;
        shared.publish_info();
        shared.expire_runs(members, now_);
        const cluster_view cluster(shared.state(), members, shared.self());
        store.resolve_duplicate_disk(shared, cluster, now_);
        if (cluster.all().size() >= expected_ && discovered_at_ == time_point{})
            discovered_at_ = now_;
        shared.update_stable(store.index(), cluster);
        store.update_backpressure(shared.state(), cluster, peers.is_sending());
        observe(job, cluster);
        const auto pinned = savepoints.pinned(store, shared);
        store.archive().update(shared, pinned, now_);
        replicator_.replicate(store, shared, peers, cluster, pinned, owned(), now_);
        if (is_discovery_done() && savepoints.resolve_line(shared, cluster)) {
            start_partitions(job, cluster);
            has_started_ = true;
        }
        replicator_.prune(store, shared, cluster, pinned, owned());
        publish_claims();
        progress_events_.report(shared, events, cluster, stopped(), [&](std::uint32_t p) {
            return live ? live->problem(p) : finite->problem(p);
        });
        note_waits(job, cluster.disks());
        if (options.partitions != 0 && !is_finished_ && has_started_)
            finish(cluster, is_complete(job));
        store.save(shared.state(), shared.info().done || is_leaving_);
    }

    template <class Port>
    void note_waits(Port& job, std::size_t disks) {
        if (disks < options.copies && !shared.info().done)
            waits.note(wait_reason::copies, {}, wait_list::soon,
                       std::to_string(disks) + " of " + std::to_string(options.copies));
        if (store.archive().is_failing()) waits.note(wait_reason::archive, {}, wait_list::if_long);
        if (!has_started_ && !options.from.empty())
            waits.note(wait_reason::takeover, {}, wait_list::if_long,
                       "it lacks the base " + options.from);
        note_run_waits(job);
    }
    void note_run_waits(finite_port&) { finite->note_waits(store, shared, waits); }
    void note_run_waits(const job_port& job) { live->note_waits(store, shared, job, waits); }

    void tick_run(finite_port& job) { finite->tick(store, shared, events, job, now_); }
    void tick_run(const job_port& job) {
        live->tick(now_);
        live->assemble_windows(shared, events, peers, job);
    }

    void observe(finite_port&, const cluster_view& cluster) {
        savepoints.advance(store, shared, events, cluster, finite->started());
    }
    void observe(const job_port&, const cluster_view& cluster) { live->observe(shared, cluster); }

    void start_partitions(finite_port& job, const cluster_view& cluster) {
        finite->config().reconcile(store.index(), shared, events);
        if (!is_assigned)
            finite->set_owned(store, shared, events, job, assigned_partitions(cluster));
        finite->start_partitions(store, shared, events, job, cluster, savepoints);
    }
    // A live job needs no shared_config: each key names its input, and batches may have any size.
    void start_partitions(const job_port& job, const cluster_view& cluster) {
        if (!is_assigned) live->set_owned(shared, assigned_partitions(cluster));
        live->start_partitions(store, shared, job, cluster);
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
        for (auto& [which, range] : claims) range.names = savepoints.pins(which);
        shared.publish_claims(claims);
        has_claimed_ = true;
    }

    // Starting before all peers are known only duplicates work, so the timeout is short.
    bool is_discovery_done() const {
        if (!has_claimed_) return false; // the disk may be ahead of the saved progress
        if (is_alone_ || now_ >= started_at_ + options.patience) return true;
        return discovered_at_ != time_point{} && now_ >= discovered_at_ + 4 * options.interval;
    }

    std::set<std::uint32_t> assigned_partitions(const cluster_view& cluster) const {
        std::set<std::uint32_t> mine;
        for (const auto& [p, run] : cluster.owners(shared.info().line, options.partitions))
            if (run == shared.self()) mine.insert(p);
        return mine;
    }

    void finish(const cluster_view& cluster, bool done) {
        shared.info().done = done;
        shared.publish_info();
        for (const auto& each : cluster.all())
            if (each.info.line == shared.info().line && each.run != shared.self())
                done = done && each.info.done;
        is_finished_ = done;
        if (!is_finished_ || input_differs()) return;
        std::string stopped_list;
        for (const auto& [p, why] : stopped())
            stopped_list += (stopped_list.empty() ? "" : ", ") + std::to_string(p);
        events.push(worker_event_kind::finished, 0, std::move(stopped_list));
    }

    lazy<replicator> replicator_;
    lazy<progress_events> progress_events_;
    time_point now_{};
    time_point started_at_{};    ///< the first tick
    time_point discovered_at_{}; ///< when the expected workers were first all live
    time_point reconciled_at_{};
    std::size_t expected_; ///< the workers to discover before starting
    bool is_alone_;
    bool has_started_ = false; ///< discovery is done and the line is resolved
    bool has_claimed_ = false; ///< this disk's claims have been published
    bool is_leaving_ = false;
    bool is_finished_ = false;
};

} // namespace joinery::stream::detail
