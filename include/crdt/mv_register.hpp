// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/brief/causal.hpp"
#include "detail/causal/causal.hpp"
#include "detail/value/checked.hpp"
#include "detail/value/content.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::crdt {

/// The values of an mv_register, to be read; what stands for a register in a map of registers.
template <element T>
class mv_register_values : public dot_fun<detail::content_of<T>> {
    using stored = dot_fun<detail::content_of<T>>;

public:
    bool empty() const { return stored::payloads().empty(); }
    /// The values by dot: a std::map, or what reads like one.
    decltype(auto) payloads() const {
        if constexpr (wire::open_value<T>)
            return detail::values_by_dot<T>(stored::payloads());
        else
            return stored::payloads();
    }
    /// The values no later assignment replaced, in order, equal ones once.
    std::vector<T> value() const {
        std::vector<T> all;
        all.reserve(stored::payloads().size());
        for (const auto& [d, each] : stored::payloads()) all.push_back(detail::value_of(each));
        return sorted_once(std::move(all));
    }
    /// Of those, only the newest of each writer.
    std::vector<T> current() const {
        std::vector<T> newest;
        const auto& by_dot = stored::payloads();
        for (auto at = by_dot.begin(); at != by_dot.end(); ++at) {
            const auto next = std::next(at);
            if (next == by_dot.end() || next->first.replica != at->first.replica)
                newest.push_back(detail::value_of(at->second));
        }
        return sorted_once(std::move(newest));
    }
    /// The one with the greatest bytes, null if there is none.
    const detail::content_of<T>* greatest() const {
        const detail::content_of<T>* best = nullptr;
        for (const auto& [d, each] : stored::payloads())
            if (best == nullptr || detail::compare_bytes(*best, each) < 0) best = &each;
        return best;
    }

private:
    static std::vector<T> sorted_once(std::vector<T> all) {
        std::sort(all.begin(), all.end());
        all.erase(std::unique(all.begin(), all.end()), all.end());
        return all;
    }
};

/// Register that keeps all concurrent assignments.
///
/// State      dot -> value for the assignments not replaced, and the context of all dots seen.
/// Join       as for every causal type; two values under one dot are reported, greater bytes win.
/// Value      the values, in order; equal ones collapse on reading.
/// Invariant  an assignment replaces exactly those that its replica had seen.
/// Cost       assign, value and merge O(concurrent values log of them).
/// Source     Shapiro et al. 2011, INRIA RR-7506, specification 10.
template <class T>
class mv_register : public detail::causal<mv_register<T>, mv_register_values<detail::checked<T>>> {
    using core = detail::causal<mv_register<T>, mv_register_values<T>>;

public:
    static constexpr std::string_view schema_name = "mv_register";
    using schema_parameters = std::tuple<T>;

    /// Replaces all values seen by `value`; returns the delta. Members of the value that this
    /// program does not know stay as they are. Throws counter_exhausted.
    mv_register assign(replica_id self, const T& value) {
        mv_register delta = core::cancelling(&this->live());
        const auto minted = this->mint(delta, self);
        if constexpr (wire::open_value<T>) {
            detail::content<T> written(value);
            if (const auto* seen = this->live().greatest()) written.unknown = seen->unknown;
            core::live(delta).put(minted, {&written});
        } else {
            core::live(delta).put(minted, {&value});
        }
        return this->applied(std::move(delta));
    }

    /// Takes all values seen away; bottom if there is none.
    mv_register clear(replica_id) { return this->applied(core::cancelling(&this->live())); }

    bool empty() const { return this->live().empty(); }
    /// The newest value of each writer: none before the first assignment, several in a conflict.
    std::vector<T> current() const { return this->live().current(); }
    /// The same, and a writer's older values while the assignments that replaced them are missing.
    std::vector<T> value() const { return this->live().value(); }
};

} // namespace joinery::crdt
