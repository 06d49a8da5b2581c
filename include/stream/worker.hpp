// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/identity.hpp"
#include "../gossip/storage.hpp"
#include "archive_request.hpp"
#include "detail/finite/typed_partitions.hpp"
#include "detail/live/folded_job.hpp"
#include "detail/live/source_port.hpp"
#include "detail/live/typed_job.hpp"
#include "detail/shared/partition_status.hpp"
#include "detail/worker/worker_core.hpp"
#include "live_source.hpp"
#include "live_status.hpp"
#include "live_step.hpp"
#include "partition.hpp"
#include "progress.hpp"
#include "step.hpp"
#include "worker_event.hpp"
#include "worker_options.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream {

/// What a worker runs: a `job`; or, only as a live job, an aggregate or a job whose process takes a
/// message.
template <class J>
concept worker_job = job<J> || detail::message_job<J> || detail::stateful_job<J>;

namespace detail {

template <class Job>
struct finite_part {
    struct port {};
    struct partition {};
};
template <job Job>
struct finite_part<Job> {
    using port = typed_partitions<Job>;
    using partition = stream::partition<Job>;
};

} // namespace detail

/// Processes the partitions of an input together with others, without a coordinator. Its
/// checkpoints survive the loss of copies - 1 disks, and its output is emitted once and in order.
///
///     receive, tick, poll_outgoing, next_deadline     as an engine's
///     poll_store, stored, failed                      see gossip/storage.hpp
///     poll_archive, archive_answered                  see serve_archive
///     own(partitions)                                 whenever the assignment changes; never, if
///                                                     the workers are to deal them out themselves
/// With a job that is not live:
///
///     poll_start                                      where the source of a partition is to begin
///     at(p).takes, at(p).process, at(p).end           its records
///     poll_stable                                     its output
///
/// With a live job, see worker_options::emit_every:
///
///     observe_wall, feed                              before and after each tick
///     poll_step, sink_has, sink_failed                see live_step
///     drain, is_drained, quiesce, is_quiet            before leave
///
/// State      its partitions, checkpoints of these and of others, and the job's progress.
/// Invariant  the state of a partition is a function of its input and, in a live job, of the marks
///            in the sink. So two owners agree and nobody votes. It claims only what is durable.
/// Cost       a checkpoint: its bytes once to `copies` disks; a look at the progress
///            O(workers * tracks), every few milliseconds at most.
template <worker_job Job>
class worker {
    using stateful = detail::as_stateful<Job>;

public:
    using time_point = gossip::time_point;
    /// Of an aggregate: its results.
    using totals = typename stateful::output;
    using step = stream::step<totals>;
    using live_step = stream::live_step<totals>;

    /// Throws std::invalid_argument if the options or the windows of a live job are wrong.
    explicit worker(const gossip::identity& who, const worker_options& options = {}, Job what = {})
        : core_(detail::worker_core::make(who, options, version_of(what),
                                          detail::job_name::of<totals>())),
          rules_(options.rules) {
        if constexpr (job<Job>) {
            if (options.emit_every == gossip::duration(0)) {
                finite_.emplace(std::move(what));
                core_->make_finite();
                return;
            }
        }
        core_->make_live(who, live_.emplace(stateful{std::move(what)}));
    }

    bool is_live() const { return live_.has_value(); }

    /// Who counts what is decided outside: from now on these partitions are counted here.
    /// poll_start names each again, since the broker may have moved to another place.
    void own(std::span<const std::uint32_t> partitions) {
        visit(*this, [&](auto& port) { core_->own(port, partitions); });
    }

    // A job that is not live. With a live one, these throw std::logic_error.

    /// What a partition's input is known by, see source. Who has another input than the others
    /// counts nothing.
    void expect_input(std::uint32_t p, std::uint64_t generation) {
        finite_core(*this).expect_input(p, generation);
    }
    /// How many partitions the input has, unless the options say it. To be called before tick.
    void expect_partitions(std::uint32_t count) { finite_core(*this).expect_partitions(count); }
    /// By which the source is to read: those of the options, since such a job stores none.
    job_rules input_rules() const {
        finite(*this);
        return rules_;
    }

