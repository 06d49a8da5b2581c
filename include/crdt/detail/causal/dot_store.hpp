// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../container/ordered_chunks.hpp"
#include "../container/payload_column.hpp"
#include "../value/steady.hpp"
#include "dot_columns.hpp"
#include "dot_set.hpp"
#include "dot_view.hpp"
#include "keyed_columns.hpp"
#include "keyed_stores.hpp"

#include <algorithm>
#include <compare>
#include <concepts>
#include <cstddef>
#include <map>
#include <new>
#include <optional>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

namespace joinery::crdt {

namespace detail {
struct differing_dots;
template <class Store>
class dot_pass;
struct store_shortcuts;

/// drop() that undoes a put(), which has left room for it.
template <class Store>
void take_back(Store& store, const dot& d) noexcept {
    store.drop(d);
}
} // namespace detail

/// What a store of live dots brings, so that one causal join serves all: dot_set, dot_fun, dot_map.
/// put and replace throw with the store as it was; so does drop, but only in a sequence.
/// A view is what stands under a dot: keys and payload, by reference; an entry is the dots under
/// equal keys. `columns` are the views of many dots as they come off the wire.
template <class S>
concept dot_store = std::regular<S> && requires(S& s, const S& c, const dot& d, typename S::view v,
                                                typename S::columns& columns, wire::reader& r) {
    { c.dot_count() } -> std::same_as<std::size_t>;
    { c.holds(d) } -> std::same_as<bool>;
    { c.at(d) } -> std::same_as<std::optional<typename S::view>>;
    s.put(d, v);
    s.replace(d, v);
    s.drop(d);
    columns.read(r, std::size_t{});
    { columns.at(std::size_t{}) } -> std::same_as<typename S::view>;
};

/// Live dots with a payload each.
///
/// State      dot -> payload.
/// Cost       O(log n).
/// Source     Almeida et al. 2018, arXiv 1603.01529 (DotFun).
template <class P>
class dot_fun {
public:
    using view = detail::payload_view<P>;
    static constexpr std::size_t tables = 0;
    static constexpr std::size_t dot_memory =
        wire::detail::tree_memory<std::pair<dot, P>> + 2 * sizeof(P);

    std::size_t dot_count() const { return payloads_.size(); }
    const std::map<dot, P>& payloads() const { return payloads_; }
    bool holds(const dot& d) const { return payloads_.contains(d); }
    std::optional<view> at(const dot& d) const {
        const auto found = payloads_.find(d);
        return found == payloads_.end() ? std::nullopt : std::optional(view{&found->second});
    }
    /// Precondition: d is not held.
    void put(const dot& d, const view& v) { payloads_.emplace(d, *v.payload); }
    void replace(const dot& d, const view& v) {
        std::map<dot, P> made; // all that can fail
        made.emplace(d, *v.payload);
        payloads_.erase(d);
        payloads_.merge(made);
    }
    void drop(const dot& d) { payloads_.erase(d); }

    template <class F>
    void for_each(F f) const {
        for (const auto& [d, payload] : payloads_) f(d, view{&payload});
    }
    template <class F>
    void for_each_in(const causal_context& seen, F f) const {
        detail::for_dots_in(payloads_, seen,
                            [&](const auto& item) { f(item.first, view{&item.second}); });
    }
    template <class F>
    void for_each_leaf(F f) const {
        if (!payloads_.empty()) f(view{&payloads_.begin()->second});
    }
    bool has_leaf(const view&) const { return !payloads_.empty(); }
    template <class F>
    void for_leaf(const view&, F f) const {
        for_each(f);
    }

    struct columns {
        void read(wire::reader& r, std::size_t n) { payloads.read(r, n); }
        view at(std::size_t i) const { return {&payloads[i]}; }

        detail::payload_column<P> payloads;
    };
    static void write_columns(wire::writer& w, std::span<const view> views) {
        detail::payload_column<P>::write(w, views, [](const view& v) { return v.payload; });
    }
    static std::size_t view_bytes(const view& v) { return detail::column_bytes(*v.payload); }

