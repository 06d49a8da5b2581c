// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/column.hpp"
#include "element_hash.hpp"

#include <concepts>
#include <cstddef>
#include <string>

namespace joinery::crdt::detail {

/// Finds most entries of a large ordered map by a hash of their key, which waits for memory twice
/// where the search waits six times. Keys that collide only lose that gain.
///
/// State      one entry or none for each part of the hashes; nothing for small maps, or for keys
///            whose hash takes long.
/// Cost       16 to 32 bytes an entry.
template <class K, class Entry>
class key_hints {
public:
    /// Null does not say that the key is absent.
    Entry* find(const K& key) const {
        if (all_.empty()) return nullptr;
        Entry* const hinted = all_[slot_of(key)];
        if (hinted == nullptr) return nullptr;
        __builtin_prefetch(reinterpret_cast<const char*>(hinted + 1) - 1); // the end of its value
        return hinted->first == key ? hinted : nullptr;
    }
    void note(Entry* entry) noexcept {
        if (!all_.empty()) all_[slot_of(entry->first)] = entry;
    }
    /// To be called before an entry goes.
    void forget(const Entry* entry) noexcept {
        if (find(entry->first) != nullptr) all_[slot_of(entry->first)] = nullptr;
    }
    /// Grows with the map, whose entries keep their addresses.
    template <class Map>
    void follow(Map& entries) {
        if (!is_quick || entries.size() < 256 || 2 * entries.size() <= all_.size()) return;
        all_ = containers::column<Entry*>(4 * entries.size());
        for (Entry& each : entries) note(&each);
    }

private:
    static constexpr bool is_quick = plain_element<K> || std::same_as<K, std::string>;

    std::size_t slot_of(const K& key) const {
        return static_cast<std::size_t>(element_hash(key) % all_.size());
    }

    containers::column<Entry*> all_;
};

} // namespace joinery::crdt::detail
