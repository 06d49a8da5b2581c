// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/aside.hpp"
#include "../containers/column.hpp"
#include "detail/container/small_column.hpp"
#include "detail/container/sorted_pages.hpp"
#include "detail/late.hpp"
#include "dot.hpp"
#include "error.hpp"

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

namespace joinery::crdt {

/// A set of dots: what a replica has seen, gaps included.
///
/// State      per replica the maximal intervals of counters seen; the one from 1 is the version
///            vector, those beyond a gap are the dot cloud.
/// Join       union.
/// Invariant  sorted by (replica, first); intervals neither touch nor overlap; counters from 1.
/// Cost       contains, add O(log intervals); merge of a small context O(|δ| log intervals), of a
///            large one linear; intervals() is linear once after a change, if there are thousands.
/// Source     Almeida et al. 2018, arXiv 1603.01529; intervals instead of single dots.
class causal_context {
public:
    static constexpr std::string_view schema_name = "causal_context";

    struct interval {
        replica_id replica;
        std::uint64_t first = 1;
        std::uint64_t last = 1;
        friend bool operator==(const interval&, const interval&) = default;
    };

    bool empty() const { return interval_count() == 0; }
    std::size_t interval_count() const { return many_ ? many_->size() : intervals_.size(); }
    /// Valid until the context changes.
    std::span<const interval> intervals() const {
        if (!many_) return {intervals_.data(), intervals_.size()};
        const auto* all = many_->column.get();
        if (all == nullptr) all = many_->column.offer(all_of(*many_));
        return *all;
    }
    /// Calls f(interval) for the intervals of a replica with counters in first..last, upwards.
    template <class F>
    void for_each_in(replica_id id, std::uint64_t first, std::uint64_t last, F f) const {
        if (many_) {
            for (auto at = reaching(*many_, {id, first}); many_->holds(at); at = next(*many_, at)) {
                const interval found = interval_at(*many_, at);
                if (found.replica != id || found.first > last) return;
                f(found);
            }
            return;
        }
        for (auto at = reaching(id, first);
             at != intervals_.end() && at->replica == id && at->first <= last; ++at)
            f(*at);
    }

    bool contains(const dot& d) const {
        bool found = false;
        for_each_in(d.replica, d.counter, d.counter, [&](const interval&) { found = true; });
        return found;
    }

    /// The greatest counter of a replica seen, 0 if none.
    std::uint64_t last(replica_id id) const {
        return many_ ? last(*many_, id) : last_before(behind(id), id);
    }

    /// The dot of the next event of `self`. Throws counter_exhausted.
    dot next(replica_id self) const { return upcoming(self).minted; }

    /// A dot that is the next of its replica, and how many intervals lie before it. Valid until
    /// the context changes.
    struct next_dot {
        dot minted;
        std::size_t behind;
    };
    /// next() for add_next(), which then need not search. Throws counter_exhausted.
    [[gnu::always_inline]] next_dot upcoming(replica_id self) const {
        const auto after = many_ ? 0 : behind(self);
        const auto greatest = many_ ? last(*many_, self) : last_before(after, self);
        if (greatest == max_count) throw counter_exhausted();
        return {{self, greatest + 1}, after};
    }

    /// Number of dots, which may pass 2^64 only for hostile input and then saturates.
    std::uint64_t size() const {
        std::uint64_t sum = 0;
        for_each([&](const interval& i) {
            sum = sum + length(i) < sum ? ~std::uint64_t{0} : sum + length(i);
        });
        return sum;
    }

    /// The same modulo 2^64, in O(1).
    std::uint64_t tally() const { return tally_; }

    bool add(const dot& d) { return add(interval{d.replica, d.counter, d.counter}); }
    /// The same for a context that is as it was made.
    void add_first(const dot& d) {
        intervals_.set_first({d.replica, d.counter, d.counter});
        tally_ = 1;
    }
    /// add() for what upcoming() has given.
    [[gnu::always_inline]] void add_next(const next_dot& next) {
        const auto& [d, after] = next;
        if (many_ || intervals_.size() >= few_intervals) [[unlikely]]
            return void(add(d));
        if (d.counter == 1)
            intervals_.insert(after, {d.replica, 1, 1});
        else
            intervals_[after - 1].last = d.counter;
        ++tally_;
    }

    /// Room for one dot more: adding it then asks for no memory.
    void make_room() {
        if (!many_ && intervals_.size() >= few_intervals) to_pages();
        if (many_)
            many_->make_room(1);
        else
            intervals_.make_room(1);
    }