    /// A partition that is ready to be counted, and where its source is to begin.
    using start = detail::partition_start;
    std::optional<start> poll_start() { return finite_core(*this).poll_start(); }

    /// Whether a partition can be used: it is counted here and has begun.
    bool ready(std::uint32_t p) const { return finite(*this).all().contains(p); }
    /// Its stream::partition. Precondition: ready(p).
    typename detail::finite_part<Job>::partition& at(std::uint32_t p) {
        return finite(*this).at(p);
    }
    /// The partitions that are ready.
    std::vector<std::uint32_t> partitions() const {
        std::vector<std::uint32_t> all;
        for (const auto& [p, each] : finite(*this).all()) all.push_back(p);
        return all;
    }
    /// Whether the partition should pause: too many checkpoints are not yet stable, or they have
    /// waited too long.
    bool full(std::uint32_t p) const { return finite_core(*this).full(p); }

    /// Takes a partition's finished checkpoints, which tick() does for all partitions. If other
    /// threads run the partitions, call collect_by_hand() once, and then this while no other thread
    /// uses the worker or the partition.
    void collect(typename detail::finite_part<Job>::partition& from) {
        if (const auto why = finite_core(*this).collect(finite_job::take_update(from)))
            from.stop(*why);
    }
    void collect_by_hand() { finite_core(*this).collect_by_hand(); }

    /// The steps that have become stable, each once and in order. Those of the last call count as
    /// emitted: after a crash, others may come again under the same keys.
    std::vector<step> poll_stable() {
        std::vector<step> steps;
        finite_core(*this).poll_stable([&](const detail::job_checkpoint& next) {
            step made{next.from(), next.key(), {}};
            if (!detail::read_totals(next.increment(), made.changes)) return false;
            steps.push_back(std::move(made));
            return true;
        });
        return steps;
    }
    /// The same for a job without output: the steps are not decoded.
    void skip_stable() {
        finite_core(*this).poll_stable([](const detail::job_checkpoint&) { return true; });
    }

    /// Keeps a stable checkpoint of each partition under a name, for a new version of the job to
    /// start from. The event base_named reports completion. Call it once for a name, on one worker:
    /// if that worker exits before the event, use another name.
    void create_savepoint(const std::string& name) { finite_core(*this).create_savepoint(name); }

    /// What is stable of all partitions that this worker has; of all, with gather.
    totals total() const {
        totals all{};
        for (const detail::restore_point& each : finite_core(*this).stable_states())
            if (const auto restored = finite_job::restore(each)) crdt::merge(all, restored->state);
        return all;
    }

    // A live job. With another one, these throw std::logic_error.

    /// Reads some records of each partition that it owns, and ends the batches that are due.
    /// Returns whether there may be more. Passes on a source_failure that it cannot handle.
    template <live_source Source>
    bool feed(Source& from) {
        return feed(from, [](std::size_t count, auto feed_one) {
            bool has_more = false;
            for (std::size_t i = 0; i < count; ++i) has_more = feed_one(i) || has_more;
            return has_more;
        });
    }
    /// The same on the caller's threads. schedule(count, f) calls f(i) once or more for each i
    /// below count, different i in any threads, and returns whether a last call returned true.
    template <live_source Source, class Schedule>
    bool feed(Source& from, Schedule&& schedule) {
        if constexpr (requires { from.refresh(); }) from.refresh();
        const std::uint32_t count = from.partitions();
        detail::typed_source port(from, live(), schedule);
        return core_->feed(live(), port, count);
    }
    /// The next thing to ask of the sink; null if there is none. Each gets one sink_has or
    /// sink_failed, in any order.
    std::shared_ptr<const live_step> poll_step() {
        return std::static_pointer_cast<const live_step>(core_->poll_step(live()));
    }
    /// The key that the slot had after the step.
    void sink_has(sink_slot slot, const sink_key& key) { core_->sink_has(live(), slot, key); }
    /// The step's outcome is unknown. It comes again after a pause.
    void sink_failed(sink_slot slot) {
        live();
        core_->sink_failed(slot);
    }
    /// finished() is to hold once the sink has what the source has now, and the windows that this
    /// seals. The input does not end, so a later run continues. All workers must call it.
    void finish_when_caught_up() {
        live();
        core_->finish_when_caught_up();
    }

    // Any job. A host calls these on whatever component has them.

