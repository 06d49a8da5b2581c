// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/ring.hpp"
#include "../../../containers/search_tree.hpp"
#include "../../../wire/hash.hpp"
#include "../../event.hpp"
#include "../../peer.hpp"
#include "../../statistics.hpp"
#include "member.hpp"
#include "message.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The messages that wait to be sent. They become datagrams when they leave, so that a message that
/// is dropped uses up no count.
///
/// State      an urgent lane and a lane for payload; how much payload may go in an interval; marks
///            of the items that wait and of the last that were sent.
/// Invariant  urgent ones never wait for payload; payload waits for a few intervals at most, and
///            does not leave before the updates are stored that were made before it.
/// Cost       O(1) a message, O(log items) an item.
/// Source     additive increase, multiplicative decrease: Chiu and Jain 1989.
class send_queue {
public:
    struct entry {
        member_id to = nobody;        ///< nobody: a whole datagram for the address
        std::string address;          ///< of that
        std::vector<std::byte> bytes; ///< of a message
        bool bears = false;           ///< to bear what others than membership want to say
        std::vector<std::uint64_t> marks;
        std::uint64_t updates = 0; ///< made before it
    };

    static constexpr std::size_t usual_bytes = std::size_t{256} << 10U;

    /// @param most  payload in an interval: the usual bytes are only where it begins, and the path
    ///              decides how much more it can be
    send_queue(std::size_t most, std::size_t datagram, std::size_t max_size)
        : max_size_(max_size),
          capped_(most != usual_bytes),
          most_(static_cast<std::int64_t>(most)),
          step_(static_cast<std::int64_t>(datagram)),
          budget_(most_),
          left_(most_) {}

    std::size_t size() const { return urgent_.size() + bulk_.size(); }

    /// Messages that did not fit into the queue.
    std::uint64_t dropped() const { return dropped_; }

    /// Adds a message that `write(writer&)` writes; false if there is no room.
    template <class Write>
    bool add(member_id to, traffic_class cls, bool bears, Write&& write) {
        if (!make_room(cls)) return false;
        auto& lane = cls == traffic_class::urgent ? urgent_ : bulk_;
        entry& last = lane.next();
        last.to = to;
        last.bears = bears;
        last.marks.clear();
        last.updates = updates_;
        rewrite(last.bytes, write);
        lane.push();
        return true;
    }
    /// Adds a whole datagram for an address.
    void add(std::string_view address, std::vector<std::byte> datagram) {
        if (!make_room(traffic_class::urgent)) return;
        entry& last = urgent_.next();
        last.to = nobody;
        last.address = address;
        last.bytes = std::move(datagram);
        last.marks.clear();
        urgent_.push();
    }
    /// The last message of the payload bears these items; they wait until it leaves in any way.
    void mark(std::span<const std::uint64_t> marks) {
        bulk_[bulk_.size() - 1].marks.assign(marks.begin(), marks.end());
        for (const std::uint64_t each : marks) waiting_.insert(each);
    }

    /// How many updates this engine has made, and how many of them are stored.
    void hold_back(std::uint64_t made, std::uint64_t stored) {
        updates_ = made;
        stored_ = stored;
    }

    /// What an item that is on its way to a member is known by here.
    static std::uint64_t mark_of(member_id to, const item_key& key) {
        return wire::mix(wire::mix(to, key.origin.value), key.sequence);
    }
    bool waits(std::uint64_t mark) const { return waiting_.contains(mark); }
    /// Whether it is among the last that were sent.
    bool has_left(std::uint64_t mark) const { return sent_marks_.contains(mark); }
    /// Whether it was sent so long ago that it has arrived, if it ever does.
    bool was_sent(std::uint64_t mark) const {
        const auto at = sent_marks_.find(mark);
        return at != sent_marks_.end() && intervals_ >= at->second + 3;
    }

