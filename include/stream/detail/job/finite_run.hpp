// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../partition.hpp"
#include "../../partition_status.hpp"
#include "../../worker_options.hpp"
#include "bases.hpp"
#include "beginnings.hpp"
#include "holders.hpp"
#include "owned_partition.hpp"
#include "terms.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

struct partition_start {
    std::uint32_t partition = 0;
    std::uint64_t begin = 0;
};

/// A worker's part in a job that is not live: the input alone decides its cuts, and a step leaves
/// once its cut is stable. See stream::worker for the functions.
template <job Job>
class finite_run {
public:
    using totals = typename Job::totals;
    using step = stream::step<totals>;

    finite_run(const worker_options& options, Job what)
        : options_(options), job_(std::move(what)), terms_(options) {}

    detail::terms& terms() { return terms_; }
    const detail::terms& terms() const { return terms_; }
    const std::map<std::uint32_t, owned_partition<Job>>& owned() const { return owned_; }
    bool owns(std::uint32_t p) const { return owned_.contains(p); }
    partition<Job>& at(std::uint32_t p) { return *owned_.at(p).counts; }

    void set_owned(auto& book, const std::set<std::uint32_t>& now) {
        for (auto at = owned_.begin(); at != owned_.end();) {
            owned_partition<Job>& each = at->second;
            const bool stays = now.contains(at->first);
            if (!stays && each.counts && !by_hand_) collect(book, *each.counts);
            at = stays ? std::next(at) : owned_.erase(at);
        }
        for (const std::uint32_t p : now)
            if (owned_.try_emplace(p).second) book.change();
        std::erase_if(starts_,
                      [&](const partition_start& each) { return !now.contains(each.partition); });
    }

    /// poll_start names each partition again.
    void start_again() {
        starts_.clear();
        for (const auto& [p, each] : owned_)
            if (each.counts) starts_.push_back({p, each.begin});
    }
    std::optional<partition_start> poll_start() {
        if (starts_.empty()) return std::nullopt;
        const partition_start next = starts_.front();
        starts_.pop_front();
        return next;
    }

    void tick(auto& book, gossip::time_point now) {
        now_ = now;
        if (by_hand_) return;
        for (auto& [p, each] : owned_)
            if (each.counts) collect(book, *each.counts);
    }
    void watch(auto& book, const holders& there, bases& named) { named.name(book, there, owned_); }
    void compare_terms(auto& book) { terms_.compare(book); }

    void begin(auto& book, const holders& there, const bases& named) {
        if (terms_.differs()) return;
        for (auto& [p, each] : owned_) {
            const track which{book.word().line, p};
            const bool is_coming = book.archive().is_on() && archive(book, which, each.emitted);
            if (each.counts || book.state().stopped.contains(which)) continue;
            auto from = stable_start<partition<Job>>(book, named, p);
            if (is_coming && (!from || book.state().stable(which).offset == 0)) continue;
            if (!from) {
                if (each.waits_since == gossip::time_point{}) each.waits_since = now_;
                // A reachable worker has it, or one that has may still join.
                const bool held = !there.of(which).empty();
                if (now_ < each.waits_since + (held ? 10 : 1) * options_.patience) continue;
                from = older_start<partition<Job>>(book, named, p);
                if (!from) continue;
                book.tell(worker_event_kind::counting_again, p);
            }
            each.counts.emplace(job_, which,
                                partition_options{terms_.cut_every(), options_.skip_bad},
                                std::move(*from));
            if (options_.accept_loss) each.counts->accept_loss();
            if (const auto* origin = book.state().origins.find(which))
                each.counts->counts_again(origin->value().value_or(0));
            else if (book.state().stable(which).offset != 0) // begun by release 0.2
                each.counts->counts_again(0);
            each.begin = each.counts->begin();
            starts_.push_back({p, each.begin});
        }
    }

    bool full(const auto& book, std::uint32_t p) const {
        if (book.is_ahead(p)) return true;
        const track which{book.word().line, p};
        const auto row = book.shelf().rows().find(which);
        if (row == book.shelf().rows().end()) return false;
        // Not those further on, which are there if it is counted again.
        const auto mine = owned_.find(p);
        const std::uint64_t stable =
            book.archive().is_on() ? book.base_of(which) : book.state().stable(which).offset;
        if (mine == owned_.end() || mine->second.begin <= stable) return false;
        const auto waiting = row->second.upper_bound(stable);
        return static_cast<std::size_t>(std::distance(
                   waiting, row->second.upper_bound(mine->second.begin))) > options_.max_waiting;
    }

    void collect(auto& book, partition<Job>& from) {
        const auto* end = book.state().ends.find(from.track());
        for (cut& each : from.take_cuts())
            if (end == nullptr || each.offset() <= *end->value()) book.keep_own(std::move(each));
        for (worker_event& each : from.take_events())
            book.tell(each.kind, each.partition, std::move(each.text));
        if (const auto at = owned_.find(from.number()); at != owned_.end())
            at->second.collect(from, book);
        if (const auto* why = book.state().stopped.find(from.track())) from.stop(*why->value());
        const bool other = end != nullptr && (from.ended() ? from.next() != *end->value()
                                                           : from.next() > *end->value());
        if (other) from.stop_at_other_end();
        if (const auto& why = from.stopped()) book.stop(from.track(), *why);
        if (from.ended() && end == nullptr) book.assign(&progress::ends, from.track(), from.next());
    }
    void collect_by_hand() { by_hand_ = true; }