    /// Adds all dots of an interval; true if one was new. Precondition: 1 <= first <= last.
    /// A template, so that add({id, 1}) is the dot.
    template <std::same_as<interval> Interval = interval>
    bool add(const Interval& added) {
        if (many_) [[unlikely]]
            return add_to_pages(added);
        if (intervals_.empty() || after_all(added)) {
            append(added);
            return true;
        }
        const change made = change_by(added);
        if (made.none) return false;
        if (made.from != made.to) {
            for (auto at = made.from; at != made.to; ++at) tally_ -= length(intervals_[at]);
            intervals_[made.from] = made.joined;
            intervals_.erase(made.from + 1, made.to);
        } else if (intervals_.size() < few_intervals) {
            intervals_.insert(made.from, made.joined);
        } else {
            to_pages();
            return add_to_pages(added);
        }
        tally_ += length(made.joined);
        return true;
    }

    /// If memory runs out, the context is as it was.
    bool merge(const causal_context& other) {
        const auto size = interval_count(), more = other.interval_count();
        if (more == 1) return add(other.first());
        if (more == 0) return false;
        if (size == 0 && more > few) {
            *this = causal_context(other);
            return true;
        }
        if (!many_ && other.intervals_ == intervals_ && !other.many_) return false;
        if (size + more > few_intervals && more * 8 < size) return merge_few(other);
        if (more <= few && !many_) {
            bool grew = false;
            intervals_.make_room(more);
            for (const auto& i : other.intervals_) grew |= add(i);
            return grew;
        }
        const auto mine = intervals(), theirs = other.intervals();
        column all;
        all.resize_for_overwrite(size + more);
        for (std::size_t i = 0, j = 0; i + j < size + more;) {
            interval& merged = all[i + j];
            merged =
                j == more || (i < size && before(mine[i], theirs[j])) ? mine[i++] : theirs[j++];
        }
        coalesce(all);
        const bool grew = all.size() != size || !detail::equal_plain(all.data(), mine.data(), size);
        if (grew) {
            intervals_ = std::move(all);
            many_.reset();
            tally_ = 0;
            for (const auto& i : intervals_) tally_ += length(i);
        }
        return grew;
    }

    bool leq(const causal_context& other) const {
        bool below = true;
        for_each([&](const interval& i) {
            bool covered = false;
            if (below)
                other.for_each_in(i.replica, i.first, i.first,
                                  [&](const interval& known) { covered = i.last <= known.last; });
            below = covered;
        });
        return below;
    }

    /// The dots here that `known` lacks.
    causal_context difference(const causal_context& known) const {
        causal_context rest;
        if (intervals_.size() > few && !known.many_ && intervals_ == known.intervals_) return rest;
        std::size_t passed = 0;
        for_each([&](const interval& i) {
            auto from = i.first;
            known.for_each_overlap(i, passed, [&](const interval& there) {
                if (from < there.first) rest.append({i.replica, from, there.first - 1});
                from = there.last + 1;
            });
            if (from <= i.last) rest.append({i.replica, from, i.last});
        });
        return rest;
    }

    /// The dots both have.
    causal_context intersection(const causal_context& other) const {
        causal_context both;
        std::size_t passed = 0;
        for_each([&](const interval& i) {
            other.for_each_overlap(i, passed, [&](const interval& there) {
                both.append(
                    {i.replica, (std::max)(i.first, there.first), (std::min)(i.last, there.last)});
            });
        });
        return both;
    }

    /// Per interval: replica, or the gap to the previous one of the replica; then the length.
    void write(wire::writer& w) const {
        if (many_) return write(w, all_of(*many_));
        write(w, {intervals_.data(), intervals_.size()});
    }

    void read(wire::reader& r) {
        many_.reset();
        intervals_.clear();
        tally_ = 0;
        const auto replicas = r.count(11, 0);
        replica_id previous;
        for (std::size_t n = 0; n < replicas && r.ok(); ++n) {
            replica_id id;
            id.read(r);
            if (n != 0 && id <= previous) r.fail(wire::errc::non_canonical);
            previous = id;
            const auto runs = r.count(2, 3 * sizeof(interval));
            if (runs == 0) r.fail(wire::errc::non_canonical);
            read_runs(r, id, runs);
        }
        if (!r.ok()) *this = {};
    }

    friend bool operator==(const causal_context& a, const causal_context& b) {
        if (!a.many_ && !b.many_) return a.intervals_ == b.intervals_;
        return a.interval_count() == b.interval_count() && a.leq(b) && b.leq(a);
    }

private:
    using column = detail::small_column<interval, 2>;
    using iterator = const interval*;
    /// Many intervals, and all side by side if somebody has asked for them since the last change.
    struct many_intervals : detail::sorted_pages<dot, std::uint64_t> {
        using sorted_pages::sorted_pages;
        detail::late<containers::column<interval>> column;
    };
    using place = many_intervals::place;

    /// So many intervals are added one by one, where they are in a column.
    static constexpr std::size_t few = 8;
    /// One more than so many puts them into pages.
    static constexpr std::size_t few_intervals = 1024;