    friend bool operator==(const dot_fun&, const dot_fun&) = default;

private:
    friend detail::store_shortcuts;
    template <class>
    friend struct wire::detail::brief_form;

    detail::steady<std::map<dot, P>> payloads_;
};

/// Live dots below keys.
///
/// State      key -> store, none of them empty; dot -> its key.
/// Invariant  a dot is live under one key at most; the index follows from the stores.
/// Cost       O(log n) for a key and for a dot: dropping a dot looks at no other key.
/// Source     Almeida et al. 2018, arXiv 1603.01529 (DotMap), with an index.
template <element K, dot_store S>
class dot_map : public detail::keyed_stores<K, S> {
    using base = detail::keyed_stores<K, S>;

public:
    using typename base::place;
    using typename base::view;
    /// Whether the keys are a plain column on the wire: where mostly one dot is below each.
    static constexpr bool bare = std::same_as<typename S::view, dot_set::view>;
    static constexpr std::size_t tables = S::tables + (bare ? 0 : 1);
    static constexpr std::size_t dot_memory =
        S::dot_memory + 80 + wire::detail::tree_memory<std::pair<K, S>> + 2 * sizeof(K) + 80;

    dot_map() = default;
    dot_map(const dot_map& other) : base(other) { copy_index(other); }
    dot_map(dot_map&&) noexcept = default;
    dot_map& operator=(const dot_map& other) {
        if (this != &other) *this = dot_map(other);
        return *this;
    }
    dot_map& operator=(dot_map&&) noexcept = default;
    ~dot_map() = default;

    std::size_t dot_count() const { return index_.size(); }
    bool holds(const dot& d) const { return index_.contains(d); }
    std::optional<view> at(const dot& d) const {
        const auto* const found = index_.entry_of(d);
        return found == nullptr ? std::nullopt : std::optional(view_of(*found));
    }
    /// Precondition: d is not held.
    void put(const dot& d, const view& v) { put_at(index_.seek(d), d, v); }
    /// Precondition: d is held. It moves to what `v` names; if memory runs out, it stays.
    void replace(const dot& d, const view& v) {
        const auto slot = index_.find(d);
        const auto from = slot->second;
        if (!(from->first < *v.key) && !(*v.key < from->first))
            return replace_below(from, d, v.below);
        const auto [to, fresh] = make(*v.key);
        try {
            to->second.put(d, v.below);
            from->second.drop(d);
        } catch (...) {
            if (to->second.holds(d)) detail::take_back(to->second, d);
            if (fresh) drop_entry(to);
            throw;
        }
        slot->second = to;
        drop_if_empty(from);
    }
    /// Precondition: d is held.
    void drop(const dot& d) { drop_at(index_.seek(d)); }

    template <class F>
    void for_each(F f) const {
        for (const auto& item : index_) f(item.first, view_of(item));
    }
    template <class F>
    void for_each_in(const causal_context& seen, F f) const {
        detail::for_dots_in(index_, seen, [&](const auto& item) { f(item.first, view_of(item)); });
    }

