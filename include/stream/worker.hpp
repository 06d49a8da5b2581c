// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../gossip/engine.hpp"
#include "../gossip/identity.hpp"
#include "../gossip/storage.hpp"
#include "detail/job/bases.hpp"
#include "detail/job/beginnings.hpp"
#include "detail/job/copier.hpp"
#include "detail/job/cut.hpp"
#include "detail/job/holders.hpp"
#include "detail/job/ledger.hpp"
#include "detail/job/notices.hpp"
#include "detail/job/owned_partition.hpp"
#include "detail/job/senders.hpp"
#include "detail/job/terms.hpp"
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
#include <deque>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream {

/// Counts partitions of an input together with others, without a coordinator: what is stable
/// survives the loss of copies - 1 disks, and comes out once and in order.
///
///     receive, tick, poll_outgoing, next_deadline     as an engine's
///     poll_store, stored, failed                      see gossip/storage.hpp
///     own(partitions)                                 whenever the assignment changes; never, if
///                                                     the workers are to deal them out themselves
///     poll_start                                      where the source of a partition is to begin
///     at(p).takes, at(p).process, at(p).end           its records
///     poll_stable                                     what is to be put out
///
/// State      the partitions that it counts, cuts of these and of others, and the job's progress.
/// Invariant  what a partition has counted is a function of its input, so two owners write the same
///            and nobody votes. Nothing is told that is not durable.
/// Cost       a cut: its bytes once to `copies` disks; a look at the progress O(workers * tracks),
///            every few milliseconds at most.
template <job Job>
class worker {
public:
    using time_point = gossip::time_point;
    using totals = typename Job::totals;
    using step = stream::step<totals>;

    explicit worker(const gossip::identity& who, const worker_options& options = {}, Job what = {})
        : options_(options.usable()),
          job_(std::move(what)),
          book_(who, options_, version_of(job_)),
          copier_(who, options_),
          bases_(options_),
          notices_(options_),
          terms_(options_),
          alone_(who.seeds.empty()) {}

    /// Who counts what is decided outside: from now on these partitions are counted here.
    /// poll_start names each again, since the broker may have moved to another place.
    void own(std::span<const std::uint32_t> partitions) {
        assigned_ = true;
        set_owned({partitions.begin(), partitions.end()});
        starts_.clear();
        for (const auto& [p, each] : owned_)
            if (each.counts) starts_.push_back({p, each.begin});
    }

    /// What a partition's input is known by, see source. Who has another input than the others
    /// counts nothing.
    void expect_input(std::uint32_t p, std::uint64_t generation) {
        terms_.expect_input(p, generation);
    }
    bool input_differs() const { return terms_.differs(); }

    /// How many partitions the input has, unless the options say it. To be called before tick.
    void expect_partitions(std::uint32_t count) {
        if (options_.partitions == 0) options_.partitions = count;
        bases_.expect_partitions(options_.partitions);
    }

    /// A partition that is ready to be counted, and where its source is to begin.
    struct start {
        std::uint32_t partition = 0;
        std::uint64_t begin = 0;
    };
    std::optional<start> poll_start() {
        if (starts_.empty()) return std::nullopt;
        const start next = starts_.front();
        starts_.pop_front();
        return next;
    }

    /// Whether a partition can be used: it is counted here and has begun.
    bool ready(std::uint32_t p) const {
        const auto at = owned_.find(p);
        return at != owned_.end() && at->second.counts.has_value();
    }
    /// Precondition: ready(p).
    partition<Job>& at(std::uint32_t p) { return *owned_.at(p).counts; }
    /// The partitions that are ready.
    std::vector<std::uint32_t> partitions() const {
        std::vector<std::uint32_t> all;
        for (const auto& [p, each] : owned_)
            if (each.counts) all.push_back(p);
        return all;
    }
    /// Those that count no further.
    std::vector<std::uint32_t> stopped() const {
        std::vector<std::uint32_t> all;
        for (const auto& [which, why] : state().stopped.entries())
            if (which.line == book_.word().line) all.push_back(which.partition);
        return all;
    }
    /// Why a partition counts no further, if it does not.
    std::optional<contradiction> stopped(std::uint32_t p) const {
        const auto* why = state().stopped.find(track_of(p));
        return why == nullptr ? std::nullopt : std::optional(*why->value());
    }
    /// Whether so much waits to become stable that the partition should pause.
    bool full(std::uint32_t p) const {
        const track which = track_of(p);
        const auto row = shelf().rows().find(which);
        if (row == shelf().rows().end()) return false;
        // Not those further on, which are there if it is counted again.
        const auto mine = owned_.find(p);
        const std::uint64_t stable = state().stable(which).offset;
        if (mine == owned_.end() || mine->second.begin <= stable) return false;
        const auto waiting = row->second.upper_bound(stable);
        return static_cast<std::size_t>(std::distance(
                   waiting, row->second.upper_bound(mine->second.begin))) > options_.max_waiting;
    }

