// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../crdt/top_sketch.hpp"
#include "../detail/aggregate/numbers.hpp"
#include "../job_rules.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>

namespace joinery::stream {

/// A field with the K most frequent strings. It is exact while at most `Counters` strings differ;
/// beyond that, of N strings, a count is at most N / `Counters` too low. The default is 4,096, more
/// for K above 40, and 10 K in a job that release 0.3 began. A new version of a job may change it.
template <std::size_t K, std::size_t Counters = 0>
struct top : crdt::top_sketch<K> {
    static_assert(crdt::top_sketch<K>::allows_counters(Counters),
                  "top<K> takes K to 16,384 counters");

    using input = std::string_view;
    using item = std::string;

    template <class T>
    static input take(const T& given) {
        static_assert(detail::text_like<T>, "the field top takes a string, such as r.text()");
        if constexpr (detail::text_like<T>) return given;
        return {};
    }

    /// What a job passes to set_counters before it adds.
    static constexpr std::size_t counters_under(job_rules rules) {
        if (Counters != 0 || rules == job_rules::v0_3) return Counters;
        return std::clamp(100 * K, std::size_t{4096}, crdt::top_sketch<K>::counter_limit);
    }
    void add(std::string_view text) {
        if constexpr (Counters != 0) this->set_counters(Counters);
        crdt::top_sketch<K>::add(text);
    }
};

} // namespace joinery::stream