    /// Takes the store under `key` out of its place for a change; settle() must follow before
    /// anything else.
    /// The place of the dot that the change may add is made now. If memory runs out, nothing has
    /// changed. Precondition: `added` is not held.
    S take(const K& key, const dot& added, place& from) {
        const auto [here, fresh] = make(key);
        from = here;
        try {
            index_.insert(index_.seek(added), {added, here});
        } catch (...) {
            if (fresh) drop_entry(here);
            throw;
        }
        return std::exchange(here->second, S{});
    }
    /// Puts a store that held `before` dots back. `changed` has the dots that were
    /// added or dropped meanwhile; of those, what is in `seen` but not live here stays away, and
    /// what is new comes into `seen`. Asks for no memory if that is the dot that take() knew of at
    /// most, for which there is room in `seen`; else, if memory runs out, all others stay away.
    void settle(place here, S&& store, std::size_t before, const causal_context& changed,
                causal_context& seen, const dot& added) {
        const bool grew = store.holds(added);
        if (grew)
            seen.add(added);
        else
            index_.erase(index_.seek(added));
        bool others = false;
        std::size_t fresh = 0;
        store.for_each_in(changed, [&](const dot& d, const auto&) {
            if (d == added) return;
            const auto found = index_.find(d);
            if (found == index_.end() && !seen.contains(d))
                ++fresh;
            else
                others = others || found == index_.end() || found->second != here;
        });
        const std::size_t gone = before + (grew ? 1 : 0) + fresh - store.dot_count();
        if (others || (gone != 0 && !drop_gone(here, store, changed, gone)) ||
            (fresh != 0 && !add_new(here, store, changed, seen)))
            return replace(here, std::move(store), changed, seen);
        hold(here, std::move(store));
        // What was added and dropped again in one change.
        if (!changed.leq(seen)) seen.merge(changed);
    }

    /// The same two for a caller that keeps no place.
    S take(const K& key, const dot& added) {
        place here = nullptr;
        return take(key, added, here);
    }
    void settle(const K& key, S&& store, std::size_t before, const causal_context& changed,
                causal_context& seen, const dot& added) {
        settle(&*stores_.find(key), std::move(store), before, changed, seen, added);
    }

    /// Moves a store under a key. If memory runs out, the map can only be destroyed. Precondition:
    /// the map is empty.
    void adopt(const K& key, S& store) {
        if (store.dot_count() == 0) return;
        node& entry = stores_.start([&] { return node{key, std::move(store)}; });
        entry.second.for_each([&](const dot& d, const auto&) { index_.append({d, &entry}); });
    }

    using columns = detail::keyed_columns<K, S, bare>;
    static void write_columns(wire::writer& w, std::span<const view> views) {
        columns::write(w, views);
    }
    /// The same for all views of this store, whose keys need no sorting.
    void write_all(wire::writer& w, std::span<const view> views) const {
        if constexpr (bare)
            columns::write(w, views);
        else
            columns::write_all(w, stores_, views);
    }
    static std::size_t view_bytes(const view& v) {
        return detail::column_bytes(*v.key) + (bare ? 0 : table_bytes) + S::view_bytes(v.below);
    }

    friend bool operator==(const dot_map& a, const dot_map& b) { return a.stores_ == b.stores_; }

private:
    friend detail::differing_dots;
    template <class>
    friend class detail::dot_pass;
    friend detail::store_shortcuts;
    template <class>
    friend struct wire::detail::brief_form;

    using base::drop_entry;
    using base::drop_if_empty;
    using base::hints_;
    using base::make;
    using base::stores_;
    using typename base::node;
    using index_map = detail::ordered_chunks<dot, place>;

    static constexpr std::size_t table_bytes = 4;

    static view view_of(const typename index_map::value_type& item) {
        return {&item.second->first, *item.second->second.at(item.first)};
    }

    /// put() and drop() where the index was searched for the dot.
    void put_at(const typename index_map::spot& absent, const dot& d, const view& v) {
        put_at(absent, d, make(*v.key), [&](S& store) { store.put(d, v.below); });
    }
    /// The same with the entry that make() has given; put_below(its store) puts the dot there.
    template <class PutBelow>
    void put_at(const typename index_map::spot& absent, const dot& d, std::pair<place, bool> made,
                PutBelow put_below) {
        const auto [here, fresh] = made;
        bool indexed = false;
        try {
            index_.insert(absent, {d, here});
            indexed = true;
            put_below(here->second);
        } catch (...) { // memory ran out: as if nothing had been put
            if (indexed) index_.erase(index_.seek(d));
            if (fresh) drop_entry(here);
            throw;
        }
    }
    void replace_below(place here, const dot& d, const typename S::view& v) {
        try {
            here->second.replace(d, v);
        } catch (...) { // a sequence drops its element first, and may then run out of memory
            if (!here->second.holds(d)) index_.erase(index_.seek(d));
            drop_if_empty(here);
            throw;
        }
    }
    void drop_at(const typename index_map::spot& found) {
        const auto [d, here] = *found.entry;
        here->second.drop(d); // first what may fail
        index_.erase(found);
        drop_if_empty(here);
    }

