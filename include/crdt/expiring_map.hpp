// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/column.hpp"
#include "detail/container/ascending_search.hpp"
#include "detail/expiry/timed_writes.hpp"
#include "detail/expiry/visible_cursor.hpp"
#include "entries.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

namespace joinery::crdt {

namespace detail {

/// "expiring_map/" and the lifetime in decimal.
class expiring_name {
public:
    constexpr explicit expiring_name(std::uint64_t lifetime_ms) {
        for (const char c : std::string_view("expiring_map/")) text_[size_++] = c;
        for (auto rest = lifetime_ms; rest != 0; rest /= 10) ++size_;
        for (std::size_t at = size_; lifetime_ms != 0; lifetime_ms /= 10)
            text_[--at] = static_cast<char>('0' + lifetime_ms % 10);
    }
    constexpr std::string_view view() const { return {text_.data(), size_}; }

private:
    std::array<char, 40> text_{};
    std::size_t size_ = 0;
};

} // namespace detail

/// Last-writer-wins map that forgets each write, erases included, `LifetimeMs` after its stamp.
///
/// State      the horizon: the greatest time given to expire. Key -> the winning write, of those
///            stamped at or after horizon - lifetime.
/// Join       the greater horizon; key by key as in lww_map; then what is too old goes.
/// Value      the keys whose winning write has a value whose end the horizon has not reached.
/// Invariant  what has expired never comes back. An earlier end only hides a write: without it an
///            older write would win. The horizon counts as a stamp, and is an entry of its own.
/// Cost       put, erase, find O(log n); expire and merge O(log n) for each write that comes, is
///            hidden or goes. Memory holds each key twice, and once more if it ends early.
template <class K, class V, std::uint64_t LifetimeMs>
class expiring_map {
    static_assert(element<detail::checked<K>> && element<detail::checked<V>>);
    static_assert(LifetimeMs > 0 && LifetimeMs <= detail::last_ms,
                  "the lifetime is 1 to 2^48 - 1 milliseconds");

    using writes = detail::timed_writes<K, V, LifetimeMs>;
    using cell = typename writes::cell;
    using cells = typename writes::cells;
    using cursor = detail::visible_cursor<K, V, writes>;
    static constexpr detail::expiring_name name{LifetimeMs};

public:
    static constexpr std::string_view schema_name = name.view();
    using schema_parameters = std::tuple<K, V>;
    static constexpr bool widens = true;
    using locates = expiring_map;
    static constexpr bool has_floor = true; ///< see testing::entry_laws
    static constexpr std::uint64_t lifetime_ms = LifetimeMs;

    /// Writes `value` under `key` at `stamp` (see write_stamp) and returns the delta. A write that
    /// has expired changes nothing. The value is hidden once the horizon reaches `end_ms`; an end
    /// beyond the lifetime has no effect. The lifetime counts from the stamp before it is raised.
    expiring_map put(replica_id self, write_stamp stamp, const K& key, V value,
                     std::uint64_t end_ms = never) {
        return assign(self, stamp, key, std::move(value), end_ms);
    }
    /// Writes that there is nothing under `key`, known here or not; as put otherwise.
    expiring_map erase(replica_id self, write_stamp stamp, const K& key) {
        return assign(self, stamp, key, std::nullopt, never);
    }
    /// Moves the horizon to the wall time `now_ms` and returns the delta, which is bottom if the
    /// horizon was there already. Throws std::out_of_range from 2^48 on: a stamp given by mistake
    /// would empty the map for good.
    expiring_map expire(replica_id, std::uint64_t now_ms) {
        was_expire_called_ = true;
        return follow_clock(now_ms);
    }
    /// For an engine, which expires a map until the program does so itself. was_expire_called is no
    /// part of the value.
    bool was_expire_called() const { return was_expire_called_; }
    expiring_map follow_clock(std::uint64_t now_ms) {
        if (now_ms > detail::last_ms)
            throw std::out_of_range("expiring_map::expire takes milliseconds, not a stamp");
        expiring_map delta;
        if (now_ms <= horizon()) return delta;
        writes_.for_each_dropped(
            now_ms, [&](const K& key, const cell&) { delta.dropped_.push_back({key}); });
        delta.writes_.advance(now_ms);
        delta.knows_dropped_ = true;
        delta.count_.add_one();
        writes_.advance(now_ms);
        count_.add_one();
        return delta;
    }

