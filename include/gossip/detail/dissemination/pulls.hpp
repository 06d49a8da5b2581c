// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/search_tree.hpp"
#include "../../peer.hpp"
#include "../datagram/member.hpp"
#include "relay.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The items that were asked for and are not here yet, and those that must wait for the wall clock.
///
/// A source answers in order, as fast as its send window allows. So an item is not late while the
/// source still delivers earlier ones, and it is lost once a later one has overtaken it. A source
/// that falls silent may only be busy, so it is asked again for the last item alone.
///
/// State      item -> whom it was asked from, until when, how often; refused item -> milliseconds.
/// Invariant  at most `max` of each, and max_from_one of one source.
/// Cost       O(log pulls) an item; O(pulls) for a timeout.
/// Source     loss by overtaking, and a probe for the tail: RACK-TLP, RFC 8985.
class pulls {
public:
    explicit pulls(std::size_t max) : max_(max) {}

    struct retry {
        using source_and_tries = std::pair<member_id, std::uint8_t>;
        containers::tree_map<source_and_tries, std::vector<item_range>> asked;
        std::size_t items = 0;
        std::size_t given_up = 0;
    };

    /// Leaves in `ranges` what of the adverts to ask `from` for now.
    void plan(const std::vector<item_range>& adverts, const relay& known, member_id from,
              time_point now, time_point deadline, std::vector<item_range>& ranges) {
        ranges.clear();
        const std::size_t before = count_from(from);
        std::size_t count = before;
        std::size_t looked = 0; // ranges may name an item again and again
        bool has_more = false;
        for (const item_range& each : adverts) {
            known.for_each_wanted(each, [&](std::uint64_t sequence) {
                const item_key key{each.origin, sequence};
                const auto at = waiting_.find(key);
                const bool is_new = at == waiting_.end();
                has_more = has_more || count == max_from_one || (is_new && size() >= max_);
                if (has_more || ++looked > 4 * max_) return false;
                if (held_off_.contains(key)) return true;
                if (!is_new &&
                    !may_switch(at->second, from, before == 0 && count < few, now, deadline - now))
                    return true;
                start(key, from, now, deadline);
                add_to(ranges, key);
                ++count;
                return true;
            });
        }
        if (count != 0) sources_.at(from).has_more = has_more;
    }

    /// The items to ask for once more; after some tries they are left to the next advert.
    /// @param by_chance  how many answers in a row may be lost without telling of the path
    retry overdue(time_point now, unsigned by_chance = 1) {
        retry made;
        if (now < next_deadline_) return made;
        next_deadline_ = (time_point::max)();
        containers::tree_map<member_id, std::pair<item_key, const pull*>> tails;
        const auto ask = [&](const item_key& key, const pull& each) {
            ++made.items;
            add_to(made.asked[{each.from, static_cast<std::uint8_t>(each.tries)}], key);
        };
        waiting_.erase_if([&](auto& entry) {
            pull& each = entry.second;
            const verdict is = each.deadline > now ? verdict::waits : judge(each, now, by_chance);
            if (is == verdict::lost) ask(entry.first, each);
            if (is == verdict::silent) {
                auto& tail = tails[each.from];
                if (tail.second == nullptr || tail.second->order < each.order)
                    tail = {entry.first, &each};
            }
            if (is != verdict::given_up) {
                next_deadline_ = (std::min)(next_deadline_, each.deadline);
                return false;
            }
            ++made.given_up;
            leave(each.from);
            return true;
        });
        for (const auto& [from, tail] : tails) ask(tail.first, *tail.second);
        return made;
    }

    /// It has come from a member. How long that took, if it was asked for once.
    std::optional<duration> done(const item_key& key, member_id from, time_point now) {
        const auto at = waiting_.find(key);
        if (at == waiting_.end()) return std::nullopt;
        const pull came = at->second;
        waiting_.erase(at);
        if (came.from == from) note_delivery(came, now);
        leave(came.from);
        return came.is_repeated ? std::nullopt : std::optional(now - came.asked);
    }
    /// A piece of a blob has come from it.
    void note_progress(member_id from, time_point now) {
        if (const auto at = sources_.find(from); at != sources_.end()) at->second.heard = now;
    }

