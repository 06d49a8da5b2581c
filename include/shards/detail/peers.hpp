// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/function_ref.hpp"
#include "../../gossip/channels.hpp"
#include "environment.hpp"
#include "format.hpp"
#include "log.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace joinery::shards::detail {

/// A position among the peers. It goes to another name once its own is neither listed nor live.
using member = std::uint16_t;
inline constexpr member self = 0;

/// A member, on one channel. Once that has closed, messages of either side may be lost.
struct contact {
    member who = self;
    std::uint64_t channel = 0;

    friend bool operator==(const contact&, const contact&) = default;
};

/// Messages for one member, as one message of its channel.
struct batch {
    std::uint64_t block = 0; ///< of the log, which is stored first
    gossip::lane lane = gossip::lane::urgent;
    std::vector<std::byte> bytes = {};
};

/// How a member and this one renew their reports after one of them was away.
struct refresh_state {
    bool is_stale = false;   ///< its reports may be from before this member was away
    bool is_warned = false;  ///< it was told that it has missed a push
    std::uint64_t asked = 0; ///< the nonce of this member's refresh
    std::uint64_t owed = 0;  ///< the nonce of its refresh
};

struct peer {
    std::string name = {};
    std::optional<crdt::replica_id> id = {}; ///< of its process, while that is live
    std::uint64_t channel = 0;               ///< never the same for two channels
    bool is_suspect = false;
    bool is_leaving = false;
    bool is_listed = false;
    time_point busy_until = origin;      ///< it has skipped a push
    time_point stalled_until = origin;   ///< its disk is full or does not answer
    time_point congested_until = origin; ///< its pushes may wait behind a slow answer to a pull
    std::uint64_t goodbye_channel = 0;   ///< on which this member has said goodbye
    duration round_trip{0};
    detail::load load = {};
    time_point load_until = origin;                ///< it repeats that while it is true
    bool has_spoken = false;                       ///< a batch has come from its process
    std::optional<std::int64_t> clock_offset = {}; ///< its wall clock, less environment::lived_ms
    refresh_state refresh = {};                    ///< on the present channel

    std::deque<batch> ready = {};
    std::deque<batch> held = {};
    std::size_t queued_bytes = 0;
};

/// The other members and this one: who can be reached, and the messages for each.
///
/// Invariant  a message of send_synced leaves only once all that was logged before it is stored.
///            What waits for a channel is dropped when that closes.
/// Cost       all messages for one member in one tick share a message of the channel.
class peers {
public:
    peers(environment& env, const log& its, const std::string& own_name)
        : channels(env.chance.next(), {.max_message = received_limits.max_bytes,
                                       .keepalive = std::chrono::minutes(10),
                                       .lazy_acks = true}),
          env_(env),
          log_(its) {
        all_[named(own_name)].id.emplace();
        all_[self].has_spoken = true;
    }

    gossip::channels channels;

    peer& operator[](member who) { return all_[who]; }
    const peer& operator[](member who) const { return all_[who]; }
    member size() const { return static_cast<member>(all_.size()); }
    /// Rises whenever a member comes or goes.
    std::uint64_t changes() const { return changes_; }
    std::uint64_t channels_begun() const { return channels_; }

    /// Adds the name if it is new.
    member named(const std::string& name) {
        if (const auto at = by_name_.find(name); at != by_name_.end()) return at->second;
        const auto is_free = [](const peer& each) { return !each.id && !each.is_listed; };
        const auto who = static_cast<member>(std::ranges::find_if(all_, is_free) - all_.begin());
        if (who == all_.size())
            all_.emplace_back();
        else
            by_name_.erase(all_[who].name);
        all_[who] = {.name = name, .channel = ++channels_};
        return by_name_[name] = who;
    }
    std::optional<member> find(crdt::replica_id id) const {
        const auto at = by_id_.find(id);
        return at == by_id_.end() ? std::nullopt : std::optional(at->second);
    }
    contact contact_of(member who) const { return {who, all_[who].channel}; }
    bool is_open(const contact& with) const { return all_[with.who].channel == with.channel; }

