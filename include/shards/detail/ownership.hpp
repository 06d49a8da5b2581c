// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../gossip/placement.hpp"
#include "copysets.hpp"
#include "peers.hpp"
#include "store.hpp"
#include "table.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

/// For each shard, the listed members in placement order: its owners first, draining ones last.
///
/// Cost  O(shards * members) for each change of the table, in time and in memory.
class ownership {
public:
    explicit ownership(const detail::layout& its) : layout_(its), is_own_(its.shards) {}

    std::span<const member> order(shard_id shard) const {
        return std::span(orders_).subspan(shard * listed_.size(), listed_.size());
    }
    std::span<const member> owners(shard_id shard) const {
        return std::span(owners_).subspan(shard * width_, width_);
    }
    bool owns(shard_id shard) const { return is_own_[shard]; }
    bool owns(shard_id shard, member who) const {
        return std::ranges::find(owners(shard), who) != owners(shard).end();
    }
    /// What the order was made of.
    const std::map<std::string, listing>& listed() const { return listed_; }
    std::uint64_t changes() const { return changes_; }

    /// Returns the shards whose owners have changed.
    std::vector<shard_id> follow(const std::map<std::string, listing>& listed, peers& all) {
        if (listed == listed_) return {};
        const ownership before = *this;
        std::vector<gossip::place> places;
        std::vector<member> placed, draining;
        for (const auto& [name, its] : listed) {
            const member who = all.named(name);
            all[who].is_listed = true;
            const bool is_placed = !its.is_draining && its.weight != 0;
            (is_placed ? placed : draining).push_back(who);
            if (is_placed) places.push_back({name, its.zone, its.weight, true});
        }
        for (member who = 0; who < all.size(); ++who)
            all[who].is_listed = listed.contains(all[who].name);
        listed_ = listed;
        ++changes_;
        width_ = std::min<std::size_t>(layout_.replicas, placed.size());
        orders_.clear();
        owners_.clear();
        const gossip::placement placement(std::move(places), layout_.replicas);
        std::optional<copysets> grouped;
        if (layout_.has_copysets) grouped.emplace(placement, layout_);
        std::vector<shard_id> moved;
        for (shard_id shard = 0; shard < layout_.shards; ++shard) {
            for (const std::size_t at : grouped ? grouped->order(shard) : placement.order(shard))
                orders_.push_back(placed[at]);
            orders_.insert(orders_.end(), draining.begin(), draining.end());
            for (const member who : order(shard).first(width_)) owners_.push_back(who);
            is_own_[shard] = owns(shard, self);
            if (!std::ranges::equal(owners(shard), before.owners(shard))) moved.push_back(shard);
        }
        return moved;
    }

private:
    detail::layout layout_;
    std::map<std::string, listing> listed_;
    std::vector<member> orders_;
    // These repeat what each call needs of orders_, which outgrows the cache.
    std::vector<member> owners_;
    std::vector<bool> is_own_;
    std::size_t width_ = 0; ///< owners of each shard
    std::uint64_t changes_ = 0;
};

/// The parts of a node that the others work on.
struct site {
    environment& env;
    detail::store& store;
    detail::table& table;
    detail::peers& peers;
    const detail::ownership& ownership;
};

} // namespace joinery::shards::detail
