// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../crdt/replica_id.hpp"
#include "../datagram/message.hpp"
#include "../engine_core.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <set>
#include <string>

namespace joinery::gossip::detail {

/// Finds out when so many others have received what was written up to some time.
///
/// State      up to where they have; a question to all about the next stretch, and who has said
///            yes.
/// Invariant  a peer counts if it has received each item of the stretch, or if its state was equal.
class confirmation {
public:
    /// Whether they have the `update`-th entry, whose items are `item` and later ones. If not, they
    /// are asked from now on.
    bool reached(std::uint64_t update, std::uint64_t item) {
        const auto behind = done_.upper_bound(update);
        if (behind != done_.begin() && std::prev(behind)->second >= update) return true;
        if (wanted_ == 0 || update < from_) {
            from_ = update;
            upto_ = update - 1;
            first_ = item;
            asks_ = false;
        }
        wanted_ = (std::max)(wanted_, update);
        return false;
    }
    bool waits() const { return wanted_ > upto_; }

    /// The question to be asked now. `updates` have been made so far, the last as item `last`.
    about_me_message question(crdt::replica_id id, std::uint64_t updates, std::uint64_t last,
                              std::uint64_t nonce) {
        if (!asks_) {
            asks_ = true;
            asked_ = updates;
            last_ = last;
            nonce_ = nonce;
            holders_.clear();
        }
        return {nonce_, id, first_, last_};
    }
    void hear(const engine_core::word& said, std::size_t needed) {
        if (!asks_ || !(said.equal || (said.nonce == nonce_ && said.missing > last_))) return;
        holders_.insert(said.from);
        if (holders_.size() < needed) return;
        done_.erase(done_.upper_bound(from_), done_.end()); // all of them are among these
        done_[from_] = upto_ = asked_;
        first_ = last_ + 1;
        asks_ = false;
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
    std::set<member_id> holders_;
};

} // namespace joinery::gossip::detail
