// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../entries.hpp"
#include "../container/payload_column.hpp"
#include "dot_blocks.hpp"
#include "sequence_moves.hpp"
#include "sequence_views.hpp"

#include <cstddef>
#include <cstdint>

namespace joinery::crdt::detail {

/// Divides the dots of a sequence, or of a map of sequences, among the parts of crdt::split. It
/// calls f(causal_context) for each part.
template <class F>
class sequence_parts {
public:
    sequence_parts(std::size_t max_bytes, F& f)
        : max_bytes_(max_bytes), parts_(room_after(max_bytes, part_bytes), f) {}

    template <class Store>
    void cut(const Store& live, const causal_context& seen) {
        live.for_blocks([&](const dot& name, std::uint64_t dots) {
            live.for_runs_in({name, dots},
                             [&](const auto& leaf, const auto& run) { add(leaf, run); });
        });
        const causal_context cancelled = seen.difference(live.live_dots());
        for (const auto& range : cancelled.intervals()) claim(lone_bytes, range);
        parts_.flush();
    }

private:
    /// Bytes of a part's counts; of one element more in a run, where a block may begin; and of one
    /// on its own, which may cost a replica, an interval and a run.
    static constexpr std::size_t part_bytes = 24;
    static constexpr std::size_t run_bytes = 2;
    static constexpr std::size_t lone_bytes = 64;
    /// A part that begins with a longer path takes as many bytes again, even beyond the limit. Else
    /// each element would travel with the whole path, and the bytes would grow with its square.
    static constexpr std::size_t long_path = 64;

    template <class View>
    static std::size_t bytes_of_keys([[maybe_unused]] const View& leaf) {
        if constexpr (requires { leaf.below.below; })
            return column_bytes(*leaf.key) + 8 + bytes_of_keys(leaf.below);
        else
            return 0;
    }

    template <class View, class Items>
    void add(const View& leaf, const element_run<Items>& run) {
        const auto add_one = [&](const sequence_place& place, typename Items::payload value) {
            add(leaf, place, Items::bytes(value) + run_bytes);
        };
        const auto [low, high] = run.counters();
        run.within(low, low).for_each_by_dot(add_one);
        if (low == high) return;
        const element_run<Items> rest = run.within(low + 1, high);
        const std::size_t bytes = Items::bytes(rest.items) + rest.count * run_bytes;
        if (!parts_.fits(bytes)) return rest.for_each_by_dot(add_one);
        claim(bytes, {run.first.owner(), low + 1, high});
        last_counter_ = high;
    }
    template <class View>
    void add(const View& leaf, const sequence_place& place, std::size_t bytes) {
        const bool goes_on =
            place.in == last_bunch_ && place.counter() == last_counter_ + 1 && parts_.fits(bytes);
        if (!goes_on) {
            bytes += lone_bytes + bytes_of_keys(leaf);
            if (!parts_.fits(bytes + paths_.more(place.in))) paths_.clear();
            bytes += paths_.take(place.in);
            if (place.in->depth > long_path && max_bytes_ > long_path && !parts_.fits(bytes))
                parts_.begin(2 * bytes);
        }
        claim(bytes, {place.owner(), place.counter(), place.counter()});
        last_bunch_ = place.in;
        last_counter_ = place.counter();
    }
    void claim(std::size_t bytes, const causal_context::interval& range) {
        parts_.add(bytes, [&](causal_context& part) { part.add(range); });
    }

    std::size_t max_bytes_;
    part_builder<causal_context, F> parts_;
    path_costs paths_;
    const bunch_node* last_bunch_ = nullptr;
    std::uint64_t last_counter_ = 0;
};

} // namespace joinery::crdt::detail