    void copy_index(const dot_map& other) {
        std::unordered_map<const node*, place> copies;
        copies.reserve(stores_.size());
        auto copy = stores_.begin();
        for (const auto& original : other.stores_) copies.emplace(&original, &*copy++);
        for (const auto& [d, original] : other.index_) index_.append({d, copies.at(original)});
    }

    /// Forgets the dots of a context that are below an entry no more. False if it has fewer
    /// than `gone` of them.
    bool drop_gone(place here, const S& store, const causal_context& changed, std::size_t gone) {
        for (const auto& i : changed.intervals())
            for (auto at = index_.lower_bound(dot{i.replica, i.first});
                 at != index_.end() && at->first.replica == i.replica &&
                 at->first.counter <= i.last;) {
                const auto d = at->first;
                if (at->second != here || store.holds(d)) {
                    ++at;
                    continue;
                }
                index_.erase(at);
                if (--gone == 0) return true;
                at = index_.lower_bound(d);
            }
        return false;
    }
    /// Notes the new dots of a store in the index. False, and none is noted, if memory runs out.
    bool add_new(place here, const S& store, const causal_context& changed, causal_context& seen) {
        std::vector<dot> added;
        try {
            store.for_each_in(changed, [&](const dot& d, const auto&) {
                if (!index_.contains(d)) added.push_back(d);
            });
            for (const auto& d : added) index_.insert(index_.lower_bound(d), {d, here});
            seen.merge(changed);
            return true;
        } catch (const std::bad_alloc&) {
            for (const auto& d : added)
                if (const auto at = index_.find(d); at != index_.end()) index_.erase(at);
            return false;
        }
    }
    /// settle() for a store that was swapped for another one as a whole.
    void replace(place here, S&& store, const causal_context& changed, causal_context& seen) {
        try {
            index_map kept;
            causal_context fresh = changed;
            std::vector<dot> refused;
            for (const auto& item : index_)
                if (item.second != here) kept.append({item.first, item.second});
            store.for_each([&](const dot& d, const auto&) {
                const auto found = index_.find(d);
                const bool live = found != index_.end();
                if (live ? found->second != here : seen.contains(d))
                    refused.push_back(d);
                else
                    kept.insert(kept.lower_bound(d), {d, here});
                if (!live) fresh.add(d);
            });
            seen.merge(fresh);
            for (const auto& d : refused) store.drop(d);
            index_ = std::move(kept);
        } catch (...) {
            keep_known(here, store);
            hold(here, std::move(store));
            throw;
        }
        hold(here, std::move(store));
    }
    /// Drops the dots of a store that are not in the index, and those from the index that are not
    /// in the store. Asks for no memory.
    void keep_known(place here, S& store) {
        for (bool all = false; !all;) {
            dot unknown;
            all = true;
            store.for_each([&](const dot& d, const auto&) {
                const auto found = index_.find(d);
                if (found != index_.end() && found->second == here) return;
                unknown = d;
                all = false;
            });
            if (!all) detail::take_back(store, unknown);
        }
        const auto lost = [&] {
            return std::find_if(index_.begin(), index_.end(), [&](const auto& item) {
                return item.second == here && !store.holds(item.first);
            });
        };
        for (auto at = lost(); at != index_.end(); at = lost()) index_.erase(at);
    }
    void hold(place here, S&& store) {
        here->second = std::move(store);
        drop_if_empty(here);
    }

    index_map index_;
};

namespace detail {
/// The store of an or_map whose values have the store S.
template <class K, class S>
struct map_of_stores {
    using type = dot_map<K, S>;
};
} // namespace detail

} // namespace joinery::crdt
