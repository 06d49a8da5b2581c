// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/application_message.hpp"
#include "../gossip/engine.hpp"
#include "../gossip/identity.hpp"
#include "../gossip/storage.hpp"
#include "archive_request.hpp"
#include "detail/job/bases.hpp"
#include "detail/job/copier.hpp"
#include "detail/job/finite_run.hpp"
#include "detail/job/holders.hpp"
#include "detail/job/ledger.hpp"
#include "detail/job/notices.hpp"
#include "detail/live/folded_job.hpp"
#include "detail/live/live_run.hpp"
#include "live_source.hpp"
#include "live_status.hpp"
#include "live_step.hpp"
#include "partition.hpp"
#include "partition_status.hpp"
#include "progress.hpp"
#include "step.hpp"
#include "worker_event.hpp"
#include "worker_options.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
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
    struct run {};
    struct partition {};
};
template <job Job>
struct finite_part<Job> {
    using run = finite_run<Job>;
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
///     drain, is_drained                               before leave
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
        : options_(options.usable()),
          book_(who, options_, version_of(what)),
          copier_(who, options_),
          bases_(options_),
          notices_(options_),
          archive_(options_.archive ? options_.archive() : nullptr),
          expected_((std::max)(who.expect, std::size_t{2})),
          alone_(who.seeds.empty() && who.expect <= 1) {
        if constexpr (job<Job>) {
            if (options_.emit_every == gossip::duration(0)) {
                finite_.emplace(options_, std::move(what));
                return;
            }
        }
        live_.emplace(who, options_, stateful{std::move(what)});
        book_.set_line(live_line(options_.job_version));
    }

    bool is_live() const { return live_.has_value(); }

    /// Who counts what is decided outside: from now on these partitions are counted here.
    /// poll_start names each again, since the broker may have moved to another place.
    void own(std::span<const std::uint32_t> partitions) {
        assigned_ = true;
        visit(*this, [&](auto& run) {
            run.set_owned(book_, {partitions.begin(), partitions.end()});
        });
        if constexpr (job<Job>)
            if (finite_) finite_->start_again();
    }

    // A job that is not live. With a live one, these throw std::logic_error.

    /// What a partition's input is known by, see source. Who has another input than the others
    /// counts nothing.
    void expect_input(std::uint32_t p, std::uint64_t generation) {
        finite(*this).terms().expect_input(p, generation);
    }
    /// How many partitions the input has, unless the options say it. To be called before tick.
    void expect_partitions(std::uint32_t count) {
        if (options_.partitions == 0) options_.partitions = count;
        finite(*this);
        bases_.expect_partitions(options_.partitions);
    }

    /// A partition that is ready to be counted, and where its source is to begin.
    using start = detail::partition_start;
    std::optional<start> poll_start() { return finite(*this).poll_start(); }

    /// Whether a partition can be used: it is counted here and has begun.
    bool ready(std::uint32_t p) const {
        const auto& owned = finite(*this).owned();
        return owned.contains(p) && owned.at(p).counts.has_value();
    }
    /// Its stream::partition. Precondition: ready(p).
    typename detail::finite_part<Job>::partition& at(std::uint32_t p) {
        return finite(*this).at(p);
    }
    /// The partitions that are ready.
    std::vector<std::uint32_t> partitions() const {
        std::vector<std::uint32_t> all;
        for (const auto& [p, each] : finite(*this).owned())
            if (each.counts) all.push_back(p);
        return all;
    }
    /// Whether the partition should pause: too many cuts wait to become stable, or for too long.
    bool full(std::uint32_t p) const { return finite(*this).full(book_, p); }

    /// Takes the finished cuts of a partition over. tick() does it for all of them: a program whose
    /// partitions belong to other threads calls collect_by_hand() once, and this where no other
    /// thread uses the worker or the partition.
    void collect(typename detail::finite_part<Job>::partition& from) {
        finite(*this).collect(book_, from);
    }
    void collect_by_hand() { finite(*this).collect_by_hand(); }

    /// The steps that have become stable, each once and in order. Those of the last call count as
    /// emitted: after a crash, others may come again under the same keys.
    std::vector<step> poll_stable() { return finite(*this).poll_stable(book_, bases_, true); }
    /// The same for a job without output: the steps are not decoded.
    void skip_stable() { finite(*this).poll_stable(book_, bases_, false); }

    /// Asks the workers to keep a stable state of each partition under a name, for a new version of
    /// the job to begin from; the event base_named says that it can. A name is asked for once, of
    /// one worker: if that ends before the event, take another name.
    void name_base(const std::string& name) {
        finite(*this);
        bases_.ask(book_, name);
    }

