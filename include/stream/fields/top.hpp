// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../crdt/top_sketch.hpp"
#include "../detail/aggregate/numbers.hpp"

#include <cstddef>
#include <string>
#include <string_view>

namespace joinery::stream {

/// A field with the K most frequent strings. Of N strings, a count is at most N / (10 K) too low.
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
};

} // namespace joinery::stream
