// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../../channels.hpp"
#include "../engine_parts.hpp"
#include "parcel.hpp"
#include "replica_port.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// Passes the ids of members that leave to members that start: rules G2, G4 and G5.
///
/// A large estate does not travel whole. The taker sends sums of that estate as its own state has
/// it, and gets the entries of the groups that differ.
///
/// State      encoded parcels; private channels; who was asked for a parcel, or sent one.
/// Invariant  a parcel is erased before it is sent, and a channel delivers at most once, so no two
///            processes have one id. Any failure loses the id instead.
/// Cost       O(channels) a call; O(members) while it seeks an id or leaves.
template <class Void = void> // so that only a program with a replica compiles it
class spares {
public:
    spares(peer_table& peers, std::uint64_t seed, bool seeks)
        : channels_(seed, {.max_message = max_parcel, .max_waiting = max_waiting}), seeks_(seeks) {
        peers.members.self.handover = handover_flags::keeps_spares;
    }

    static constexpr std::size_t large_estate = std::size_t{16} << 10U;

    std::uint64_t inherited = 0, dropped = 0;
    bool has_packed = false; ///< a parcel was cut from the state

    std::size_t size() const { return parcels_.size(); }
    bool seeks() const { return seeks_; }

    void keep(std::vector<std::byte> encoded) {
        std::size_t bytes = encoded.size();
        for (const auto& each : parcels_) bytes += each.size();
        if (encoded.size() > max_parcel || size() == max_count || bytes > max_bytes)
            ++dropped;
        else
            parcels_.push_back(std::move(encoded));
    }
    /// From now on it offers its parcels, and asks for none.
    void quiesce() {
        leaves_ = true;
        seeks_ = false;
    }
    void drop_all() {
        quiesce();
        dropped += std::exchange(parcels_, {}).size();
    }
    bool is_quiet(const roster& all) const {
        if (!asked_.empty() || !unacknowledged_.empty()) return false;
        if (leaves_ && !parcels_.empty())
            for (const member_id each : all.live())
                if (takes_offers(*all.find(each))) return false;
        return true;
    }

    /// One step of the search for an id, which ends with the first parcel: a program that cannot
    /// read one would waste the others too.
    std::optional<std::vector<std::byte>> seek(peer_table& peers) {
        if (!parcels_.empty()) {
            seeks_ = false;
            return take();
        }
        if (!seeks_since_) { // a small state can arrive before the keepers have been met
            seeks_since_ = peers.now();
            peers.members.sync_now();
        }
        const auto intervals = (peers.now() - *seeks_since_) / peers.settings.interval;
        bool waits = false;
        for (const auto& each : asked_) waits = waits || !channels_.unreachable({each.first});
        if (!waits) {
            const member* keeper = pick(peers, [&](const member& each) {
                return (each.handover & handover_flags::has_spare) != 0 &&
                       !asked_.contains(each.known.id.value) &&
                       !empty_.contains(each.known.id.value);
            });
            if (keeper != nullptr) ask(peers, keeper->known.id);
        }
        seeks_ = intervals < (asked_.empty() ? 1 : patience);
        return std::nullopt;
    }

    void attend(engine_parts& core, replica_port& state, bool ticks) {
        peer_table& peers = core.peers;
        transport over{core};
        channels_.receive(over, peers.now());
        while (auto event = channels_.poll()) hear(core, state, std::move(*event));
        send_sums(peers, state);
        if (ticks) channels_.tick(over, peers.now());
        asked_.erase_if([&](const auto& each) { return each.second <= peers.now(); });
        unacknowledged_.erase_if([&](std::uint64_t to) { return channels_.waiting({to}) == 0; });
        if (leaves_ && !parcels_.empty() && peers.now() >= next_offer_) offer(peers);
        const auto flags = static_cast<std::uint8_t>(
            handover_flags::keeps_spares | (parcels_.empty() ? 0 : handover_flags::has_spare) |
            (leaves_ ? handover_flags::quiesced : 0));
        if (std::exchange(peers.members.self.handover, flags) != flags) peers.members.announce();
    }
    time_point next_deadline() const { return channels_.next_deadline(); }
    std::optional<outgoing> poll_outgoing(engine_parts& core, std::span<std::byte> buffer) {
        transport over{core};
        return channels_.poll_outgoing(over, buffer);
    }

private:
    static constexpr std::size_t max_count = 256, max_bytes = std::size_t{256} << 20U;
    static constexpr std::size_t max_parcel = std::size_t{64} << 20U;
    static constexpr std::size_t max_waiting = 4096;  ///< bytes; no message is queued behind more
    static constexpr std::size_t entries_a_ms = 256;  ///< summed on average, at most
    static constexpr std::size_t bytes_a_ms = 65'536; ///< likewise
    static constexpr int patience = 25;               ///< intervals

