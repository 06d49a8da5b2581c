// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../crdt/entries.hpp"
#include "../crdt/g_counter.hpp"
#include "../crdt/g_map.hpp"
#include "../crdt/max_register.hpp"
#include "../crdt/version_vector.hpp"
#include "../wire/codec.hpp"
#include "../wire/hash.hpp"
#include "detail/epoch/change_count.hpp"
#include "detail/epoch/window/closing.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <ratio>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

// Qt's macro of this name is empty.
#pragma push_macro("emit")
#undef emit

namespace joinery::stream {

/// The start of the tumbling window of `size` that an event time falls into, also before 0. That of
/// the first window, which is cut short, is the least number. Precondition: size > 0.
constexpr std::int64_t window_of(std::int64_t time, std::int64_t size) {
    constexpr std::int64_t least = (std::numeric_limits<std::int64_t>::min)();
    const std::int64_t rest = time % size;
    const std::int64_t into = rest < 0 ? rest + size : rest;
    return time < least + into ? least : time - into;
}

/// Aggregates per window of event time, which expire.
///
/// Unit       if windows are times since 1970, what these count, as std::chrono::seconds. Engines
///            that know the time then take no floor from the future, which would end all windows.
/// State      window (its start, say) -> lattice, and replica -> updates of it; the floor, with the
///            updates that lay below it when it rose; how far windows were emitted; replica -> all
///            its updates, and those that it refused because they were late.
/// Join       maximum of floor and emitted; then window by window what is not below the floor.
/// Value      find, entries, late(): every update is in an open window, was in a closed one when it
///            expired, or is late.
/// Invariant  no window below the floor, none that is bottom. A window that was emitted and has not
///            expired is joined like any other, never replaced.
/// Cost       that of crdt::g_map; raising the floor O(windows).
/// Source     Windowed CRDTs (Holon, arXiv 2510.25757); rejected from its code: gossip that
///            replaces an emitted window, a snapshot without what was closed.
template <crdt::join_semilattice L, class Unit = void>
class windowed {
    using map_type = crdt::g_map<std::int64_t, L>;
    using count_map = crdt::g_map<std::int64_t, crdt::version_vector>;

public:
    static constexpr std::string_view schema_name = "windowed";
    using schema_parameters = std::tuple<L>;
    static constexpr bool causal = map_type::causal;
    using fields_of = L; ///< its entries are those of its values and the marks
    static constexpr bool own_entries = true;
    static constexpr bool keeps_entries_together = true; ///< a small window is irreducible

    /// Calls f(L&, self) -> delta on a window and returns the delta. An update of a window below
    /// the floor is dropped and counted as late. If f throws, nothing has changed; if memory runs
    /// out, the update may be there and not be counted. The delta of a small window has all of it.
    template <class F>
    windowed update(crdt::replica_id self, std::int64_t window, F f) {
        windowed delta;
        if (expired(window)) {
            delta.late_ = late_.increment(self);
            changes_.note_change(delta.changes_);
            return delta;
        }
        const crdt::gauge earlier = windows_.footprint(self);
        delta.windows_ = windows_.update(self, window, f);
        delta.counts_ =
            counts_.update(self, window, [](crdt::version_vector& n, crdt::replica_id id) {
                return n.increment(id);
            });
        delta.made_ = made_.increment(self);
        changes_.note_change(delta.changes_);
        // A count stands for all earlier updates, whose deltas this one may overtake.
        if (is_small(window)) {
            windowed whole = only(window);
            delta.windows_ = std::move(whole.windows_);
            delta.counts_ = std::move(whole.counts_);
        } else if (!windows_.explains(earlier, delta.windows_, self)) {
            changes_.note_omission();
        }
        return delta;
    }

