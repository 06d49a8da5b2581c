// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/application_message.hpp"
#include "../../../gossip/identity.hpp"
#include "../../archive_request.hpp"
#include "../../worker_options.hpp"
#include "../finite/finite_run.hpp"
#include "../live/live_run.hpp"
#include "../shared/partition_status.hpp"
#include "checkpoint_store.hpp"
#include "cluster_view.hpp"
#include "event_queue.hpp"
#include "progress_events.hpp"
#include "replicator.hpp"
#include "savepoint_tracker.hpp"
#include "shared_progress.hpp"
#include "transfers.hpp"
#include "wait_list.hpp"
#include "worker_core.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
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
template <class Void>
class worker_parts final : public worker_core {
    template <class T>
    using lazy = std::conditional_t<true, T, Void>; ///< a dependent T, which only make compiles

public:
    worker_parts(const gossip::identity& who, const worker_options& given, std::string version,
                 job_name name)
        : options_(given.usable()),
          waits_(options_.patience),
          shared_(who, options_, std::move(version), name),
          store_(who, options_, shared_.info(), events_),
          peers_(wire::mix(who.random(0), who.started_ms), options_),
          savepoints_(options_),
          archive_(options_.archive ? options_.archive() : nullptr),
          replicator_(options_),
          expected_((std::max)(who.expect, std::size_t{2})),
          is_alone_(who.seeds.empty() && who.expect <= 1) {
        shared_.engine().merge_local(store_.saved());
    }

    /// Gives a copy its own rows; see partition_state::detach.
    void detach(rows_port::copy_function copy) {
        if (live_) live_->detach(copy);
    }

    // A finite job.

    void make_finite() override { finite_.emplace(options_); }
    void own(finite_port& job, std::span<const std::uint32_t> partitions) override {
        is_assigned_ = true;
        finite_->set_owned(store_, shared_, events_, job, {partitions.begin(), partitions.end()});
        finite_->requeue_starts();
    }
    void tick(finite_port& job, time_point now) override { take_turn(job, now); }
    std::vector<partition_status> statuses(const finite_port& job) const override {
        return statuses_with([&](const cluster_view& cluster, partition_status& made) {
            finite_->fill_status(shared_, job, cluster, savepoints_, made);
        });
    }
    void expect_input(std::uint32_t p, std::uint64_t generation) override {
        finite_->config().expect_input(p, generation);
    }
    void expect_partitions(std::uint32_t count) override {
        if (options_.partitions == 0) options_.partitions = count;
        savepoints_.expect_partitions(options_.partitions);
    }
    std::optional<partition_start> poll_start() override { return finite_->poll_start(); }
    bool full(std::uint32_t p) const override { return finite_->full(store_, shared_, p); }
    std::optional<partition_failure> collect(partition_update&& update) override {
        return finite_->collect(store_, shared_, events_, std::move(update));
    }
    void collect_by_hand() override { finite_->collect_by_hand(); }
    void poll_stable(const std::function<bool(const job_checkpoint&)>& take) override {
        finite_->poll_stable(store_, shared_, savepoints_, take);
    }
    void create_savepoint(const std::string& name) override { savepoints_.request(shared_, name); }
    std::vector<restore_point> stable_states() const override {
        return finite_->stable_states(store_, shared_, savepoints_);
    }

    // A live job.

    void make_live(const gossip::identity& who, const job_port& job) override {
        gossip::detail::with_entropy(who, [&](const gossip::identity& drawn) {
            live_.emplace(drawn, options_, job.windows());
        });
        shared_.info().line = live_line(options_.job_version);
    }
    void own(const job_port&, std::span<const std::uint32_t> partitions) override {
        is_assigned_ = true;
        live_->set_owned(shared_, {partitions.begin(), partitions.end()});
    }
    void tick(const job_port& job, time_point now) override { take_turn(job, now); }
    std::vector<partition_status> statuses(const job_port&) const override {
        return statuses_with([&](const cluster_view&, partition_status& made) {
            live_->fill_status(shared_, made);
        });
    }
    bool feed(const job_port& job, source_port& from, std::uint32_t partitions) override {
        if (std::exchange(options_.partitions, partitions) != partitions) shared_.mark_dirty();
        return live_->feed(store_, shared_, events_, job, from, partitions);
    }
    std::shared_ptr<const step_head> poll_step(const job_port& job) override {
        return live_->poll_step(job);
    }
    void sink_has(const job_port& job, sink_slot slot, const sink_key& key) override {
        live_->sink_has(store_, shared_, events_, slot, key);
        live_->assemble_windows(shared_, events_, peers_, job);
    }
    void sink_failed(sink_slot slot) override { live_->sink_failed(slot); }
    void drain() override { live_->drain(); }
    bool is_drained() const override { return live_->is_drained(); }
    void quiesce() override { live_->quiesce(); }
    bool is_quiet() const override { return live_->is_quiet(); }
    void finish_when_caught_up() override { live_->finish_when_caught_up(); }
    void observe_wall(std::uint64_t ms) override { live_->observe_wall(ms); }

