// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../value/element_hash.hpp"

#include <concepts>
#include <cstddef>
#include <string>

namespace joinery::crdt::detail {

/// Finds most entries of a large ordered map by a hash of their key, which waits for memory twice
/// where the search waits six times. Keys that collide only lose that gain.
///
/// State      slots in groups of four, where an entry may stand in any slot of its hash's group;
///            nothing for small maps, or for keys whose hash takes long.
/// Cost       16 to 32 bytes an entry.
template <class K, class Entry>
class key_hints {
public:
    /// Null does not say that the key is absent.
    Entry* find(const K& key) const {
        if (all_.empty()) return nullptr;
        const std::size_t home = slot_of(key);
        for (std::size_t way = 0; way < ways; ++way) {
            Entry* const hinted = all_[home ^ way];
            if (hinted == nullptr) return nullptr;
            __builtin_prefetch(reinterpret_cast<const char*>(hinted + 1) - 1); // its value's end
            if (hinted->first == key) return hinted;
        }
        return nullptr;
    }
    void note(Entry* entry) noexcept {
        if (all_.empty()) return;
        const std::size_t home = slot_of(entry->first);
        std::size_t way = 0;
        while (way + 1 < ways && all_[home ^ way] != nullptr) ++way;
        all_[home ^ way] = entry;
    }
    /// To be called before an entry goes.
    void forget(const Entry* entry) noexcept {
        if (all_.empty()) return;
        const std::size_t home = slot_of(entry->first);
        for (std::size_t way = 0; way < ways; ++way)
            if (all_[home ^ way] == entry) all_[home ^ way] = nullptr;
    }
    /// Grows with the map, whose entries keep their addresses.
    template <class Map>
    void follow(Map& entries) {
        if (!is_quick || entries.size() < 256 || 2 * entries.size() <= all_.size()) return;
        all_ = containers::column<Entry*>(ways * entries.size());
        for (Entry& each : entries) note(&each);
    }

private:
    static constexpr std::size_t ways = 4;
    static constexpr bool is_quick = plain_element<K> || std::same_as<K, std::string>;

    std::size_t slot_of(const K& key) const {
        return static_cast<std::size_t>(element_hash(key) % all_.size());
    }

    containers::column<Entry*> all_;
};

} // namespace joinery::crdt::detail