    /// A live job stops reading, and ends each partition at a checkpoint that any version can
    /// continue from.
    void drain() {
        if (live_) core_->drain();
    }
    /// Whether the sink has confirmed those, and they have the copies that they can get.
    bool is_drained() const { return !live_ || core_->is_drained(); }
    /// A live job reads the keys of the others' partitions, for live_status::counted.
    void quiesce() {
        if (live_) core_->quiesce();
    }
    bool is_quiet() const { return !live_ || core_->is_quiet(); }
    /// Only the waits if the job is not live.
    stream::live_status live_status() const { return core_->status(); }
    /// A wait that only the caller sees, such as for the source of a job that is not live. Call it
    /// after each tick while it lasts; it shows after `patience`.
    void note_wait(const job_wait& what) { core_->note_wait(what); }
    /// The wall clock in milliseconds since 1970, which only a live job uses.
    void observe_wall(std::uint64_t ms) {
        if (live_) core_->observe_wall(ms);
    }
    /// The partitions that count no further.
    std::vector<std::uint32_t> stopped() const { return core_->stopped(); }
    /// Why a partition counts no further, if it does not.
    std::optional<partition_failure> stopped(std::uint32_t p) const { return core_->stopped(p); }
    /// See expect_input.
    bool input_differs() const { return core_->input_differs(); }
    /// All inputs are counted to their ends and emitted, and all reachable workers know it.
    bool finished() const { return core_->finished(); }

    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            time_point now) {
        return core_->receive(from, datagram, now);
    }

    void tick(time_point now) {
        visit(*this, [&](auto& port) { core_->tick(port, now); });
    }
    time_point next_deadline() const { return core_->next_deadline(); }

    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        return core_->poll_outgoing(buffer);
    }

    std::optional<gossip::store_request> poll_store() { return core_->poll_store(); }
    void stored(std::uint64_t id, std::uint64_t = 0) { core_->stored(id); }
    void failed(std::uint64_t id) { core_->failed(id); }

    /// Null without an archive. The worker itself never calls it.
    archive_queue* archive() const { return core_->archive(); }
    std::vector<archive_request> poll_archive() { return core_->poll_archive(); }
    void archive_answered(archive_request answer) { core_->archive_answered(std::move(answer)); }

    std::optional<worker_event> poll_event() { return core_->poll_event(); }

    /// Says goodbye and has the progress stored: go on polling until nothing more comes.
    void leave() { core_->leave(); }
    /// See gossip::engine.
    gossip::announcement set_address(const std::string& address) {
        return core_->set_address(address);
    }
    crdt::replica_id self() const { return core_->self(); }
    std::vector<gossip::peer> members() const { return core_->members(); }
    gossip::statistics statistics() const { return core_->statistics(); }
    const progress& state() const { return core_->state(); }
    /// How far each partition is, in their order. Cost: that of a look at the progress.
    std::vector<partition_status> partition_statuses() const {
        return visit(*this, [&](const auto& port) { return core_->statuses(port); });
    }
    /// The bytes of all checkpoints and gathered panes that are kept here.
    std::size_t bytes_held() const { return core_->bytes_held(); }

private:
    using finite_job = typename detail::finite_part<Job>::port;
    using live_job = detail::typed_job<stateful>;

    static std::string version_of(const Job& what) {
        if constexpr (requires { what.version; })
            return std::string(what.version);
        else
            return {};
    }

    static auto& finite(auto& self) {
        static_assert(job<Job>, "this job is always live: run it with a source, a sink and rows");
        if (!self.finite_) throw std::logic_error("a live job runs with a source, a sink and rows");
        return *self.finite_;
    }
    static auto& finite_core(auto& self) {
        finite(self);
        return *self.core_;
    }
    const live_job& live() const {
        if (!live_) throw std::logic_error("the job is not live: set emit_every");
        return *live_;
    }
    static auto visit(auto& self, auto f) {
        if constexpr (job<Job>)
            if (self.finite_) return f(*self.finite_);
        return f(*self.live_);
    }

    std::optional<finite_job> finite_; ///< one of these two
    std::optional<live_job> live_;
    detail::copyable_core<live_job> core_;
    job_rules rules_;
};

} // namespace joinery::stream