    // Any job.

    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            time_point now) override {
        const auto taken = shared_.engine().receive(from, datagram, now);
        if (gossip::is_message(datagram))
            receive_messages(now);
        else
            shared_.mark_dirty_if_changed();
        return taken;
    }

    time_point next_deadline() const override {
        const auto archive_poll = now_ + std::chrono::milliseconds(5); // the archive is polled
        return (std::min)({shared_.engine().next_deadline(), peers_.channels().next_deadline(),
                           next_reconcile(),
                           store_.archive().is_busy() ? archive_poll : (time_point::max)(),
                           live_ ? live_->next_deadline() : (time_point::max)()});
    }

    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) override {
        if (auto next = shared_.engine().poll_outgoing(buffer)) return next;
        auto& channels = peers_.channels();
        if (auto next = channels.poll_outgoing(shared_.engine(), buffer)) return next;
        peers_.serve([&](const topic& what, const auto& request) {
            if (what.is_checkpoints) return checkpoint_request<>::respond(store_.index(), request);
            return live_ ? live_->serve_pane(pane_request::named(what.name))
                         : std::vector<std::byte>{};
        });
        return channels.poll_outgoing(shared_.engine(), buffer);
    }

    void leave() override {
        shared_.engine().leave();
        is_leaving_ = true;
        store_.save(shared_.state(), true);
    }

    live_status status() const override {
        live_status result = live_ ? live_->status(shared_) : live_status{};
        result.waits = waits_.shown(now_);
        for (job_wait& each : result.waits)
            each.is_overdue = each.lasted >= 15 * options_.patience && !peers_.is_fetching();
        return result;
    }
    void note_wait(const job_wait& what) override {
        waits_.note(what.reason, what.partition, wait_list::soon, what.text);
    }
    std::vector<std::uint32_t> stopped() const override {
        std::vector<std::uint32_t> all;
        for (const auto& [p, why] : failures()) all.push_back(p);
        return all;
    }
    std::optional<partition_failure> stopped(std::uint32_t p) const override {
        const auto all = failures();
        return all.contains(p) ? std::optional(all.at(p)) : std::nullopt;
    }
    bool input_differs() const override { return finite_ && finite_->config().input_differs(); }
    bool finished() const override { return is_finished_; }

    std::optional<gossip::store_request> poll_store() override {
        return store_.poll_store(shared_);
    }
    void stored(std::uint64_t id) override { store_.stored(shared_, events_, id); }
    void failed(std::uint64_t id) override { store_.failed(events_, id); }

    archive_queue* archive() const override { return archive_.get(); }
    std::vector<archive_request> poll_archive() override { return store_.archive().poll(); }
    void archive_answered(archive_request&& answer) override {
        auto fetched = store_.archive().on_response(shared_, events_, std::move(answer));
        if (fetched) store_.add(shared_, std::move(*fetched));
    }

    std::optional<worker_event> poll_event() override {
        if (auto from_gossip = shared_.engine().poll_event())
            return worker_event{worker_event_kind::gossip, 0, {}, {}, std::move(*from_gossip)};
        return events_.poll();
    }
    gossip::announcement set_address(const std::string& address) override {
        return shared_.engine().set_address(address);
    }
    crdt::replica_id self() const override { return shared_.self(); }
    std::vector<gossip::peer> members() const override { return shared_.engine().members(); }
    gossip::statistics statistics() const override { return shared_.engine().statistics(); }
    const progress& state() const override { return shared_.state(); }
    std::size_t bytes_held() const override {
        return store_.index().bytes() + (live_ ? live_->bytes() : 0);
    }

