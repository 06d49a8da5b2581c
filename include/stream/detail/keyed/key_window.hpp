// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/function_ref.hpp"
#include "group_state.hpp"
#include "key_ranges.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail::keyed {

/// A copy of all sealed entries of a range of keys, so that a walk through an ordered table seldom
/// seeks in the store. It holds until the next seal.
///
/// Invariant  each sealed entry in `gaps_` has been erased in this epoch.
/// Cost       walks pass a long run of erased keys once in an epoch, and jump over it afterwards.
class key_window {
public:
    using key_predicate = containers::function_ref<bool(const std::string&)>;

    bool covers(std::string_view key) const { return from_ <= key && key < to_; }
    /// The first entry from the key on; null if the window has none.
    const record* first(std::string_view key) const {
        const auto found = std::ranges::lower_bound(entries_, key, {}, &record::key);
        return found == entries_.end() ? nullptr : &*found;
    }
    /// The least sealed key from `from` on that is not erased, or a key not less than `end`. It may
    /// pass over a key that was erased and then added again. It moves the window if it must.
    std::string seek(const group_state& group, std::string_view from, std::string_view end,
                     key_predicate is_erased) {
        std::string key(from);
        std::uint64_t skipped = 0;
        for (;;) {
            if (gaps_.skip(key)) skipped += max_skipped;
            if (key >= end) break;
            if (!covers(key)) fill(group, key, gaps_.next_start(key, end));
            const record* entry = first(key);
            key = entry != nullptr ? entry->key : to_;
            if (entry == nullptr) continue;
            if (key >= end || !is_erased(key)) break;
            key += '\0';
            ++skipped;
        }
        if (skipped > max_skipped) gaps_.add(std::string(from), key);
        return key;
    }
    void clear() {
        to_.clear();
        entries_ = std::vector<record>();
        std::string().swap(bytes_);
        gaps_.clear();
    }

private:
    /// Many scans want only their first entry, so only a walk that goes on gets a large window.
    static constexpr std::size_t first_bytes = 512, max_bytes = 4096;
    /// A run of so many erased keys is not worth the memory of a gap.
    static constexpr std::uint64_t max_skipped = 4;

    void fill(const group_state& group, std::string_view from, std::string to) {
        const std::size_t wanted = from == to_ ? max_bytes : first_bytes;
        to_.clear();
        entries_.clear();
        bytes_.clear();
        if (bytes_.capacity() > 2 * max_bytes) bytes_.shrink_to_fit();

        std::string position(from); // after the last entry
        std::uint64_t tombstones = group.passed_tombstones();
        const auto advance_to = [&](std::string_view key) {
            const std::uint64_t before = std::exchange(tombstones, group.passed_tombstones());
            if (tombstones - before > max_skipped) gaps_.add(position, std::string(key));
        };
        group.scan(from, to, [&](const record& entry) {
            advance_to(entry.key);
            position.assign(entry.key) += '\0';
            append(bytes_, entry);
            return bytes_.size() < wanted;
        });
        if (bytes_.size() < wanted)
            advance_to(to);
        else
            to = std::move(position);

        for (std::string_view rest = bytes_; const auto next = take_record(rest);)
            entries_.push_back(*next);
        from_ = from;
        to_ = std::move(to);
    }

    std::string from_, to_;
    std::string bytes_;
    std::vector<record> entries_;
    key_ranges gaps_;
};

} // namespace joinery::stream::detail::keyed