    /// Follows the failure detector. Of two processes with one name, the later counts.
    void follow(const std::vector<gossip::peer>& members) {
        std::map<std::string, const gossip::peer*> live;
        const auto rank = [](const gossip::peer* of) {
            return std::pair(of->status == gossip::member_status::alive, of->incarnation);
        };
        for (const gossip::peer& each : members) {
            if (!each.live() || !each.takes_messages || each.name == all_[self].name) continue;
            const gossip::peer*& best = live[each.name];
            if (best == nullptr || rank(&each) > rank(best)) best = &each;
        }
        for (member who = 1; who < size(); ++who) {
            const auto at = live.find(all_[who].name);
            if (at == live.end() || all_[who].id != at->second->id) set_process(who, std::nullopt);
        }
        for (const auto& [name, its] : live) {
            const member who = named(name);
            set_process(who, its->id);
            all_[who].is_suspect = its->status == gossip::member_status::suspect;
            all_[who].round_trip = its->round_trip;
        }
    }
    /// Its channel has closed.
    void reset(member who) {
        peer& its = all_[who];
        its.channel = ++channels_;
        its.ready.clear();
        its.held.clear();
        its.queued_bytes = 0;
        its.refresh = {};
    }

    bool is_reachable(member who) const {
        const peer& its = all_[who];
        if (!its.id || its.is_suspect || its.is_leaving) return false;
        return who == self || !channels.unreachable(*its.id);
    }
    bool can_store(member who) const {
        return env_.now >= all_[who].stalled_until && is_reachable(who);
    }
    /// Pings a member that has been silent, so that it soon is heard or unreachable. False then.
    bool is_fresh(member who) {
        const peer& its = all_[who];
        if (who == self || !its.id) return who == self;
        if (channels.last_heard(*its.id) > env_.now - milliseconds(250)) return true;
        ping(who);
        return false;
    }
    /// Unless something else is under way.
    void ping(member who) {
        const peer& its = all_[who];
        if (its.id && its.ready.empty() && channels.waiting(*its.id) == 0)
            send(who, bare<kind::ping>{});
    }
    /// Bytes that wait for it.
    std::uint64_t backlog(member who) const {
        const peer& its = all_[who];
        return its.queued_bytes + (who != self && its.id ? channels.waiting(*its.id) : 0);
    }

    void on(member from, const hello& came) {
        all_[from].clock_offset.reset();
        if (came.wall_ms != 0) all_[from].clock_offset = offset_of(came.wall_ms);
    }
    void on(member from, const load& came) {
        all_[from].load = came;
        all_[from].load_until = env_.now + seconds(1);
    }
    /// How many more of the others would refuse this member's stamps than take them.
    int votes_for_clock_ahead() const { return votes_against_clock(1); }
    bool is_clock_behind() const { return votes_against_clock(-1) > 0; }
    /// The median of all wall clocks, which is much the same on all members.
    std::uint64_t common_date_ms() const {
        std::vector<std::int64_t> offsets{offset_of(env_.date_ms())};
        for (const peer& each : all_)
            if (each.clock_offset) offsets.push_back(*each.clock_offset);
        std::ranges::sort(offsets);
        return static_cast<std::uint64_t>(offsets[offsets.size() / 2]) + env_.lived_ms();
    }

    /// Dropped unless the member is live.
    template <class Message>
    void send(member to, const Message& message) {
        add(all_[to], all_[to].ready, {}, encoded(message));
    }
    template <class Message>
    void send_synced(member to, const Message& message, gossip::lane on = gossip::lane::urgent) {
        add(all_[to], all_[to].held, {log_.end(), on}, encoded(message));
    }

