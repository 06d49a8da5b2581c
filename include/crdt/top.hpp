// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "detail/counter/replica_sketches.hpp"
#include "top_sketch.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::crdt {

/// The K most frequent of the strings that all replicas have counted.
///
/// State      a top_sketch and its version for each replica.
/// Join       replica by replica, the later version; of equal versions the greater bytes.
/// Value      total(), the sketches combined in the order of their ids. Of N strings, a count is
///            never too high and at most N / (10 K + 1) too low.
/// Cost       add and its delta O(K), so add batches; reading O(replicas × K log K).
/// Source     Misra and Gries 1982; Agarwal et al. 2012, Mergeable summaries.
template <std::size_t K>
class top : public detail::replica_sketches<top<K>, top_sketch<K>> {
public:
    static constexpr std::string_view schema_name = "top";
    using schema_parameters = typename top_sketch<K>::schema_parameters;

    using detail::replica_sketches<top, top_sketch<K>>::add;
    /// Counts a string of any bytes and returns the delta.
    top add(replica_id self, std::string_view text) {
        return this->change(self, [&](top_sketch<K>& own) { own.add(text); });
    }

    /// See top_sketch.
    std::vector<std::pair<std::string, std::uint64_t>> value() const {
        return this->total().value();
    }
    std::string json() const { return this->total().json(); }

    top() = default;
    friend bool operator==(const top&, const top&) = default;
};

} // namespace joinery::crdt