    /// What is stable of all partitions that this worker has; of all, with gather.
    totals total() const { return finite(*this).total(book_, bases_); }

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
        if (std::exchange(options_.partitions, count) != count) book_.change();
        return live(*this).feed(book_, from, count, schedule);
    }
    /// The next thing to ask of the sink; null if there is none. Each gets one sink_has or
    /// sink_failed, in any order.
    std::shared_ptr<const live_step> poll_step() { return live(*this).poll_step(); }
    /// The key that the slot had after the step.
    void sink_has(sink_slot slot, const sink_key& key) { live(*this).sink_has(book_, slot, key); }
    /// The step's outcome is unknown. It comes again after a pause.
    void sink_failed(sink_slot slot) { live(*this).sink_failed(slot); }

    // Any job. A host calls these on whatever component has them.

    /// A live job stops reading, and ends each partition at a checkpoint that any version can
    /// continue from.
    void drain() {
        if (live_) live_->drain();
    }
    /// Whether the sink has confirmed those.
    bool is_drained() const { return !live_ || live_->is_drained(); }
    /// Without partitions if the job is not live.
    stream::live_status live_status() const {
        return live_ ? live_->status(book_) : stream::live_status{};
    }
    /// The wall clock in milliseconds since 1970, which only a live job uses.
    void observe_wall(std::uint64_t ms) {
        if (live_) live_->observe_wall(ms);
    }
    /// The partitions that count no further.
    std::vector<std::uint32_t> stopped() const {
        std::vector<std::uint32_t> all;
        for (const auto& [p, why] : stops()) all.push_back(p);
        return all;
    }
    /// Why a partition counts no further, if it does not.
    std::optional<contradiction> stopped(std::uint32_t p) const {
        const auto all = stops();
        return all.contains(p) ? std::optional(all.at(p)) : std::nullopt;
    }
    /// See expect_input.
    bool input_differs() const {
        if constexpr (job<Job>)
            if (finite_) return finite_->terms().differs();
        return false;
    }
    /// All inputs are counted to their ends and emitted, and all reachable workers know it.
    bool finished() const { return finished_; }

    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            time_point now) {
        using outcome = enum gossip::receipt::status;
        if (detail::blob_exchange::is_mine(datagram)) {
            if (!copier_.legacy().receive(from, datagram, now)) return {outcome::stale};
            book_.change();
            return {};
        }
        const auto taken = book_.engine().receive(from, datagram, now);
        if (gossip::is_message(datagram)) {
            book_.take_messages(now);
        } else {
            if (taken.status == outcome::ok) copier_.legacy().note(from, book_.engine(), now);
            book_.note_news();
        }
        return taken;
    }

    void tick(time_point now) {
        if (now_ == time_point{}) began_ = now;
        now_ = now;
        book_.tick(now);
        visit(*this, [&](auto& run) { run.tick(book_, now); });
        if (now >= next_look()) visit(*this, [&](auto& run) { look(run); });
        copier_.legacy().tick(book_, now);
    }
    time_point next_deadline() const {
        const auto answer = now_ + std::chrono::milliseconds(5); // an archive wakes nobody
        return (std::min)({book_.engine().next_deadline(),
                           book_.transfers().channels().next_deadline(),
                           copier_.legacy().next_deadline(), next_look(),
                           book_.archive().is_busy() ? answer : (time_point::max)(),
                           live_ ? live_->next_deadline() : (time_point::max)()});
    }

    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        if (auto next = book_.engine().poll_outgoing(buffer)) return next;
        auto& channels = book_.transfers().channels();
        if (auto next = channels.poll_outgoing(book_.engine(), buffer)) return next;
        book_.transfers().serve([&](const detail::topic& what, const auto& question) {
            if (what.is_cuts) return detail::cut_request<>::answer(book_.shelf(), question);
            return live_ ? live_->answer(detail::pane_request::named(what.name))
                         : std::vector<std::byte>{};
        });
        if (auto next = channels.poll_outgoing(book_.engine(), buffer)) return next;
        return copier_.legacy().poll_outgoing(buffer, book_.shelf());
    }

    std::optional<gossip::store_request> poll_store() { return book_.poll_store(); }
    void stored(std::uint64_t id, std::uint64_t = 0) { book_.stored(id); }
    void failed(std::uint64_t id) { book_.failed(id); }

    /// Null without an archive. The worker itself never calls it.
    archive_queue* archive() const { return archive_.get(); }
    std::vector<archive_request> poll_archive() { return book_.archive().poll(); }
    void archive_answered(archive_request answer) {
        book_.archive().answered(book_, std::move(answer));
    }

    std::optional<worker_event> poll_event() { return book_.poll_event(); }

    /// Says goodbye and has the progress stored: go on polling until nothing more comes.
    void leave() { book_.leave(); }
    /// See gossip::engine.
    gossip::announcement set_address(const std::string& address) {
        return book_.engine().set_address(address);
    }
    crdt::replica_id self() const { return book_.self(); }
    std::vector<gossip::peer> members() const { return book_.engine().members(); }
    gossip::statistics statistics() const { return book_.engine().statistics(); }
    const progress& state() const { return book_.state(); }
    /// How far each partition is, in their order. Cost: that of a look at the progress.
    std::vector<partition_status> partition_statuses() const {
        return visit(*this, [&](const auto& run) { return statuses(run); });
    }
    /// The bytes of all checkpoints and gathered panes that are kept here.
    std::size_t bytes_held() const { return book_.shelf().bytes() + (live_ ? live_->bytes() : 0); }