    /// Calls f(window, value) for the windows below `until` that were not emitted yet, and notes
    /// that they are. Late updates of them still join: see find. Returns the delta.
    template <class F>
    windowed emit(std::int64_t until, F f) {
        windowed delta;
        for (const auto& [window, value] : windows_.entries())
            if (window < until && !is_emitted(window)) f(window, value);
        if (!emitted_.value() || *emitted_.value() < until) {
            delta.emitted_ = emitted_.assign({}, until);
            changes_.note_change(delta.changes_);
        }
        return delta;
    }

    /// Expires the windows below `floor`, for good. Returns the delta.
    windowed expire(std::int64_t floor) {
        windowed delta;
        if (this->floor() && floor <= *this->floor()) return delta;
        delta.closed_ = closed_;
        delta.closed_.floor.assign({}, floor);
        delta.closed_.counted = true;
        // By the windows' own counts: made_ travels in another part, and may be behind them.
        for (const auto& [window, counts] : counts_.entries()) {
            if (window >= floor) break;
            counts.for_each(
                [&](crdt::replica_id id, std::uint64_t n) { hold(delta.closed_, id, n); });
        }
        if (this->floor() && !closed_.counted) {
            // Whatever a floor without counts took away is taken for counted.
            made_.for_each([&](crdt::replica_id id, std::uint64_t made) {
                const auto counted = delta.closed_.held.slot(id) + open_updates(id, floor);
                if (made > counted) hold(delta.closed_, id, made - counted);
            });
        }
        raise(delta.closed_);
        changes_.note_change(delta.changes_);
        return delta;
    }

    bool expired(std::int64_t window) const { return closed_.below(window); }
    bool is_emitted(std::int64_t window) const { return emitted() && window < *emitted(); }
    const std::optional<std::int64_t>& floor() const { return closed_.floor.value(); }
    const std::optional<std::int64_t>& emitted() const { return emitted_.value(); }
    /// The updates of closed windows that came after these had expired where that was decided. An
    /// update whose delta is still under way can be among them for as long. It can be off if a
    /// window of more than 64 updates or 512 bytes, or with removals, expires half received.
    crdt::uint128 late() const {
        crdt::uint128 sum = late_.value();
        if (!closed_.counted) return sum;
        made_.for_each([&](crdt::replica_id id, std::uint64_t made) {
            const auto counted = closed_.held.slot(id) + open_updates(id, *floor());
            if (made > counted) sum += made - counted;
        });
        return sum;
    }

    /// The value of a window, null if it is bottom or has expired.
    const L* find(std::int64_t window) const { return windows_.find(window); }
    const auto& entries() const& { return windows_.entries(); }
    auto entries() && { return std::move(windows_).entries(); }
    std::size_t size() const { return windows_.size(); }

    /// f(window, value) under the same windows, without any marks.
    template <class F>
    windowed map_values(F f) const {
        windowed mapped;
        mapped.windows_ = windows_.map_values(f);
        return mapped;
    }

    /// See crdt::footprint.
    crdt::gauge footprint(crdt::replica_id) const { return changes_.footprint(); }
    bool explains(const crdt::gauge& earlier, const windowed& delta, crdt::replica_id) const {
        return changes_.explains(earlier, delta.changes_, delta);
    }

    bool merge(const windowed& other, crdt::report* found = nullptr) {
        if (&other == this) return false;
        bool grew = !other.closed_.leq(closed_);
        if (grew) raise(crdt::join(closed_, other.closed_));
        grew |= join_open(windows_, other.windows_, found);
        grew |= join_open(counts_, other.counts_, found);
        grew |= emitted_.merge(other.emitted_);
        grew |= late_.merge(other.late_);
        grew |= made_.merge(other.made_);
        changes_.note_merge(other.changes_, grew);
        return grew;
    }
    bool leq(const windowed& other) const {
        return closed_.leq(other.closed_) && emitted_.leq(other.emitted_) &&
               late_.leq(other.late_) && made_.leq(other.made_) &&
               above(counts_, other.floor()).leq(other.counts_) &&
               above(windows_, other.floor()).leq(other.windows_);
    }
    windowed difference(const windowed& known) const {
        windowed delta;
        if (!closed_.leq(known.closed_)) delta.closed_ = closed_;
        if (!emitted_.leq(known.emitted_)) delta.emitted_ = emitted_;
        delta.late_ = late_.difference(known.late_);
        delta.made_ = made_.difference(known.made_);
        delta.counts_ = above(counts_, known.floor()).difference(known.counts_);
        delta.windows_ = above(windows_, known.floor()).difference(known.windows_);
        return delta;
    }