    template <class F>
    void for_each(F f) const {
        for (const auto& i : intervals_) f(i);
        if (!many_) return;
        for (const auto& p : many_->pages())
            for (std::size_t i = 0; i < p->size; ++i)
                f(interval{p->keys[i].replica, p->keys[i].counter, p->values[i]});
    }
    /// Precondition: not empty.
    interval first() const { return many_ ? interval_at(*many_, {}) : intervals_[0]; }

    static interval interval_at(const many_intervals& in, const place& at) {
        return {in.key(at).replica, in.key(at).counter, in.value(at)};
    }
    static containers::column<interval> all_of(const many_intervals& in) {
        containers::column<interval> all;
        all.reserve(in.size());
        for (place at; in.holds(at); at = next(in, at)) all.push_back(interval_at(in, at));
        return all;
    }
    static place next(const many_intervals& in, const place& at) {
        return at.index + 1 < in.pages()[at.page]->size ? place{at.page, at.index + 1}
                                                        : place{at.page + 1, 0};
    }
    /// The last interval that begins at a dot or before; none if the first one begins later.
    static bool begun(const many_intervals& in, const dot& d, place& at) {
        at = in.find(d);
        if (in.holds(at) && in.key(at) == d) return true;
        if (at.index == 0) return false;
        --at.index;
        return true;
    }
    /// The first interval of a replica that ends at a dot or later, or what is behind.
    static place reaching(const many_intervals& in, const dot& d) {
        place at;
        if (!begun(in, d, at)) return at;
        const bool reaches = in.key(at).replica == d.replica && in.value(at) >= d.counter;
        return reaches ? at : next(in, at);
    }
    static std::uint64_t last(const many_intervals& in, replica_id id) {
        place at;
        return begun(in, {id, ~std::uint64_t{0}}, at) && in.key(at).replica == id ? in.value(at)
                                                                                  : 0;
    }

    void to_pages() {
        many_ = many_intervals(intervals_.size(), [this](std::size_t from, std::size_t n,
                                                         dot* firsts, std::uint64_t* lasts) {
            for (std::size_t i = 0; i < n; ++i) {
                const interval& each = intervals_[from + i];
                firsts[i] = {each.replica, each.first};
                lasts[i] = each.last;
            }
        });
        intervals_ = {};
    }
    /// add() for intervals in pages.
    bool add_to_pages(const interval& added) {
        interval joined = added;
        auto at = reaching(*many_, {added.replica, added.first == 1 ? 1 : added.first - 1});
        const auto meets = [&] {
            return many_->holds(at) && many_->key(at).replica == added.replica &&
                   many_->key(at).counter <= added.last + 1;
        };
        if (!meets()) {
            many_->insert(many_->find({added.replica, added.first}), {added.replica, added.first},
                          added.last);
            tally_ += length(added);
            many_->column = {};
            return true;
        }
        interval known = interval_at(*many_, at);
        if (known.first <= added.first && added.last <= known.last) return false;
        joined.first = (std::min)(added.first, known.first);
        joined.last = (std::max)(added.last, known.last);
        many_->respell(at, {joined.replica, joined.first});
        const auto here = [&] { return many_->find({joined.replica, joined.first}); };
        for (at = next(*many_, here()); meets(); at = next(*many_, here())) {
            joined.last = (std::max)(joined.last, many_->value(at));
            tally_ -= length(interval_at(*many_, at));
            many_->erase(at);
        }
        tally_ += length(joined) - length(known);
        many_->value(here()) = joined.last;
        many_->column = {};
        return true;
    }
    /// merge() of few intervals into thousands: all of them or, if memory runs out, none.
    bool merge_few(const causal_context& other) {
        const auto added = other.intervals();
        for (std::size_t i = 0; i < added.size() && !many_; ++i)
            if (const change made = change_by(added[i]); !made.none && made.from == made.to)
                to_pages();
        if (many_)
            many_->make_room_for(
                added.size(), [&](std::size_t i) { return dot{added[i].replica, added[i].first}; });
        bool grew = false;
        for (const auto& i : added) grew |= add(i);
        return grew;
    }

    [[gnu::flatten]] static void write(wire::writer& w, std::span<const interval> all) {
        std::size_t replicas = 0;
        for (std::size_t i = 0; i < all.size(); ++i)
            replicas += i == 0 || all[i].replica != all[i - 1].replica;
        w.varint(replicas);
        // Through a buffer on the stack, since each call of the writer costs more than its bytes.
        constexpr std::size_t batch = 256;
        std::array<std::byte, batch + 8 + 3 * wire::max_varint> bytes;
        std::size_t used = 0;
        std::uint64_t floor = 1;
        for (auto at = all.begin(), end = at; at != all.end(); ++at) {
            if (at == end) {
                while (end != all.end() && end->replica == at->replica) ++end;
                wire::detail::store_le(&bytes[used], at->replica.value);
                used +=
                    8 + wire::store_varint(&bytes[used + 8], static_cast<std::uint64_t>(end - at));
                floor = 1;
            }
            used += wire::store_varint(&bytes[used], at->first - floor);
            used += wire::store_varint(&bytes[used], at->last - at->first);
            floor = at->last + 2; // the next interval cannot begin earlier
            if (used >= batch) w.raw({bytes.data(), std::exchange(used, 0)});
        }
        w.raw({bytes.data(), used});
    }

