// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/search_tree.hpp"
#include "../../wire/hash.hpp"
#include "../config.hpp"
#include "../event.hpp"
#include "../statistics.hpp"
#include "datagram/blobs.hpp"
#include "datagram/compression.hpp"
#include "datagram/message.hpp"
#include "estimates.hpp"
#include "flow/payload_queue.hpp"
#include "id_reuse.hpp"
#include "membership/members.hpp"
#include "peer_record.hpp"

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The members as the parts of an engine talk to them.
///
/// State      membership; what the parts remember of each member; messages above a datagram.
/// Invariant  no datagram is above what its receiver's path takes.
/// Cost       O(log members) a message.
class peer_table {
public:
    /// Throws std::invalid_argument for a configuration that no datagram can be made for.
    peer_table(config given, std::uint64_t seed)
        : settings(std::move(given)),
          members(membership_of(checked(settings)), seed),
          payload(settings),
          blobs(settings.max_blob + blob_overhead, settings.relay_bytes),
          self(crdt::replica_id::of(settings.name, settings.incarnation)) {
        members.self.takes_messages = settings.max_messages != 0;
        members.self.takes_guards = true;
        members.self.capabilities = capability::sweeps | capability::extended_tree |
                                    (settings.compression ? capability::compression : 0) |
                                    (uses_tree(settings) ? capability::spanning_tree : 0);
        members.self.links.name_state(settings.state_name, settings.accepted_state_name);
    }

    static constexpr std::size_t max_received = 65'536; ///< bytes of a datagram

    static bool uses_tree(const config& of) {
        return of.spanning_tree && of.membership && of.dissemination;
    }

    config settings;
    detail::members members;
    payload_queue payload;
    detail::blobs blobs;
    gossip::statistics stats;
    crdt::replica_id self;
    id_reuse reuse;
    receipt verdict;       ///< on the datagram that is being received
    bool reticent = false; ///< neither tells nor hears of the state; it is a member all the same
    repair_schedule schedule{settings};
    loss_estimate pull_loss;

    time_point now() const { return members.now(); }
    const detail::roster& roster() const { return members.self.links.roster; }
    random& chance() { return members.self.chance; }
    const failure_detector& detector() const { return members.detector; }
    unsigned hops() const { return static_cast<unsigned>(std::bit_width(members.live_count())); }
    /// How many answers in a row may be missing without telling of the path.
    unsigned by_chance() const {
        return (std::max)(pull_loss.by_chance(), detector().loss.by_chance());
    }
    void report(incident what) { schedule.on_incident(what, now(), {hops(), by_chance()}); }
    /// Large datagrams seem not to reach the member. If they are only late, a search would delay
    /// them further.
    void search_path(const member& to) {
        if (payload.is_merely_slow(to.number)) return;
        members.paths.begin(members.self, *members.self.find(to.number));
    }

    /// Larger datagrams would pay, and a narrow path may have widened.
    void widen_path(const member& to) {
        if (room(to) < room()) members.paths.widen(members.self, *members.self.find(to.number));
    }

    /// A live member; null if there is none of that number.
    member* find(member_id number) {
        member* found = members.self.find(number);
        return found != nullptr && found->live() ? found : nullptr;
    }
    /// What is remembered of it. Valid until it is no member any more.
    peer_record& record_of(const member& of) {
        peer_record& known = all_[of.number];
        if (known.id != of.known.id) known = {.id = of.known.id, .since = now()};
        return known;
    }
    /// See note_ping.
    bool is_leaf(member_id number) const {
        const auto found = all_.find(number);
        return found != all_.end() && found->second.pings.is_leaf;
    }
    bool has_staying_peer() const {
        return std::any_of(roster().live().begin(), roster().live().end(), [&](member_id each) {
            const auto found = all_.find(each);
            return found == all_.end() || !found->second.is(standing::leaving);
        });
    }
    /// Calls gone(member_id) for those that are no members any more.
    template <class Gone>
    void forget_gone(Gone gone) {
        if (std::exchange(seen_, roster().changes()) == roster().changes()) return;
        all_.erase_if([&](const auto& each) {
            if (find(each.first) != nullptr) return false;
            schedule.sweeps.forget(each.first);
            gone(each.first);
            return true;
        });
    }

