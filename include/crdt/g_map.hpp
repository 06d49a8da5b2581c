// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../containers/prefetch.hpp"

#include "detail/brief/maps.hpp"
#include "detail/container/ascending_search.hpp"
#include "detail/container/map_codec.hpp"
#include "detail/container/map_walks.hpp"
#include "detail/container/ordered_chunks.hpp"
#include "detail/container/sorted_items.hpp"
#include "detail/shared/overruling.hpp"
#include "detail/value/bottom.hpp"
#include "detail/value/checked.hpp"
#include "detail/value/element.hpp"
#include "entries.hpp"
#include "rewind_stamps.hpp"

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

namespace joinery::crdt {

namespace detail {
struct map_access;
} // namespace detail

/// Grow-only map of lattices; each value keeps its own causality.
///
/// State      key -> value, the keys whose value is not bottom.
/// Join       key by key; of equal keys with different bytes the lesser bytes stay.
/// Invariant  no value is bottom: an absent key and a key with a bottom value are one thing.
/// Cost       find, update O(log n) plus the value's; merge of a delta O(|δ| log n), of a map of
///            about the same keys O(n) in order of memory.
/// Source     Baquero et al. 2017, composition of state-based CRDTs.
template <class K, class L>
class g_map {
    static_assert(std::is_aggregate_v<L> || wire::reflected<L> || detail::has_merge<L>,
                  "the values of a g_map are CRDTs: for plain values, take crdt::lww_map<K, V>");
    static_assert(element<detail::checked<K>> && join_semilattice<checked_lattice<L>>);

public:
    static constexpr std::string_view schema_name = "g_map";
    using schema_parameters = std::tuple<K, L>;
    static constexpr bool widens = true;
    using fields_of = L; ///< its entries are those of its values
    using locates = g_map;
    static constexpr bool causal = detail::is_causal<L>();

    /// Calls f(value, self), exactly one mutator call that returns the value's delta, on the value
    /// under `key` and returns the map's delta. If the mutator throws, the map is unchanged.
    /// Precondition: f does not change the map.
    template <class F>
    g_map update(replica_id self, const K& key, F f) {
        // Unlike or_map, this takes any result that converts to L.
        static_assert(!std::is_void_v<decltype(f(std::declval<L&>(), self))>,
                      "f returns the delta of the value's mutator");
        // First all that could fail afterwards.
        g_map delta;
        const auto at = values_.seek(key);
        const bool fresh_key = at.entry == nullptr;
        const auto bottom = [&] { return key_and_value{fresh_key ? key : at.entry->first, L{}}; };
        L& change = delta.values_.start(bottom).second;
        const auto mutate = [&](L& value) {
            const crdt::footprint<L> earlier(value, self);
            try {
                L made = f(value, self);
                if (!detail::update_call::settle<F>(value, made, earlier))
                    writes_.add_one(); // which no delta has
                return made;
            } catch (...) { // perhaps after its mutator call
                if (!fresh_key && !earlier.explains(value, change)) writes_.add_one();
                throw;
            }
        };
        if (fresh_key) {
            L fresh{};
            change = mutate(fresh);
            if (!crdt::is_bottom(fresh)) values_.insert(at, {key, std::move(fresh)});
        } else {
            change = mutate(at.entry->second);
        }
        if (crdt::is_bottom(change)) {
            delta.values_.clear();
        } else {
            writes_.add_one();
            delta.writes_.add_one();
        }
        return delta;
    }

    /// Calls f(value) on the value under `key` and builds no delta, for a map that is sent whole.
    /// f may call any number of mutators. A std::string key is passed as a std::string_view, and
    /// copied only if it is new. If anything throws, a new key stays absent, and a known one keeps
    /// what f has done so far. Precondition: f changes nothing else of the map.
    template <class F>
    void update_in_place(detail::key_view<K> key, F f) {
        static_assert(!detail::has_signature<F, std::invoke_result_t<F&, L&>, L>,
                      "f takes the value by reference, or its change would be lost");
        const auto at = values_.seek(key);
        if (at.entry == nullptr) return add_in_place(at, key, f);
        count_write_in_place();
        const auto erase_if_bottom = [&] {
            if (crdt::is_bottom(at.entry->second)) [[unlikely]]
                values_.erase(at);
        };
        try {
            static_cast<void>(f(at.entry->second));
        } catch (...) {
            erase_if_bottom();
            throw;
        }
        erase_if_bottom();
    }