private:
    using finite_run = typename detail::finite_part<Job>::run;
    template <class T>
    using deferred = std::conditional_t<true, T, Job>; ///< compiled only where there is a worker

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
    static auto& live(auto& self) {
        if (!self.live_) throw std::logic_error("the job is not live: set emit_every");
        return *self.live_;
    }
    static auto visit(auto& self, auto f) {
        if constexpr (job<Job>)
            if (self.finite_) return f(*self.finite_);
        return f(*self.live_);
    }

    std::map<std::uint32_t, contradiction> stops() const {
        return visit(*this, [&](const auto& run) { return run.stopped(book_); });
    }

    time_point next_look() const {
        const auto soon = looked_ + std::chrono::milliseconds(book_.is_leaving() ? 0 : 5);
        return book_.has_changed() ? soon : looked_ + options_.interval;
    }

    // What follows from the progress as it is known now.
    void look(auto& run) {
        looked_ = now_;
        book_.changed();
        const auto members = book_.engine().members();
        copier_.legacy().set_members(members);
        if (!book_.introduced()) return;
        book_.introduce();
        book_.forget_runs(members, now_);
        const detail::holders there(state(), members, self());
        book_.part_from_twin(there, now_);
        if (there.all().size() >= expected_ && met_ == time_point{}) met_ = now_;
        const auto owned = [&](std::uint32_t p) { return run.owns(p); };
        book_.judge(there);
        run.watch(book_, there, bases_);
        const auto needed = bases_.needed(book_);
        book_.archive().look(book_, needed, now_);
        copier_.copy(book_, there, needed, owned, now_);
        if (settled() && bases_.settled(book_, there)) {
            run.compare_terms(book_);
            if (!assigned_) run.set_owned(book_, dealt(there));
            run.begin(book_, there, bases_);
            has_begun_ = true;
        }
        copier_.forget(book_, there, needed, owned);
        book_.say([&](const track& which) { return bases_.promises(which); });
        has_claimed_ = true;
        notices_.tell(book_, there, run.stopped(book_), now_,
                      [&](std::uint32_t p) { return run.problem(p); });
        // Not in a live job, whose base moves for as long as it runs.
        const bool is_archiving = !live_ && book_.archive().is_busy();
        if (options_.partitions != 0 && !finished_ && has_begun_)
            finish(there, run.is_complete(book_, bases_, options_.partitions) && !is_archiving);
        book_.save(now_);
    }

    // Beginning too early is only slow, so nobody waits for long.
    bool settled() const {
        if (!has_claimed_) return false; // the disk may have newer cuts than its progress names
        if (alone_ || now_ >= began_ + options_.patience) return true;
        return met_ != time_point{} && now_ >= met_ + 4 * options_.interval;
    }

    std::set<std::uint32_t> dealt(const detail::holders& there) const {
        std::set<std::uint32_t> mine;
        for (const auto& [p, run] : there.owners(book_.word().line, options_.partitions))
            if (run == self()) mine.insert(p);
        return mine;
    }

    std::vector<partition_status> statuses(const auto& run) const {
        const detail::holders there(state(), members(), self());
        std::set<std::uint32_t> known;
        for (std::uint32_t p = 0; p < options_.partitions; ++p) known.insert(p);
        for (const auto& [p, each] : run.owned()) known.insert(p);
        for (const auto& [which, claims] : there.claims())
            if (which.line == book_.word().line) known.insert(which.partition);
        std::map<std::uint32_t, crdt::replica_id> owners;
        if (!assigned_) owners = there.owners(book_.word().line, options_.partitions);
        const auto stopped = run.stopped(book_);
        std::vector<partition_status> all;
        for (const std::uint32_t p : known) {
            partition_status& made = all.emplace_back();
            made.partition = p;
            if (stopped.contains(p)) made.stopped = stopped.at(p);
            if (owners.contains(p)) made.run = owners.at(p);
            if (run.owns(p)) made.run = self();
            run.show(book_, there, bases_, made);
        }
        return all;
    }

    void finish(const detail::holders& there, bool done) {
        book_.set_done(done);
        book_.introduce();
        for (const auto& each : there.all())
            if (each.word.line == book_.word().line && each.run != self())
                done = done && each.word.done;
        finished_ = done;
        if (!finished_ || input_differs()) return;
        std::string but;
        for (const std::uint32_t p : stopped())
            but += (but.empty() ? "" : ", ") + std::to_string(p);
        book_.tell(worker_event_kind::finished, 0, std::move(but));
    }

    worker_options options_;
    deferred<detail::ledger<progress>> book_;
    deferred<detail::copier> copier_;
    detail::bases bases_;
    detail::notices notices_;
    std::shared_ptr<archive_queue> archive_;
    std::optional<finite_run> finite_; ///< one of these two
    std::optional<detail::live_run<stateful>> live_;
    time_point now_{};
    time_point began_{};
    time_point met_{};
    time_point looked_{};
    std::size_t expected_; ///< workers that it waits for, unless it is alone
    bool alone_;
    bool has_begun_ = false;   ///< it knows what to count
    bool has_claimed_ = false; ///< it has said what its disk has
    bool assigned_ = false;
    bool finished_ = false;
};

} // namespace joinery::stream
