// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/brief/counters.hpp"
#include "detail/counter/other_slots.hpp"
#include "detail/counter/replica_counts.hpp"
#include "error.hpp"

#include <string_view>
#include <utility>

namespace joinery::crdt {

/// Version vector (vector clock).
///
/// State      replica -> number of its events seen, without gaps.
/// Join       pointwise maximum.
/// Value      get(replica); crdt::compare gives causality, which is no total order.
/// Invariant  no count is 0: {A:0} and {} are one value.
/// Cost       get O(log replicas), merge and compare O(replicas).
/// Source     Parker et al. 1983; Mattern 1989.
class version_vector {
public:
    static constexpr std::string_view schema_name = "version_vector";

    /// Records the next event of `self` and returns the delta. Throws counter_exhausted.
    version_vector increment(replica_id self) {
        std::size_t place = 0;
        std::uint64_t* const mine = counts_.slot_of(self, place);
        const std::uint64_t after = detail::raised_by(mine != nullptr ? *mine : 0, 1);
        version_vector delta;
        delta.counts_.set_first(self, after);
        if (mine != nullptr)
            *mine = after;
        else
            counts_.insert(place, self, after);
        return delta;
    }

    /// The vector of one replica that has had so many events.
    static version_vector of(replica_id id, std::uint64_t count) {
        version_vector made;
        made.counts_.raise(id, count);
        return made;
    }

    std::uint64_t get(replica_id id) const { return counts_.get(id); }
    bool contains(const dot& d) const { return d.counter <= counts_.get(d.replica); }

    /// The number of replicas that have had events.
    std::size_t size() const { return counts_.all().size(); }
    /// Calls f(replica, count) in replica order.
    template <class F>
    void for_each(F f) const {
        for (const auto slot : counts_.all()) f(slot.replica, slot.count);
    }

    /// See crdt::footprint.
    gauge footprint(replica_id self) const {
        const std::uint64_t mine = get(self);
        const detail::other_slots others(counts_, mine);
        return {mine, others.count, others.sum};
    }
    bool explains(const gauge& earlier, const version_vector& delta, replica_id self) const {
        const std::uint64_t mine = get(self), theirs = delta.get(self);
        return mine == (std::max)(earlier[0], theirs) &&
               detail::other_slots(counts_, mine)
                   .follow_from(earlier[1], earlier[2], {delta.counts_, theirs});
    }

    bool merge(const version_vector& other, report* = nullptr) {
        return counts_.merge(other.counts_);
    }
    bool leq(const version_vector& other) const { return counts_.leq(other.counts_); }
    version_vector difference(const version_vector& known) const {
        return version_vector(counts_.difference(known.counts_));
    }

    template <class F>
    void for_each_entry(entry_id path, F& f) const {
        counts_.for_each_entry(path, f);
    }
    template <class F>
    void touched(const version_vector& delta, entry_id path, F& f) const {
        counts_.touched(delta.counts_, path, f);
    }
    template <class F>
    void changes(const version_vector& delta, entry_id path, F& f) const {
        counts_.changes(delta.counts_, path, f);
    }
    version_vector fragment(entry_id path, const id_set& ids) const {
        return version_vector(counts_.fragment(path, ids));
    }
    version_vector renamed(const version_vector& before, replica_id from, replica_id to) const {
        return version_vector(counts_.renamed(before.counts_, from, to));
    }
    template <class F>
    void split(std::size_t max_bytes, F&& f) const {
        auto lift = [&](detail::replica_counts part) { f(version_vector(std::move(part))); };
        counts_.split(max_bytes, lift);
    }

    void write(wire::writer& w) const { counts_.write(w); }
    void read(wire::reader& r) { counts_.read(r); }

    version_vector() = default;
    friend bool operator==(const version_vector&, const version_vector&) = default;

private:
    template <class>
    friend struct wire::detail::brief_form;

    explicit version_vector(detail::replica_counts counts) : counts_(std::move(counts)) {}

    detail::replica_counts counts_;
};

} // namespace joinery::crdt
