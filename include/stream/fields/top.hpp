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

/// A field with the K most frequent strings. It is exact while at most m strings differ; beyond
/// that, of N strings, a count is at most N / m too low. It has m = 4,096 counters, more for K
/// above 40, and 10 K in a job that release 0.3 began.
template <std::size_t K>
struct top : crdt::top_sketch<K> {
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
        if (rules == job_rules::v0_3) return 0;
        return std::clamp(100 * K, std::size_t{4096}, crdt::top_sketch<K>::counter_limit);
    }
};

/// A top<K> with m = `Counters`. A new version of a job may change m, or replace one by the other.
template <std::size_t K, std::size_t Counters>
struct sized_top : top<K> {
    static_assert(Counters != 0 && top<K>::allows_counters(Counters),
                  "sized_top takes K to 16,384 counters");

    static constexpr std::size_t counters_under(job_rules) { return Counters; }
    void add(std::string_view text) {
        this->set_counters(Counters);
        crdt::top_sketch<K>::add(text);
    }
};

} // namespace joinery::stream