    /// From now on the state is written under a new id, since others claim numbers of the former
    /// one. Every state keeps each id for ever, so at most one a minute is announced. Until then
    /// the engine takes updates in and sends nothing of its state.
    void note_new_id(std::string why, std::uint64_t amount) {
        tell(event_kind::new_incarnation, amount).names = {std::move(why)};
        if (now() < silent_until_) return; // the former one was not announced either
        silent_until_ = next_id_;
        next_id_ = (std::max)(now(), next_id_) + std::chrono::minutes(1);
    }
    void end_silence() { silent_until_ = (time_point::min)(); }

    /// Becomes another incarnation.
    void rename(std::uint64_t incarnation) {
        settings.incarnation = members.self.settings.incarnation = incarnation;
        self = crdt::replica_id::of(settings.name, incarnation);
        members.announce();
    }

    /// `salt` makes the new id differ between starts even if their seeds do not.
    void leave_reused_id(std::uint64_t salt) {
        tell(event_kind::id_reused, settings.incarnation);
        reuse.end();
        const auto time = static_cast<std::uint64_t>(now().time_since_epoch().count());
        rename(wire::mix(wire::mix(members.self.links.number(), time), salt));
        tell(event_kind::new_incarnation, settings.incarnation).names = {
            "an earlier start has used the former id"};
    }

    /// Is at this address with these data from now on.
    announcement present(std::string address, std::vector<std::byte> metadata) {
        if (!settings.membership) return announcement::no_membership;
        if (members.self.leaving) return announcement::silent;
        if (!members.present(std::move(address), std::move(metadata)))
            return announcement::too_large;
        settings.address = members.self.settings.address;
        settings.metadata = members.self.settings.metadata;
        return announcement::announced;
    }

    bool is_withheld(kind what) const {
        return reticent && !is_of_replicas(what) && what != kind::flow_probe &&
               what != kind::flow_report;
    }
    /// The bytes of a message that fit into one datagram.
    std::size_t room() const { return settings.max_datagram - link::overhead; }
    /// The same on the path to a member.
    std::size_t room(const member& to) const {
        return (std::min)(to.limit, settings.max_datagram) - link::overhead;
    }
    /// Whether more of a repair or a transfer is worth queueing for it.
    bool has_room(const member& to) const {
        return payload.has_room(to.number, settings.max_outgoing);
    }
    /// Control messages have the first claim on max_outgoing.
    void trim_payload() {
        payload.trim(settings.max_outgoing - members.self.links.queue.size(), stats);
    }

    /// Of a message or a record, if both members have the option and it pays.
    std::optional<std::vector<std::byte>> compressed_for(const member& to, bytes_view bytes) const {
        if ((members.self.capabilities & to.capabilities & capability::compression) == 0)
            return std::nullopt;
        return compressed(bytes);
    }
    /// The original of a compressed message, if that could have come as a blob or a datagram.
    std::optional<std::vector<std::byte>> original_of(bytes_view body) const {
        const std::size_t most = (std::max)(settings.max_blob + blob_overhead, max_received);
        auto original = decompressed(body, most - 1);
        if (original && !may_be_compressed(static_cast<kind>(original->front()))) original.reset();
        return original;
    }
    /// Replaces a compressed record by its original. False if that is malformed or too large.
    bool decompress(std::vector<std::byte>& record, std::size_t max_record) const {
        if (!settings.compression || static_cast<kind>(record.front()) != kind::compressed)
            return true;
        auto original = decompressed(bytes_view(record).subspan(1), max_record);
        if (original) record = std::move(*original);
        return original.has_value();
    }

