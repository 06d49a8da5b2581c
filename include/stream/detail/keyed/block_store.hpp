// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/prefetch.hpp"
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
#include <vector>

namespace joinery::stream::detail::keyed {

/// The local store in memory.
///
/// State      for each group its sorted records, in blocks of about a kilobyte.
/// Invariant  a block has the keys from its separator to before the next. The first separator is
///            empty.
/// Cost       about 1.2 times the bytes of the records. A change rewrites its block.
class block_store final : public local_store {
public:
    std::optional<std::string_view> get(std::uint32_t group, std::string_view key) override {
        std::string_view rest = block_of(blocks_of(group), key)->second;
        containers::prefetch_lines(rest.data(), (std::min)(rest.size(), max_block) / 64);
        while (const auto next = take_record(rest))
            if (next->key == key) return next->value;
        return std::nullopt;
    }
    void scan(std::uint32_t group, std::string_view from, std::string_view to,
              visitor visit) override {
        blocks& all = blocks_of(group);
        for (auto block = block_of(all, from); block != all.end(); ++block)
            for (std::string_view rest = block->second; const auto next = take_record(rest);)
                if (next->key >= to || (next->key >= from && !visit(*next))) return;
    }
    void apply(std::uint32_t group, std::span<const record> records) override {
        blocks& all = blocks_of(group);
        while (!records.empty()) {
            const auto after = all.upper_bound(records.front().key), block = std::prev(after);
            const auto is_later = [&](const record& each) {
                return after != all.end() && each.key >= after->first;
            };
            const auto count =
                wire::as_size(std::ranges::find_if(records, is_later) - records.begin());
            merge(block->second, records.first(count));
            replace(all, block);
            records = records.subspan(count);
        }
        if (merged_.capacity() > 64 * max_block) std::string().swap(merged_);
    }
    void clear(std::uint32_t group) override {
        blocks_of(group).clear();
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
    using blocks = std::map<std::string, std::string, std::less<>>; ///< by separator
    static constexpr std::size_t max_block = 1024;

    blocks& blocks_of(std::uint32_t group) {
        if (group >= groups_.size()) groups_.resize(std::size_t{group} + 1);
        if (groups_[group].empty()) groups_[group].emplace();
        return groups_[group];
    }
    static blocks::iterator block_of(blocks& all, std::string_view key) {
        return std::prev(all.upper_bound(key));
    }

    void merge(std::string_view block, std::span<const record> changes) {
        containers::prefetch_lines(block.data(), (std::min)(block.size(), max_block) / 64);
        merged_.clear();
        for (const record& change : changes) {
            std::string_view from_key = block, after_next = block;
            std::optional<record> next = take_record(after_next);
            for (; next && next->key < change.key; next = take_record(after_next))
                from_key = after_next;
            merged_ += block.substr(0, block.size() - from_key.size());
            block = next && next->key == change.key ? after_next : from_key;
            if (!change.is_tombstone()) append(merged_, change);
        }
        merged_ += block;
    }
    // The block gets the merged records. It is split if they are many, and dropped if they are few.
    void replace(blocks& all, blocks::iterator block) {
        std::string_view rest = merged_;
        if (rest.size() < max_block / 8 && block != all.begin()) {
            std::string& previous = std::prev(block)->second;
            if (rest.empty() || previous.size() + rest.size() <= max_block) {
                assign(previous, previous + merged_);
                all.erase(block);
                return;
            }
        }
        while (rest.size() > max_block) {
            const std::string_view whole = rest;
            const std::size_t wanted = (std::min)(whole.size() / 2, max_block * 3 / 4);
            std::string_view last_key;
            while (whole.size() - rest.size() < wanted) last_key = take_record(rest).value().key;
            assign(block->second, whole.substr(0, whole.size() - rest.size()));
            if (rest.empty()) return;
            block = all.emplace_hint(std::next(block), separator(last_key, rest), std::string());
        }
        assign(block->second, rest);
    }
    /// The shortest key that parts `last_key` from the first of the records.
    static std::string_view separator(std::string_view last_key, std::string_view records) {
        const std::string_view key = take_record(records).value().key;
        return key.substr(0, wire::as_size(std::ranges::mismatch(key, last_key).in1 - key.begin()) +
                                 1);
    }
    // A string that grows by itself doubles its capacity.
    static void assign(std::string& block, std::string_view bytes) {
        if (bytes.size() <= block.capacity() && bytes.size() >= block.capacity() * 3 / 4)
            block = bytes;
        else
            std::string(bytes).swap(block);
    }

    std::vector<blocks> groups_;
    std::map<std::uint32_t, std::map<std::uint64_t, std::string>> staged_; ///< by group and offset
    std::string merged_;
};

} // namespace joinery::stream::detail::keyed