    template <class F>
    void for_each_entry(crdt::entry_id path, F& f) const {
        crdt::for_each_entry(closed_, f, wire::mix(path, floor_part));
        crdt::for_each_entry(emitted_, f, wire::mix(path, emitted_part));
        crdt::for_each_entry(late_, f, wire::mix(path, late_part));
        crdt::for_each_entry(made_, f, wire::mix(path, made_part));
        crdt::for_each_entry(counts_, f, wire::mix(path, count_part));
        windows_.for_each_entry(wire::mix(path, window_part), f);
    }
    template <class F>
    void touched(const windowed& delta, crdt::entry_id path, F& f) const {
        crdt::touched(closed_, delta.closed_, f, wire::mix(path, floor_part));
        crdt::touched(emitted_, delta.emitted_, f, wire::mix(path, emitted_part));
        crdt::touched(late_, delta.late_, f, wire::mix(path, late_part));
        crdt::touched(made_, delta.made_, f, wire::mix(path, made_part));
        crdt::touched(counts_, delta.counts_, f, wire::mix(path, count_part));
        windows_.touched(delta.windows_, wire::mix(path, window_part), f);
    }
    /// A floor takes whole windows away, which no delta names.
    template <class F>
    bool cancelled(const windowed& delta, crdt::entry_id path, F& f) const {
        return !delta.floor() &&
               windows_.cancelled(delta.windows_, wire::mix(path, window_part), f);
    }
    template <class F>
    void changes(const windowed& delta, crdt::entry_id path, F& f) const {
        crdt::changes(closed_, delta.closed_, f, wire::mix(path, floor_part));
        crdt::changes(emitted_, delta.emitted_, f, wire::mix(path, emitted_part));
        crdt::changes(late_, delta.late_, f, wire::mix(path, late_part));
        crdt::changes(made_, delta.made_, f, wire::mix(path, made_part));
        const auto after = crdt::join(closed_, delta.closed_);
        changes_of(counts_, delta.counts_, after, wire::mix(path, count_part), f);
        changes_of(windows_, delta.windows_, after, wire::mix(path, window_part), f);
    }
    windowed fragment(crdt::entry_id path, const crdt::id_set& ids) const {
        windowed part;
        part.closed_ = crdt::fragment(closed_, ids, wire::mix(path, floor_part));
        part.emitted_ = crdt::fragment(emitted_, ids, wire::mix(path, emitted_part));
        part.late_ = crdt::fragment(late_, ids, wire::mix(path, late_part));
        part.made_ = crdt::fragment(made_, ids, wire::mix(path, made_part));
        part.counts_ = above(counts_.fragment(wire::mix(path, count_part), ids), part.floor());
        part.windows_ = above(windows_.fragment(wire::mix(path, window_part), ids), part.floor());
        return part;
    }
    windowed held(crdt::entry_id path, const crdt::id_set& ids) const {
        windowed part;
        part.windows_ = windows_.held(wire::mix(path, window_part), ids);
        return part;
    }
    windowed answer(crdt::entry_id path, const crdt::id_set& ids, const windowed& asked) const {
        windowed part = fragment(path, ids);
        part.windows_ = windows_.answer(wire::mix(path, window_part), ids, asked.windows_);
        return part;
    }
    windowed context_part() const {
        windowed part;
        part.windows_ = windows_.context_part();
        return part;
    }
    template <class F>
    void split(std::size_t max_bytes, F&& f) const {
        constexpr std::size_t overhead = 7; // of the parts, when they are empty
        const std::size_t room = max_bytes > overhead ? max_bytes - overhead : 0;
        split_part(&windowed::closed_, room, f);
        split_part(&windowed::emitted_, room, f);
        split_part(&windowed::late_, room, f);
        split_part(&windowed::made_, room, f);
        split_windows(max_bytes, room, f);
    }
    crdt::stamp_t max_stamp() const {
        return (std::max)({windows_.max_stamp(), stamp_of(floor()), stamp_of(emitted())});
    }
    void find_overruling(const windowed& delta, crdt::overruling& found) const {
        found.add(windows_, delta.windows_);
    }
    /// A floor takes away what lies below it.
    bool removes() const { return floor().has_value() || windows_.removes(); }

