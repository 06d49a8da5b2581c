// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../../../gossip/peer.hpp"
#include "../../../wire/hash.hpp"
#include "../../progress.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// A snapshot of the live workers and their claims, from which placement and ownership follow.
///
/// Value      a worker is live if it has answered this process directly; this one always is.
/// Invariant  workers that share a disk id count as one replica. Each partition ranks the disks by
///            rendezvous hashing, so all workers agree on the order.
template <class = void> // so that only a program with a worker compiles it
class basic_cluster_view {
public:
    struct member {
        crdt::replica_id run;
        std::string address; ///< empty: this process
        worker_word info;

        bool is_self() const { return address.empty(); }
    };
    struct worker_claim {
        const member* by;
        stream::claim claim;
    };

    /// A flag among a worker's savepoint ids. Workers of 0.9 use rebalance() only if all have it,
    /// and two rules side by side would leave partitions without an owner.
    static constexpr std::uint64_t supports_rebalance = 2;

    basic_cluster_view(const progress& state, std::span<const gossip::peer> members,
                       crdt::replica_id self) {
        const auto add = [&](crdt::replica_id run, const std::string& address) {
            const auto* published = state.runs.find(run);
            if (published == nullptr || published->current().empty()) return;
            members_.push_back({run, address, published->current().back()});
        };
        add(self, {});
        for (const gossip::peer& each : members)
            if (each.live() && each.verified && each.id != self) add(each.id, each.address);
        std::ranges::sort(members_, {}, &member::run);
        for (const claim_key& key : state.claims.keys()) {
            const member* by = find(key.run);
            const auto* published = state.claims.find(key);
            if (by == nullptr || published == nullptr || published->current().empty()) continue;
            claims_[key.track].push_back({by, published->current().back()});
        }
    }
    basic_cluster_view(const basic_cluster_view&) = delete;
    basic_cluster_view& operator=(const basic_cluster_view&) = delete;
    ~basic_cluster_view() = default;

    const std::vector<member>& all() const { return members_; }
    const std::map<track, std::vector<worker_claim>>& claims() const { return claims_; }
    std::span<const worker_claim> claims_on(const track& which) const {
        const auto at = claims_.find(which);
        return at == claims_.end() ? std::span<const worker_claim>{}
                                   : std::span<const worker_claim>(at->second);
    }

    std::size_t disks() const {
        std::set<std::uint64_t> found;
        for (const member& each : members_) found.insert(each.info.disk);
        return found.size();
    }

    const member* find(crdt::replica_id run) const {
        const auto at = std::ranges::lower_bound(members_, run, {}, &member::run);
        return at != members_.end() && at->run == run ? &*at : nullptr;
    }

    static std::uint64_t rank(std::uint64_t disk, std::uint32_t partition) {
        return wire::mix(disk, partition);
    }

    /// The live disks that rank ahead of `disk` for a partition.
    std::set<std::uint64_t> preferred_disks(std::uint64_t disk, std::uint32_t partition) const {
        std::set<std::uint64_t> found;
        for (const member& each : members_)
            if (rank(each.info.disk, partition) < rank(disk, partition))
                found.insert(each.info.disk);
        return found;
    }

    /// Assigns each partition to a worker of `line`: the best-ranked disk that has capacity left.
    /// Their loads differ by one at most.
    std::map<std::uint32_t, crdt::replica_id> owners(const stream::line& line,
                                                     std::uint32_t partitions) const {
        std::map<std::uint64_t, const member*> candidates; // by disk
        for (const member& each : members_)
            if (each.info.line == line && !each.info.idle)
                candidates.try_emplace(each.info.disk, &each);
        if (candidates.empty()) return {};
        const std::size_t capacity = (partitions + candidates.size() - 1) / candidates.size();
        // Stable matching (Gale and Shapley 1962): the order of proposals does not matter.
        shares assignment;
        for (const auto& [disk, by] : candidates) assignment[disk];
        for (std::uint32_t p = 0; p < partitions; ++p) {
            std::uint32_t proposer = p;
            std::optional<preference> rejected;
            for (;;) {
                const preference next = next_preference(rejected, candidates, proposer);
                auto& assigned = assignment[next.second];
                assigned.emplace(next.first, proposer);
                if (assigned.size() <= capacity) break;
                const auto last = std::prev(assigned.end());
                rejected = {last->first, next.second};
                proposer = last->second;
                assigned.erase(last);
            }
        }
        rebalance(assignment, partitions / candidates.size());
        std::map<std::uint32_t, crdt::replica_id> found;
        for (const auto& [disk, assigned] : assignment)
            for (const auto& [its_rank, p] : assigned) found[p] = candidates.at(disk)->run;
        return found;
    }

private:
    using preference = std::pair<std::uint64_t, std::uint64_t>;      ///< rank, disk
    using share = std::set<std::pair<std::uint64_t, std::uint32_t>>; ///< rank, partition
    using shares = std::map<std::uint64_t, share>;                   ///< by disk

    // A disk below `minimum` takes its best-ranked partitions from the disks above it.
    static void rebalance(shares& assignment, std::size_t minimum) {
        for (auto& [disk, assigned] : assignment) {
            while (assigned.size() < minimum) {
                share* donor = nullptr;
                share::value_type best;
                for (auto& [other, spare] : assignment) {
                    if (spare.size() <= minimum) continue;
                    for (const auto& each : spare) {
                        if (donor != nullptr && rank(disk, best.second) <= rank(disk, each.second))
                            continue;
                        donor = &spare;
                        best = each;
                    }
                }
                if (donor == nullptr) return;
                donor->erase(best);
                assigned.emplace(rank(disk, best.second), best.second);
            }
        }
    }

    static preference next_preference(const std::optional<preference>& last,
                                      const std::map<std::uint64_t, const member*>& candidates,
                                      std::uint32_t partition) {
        std::optional<preference> best;
        for (const auto& [disk, by] : candidates) {
            const std::optional<preference> candidate({rank(disk, partition), disk});
            if (candidate > last && (!best || candidate < best)) best = candidate;
        }
        return *best; // the total capacity suffices, so some disk accepts
    }

    std::vector<member> members_;
    std::map<track, std::vector<worker_claim>> claims_;
};
using cluster_view = basic_cluster_view<>;

} // namespace joinery::stream::detail
