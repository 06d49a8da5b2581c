// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../timestamp.hpp"
#include "key_ranges.hpp"
#include "open_table.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

namespace joinery::stream::detail::keyed {

/// Adds and erases the entries of an expiring table together with their timers.
///
/// An entry does not store the time of its timer, so erasing one whose deadline was extended leaves
/// a stale timer. Each such call therefore checks a few of the group's timers, in rotation. It
/// cancels those without an entry, and moves the others to their deadlines, where duplicates merge.
///
/// Cost       stale timers stay in proportion to the entries.
template <class Key, class Value>
class expiry_timers {
public:
    using entry = with_deadline<Value>;
    using entry_table = open_table<Key, entry, false>;
    using timer_table = open_table<std::pair<timestamp, Key>, std::monostate, true>;

    expiry_timers(entry_table& entries, timer_table& timers, std::uint32_t group)
        : entries_(entries), timers_(timers), group_(group) {}

    /// The entry for a change. A new one gets this deadline.
    entry& open(key_view<Key> key, timestamp deadline) {
        const std::string& encoded = entries_.encode(key);
        // The timer's longer key throws, which must happen before the entry exists.
        if (!has_room_for_time(encoded) && !entries_.contains(group_, encoded))
            timer_key(deadline, key);
        const auto [found, is_new] = entries_.open(group_, encoded);
        if (is_new) {
            found.deadline = deadline;
            timers_.open(group_, timer_key(deadline, key));
            ++timers_.rotation_of(group_).added;
        }
        return found;
    }
    bool erase(key_view<Key> key) {
        const std::string& encoded = entries_.encode(key);
        const std::optional<timestamp> deadline = deadline_of(encoded);
        // The timer goes first, since `key` may refer to a part of the entry.
        const bool leaves_timer = deadline && has_room_for_time(encoded) &&
                                  !timers_.erase(group_, timer_key(*deadline, key));
        if (!entries_.erase(group_, encoded)) return false;
        if (leaves_timer) check_timers();
        return true;
    }

private:
    /// The rotation makes `min_checks` steps for each stale timer. It makes one more for each new
    /// timer, or a stream of those could keep it from ever reaching the later ones.
    static constexpr std::size_t min_checks = 4, max_checks = 64;

    static bool has_room_for_time(const std::string& key) {
        return key.size() - 1 + sizeof(std::int64_t) <= max_key_bytes;
    }
    const std::string& timer_key(timestamp time, key_view<Key> key) {
        return timers_.encode(std::pair<timestamp, Key>((std::min)(time, end_of_time), key));
    }
    /// The value is neither copied nor decoded, since it may be large or unreadable.
    std::optional<timestamp> deadline_of(const std::string& key) {
        if (const entry* changed = entries_.find_changed(group_, key)) return changed->deadline;
        const std::optional<std::string_view> bytes = entries_.find_sealed(group_, key);
        if (!bytes) return std::nullopt;
        wire::reader reader(bytes_of(*bytes), value_limits);
        return timestamp(timestamp::duration(reader.svarint()));
    }

    void check_timers() {
        auto& [position, added] = timers_.rotation_of(group_);
        std::size_t checks = (std::min)(min_checks + std::exchange(added, 0), max_checks);
        for (bool has_wrapped = false; checks > 0;) {
            const auto timer = timers_.first(group_, position, timers_.end_of_keys());
            position = timer ? successor_of(*timer) : timers_.begin_of_keys();
            if (timer) {
                check_timer(*timer);
                --checks;
            } else if (std::exchange(has_wrapped, true)) {
                return;
            }
        }
    }
    void check_timer(const std::string& timer) {
        const auto [time, key] = timer_table::decode(timer);
        const std::optional<timestamp> deadline = deadline_of(entries_.encode(key));
        if (deadline == time) return;
        timers_.erase(group_, timer);
        if (deadline) timers_.open(group_, timer_key(*deadline, key));
    }

    entry_table& entries_;
    timer_table& timers_;
    std::uint32_t group_;
};

} // namespace joinery::stream::detail::keyed
