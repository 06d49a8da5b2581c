// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../gossip/event.hpp"
#include "../../../gossip/identity.hpp"
#include "../../../gossip/peer.hpp"
#include "../../../wire/hash.hpp"
#include "../../progress.hpp"
#include "../../worker_options.hpp"
#include "../worker/checkpoint_index.hpp"
#include "../worker/job_checkpoint.hpp"
#include "blob_exchange.hpp"
#include "sender_map.hpp"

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

/// Replicates checkpoints with workers of release 0.2, which have no channels. It fetches one at a
/// time, from the newest back to the local ones.
///
/// State      the next checkpoint to fetch for each chain.
/// Invariant  it accepts no datagram unless such a worker is a member.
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
    /// See sender_map::learn_source.
    void learn_source(std::string_view source, const auto& engine, time_point now) {
        if (is_needed_) senders_.learn_source(source, engine, now);
    }
    /// False if the source is not a member.
    bool receive(std::string_view source, std::span<const std::byte> datagram, time_point now) {
        const std::string* address = senders_.find(source);
        if (address != nullptr) blobs_.receive(*address, datagram, now);
        return address != nullptr;
    }

    /// Fetches a chain from `top` back to `base`. A chain in progress keeps its top.
    void request_chain(const wire::digest& name, const track& which, const stable_cut& top,
                       std::uint64_t base, std::vector<std::string> addresses) {
        chain& pending = chains_.try_emplace(name, chain{which, top, 0, {}, true}).first->second;
        pending = {which, pending.next, base, std::move(addresses), true};
    }
    /// Fetches the chains requested since the last call. Cancels the rest, and those no peer has.
    void send_requests() {
        std::erase_if(chains_, [&](const auto& each) {
            return !each.second.is_wanted || blobs_.refused(each.second.next.root);
        });
        blobs_.retain([&](const wire::digest& root) { return awaiting(root) != chains_.end(); });
        for (auto& [name, pending] : chains_) {
            blobs_.want(pending.next.root, pending.peers);
            pending.is_wanted = false;
        }
    }

    /// Passes each download to keep(checkpoint), which adds it to the index, and requests the next.
    template <class Keep>
    void tick(const checkpoint_index& index, time_point now, Keep keep) {
        while (auto arrived = blobs_.poll_arrived()) {
            const auto at = awaiting(arrived->first);
            if (at == chains_.end()) continue;
            chain& pending = at->second;
            auto found = job_checkpoint::read(std::move(arrived->second));
            std::optional<stable_cut> next;
            if (found && found->head().track == pending.track &&
                found->offset() == pending.next.offset) {
                keep(std::move(*found));
                next = index.newest_missing(pending.track, pending.next, pending.base);
            }
            if (next && std::exchange(pending.next, *next) != *next)
                blobs_.want(next->root, pending.peers);
            else
                chains_.erase(at);
        }
        blobs_.tick(now);
    }
    time_point next_deadline() const { return blobs_.next_deadline(); }

    std::optional<gossip::outgoing> poll_outgoing(std::span<std::byte> buffer, const auto& index) {
        return blobs_.poll_outgoing(buffer, [&](const wire::digest& root) {
            const job_checkpoint* found = index.find(root);
            return found == nullptr ? nullptr : &found->all();
        });
    }

private:
    struct chain {
        stream::track track;
        stable_cut next;
        std::uint64_t base = 0;
        std::vector<std::string> peers;
        bool is_wanted = true;
    };

    auto awaiting(const wire::digest& root) {
        return std::ranges::find_if(chains_,
                                    [&](auto& each) { return each.second.next.root == root; });
    }

    Blobs blobs_;
    sender_map senders_;
    std::map<wire::digest, chain> chains_;
    bool is_needed_ = false;
};

} // namespace joinery::stream::detail