    std::vector<step> poll_stable(auto& book, const bases& named, bool is_wanted) {
        std::vector<step> ready;
        for (auto& [p, each] : owned_) {
            const track which{book.word().line, p};
            each.emitted = each.given;
            if (!book.archive().is_on() && each.given > book.state().put(which))
                book.assign(&progress::put_out, which, each.given);
            const std::uint64_t from = (std::max)(
                {each.given, book.state().put(which), named.start_of(book, p).at.offset});
            for (const cut* next : book.shelf().between(which, from, book.state().stable(which))) {
                step made{next->from(), next->key(), {}};
                if (is_wanted && !read_totals(next->increment(), made.changes)) break;
                each.given = next->offset();
                if (is_wanted) ready.push_back(std::move(made));
            }
        }
        return ready;
    }

    totals total(const auto& book, const bases& named) const {
        std::set<std::uint32_t> here;
        for (const auto& [p, from] : named.begins()) here.insert(p);
        for (const auto& [which, cuts] : book.shelf().rows())
            if (which.line == book.word().line) here.insert(which.partition);
        totals all{};
        for (const std::uint32_t p : here) {
            // The newest one may still be on its way.
            const track which{book.word().line, p};
            const auto* cut = book.shelf().newest_whole(which, book.state().stable(which).offset);
            const auto begun =
                cut != nullptr ? restored<partition<Job>>(book, which, {cut->offset(), cut->root()})
                               : line_start<partition<Job>>(book, named, p);
            if (begun) crdt::merge(all, begun->state);
        }
        return all;
    }

    static std::map<std::uint32_t, contradiction> stopped(const auto& book) {
        return book.stopped();
    }
    std::string problem(std::uint32_t p) const {
        const auto mine = owned_.find(p);
        return mine == owned_.end() ? std::string() : mine->second.problem;
    }
    bool is_complete(const auto& book, const bases& named, std::uint32_t partitions) const {
        for (std::uint32_t p = 0; p < partitions; ++p)
            if (!has_completed(book, named, p)) return false;
        return true;
    }

    void show(const auto& book, const holders& there, const bases& named,
              partition_status& made) const {
        const track which{book.word().line, made.partition};
        const std::uint64_t begin = named.start_of(book, made.partition).at.offset;
        made.put_out = (std::max)(book.state().put(which), begin);
        made.stable = (std::max)(book.state().stable(which).offset, begin);
        made.counted = made.stable;
        for (const auto& each : there.of(which))
            made.counted = (std::max)(made.counted, each.claim.newest().offset);
        if (const auto* end = book.state().ends.find(which)) made.end = *end->value();
        const auto mine = owned_.find(made.partition);
        if (mine == owned_.end()) return;
        mine->second.show(made);
        // With by_hand_, another thread may be counting.
        if (mine->second.counts && !by_hand_)
            made.counted = (std::max)(made.counted, mine->second.counts->next());
    }

private:
    // What the sink has becomes the base once it is uploaded. Returns whether the archive may still
    // bring a state to begin from.
    static bool archive(auto& book, const track& which, std::uint64_t emitted) {
        auto& to = book.archive();
        const std::uint64_t base = book.state().put(which);
        const bool is_coming =
            to.keep(book.shelf(), {which.partition, which.line, {base, {}}}).is_coming;
        if (const std::uint64_t stored = to.upload(book.shelf(), which, emitted); stored > base)
            book.assign(&progress::put_out, which, stored);
        return is_coming || !to.is_known();
    }

    // Counted to its end, or to where it was stopped, and emitted.
    bool has_completed(const auto& book, const bases& named, std::uint32_t p) const {
        const track which{book.word().line, p};
        if (const auto* why = book.state().stopped.find(which)) {
            // What was cut before is still emitted, unless there are two results.
            const auto row = book.shelf().rows().find(which);
            return why->value()->why == stop_reason::two_results ||
                   row == book.shelf().rows().end() ||
                   row->second.rbegin()->first <= book.state().put(which);
        }
        const auto* end = book.state().ends.find(which);
        if (end == nullptr) return false;
        const stable_cut stable = book.state().stable(which);
        const std::uint64_t reached = (std::max)((std::min)(stable.offset, book.state().put(which)),
                                                 named.start_of(book, p).at.offset);
        if (*end->value() > reached || !is_checked(book, p, stable)) return false;
        return !options_.gather || stable.offset == 0 ||
               !book.shelf().chain(which, stable.offset).empty();
    }

    // What was counted in an earlier life is compared with the input, where it can be restored.
    bool is_checked(const auto& book, std::uint32_t p, const stable_cut& stable) const {
        const auto mine = owned_.find(p);
        if (mine == owned_.end() || mine->second.ended || book.word().done) return true;
        return !mine->second.counts &&
               book.shelf().chain(track{book.word().line, p}, stable.offset).empty();
    }

    worker_options options_;
    Job job_;
    detail::terms terms_;
    std::map<std::uint32_t, owned_partition<Job>> owned_;
    std::deque<partition_start> starts_;
    gossip::time_point now_{};
    bool by_hand_ = false;
};

} // namespace joinery::stream::detail
