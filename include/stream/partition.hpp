// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/lattice.hpp"
#include "../crdt/replica_id.hpp"
#include "../wire/codec.hpp"
#include "../wire/hash.hpp"
#include "detail/worker/batch_check.hpp"
#include "detail/worker/batch_undo.hpp"
#include "detail/worker/expiring_windows.hpp"
#include "detail/worker/job_checkpoint.hpp"
#include "detail/worker/whole_counters.hpp"
#include "progress.hpp"
#include "step.hpp"
#include "worker_event.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream {

/// What a job brings:
///
///     batch      a plain value of any type, fresh after each cut
///     totals     what the job counts: a lattice that can be encoded
///     process    takes a record into the batch; a function of both alone
///     fold       what the batch adds to the totals, as the delta of `actor`; called once a cut
///
/// and, if it ever changes, `static constexpr std::string_view version`.
template <class J>
concept job = std::copyable<J> && std::default_initializable<typename J::batch> &&
              crdt::join_semilattice<typename J::totals> &&
              requires(const J& what, typename J::batch& batch, std::string_view record,
                       crdt::replica_id actor, const typename J::totals& before) {
                  what.process(batch, record);
                  { what.fold(batch, actor, before) } -> std::convertible_to<typename J::totals>;
              };

namespace detail {
template <class Job>
class typed_partitions;
} // namespace detail

struct partition_options {
    std::uint64_t cut_every = 10'000; ///< records; never changes within a line
    bool skip_bad = false;            ///< records that throw are counted as skipped
};

/// One partition's state, a function of its input up to next(). One thread at a time may use it.
///
/// State      the totals of the last cut, the batch since then, the cuts that nobody has taken.
/// Invariant  cuts come every cut_every records and at the end: the input decides them, never the
///            clock, so that everybody who counts a partition makes the same.
/// Cost       process: that of the job; a cut: that of fold and of encoding what it returns.
template <job Job>
class partition {
public:
    using totals = typename Job::totals;

    /// Where counting begins: after a cut, or at the start of the line.
    struct beginning {
        position at;
        wire::digest root;
        std::uint64_t skipped = 0;
        std::uint64_t whole = 0;
        std::uint64_t grown = 0;
        bool closed = false; ///< that cut was made because the input ended
        bool first = true;   ///< nothing of this line is counted yet
        totals state{};
    };

    partition(Job what, stream::track which, const partition_options& options, beginning from)
        : job_(std::move(what)),
          track_(which),
          options_(options),
          actor_(crdt::replica_id::of(std::to_string(which.partition), 0)),
          now_(from.at),
          last_(from.at),
          root_(from.root),
          skipped_(from.skipped),
          whole_(from.whole),
          grown_(from.grown),
          state_(std::move(from.state)),
          first_(from.first),
          checks_(from.at.offset != 0),
          closed_(from.closed) {}

    std::uint32_t number() const { return track_.partition; }
    const stream::track& track() const { return track_; }

    /// Where the source is to begin: at the last record that was counted before, which is compared
    /// and not counted again. If it is not there any more, see lost().
    std::uint64_t begin() const { return checks_ ? now_.last : now_.offset; }
    /// The offset after the last record that is counted.
    std::uint64_t next() const { return now_.offset; }
    /// Whether process() wants a record: false for those that are counted, and once it has stopped.
    bool takes(std::uint64_t offset) const { return !stopped_ && offset >= begin(); }

    /// Says which input this is, before its first record; see source.
    /// With 0 the partition keeps the number that it has, and its last record decides. So does one
    /// that has counted while its source could not tell.
    void generation(std::uint64_t number) {
        if (number == 0 || (now_.offset != 0 && now_.generation == 0)) number = now_.generation;
        if (now_.offset != 0 && now_.generation != number) stop(stop_reason::input_changed, now_);
        generation_ = number;
    }

    /// Takes a record. Precondition: takes(offset).
    void process(std::uint64_t offset, std::string_view record) {
        if (!is_next(offset, record)) return;
        try {
            detail::check_batch<Job, std::string_view>();
            job_.process(batch_, record);
        } catch (const std::exception& thrown) {
            return skip(offset, record, thrown.what());
        } catch (...) {
            return skip(offset, record, "");
        }
        if (options_.skip_bad) undo_.keep(record);
        advance(offset, record);
    }