    /// The first byte says whether there is a floor, whether it was counted and whether counts
    /// follow: states without all that are those of 0.1.
    void write(wire::writer& w) const {
        const bool counted = has_counts();
        const unsigned first = (floor() ? has_floor : 0U) | (counted ? counts_follow : 0U) |
                               (closed_.counted ? floor_counted : 0U);
        w.u8(static_cast<std::uint8_t>(first));
        if (floor()) wire::put(w, *floor());
        emitted_.write(w);
        late_.write(w);
        windows_.write(w);
        if (!counted) return;
        closed_.held.write(w);
        made_.write(w);
        counts_.write(w);
    }
    void read(wire::reader& r) {
        *this = {};
        const unsigned first = r.u8();
        closed_.counted = (first & floor_counted) != 0;
        const bool floored = (first & has_floor) != 0;
        if (first > 7 || (closed_.counted && !floored)) return r.fail(wire::errc::bad_value);
        if (floored) {
            std::int64_t floor = 0;
            wire::get(r, floor);
            closed_.floor.assign({}, floor);
        }
        emitted_.read(r);
        late_.read(r);
        windows_.read(r);
        if ((first & counts_follow) != 0) {
            closed_.held.read(r);
            made_.read(r);
            counts_.read(r);
            if (r.ok() && !has_counts()) r.fail(wire::errc::non_canonical);
        }
        if (lowest_expired(windows_) || lowest_expired(counts_)) r.fail(wire::errc::bad_value);
    }

    friend bool operator==(const windowed&, const windowed&) = default;

private:
    enum place : std::uint64_t {
        floor_part,
        emitted_part,
        late_part,
        window_part,
        made_part,
        count_part
    };
    static constexpr unsigned has_floor = 1, counts_follow = 2, floor_counted = 4;
    static constexpr std::uint64_t small_updates = 64, small_bytes = 512;

    static crdt::stamp_t stamp_of([[maybe_unused]] const std::optional<std::int64_t>& time) {
        if constexpr (!std::is_void_v<Unit>) {
            using milliseconds = std::ratio_divide<typename Unit::period, std::milli>;
            if (time && *time > 0) {
                constexpr crdt::uint128 most = (std::uint64_t{1} << 48U) - 1;
                const auto exact = static_cast<crdt::uint128>(*time) * milliseconds::num;
                return static_cast<crdt::stamp_t>((std::min)(exact / milliseconds::den, most))
                       << 16U;
            }
        }
        return 0;
    }
    /// A replica's updates in the windows here that do not lie below a limit.
    std::uint64_t open_updates(crdt::replica_id id, std::int64_t limit) const {
        std::uint64_t sum = 0;
        for (const auto& [window, counts] : counts_.entries())
            if (window >= limit) sum += counts.get(id);
        return sum;
    }
    /// Saturates, so that no received count keeps windows from expiring.
    static void hold(detail::closing& in, crdt::replica_id id, std::uint64_t n) {
        in.held.increment(id, (std::min)(n, crdt::max_count - in.held.slot(id)));
    }
    /// One window with its counts.
    windowed only(std::int64_t window) const {
        windowed one;
        if (const L* value = find(window)) one.windows_ = map_type::lift(window, *value);
        if (const auto* counts = counts_.find(window))
            one.counts_ = count_map::lift(window, *counts);
        return one;
    }
    /// The number of updates comes first: it bounds how often a window is measured. A whole value
    /// does not name what it removed, so an index would have to be rebuilt for it.
    bool is_small(std::int64_t window) const {
        const auto* counts = counts_.find(window);
        if (counts == nullptr) return false;
        std::uint64_t updates = 0;
        counts->for_each([&](crdt::replica_id, std::uint64_t n) {
            updates += (std::min)(n, small_updates + 1);
        });
        const L* value = find(window);
        return updates <= small_updates && value != nullptr && !crdt::removes(*value) &&
               wire::encoded_size(*value) <= small_bytes;
    }
    bool has_counts() const {
        return closed_.held != crdt::g_counter{} || made_ != crdt::version_vector{} ||
               counts_.size() != 0;
    }

