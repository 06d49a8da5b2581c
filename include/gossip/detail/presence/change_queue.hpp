// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../presence_view.hpp"

#include <algorithm>
#include <cstddef>
#include <map>
#include <memory>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The changes of a presence field that one watch has yet to hear.
///
/// Invariant  beyond `room` bytes it keeps at most about two changes for each entry that differs.
/// Cost       amortised O(log n) a change.
template <class K, class V>
class change_queue {
public:
    using change = presence_change<K, V>;
    struct batch {
        std::vector<std::shared_ptr<const change>> changes;
        bool has_skipped = false; ///< some intermediate values
    };

    explicit change_queue(std::size_t room) : room_(room) {}

    bool empty() const { return waiting_.changes.empty() && !waiting_.has_skipped; }
    /// After this, one push() does not throw.
    void make_room() {
        auto& all = waiting_.changes;
        if (bytes_ > room_ && all.size() > 2 * coalesced_) coalesce();
        if (all.size() == all.capacity()) all.reserve(2 * all.size() + 1);
    }
    void push(std::shared_ptr<const change> one, std::size_t bytes) {
        waiting_.changes.push_back(std::move(one));
        bytes_ += bytes;
    }
    batch take() {
        bytes_ = coalesced_ = 0;
        return std::exchange(waiting_, {});
    }

private:
    /// Leaves one change for each entry, and none for one that is as it was.
    void coalesce() {
        std::map<std::pair<K, crdt::replica_id>, change> net;
        for (const auto& each : waiting_.changes)
            net.try_emplace({each->key, each->owner.run}, *each).first->second.after = each->after;
        coalesced_ = net.size();
        if (net.size() == waiting_.changes.size()) return;
        batch fewer{{}, true};
        for (auto& [place, each] : net)
            if (each.before != each.after)
                fewer.changes.push_back(std::make_shared<const change>(std::move(each)));
        waiting_ = std::move(fewer);
        coalesced_ = waiting_.changes.size();
    }

    std::size_t room_;
    batch waiting_;
    std::size_t bytes_ = 0;     ///< pushed since the last take()
    std::size_t coalesced_ = 0; ///< changes that coalesce() has left
};

} // namespace joinery::gossip::detail