    /// What many updates would change, without changing anything here: for each of `items`, pairs
    /// of a key and anything else in any order, f(value, item.second) changes a copy of the value
    /// under the key, and returns the joined deltas of its changes. Precondition: the same replica
    /// joins the delta before it updates the map again; else it would use dots twice.
    template <class Items, class F>
    g_map delta_of(const Items& items, F f) const {
        const auto sorted = detail::sorted_items(items);
        typename values::sequence changes(sorted.size());
        const bool walk = values_.worth_a_walk(sorted.size());
        auto at = values_.begin();
        for (const auto* next = sorted.begin(); next != sorted.end();) {
            if (sorted.end() - next > 8) containers::prefetch_ends(next[8].item);
            const auto& key = next->item->first;
            if (walk)
                at.skip_to(key);
            else
                at = values_.lower_bound(key);
            const bool known = at != values_.end() && !detail::key_less(key, at->first);
            L value = known ? at->second : L{};
            L change = f(value, next->item->second);
            while (++next != sorted.end() && !detail::key_less(key, next->item->first)) {
                if constexpr (detail::may_take_copy<F, L, decltype((next->item->second))>)
                    crdt::merge(value, change);
                crdt::merge(change, f(value, next->item->second));
            }
            if (crdt::is_bottom(change)) continue;
            auto& entry = changes.next();
            if (known)
                entry.first = at->first;
            else
                entry.first = K(key);
            entry.second = std::move(change);
        }
        g_map delta;
        delta.values_ = values(std::move(changes));
        return delta;
    }

    /// A delta of one key, made of the value's delta; nothing is merged.
    static g_map lift(const K& key, L change) {
        g_map delta;
        if (crdt::is_bottom(change)) return delta;
        delta.values_.append({key, std::move(change)});
        delta.writes_.add_one();
        return delta;
    }

    /// The key as it stands here, if an equal one does.
    const K& spelled(const K& key) const {
        if constexpr (detail::one_spelling<K>()) return key;
        const auto at = values_.find(key);
        return at == values_.end() ? key : at->first;
    }

    /// The value under `key`, null if it is bottom; it stays there until the map changes. Reading
    /// never inserts.
    const L* find(const K& key) const {
        const auto* const entry = values_.entry_of(key);
        return entry == nullptr ? nullptr : &entry->second;
    }
    bool contains(const K& key) const { return values_.contains(key); }
    /// The keys and values in order, each with `first` and `second`; as a const std::map<K, L>.
    const detail::ordered_chunks<K, L>& entries() const& { return values_; }
    /// Those of a temporary are a value, so that a loop over them has them.
    detail::ordered_chunks<K, L> entries() && { return std::move(values_); }
    std::size_t size() const { return values_.size(); }
    bool empty() const { return values_.empty(); }
    /// The same as a range and one by one, f(key, value); valid until the map changes.
    auto begin() const { return values_.begin(); }
    auto end() const { return values_.end(); }
    template <class F>
    void for_each(F f) const {
        for (const auto& [key, value] : values_) f(key, value);
    }
    /// The first entry whose key is not below `key`.
    auto lower_bound(const K& key) const { return values_.lower_bound(key); }

    /// See crdt::footprint.
    gauge footprint(replica_id) const { return {writes_.footprint()[0], writes_in_place_}; }
    bool explains(const gauge& earlier, const g_map& delta, replica_id) const {
        return writes_in_place_ == earlier[1] &&
               writes_.explains(earlier, delta.writes_, delta.empty());
    }

