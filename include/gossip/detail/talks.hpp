// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../wire/hash.hpp"
#include "../config.hpp"
#include "../event.hpp"
#include "../statistics.hpp"
#include "blobs.hpp"
#include "members.hpp"
#include "message.hpp"
#include "talk.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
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
class talks {
public:
    /// Throws std::invalid_argument for a configuration that no datagram can be made for.
    talks(config given, std::uint64_t seed)
        : settings(std::move(given)),
          group(membership_of(checked(settings)), seed, settings.bulk_bytes),
          large(settings.max_blob + blob_overhead, settings.relay_bytes),
          self(crdt::replica_id::of(settings.name, settings.incarnation)) {}

    config settings;
    members group;
    blobs large;
    gossip::statistics stats;
    crdt::replica_id self;
    bool reticent = false; ///< neither tells nor hears of the state; it is a member all the same

    time_point now() const { return group.now(); }

    /// A live member; null if there is none of that number.
    member* find(member_id number) {
        member* found = group.self.net.all.find(number);
        return found != nullptr && found->live() ? found : nullptr;
    }
    /// What is remembered of it. Valid until it is no member any more.
    talk& with(const member& of) {
        talk& known = all_[of.number];
        if (known.id != of.known.id) known = {};
        known.id = of.known.id;
        return known;
    }
    /// Calls gone(member_id) for those that are no members any more.
    template <class Gone>
    void forget_gone(Gone gone) {
        if (std::exchange(seen_, group.self.net.all.changes()) == group.self.net.all.changes())
            return;
        std::erase_if(all_, [&](const auto& each) {
            if (find(each.first) != nullptr) return false;
            gone(each.first);
            return true;
        });
    }

    /// From now on the state is written under a new id, since others claim numbers of the former
    /// one. Every state keeps each id for ever, so at most one a minute is announced. Until then
    /// the engine takes updates in and sends nothing of its state.
    void note_new_id(std::string why, std::uint64_t amount) {
        tell({event_kind::new_incarnation,
              settings.name,
              settings.address,
              {},
              amount,
              {std::move(why)}});
        if (now() < silent_until_) return; // the former one was not told of either
        silent_until_ = next_id_;
        next_id_ = (std::max)(now(), next_id_) + std::chrono::minutes(1);
    }
    void end_silence() { silent_until_ = (time_point::min)(); }

    /// Becomes another incarnation.
    void rename(std::uint64_t incarnation) {
        settings.incarnation = group.self.settings.incarnation = incarnation;
        self = crdt::replica_id::of(settings.name, incarnation);
        group.announce();
    }

    /// Is at this address with these data from now on.
    announcement present(std::string address, std::vector<std::byte> metadata) {
        if (!settings.membership) return announcement::no_membership;
        if (group.self.leaving) return announcement::silent;
        if (!group.present(std::move(address), std::move(metadata))) return announcement::too_large;
        settings.address = group.self.settings.address;
        settings.metadata = group.self.settings.metadata;
        return announcement::announced;
    }

    /// The bytes of a message that fit into one datagram.
    std::size_t room() const { return settings.max_datagram - link::overhead; }

    template <class Message>
    void send(const member& to, const Message& message, traffic_class cls = traffic_class::urgent,
              std::span<const std::uint64_t> marks = {}) {
        rewrite(scratch_, [&](wire::writer& w) { write_message(w, message); });
        send_bytes(to, scratch_, cls, marks);
        if (scratch_.capacity() > 2 * settings.max_datagram) scratch_ = {};
    }
    void send_bytes(const member& to, bytes_view message, traffic_class cls,
                    std::span<const std::uint64_t> marks = {}) {
        if (reticent && !is_of_replicas(static_cast<kind>(message[0]))) return;
        if (now() < silent_until_ && bears_state(static_cast<kind>(message[0]))) return;
        std::vector<std::byte> offer;
        if (message.size() > (std::min)(to.limit, settings.max_datagram) - link::overhead) {
            if (message.size() <= room())
                group.paths.begin(group.self, *group.self.find(to.number));
            if (!large.acceptable(message.size())) return too_large(message.size());
            ++stats.blobs_offered;
            offer = encode_message(large.serve({message.begin(), message.end()}));
            message = offer;
        }
        send_queue& mail = group.self.net.mail;
        if (mail.size() >= settings.max_outgoing) {
            ++stats.dropped_outgoing;
            return;
        }
        const auto what = static_cast<kind>(message[0]);
        const bool tiny = is_of_replicas(what) || what == kind::digest || what == kind::pull;
        const bool urgent = tiny && cls == traffic_class::urgent;
        mail.add(to.number, urgent ? traffic_class::urgent : traffic_class::bulk, false,
                 [&](wire::writer& w) { w.raw(message); });
        if (!marks.empty()) mail.mark(marks);
    }

    void tell(event happened) { group.self.told.tell(std::move(happened)); }
    void tell(event_kind what, const member& of, std::uint64_t amount = 0) {
        tell({what, of.known.name, of.known.address, {}, amount, {}});
    }
    void tell(event_kind what, std::uint64_t amount) {
        tell({what, settings.name, settings.address, {}, amount, {}});
    }
    void too_large(std::size_t bytes) {
        ++stats.items_too_large;
        tell(event_kind::item_too_large, bytes);
    }
    /// Counts a datagram that was refused, by its reason.
    void refuse(receipt& result, enum receipt::status why) {
        result.status = why;
        using s = gossip::statistics;
        static constexpr std::uint64_t s::*counters[] = {nullptr,
                                                         &s::refused_foreign,
                                                         &s::refused_old_secret,
                                                         &s::refused_malformed,
                                                         &s::refused_unsupported,
                                                         &s::refused_oversized,
                                                         &s::refused_clock,
                                                         &s::refused_own,
                                                         &s::refused_stale};
        if (const auto counter = counters[static_cast<std::size_t>(why)]) ++(stats.*counter);
    }

private:
    static constexpr std::size_t blob_overhead = 1024;

    static const config& checked(const config& given) {
        if (given.interval <= duration::zero())
            throw std::invalid_argument("gossip: interval must be positive");
        return given;
    }

    std::map<member_id, talk> all_;
    std::uint64_t seen_ = 0; ///< changes of the roster
    time_point silent_until_ = (time_point::min)();
    time_point next_id_ = (time_point::min)(); ///< when a new id may be told of
    std::vector<std::byte> scratch_;
};

} // namespace joinery::gossip::detail
