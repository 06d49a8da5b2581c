// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../../membership_config.hpp"
#include "../datagram/member.hpp"
#include "../datagram/roster.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace joinery::gossip::detail {

/// Keeps out a process that has merely taken over the address of a member. Without a secret or a
/// label nothing else tells two clusters apart, and greeting that address would make them one.
///
/// State      the runs that a hint has named, or that have answered for a seed; the *strangers*,
///            which have answered another hello, with the names that were expected there.
/// Invariant  a stranger stays one until it has such a name, is invited, or sends a hello itself.
/// Cost       nothing with a secret or a label.
class invitations {
public:
    explicit invitations(const membership_config& of)
        : is_needed_(of.secret.empty() && of.cluster == membership_config{}.cluster),
          most_(4 * of.max_members) {}

    bool is_needed() const { return is_needed_; }
    bool is_stranger(const member& m) const { return strangers_.contains(m.number); }
    bool keeps_out(const member& m) const {
        const auto found = strangers_.find(m.number);
        if (m.listed || found == strangers_.end()) return false;
        return !std::ranges::contains(found->second, m.known.name);
    }

    void invite(std::uint64_t run) {
        if (!is_needed_) return;
        if (invited_.size() >= most_) invited_.clear(); // hints and seeds are greeted again
        invited_.insert(run);
    }
    /// The member has answered a hello. Returns whether it was kept out until now.
    bool on_welcome(roster& all, const member& from) {
        if (invited_.contains(from.run)) return on_hello(from);
        if (!is_needed_ || from.version != 0 || is_stranger(from)) return false;
        std::vector<std::string>& names = strangers_[from.number];
        all.for_each([&](const member& each) {
            if (each.listed && (each.known.address == from.known.address || each.run == from.run))
                names.push_back(each.known.name);
        });
        return false;
    }
    /// The member has sent a hello. Returns whether it was kept out until now.
    bool on_hello(const member& from) {
        const bool was_out = keeps_out(from);
        strangers_.erase(from.number);
        return was_out;
    }
    /// Forgets the strangers that have come in, or are gone.
    void prune(const roster& all) {
        strangers_.erase_if([&](const auto& each) {
            const member* found = all.find(each.first);
            return found == nullptr || found->listed;
        });
    }

private:
    bool is_needed_;
    std::size_t most_;
    containers::tree_set<std::uint64_t> invited_;
    containers::tree_map<member_id, std::vector<std::string>> strangers_;
};

} // namespace joinery::gossip::detail
