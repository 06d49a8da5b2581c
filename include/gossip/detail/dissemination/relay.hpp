// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/intervals.hpp"
#include "../../../containers/ring.hpp"
#include "../../../containers/search_tree.hpp"
#include "../datagram/message.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

namespace joinery::gossip::detail {

/// The deltas that this engine can hand on, raw, and the numbers of those it has received.
///
/// State      per origin: received sequences, held items; the items in order of arrival.
///            Of an engine that began with a state, from which item on it asks for an origin's.
/// Invariant  held bytes stay below the cap: the oldest item goes first. What has been received
///            is remembered after its bytes are gone, so nothing is pulled twice; of numbers with
///            very many gaps the lowest gaps are taken for received, and left to repair.
/// Cost       add, find O(log items); adverts O(origins log origins).
class relay {
public:
    relay(std::size_t max_bytes, std::size_t max_origins)
        : max_bytes_(max_bytes), max_origins_(std::max<std::size_t>(max_origins, 2)) {}

    std::size_t bytes() const { return bytes_; }

    bool received(const item_key& key) const {
        const auto at = logs_.find(key.origin);
        return at != logs_.end() && at->second.received.contains(key.sequence);
    }

    /// How many runs of items are missing before one that was received.
    std::size_t gaps() const { return spans_ - from_first_; }
    /// Of each origin.
    containers::column<item_range> last_received() const {
        containers::column<item_range> all;
        for (const auto& [origin, each] : logs_) {
            if (each.received.empty()) continue;
            const std::uint64_t last = std::prev(each.received.spans().end())->second;
            all.push_back({origin, last, last});
        }
        return all;
    }
    /// At most `most` runs of items that the state has taken whole: the last few of each origin.
    std::vector<item_range> whole_runs(std::size_t most, crdt::replica_id except) const {
        std::vector<item_range> runs;
        for (const auto& [origin, each] : logs_) {
            if (origin == except) continue;
            const auto& spans = each.received.spans();
            const std::size_t end = (std::min)(most, runs.size() + max_gaps_if_many);
            for (auto span = spans.end(); span != spans.begin() && runs.size() < end;) {
                if ((--span)->second <= each.partial_upto) break;
                runs.push_back(
                    {origin, (std::max)(span->first, each.partial_upto + 1), span->second});
            }
        }
        return runs;
    }
    /// 0 if no item of the origin is held.
    std::uint64_t last_held(crdt::replica_id origin) const {
        const auto found = logs_.find(origin);
        if (found == logs_.end() || found->second.held.empty()) return 0;
        return std::prev(found->second.held.spans().end())->second;
    }
    /// Whether an earlier item of its origin is missing, and may be in flight.
    bool follows_gap(const item_key& key) const {
        const auto at = logs_.find(key.origin);
        if (at == logs_.end() || key.sequence == 0) return false;
        const std::uint64_t from = (std::max)(at->second.awaited_from, at->second.first_wanted());
        return first_missing({key.origin, from, key.sequence - 1}).has_value();
    }
    void ignore_gaps_before(const item_key& key) {
        log& its = log_of(key.origin);
        its.awaited_from = (std::max)(its.awaited_from, key.sequence);
    }

    /// The state has most of what items bring that were made before. So only the latest of an
    /// origin is wanted, and ever more of those before it as long as they bring something; repair
    /// finds what is left.
    void begin_with_state() { first_wanted_ = ~std::uint64_t{0}; }
    /// It has changed the state.
    void brought_news(const item_key& key) {
        const auto at = logs_.find(key.origin);
        if (at == logs_.end() || key.sequence >= at->second.wanted_from + at->second.step) return;
        log& its = at->second;
        its.step = (std::min)(2 * its.step, max_step);
        its.wanted_from -=
            (std::min)(its.step, its.wanted_from - (std::min)(its.covered, its.wanted_from));
    }
    /// A state transfer brings what the items up to this one do. The later ones are wanted.
    void note_covered(const item_key& key) {
        if (!has_room_for(key.origin)) return;
        log& its = log_of(key.origin);
        its.covered = (std::max)(key.sequence + 1, key.sequence);
        its.wanted_from = (std::min)(its.wanted_from, its.covered);
    }
    /// Until end_skipping(), the items up to this one are wanted only as the last of an advert.
    void skip_upto(const item_key& key) {
        if (!has_room_for(key.origin)) return;
        log& known = log_of(key.origin);
        known.skipped_below = (std::max)(known.skipped_below, key.sequence + 1);
    }
    void end_skipping() noexcept {
        for (auto& [origin, each] : logs_) each.skipped_below = 0;
    }
    /// The state has got the effect of these items in another way, so they count as received.
    void confirm(const item_range& range, bool is_whole) {
        if (!has_room_for(range.origin) || has_whole(range)) return;
        log& known = log_of(range.origin);
        if (!is_whole)
            known.partial_upto = (std::max)(known.partial_upto, range.hi);
        else if (range.lo <= known.partial_upto && known.partial_upto <= range.hi)
            known.partial_upto = std::max<std::uint64_t>(range.lo, 1) - 1;
        remember(range);
    }
    /// Somebody wants to know when it has come.
    void want(const item_key& key) {
        log& its = log_of(key.origin);
        its.wanted_from = (std::min)(its.wanted_from, key.sequence);
    }