    /// The source has the item no more. False if it was not asked for it.
    bool gone(const item_key& key, member_id from) {
        const auto at = waiting_.find(key);
        if (at == waiting_.end() || at->second.from != from) return false;
        leave(from);
        waiting_.erase(at);
        return true;
    }
    /// The source itself is gone; how many items it was asked for.
    std::size_t gone(member_id from) {
        const std::size_t before = waiting_.size();
        waiting_.erase_if([&](const auto& each) { return each.second.from == from; });
        sources_.erase(from);
        return before - waiting_.size();
    }

    /// These are needed no more.
    void cancel(const item_range& range) {
        for (;;) {
            const auto first = waiting_.lower_bound(item_key{range.origin, range.lo});
            if (first == waiting_.end() || first->first > item_key{range.origin, range.hi}) return;
            leave(first->second.from);
            waiting_.erase(first);
        }
    }
    /// Refused until the wall has reached `needed_ms`.
    void hold_off(const item_key& key, std::uint64_t needed_ms) {
        if (held_off_.size() < max_) held_off_[key] = needed_ms;
    }
    void release(const item_key& key) { held_off_.erase(key); }
    void wall_reached(std::uint64_t ms) {
        held_off_.erase_if([&](const auto& each) { return each.second <= ms; });
    }

    bool empty() const { return waiting_.empty(); }
    /// How many items are likely to come: not from who was late and has given nothing since.
    std::size_t promised() const {
        std::size_t sum = 0;
        for (const auto& [from, its] : sources_) sum += its.is_late ? 0 : its.count;
        return sum;
    }
    /// How many items are awaited from members that have delivered some. An advert alone is cheap.
    std::size_t in_progress() const {
        std::size_t sum = 0;
        for (const auto& [from, awaited] : sources_)
            sum += awaited.is_late || awaited.delivered == 0 ? 0 : awaited.count;
        return sum;
    }
    /// The members from which at least so many items are awaited.
    std::vector<member_id> sources_of(std::size_t items) const {
        std::vector<member_id> found;
        for (const auto& [from, awaited] : sources_)
            if (awaited.count >= items) found.push_back(from);
        return found;
    }
    /// The gaps among the received items, without those that end in an item that is awaited.
    std::size_t unattended_gaps(const relay& known) const {
        std::size_t gaps = known.gaps();
        for (auto each = waiting_.begin(); each != waiting_.end() && gaps != 0; ++each)
            if (known.received({each->first.origin, each->first.sequence + 1})) --gaps;
        return gaps;
    }
    bool awaits(const item_key& key) const { return waiting_.contains(key); }
    std::size_t size() const { return waiting_.size(); }
    /// Whether plan() is worth its cost after items of this member have come.
    bool wants_more(member_id from) const {
        const auto at = sources_.find(from);
        if (at == sources_.end()) return true;
        return at->second.has_more && 4 * at->second.count < 3 * max_from_one &&
               8 * size() < 7 * max_;
    }
    /// May be too early.
    time_point next_deadline() const { return empty() ? (time_point::max)() : next_deadline_; }

private:
    static constexpr std::size_t max_from_one = 512;
    static constexpr std::size_t few = 8; ///< items that cost little to receive twice
    static constexpr unsigned max_tries = 10;
    static constexpr unsigned patient_tries = 2; ///< before another source is asked
    static constexpr auto slow = std::chrono::milliseconds(1500); ///< then an idle source helps

