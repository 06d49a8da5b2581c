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

/// The live workers, and the checkpoints that they claim for their disks.
///
/// Value      a worker is live if it has answered this process itself; this one always is.
/// Invariant  each disk counts once, whoever uses it. For each partition the disks have an order of
///            their own, the same everywhere.
template <class = void> // so that only a program with a worker compiles it
class basic_holders {
public:
    struct holder {
        crdt::replica_id run;
        std::string address; ///< empty: this process
        worker_word info;
        bool has_channel = false; ///< not this process, nor one of release 0.2
    };
    struct held {
        const holder* by;
        stream::claim claim;
    };

    /// Among a run's bases: it knows level(). Release 0.2 decodes no further field of a word, but
    /// ignores a base that nobody has named.
    static constexpr std::uint64_t deals_evenly = 2;

    basic_holders(const progress& state, std::span<const gossip::peer> members,
                  crdt::replica_id self) {
        const auto add = [&](crdt::replica_id run, const std::string& address, bool has_channel) {
            const auto* said = state.runs.find(run);
            if (said == nullptr || said->value().empty()) return;
            all_.push_back({run, address, said->value().back(), has_channel});
        };
        add(self, {}, false);
        for (const gossip::peer& each : members)
            if (each.live() && each.verified && each.id != self)
                add(each.id, each.address, each.takes_messages);
        std::sort(all_.begin(), all_.end(),
                  [](const holder& a, const holder& b) { return a.run < b.run; });
        for (const claim_key& key : state.claims.keys()) {
            const holder* by = find(key.run);
            const auto* said = state.claims.find(key);
            if (by == nullptr || said == nullptr || said->value().empty()) continue;
            claims_[key.track].push_back({by, said->value().back()});
        }
    }
    basic_holders(const basic_holders&) = delete;
    basic_holders& operator=(const basic_holders&) = delete;
    ~basic_holders() = default;

    const std::vector<holder>& all() const { return all_; }
    const std::map<track, std::vector<held>>& claims() const { return claims_; }
    std::span<const held> of(const track& which) const {
        const auto at = claims_.find(which);
        return at == claims_.end() ? std::span<const held>{} : std::span<const held>(at->second);
    }

    std::size_t disks() const {
        std::set<std::uint64_t> found;
        for (const holder& each : all_) found.insert(each.info.disk);
        return found.size();
    }

    const holder* find(crdt::replica_id run) const {
        const auto at =
            std::lower_bound(all_.begin(), all_.end(), run,
                             [](const holder& a, crdt::replica_id id) { return a.run < id; });
        return at != all_.end() && at->run == run ? &*at : nullptr;
    }

    static std::uint64_t rank(std::uint64_t disk, std::uint32_t partition) {
        return wire::mix(disk, partition);
    }

    /// The disks that come before `disk` for a partition, among those of the live workers.
    std::set<std::uint64_t> before(std::uint64_t disk, std::uint32_t partition) const {
        std::set<std::uint64_t> found;
        for (const holder& each : all_)
            if (rank(each.info.disk, partition) < rank(disk, partition))
                found.insert(each.info.disk);
        return found;
    }

    /// Who is to count each partition, of those that run its line: nobody has more than the others
    /// need. A partition is where its first disk is, unless that one has enough that come first
    /// there. Once all know how, the counts differ by one at most; before, two rules side by side
    /// would leave partitions to nobody.
    std::map<std::uint32_t, crdt::replica_id> owners(const stream::line& line,
                                                     std::uint32_t partitions) const {
        std::map<std::uint64_t, const holder*> candidates; // by disk
        for (const holder& each : all_)
            if (each.info.line == line && !each.info.idle)
                candidates.try_emplace(each.info.disk, &each);
        if (candidates.empty()) return {};
        const std::size_t most = (partitions + candidates.size() - 1) / candidates.size();
        // Gale and Shapley 1962: who asks first does not matter.
        shares taken;
        for (const auto& [disk, by] : candidates) taken[disk];
        for (std::uint32_t p = 0; p < partitions; ++p) {
            std::uint32_t asks = p;
            std::optional<place> refused;
            for (;;) {
                const place next = after(refused, candidates, asks);
                auto& has = taken[next.second];
                has.emplace(next.first, asks);
                if (has.size() <= most) break;
                const auto last = std::prev(has.end());
                refused = {last->first, next.second};
                asks = last->second;
                has.erase(last);
            }
        }
        if (all_deal_evenly(line)) level(taken, partitions / candidates.size());
        std::map<std::uint32_t, crdt::replica_id> found;
        for (const auto& [disk, has] : taken)
            for (const auto& [its_rank, p] : has) found[p] = candidates.at(disk)->run;
        return found;
    }

private:
    using place = std::pair<std::uint64_t, std::uint64_t>; ///< in a partition's order: rank, disk
    using share = std::set<std::pair<std::uint64_t, std::uint32_t>>; ///< rank, partition
    using shares = std::map<std::uint64_t, share>;                   ///< by disk

    bool all_deal_evenly(const stream::line& line) const {
        return std::all_of(all_.begin(), all_.end(), [&](const holder& each) {
            const auto& known = each.info.bases;
            return each.info.line != line ||
                   std::count(known.begin(), known.end(), deals_evenly) != 0;
        });
    }

    // A disk with fewer than `least` takes, from those with more, what it comes first for.
    static void level(shares& taken, std::size_t least) {
        for (auto& [disk, has] : taken) {
            while (has.size() < least) {
                share* giver = nullptr;
                share::value_type best;
                for (auto& [other, spare] : taken) {
                    if (spare.size() <= least) continue;
                    for (const auto& each : spare) {
                        if (giver != nullptr && rank(disk, best.second) <= rank(disk, each.second))
                            continue;
                        giver = &spare;
                        best = each;
                    }
                }
                if (giver == nullptr) return;
                giver->erase(best);
                has.emplace(rank(disk, best.second), best.second);
            }
        }
    }

    static place after(const std::optional<place>& last,
                       const std::map<std::uint64_t, const holder*>& candidates,
                       std::uint32_t partition) {
        std::optional<place> best;
        for (const auto& [disk, by] : candidates) {
            const std::optional<place> here({rank(disk, partition), disk});
            if (here > last && (!best || here < best)) best = here;
        }
        return *best; // there is room for all, so nobody is refused everywhere
    }

    std::vector<holder> all_;
    std::map<track, std::vector<held>> claims_;
};
using holders = basic_holders<>;

} // namespace joinery::stream::detail
