// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../datagram/message.hpp"
#include "../engine_parts.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <string>

namespace joinery::gossip::detail {

/// Finds out when so many others have received, or stored, what was written up to some time.
///
/// State      up to where they have; a question to all about the next stretch, and who has said
///            yes.
/// Invariant  a peer counts if it has received each item of the stretch, or if its state was equal;
///            for disks, once it has said after this that it has stored all. A name counts once,
///            however often its process starts.
class confirmation {
public:
    explicit confirmation(bool of_disks = false) : of_disks_(of_disks) {}

    std::uint64_t waited = 0; ///< intervals since the last stretch was settled, while one was open

    /// Whether they have the `update`-th entry, whose items are `item` and later ones. If not, they
    /// are asked from now on.
    bool reached(std::uint64_t update, std::uint64_t item) {
        if (has(update)) return true;
        if (wanted_ == 0 || update < from_) {
            from_ = update;
            upto_ = update - 1;
            first_ = item;
            asks_ = false;
        }
        wanted_ = (std::max)(wanted_, update);
        return false;
    }
    bool has(std::uint64_t update) const {
        const auto behind = done_.upper_bound(update);
        return behind != done_.begin() && std::prev(behind)->second >= update;
    }
    /// Stops asking. Returns the first entry that was open.
    std::uint64_t give_up() {
        wanted_ = waited = 0;
        asks_ = false;
        return upto_ + 1;
    }
    bool waits() const { return wanted_ > upto_; }
    /// Whether there is a stretch that nobody was asked about yet.
    bool is_due() const { return waits() && !asks_; }

    /// Begins that stretch. `updates` have been made so far, the last as item `last`.
    void begin(std::uint64_t updates, std::uint64_t last, std::uint64_t chance) {
        asks_ = true;
        asked_ = updates;
        last_ = last;
        nonce_ = of_disks_ ? (chance | 2U) & ~std::uint64_t{1} : chance | 1U;
        holders_.clear();
        equal_.clear();
    }
    about_me_message question(crdt::replica_id id) const { return {nonce_, id, first_, last_}; }
    /// Asks the live members that have not said yes, at most `most` of them from a random place on.
    /// The items go along, so that the answer waits for no timer.
    void ask(engine_parts& core, crdt::replica_id id, std::size_t most, bool again) const {
        peer_table& peers = core.peers;
        const auto& live = peers.roster().live();
        const std::size_t start = live.size() > most ? peers.chance().below(live.size()) : 0;
        for (std::size_t at = 0; at < live.size() && most > 0; ++at) {
            const member& to = *peers.find(live[(start + at) % live.size()]);
            if (holders_.contains(to.known.name)) continue;
            about_me_message asked = question(id);
            if (equal_.contains(to.number)) asked.first = last_ + 1;
            peers.send(to, asked);
            core.dissemination.deliver(peers, to, asked.first, last_, again);
            // So many are pushed at most; the member asks for the rest.
            if (!again && asked.first + dissemination::max_replies <= last_)
                core.dissemination.deliver(peers, to, asked.first, last_, true);
            --most;
        }
    }
    void hear(const engine_parts::word& said, const std::string& name) {
        if (!asks_) return;
        const std::uint64_t yes = of_disks_ ? stored_nonce(nonce_) : nonce_;
        if (said.equal && of_disks_)
            equal_.insert(said.from);
        else if (said.equal || (said.nonce == yes && said.missing > last_))
            holders_.insert(name);
    }
    /// Ends the stretch if `needed` of those have it for whose name counts(name) holds.
    template <class Counts>
    void settle(std::size_t needed, Counts counts) {
        if (!asks_ || holders_.size() < needed) return;
        const auto found = std::count_if(holders_.begin(), holders_.end(), counts);
        if (static_cast<std::size_t>(found) < needed) return;
        done_.erase(done_.upper_bound(from_), done_.end()); // all of them are among these
        done_[from_] = upto_ = asked_;
        first_ = last_ + 1;
        asks_ = false;
        waited = 0;
    }

private:
    std::map<std::uint64_t, std::uint64_t> done_; ///< the first and last entry of what they have
    std::uint64_t from_ = 0;                      ///< the first entry that is asked about
    std::uint64_t upto_ = 0;
    std::uint64_t wanted_ = 0;
    std::uint64_t first_ = 0; ///< the first item behind `upto_`
    bool asks_ = false;
    std::uint64_t asked_ = 0; ///< the entry up to which is asked
    std::uint64_t last_ = 0;  ///< and its last item
    std::uint64_t nonce_ = 0;
    std::set<std::string> holders_;
    std::set<member_id> equal_; ///< they have it in memory, though they may lack the items
    bool of_disks_;
};

} // namespace joinery::gossip::detail
