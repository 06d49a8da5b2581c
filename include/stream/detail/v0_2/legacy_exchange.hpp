// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/event.hpp"
#include "../../../gossip/identity.hpp"
#include "../../../gossip/peer.hpp"
#include "../../../wire/hash.hpp"
#include "../../progress.hpp"
#include "../../worker_options.hpp"
#include "../worker/cut.hpp"
#include "../worker/cut_shelf.hpp"
#include "blob_exchange.hpp"
#include "senders.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::stream::detail {

/// Exchanges cuts with workers of release 0.2, which have no channels: one cut at a time, from the
/// newest back to those that are here.
///
/// State      for each chain the cut that is to come.
/// Invariant  it takes no datagram while no such worker is a member.
template <class Blobs = blob_exchange>
class legacy_exchange {
public:
    using time_point = gossip::time_point;

    legacy_exchange(const gossip::identity& who, const worker_options& options)
        : blobs_(who.secret, {.max_datagram = options.max_datagram, .spare = who.overhead},
                 who.code) {}

    void set_members(std::span<const gossip::peer> members) {
        is_needed_ = std::ranges::any_of(
            members, [](const gossip::peer& each) { return each.live() && !each.takes_messages; });
        senders_.set_members(is_needed_ ? members : members.first(0));
    }
    /// See senders::note.
    void note(std::string_view source, const auto& engine, time_point now) {
        if (is_needed_) senders_.note(source, engine, now);
    }
    /// False if the source is no member's.
    bool receive(std::string_view source, std::span<const std::byte> datagram, time_point now) {
        const std::string* address = senders_.find(source);
        if (address != nullptr) blobs_.receive(*address, datagram, now);
        return address != nullptr;
    }

    /// Fetches a chain from `top` back to `base`. One that is under way keeps its top.
    void want(const wire::digest& name, const track& which, const stable_cut& top,
              std::uint64_t base, std::vector<std::string> addresses) {
        chain& one = chains_.try_emplace(name, chain{which, top, 0, {}, true}).first->second;
        one = {which, one.next, base, std::move(addresses), true};
    }
    /// Asks for what was wanted since the last call, and gives up the rest and what nobody has.
    void ask() {
        std::erase_if(chains_, [&](const auto& each) {
            return !each.second.is_wanted || blobs_.refused(each.second.next.root);
        });
        blobs_.keep([&](const wire::digest& root) { return awaiting(root) != chains_.end(); });
        for (auto& [name, one] : chains_) {
            blobs_.want(one.next.root, one.holders);
            one.is_wanted = false;
        }
    }

    /// Hands what has come to keep(cut), which adds it to the shelf, and asks for what is due.
    template <class Keep>
    void tick(const cut_shelf& shelf, time_point now, Keep keep) {
        while (auto arrived = blobs_.poll_arrived()) {
            const auto at = awaiting(arrived->first);
            if (at == chains_.end()) continue;
            chain& one = at->second;
            auto found = cut::read(std::move(arrived->second));
            std::optional<stable_cut> next;
            if (found && found->head().track == one.track && found->offset() == one.next.offset) {
                keep(std::move(*found));
                next = shelf.lacking(one.track, one.next, one.base);
            }
            if (next && std::exchange(one.next, *next) != *next)
                blobs_.want(next->root, one.holders);
            else
                chains_.erase(at);
        }
        blobs_.tick(now);
    }
    time_point next_deadline() const { return blobs_.next_deadline(); }

    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer, const auto& shelf) {
        return blobs_.poll_outgoing(buffer, [&](const wire::digest& root) {
            const cut* found = shelf.find(root);
            return found == nullptr ? nullptr : &found->all();
        });
    }

private:
    struct chain {
        stream::track track;
        stable_cut next;
        std::uint64_t base = 0;
        std::vector<std::string> holders;
        bool is_wanted = true;
    };

    auto awaiting(const wire::digest& root) {
        return std::ranges::find_if(chains_,
                                    [&](auto& each) { return each.second.next.root == root; });
    }

    Blobs blobs_;
    senders senders_;
    std::map<wire::digest, chain> chains_;
    bool is_needed_ = false;
};

} // namespace joinery::stream::detail