    /// Remembers the number alone: bytes that nobody should be given.
    void note(const item_key& key) {
        remember(key);
        note_partial(key);
    }
    /// The state has not taken all of it.
    void note_partial(const item_key& key) {
        log& its = log_of(key.origin);
        its.partial_upto = (std::max)(its.partial_upto, key.sequence);
    }
    std::optional<std::uint64_t> first_missing(const item_range& range) const {
        std::optional<std::uint64_t> found;
        if (range.lo > range.hi) return found;
        for_each_missing(range, [&](std::uint64_t sequence) {
            found = sequence;
            return false;
        });
        return found;
    }
    /// Whether it is sure that the state has taken all of these items.
    bool has_whole(const item_range& range) const {
        if (range.lo > range.hi) return true;
        return !first_missing(range) && logs_.at(range.origin).partial_upto < range.lo;
    }

    /// Remembers and holds the item; how many others had to go.
    std::size_t add(const item_key& key, bytes_view bytes) {
        log& at = remember(key);
        const auto [slot, fresh] = at.items.insert(key.sequence);
        if (!fresh) return 0;
        // Else each node would in time keep the memory of the largest item that it has held.
        if (slot->second.capacity() > bytes.size() + max_slack)
            slot->second = std::vector<std::byte>();
        slot->second.assign(bytes.begin(), bytes.end());
        at.held.insert(key.sequence);
        at.newest = ++arrivals_;
        at.told = 0;
        at.last = (std::max)(at.last, key.sequence);
        at.interval = intervals_;
        order_.push(key);
        bytes_ += bytes.size() + item_cost;
        std::size_t dropped = 0;
        for (; bytes_ > max_bytes_ && order_.size() > 1; ++dropped) drop_oldest();
        return dropped;
    }

    /// The item's bytes, null if it is not held.
    const std::vector<std::byte>* find(const item_key& key) const {
        const auto at = logs_.find(key.origin);
        if (at == logs_.end()) return nullptr;
        const auto found = at->second.items.find(key.sequence);
        return found == at->second.items.end() ? nullptr : &found->second;
    }

    /// Calls f(item) for the held items of a range until f returns false.
    template <class F>
    void for_each(const item_range& range, F&& f) const {
        const auto at = logs_.find(range.origin);
        if (at == logs_.end()) return;
        const auto& items = at->second.items;
        for (auto each = items.lower_bound(range.lo); each != items.end(); ++each)
            if (each->first > range.hi || !f(item{{range.origin, each->first}, each->second}))
                return;
    }

    /// Those of the range that are not held; the first `most` of the range are looked at.
    containers::column<item_key> lacking(const item_range& range, std::size_t most) const {
        containers::column<item_key> all;
        const std::uint64_t end = std::min<std::uint64_t>(range.hi - range.lo, most - 1);
        for (std::uint64_t offset = 0; offset <= end; ++offset) {
            const item_key key{range.origin, range.lo + offset};
            if (find(key) == nullptr) all.push_back(key);
        }
        return all;
    }

    /// Calls f(sequence) for those of an advert to be asked for until f returns false.
    template <class F>
    void for_each_wanted(const item_range& advert, F&& f) const {
        const auto at = logs_.find(advert.origin);
        const std::uint64_t from = at == logs_.end() ? first_wanted_ : at->second.first_wanted();
        const std::uint64_t lo = (std::max)(advert.lo, (std::min)(from, advert.hi));
        for_each_missing({advert.origin, lo, advert.hi}, f);
    }