    bool merge(const g_map& other, report* found = nullptr) {
        return merge(
            other, [found](L& mine, const L& theirs) { return crdt::merge(mine, theirs, found); },
            [](const L&) {});
    }
    /// The same with join_values(mine, theirs) for keys that both have, and added(value) for the
    /// others.
    template <class Join, class Added>
    bool merge(const g_map& other, Join join_values, Added added) {
        if (&other == this || other.empty()) return false;
        writes_.add(other.writes_);
        return detail::merge_copies(values_, other.values_, join_values, added);
    }
    /// See detail::merge_moved.
    bool merge_moved(detail::spent<g_map> other, report* found) {
        return merge_moved(
            other, [found](L& mine, const L& theirs) { return crdt::merge(mine, theirs, found); },
            [](const L&) {});
    }
    template <class Join, class Added>
    bool merge_moved(detail::spent<g_map> other, Join join_values, Added added) {
        if (other.value.empty()) return false;
        writes_.add(other.value.writes_);
        return detail::merge_originals(values_, other.value.values_, join_values, added);
    }
    /// merge() for lift(key, make(value under the key, or bottom)), which it returns; the key is
    /// looked up once.
    template <class Make, class Join, class Added>
    g_map merge_made(const K& key, Make make, Join join_values, Added added) {
        const L& nothing = detail::bottom_of<L>();
        const auto at = values_.seek(key);
        key_and_value* const known = at.entry;
        g_map delta;
        const auto& made = delta.values_.start([&] {
            return key_and_value{known != nullptr ? known->first : key,
                                 make(known != nullptr ? known->second : nothing)};
        });
        if (crdt::equal(made.second, nothing)) {
            delta.values_.clear();
            return delta;
        }
        delta.writes_.add_one();
        writes_.add_one();
        if (known != nullptr)
            join_values(known->second, made.second);
        else
            added(values_.insert(at, key_and_value(made)).second);
        return delta;
    }
    /// See crdt::extend.
    void extend_delta(const g_map& next) {
        const auto extend_value = [](L& mine, const L& theirs) {
            crdt::extend(mine, theirs);
            return true;
        };
        merge(next, extend_value, [](const L&) {});
    }
    bool leq(const g_map& other) const {
        detail::ascending_search search(other.values_, size());
        return std::all_of(values_.begin(), values_.end(), [&](const auto& entry) {
            const auto* const there = search.entry_of(entry.first);
            return there != nullptr && crdt::leq(entry.second, there->second) &&
                   !detail::spelled_before(entry.first, there->first);
        });
    }
    g_map difference(const g_map& known) const {
        detail::ascending_search search(known.values_, size());
        return map_values([&](const K& key, const L& value) {
            const auto* const there = search.entry_of(key);
            const bool lacks = there == nullptr || detail::spelled_before(key, there->first);
            return lacks ? value : crdt::difference(value, there->second);
        });
    }

    /// The map of f(key, value) under the same keys.
    template <class F>
    g_map map_values(F f) const {
        g_map mapped;
        for (const auto& [key, value] : values_)
            if (L changed = f(key, value); !crdt::is_bottom(changed))
                mapped.values_.append({key, std::move(changed)});
        return mapped;
    }

