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

/// News and background take turns, so that an update never waits behind a transfer. Repair is
/// background that yields more: at half of the link it would delay the updates, and so find ever
/// more to repair.
enum class priority : std::uint8_t { news, background, repair };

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
    bool is_slow(member_id to) const {
        const auto at = lanes_.find(to);
        return at != lanes_.end() && at->second.window.is_slow();
    }
    bool is_merely_slow(member_id to) const {
        return is_slow(to) && !lanes_.at(to).window.has_lost();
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
        if (fresh) its.window = send_window(datagram_, to.known.round_trip, to.trial_trip);
        its.window.require_trial(to.least_round_trip);
        auto& queue = its.waiting[rank == priority::news ? 0 : 1];
        entry& last = queue.next();
        last.bytes.assign(message.begin(), message.end());
        last.marks.assign(its_marks.begin(), its_marks.end());
        last.is_repair = rank == priority::repair;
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
    /// Drops the items and the answers of repairs that wait for a member.
    void discard_history(member_id to, statistics& stats) {
        const auto found = lanes_.find(to);
        if (found == lanes_.end()) return;
        for (auto& queue : found->second.waiting)
            for (std::size_t left = queue.size(); left > 0; --left) {
                if (const kind what = queue.front().what();
                    what == kind::items || what == kind::answer) {
                    remove_first(queue, false);
                    ++stats.superseded_bulk;
                } else {
                    entry kept = std::move(queue.front());
                    queue.pop();
                    queue.push(std::move(kept));
                }
            }
    }
    /// How many updates this engine has made, and how many of them are stored.
    void hold_back(std::uint64_t made, std::uint64_t stored) {
        updates_ = made;
        stored_ = stored;
    }
    /// The program may end once it has polled, so some news need not wait for a window.
    void begin_farewell() { farewell_ = farewell_bytes; }
    void take(member& from, const flow_report& report, time_point now, statistics& stats) {
        const auto at = lanes_.find(from.number);
        if (at == lanes_.end()) return;
        if (at->second.window.take(report, now)) ++stats.slowdowns;
        from.trial_trip = shortened(at->second.window.passed_trip());
    }

    void tick(time_point now) {
        if (now >= wake_) wake_ = (time_point::max)();
    }
    void begin_interval(statistics& stats) {
        ++intervals_;
        spent_ -= (std::min)(spent_, cap_);
        // Repair would use up a cap at once, and leave the interval's news waiting.
        const std::uint64_t reserved = std::exchange(news_spent_, 0) / 4 * 5;
        repair_left_ = cap_ - (std::min)(reserved, cap_ - cap_ / (news_weight + 1));
        if (is_blocked_) ++stats.deferred_bulk;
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
        is_blocked_ = false;
        for (std::size_t left = busy_.size(); left > 0; --left) {
            const member_id number = busy_.front();
            lane& its = lanes_.at(number);
            member* to = net.roster.find(number);
            std::optional<outgoing> made;
            if (to != nullptr) made = poll_lane(its, *to, net, buffer, now, stats);
            // A farewell ends at its limit or the link's, and one whole copy beats many beginnings.
            if (made && farewell_ != 0 && ++its.farewell_sent % farewell_run != 0) return made;
            for (auto& queue : its.waiting)
                for (; to == nullptr && !queue.empty(); ++stats.dropped_outgoing)
                    remove_first(queue, false);
            busy_.pop();
            its.is_busy = made || !its.waiting[0].empty() || !its.waiting[1].empty();
            if (its.is_busy) busy_.push(number);
            if (made) return made;
            is_blocked_ = is_blocked_ || is_ready(its.waiting[0]) || is_ready(its.waiting[1]);
        }
        return std::nullopt;
    }

private:
    static constexpr std::uint64_t no_cap = ~std::uint64_t{0};
    static constexpr std::size_t max_lanes = 32; ///< unless more are busy
    static constexpr std::uint64_t max_age = 25; ///< intervals: of payload, and of an unused lane
    static constexpr std::size_t farewell_bytes = std::size_t{512} << 10U;
    static constexpr std::size_t farewell_run = 128;  ///< datagrams of one lane in a row
    static constexpr std::size_t news_weight = 15;    ///< bytes of news for each byte of repair
    static constexpr std::uint64_t overload_age = 10; ///< intervals that news has waited

    struct entry {
        std::vector<std::byte> bytes;
        std::vector<std::uint64_t> marks;
        std::uint64_t updates = 0; ///< made before it
        std::uint64_t interval = 0;
        bool is_repair = false;

        kind what() const { return kind_of(bytes); }
    };
    struct lane {
        std::array<containers::ring<entry>, 2> waiting; ///< news, and all else
        send_window window;
        std::size_t news_credit = 1;   ///< bytes of news that go before the next background
        std::uint64_t used = 0;        ///< the interval of the last message
        std::uint64_t news_sent = 0;   ///< the interval in which news last left
        std::size_t farewell_sent = 0; ///< datagrams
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

    /// Such a lane cannot carry its news anyway. It shares evenly, so a sweep ends the backlog.
    bool is_overloaded(const lane& of) const {
        return is_ready(of.waiting[0]) && intervals_ > of.waiting[0][0].interval + overload_age;
    }
    bool has_background(const lane& of) const {
        if (!is_ready(of.waiting[1])) return false;
        if (!of.waiting[1][0].is_repair || is_overloaded(of)) return true;
        // Out of turn, repair leaves half of the window to the next burst of news.
        const bool expects_news = of.news_credit != 0 && intervals_ <= of.news_sent + 1;
        return repair_left_ != 0 && !(expects_news && of.window.is_half_full());
    }
    void take_turn(lane& of, const entry& next, bool is_news) {
        const std::size_t bytes = next.bytes.size();
        if (is_news) {
            news_spent_ += bytes;
            of.news_sent = intervals_;
            of.news_credit -= (std::min)(of.news_credit, bytes);
        } else if (next.is_repair && !is_overloaded(of)) {
            repair_left_ -= std::min<std::uint64_t>(repair_left_, bytes);
            of.news_credit = news_weight * bytes;
        } else {
            of.news_credit = 1;
        }
    }
    std::optional<outgoing> poll_lane(lane& its, member& to, const links& net,
                                      std::span<std::byte> buffer, time_point now,
                                      statistics& stats) {
        if (its.window.needs_probe(now)) {
            rewrite(probe_, [&](wire::writer& w) { write_message(w, its.window.probe(now)); });
            if (auto made = net.write(to, probe_, traffic_class::bulk, buffer, stats)) return made;
        }
        while (spent_ < cap_ && (is_ready(its.waiting[0]) || has_background(its))) {
            const bool is_farewell = farewell_ != 0 && is_ready(its.waiting[0]);
            if (!is_farewell && !its.window.allows(now)) {
                wake_ = (std::min)(wake_, its.window.deadline());
                return std::nullopt;
            }
            const bool is_news = is_farewell || !has_background(its) ||
                                 (its.news_credit != 0 && is_ready(its.waiting[0]));
            auto& queue = its.waiting[is_news ? 0 : 1];
            take_turn(its, queue.front(), is_news);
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
    bool is_blocked_ = false; ///< the last poll has left payload behind a window or the cap
    std::size_t datagram_;
    std::uint64_t cap_;                                 ///< bytes an interval
    std::uint64_t spent_ = 0;                           ///< of those
    std::uint64_t news_spent_ = 0, repair_left_ = cap_; ///< in this interval
    std::uint64_t intervals_ = 0;
    std::uint64_t updates_ = 0;
    std::uint64_t stored_ = 0;
    std::size_t farewell_ = 0; ///< bytes that are left of it
    time_point wake_ = (time_point::max)();
    std::vector<std::byte> probe_;
};

} // namespace joinery::gossip::detail
