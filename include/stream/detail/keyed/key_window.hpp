// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "group_state.hpp"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail::keyed {

/// A copy of all sealed entries of a range of keys, so that a walk through an ordered table seldom
/// seeks in the store. It holds until the next seal.
class key_window {
public:
    bool covers(std::string_view key) const { return from_ <= key && key < to_; }
    /// The first entry from the key on; null if the window has none.
    const record* first(std::string_view key) const {
        const auto found = std::ranges::lower_bound(entries_, key, {}, &record::key);
        return found == entries_.end() ? nullptr : &*found;
    }
    /// The same for all keys before `end`. It moves the window if it must.
    const record* seek(const group_state& group, std::string_view key, std::string_view end) {
        if (!covers(key) || (first(key) == nullptr && to_ != end)) fill(group, key, end);
        return first(key);
    }
    void clear() {
        to_.clear();
        entries_ = {};
        std::string().swap(bytes_);
    }

private:
    static constexpr std::size_t max_bytes = 4096;

    void fill(const group_state& group, std::string_view key, std::string_view end) {
        clear();
        std::string to(end);
        group.scan(key, end, [&](const record& entry) {
            append(bytes_, entry);
            if (bytes_.size() >= max_bytes) to = std::string(entry.key) + '\0';
            return bytes_.size() < max_bytes;
        });
        for (std::string_view rest = bytes_; const auto next = take_record(rest);)
            entries_.push_back(*next);
        from_ = key;
        to_ = std::move(to);
    }

    std::string from_, to_;
    std::string bytes_;
    std::vector<record> entries_;
};

} // namespace joinery::stream::detail::keyed