    /// Calls f(sequence) for those of the range that were never received until f returns false.
    template <class F>
    void for_each_missing(const item_range& range, F&& f) const {
        static const containers::intervals nothing;
        const auto at = logs_.find(range.origin);
        const containers::intervals& known = at == logs_.end() ? nothing : at->second.received;
        known.for_each_missing(range.lo, range.hi, f);
    }

    /// At most `most` ranges of origins whose newest item has not been told of often, latest first.
    std::vector<item_range> fresh(std::size_t most) {
        std::vector<item_range> all;
        for (const auto& [newest, origin] : latest_first(max_told)) {
            if (all.size() >= most) break;
            tell(origin, most, all);
            ++logs_.at(origin).told;
        }
        return all;
    }

    /// How many items have been added so far.
    std::uint64_t arrivals() const { return arrivals_; }
    /// The latest ranges of the origins that have had an item since arrivals() was that.
    std::vector<item_range> since(std::uint64_t arrival) const {
        std::vector<item_range> all;
        for (const auto& [origin, each] : logs_)
            if (each.newest > arrival) tell(origin, ~std::size_t{0}, all);
        return all;
    }

    void begin_interval() { ++intervals_; }
    /// The latest ranges of the origins that have had no item for `least` to `most` intervals.
    /// They include an origin's last item even if that was evicted.
    std::vector<item_range> quiet_for(std::uint64_t least, std::uint64_t most) const {
        std::vector<item_range> all;
        for (const auto& [origin, each] : logs_) {
            const std::uint64_t silence = intervals_ - each.interval;
            if (each.last == 0 || silence < least || silence > most) continue;
            if (!each.held.contains(each.last)) all.push_back({origin, each.last, each.last});
            tell(origin, ~std::size_t{0}, all);
        }
        return all;
    }
    /// A member has evicted this missing item. False if that is no news: the last such item was the
    /// same, or a slightly later one, whose repair brings this one too.
    bool note_lost(const item_key& key) {
        if (!has_room_for(key.origin)) return true;
        std::uint64_t& lost = log_of(key.origin).lost;
        if (key.sequence <= lost && lost - key.sequence < max_gaps) return false;
        lost = key.sequence;
        return true;
    }

    /// At most `most` ranges of held items: half of them the latest, the others in turn.
    std::vector<item_range> adverts(std::size_t most) {
        const auto active = latest_first(max_told + 1);
        std::vector<item_range> all;
        std::uint64_t oldest = ~std::uint64_t{0}; // of those in the first half
        for (const auto& [newest, origin] : active) {
            if (2 * all.size() >= most && active.size() > most) break;
            tell(origin, most, all);
            oldest = newest;
        }
        auto at = logs_.upper_bound(turn_);
        for (std::size_t left = logs_.size(); left > 0 && all.size() < most; --left, ++at) {
            if (at == logs_.end()) at = logs_.begin();
            if (at->second.held.empty() || at->second.newest >= oldest) continue;
            turn_ = at->first;
            tell(turn_, most, all);
        }
        return all;
    }

private:
    static constexpr std::size_t item_cost = 64;  // of the maps' nodes, so that the cap is honest
    static constexpr std::size_t max_kept = 1024; // bytes of an item's memory, for the next
    static constexpr std::size_t max_slack = 32;  // of those, what the next may leave unused
    static constexpr std::size_t max_gaps = 4096; // of one origin
    static constexpr std::size_t max_spans = 65'536; // of all; then each has few
    static constexpr std::size_t max_gaps_if_many = 16;
    static constexpr unsigned max_told = 10;     // repair finds whom none of these has reached
    static constexpr std::size_t max_ranges = 4; // one origin's gaps must not crowd out others
    static constexpr std::uint64_t max_step = std::uint64_t{1} << 20U;

    struct log {
        containers::intervals received;
        containers::intervals held;
        containers::tree_map<std::uint64_t, std::vector<std::byte>, 16> items;
        std::uint64_t newest = 0;
        std::uint64_t interval = 0;     ///< in which the newest came
        std::uint64_t last = 0;         ///< the greatest sequence that was ever held
        std::uint64_t lost = 0;         ///< see note_lost
        unsigned told = 0;              ///< since the newest came
        std::uint64_t partial_upto = 0; ///< later ones that count as received were taken whole
        std::uint64_t awaited_from = 1; ///< see follows_gap
        std::uint64_t wanted_from = 0;
        std::uint64_t step = 1;    ///< by how much that was lowered last
        std::uint64_t covered = 0; ///< it is not lowered below this
        std::uint64_t skipped_below = 0;

