// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../engine_parts.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::gossip::detail {

/// The questions of other replicas that get a second answer: once their items are here, or stored.
///
/// State      the latest few questions of each member.
/// Invariant  "stored" is said only of items that were joined whole, and only once the journal has
///            stored an entry that was added after that.
/// Cost       O(open questions) a call.
template <class = void> // so that only a program with a replica compiles it
class promises {
public:
    void add(const engine_parts::request& asked) {
        std::vector<open>& its = all_[asked.from];
        const auto same = std::find_if(its.begin(), its.end(), [&](const open& each) {
            return each.asked.answer.nonce == asked.answer.nonce;
        });
        if (same != its.end()) {
            if (same->entry == 0) same->asked = asked;
            return;
        }
        if (its.size() == most_of_one) its.erase(its.begin());
        its.push_back({asked, 0});
    }

    /// Sends the answers that are due. log() puts all that was received into the journal and
    /// returns the number of its entries, or 0 if that has to wait; `stored` of them are durable.
    template <class Log>
    void keep(engine_parts& core, std::uint64_t stored, Log log) {
        const relay& items = core.dissemination.relay;
        const auto is_kept = [&](const member& to, open& each) {
            about_you_message answer = each.asked.answer;
            if (asks_for_disk(answer.nonce)) {
                if (each.entry == 0 && items.has_whole(each.asked.items)) each.entry = log();
                if (each.entry == 0 || each.entry > stored) return false;
                answer.nonce = stored_nonce(answer.nonce);
            } else if (items.first_missing(each.asked.items)) {
                return false;
            }
            answer.missing = each.asked.items.hi + 1;
            core.peers.send(to, answer);
            return true;
        };
        for (auto& [from, its] : all_) {
            const member* to = core.peers.find(from);
            for (auto at = its.begin(); at != its.end();)
                at = to == nullptr || is_kept(*to, *at) ? its.erase(at) : at + 1;
        }
        all_.erase_if([](const auto& each) { return each.second.empty(); });
    }

private:
    static constexpr std::size_t most_of_one = 8; ///< a replica has up to two open for each level

    struct open {
        engine_parts::request asked;
        std::uint64_t entry = 0; ///< of the journal, that has to be stored; 0: not known yet
    };
    containers::tree_map<member_id, std::vector<open>> all_;
};

} // namespace joinery::gossip::detail