    /// The value under `key`; null if none was put, or it is erased, has ended or has expired. With
    /// `now_ms`: as it would be after expire(now_ms).
    const V* find(const K& key, std::uint64_t now_ms = 0) const {
        const cell* c = all().find(key);
        return c == nullptr ? nullptr : writes::value_at(*c, (std::max)(horizon(), now_ms));
    }
    bool contains(const K& key, std::uint64_t now_ms = 0) const {
        return find(key, now_ms) != nullptr;
    }
    /// The first time at which the value under `key` is not found; 0 if there is none.
    std::uint64_t expires_at(const K& key) const {
        return contains(key) ? writes::end_of(*all().find(key)) : 0;
    }
    /// The greatest time given to expire, in milliseconds.
    std::uint64_t horizon() const { return writes_.horizon(); }
    std::size_t size() const { return writes_.visible(); }
    bool empty() const { return size() == 0; }
    /// Calls f(key, value) in order of the keys.
    template <class F>
    void for_each(F f) const {
        for (const auto& [key, value] : *this) f(key, value);
    }
    /// The same as a range of pairs of references; valid until the map changes.
    auto begin() const { return cursor(all().begin(), horizon()); }
    auto end() const { return cursor(); }
    /// The first of them whose key is not below `key`.
    auto lower_bound(const K& key) const { return cursor(all().lower_bound(key), horizon()); }
    /// The keys and values in order.
    std::vector<std::pair<K, V>> entries() const { return {begin(), end()}; }
    /// Calls f(key) for each key whose write is kept, erased and hidden ones included.
    template <class F>
    void for_each_written(F f) const {
        for (const auto& entry : all()) f(entry.first);
    }
    /// Calls f(key) once for each key that is here and would not be after expire(now_ms).
    template <class F>
    void for_each_ending(std::uint64_t now_ms, F f) const {
        now_ms = (std::min)(now_ms, detail::last_ms);
        writes_.for_each_hidden(now_ms, [&](const K& key) { f(key); });
        writes_.for_each_dropped(now_ms, [&](const K& key, const cell& c) {
            if (c.early_ms == 0 && c.value() != nullptr) f(key);
        });
    }
    /// Whether expire(now_ms) would hide or drop any write.
    bool has_expired(std::uint64_t now_ms) const {
        bool is_found = false;
        now_ms = (std::min)(now_ms, detail::last_ms);
        writes_.for_each_hidden(now_ms, [&](const K&) { is_found = true; });
        writes_.for_each_dropped(now_ms, [&](const K&, const cell&) { is_found = true; });
        return is_found;
    }
    /// The stamp of the write that is kept under `key`, an erase included; 0 if there is none.
    stamp_t stamp(const K& key) const {
        const cell* c = all().find(key);
        return c == nullptr ? 0 : c->max_stamp();
    }
    /// Who wrote it; the least id if nobody has.
    replica_id writer(const K& key) const {
        const cell* c = all().find(key);
        return c == nullptr ? replica_id{} : c->written.writer();
    }
    stamp_t max_stamp() const { return (std::max)(horizon() << 16U, writes_.last_stamp()); }
    void find_overruling(const expiring_map& delta, overruling& found) const {
        for (const auto& [key, c] : delta.all()) {
            if (const cell* here = all().find(key)) found.add(here->written, c.written);
            if (writes::expiry_of(c) <= horizon())
                found.drops = (std::max)(found.drops, horizon() << 16U);
            else if (c.stamp_ms() < writes::end_of(c) && writes::end_of(c) <= horizon())
                found.hides = (std::max)(found.hides, horizon() << 16U);
        }
    }
    void rewind_stamps(std::uint64_t now_ms) {
        const auto rewound = [&](const K&, cell c) {
            c.written.rewind_stamps(now_ms);
            c.early_ms = (std::min)(c.early_ms, writes::expiry_of(c));
            return c;
        };
        *this = {(std::min)(horizon(), now_ms), all().map_values(rewound)};
    }

