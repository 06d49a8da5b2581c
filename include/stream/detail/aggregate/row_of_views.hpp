// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <concepts>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace joinery::stream::detail {

template <class T>
concept text_view = std::same_as<std::remove_cvref_t<T>, std::string_view>;

template <class T>
using owned_part = std::conditional_t<text_view<T>, std::string, T&&>;

template <class Row, class... Part>
concept braces_give = requires(void (&take)(Row)) { take({std::declval<Part>()...}); };

/// An emitted row from values that have a string_view where the row has a string.
template <class Row>
struct row_of_views {
    template <class... Part>
        requires((text_view<Part> || ...) && !braces_give<Row, Part...> &&
                 braces_give<Row, owned_part<Part>...>)
    row_of_views(Part&&... parts) : row{static_cast<owned_part<Part>>(parts)...} {}

    Row row;
};

} // namespace joinery::stream::detail