    /// Takes the finished cuts of a partition over. tick() does it for all of them: a program whose
    /// partitions belong to other threads calls collect_by_hand() once, and this where no other
    /// thread uses the worker or the partition.
    void collect(partition<Job>& from) {
        const auto* end = state().ends.find(from.track());
        for (detail::cut& each : from.take_cuts())
            if (end == nullptr || each.offset() <= *end->value()) book_.keep(std::move(each));
        for (worker_event& each : from.take_events())
            book_.tell(each.kind, each.partition, std::move(each.text));
        if (const auto at = owned_.find(from.number()); at != owned_.end())
            at->second.collect(from, book_);
        if (const auto* why = state().stopped.find(from.track())) from.stop(*why->value());
        const bool other = end != nullptr && (from.ended() ? from.next() != *end->value()
                                                           : from.next() > *end->value());
        if (other) from.stop_at_other_end();
        if (const auto& why = from.stopped()) book_.stop(from.track(), *why);
        if (from.ended() && end == nullptr)
            book_.assign(&progress::ends, from.track(), from.next());
    }
    void collect_by_hand() { by_hand_ = true; }

    /// The steps that have become stable, each once and in order. Those of the last call count as
    /// put out: after a crash, others may come again under the same keys.
    std::vector<step> poll_stable() {
        std::vector<step> ready;
        for (auto& [p, each] : owned_) {
            const track which = track_of(p);
            if (each.given > state().put(which))
                book_.assign(&progress::put_out, which, each.given);
            const std::uint64_t from =
                (std::max)({each.given, state().put(which), bases_.start_of(book_, p).at.offset});
            for (const detail::cut* next : shelf().between(which, from, state().stable(which))) {
                step made{next->from(), next->key(), {}};
                if (!detail::read_totals(next->increment(), made.changes)) break;
                each.given = next->offset();
                ready.push_back(std::move(made));
            }
        }
        return ready;
    }

    /// Asks the workers to keep a stable state of each partition under a name, for a new version of
    /// the job to begin from; the event base_named says that it can. A name is asked for once, of
    /// one worker: if that ends before the event, take another name.
    void name_base(const std::string& name) { bases_.ask(book_, name); }

    /// All inputs are counted to their ends and put out, and everybody who is there knows.
    bool finished() const { return finished_; }

    /// What is stable of all partitions that this worker has; of all, with gather.
    totals total() const {
        std::set<std::uint32_t> here;
        for (const auto& [p, from] : bases_.begins()) here.insert(p);
        for (const auto& [which, cuts] : shelf().rows())
            if (which.line == book_.word().line) here.insert(which.partition);
        totals all{};
        for (const std::uint32_t p : here) {
            // The newest one may still be on its way.
            const track which = track_of(p);
            const auto* cut = shelf().newest_whole(which, state().stable(which).offset);
            const auto begun =
                cut != nullptr
                    ? detail::restored<partition<Job>>(book_, which, {cut->offset(), cut->root()})
                    : detail::line_start<partition<Job>>(book_, bases_, p);
            if (begun) crdt::merge(all, begun->state);
        }
        return all;
    }

    gossip::receipt receive(std::string_view from, std::span<const std::byte> datagram,
                            time_point now) {
        if (!detail::blob_exchange::is_mine(datagram)) {
            const auto taken = book_.engine().receive(from, datagram, now);
            if (taken.status == gossip::receipt::status::ok)
                senders_.note(from, book_.engine(), now);
            book_.note_news();
            return taken;
        }
        const std::string* address = senders_.find(from);
        if (address == nullptr) return {gossip::receipt::status::stale};
        book_.change();
        copier_.exchange().receive(*address, datagram, now);
        return {};
    }