    template <class F>
    void for_each_entry(entry_id path, F& f) const {
        for (const auto& [key, value] : values_)
            crdt::for_each_entry(value, f, detail::key_scope(f, path, key).path);
    }
    template <class F>
    void touched(const g_map& delta, entry_id path, F& f) const {
        for (const auto& [key, change] : delta.values_)
            if (const auto at = values_.find(key); at != values_.end())
                crdt::touched(at->second, change, f, detail::key_scope(f, path, at->first).path);
    }
    template <class F>
    void changes(const g_map& delta, entry_id path, F& f) const {
        const L& nothing = detail::bottom_of<L>();
        const bool walks = detail::is_sparse_among(values_, delta.values_);
        const auto tell = [&](const auto& entry, auto& at) {
            const auto& [key, change] = entry;
            if (walks) at.skip_to(key);
            if (at == values_.end() || detail::key_less(key, at->first)) {
                crdt::changes(nothing, change, f, detail::key_scope(f, path, key).path);
            } else if (detail::spelled_before(key, at->first)) { // its entries get other ids
                detail::removal_visitor<F> gone{f};
                crdt::for_each_entry(at->second, gone, detail::path_of(path, at->first));
                crdt::changes(nothing, crdt::join(at->second, change), f,
                              detail::key_scope(f, path, key).path);
            } else {
                crdt::changes(at->second, change, f, detail::key_scope(f, path, at->first).path);
            }
        };
        values::search_each(values_, delta.values_, tell, walks,
                            walks ? lower_bound(delta.begin()->first) : end());
    }
    g_map fragment(entry_id path, const id_set& ids) const {
        return cut(path, ids, {}, [&](const K& key, const L& value) {
            return crdt::fragment(value, ids, detail::path_of(path, key));
        });
    }
    g_map held(entry_id path, const id_set& ids) const {
        if constexpr (!causal) return {};
        return cut(path, ids, {}, [&](const K& key, const L& value) {
            return crdt::held(value, ids, detail::path_of(path, key));
        });
    }
    g_map answer(entry_id path, const id_set& ids, const g_map& asked) const {
        const L& nothing = detail::bottom_of<L>();
        return cut(path, ids, asked, [&](const K& key, const L& value) {
            const auto* question = asked.find(key);
            return crdt::answer(value, ids, question != nullptr ? *question : nothing,
                                detail::path_of(path, key));
        });
    }
    /// See detail::next_piece.
    g_map next_piece(detail::piece_cursor& at) const {
        if (at.seeks_last()) {
            if (!empty()) at.pause_at_last(values_.back().first);
            return {};
        }
        const auto from = at.resume<K>();
        auto entry = from ? values_.lower_bound(*from) : values_.begin();
        if (from && (entry == values_.end() || *from < entry->first)) at.skip_inner();
        g_map piece;
        auto ahead = entry;
        for (std::size_t n = 0; entry != values_.end() && !at.paused(); ++entry, --n) {
            for (; n < 16 && ahead != values_.end(); ++n, ++ahead) detail::prefetch_payload(*ahead);
            if (L part = detail::next_piece_of(entry->second, at); !crdt::is_bottom(part))
                piece.values_.append({entry->first, std::move(part)});
            if (at.paused()) at.pause(entry->first);
        }
        return piece;
    }
    /// See detail::write_next_piece.
    bool write_piece(wire::writer& w, detail::piece_cursor& at) const
        requires(!causal && !detail::has_pieces<L> &&
                 std::same_as<wire::detail::wire_less<K>, std::less<K>>)
    {
        return detail::write_entries(w, values_, at);
    }
    g_map context_part() const {
        if constexpr (!causal) return {};
        return map_values([](const K&, const L& value) { return crdt::context(value); });
    }
    g_map renamed(const g_map& before, replica_id from, replica_id to) const {
        const L& nothing = detail::bottom_of<L>();
        return map_values([&](const K& key, const L& value) {
            const auto* old = before.find(key);
            return crdt::renamed(value, old != nullptr ? *old : nothing, from, to);
        });
    }
    template <class F>
    void split(std::size_t max_bytes, F&& f) const {
        const auto room = detail::room_after(max_bytes, 5);
        detail::part_builder<g_map, F> parts(room, f);
        for (const auto& entry : values_) {
            if constexpr (detail::splits<L>)
                split_value(entry.first, entry.second, room, parts);
            else
                parts.add(detail::nested_size(entry.first) + detail::nested_size(entry.second),
                          [&](g_map& part) { part.values_.append({entry.first, entry.second}); });
        }
        parts.flush();
    }
    stamp_t max_stamp() const {
        if (const auto* const only = values_.lone()) return crdt::max_stamp(only->second);
        stamp_t greatest = 0;
        for (const auto& [key, value] : values_)
            greatest = (std::max)(greatest, crdt::max_stamp(value));
        return greatest;
    }
    void find_overruling(const g_map& delta, overruling& found) const {
        for (const auto& [key, value] : delta.values_)
            if (const L* here = find(key)) found.add(*here, value);
    }
    void rewind_stamps(std::uint64_t now_ms) {
        *this = map_values([&](const K&, L value) {
            crdt::rewind_stamps(value, now_ms);
            return value;
        });
    }
    template <class F>
    bool cancelled(const g_map& delta, entry_id path, F& f) const {
        const L& nothing = detail::bottom_of<L>();
        if constexpr (!wire::reflected<L> && !requires { nothing.cancelled(nothing, path, f); })
            return !delta.removes();
        bool all = true;
        for (const auto& [key, value] : delta.values_) {
            const auto* mine = find(key);
            all = crdt::cancelled(mine != nullptr ? *mine : nothing, value, f,
                                  detail::key_scope(f, path, key).path) &&
                  all;
        }
        return all;
    }
    bool removes() const {
        return std::any_of(values_.begin(), values_.end(),
                           [](const auto& entry) { return crdt::removes(entry.second); });
    }

