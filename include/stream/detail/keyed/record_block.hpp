// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/prefetch.hpp"
#include "records.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail::keyed {

/// About a kilobyte of sorted records, without tombstones.
///
/// Cost       a change rewrites the block, unless it replaces a value with one of the same size.
class record_block {
public:
    record_block() = default;
    record_block(std::string_view separator, std::string_view bytes)
        : separator_(separator), bytes_(bytes) {}

    /// No key of this block is less, and all keys of the previous block are.
    const std::string& separator() const { return separator_; }
    std::string_view bytes() const { return bytes_; }

    void prefetch() const {
        containers::prefetch_lines(bytes_.data(), (std::min)(bytes_.size(), max_bytes) / 64 + 1);
    }
    std::optional<std::string_view> find(std::string_view key) const {
        prefetch();
        std::string_view rest = bytes_;
        return take_until(rest, key);
    }

    /// Applies sorted changes. What no longer fits goes into new blocks at the end of `overflow`.
    void apply(std::span<const record> changes, std::string& buffer,
               std::vector<record_block>& overflow) {
        changes = overwrite(changes);
        if (changes.empty()) return;
        merge(changes, buffer);
        std::string_view rest = buffer, last_key;
        assign(take_block(rest, last_key));
        while (!rest.empty()) {
            const std::string_view separator = separator_between(last_key, rest);
            overflow.emplace_back(separator, take_block(rest, last_key));
        }
    }

    bool should_absorb(const record_block& next) const {
        const std::size_t size = next.bytes_.size();
        return size == 0 || (size < min_bytes && bytes_.size() + size <= max_bytes);
    }
    void absorb(const record_block& next) {
        if (!next.bytes_.empty()) assign(bytes_ + next.bytes_);
    }

private:
    static constexpr std::size_t max_bytes = 1024, min_bytes = max_bytes / 8;
    /// A block that results from a split has room to grow.
    static constexpr std::size_t split_bytes = max_bytes * 3 / 4;

    /// Takes records off the front up to the one with this key, and returns its value.
    static std::optional<std::string_view> take_until(std::string_view& records,
                                                      std::string_view key) {
        if (key.empty()) return std::nullopt;
        while (const auto next = take_record(records)) {
            // Neighbours share their first bytes, so the last one spares most calls of memcmp.
            if (next->key.size() == key.size() && next->key.back() == key.back() &&
                next->key == key)
                return next->value;
        }
        return std::nullopt;
    }
    /// Takes the records for one block off the front. If any remain, it sets `last_key`.
    static std::string_view take_block(std::string_view& records, std::string_view& last_key) {
        if (records.size() <= max_bytes) return std::exchange(records, {});
        const std::string_view all = records;
        const std::size_t wanted = (std::min)(all.size() / 2, split_bytes);
        while (all.size() - records.size() < wanted) last_key = take_record(records).value().key;
        return all.substr(0, all.size() - records.size());
    }
    /// The shortest key that is greater than `last_key`, but not than the first of the records.
    static std::string_view separator_between(std::string_view last_key, std::string_view records) {
        const std::string_view key = take_record(records).value().key;
        const auto common = wire::as_size(std::ranges::mismatch(key, last_key).in1 - key.begin());
        return key.substr(0, common + 1);
    }

    /// Applies changes in place until one alters a size. Returns that one and those after it.
    std::span<const record> overwrite(std::span<const record> changes) {
        std::string_view rest = bytes_;
        for (; !changes.empty() && !changes.front().is_tombstone(); changes = changes.subspan(1)) {
            const record& change = changes.front();
            const std::optional<std::string_view> stored = take_until(rest, change.key);
            if (!stored || stored->size() != change.value.size()) break;
            change.value.copy(bytes_.data() + (stored->data() - bytes_.data()), stored->size());
        }
        return changes;
    }
    void merge(std::span<const record> changes, std::string& merged) const {
        merged.clear();
        std::string_view rest = bytes_;
        for (const record& change : changes) {
            std::string_view from_key = rest, after_next = rest;
            std::optional<record> next = take_record(after_next);
            for (; next && next->key < change.key; next = take_record(after_next))
                from_key = after_next;
            merged += rest.substr(0, rest.size() - from_key.size());
            rest = next && next->key == change.key ? after_next : from_key;
            if (!change.is_tombstone()) append(merged, change);
        }
        merged += rest;
    }
    // A string that grows by itself doubles its capacity.
    void assign(std::string_view bytes) {
        if (bytes.size() <= bytes_.capacity() && bytes.size() >= bytes_.capacity() * 3 / 4)
            bytes_ = bytes;
        else
            std::string(bytes).swap(bytes_);
    }

    std::string separator_, bytes_;
};

} // namespace joinery::stream::detail::keyed