    /// See crdt::footprint.
    gauge footprint(replica_id) const { return count_.footprint(); }
    bool explains(const gauge& earlier, const expiring_map& delta, replica_id) const {
        return count_.explains(earlier, delta.count_, delta.writes_.is_bottom());
    }

    bool merge(const expiring_map& other, report* found = nullptr) {
        if (&other == this) return false;
        if (other.horizon() != 0) {
            knows_dropped_ = false;
            dropped_ = {};
        }
        return take(other, found);
    }
    /// See crdt::extend.
    void extend_delta(const expiring_map& next) {
        if (&next == this) return;
        const bool knows = knows_all() && next.knows_all();
        knows_dropped_ = false;
        for (const auto& key : next.dropped_) dropped_.push_back(key);
        take(next, nullptr);
        knows_dropped_ = knows;
    }
    bool leq(const expiring_map& other) const {
        detail::ascending_search search(other.all().entries(), all().size());
        return horizon() <= other.horizon() &&
               std::none_of(all().begin(), all().end(), [&](const auto& entry) {
                   return other.writes_.is_news(entry.first, entry.second,
                                                search.entry_of(entry.first));
               });
    }
    expiring_map difference(const expiring_map& known) const {
        detail::ascending_search search(known.all().entries(), all().size());
        return {horizon() > known.horizon() ? horizon() : 0,
                all().map_values([&](const K& key, const cell& c) {
                    return known.writes_.is_news(key, c, search.entry_of(key)) ? c : cell{};
                })};
    }

    template <class F>
    void for_each_entry(entry_id path, F& f) const {
        if (horizon() != 0) f(path, version_at(horizon()));
        all().for_each_entry(path, f);
    }
    template <class F>
    void touched(const expiring_map& delta, entry_id path, F& f) const {
        if (delta.horizon() != 0 && horizon() != 0) f(path, version_at(horizon()));
        all().touched(delta.all(), path, f);
    }
    template <class F>
    bool cancelled(const expiring_map& delta, entry_id path, F& f) const {
        for (const auto& key : delta.dropped_)
            if (!all().contains(*key) || !detail::spelled_alike(*key, all().spelled(*key)))
                f(detail::path_of(path, *key), wire::digest{});
        return delta.knows_all();
    }
    template <class F>
    void changes(const expiring_map& delta, entry_id path, F& f) const {
        detail::removal_visitor<F> gone{f};
        if (delta.horizon() > horizon()) {
            f(path, version_at(horizon()), version_at(delta.horizon()));
            writes_.for_each_dropped(delta.horizon(), [&](const K& key, const cell& c) {
                if (!delta.all().contains(key))
                    crdt::for_each_entry(c, gone, detail::path_of(path, key));
            });
        }
        const cell none;
        const auto note_change = [&](const auto& entry, auto at) {
            const auto& [key, c] = entry;
            const bool known = at != all().end() && !detail::key_less(key, at->first);
            if (!writes_.is_news(key, c, known ? &*at : nullptr)) return;
            const bool same_id = known && detail::spelled_alike(key, at->first);
            if (known && !same_id)
                crdt::for_each_entry(at->second, gone, detail::path_of(path, at->first));
            crdt::changes(same_id ? at->second : none, c, f, detail::key_scope(f, path, key).path);
        };
        detail::ordered_chunks<K, cell>::search_each(all().entries(), delta.all().entries(),
                                                     note_change);
    }
    bool removes() const { return horizon() != 0; }
    expiring_map fragment(entry_id path, const id_set& ids) const {
        return {ids.contains(path) ? horizon() : 0, all().fragment(path, ids)};
    }
    expiring_map next_piece(detail::piece_cursor& at) const {
        return {horizon(), all().next_piece(at)};
    }
    expiring_map renamed(const expiring_map& before, replica_id from, replica_id to) const {
        return {horizon(), all().renamed(before.all(), from, to)};
    }
    template <class F>
    void split(std::size_t max_bytes, F&& f) const {
        if (horizon() != 0) f(expiring_map(horizon(), {}));
        all().split(detail::room_after(max_bytes, 1),
                    [&](cells part) { f(expiring_map(0, std::move(part))); });
    }