    /// The source threw unreadable_record: a bad record, which has no bytes.
    void unreadable(std::uint64_t offset, std::string_view problem) {
        if (!takes(offset) || !is_next(offset, {})) return;
        if (!options_.skip_bad) return refuse(offset, {}, problem);
        ++skipped_;
        advance(offset, {});
    }

    /// The source threw records_lost: the offsets from `first` to before `end` are gone. If one of
    /// them is not counted yet, the partition stops, unless it accepts the loss or they lie
    /// before the origin().
    void lost(std::uint64_t first, std::uint64_t end) {
        if (stopped_ || first >= end) return;
        if (first <= now_.last && now_.last < end) checks_ = false; // nothing is left to compare
        const missing_range gone{(std::max)({first, now_.offset, gone_to_, origin_.value_or(0)}),
                                 end};
        if (gone.first >= gone.end) return;
        if (closed_) return stop(stop_reason::input_changed, last_);
        if (now_.offset == 0 && gone.first == 0 && !origin_) {
            origin_ = end;
            note(worker_event_kind::starts_later, std::to_string(end));
        } else if (accepts_loss_) {
            lost_ += gone.end - gone.first;
            note(worker_event_kind::records_lost, gone.text());
        } else {
            return stop(partition_failure::loss(now_, gone));
        }
        gone_to_ = end;
    }
    /// See worker_options::accept_loss.
    void accept_loss() { accepts_loss_ = true; }
    /// Where the input began when the job first read it, if that is known yet.
    const std::optional<std::uint64_t>& origin() const { return origin_; }
    /// The job has read this input before, from `origin` on: what is missing behind that is a loss.
    void counts_again(std::uint64_t origin) { origin_ = origin; }
    /// How many offsets this object has accepted as lost.
    std::uint64_t lost() const { return lost_; }

    /// Says what the source's end_offset is, for lag().
    void end_offset(std::uint64_t offset) { end_offset_ = offset; }
    /// The source no longer knows it.
    void forget_end_offset() { end_offset_.reset(); }
    /// How many offsets of the input are still to be counted, if that is known.
    std::optional<std::uint64_t> lag() const {
        if (ended()) return 0;
        if (!end_offset_) return std::nullopt;
        return *end_offset_ - (std::min)(*end_offset_, (std::max)(now_.offset, gone_to_));
    }

    /// Passes on what the source's poll_warning says, as an event of the worker.
    void warn(std::string text) { note(worker_event_kind::source_warning, std::move(text)); }
    bool has_events() const { return !events_.empty(); }
    std::vector<worker_event> take_events() { return std::exchange(events_, {}); }

    /// The input has no more records, for ever.
    void end() {
        if (stopped_) return;
        if (checks_) return stop(stop_reason::input_changed, now_);
        if (closed_) return;
        if (records_ != 0) make_checkpoint();
        closed_ = !stopped_;
    }
    /// Whether this process has seen the end of the input.
    bool ended() const { return closed_ && !checks_; }

    /// The totals up to the last cut.
    const totals& state() const { return state_; }
    std::uint64_t skipped() const { return skipped_; }
    const std::optional<partition_failure>& stopped() const { return stopped_; }
    /// What the job threw at the record that stopped the partition.
    const std::string& problem() const { return problem_; }
    void stop(const partition_failure& why) {
        if (!stopped_) stopped_ = why;
    }

    /// Whether there are cuts to be taken.
    bool has_cuts() const { return !made_.empty(); }
    std::vector<detail::job_checkpoint> take_cuts() { return std::exchange(made_, {}); }

private:
    friend detail::typed_partitions<Job>;

    static std::uint64_t digest_of(std::string_view record) {
        return wire::content_hash64(std::as_bytes(std::span(record)));
    }

    void stop(stop_reason why, const position& at) { stop(partition_failure{why, at, {}, {}}); }

    void note(worker_event_kind kind, std::string text) {
        events_.push_back({kind, number(), std::move(text), {}, {}});
    }

    void advance(std::uint64_t offset, std::string_view record) {
        if (now_.offset == 0 && !origin_) origin_ = offset;
        now_ = {offset + 1, offset, digest_of(record), generation_};
        if (++records_ == options_.cut_every || is_torn_) make_checkpoint();
    }

    void refuse(std::uint64_t offset, std::string_view record, std::string_view problem) {
        problem_ = problem;
        stop(stop_reason::bad_record, {offset + 1, offset, digest_of(record), generation_});
    }

