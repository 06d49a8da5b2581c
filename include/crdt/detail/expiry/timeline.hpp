// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../container/copy_charges.hpp"
#include "../container/ordered_chunks.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// Keys in the order of a time.
///
/// State      (time, key) -> how often it was added.
/// Cost       O(log n) for each key that comes or goes.
template <class K>
class timeline {
public:
    struct moment {
        using wraps_key = moment; ///< see owned_memory

        std::uint64_t time = 0;
        K key{};
        friend bool operator<(const moment& a, const moment& b) {
            return a.time != b.time ? a.time < b.time : a.key < b.key;
        }
    };

    /// If memory runs out, nothing has changed. Nor has it if `Payer` is a reader that cannot pay
    /// for the copies of keys.
    template <class Moment, class... Payer>
    void add(Moment&& when, Payer&... payer) {
        const bool is_last = all_.empty() || all_.back().first < when;
        const auto at = is_last ? all_.end() : all_.lower_bound(when);
        if (at != all_.end() && !(when < at->first))
            ++at->second;
        else if ((insert_charges::before(payer, all_, at, when) && ...))
            all_.insert(at, {std::forward<Moment>(when), 1});
    }
    /// Precondition: it was added.
    void remove(const moment& when) noexcept {
        const auto at = all_.seek(when);
        if (--at.entry->second == 0) all_.erase(at);
    }

    /// 0 if there is no key.
    std::uint64_t last_time() const { return all_.empty() ? 0 : all_.back().first.time; }
    /// Calls f(key) for the keys before a time.
    template <class F>
    void for_each_before(std::uint64_t time, F f) const {
        for (auto at = all_.begin(); at != all_.end() && at->first.time < time; ++at)
            f(at->first.key);
    }
    /// The same, and they go. Precondition: f does not throw.
    template <class F>
    void remove_before(std::uint64_t time, F f) noexcept {
        while (!all_.empty() && all_.begin()->first.time < time) {
            f(all_.begin()->first.key);
            all_.erase(all_.begin());
        }
    }

private:
    using slot = chunk_slot<map_entry<moment, std::uint8_t>>;
    /// Keys mostly leave a chunk at its front, and all others then move. Unless that is one copy of
    /// bytes, a chunk is short.
    static constexpr std::size_t room = std::is_trivially_copyable_v<slot>
                                            ? chunk_room<slot>
                                            : std::min<std::size_t>(chunk_room<slot>, 16);

    ordered_chunks<moment, std::uint8_t, slot, room> all_;
};

} // namespace joinery::crdt::detail