        std::uint64_t first_wanted() const { return (std::max)(wanted_from, skipped_below); }
    };

    /// The origins with items that were advertised less often than that, and when their last came.
    containers::column<std::pair<std::uint64_t, crdt::replica_id>>
    latest_first(unsigned told) const {
        containers::column<std::pair<std::uint64_t, crdt::replica_id>> all;
        for (const auto& [origin, each] : logs_)
            if (each.told < told && !each.held.empty()) all.emplace_back(each.newest, origin);
        std::sort(all.begin(), all.end(), [](auto& a, auto& b) { return a.first > b.first; });
        return all;
    }

    bool has_room_for(crdt::replica_id origin) const {
        return logs_.size() < max_origins_ || logs_.contains(origin);
    }
    log& remember(const item_key& key) {
        return remember({key.origin, key.sequence, key.sequence});
    }
    log& remember(const item_range& range) {
        log& at = log_of(range.origin);
        at.wanted_from = (std::min)(at.wanted_from, range.lo);
        forget_spans(at);
        at.received.insert_range(range.lo, range.hi);
        const std::size_t exact = at.received.size();
        at.received.coarsen(spans_ < max_spans ? max_gaps : max_gaps_if_many);
        if (at.received.size() != exact)
            at.partial_upto = (std::max)(at.partial_upto, at.received.spans().begin()->second);
        spans_ += at.received.size();
        from_first_ += begins_at_first(at);
        return at;
    }
    static std::size_t begins_at_first(const log& of) {
        return !of.received.empty() && of.received.spans().begin()->first <= 1 ? 1 : 0;
    }
    void forget_spans(const log& of) {
        spans_ -= of.received.size();
        from_first_ -= begins_at_first(of);
    }

    log& log_of(crdt::replica_id origin) {
        const auto at = logs_.find(origin);
        if (at != logs_.end()) return at->second;
        if (logs_.size() >= max_origins_) forget_one();
        log& made = logs_[origin];
        made.wanted_from = first_wanted_;
        return made;
    }

    // The origin that was silent longest loses its memory: at worst its items are pulled again.
    void forget_one() {
        auto oldest = logs_.begin();
        for (auto at = logs_.begin(); at != logs_.end(); ++at)
            if (at->second.newest < oldest->second.newest) oldest = at;
        for (std::size_t left = order_.size(); left > 0; --left) {
            const item_key key = order_.front();
            order_.pop();
            if (key.origin == oldest->first) continue;
            order_.push(key);
        }
        for (const auto& [sequence, bytes] : oldest->second.items)
            bytes_ -= bytes.size() + item_cost;
        forget_spans(oldest->second);
        logs_.erase(oldest);
    }

    void drop_oldest() {
        const item_key key = order_.front();
        order_.pop();
        log& at = logs_.at(key.origin);
        auto found = at.items.begin(); // most come in order
        if (found->first != key.sequence) found = at.items.find(key.sequence);
        bytes_ -= found->second.size() + item_cost;
        found->second.clear();
        if (found->second.capacity() > max_kept) found->second.shrink_to_fit();
        at.items.erase(found);
        at.held.erase(key.sequence);
    }

    void tell(crdt::replica_id origin, std::size_t most, std::vector<item_range>& all) const {
        const auto& spans = logs_.at(origin).held.spans();
        std::size_t told = 0;
        for (auto at = spans.end(); at != spans.begin();) {
            --at;
            if (all.size() >= most || told++ == max_ranges) return;
            all.push_back({origin, at->first, at->second});
        }
    }

    std::size_t max_bytes_;
    std::size_t max_origins_;
    std::size_t bytes_ = 0;
    std::size_t spans_ = 0;      ///< of the numbers received, of all origins
    std::size_t from_first_ = 0; ///< those of them that begin with an origin's first item
    std::uint64_t arrivals_ = 0;
    std::uint64_t intervals_ = 0;
    containers::tree_map<crdt::replica_id, log> logs_;
    containers::ring<item_key> order_; ///< the oldest first
    crdt::replica_id turn_;
    std::uint64_t first_wanted_ = 0; ///< of an origin that was not heard of
};

} // namespace joinery::gossip::detail