    void write(wire::writer& w) const {
        w.varint(horizon());
        all().write(w);
    }
    void read(wire::reader& r) {
        clear();
        const std::uint64_t now_ms = r.varint();
        cells read_cells;
        read_cells.read(r);
        if (!r.ok()) return;
        if (now_ms > detail::last_ms) return r.fail(wire::errc::bad_value);
        for (const auto& [key, c] : read_cells.entries()) {
            if (c.early_ms > writes::expiry_of(c)) return r.fail(wire::errc::bad_value);
            if (c.max_stamp() < writes::floor_at(now_ms)) return r.fail(wire::errc::non_canonical);
            // The copies of the key in the timelines, whose chunks may be half empty. Those charge
            // what it owns, if the reader pays for copies.
            std::size_t copy = 2 * (sizeof(K) + 16);
            if (!wire::detail::shared_keys::charges_copies(r)) copy += wire::encoded_size(key);
            if (!r.take_memory(c.early_ms == 0 ? 1 : 2, copy)) return;
        }
        writes_.fill(now_ms, std::move(read_cells), r);
    }

    expiring_map() = default;
    friend bool operator==(const expiring_map& a, const expiring_map& b) {
        return a.horizon() == b.horizon() && a.all() == b.all();
    }

private:
    static constexpr std::uint64_t never = ~std::uint64_t{0};

    expiring_map(std::uint64_t horizon_ms, cells kept) {
        writes_.fill(horizon_ms, std::move(kept));
    }

    static wire::digest version_at(std::uint64_t horizon_ms) {
        if (horizon_ms == 0) return {};
        return detail::version_of([&](wire::writer& w) { w.varint(horizon_ms); });
    }
    const cells& all() const { return writes_.all(); }
    bool knows_all() const { return horizon() == 0 || knows_dropped_; }

    /// Assigning a new map takes as long as decoding a delta.
    void clear() {
        if (!writes_.is_bottom()) writes_ = {};
        count_ = {};
        dropped_ = {};
        knows_dropped_ = was_expire_called_ = false;
    }

    expiring_map assign(replica_id self, write_stamp stamp, const K& key, std::optional<V>&& value,
                        std::uint64_t end_ms) {
        // A raised write is kept as long as the one that it replaces, but its value ends on time.
        end_ms = (std::min)(end_ms, (stamp.given() >> 16U) + LifetimeMs + 1);
        const auto over = [&](const cell& old) {
            cell fresh{
                decltype(cell::written)::written(self, stamp, std::move(value), old.written)};
            fresh.early_ms =
                writes::expiry_of(fresh) - (std::min)(writes::expiry_of(fresh), end_ms);
            return fresh;
        };
        expiring_map delta;
        writes_.write_over(key, over, delta.writes_);
        delta.count_.add_one();
        count_.add_one();
        return delta;
    }
    bool take(const expiring_map& other, report* found) {
        if (!other.writes_.is_bottom()) count_.add(other.count_);
        return writes_.merge(other.writes_, found);
    }

    writes writes_;
    detail::write_count count_;
    // No part of the value: the keys that the expire of this delta has dropped, for an index.
    containers::column<detail::chunk_slot<K>> dropped_;
    bool knows_dropped_ = false;
    bool was_expire_called_ = false;
};

} // namespace joinery::crdt
