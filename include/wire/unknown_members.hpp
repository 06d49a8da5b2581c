// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "../containers/aside.hpp"
#include "detail/byte_order.hpp"
#include "detail/endian.hpp"
#include "limits.hpp"

namespace joinery::wire {

/// The members of a value that this program does not know, kept for programs that do. Containers
/// keep them beside their values. An element or a key is an identity, so that its type must have
/// room for them itself:
///
///     struct order {
///         std::string number;
///         joinery::wire::unknown_members others = {};
///     };
///     BOOST_HANA_ADAPT_STRUCT(order, number, others);
///
/// State: id, length and bytes of each, by ascending id.
/// Cost: a pointer where there are none.
class unknown_members {
public:
    using bytes_view = std::span<const std::byte>;

    unknown_members() = default;
    /// From the bytes() of others.
    explicit unknown_members(bytes_view all) {
        if (!all.empty()) bytes_ = buffer(all.data(), all.data() + all.size());
    }

    bool empty() const { return !bytes_; }

    /// Precondition: the id is above those that are there.
    void add(std::uint32_t id, bytes_view value) {
        if (!bytes_) bytes_ = buffer();
        const std::size_t at = bytes_->size();
        bytes_->resize(at + header + value.size());
        detail::store_le(bytes_->data() + at, id);
        detail::store_le<std::uint64_t>(bytes_->data() + at + 4, value.size());
        std::copy(value.data(), value.data() + value.size(), bytes_->data() + at + header);
    }

    /// All of them as they are kept in memory.
    bytes_view bytes() const { return bytes_ ? bytes_view(*bytes_) : bytes_view{}; }

    /// Calls f(id, bytes) for each member, by ascending id.
    template <class F>
    void for_each(F f) const {
        for (bytes_view rest = bytes(); !rest.empty();) {
            const auto size = as_size(detail::load_le<std::uint64_t>(rest.data() + 4));
            f(detail::load_le<std::uint32_t>(rest.data()), rest.subspan(header, size));
            rest = rest.subspan(header + size);
        }
    }

    friend bool operator==(const unknown_members& a, const unknown_members& b) {
        return (a <=> b) == 0;
    }
    friend std::strong_ordering operator<=>(const unknown_members& a, const unknown_members& b) {
        return detail::compare(a.bytes(), b.bytes());
    }

private:
    using buffer = std::vector<std::byte>;
    static constexpr std::size_t header = 4 + 8;

    containers::aside<buffer> bytes_; ///< null if there are none
};

} // namespace joinery::wire