    template <class Map>
    bool lowest_expired(const Map& windows) const {
        return windows.size() != 0 && expired(windows.entries().begin()->first);
    }
    template <class Map>
    static Map above(const Map& windows, const std::optional<std::int64_t>& floor) {
        if (!floor) return windows;
        Map kept;
        for (auto at = windows.entries().lower_bound(*floor); at != windows.entries().end(); ++at)
            kept.merge(Map::lift(at->first, at->second));
        return kept;
    }
    /// Takes a floor that is not below the one here. No window may stay below a floor, whatever
    /// fails.
    void raise(detail::closing to) {
        if (to.floor != closed_.floor) {
            map_type windows = above(windows_, to.floor.value()); // all that can fail
            counts_ = above(counts_, to.floor.value());
            windows_ = std::move(windows);
        }
        closed_ = std::move(to);
    }
    template <class Map>
    bool join_open(Map& mine, const Map& theirs, crdt::report* found) {
        return lowest_expired(theirs) ? mine.merge(above(theirs, floor()), found)
                                      : mine.merge(theirs, found);
    }
    template <class Map, class F>
    static void changes_of(const Map& mine, const Map& theirs, const detail::closing& after,
                           crdt::entry_id path, F& f) {
        crdt::detail::removal_visitor<F> gone{f};
        for (const auto& [window, value] : mine.entries())
            if (after.below(window)) Map::lift(window, value).for_each_entry(path, gone);
        mine.changes(above(theirs, after.floor.value()), path, f);
    }
    /// A window and its counts share a part if they fit or are small: neither may arrive alone.
    template <class F>
    void split_windows(std::size_t max_bytes, std::size_t room, F& f) const {
        windowed part, rest;
        std::size_t used = 0;
        for (const auto& entry : windows_.entries()) {
            const windowed one = only(entry.first);
            const std::size_t size = wire::encoded_size(one);
            if (size > max_bytes && !is_small(entry.first)) {
                rest.merge(one);
                continue;
            }
            if (used != 0 && used + size > max_bytes) {
                f(std::exchange(part, {}));
                used = 0;
            }
            part.merge(one);
            used += size;
        }
        if (used != 0) f(std::move(part));
        for (const auto& entry : counts_.entries())
            if (find(entry.first) == nullptr) rest.merge(only(entry.first));
        rest.split_part(&windowed::counts_, room, f);
        rest.split_part(&windowed::windows_, room, f);
    }
    template <class Part, class F>
    void split_part(Part windowed::* which, std::size_t room, F& f) const {
        crdt::split(this->*which, room, [&](Part piece) {
            windowed lifted;
            lifted.*which = std::move(piece);
            f(std::move(lifted));
        });
    }

    detail::closing closed_;
    crdt::max_register<std::int64_t> emitted_;
    crdt::g_counter late_;      ///< refused where they were made
    crdt::version_vector made_; ///< updates of windows that had not expired there
    map_type windows_;
    count_map counts_; ///< those of each window
    detail::change_count changes_;
};

} // namespace joinery::stream

#pragma pop_macro("emit")
