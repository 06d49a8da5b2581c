// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/column.hpp"
#include "../wire/limits.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace joinery::crdt {

/// The path field/key/…/element of one entry, hashed to 64 bits; equal on all replicas.
using entry_id = std::uint64_t;

namespace detail {
class known_keys;
} // namespace detail

/// A sorted set of entry ids.
class id_set {
public:
    id_set() = default;
    explicit id_set(std::vector<entry_id> ids) : ids_(ids.data(), ids.data() + ids.size()) {
        std::sort(ids_.begin(), ids_.end());
        ids_.erase(std::unique(ids_.begin(), ids_.end()), ids_.end());
        if (ids_.size() < few) return;
        near_.resize(ids_.size());
        for (const entry_id id : ids_) near_[place(id)] |= bit(id);
    }
    /// Most ids that are not here are known by one of eight bits for each that is.
    bool contains(entry_id id) const {
        if (looks_ != nullptr) ++*looks_;
        if (!near_.empty() && (near_[place(id)] & bit(id)) == 0) return false;
        return std::binary_search(ids_.begin(), ids_.end(), id);
    }
    bool empty() const { return ids_.empty(); }
    std::size_t size() const { return ids_.size(); }
    std::span<const entry_id> ids() const { return {ids_.data(), ids_.size()}; }

private:
    friend class detail::known_keys;

    static constexpr std::size_t few = 16;

    std::size_t place(entry_id id) const {
        return wire::as_size((id >> 32U) * near_.size() >> 32U);
    }
    static std::uint8_t bit(entry_id id) { return static_cast<std::uint8_t>(1U << (id & 7U)); }

    containers::column<entry_id> ids_;
    containers::column<std::uint8_t> near_;    ///< if there are more than a few
    const detail::known_keys* keys_ = nullptr; ///< that lead to the entries, if they are known
    std::size_t* looks_ = nullptr;             ///< counts the calls of contains()
};

} // namespace joinery::crdt