    template <class Message>
    void send(const member& to, const Message& message, traffic_class cls = traffic_class::urgent,
              std::span<const std::uint64_t> marks = {}) {
        rewrite(scratch_, [&](wire::writer& w) { write_message(w, message); });
        send_bytes(to, scratch_, cls, marks);
        if (scratch_.capacity() > 2 * settings.max_datagram) scratch_ = std::vector<std::byte>();
    }
    void send_bytes(const member& to, bytes_view message, traffic_class cls,
                    std::span<const std::uint64_t> marks = {}) {
        if (is_withheld(static_cast<kind>(message[0]))) return;
        if (now() < silent_until_ && bears_state(static_cast<kind>(message[0]))) return;
        const bool may_shrink =
            may_be_compressed(static_cast<kind>(message[0])) && blobs.acceptable(message.size());
        const auto shorter = may_shrink ? compressed_for(to, message) : std::nullopt;
        if (shorter) message = *shorter;
        std::vector<std::byte> offer;
        if (2 * message.size() > room(to)) widen_path(to);
        if (message.size() > room(to)) {
            if (!blobs.acceptable(message.size())) {
                record_of(to).lacks_oversized = true;
                return too_large(message.size());
            }
            ++stats.blobs_offered;
            offer = encode_message(blobs.serve({message.begin(), message.end()}));
            message = offer;
        }
        const kind what = kind_of(message);
        if (cls == traffic_class::urgent && is_control(what))
            members.self.links.queue.add(to.number, false,
                                         [&](wire::writer& w) { w.raw(message); });
        else
            payload.add(to, priority_of(what, to), message, marks);
        trim_payload();
    }

    void count_received(const detail::members::incoming& came) {
        const bool is_compressed = came.what == kind::compressed && !came.message.empty();
        const kind original = is_compressed ? static_cast<kind>(came.message.front()) : came.what;
        const auto place = static_cast<std::size_t>(counted_as(original));
        if (place < stats.bytes_in_by_kind.size()) stats.bytes_in_by_kind[place] += came.bytes;
        if (is_of_sweeps(came.what)) stats.sweep_bytes_in += came.bytes;
    }
    /// An event about a member, or about this engine.
    event& tell(event_kind what, const member& of, std::uint64_t amount = 0) {
        return members.self.tell(what, of, amount);
    }
    event& tell(event_kind what, std::uint64_t amount = 0) {
        return members.self.events.tell({what, settings.name, settings.address, {}, amount, {}});
    }
    void too_large(std::size_t bytes) {
        ++stats.items_too_large;
        tell(event_kind::item_too_large, bytes);
    }
    /// Refuses the datagram that is being received. Precondition: `why` is not ok.
    void refuse(receipt_status why) {
        verdict.status = why;
        std::uint64_t* const counters[] = {
            &stats.refused_foreign,     &stats.refused_old_secret, &stats.refused_malformed,
            &stats.refused_unsupported, &stats.refused_oversized,  &stats.refused_clock,
            &stats.refused_own,         &stats.refused_stale,      &stats.refused_foreign};
        ++*counters[static_cast<std::size_t>(why) - 1];
    }

private:
    static constexpr std::size_t blob_overhead = 1024;

    static bool is_control(kind what) {
        return is_of_replicas(what) || what == kind::digest || what == kind::pull ||
               what == kind::want || what == kind::flow_report || what == kind::state_request ||
               what == kind::sweep_ack || what == kind::sweep_skip || what == kind::other_view;
    }
    static bool is_news(kind what) {
        return what == kind::items || what == kind::advert || what == kind::digest ||
               what == kind::offer || what == kind::bundle || what == kind::summary;
    }
    /// A member that is not ready needs its repair more than the latest updates.
    priority priority_of(kind what, const member& to) {
        if (is_news(what)) return priority::news;
        const bool repairs = what == kind::answer || what == kind::sweep_chunk;
        return repairs && !record_of(to).is(standing::behind) ? priority::repair
                                                              : priority::background;
    }
    static const config& checked(const config& given) {
        if (given.interval <= duration::zero())
            throw std::invalid_argument("gossip: interval must be positive");
        if (given.presence_timeout <= duration::zero())
            throw std::invalid_argument("gossip: presence_timeout must be positive");
        if (given.staleness > std::chrono::hours(24))
            throw std::invalid_argument("gossip: staleness is at most a day");
        return given;
    }

    containers::tree_map<member_id, peer_record> all_;
    std::uint64_t seen_ = 0; ///< changes of the roster
    time_point silent_until_ = (time_point::min)();
    time_point next_id_ = (time_point::min)(); ///< when a new id may be announced
    std::vector<std::byte> scratch_;
};

} // namespace joinery::gossip::detail
