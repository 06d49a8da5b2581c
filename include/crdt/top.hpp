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
        return this->change(self, [&](top_sketch<K>& own) {
            own.set_counters(Counters);
            own.combine(counted);
            own.set_counters(Counters);
        });
    }
    /// Counts a string of any bytes and returns the delta.
    Self add(replica_id self, std::string_view text) {
        return this->change(self, [&](top_sketch<K>& own) {
            own.set_counters(Counters);
            own.add(text);
        });
    }
    /// The same without the cost of a delta, for a state that is sent whole.
    void insert(replica_id self, std::string_view text) {
        this->change_in_place(self, [text](top_sketch<K>& sketch) {
            if (sketch.chosen_ == Counters)
                sketch.add(text);
            else
                resize_and_add(sketch, text);
        });
    }

    /// See top_sketch.
    std::vector<std::pair<std::string, std::uint64_t>> value() const {
        return this->total().value();
    }
    std::string json() const { return this->total().json(); }

private:
    /// Handles the first string, and one after a change of `Counters`. Resizing may drop counts,
    /// so it works on a copy in case the add throws.
    [[gnu::noinline]] static void resize_and_add(top_sketch<K>& sketch, std::string_view text) {
        top_sketch<K> resized = sketch;
        resized.set_counters(Counters);
        resized.add(text);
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
/// Cost       add and its delta O(m), so add batches; insert O(length) amortised; reading
///            O(replicas × m).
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
