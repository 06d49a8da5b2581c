// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "clusters.hpp"

#include <crdt/or_set.hpp>

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

namespace joinery::bench::gossiping {

/// CPU of both engines until an empty one has a set of so many elements, for each of them.
inline double ns_to_join(std::size_t elements) {
    using names = crdt::or_set<std::string>;
    testing::network<gossip::engine<names>> net(5, {0, 0, 1ms, 1ms});
    for (std::size_t node = 0; node < 2; ++node)
        net.add(name_of(node), gossip::engine<names>(config_of(node, 2), 500 + node));
    net.engine(0).update([&](names& all, auto self) {
        names delta;
        for (std::size_t each = 0; each < elements; ++each)
            crdt::merge(delta, all.add(self, "element-" + std::to_string(each * 7919)));
        return delta;
    });
    const double start = thread_ns();
    const bool whole = net.run_until(
        [&] { return std::as_const(net).engine(1).state().size() == elements; }, 600s, 100ms);
    return whole ? (thread_ns() - start) / static_cast<double>(elements) : 0;
}

inline void joining(rows& into) {
    std::vector<double> few, many;
    for (int each = 0; each < round_count; ++each) {
        few.push_back(ns_to_join(25'000));
        many.push_back(ns_to_join(200'000));
    }
    into.figure("ns an element, joining 25,000 elements", "ns", median(few), {6000, 4000});
    into.figure("ns an element, joining 200,000 over 25,000 elements", "",
                median(many) / median(few), {1.5, 1.2});
}

} // namespace joinery::bench::gossiping
