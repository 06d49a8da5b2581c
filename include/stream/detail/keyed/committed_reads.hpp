// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../expiring_table.hpp"
#include "../../ordered_table.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail::keyed {

template <class Stored>
Stored without_deadline(Stored value) {
    return value;
}
template <class Value>
Value without_deadline(with_deadline<Value> entry) {
    return std::move(entry.value);
}

/// Reads a keyed_table, an ordered_table or an expiring_table as of the last commit.
template <class Table>
struct committed_reads {
    using key = typename Table::layer::key_type;
    using stored = typename Table::layer::value_type;
    using value = decltype(without_deadline(std::declval<stored>()));
    using bound = typename ordered_table<key, stored>::bound;
    using entries = std::vector<std::pair<key, value>>;

    static std::optional<value> find(const Table& table, std::uint32_t group, const key& wanted) {
        std::optional<stored> found =
            table.layer_->find_committed(group, table.layer_->encode(wanted));
        if (!found) return std::nullopt;
        return without_deadline(std::move(*found));
    }
    static entries scan(const Table& table, std::uint32_t group, const bound& from, const bound& to,
                        std::size_t limit) {
        auto& layer = *table.layer_;
        const std::string begin = from.key ? layer.encode(*from.key) : layer.begin_of_keys();
        const std::string end = to.key ? layer.encode(*to.key) : layer.end_of_keys();
        entries all;
        for (auto& [each, found] : layer.scan_committed(group, begin, end, limit))
            all.emplace_back(std::move(each), without_deadline(std::move(found)));
        return all;
    }
};

} // namespace joinery::stream::detail::keyed