    void tick(time_point now) {
        if (now_ == time_point{}) began_ = now;
        now_ = now;
        book_.engine().tick(now);
        book_.tick(now);
        if (!by_hand_)
            for (auto& [p, each] : owned_)
                if (each.counts) collect(*each.counts);
        copier_.take_arrived(book_);
        if (now >= next_look()) look();
        copier_.exchange().tick(now);
    }
    time_point next_deadline() const {
        return (std::min)(
            {book_.engine().next_deadline(), copier_.exchange().next_deadline(), next_look()});
    }

    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer) {
        if (auto next = book_.engine().poll_outgoing(buffer)) return next;
        return copier_.exchange().poll_outgoing(buffer, [&](const wire::digest& root) {
            const detail::cut* found = shelf().find(root);
            return found == nullptr ? nullptr : &found->all();
        });
    }

    std::optional<gossip::store_request> poll_store() { return book_.poll_store(); }
    void stored(std::uint64_t id, std::uint64_t = 0) { book_.stored(id); }
    void failed(std::uint64_t id) { book_.failed(id); }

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
        const detail::holders there(state(), members(), self());
        std::set<std::uint32_t> known;
        for (std::uint32_t p = 0; p < options_.partitions; ++p) known.insert(p);
        for (const auto& [p, each] : owned_) known.insert(p);
        for (const auto& [which, claims] : there.claims())
            if (which.line == book_.word().line) known.insert(which.partition);
        std::map<std::uint32_t, crdt::replica_id> owners;
        if (!assigned_) owners = there.owners(book_.word().line, options_.partitions);
        std::vector<partition_status> all;
        for (const std::uint32_t p : known) {
            all.push_back(status_of(p, there));
            if (const auto at = owners.find(p); at != owners.end() && !owned_.contains(p))
                all.back().run = at->second;
        }
        return all;
    }
    /// The bytes of all cuts that are kept here.
    std::size_t bytes_held() const { return shelf().bytes(); }