    struct pull {
        member_id from = nobody;
        std::uint64_t order = 0; ///< in which it was asked for
        time_point asked;
        time_point deadline;
        duration patience{0};
        unsigned tries = 0;
        bool is_overtaken = false; ///< at its last deadline
        bool is_repeated = false;
        bool has_two_orders = false; ///< an answer may be to either, so it overtakes nothing
    };
    struct source {
        std::size_t count = 0;
        std::uint64_t delivered = 0; ///< the greatest order
        time_point heard = (time_point::min)();
        bool is_late = false;
        bool has_more = false; ///< than the last plan had room for
    };
    enum class verdict : std::uint8_t { waits, lost, silent, given_up };

    /// Of an item whose deadline has come; sets the next.
    verdict judge(pull& each, time_point now, unsigned by_chance) {
        source& its = sources_.at(each.from);
        const bool is_overtaken = its.delivered > each.order;
        if (!is_overtaken && its.heard + each.patience > now) {
            each.deadline = its.heard + each.patience;
            if (!each.has_two_orders) each.tries = 0;
            return verdict::waits;
        }
        if (is_overtaken && !std::exchange(each.is_overtaken, true) &&
            its.heard + each.patience / 4 > now) { // it may only be reordered
            each.deadline = now + each.patience / 4;
            return verdict::waits;
        }
        if (++each.tries > max_tries) return verdict::given_up;
        // Longer: what comes late is not lost, and asking again makes it later.
        const unsigned slower = each.tries > by_chance ? each.tries : each.tries / 2;
        each.deadline = now + each.patience * (1 << (std::min)(slower, 4U));
        each.is_repeated = true;
        its.is_late = its.is_late || (each.tries > by_chance && !is_overtaken);
        if (!is_overtaken && its.count > few && by_chance == 1) return verdict::silent;
        each.order = ++orders_;
        each.is_overtaken = false;
        each.has_two_orders = true;
        return verdict::lost;
    }
    void note_delivery(const pull& came, time_point now) {
        source& its = sources_.at(came.from);
        its.heard = now;
        its.is_late = false;
        if (came.has_two_orders) return;
        its.delivered = (std::max)(its.delivered, came.order);
        if (came.tries == 0) return;
        // The silence is over, so the others need not wait for their longer deadlines.
        const time_point soon = now + came.patience / 4;
        for (auto& [key, each] : waiting_) {
            if (each.from != came.from || each.has_two_orders) continue;
            each.deadline = (std::min)(each.deadline, soon);
            each.tries = 0;
        }
        next_deadline_ = (std::min)(next_deadline_, soon);
    }
    static bool may_switch(const pull& at, member_id to, bool is_idle, time_point now,
                           duration timeout) {
        if (at.from == to) return false;
        // The late answers of a member that has paused inflate all timeouts for a moment.
        if (is_idle && at.patience > 4 * timeout && now >= at.asked + 4 * timeout) return true;
        return at.tries >= patient_tries || (is_idle && now >= at.asked + slow);
    }

    void start(const item_key& key, member_id from, time_point now, time_point deadline) {
        if (empty()) next_deadline_ = deadline;
        ++sources_[from].count;
        pull& at = waiting_[key];
        if (at.from != nobody) leave(at.from);
        at = {from, ++orders_, now, deadline, deadline - now};
        next_deadline_ = (std::min)(next_deadline_, deadline);
    }
    void leave(member_id from) {
        const auto at = sources_.find(from);
        if (--at->second.count == 0) sources_.erase(at);
    }
    std::size_t count_from(member_id from) const {
        const auto at = sources_.find(from);
        return at == sources_.end() ? 0 : at->second.count;
    }

    std::size_t max_;
    containers::tree_map<item_key, pull, 128> waiting_;
    containers::tree_map<member_id, source, 128> sources_; ///< that something is awaited from
    containers::tree_map<item_key, std::uint64_t> held_off_;
    std::uint64_t orders_ = 0;
    time_point next_deadline_ = (time_point::max)();
};

} // namespace joinery::gossip::detail