private:
    std::set<std::uint32_t> owned() const { return live_ ? live_->owned() : finite_->owned(); }
    std::map<std::uint32_t, partition_failure> failures() const {
        return live_ ? live_->stopped() : shared_.stopped();
    }

    // fill_status(cluster, status) adds the fields that depend on the kind of job.
    template <class FillStatus>
    std::vector<partition_status> statuses_with(FillStatus fill_status) const {
        const lazy<cluster_view> cluster(shared_.state(), shared_.engine().members(),
                                         shared_.self());
        const std::set<std::uint32_t> mine = owned();
        std::set<std::uint32_t> known = mine;
        for (std::uint32_t p = 0; p < options_.partitions; ++p) known.insert(p);
        for (const auto& [which, claims] : cluster.claims())
            if (which.line == shared_.info().line) known.insert(which.partition);
        std::map<std::uint32_t, crdt::replica_id> owners;
        if (!is_assigned_) owners = cluster.owners(shared_.info().line, options_.partitions);
        const auto stops = failures();
        std::vector<partition_status> all;
        for (const std::uint32_t p : known) {
            partition_status& result = all.emplace_back();
            result.partition = p;
            if (stops.contains(p)) result.stopped = stops.at(p);
            if (owners.contains(p)) result.run = owners.at(p);
            if (mine.contains(p)) result.run = shared_.self();
            fill_status(cluster, result);
        }
        return all;
    }

    template <class Port>
    void take_turn(Port& job, time_point now) {
        if (now_ == time_point{}) started_at_ = now;
        now_ = now;
        shared_.engine().tick(now);
        peers_.channels().tick(shared_.engine(), now);
        receive_messages(now);
        store_.tick(now);
        tick_run(job);
        if (now >= next_reconcile()) {
            reconcile(job);
            waits_.report(events_, now);
        }
    }

    void receive_messages(time_point now) {
        peers_.channels().receive(shared_.engine(), now);
        if (peers_.receive(now)) shared_.mark_dirty();
    }

    time_point next_reconcile() const {
        const auto soon = reconciled_at_ + std::chrono::milliseconds(is_leaving_ ? 0 : 5);
        return shared_.is_dirty() ? soon : reconciled_at_ + options_.interval;
    }

    // One pass of the control loop: certify, replicate, start owned partitions, prune, publish.
    template <class Port>
    void reconcile(Port& job) {
        reconciled_at_ = now_;
        shared_.clear_dirty();
        const auto present = shared_.engine().members();
        if (store_.is_failing()) waits_.note(wait_reason::disk, {}, wait_list::soon);
        if (!store_.has_disk_id()) return;
        shared_.publish_info();
        shared_.expire_runs(present, now_);
        const cluster_view cluster(shared_.state(), present, shared_.self());
        store_.resolve_duplicate_disk(shared_, cluster, now_);
        if (cluster.all().size() >= expected_ && discovered_at_ == time_point{})
            discovered_at_ = now_;
        shared_.update_stable(store_.index(), cluster);
        store_.update_backpressure(shared_.state(), cluster, peers_.is_sending());
        observe(job, cluster);
        const auto pinned = savepoints_.pinned(store_, shared_);
        store_.archive().update(shared_, pinned, now_);
        replicator_.replicate(store_, shared_, peers_, cluster, pinned, owned(), now_);
        if (is_discovery_done() && savepoints_.resolve_line(shared_, cluster)) {
            start_partitions(job, cluster);
            has_started_ = true;
        }
        replicator_.prune(store_, shared_, cluster, pinned, owned());
        publish_claims();
        progress_events_.report(shared_, events_, cluster, failures(), [&](std::uint32_t p) {
            return live_ ? live_->problem(p) : finite_->problem(p);
        });
        note_waits(job, cluster.disks());
        if (options_.partitions != 0 && !is_finished_ && has_started_)
            finish(cluster, is_complete(job));
        store_.save(shared_.state(), shared_.info().done || is_leaving_);
    }

    template <class Port>
    void note_waits(Port& job, std::size_t disks) {
        if (disks < options_.copies && !shared_.info().done)
            waits_.note(wait_reason::copies, {}, wait_list::soon,
                        std::to_string(disks) + " of " + std::to_string(options_.copies));
        if (store_.archive().is_failing())
            waits_.note(wait_reason::archive, {}, wait_list::if_long);
        if (!has_started_ && !options_.from.empty())
            waits_.note(wait_reason::takeover, {}, wait_list::if_long,
                        "it lacks the base " + options_.from);
        note_run_waits(job);
    }
    void note_run_waits(finite_port&) { finite_->note_waits(store_, shared_, waits_); }
    void note_run_waits(const job_port& job) { live_->note_waits(store_, shared_, job, waits_); }

    void tick_run(finite_port& job) { finite_->tick(store_, shared_, events_, job, now_); }
    void tick_run(const job_port& job) {
        live_->tick(now_);
        live_->assemble_windows(shared_, events_, peers_, job);
    }

    void observe(finite_port&, const cluster_view& cluster) {
        savepoints_.advance(store_, shared_, events_, cluster, finite_->started());
    }
    void observe(const job_port&, const cluster_view& cluster) { live_->observe(shared_, cluster); }

    void start_partitions(finite_port& job, const cluster_view& cluster) {
        finite_->config().reconcile(store_.index(), shared_, events_);
        if (!is_assigned_)
            finite_->set_owned(store_, shared_, events_, job, assigned_partitions(cluster));
        finite_->start_partitions(store_, shared_, events_, job, cluster, savepoints_);
    }
    // A live job needs no shared_config: each key names its input, and batches may have any size.
    void start_partitions(const job_port& job, const cluster_view& cluster) {
        if (!is_assigned_) live_->set_owned(shared_, assigned_partitions(cluster));
        live_->start_partitions(store_, shared_, job, cluster);
    }

    bool is_complete(finite_port&) const {
        return finite_->is_complete(store_, shared_, savepoints_, options_.partitions) &&
               !store_.archive().is_busy();
    }
    // A live job does not wait for the archive, since its base moves for as long as it runs.
    bool is_complete(const job_port&) const {
        return live_->is_complete(shared_, options_.partitions);
    }

    void publish_claims() {
        auto claims = store_.claims(shared_.state());
        for (auto& [which, range] : claims) range.names = savepoints_.pins(which);
        shared_.publish_claims(claims);
        has_claimed_ = true;
    }

    // Starting before all peers are known only duplicates work, so the timeout is short.
    bool is_discovery_done() const {
        if (!has_claimed_) return false; // the disk may be ahead of the saved progress
        if (is_alone_ || now_ >= started_at_ + options_.patience) return true;
        return discovered_at_ != time_point{} && now_ >= discovered_at_ + 4 * options_.interval;
    }

    std::set<std::uint32_t> assigned_partitions(const cluster_view& cluster) const {
        std::set<std::uint32_t> mine;
        for (const auto& [p, run] : cluster.owners(shared_.info().line, options_.partitions))
            if (run == shared_.self()) mine.insert(p);
        return mine;
    }

    void finish(const cluster_view& cluster, bool done) {
        shared_.info().done = done;
        shared_.publish_info();
        for (const auto& each : cluster.all())
            if (each.info.line == shared_.info().line && each.run != shared_.self())
                done = done && each.info.done;
        is_finished_ = done;
        if (!is_finished_ || input_differs()) return;
        std::string stopped_list;
        for (const auto& [p, why] : failures())
            stopped_list += (stopped_list.empty() ? "" : ", ") + std::to_string(p);
        events_.push(worker_event_kind::finished, 0, std::move(stopped_list));
    }

    worker_options options_;
    lazy<event_queue> events_;
    wait_list waits_;
    lazy<shared_progress> shared_;
    lazy<checkpoint_store> store_;
    lazy<peer_transfers> peers_;
    lazy<savepoint_tracker> savepoints_;
    std::shared_ptr<archive_queue> archive_;
    std::optional<lazy<finite_run>> finite_; ///< one of these two
    std::optional<lazy<live_run>> live_;
    lazy<replicator> replicator_;
    lazy<progress_events> progress_events_;
    time_point now_{};
    time_point started_at_{};    ///< the first tick
    time_point discovered_at_{}; ///< when the expected workers were first all live
    time_point reconciled_at_{};
    std::size_t expected_; ///< the workers to discover before starting
    bool is_alone_;
    bool is_assigned_ = false; ///< the program assigns partitions, through own()
    bool has_started_ = false; ///< discovery is done and the line is resolved
    bool has_claimed_ = false; ///< this disk's claims have been published
    bool is_leaving_ = false;
    bool is_finished_ = false;
};

template <class Void>
std::unique_ptr<worker_core> worker_core::make(const gossip::identity& who,
                                               const worker_options& options, std::string version,
                                               job_name name) {
    return gossip::detail::with_entropy(who, [&](const gossip::identity& drawn) {
        return std::make_unique<worker_parts<Void>>(drawn, options, std::move(version), name);
    });
}

template <class Void>
std::unique_ptr<worker_core> worker_core::clone(rows_port::copy_function copy) const {
    auto made = std::make_unique<worker_parts<Void>>(static_cast<const worker_parts<Void>&>(*this));
    made->detach(copy);
    return made;
}

} // namespace joinery::stream::detail
