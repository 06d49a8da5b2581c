// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "differing_dots.hpp"
#include "dot_pass.hpp"
#include "store_shortcuts.hpp"

#include <cstddef>
#include <utility>

namespace joinery::crdt::detail {

/// The causal join of a store that has no bulk operations of its own.
///
/// Invariant  whatever asks for memory comes before the context is merged, and what is cancelled is
///            dropped after that, so that there is either nothing to undo or nothing left to fail.
template <class Store>
class join_by_dot {
public:
    join_by_dot(Store& live, causal_context& seen, report* found)
        : live_(live), seen_(seen), found_(found) {}

    /// True if the state grew.
    bool operator()(const Store& theirs, const causal_context& their_seen) {
        if (their_seen.interval_count() <= 2 && their_seen.tally() <= few)
            return join_few(theirs, their_seen);
        if (seen_.empty() && live_.dot_count() == 0) return take_all(theirs, their_seen);
        if constexpr (is_dot_map<Store>)
            if (shares_most(theirs, their_seen))
                return join(theirs, their_seen,
                            differing_dots::between(live_, theirs).intersection(their_seen));
        return join(theirs, their_seen, their_seen);
    }

private:
    using view = typename Store::view;

    /// So many dots are looked for one by one.
    static constexpr std::size_t few = 4;

    /// The usual delta, with one search for each of its dots.
    bool join_few(const Store& theirs, const causal_context& their_seen) {
        bool grew = false;
        theirs.for_each([&](const dot& d, const view& v) {
            const bool is_new = !seen_.contains(d) && store_shortcuts::put_if_absent(live_, d, v);
            grew |= is_new || receive(d, v);
        });
        grew |= seen_.merge(their_seen);
        for (const auto& i : their_seen.intervals())
            for (dot d{i.replica, i.first}; d.counter <= i.last; ++d.counter)
                grew |= !theirs.holds(d) && store_shortcuts::drop_if_held(live_, d);
        return grew;
    }

    bool take_all(const Store& theirs, const causal_context& their_seen) {
        causal_context seen = their_seen; // first all that may fail
        live_ = Store(theirs);
        seen_ = std::move(seen);
        return true;
    }

    /// Precondition: `named` has all dots of their context in which the stores differ.
    bool join(const Store& theirs, const causal_context& their_seen, const causal_context& named) {
        bool grew = false;
        theirs.for_each_in(named, [&](const dot& d, const view& v) { grew |= receive(d, v); });
        containers::column<dot> cancelled;
        live_.for_each_in(named, [&](const dot& d, const view&) {
            if (!theirs.holds(d)) cancelled.push_back(d);
        });
        const bool context_grew = seen_.merge(their_seen);
        for (const dot& d : cancelled) live_.drop(d);
        return grew || !cancelled.empty() || context_grew;
    }

    /// Whether both are large, and have few dots that the other has not seen.
    bool shares_most(const Store& theirs, const causal_context& their_seen) const {
        const std::size_t n = theirs.dot_count();
        return n >= 64 && live_.dot_count() < 2 * n && seen_.interval_count() < n &&
               their_seen.difference(seen_).size() < n / 4 &&
               seen_.difference(their_seen).size() < n / 4;
    }

    bool receive(const dot& d, const view& v) {
        const auto mine = live_.at(d);
        if (!mine) {
            if (seen_.contains(d)) return false;
            pass_.put(live_, d, v);
            return true;
        }
        const auto order = pass_.compare(*mine, v);
        if (order != 0 && found_ != nullptr) found_->double_spent.push_back(d);
        if (order >= 0) return false;
        pass_.forget(); // the entry that the dot leaves may go
        live_.replace(d, v);
        return true;
    }

    Store& live_;
    causal_context& seen_;
    report* found_;
    dot_pass<Store> pass_;
};

} // namespace joinery::crdt::detail