    /// Takes the next one out and hands it to write(entry&), which returns the bytes of its
    /// datagram: 0 if there is none. Does nothing if nothing may leave.
    template <class Write>
    void poll(statistics& stats, Write&& write) {
        while (!urgent_.empty() ||
               (!bulk_.empty() && left_ > 0 && bulk_.front().updates <= stored_)) {
            const bool bulk = urgent_.empty();
            auto& lane = bulk ? bulk_ : urgent_;
            lane.pop(leaving_);
            const std::size_t size =
                write(leaving_, bulk ? traffic_class::bulk : traffic_class::urgent);
            leave(leaving_.marks, size != 0);
            if (size == 0) {
                ++stats.dropped_outgoing;
                continue;
            }
            if (bulk) left_ -= static_cast<std::int64_t>(size);
            ++stats.datagrams_out;
            stats.bytes_out += size;
            return;
        }
    }

    /// A new interval: if something was late since the last (`late` counts that) half of the
    /// budget, at most what was really sent; somewhat more if nothing was.
    void refill(time_point now, std::uint64_t late, duration interval, statistics& stats) {
        ++intervals_;
        if (std::exchange(late_, late) != late && now >= next_slowdown_) {
            ++stats.slowdowns;
            next_slowdown_ = now + 3 * interval; // until the effect can be seen
            budget_ = std::max<std::int64_t>((std::min)(budget_, 2 * sent_) / 2, step_ / 8);
        } else {
            const bool calm = now > next_slowdown_ + 30 * interval;
            const bool wants_more = !capped_ && !bulk_.empty();
            const std::int64_t most = wants_more ? fastest : (std::max)(budget_, most_);
            const std::int64_t slower = wants_more && budget_ >= most_ ? 1 : 8;
            budget_ = (std::min)(budget_ + step_ / 256 + budget_ / (calm ? slower : 64), most);
        }
        sent_ = (std::max)(budget_ - left_, sent_ * 7 / 8);
        if (!bulk_.empty()) ++stats.deferred_bulk;
        left_ = (std::min)(left_, std::int64_t{0}) + budget_;
        drop_old(stats);
    }

private:
    static constexpr std::size_t max_sent = 1024;
    static constexpr std::int64_t fastest = std::int64_t{1} << 30U;

    // In a full queue an urgent message takes the place of the oldest payload.
    bool make_room(traffic_class cls) {
        if (size() < max_size_) return true;
        ++dropped_;
        if (cls != traffic_class::urgent || bulk_.empty()) return false;
        leave(bulk_.front().marks, false);
        bulk_.pop();
        return true;
    }
    void leave(const std::vector<std::uint64_t>& marks, bool sent) {
        for (const std::uint64_t each : marks) {
            waiting_.erase(each);
            if (!sent) continue;
            const auto [first, fresh] = sent_marks_.insert(each); // when it was sent first
            if (!fresh) continue;
            first->second = intervals_;
            sent_order_.push(each);
            if (sent_order_.size() <= max_sent) continue;
            sent_marks_.erase(sent_order_.front());
            sent_order_.pop();
        }
    }

    // What waits longer than this is asked for again; the oldest is most likely superseded.
    void drop_old(statistics& stats) {
        std::int64_t waiting = 0;
        for (std::size_t each = 0; each < bulk_.size(); ++each)
            waiting += static_cast<std::int64_t>(bulk_[each].bytes.size());
        for (; waiting > (std::max)(8 * budget_, 4 * step_) && !bulk_.empty(); bulk_.pop()) {
            waiting -= static_cast<std::int64_t>(bulk_.front().bytes.size());
            leave(bulk_.front().marks, false);
            ++stats.superseded_bulk;
        }
    }

    containers::ring<entry> urgent_;
    containers::ring<entry> bulk_;
    entry leaving_; ///< the latest that has left
    containers::tree_set<std::uint64_t, 128> waiting_;
    containers::tree_map<std::uint64_t, std::uint64_t, 128> sent_marks_; ///< the interval of each
    std::uint64_t intervals_ = 0;
    containers::ring<std::uint64_t> sent_order_; ///< of those marks, the oldest first
    std::size_t max_size_;
    std::uint64_t dropped_ = 0;
    bool capped_;
    std::int64_t most_;
    std::int64_t step_;
    std::int64_t budget_;   ///< payload an interval
    std::int64_t left_;     ///< of this interval's
    std::int64_t sent_ = 0; ///< in an interval lately
    std::uint64_t late_ = 0;
    std::uint64_t updates_ = 0;
    std::uint64_t stored_ = 0;
    time_point next_slowdown_{};
};

} // namespace joinery::gossip::detail
