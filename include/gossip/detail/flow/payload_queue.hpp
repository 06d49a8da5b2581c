// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/ring.hpp"
#include "../../../containers/search_tree.hpp"
#include "../../config.hpp"
#include "../../statistics.hpp"
#include "../datagram/links.hpp"
#include "send_window.hpp"
#include "sent_marks.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The two take turns, so that an update never waits behind a transfer.
enum class priority : std::uint8_t { news, background };

/// The payload that waits to be sent: a lane for each member, behind that member's send window.
///
/// State      the lanes that were used lately; those with work, in turn; what is left of a cap.
/// Invariant  payload does not leave before the updates are stored that were made before it. A
///            slow member delays only its own payload, and a full queue drops from the longest
///            lane.
/// Cost       O(log members) a message, and a look at each lane that is blocked.
class payload_queue {
public:
    explicit payload_queue(const config& of)
        : datagram_(of.max_datagram),
          interval_(of.interval),
          cap_(of.bulk_bytes == config{}.bulk_bytes ? no_cap : of.bulk_bytes) {}

    sent_marks marks;

    std::size_t size() const { return size_; }
    /// Whether the member's background has less than two windows waiting, and its share of `most`.
    bool has_room(member_id to, std::size_t most) const {
        const auto at = lanes_.find(to);
        if (at == lanes_.end()) return true;
        const std::size_t enough = 2 * at->second.window.size() / datagram_;
        return at->second.waiting[1].size() < (std::min)(enough, most / 8 + 1);
    }
    /// 0 if no lane is in use.
    std::size_t least_window() const {
        std::size_t least = 0;
        for (const auto& [to, its] : lanes_)
            if (least == 0 || its.window.size() < least) least = its.window.size();
        return least;
    }
    time_point next_deadline() const { return wake_; }

    void add(const member& to, priority rank, bytes_view message,
             std::span<const std::uint64_t> its_marks) {
        const auto [at, fresh] = lanes_.insert(to.number); // a spare one brings its memory along
        lane& its = at->second;
        if (fresh) its.window = send_window(datagram_, to.known.round_trip);
        auto& queue = its.waiting[static_cast<std::size_t>(rank)];
        entry& last = queue.next();
        last.bytes.assign(message.begin(), message.end());
        last.marks.assign(its_marks.begin(), its_marks.end());
        last.updates = updates_;
        last.interval = its.used = intervals_;
        if (!its.is_busy) busy_.push(to.number);
        its.is_busy = true;
        queue.push();
        ++size_;
        marks.add(its_marks);
        if (fresh && lanes_.size() > max_lanes) forget_idle_lane();
    }
    /// Drops the oldest of the longest queues until at most so many wait.
    void trim(std::size_t most, statistics& stats) {
        for (; size_ > most; ++stats.dropped_outgoing) {
            containers::ring<entry>* longest = &lanes_.begin()->second.waiting.front();
            for (auto& [to, its] : lanes_)
                for (auto& each : its.waiting)
                    if (each.size() > longest->size()) longest = &each;
            remove_first(*longest, false);
        }
    }
    /// How many updates this engine has made, and how many of them are stored.
    void hold_back(std::uint64_t made, std::uint64_t stored) {
        updates_ = made;
        stored_ = stored;
    }
    /// The program may end once it has polled, so some news need not wait for a window.
    void begin_farewell() { farewell_ = farewell_bytes; }
    void take(member_id from, const flow_report& report, time_point now, statistics& stats) {
        const auto at = lanes_.find(from);
        if (at != lanes_.end() && at->second.window.take(report, now)) ++stats.slowdowns;
    }

    void tick(time_point now) {
        if (now >= wake_) wake_ = (time_point::max)();
    }
    void begin_interval(statistics& stats) {
        ++intervals_;
        marks.begin_interval();
        spent_ -= (std::min)(spent_, cap_);
        if (size_ != 0) ++stats.deferred_bulk;
        lanes_.erase_if([&](auto& each) {
            lane& its = each.second;
            for (auto& queue : its.waiting) // the receiver asks again for what it still lacks
                for (; is_ready(queue) && is_old(queue.front().interval); ++stats.superseded_bulk)
                    remove_first(queue, false);
            return !its.is_busy && is_old(its.used);
        });
    }