    void write(wire::writer& w) const { detail::map_codec<K, L>::write(w, values_); }
    void read(wire::reader& r) { detail::map_codec<K, L>::read(r, values_); }

    friend bool operator==(const g_map& a, const g_map& b) {
        const auto same = [](const auto& x, const auto& y) {
            return x.first == y.first && crdt::equal(x.second, y.second) &&
                   (detail::one_spelling<K>() || detail::spelled_alike(x.first, y.first));
        };
        return a.size() == b.size() && (a.empty() || std::equal(a.values_.begin(), a.values_.end(),
                                                                b.values_.begin(), same));
    }

private:
    friend struct detail::map_access;
    template <class>
    friend struct wire::detail::brief_form;

    using values = detail::ordered_chunks<K, L>;
    using key_and_value = detail::map_entry<K, L>;

    template <class F>
    [[gnu::noinline]] void add_in_place(const typename values::spot& absent,
                                        detail::key_view<K> key, F& f) {
        L fresh{};
        static_cast<void>(f(fresh));
        if (crdt::is_bottom(fresh)) return;
        values_.insert(absent, {K(key), std::move(fresh)});
        count_write_in_place();
    }
    void count_write_in_place() {
        writes_.add_one();
        ++writes_in_place_;
    }
    /// map_values(f), where f gives bottom unless a key leads to one of the ids or is in `asked`.
    g_map cut(entry_id path, const id_set& ids, const g_map& asked,
              containers::function_ref<L(const K&, const L&)> f) const {
        g_map part;
        const auto take = [&](const K& key) {
            const auto at = values_.find(key);
            if (at == values_.end() || part.contains(key)) return;
            if (L piece = f(at->first, at->second); !crdt::is_bottom(piece))
                part.join_at(at->first, std::move(piece));
        };
        if (!detail::known_keys::for_each<K>(ids, path, take)) return map_values(f);
        for (const auto& entry : asked.values_) take(entry.first);
        return part;
    }
    template <class Parts>
    static void split_value(const K& key, const L& value, std::size_t room, Parts& parts) {
        const auto key_bytes = detail::nested_size(key);
        // Pieces of one value that meet in a part are billed as joined: a join can have more
        // bytes than its pieces, where a list of dots becomes a bitmap.
        L here{};
        std::size_t billed = 0;
        crdt::split(value, detail::room_after(room, key_bytes), [&](L piece) {
            auto bytes =
                (std::max)(billed, key_bytes + wire::encoded_size(
                                                   billed == 0 ? piece : crdt::join(here, piece)));
            if (billed != 0 && !parts.fits(bytes - billed)) {
                parts.flush();
                here = L{};
                billed = 0;
                bytes = key_bytes + wire::encoded_size(piece);
            }
            crdt::merge(here, piece);
            parts.add(bytes - billed, [&](g_map& part) { part.join_at(key, std::move(piece)); });
            billed = bytes;
        });
    }
    void join_at(const K& key, L piece) {
        const auto at = values_.lower_bound(key);
        if (at != values_.end() && at->first == key)
            crdt::merge(at->second, piece);
        else
            values_.insert(at, {key, std::move(piece)});
    }

    values values_;
    detail::write_count writes_;
    /// No delta has these, not even one that write_count believes. It is no part of the value.
    std::uint64_t writes_in_place_ = 0;
};

} // namespace joinery::crdt
