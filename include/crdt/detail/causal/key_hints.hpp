// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/aside.hpp"
#include "../../../containers/column.hpp"
#include "../../../containers/prefetch.hpp"
#include "../value/element_hash.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <string>
#include <utility>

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
        Entry* const hinted = find_in(all_, key);
        return hinted != nullptr || !former_ ? hinted : find_in(former_->places, key);
    }
    /// Starts to load what note() will need for this key.
    void prefetch(const K& key) const {
        if (!all_.empty()) containers::prefetch_lines(&all_[slot_of(all_, key)]);
    }
    void note(Entry* entry) noexcept {
        if (all_.empty()) return;
        const std::size_t home = slot_of(all_, entry->first);
        std::size_t way = 0;
        while (way + 1 < ways && all_[home ^ way] != nullptr) ++way;
        all_[home ^ way] = entry;
    }
    /// To be called before an entry goes.
    void forget(const Entry* entry) noexcept {
        forget_in(all_, entry);
        if (former_) forget_in(former_->places, entry);
    }
    /// For a map that is about to be filled with so many entries. Precondition: it has none yet.
    void reserve(std::size_t entries) {
        if (is_quick && entries > few) all_ = table(entries * 5 / 2 / ways * ways);
    }
    /// Grows with the map, whose entries keep their addresses. To be called for each new entry:
    /// the hints of a large map move to the new table a few at a time.
    template <class Map>
    void follow(Map& entries) {
        if (former_) return move_some();
        if (!is_quick || entries.size() < few || 2 * entries.size() <= all_.size()) return;
        table former = std::exchange(all_, table(ways * entries.size()));
        if (former.size() >= at_once)
            former_ = moving{std::move(former), 0};
        else
            for (Entry& each : entries) note(&each);
    }

private:
    using table = containers::column<Entry*>;
    struct moving {
        table places;
        std::size_t moved = 0;
    };

    static constexpr std::size_t ways = 4;
    static constexpr std::size_t few = 256;      ///< a smaller map has no hints
    static constexpr std::size_t at_once = 8192; ///< places; a smaller table is simply made anew
    static constexpr bool is_quick = plain_element<K> || std::same_as<K, std::string>;

    static std::size_t slot_of(const table& in, const K& key) {
        return static_cast<std::size_t>(element_hash(key) % in.size());
    }
    static Entry* find_in(const table& in, const K& key) {
        if (in.empty()) return nullptr;
        const std::size_t home = slot_of(in, key);
        for (std::size_t way = 0; way < ways; ++way) {
            Entry* const hinted = in[home ^ way];
            if (hinted == nullptr) return nullptr;
            containers::prefetch(reinterpret_cast<const char*>(hinted + 1) - 1); // its value's end
            if (hinted->first == key) return hinted;
        }
        return nullptr;
    }
    static void forget_in(table& in, const Entry* entry) {
        if (in.empty()) return;
        const std::size_t home = slot_of(in, entry->first);
        for (std::size_t way = 0; way < ways; ++way)
            if (in[home ^ way] == entry) in[home ^ way] = nullptr;
    }
    void move_some() {
        auto& [places, moved] = *former_;
        for (const auto end = (std::min)(moved + 8 * ways, places.size()); moved < end; ++moved)
            if (Entry* const each = std::exchange(places[moved], nullptr)) note(each);
        if (moved == places.size()) former_.reset();
    }

    table all_;
    containers::aside<moving> former_; ///< while the table grows
};

} // namespace joinery::crdt::detail