    /// Writes the next datagram that may leave into the buffer.
    std::optional<outgoing> poll(links& net, std::span<std::byte> buffer, time_point now,
                                 statistics& stats) {
        wake_ = (time_point::max)();
        for (std::size_t left = busy_.size(); left > 0; --left) {
            const member_id number = busy_.front();
            lane& its = lanes_.at(number);
            member* to = net.roster.find(number);
            std::optional<outgoing> made;
            if (to != nullptr) made = poll_lane(its, *to, net, buffer, now, stats);
            for (auto& queue : its.waiting)
                for (; to == nullptr && !queue.empty(); ++stats.dropped_outgoing)
                    remove_first(queue, false);
            busy_.pop();
            its.is_busy = made || !its.waiting[0].empty() || !its.waiting[1].empty();
            if (its.is_busy) busy_.push(number);
            if (made) return made;
        }
        return std::nullopt;
    }

private:
    static constexpr std::uint64_t no_cap = ~std::uint64_t{0};
    static constexpr std::size_t max_lanes = 32; ///< unless more are busy
    static constexpr std::uint64_t max_age = 25; ///< intervals: of payload, and of an unused lane
    static constexpr std::size_t farewell_bytes = std::size_t{256} << 10U;

    struct entry {
        std::vector<std::byte> bytes;
        std::vector<std::uint64_t> marks;
        std::uint64_t updates = 0; ///< made before it
        std::uint64_t interval = 0;
    };
    struct lane {
        std::array<containers::ring<entry>, 2> waiting; ///< by priority
        send_window window;
        std::size_t last = 1;   ///< the priority that was sent last
        std::uint64_t used = 0; ///< the interval of the last message
        bool is_busy = false;
    };

    bool is_old(std::uint64_t interval) const { return intervals_ > interval + max_age; }
    bool is_ready(const containers::ring<entry>& queue) const {
        return !queue.empty() && queue[0].updates <= stored_;
    }
    void forget_idle_lane() {
        auto oldest = lanes_.end();
        for (auto at = lanes_.begin(); at != lanes_.end(); ++at)
            if (!at->second.is_busy &&
                (oldest == lanes_.end() || at->second.used < oldest->second.used))
                oldest = at;
        if (oldest != lanes_.end()) lanes_.erase(oldest);
    }
    void remove_first(containers::ring<entry>& queue, bool sent) {
        marks.remove(queue.front().marks, sent);
        queue.pop();
        --size_;
    }

    std::optional<outgoing> poll_lane(lane& its, member& to, const links& net,
                                      std::span<std::byte> buffer, time_point now,
                                      statistics& stats) {
        if (!to.takes_guards) {
            its.window.expire(now, interval_ / 8);
        } else if (its.window.needs_probe(now)) {
            rewrite(probe_, [&](wire::writer& w) { write_message(w, its.window.probe(now)); });
            if (auto made = net.write(to, probe_, traffic_class::bulk, buffer, stats)) return made;
        }
        while (spent_ < cap_ && (is_ready(its.waiting[0]) || is_ready(its.waiting[1]))) {
            const bool is_farewell = farewell_ != 0 && is_ready(its.waiting[0]);
            if (!is_farewell && !its.window.allows(now)) {
                wake_ = (std::min)(wake_, its.window.deadline());
                return std::nullopt;
            }
            if (is_ready(its.waiting[1 - its.last])) its.last = 1 - its.last;
            if (is_farewell) its.last = 0;
            auto& queue = its.waiting[its.last];
            auto made = net.write(to, queue.front().bytes, traffic_class::bulk, buffer, stats);
            remove_first(queue, made.has_value());
            if (made) {
                its.window.note_sent(now, made->size);
                spent_ += made->size;
                farewell_ -= (std::min)(farewell_, made->size);
                return made;
            }
            ++stats.dropped_outgoing;
        }
        its.window.rest();
        return std::nullopt;
    }

    containers::tree_map<member_id, lane, 16> lanes_;
    containers::ring<member_id> busy_;
    std::size_t size_ = 0;
    std::size_t datagram_;
    duration interval_;
    std::uint64_t cap_;       ///< bytes an interval
    std::uint64_t spent_ = 0; ///< of those
    std::uint64_t intervals_ = 0;
    std::uint64_t updates_ = 0;
    std::uint64_t stored_ = 0;
    std::size_t farewell_ = 0; ///< bytes that are left of it
    time_point wake_ = (time_point::max)();
    std::vector<std::byte> probe_;
};

} // namespace joinery::gossip::detail