private:
    using slot = detail::owned_partition<Job>;

    static std::string version_of(const Job& what) {
        if constexpr (requires { what.version; })
            return std::string(what.version);
        else
            return {};
    }

    const detail::cut_shelf& shelf() const { return book_.shelf(); }
    track track_of(std::uint32_t p) const { return {book_.word().line, p}; }

    time_point next_look() const {
        const auto soon = looked_ + std::chrono::milliseconds(book_.is_leaving() ? 0 : 5);
        return book_.has_changed() ? soon : looked_ + options_.interval;
    }

    // What follows from the progress as it is known now.
    void look() {
        looked_ = now_;
        book_.changed();
        const auto members = book_.engine().members();
        senders_.set_members(members);
        if (!book_.introduced()) return;
        book_.introduce();
        book_.forget_runs(members, now_);
        const detail::holders there(state(), members, self());
        book_.part_from_twin(there, now_);
        if (there.all().size() > 1 && met_ == time_point{}) met_ = now_;
        const auto owned = [&](std::uint32_t p) { return owned_.contains(p); };
        book_.judge(there);
        bases_.name(book_, there, owned_);
        const auto needed = bases_.needed(book_);
        copier_.copy(book_, there, needed, owned, now_);
        if (settled() && bases_.settled(book_, there)) {
            terms_.compare(book_);
            if (!assigned_) deal(there);
            if (!terms_.differs()) begin(there);
            has_begun_ = true;
        }
        copier_.forget(book_, there, needed, owned);
        book_.say([&](const track& which) { return bases_.promises(which); });
        has_claimed_ = true;
        notices_.tell(book_, there, stopped(), now_, [&](std::uint32_t p) {
            const auto mine = owned_.find(p);
            return mine == owned_.end() ? std::string() : mine->second.problem;
        });
        finish(there);
        book_.save(now_);
    }

    // Beginning too early is only slow, so nobody waits for long.
    bool settled() const {
        if (!has_claimed_) return false; // the disk may have newer cuts than its progress names
        if (alone_ || now_ >= began_ + options_.patience) return true;
        return met_ != time_point{} && now_ >= met_ + 4 * options_.interval;
    }

    void deal(const detail::holders& there) {
        std::set<std::uint32_t> mine;
        for (const auto& [p, run] : there.owners(book_.word().line, options_.partitions))
            if (run == self()) mine.insert(p);
        set_owned(mine);
    }

    void set_owned(const std::set<std::uint32_t>& now) {
        for (auto at = owned_.begin(); at != owned_.end();) {
            slot& each = at->second;
            const bool stays = now.contains(at->first);
            if (!stays && each.counts && !by_hand_) collect(*each.counts);
            at = stays ? std::next(at) : owned_.erase(at);
        }
        for (const std::uint32_t p : now)
            if (owned_.try_emplace(p).second) book_.change();
        std::erase_if(starts_, [&](const start& each) { return !now.contains(each.partition); });
    }

    void begin(const detail::holders& there) {
        for (auto& [p, each] : owned_) {
            const track which = track_of(p);
            if (each.counts || state().stopped.contains(which)) continue;
            auto from = detail::stable_start<partition<Job>>(book_, bases_, p);
            if (!from) {
                if (each.waits_since == time_point{}) each.waits_since = now_;
                // Somebody who is there has it, or may still come.
                const bool held = !there.of(which).empty();
                if (now_ < each.waits_since + (held ? 10 : 1) * options_.patience) continue;
                from = detail::older_start<partition<Job>>(book_, bases_, p);
                if (!from) continue;
                book_.tell(worker_event_kind::counting_again, p);
            }
            each.counts.emplace(job_, which,
                                partition_options{terms_.cut_every(), options_.skip_bad},
                                std::move(*from));
            if (options_.accept_loss) each.counts->accept_loss();
            if (const auto* origin = state().origins.find(which))
                each.counts->counts_again(origin->value().value_or(0));
            else if (state().stable(which).offset != 0) // begun by release 0.2
                each.counts->counts_again(0);
            each.begin = each.counts->begin();
            starts_.push_back({p, each.begin});
        }
    }

    partition_status status_of(std::uint32_t p, const detail::holders& there) const {
        const track which = track_of(p);
        const std::uint64_t begin = bases_.start_of(book_, p).at.offset;
        partition_status made;
        made.partition = p;
        made.put_out = (std::max)(state().put(which), begin);
        made.stable = (std::max)(state().stable(which).offset, begin);
        made.counted = made.stable;
        for (const auto& each : there.of(which))
            made.counted = (std::max)(made.counted, each.claim.newest().offset);
        if (const auto* end = state().ends.find(which)) made.end = *end->value();
        made.stopped = stopped(p);
        const auto mine = owned_.find(p);
        if (mine != owned_.end()) {
            made.run = self();
            mine->second.show(made);
            // With by_hand_, another thread may be counting.
            if (mine->second.counts && !by_hand_)
                made.counted = (std::max)(made.counted, mine->second.counts->next());
        }
        return made;
    }

    void finish(const detail::holders& there) {
        if (options_.partitions == 0 || finished_ || !has_begun_) return;
        bool done = true;
        for (std::uint32_t p = 0; p < options_.partitions && done; ++p) done = complete(p);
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

    // Counted to its end, or to where it was stopped, and put out.
    bool complete(std::uint32_t p) const {
        const track which = track_of(p);
        if (const auto why = stopped(p)) {
            // What was cut before is still put out, unless nobody knows which of two is right.
            const auto row = shelf().rows().find(which);
            return why->why == stop_reason::two_results || row == shelf().rows().end() ||
                   row->second.rbegin()->first <= state().put(which);
        }
        const auto* end = state().ends.find(which);
        if (end == nullptr) return false;
        const stable_cut stable = state().stable(which);
        const std::uint64_t reached = (std::max)((std::min)(stable.offset, state().put(which)),
                                                 bases_.start_of(book_, p).at.offset);
        if (*end->value() > reached || !is_checked(p, stable)) return false;
        return !options_.gather || stable.offset == 0 ||
               !shelf().chain(which, stable.offset).empty();
    }

    // What was counted in an earlier life is compared with the input, where it can be restored.
    bool is_checked(std::uint32_t p, const stable_cut& stable) const {
        const auto mine = owned_.find(p);
        if (mine == owned_.end() || mine->second.ended || book_.word().done) return true;
        return !mine->second.counts && shelf().chain(track_of(p), stable.offset).empty();
    }

    worker_options options_;
    Job job_;
    detail::ledger<progress> book_;
    detail::copier copier_;
    detail::bases bases_;
    detail::notices notices_;
    detail::terms terms_;
    std::map<std::uint32_t, slot> owned_;
    std::deque<start> starts_;
    detail::senders senders_;
    time_point now_{};
    time_point began_{};
    time_point met_{};
    time_point looked_{};
    bool alone_;
    bool has_begun_ = false;   ///< it knows what to count
    bool has_claimed_ = false; ///< it has said what its disk has
    bool assigned_ = false;
    bool by_hand_ = false;
    bool finished_ = false;
};

} // namespace joinery::stream
