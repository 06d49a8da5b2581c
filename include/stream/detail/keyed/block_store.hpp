// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "block_leaf.hpp"
#include "local_store.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail::keyed {

/// The local store in memory.
///
/// State      for each group its sorted records in blocks, and the blocks in leaves.
/// Invariant  a block has the keys from its separator to before the next. The first separator is
///            empty.
/// Cost       about 1.2 times the bytes of the records.
class block_store final : public local_store {
public:
    std::optional<std::string_view> get(std::uint32_t group, std::string_view key) override {
        const block_leaf& leaf = leaf_of(leaves_of(group), key)->second;
        return leaf.blocks()[leaf.index_of(key)].find(key);
    }
    void scan(std::uint32_t group, std::string_view from, std::string_view to,
              visitor visit) override {
        leaves& all = leaves_of(group);
        auto leaf = leaf_of(all, from);
        for (std::size_t first = leaf->second.index_of(from); leaf != all.end(); ++leaf, first = 0)
            for (const record_block& block : leaf->second.blocks().subspan(first))
                for (std::string_view rest = block.bytes(); const auto next = take_record(rest);)
                    if (next->key >= to || (next->key >= from && !visit(*next))) return;
    }
    void apply(std::uint32_t group, std::span<const record> records) override {
        leaves& all = leaves_of(group);
        while (!records.empty()) {
            const auto after = all.upper_bound(records.front().key), leaf = std::prev(after);
            const auto is_later = [&](const record& each) {
                return after != all.end() && each.key >= after->first;
            };
            const auto count =
                wire::as_size(std::ranges::find_if(records, is_later) - records.begin());
            leaf->second.apply(records.first(count), buffers_);
            rebalance(all, leaf);
            records = records.subspan(count);
        }
        if (buffers_.merged.capacity() > max_kept_buffer) std::string().swap(buffers_.merged);
    }
    void clear(std::uint32_t group) override {
        leaves_of(group).clear();
        drop_staged(group);
    }

    void stage(std::uint32_t group, std::uint64_t offset, std::string_view bytes) override {
        staged_[group].emplace(offset, bytes);
    }
    void read_staged(std::uint32_t group, std::uint64_t offset, std::span<char> into) override {
        for (auto part = std::prev(staged_.at(group).upper_bound(offset)); !into.empty(); ++part) {
            const std::size_t size =
                part->second.copy(into.data(), into.size(), wire::as_size(offset - part->first));
            into = into.subspan(size);
            offset += size;
        }
    }
    void drop_staged(std::uint32_t group) override { staged_.erase(group); }

private:
    using leaves = std::map<std::string, block_leaf, std::less<>>; ///< by first separator
    /// Adding a block moves all of its leaf, while small leaves make the map deep.
    static constexpr std::size_t max_leaf_blocks = 128, min_leaf_blocks = max_leaf_blocks / 8;
    static constexpr std::size_t max_kept_buffer = std::size_t{64} << 10U;

    leaves& leaves_of(std::uint32_t group) {
        if (group >= groups_.size()) groups_.resize(std::size_t{group} + 1);
        if (groups_[group].empty()) groups_[group].emplace();
        return groups_[group];
    }
    static leaves::iterator leaf_of(leaves& all, std::string_view key) {
        return std::prev(all.upper_bound(key));
    }
    /// Joins a small leaf to its predecessor, and splits a large one.
    static void rebalance(leaves& all, leaves::iterator leaf) {
        if (leaf->second.blocks().size() < min_leaf_blocks && leaf != all.begin()) {
            std::prev(leaf)->second.absorb(std::move(leaf->second));
            leaf = std::prev(all.erase(leaf));
        }
        if (leaf->second.blocks().size() <= max_leaf_blocks) return;
        for (block_leaf& part : leaf->second.split(max_leaf_blocks / 2)) {
            std::string separator = part.blocks().front().separator();
            all.emplace_hint(std::next(leaf), std::move(separator), std::move(part));
        }
    }

    std::vector<leaves> groups_;
    std::map<std::uint32_t, std::map<std::uint64_t, std::string>> staged_; ///< by group and offset
    block_leaf::buffers buffers_;
};

} // namespace joinery::stream::detail::keyed