    /// Hands what may leave to the channels.
    void flush() {
        for (member who = 1; who < size(); ++who)
            while (has_due(who)) {
                auto [block, lane, bytes] = take_first(all_[who]);
                const bytes_view first = encoded(hello{env_.wall_ms});
                bytes.insert(bytes.begin() + sizeof fingerprint_, first.begin(), first.end());
                if (const auto id = all_[who].id; id && !channels.send(*id, bytes, lane))
                    channels.close(*id);
                if (buffers_.size() < 16 && bytes.capacity() <= max_batch / 4)
                    buffers_.push_back(std::move(bytes));
            }
    }
    bool has_due(member who) const {
        const peer& its = all_[who];
        return !its.ready.empty() || (!its.held.empty() && its.held.front().block <= log_.stored());
    }
    std::optional<std::vector<std::byte>> take_due(member who) {
        if (!has_due(who)) return std::nullopt;
        return take_first(all_[who]).bytes;
    }

private:
    /// With its hello, a batch still takes the urgent lane.
    static constexpr std::size_t max_batch = gossip::channel_options::max_small - 16;

    static batch take_first(peer& its) {
        auto& queue = its.ready.empty() ? its.held : its.ready;
        batch first = std::move(queue.front());
        queue.pop_front();
        its.queued_bytes -= first.bytes.size();
        return first;
    }
    std::int64_t offset_of(std::uint64_t wall_ms) const {
        return static_cast<std::int64_t>(wall_ms % (std::uint64_t{1} << 60U) - env_.lived_ms());
    }
    int votes_against_clock(int sign) const {
        const std::int64_t own = offset_of(env_.date_ms());
        int votes = 0;
        for (const peer& each : all_)
            if (each.is_listed && each.clock_offset) {
                const std::int64_t lead = sign * (own - *each.clock_offset);
                votes += std::cmp_greater(lead, env_.max_ahead_ms) ? 1 : -1;
            }
        return votes;
    }

    void set_process(member who, std::optional<crdt::replica_id> id) {
        peer& its = all_[who];
        if (its.id == id) return;
        if (its.id) {
            channels.close(*its.id);
            by_id_.erase(*its.id);
        }
        if (id) by_id_[*id] = who;
        its.id = id;
        its.is_leaving = false;
        its.has_spoken = false;
        its.clock_offset.reset();
        reset(who);
        ++changes_;
    }

    template <class Message>
    bytes_view encoded(const Message& message) {
        scratch_.clear();
        scratch_.u8(static_cast<std::uint8_t>(Message::id));
        const std::size_t start = scratch_.begin_sized();
        write_parts(scratch_, message);
        scratch_.end_sized(start);
        return scratch_.bytes();
    }
    void add(peer& to, std::deque<batch>& queue, const batch& like, bytes_view message) {
        if (!to.id) return;
        if (queue.empty() || queue.back().block != like.block || queue.back().lane != like.lane ||
            queue.back().bytes.size() + message.size() > max_batch) {
            auto& begun = queue.emplace_back(like).bytes;
            if (!buffers_.empty()) {
                begun = std::move(buffers_.back());
                buffers_.pop_back();
                begun.clear();
            }
            begun.reserve(message.size() + 256);
            for (unsigned shift = 0; shift < 32; shift += 8)
                begun.push_back(static_cast<std::byte>(fingerprint_ >> shift & 0xffU));
            to.queued_bytes += begun.size();
        }
        queue.back().bytes.insert(queue.back().bytes.end(), message.begin(), message.end());
        to.queued_bytes += message.size();
        if (message.size() > 4 * mebibyte) scratch_.take();
    }

    environment& env_;
    const log& log_;
    std::uint32_t fingerprint_ = env_.layout.fingerprint(); ///< begins each batch
    std::vector<peer> all_;
    std::map<std::string, member> by_name_;
    std::map<crdt::replica_id, member> by_id_;
    std::uint64_t channels_ = 0;
    std::uint64_t changes_ = 0;
    wire::writer scratch_;
    std::vector<std::vector<std::byte>> buffers_; ///< of sent batches, for reuse
};

} // namespace joinery::shards::detail