    iterator begin() const { return intervals_.begin(); }
    static std::uint64_t length(const interval& i) { return i.last - i.first + 1; }
    void append(const interval& added) {
        intervals_.push_back(added);
        tally_ += length(added);
    }

    static bool before(const interval& a, const interval& b) {
        return a.replica != b.replica ? a.replica < b.replica : a.first < b.first;
    }

    /// Neither touches nor precedes an interval here.
    bool after_all(const interval& added) const {
        const auto& back = intervals_.back();
        return added.replica != back.replica ? back.replica < added.replica
                                             : added.first > back.last + 1;
    }
    /// How many intervals there are up to the last one of `id`.
    std::size_t behind(replica_id id) const {
        const auto* const all = begin();
        return detail::partition_place(
            intervals_.size(), [&](std::size_t i) { return all[i].replica.value <= id.value; });
    }
    std::uint64_t last_before(std::size_t after, replica_id id) const {
        return after != 0 && intervals_[after - 1].replica == id ? intervals_[after - 1].last : 0;
    }
    /// The first interval of `id` that ends at `counter` or later.
    iterator reaching(replica_id id, std::uint64_t counter) const {
        const auto* const all = begin();
        const auto ends_before = [&](std::size_t i) {
            return dot{all[i].replica, all[i].last} < dot{id, counter};
        };
        return all + detail::partition_place(intervals_.size(), ends_before);
    }

    /// for_each_in() for ascending intervals. It looks behind the `passed` ones before it searches.
    template <class F>
    void for_each_overlap(const interval& i, std::size_t& passed, F f) const {
        if (many_) return for_each_in(i.replica, i.first, i.last, f);
        const auto ends_before = [&](iterator at) {
            return at != intervals_.end() && dot{at->replica, at->last} < dot{i.replica, i.first};
        };
        iterator at = begin() + passed;
        if (ends_before(at) && ends_before(++at)) at = reaching(i.replica, i.first);
        passed = static_cast<std::size_t>(at - begin());
        for (; at != intervals_.end() && at->replica == i.replica && at->first <= i.last; ++at)
            f(*at);
    }

    /// The intervals from..to, which an added one covers or touches, become one with it.
    struct change {
        std::size_t from = 0;
        std::size_t to = 0;
        interval joined;
        bool none = false; ///< there is nothing to add
    };
    change change_by(const interval& added) const {
        const auto from = reaching(added.replica, added.first == 1 ? 1 : added.first - 1);
        auto to = from;
        change made{static_cast<std::size_t>(from - begin()), 0, added};
        for (;
             to != intervals_.end() && to->replica == added.replica && to->first <= added.last + 1;
             ++to) {
            made.none = made.none || (to->first <= added.first && added.last <= to->last);
            made.joined.first = (std::min)(made.joined.first, to->first);
            made.joined.last = (std::max)(made.joined.last, to->last);
        }
        made.to = static_cast<std::size_t>(to - begin());
        return made;
    }

    static void coalesce(column& sorted) {
        std::size_t kept = 0;
        for (std::size_t i = 1; i < sorted.size(); ++i) {
            if (sorted[i].replica == sorted[kept].replica &&
                sorted[i].first <= sorted[kept].last + 1)
                sorted[kept].last = (std::max)(sorted[kept].last, sorted[i].last);
            else
                sorted[++kept] = sorted[i];
        }
        if (!sorted.empty()) sorted.resize(kept + 1);
    }

    void read_runs(wire::reader& r, replica_id id, std::size_t runs) {
        std::uint64_t floor = 1;
        for (std::size_t n = 0; n < runs && r.ok(); ++n) {
            if (intervals_.size() == intervals_.capacity())
                wire::detail::make_room(intervals_, intervals_.size() +
                                                        (std::max)(runs - n, intervals_.size()));
            const auto skip = r.varint();
            const auto more = r.varint();
            if (floor > max_count || skip > max_count - floor || more > max_count - floor - skip) {
                r.fail(wire::errc::bad_value);
                return;
            }
            append({id, floor + skip, floor + skip + more});
            floor = floor + skip + more + 2;
        }
    }

    column intervals_;
    containers::aside<many_intervals> many_; ///< instead of the column
    std::uint64_t tally_ = 0;
};

} // namespace joinery::crdt
