// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../window_options.hpp"
#include "key_list.hpp"
#include "row_format.hpp"
#include "row_table.hpp"
#include "sorted_rows.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <numeric>
#include <span>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Combines the panes of one shard of a window, in the order in which they are added.
///
/// Cost       a lookup for each row, but only one for each key of a shared dictionary.
template <class Key, class Row>
class window_join {
public:
    window_join(const window_options& windows, std::uint32_t shard, std::uint64_t seed)
        : windows_(windows), shard_(shard), hash_(seed) {}

    /// False if the bytes cannot be read: this object is of no use any more.
    bool add(std::span<const std::byte> pane) {
        return format::read(pane, rows_kind::pane, windows_,
                            [&](wire::reader& r, const format& in) {
                                for (key_list_reader keys; r.left() != 0;) add_group(r, in, keys);
                            });
    }
    /// The same for a pane of this worker, which must outlive this object. Precondition: one shard.
    void add(const row_table<Row>& pane) {
        const bool is_shared = pane.has_sharers();
        std::vector<std::uint32_t>& known = numbers_[is_shared ? &pane.keys() : nullptr];
        if (is_shared && known.size() < pane.end_id()) known.resize(pane.end_id(), absent);
        const auto needs_lookup = [&](std::uint32_t id) {
            if (!is_shared) return true;
            pane.prefetch(id + 32);
            if (known[id] == absent) return true;
            combine(table_.row(known[id]), pane.row(pane.number_of(id)));
            return false;
        };
        pane.for_each_group(hash_, needs_lookup, [&](lookup_group group, const auto& ids) {
            table_.find_or_add(hash_, group, [&](std::size_t i, row_place place, Row& row) {
                add_row(place, row, pane.row(pane.number_of(ids[i])));
                if (is_shared) known[ids[i]] = place.number;
            });
        });
    }

    /// Sorted by key.
    std::vector<std::pair<Key, Row>> rows() && {
        table_.drop_index();
        numbers_.clear();
        std::vector<std::uint64_t> all(table_.size());
        std::iota(all.begin(), all.end(), 0U);
        return sorted_rows<Key>(table_, std::move(all), [&](std::uint32_t number) -> Row&& {
            return std::move(table_.row(number));
        });
    }

private:
    using format = row_format<Key, Row>;
    static constexpr std::uint32_t absent = key_dictionary::absent;

    void add_group(wire::reader& r, const format& in, key_list_reader& keys) {
        arrivals_.reserve(max_group);
        std::array<const key_lookup*, max_group> group;
        std::size_t count = 0;
        for (; count < max_group && r.left() != 0; ++count) {
            if (count == arrivals_.size()) arrivals_.emplace_back();
            auto& [lookup, row] = arrivals_[count];
            lookup.key = keys.read(r, hash_, lookup.long_key);
            in.read_row(r, row = Row{});
            group[count] = &lookup;
        }
        if (!r.ok()) return;
        table_.find_or_add(
            hash_, {group.data(), count}, [&](std::size_t i, row_place place, Row& row) {
                const std::string_view key = group[i]->text();
                if (place.is_new && (!is_key<Key>(key) || shard_of(key, windows_.shards) != shard_))
                    r.fail(wire::errc::bad_value);
                add_row(place, row, std::move(arrivals_[i].second));
            });
    }

    template <class Other>
    static void add_row(row_place found, Row& row, Other&& other) {
        if (found.is_new)
            row = std::forward<Other>(other);
        else
            combine(row, other);
    }
    static void combine(Row& row, const Row& other) {
        wire::for_each_field<Row>([&]<class F>(F) { F::get(row).combine(F::get(other)); });
    }

    window_options windows_;
    std::uint32_t shard_;
    key_hasher hash_;
    row_table<Row> table_;
    std::vector<std::pair<key_lookup, Row>> arrivals_;
    std::map<const key_dictionary*, std::vector<std::uint32_t>> numbers_; ///< in table_, by id
};

} // namespace joinery::stream::detail