    // Whether a record is to be counted. The last one before the beginning is compared instead; it
    // may be gone only if the very next offset comes, so that nothing uncounted went with it.
    bool is_next(std::uint64_t offset, std::string_view record) {
        if (checks_ && offset != now_.offset) {
            if (offset == now_.last && digest_of(record) == now_.digest)
                checks_ = false;
            else
                stop(stop_reason::input_changed, now_);
            return false;
        }
        checks_ = false;
        if (closed_) stop(stop_reason::input_changed, last_);
        return !closed_;
    }

    // A record threw and may have left half of itself in the batch.
    void skip(std::uint64_t offset, std::string_view record, const char* problem) {
        if (!options_.skip_bad) return refuse(offset, record, problem);
        undo_.restore(job_, batch_);
        ++skipped_;
        advance(offset, record);
    }

    void make_checkpoint() {
        if (is_torn_) throw std::runtime_error("a partition cannot go on after a cut that threw");
        totals change;
        try {
            change = job_.fold(batch_, actor_, state_);
        } catch (const std::exception& thrown) {
            problem_ = thrown.what();
            return stop(stop_reason::bad_record, now_);
        } catch (...) {
            return stop(stop_reason::bad_record, now_);
        }
        is_torn_ = true;
        detail::clear_batch(batch_); // now, while it is in the cache
        undo_.clear();
        if (detail::expires_windows(change) && !std::exchange(has_expired_, true))
            note(worker_event_kind::windows_expire, detail::expiry_problem);
        detail::checkpoint_header head;
        head.track = track_;
        head.at = now_;
        head.first = std::exchange(first_, false);
        head.before = {last_.offset, root_};
        head.since = last_;
        head.records = records_;
        head.skipped = skipped_;
        crdt::merge(state_, change);
        detail::make_counters_whole(change, state_);
        auto made = encode_checkpoint(head, change);
        root_ = made.root();
        last_ = now_;
        made_.push_back(std::move(made));
        records_ = 0;
        is_torn_ = false;
    }

    // With an image once the increments since the last one have half its size.
    detail::job_checkpoint encode_checkpoint(detail::checkpoint_header& head,
                                             const totals& change) {
        const auto increment = encoded(change, last_increment_ + last_increment_ / 8);
        last_increment_ = increment.size();
        grown_ += increment.size();
        std::optional<std::vector<std::byte>> image;
        if (head.first || 2 * grown_ > whole_) {
            image = encoded(state_, whole_ + grown_);
            whole_ = image->size();
            grown_ = 0;
        }
        head.whole = whole_;
        head.grown = grown_;
        return *detail::job_checkpoint::read(
            detail::job_checkpoint::encode(head, increment, image));
    }
    // As wire::encode_nested, without the copies of a buffer that grows. The guess has a limit,
    // since it may come from a cut that was received.
    static std::vector<std::byte> encoded(const totals& value, std::uint64_t guess) {
        wire::writer w;
        w.reserve(wire::as_size((std::min)(guess, std::uint64_t{1} << 28U)) + 1024);
        wire::put(w, value);
        return w.take();
    }

    Job job_;
    stream::track track_;
    partition_options options_;
    crdt::replica_id actor_;
    position now_;
    position last_; ///< of the last cut
    wire::digest root_;
    std::uint64_t skipped_;
    std::uint64_t whole_;
    std::uint64_t grown_;
    totals state_;
    typename Job::batch batch_{};
    std::uint64_t records_ = 0;      ///< since the last cut
    std::size_t last_increment_ = 0; ///< bytes
    std::uint64_t generation_ = 0;
    detail::batch_undo<Job> undo_; ///< for skip_bad
    bool first_;                   ///< no cut of this line was made yet
    bool checks_;                  ///< the last record before the beginning has not been seen yet
    bool closed_;                  ///< the input has ended
    std::optional<partition_failure> stopped_;
    std::string problem_;
    std::vector<detail::job_checkpoint> made_;
    std::vector<worker_event> events_;
    std::uint64_t gone_to_ = 0; ///< the end of the newest range that was passed over
    std::uint64_t lost_ = 0;
    std::optional<std::uint64_t> end_offset_;
    std::optional<std::uint64_t> origin_;
    bool accepts_loss_ = false;
    bool has_expired_ = false; ///< fold has expired windows
    bool is_torn_ = false;     ///< a cut has taken the batch and is not finished
};

} // namespace joinery::stream