    /// What channels need of an engine.
    struct transport {
        basic_engine_parts<Void>& core;

        auto poll_message() { return core.handovers.poll(); }
        std::size_t room(crdt::replica_id to) { return core.handovers.room(core.peers, to); }
        void search_path(crdt::replica_id to) { core.handovers.search_path(core.peers, to); }
        auto seal(crdt::replica_id to, bytes_view bytes, std::span<std::byte> buffer) {
            return core.handovers.seal(core.peers, to, bytes, buffer);
        }
    };

    static bool takes_offers(const member& other) {
        return (other.handover & ~handover_flags::has_spare) == handover_flags::keeps_spares;
    }
    /// A random one of the live members that fit; null if none does.
    static const member* pick(peer_table& peers, function_ref<bool(const member&)> fits) {
        const member* chosen = nullptr;
        std::size_t count = 0;
        for (const member_id each : peers.roster().live())
            if (fits(*peers.find(each)) && peers.chance().below(++count) == 0)
                chosen = peers.find(each);
        return chosen;
    }

    std::vector<std::byte> take() {
        auto last = std::move(parcels_.back());
        parcels_.pop_back();
        return last;
    }
    void send(crdt::replica_id to, handover_kind what) {
        const auto message = static_cast<std::byte>(what);
        channels_.send(to, bytes_view(&message, 1));
    }
    void offer(peer_table& peers) {
        const member* to = pick(peers, [&](const member& each) {
            return takes_offers(each) && channels_.waiting(each.known.id) == 0;
        });
        if (to == nullptr) return;
        send(to->known.id, handover_kind::offer);
        next_offer_ = peers.now() + peers.settings.interval;
    }
    void ask(const peer_table& peers, crdt::replica_id keeper) {
        asked_[keeper.value] = peers.now() + patience * peers.settings.interval;
        send(keeper, handover_kind::want);
    }
    static const member* find(const roster& all, crdt::replica_id id) {
        for (const member_id each : all.live())
            if (all.find(each)->known.id == id) return all.find(each);
        return nullptr;
    }
    /// In a busy cluster, a new member may never see the dots of an old guard. A state that has
    /// seen them holds what replaced them, so its own live dots are a guard too.
    static std::vector<std::byte> repacked(std::vector<std::byte> encoded,
                                           const replica_port& state) {
        auto found = parcel::decoded(encoded);
        if (!found || found->guard.empty()) return encoded;
        if (state.has_seen(found->guard) != state_port::seen::yes) return encoded;
        const auto guard = state.guard_of(found->estate);
        found->guard = guard;
        return found->encoded();
    }
    void begin_giving(engine_parts& core, replica_port& state, crdt::replica_id to) {
        if (parcels_.empty()) return send(to, handover_kind::parcel);
        const member* taker = find(core.peers.roster(), to);
        const auto last = parcel::decoded(parcels_.back());
        if (!last || (!last->is_reduced && last->estate.size() <= large_estate) ||
            taker == nullptr || taker->schema != core.peers.members.self.schema)
            return give(core, state, to, nullptr);
        wire::writer w;
        putter{w}.fixed(handover_kind::want_sums).part(last->id);
        channels_.send(to, w.take());
        // Who asks next gets another one.
        std::rotate(parcels_.begin(), parcels_.end() - 1, parcels_.end());
        next_offer_ = core.peers.now() + patience / 5 * core.peers.settings.interval;
    }
    /// They cost a walk through the state, so they are spaced out.
    void send_sums(const peer_table& peers, const replica_port& state) {
        if (unsummed_.empty() || peers.now() < next_sums_) return;
        const auto [to, id] = *unsummed_.begin();
        unsummed_.erase(to);
        wire::writer w;
        putter{w}.fixed(handover_kind::sums).part(id);
        for (const std::uint64_t each : state.sum_estate(id)) w.fixed64(each);
        channels_.send({to}, w.take());
        const auto ms = (std::max)(state.size() / entries_a_ms, state.encoded_bytes() / bytes_a_ms);
        next_sums_ = peers.now() + std::chrono::milliseconds(ms);
    }
    void take_sums(engine_parts& core, replica_port& state, crdt::replica_id from,
                   bytes_view bytes) {
        wire::reader r(bytes.subspan(1));
        const crdt::replica_id id{r.fixed64()};
        replica_port::estate_sums sums{};
        for (std::uint64_t& each : sums) each = r.fixed64();
        const auto at = std::find_if(parcels_.begin(), parcels_.end(), [&](const auto& each) {
            const auto its = parcel::decoded(each);
            return its && its->id == id;
        });
        if (!r.ok()) return send(from, handover_kind::parcel);
        if (at == parcels_.end()) return begin_giving(core, state, from); // another was quicker
        std::swap(*at, parcels_.back());
        give(core, state, from, &sums);
    }
    /// Sends the last parcel.
    void give(engine_parts& core, replica_port& state, crdt::replica_id to,
              const replica_port::estate_sums* known) {
        if (channels_.waiting(to) >= max_waiting) return;
        if (core.peers.reticent) return send(to, handover_kind::parcel);
        auto encoded = take();
        const auto its = parcel::decoded(encoded);
        if (its && (known != nullptr || its->is_reduced)) {
            if (!its->waits_for_guard(state) && its->merge_into(core, state)) {
                const auto estate = state.encode_estate(its->id, known);
                encoded =
                    parcel{its->id, its->number, estate, state.guard_of(estate), known != nullptr}
                        .encoded();
                has_packed = true;
            } else if (its->is_reduced) { // nobody else knows what it omits
                ++dropped;
                return send(to, handover_kind::parcel);
            }
        }
        unacknowledged_.insert(to.value);
        channels_.send(to, repacked(std::move(encoded), state));
        next_offer_ = (time_point::min)();
    }
    void hear(engine_parts& core, replica_port& state, channel_event event) {
        const peer_table& peers = core.peers;
        const crdt::replica_id from = event.peer;
        if (event.kind == channel_event_kind::closed) asked_.erase(from.value);
        if (event.bytes.empty()) return;
        switch (static_cast<handover_kind>(event.bytes.front())) {
            case handover_kind::offer:
                if (!leaves_ && !asked_.contains(from.value)) ask(peers, from);
                break;
            case handover_kind::want: begin_giving(core, state, from); break;
            case handover_kind::want_sums:
                if (asked_.contains(from.value) && event.bytes.size() == 1 + sizeof(std::uint64_t))
                    unsummed_[from.value] = {fixed_at<std::uint64_t>(&event.bytes[1])};
                break;
            case handover_kind::sums: take_sums(core, state, from, event.bytes); break;
            case handover_kind::reduced_parcel:
            case handover_kind::parcel:
            case handover_kind::guarded_parcel:
                asked_.erase(from.value);
                if (event.bytes.size() > 1)
                    keep(std::move(event.bytes));
                else if (seeks_)
                    empty_.insert(from.value);
                break;
        }
    }

    basic_channels<Void> channels_;
    std::vector<std::vector<std::byte>> parcels_;
    // Members, by the id of their engine
    containers::tree_map<std::uint64_t, time_point> asked_; ///< and until when it waits for each
    containers::tree_set<std::uint64_t> unacknowledged_;    ///< a parcel is under way to them
    containers::tree_map<std::uint64_t, crdt::replica_id> unsummed_; ///< and whose estate they want
    containers::tree_set<std::uint64_t> empty_; ///< they had none for this search

    bool seeks_;
    bool leaves_ = false;
    std::optional<time_point> seeks_since_;
    time_point next_offer_ = (time_point::min)();
    time_point next_sums_ = (time_point::min)();
};

} // namespace joinery::gossip::detail
