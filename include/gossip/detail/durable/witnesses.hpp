// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../engine_parts.hpp"
#include "electorate.hpp"
#include "numbered.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>

namespace joinery::gossip::detail {

/// What a member knows of a replica id.
struct testimony {
    std::uint64_t number = 0; ///< of its updates
    std::uint64_t mark = 0;   ///< the greatest; see lone_start
};

/// Asks each member what it knows of a replica id.
///
/// State      who has answered; the first number of each member that is asked for its mark; how
///            long it has waited.
/// Invariant  the mark is asked for after the number has come, so it is never the older of the two.
/// Cost       O(members log members) a call.
template <class = void> // so that only a program with a replica compiles it
class witnesses {
public:
    /// `expected` is identity::expect. A member that knows more than `sent` is asked for its mark.
    witnesses(crdt::replica_id id, std::uint64_t nonce, std::size_t expected,
              std::uint64_t sent = ~std::uint64_t{0})
        : id_(id), sent_(sent), nonce_(nonce), expected_(expected) {}

    bool has_any() const { return !heard_.empty(); }
    bool has_all_live(const roster& all) const {
        for (const member_id each : all.live())
            if (!heard_.contains(all.find(each)->known.name)) return false;
        return true;
    }
    /// Whether all live members have answered, and as many as are expected.
    bool has_expected(const roster& all) const {
        return has_all_live(all) && heard_.size() + 1 >= expected_;
    }
    /// Whether the voters that are not live have answered too.
    bool has_all(peer_table& peers, const electorate& voters) const {
        if (heard_.size() >= peers.settings.max_peers) return true;
        if (!has_expected(peers.roster())) return false;
        for (const std::string& each : voters.absent(peers.roster()))
            if (!heard_.contains(each)) return false;
        return true;
    }

    void count_interval(const roster& all) {
        is_overdue_ = ++waited_ >= (has_all_live(all) ? patience : 2 * patience);
    }
    /// Whether the missing answers will hardly come soon.
    bool is_overdue() const { return is_overdue_; }

    /// Asks the live members that have not answered; with `again` the others too.
    void ask(peer_table& peers, bool again) const {
        std::size_t left = asked_at_once;
        for (const member_id each : peers.roster().live()) {
            const member& to = *peers.find(each);
            if (!again && heard_.contains(to.known.name)) continue;
            if (left-- == 0) return;
            ask_one(peers, to);
        }
    }
    /// Returns the member's testimony if this completes it.
    std::optional<testimony> hear(peer_table& peers, const engine_parts::word& said) {
        const member* from = peers.find(said.from);
        if (from == nullptr) return std::nullopt;
        testimony made{said.number};
        if (said.nonce == mark_nonce() && numbers_.contains(said.from)) {
            made = {numbers_[said.from], said.number};
        } else if (said.nonce != nonce_) {
            return std::nullopt;
        } else if (said.number > sent_) {
            if (!numbers_.contains(said.from)) numbers_[said.from] = said.number;
            ask_one(peers, *from);
            return std::nullopt;
        }
        heard_.insert(from->known.name);
        return made;
    }

private:
    static constexpr std::size_t asked_at_once = 128;
    static constexpr std::uint64_t patience = 5; ///< intervals; twice as many for a live member

    std::uint64_t mark_nonce() const { return nonce_ ^ 2U; }
    void ask_one(peer_table& peers, const member& to) const {
        if (numbers_.contains(to.number))
            peers.send(to, about_me_message{mark_nonce(), mark_id(id_), 1, 0});
        else
            peers.send(to, about_me_message{nonce_, id_, 1, 0});
    }

    crdt::replica_id id_;
    std::uint64_t sent_;
    std::uint64_t nonce_;
    std::size_t expected_;
    std::set<std::string> heard_;
    containers::tree_map<member_id, std::uint64_t> numbers_;
    std::uint64_t waited_ = 0; ///< intervals
    bool is_overdue_ = false;
};

} // namespace joinery::gossip::detail
