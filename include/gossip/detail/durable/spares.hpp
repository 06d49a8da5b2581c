// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../../channels.hpp"
#include "../engine_parts.hpp"
#include "replica_port.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The first byte of a message on a handover channel.
enum class handover_kind : std::uint8_t { offer = 1, want = 2, parcel = 3, guarded_parcel = 4 };

/// A replica id on its way to another process, with all that is needed to write under it.
struct parcel {
    crdt::replica_id id;
    std::uint64_t number = 0; ///< of its updates
    bytes_view estate;        ///< a nested delta; see crdt::estate
    bytes_view guard = {};    ///< of its cancellations, if it has any; see cancellations.hpp

    std::vector<std::byte> encoded() const {
        wire::writer w;
        if (guard.empty())
            putter{w}.fixed(handover_kind::parcel);
        else
            putter{w}.fixed(handover_kind::guarded_parcel).bytes(guard);
        putter{w}.part(id).varint(number);
        w.raw(estate);
        return w.take();
    }
    static std::optional<parcel> decoded(bytes_view message) {
        parcel made;
        wire::reader r(message);
        if (handover_kind{r.u8()} == handover_kind::guarded_parcel) {
            getter{r}.bytes(made.guard);
            if (made.guard.empty()) return std::nullopt;
        }
        getter{r}.part(made.id).varint(made.number);
        if (!r.ok() || made.number == 0) return std::nullopt;
        made.estate = r.raw(r.left());
        return made;
    }
};

/// Passes the ids of members that leave to members that start: rules G2, G4 and G5.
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

    std::uint64_t inherited = 0, dropped = 0;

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

    void attend(engine_parts& core, const replica_port& state, bool ticks) {
        peer_table& peers = core.peers;
        transport over{core};
        channels_.receive(over, peers.now());
        while (auto event = channels_.poll()) hear(peers, state, std::move(*event));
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
    static constexpr std::size_t max_waiting = 4096; ///< bytes; no message is queued behind more
    static constexpr int patience = 25;              ///< intervals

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
    static bool takes_guards(const roster& all, crdt::replica_id id) {
        for (const member_id each : all.live())
            if (all.find(each)->known.id == id) return all.find(each)->takes_guards;
        return true;
    }
    /// In a busy cluster, a new member may never see the dots of an old guard. A state that has
    /// seen them holds what replaced them, so its own live dots are a guard too.
    static std::vector<std::byte> repacked(std::vector<std::byte> encoded,
                                           const replica_port& state, bool with_guard) {
        auto found = parcel::decoded(encoded);
        if (!found || found->guard.empty()) return encoded;
        if (with_guard && state.has_seen(found->guard) != state_port::seen::yes) return encoded;
        const auto guard = with_guard ? state.guard_of(found->estate) : std::vector<std::byte>();
        found->guard = guard;
        return found->encoded();
    }
    void give(const peer_table& peers, const replica_port& state, crdt::replica_id to) {
        if (parcels_.empty()) return send(to, handover_kind::parcel);
        if (channels_.waiting(to) >= max_waiting) return;
        unacknowledged_.insert(to.value);
        channels_.send(to, repacked(take(), state, takes_guards(peers.roster(), to)));
        next_offer_ = (time_point::min)();
    }
    void hear(const peer_table& peers, const replica_port& state, channel_event event) {
        const crdt::replica_id from = event.peer;
        if (event.kind == channel_event_kind::closed) asked_.erase(from.value);
        if (event.bytes.empty()) return;
        switch (static_cast<handover_kind>(event.bytes.front())) {
            case handover_kind::offer:
                if (!leaves_ && !asked_.contains(from.value)) ask(peers, from);
                break;
            case handover_kind::want: give(peers, state, from); break;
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
    containers::tree_set<std::uint64_t> empty_;             ///< they had none for this search

    bool seeks_;
    bool leaves_ = false;
    std::optional<time_point> seeks_since_;
    time_point next_offer_ = (time_point::min)();
};

} // namespace joinery::gossip::detail
