// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/counter/replica_sketches.hpp"
#include "top_sketch.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::crdt {

namespace detail {

template <class Self, std::size_t K, std::size_t Counters>
class top_sketches : public replica_sketches<Self, top_sketch<K>> {
    static_assert(top_sketch<K>::allows_counters(Counters), "top<K> takes K to 16,384 counters");

public:
    static constexpr std::string_view schema_name = "top";
    using schema_parameters = typename top_sketch<K>::schema_parameters;

    /// An empty sketch with as many counters as this type writes with.
    static top_sketch<K> batch() {
        top_sketch<K> empty;
        empty.set_counters(Counters);
        return empty;
    }

    /// Counts a batch of any size and returns the delta, bottom for an empty batch.
    Self add(replica_id self, const top_sketch<K>& counted) {
        if (counted.max_error() == 0 && counted.value().empty()) return {};
        return this->change(self, [&](top_sketch<K>& sketch) {
            resize_and(sketch, [&](top_sketch<K>& resized) {
                resized.combine(counted);
                resized.set_counters(Counters);
            });
        });
    }
    /// Counts a string of any bytes and returns the delta.
    Self add(replica_id self, std::string_view text) { return this->change(self, adding(text)); }
    /// The same without the cost of a delta, for a state that is sent whole.
    void insert(replica_id self, std::string_view text) {
        this->change_in_place(self, adding(text));
    }

    /// See top_sketch.
    std::vector<std::pair<std::string, std::uint64_t>> value() const {
        return this->total().value();
    }
    std::string json() const { return this->total().json(); }

private:
    static auto adding(std::string_view text) {
        return [text](top_sketch<K>& sketch) {
            if (sketch.chosen_ == Counters)
                sketch.add(text);
            else // the first string, or one after a change of `Counters`
                resize_and(sketch, [text](top_sketch<K>& resized) { resized.add(text); });
        };
    }
    /// Resizing may drop counts, so this works on a copy in case f throws.
    template <class F>
    [[gnu::noinline]] static void resize_and(top_sketch<K>& sketch, F f) {
        top_sketch<K> resized = sketch;
        resized.set_counters(Counters);
        f(resized);
        sketch = std::move(resized);
    }
};

} // namespace detail

/// The K most frequent of the strings that all replicas have counted. A replica writes with
/// m = 4,096 counters, or 10 K if that is more, and reads all sizes.
///
/// State      a top_sketch and its version for each replica.
/// Join       replica by replica, the later version; of equal versions the greater bytes.
/// Value      total(), the sketches combined in the order of their ids. Of N strings, a count is
///            never too high and at most N / (m + 1) too low.
/// Cost       add and insert O(length) amortised. A delta is the whole sketch: to send it, or to
///            keep it beyond the next add, costs O(m), so add batches. Reading O(replicas × m).
/// Source     Misra and Gries 1982; Agarwal et al. 2012, Mergeable summaries.
template <std::size_t K>
class top : public detail::top_sketches<top<K>, K, (std::max)(10 * K, std::size_t{4096})> {
public:
    top() = default;
    friend bool operator==(const top&, const top&) = default;
};

/// A top<K> that writes with m = `Counters`. With 0, it writes as a plain top_sketch does: m is
/// 10 K, and counts within the error are listed too.
template <std::size_t K, std::size_t Counters>
class sized_top : public detail::top_sketches<sized_top<K, Counters>, K, Counters> {
public:
    sized_top() = default;
    friend bool operator==(const sized_top&, const sized_top&) = default;
};

} // namespace joinery::crdt
