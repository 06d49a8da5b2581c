// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/prefetch.hpp"
#include "record_block.hpp"
#include "record_sort.hpp"

#include <algorithm>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail::keyed {

/// Consecutive blocks of a block_store. A search reads a compact array of numbers instead of the
/// separators, so it misses the cache less often than one in a tree.
///
/// Invariant  there is at least one block, and only the first may be empty. All other separators
///            begin with `prefix_`, and `heads_` has the heads of what follows it.
class block_leaf {
public:
    /// The changes that belong to one block.
    struct block_changes {
        std::size_t index;
        std::span<const record> records;
    };
    /// Memory that calls of apply reuse.
    struct buffers {
        std::vector<block_changes> changes;
        std::string merged;
    };

    block_leaf() : blocks_(1) {}
    explicit block_leaf(std::vector<record_block> blocks) { assign(std::move(blocks)); }

    std::span<const record_block> blocks() const { return blocks_; }
    /// The block for a key. Precondition: the key is not less than the first separator.
    std::size_t index_of(std::string_view key) const {
        if (!key.starts_with(prefix_)) return key < prefix_ ? 0 : heads_.size();
        const std::uint64_t head = head_of(key.substr(prefix_.size()));
        const std::size_t last = count_heads_up_to(head);
        if (last == 0 || heads_[last - 1] != head) return last;
        const auto first = wire::as_size(std::ranges::lower_bound(heads_, head) - heads_.begin());
        const auto tied = blocks().subspan(first + 1, last - first);
        const auto after = std::ranges::upper_bound(tied, key, {}, &record_block::separator);
        return first + wire::as_size(after - tied.begin());
    }

    /// The keys of the records ascend strictly.
    void apply(std::span<const record> records, buffers& reused) {
        distribute(records, reused.changes);
        std::vector<record_block> overflow;
        bool has_underflow = false;
        for (std::size_t step = 0; step < reused.changes.size(); ++step) {
            if (step + 1 < reused.changes.size())
                blocks_[reused.changes[step + 1].index].prefetch();
            const auto& [index, changes] = reused.changes[step];
            blocks_[index].apply(changes, reused.merged, overflow);
            if (index > 0 && blocks_[index - 1].should_absorb(blocks_[index])) has_underflow = true;
        }
        if (has_underflow || !overflow.empty()) add(std::move(overflow));
    }
    void absorb(block_leaf next) { add(std::move(next.blocks_)); }
    /// Moves the last blocks to leaves of `count` blocks each, while as many remain.
    std::vector<block_leaf> split(std::size_t count) {
        std::vector<block_leaf> leaves;
        while (blocks_.size() >= 2 * count) {
            const auto first = blocks_.end() - static_cast<std::ptrdiff_t>(count);
            leaves.emplace_back(
                std::vector(std::move_iterator(first), std::move_iterator(blocks_.end())));
            blocks_.erase(first, blocks_.end());
        }
        blocks_.shrink_to_fit();
        build_index();
        return leaves;
    }

private:
    /// As upper_bound, but without branches, which a processor would guess wrong half the time.
    std::size_t count_heads_up_to(std::uint64_t head) const {
        if (heads_.empty()) return 0;
        containers::prefetch_lines(heads_.data(), (heads_.size() + 7) / 8);
        std::size_t first = 0;
        for (std::size_t count = heads_.size(); count > 1; count -= count / 2)
            first += heads_[first + count / 2] <= head ? count / 2 : 0;
        return first + (heads_[first] <= head ? 1 : 0);
    }
    void distribute(std::span<const record> records, std::vector<block_changes>& changes) const {
        changes.clear();
        for (const record& each : records) {
            const std::size_t index = index_of(each.key);
            if (!changes.empty() && changes.back().index == index) {
                std::span<const record>& run = changes.back().records;
                run = {run.data(), run.size() + 1};
            } else {
                containers::prefetch_ends(&blocks_[index]);
                changes.push_back({index, {&each, 1}});
            }
        }
    }
    /// Adds sorted blocks, and joins each small block to its predecessor.
    void add(std::vector<record_block> added) {
        std::vector<record_block> result;
        result.reserve(blocks_.size() + added.size());
        const auto push = [&](record_block& block) {
            if (!result.empty() && result.back().should_absorb(block))
                result.back().absorb(block);
            else
                result.push_back(std::move(block));
        };
        auto next = added.begin();
        for (record_block& block : blocks_) {
            while (next != added.end() && next->separator() < block.separator()) push(*next++);
            push(block);
        }
        while (next != added.end()) push(*next++);
        assign(std::move(result));
    }
    void assign(std::vector<record_block> blocks) {
        assert(!blocks.empty());
        blocks_ = std::move(blocks);
        build_index();
    }
    void build_index() {
        const std::span<const record_block> indexed = blocks().subspan(1);
        prefix_.clear();
        if (!indexed.empty()) {
            const std::string& first = indexed.front().separator();
            prefix_.assign(first.begin(),
                           std::ranges::mismatch(first, indexed.back().separator()).in1);
        }
        heads_ = std::vector<std::uint64_t>(indexed.size());
        std::ranges::transform(indexed, heads_.begin(), [&](const record_block& block) {
            return head_of(std::string_view(block.separator()).substr(prefix_.size()));
        });
    }

    std::string prefix_;
    std::vector<std::uint64_t> heads_;
    std::vector<record_block> blocks_;
};

} // namespace joinery::stream::detail::keyed
