// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/aside.hpp"
#include "../../../containers/column.hpp"
#include "../value/in_place_result.hpp"
#include "chunk_cursor.hpp"
#include "chunk_head.hpp"
#include "chunk_search.hpp"
#include "chunk_sequence.hpp"
#include "chunk_slot.hpp"
#include "indexed_chunk.hpp"
#include "plain_algorithms.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <new>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// So many entries have about 2 KiB.
template <class Slot>
constexpr std::size_t chunk_room = std::clamp<std::size_t>(2048 / sizeof(Slot), 8, 128);

/// An ordered map in sorted chunks of entries: what lies side by side in order is side by side in
/// memory. Entries move when others come or go, unless they stand in a `boxed` slot.
///
/// State      one entry in the object itself; or one chunk; or a tree of the height 3: twigs of
///            chunks, each beside the keys from which on its chunks and it are responsible.
///            The chunks of a tree with unboxed string keys have a hash index each.
/// Invariant  keys ascend; no chunk and no twig is empty. The shape does not show.
/// Cost       find O(log n); insert and erase the same plus the bytes of a chunk; a step of an
///            iterator O(1); a copy one block for each chunk.
template <class K, class V, class Slot = chunk_slot<map_entry<K, V>>,
          std::size_t ChunkRoom = chunk_room<Slot>, std::size_t TwigRoom = 64>
class ordered_chunks {
    static_assert(ChunkRoom >= 2 && TwigRoom >= 2);
    using slot = Slot;
    static constexpr bool indexed = std::is_same_v<slot, unboxed<map_entry<std::string, V>>>;
    using plain_chunk = containers::column<slot>;
    using chunk = std::conditional_t<indexed, indexed_chunk<slot, ChunkRoom>, plain_chunk>;
    using head = chunk_head<K>;
    using sought = typename head::sought;
    using heads = containers::column<head>;
    using search = chunk_search<ordered_chunks>;

    struct twig {
        heads firsts;
        containers::column<chunk> chunks;
    };
    struct tree {
        heads firsts;
        containers::column<twig> twigs;
        std::size_t size = 0;
    };
    /// An entry, or the end of a chunk.
    struct place {
        std::size_t twig, chunk, index;
    };

    template <class, class>
    friend class chunk_cursor;
    template <class>
    friend class chunk_splice;
    friend search;
    friend struct insert_charges;
    static constexpr std::size_t full_chunk = ChunkRoom;
    static constexpr std::size_t twig_room = TwigRoom;

public:
    using key_type = K;
    using mapped_type = V;
    using value_type = map_entry<K, V>;
    using iterator = chunk_cursor<ordered_chunks, slot>;
    using const_iterator = chunk_cursor<const ordered_chunks, const slot>;
    using sequence = chunk_sequence<Slot, ChunkRoom, chunk>;
    /// Where a key is or belongs, and its entry if it is there. Valid until the map changes.
    struct spot {
        value_type* entry;
        place at;
    };

    ordered_chunks() = default;
    /// Precondition: the keys ascend.
    explicit ordered_chunks(sequence&& all) : lone_(std::move(all.lone())) {
        auto& chunks = all.chunks();
        if (chunks.size() == 1) flat_ = std::move(chunks.front());
        if (chunks.size() > 1) tree_ = tree_of(chunks);
    }
    ordered_chunks(const ordered_chunks&) = default;
    ordered_chunks(ordered_chunks&& other) noexcept
        : lone_(std::move(other.lone_)),
          flat_(std::move(other.flat_)),
          tree_(std::move(other.tree_)) {
        other.lone_.reset();
    }
    ordered_chunks& operator=(const ordered_chunks& other) {
        if (this != &other) *this = ordered_chunks(other);
        return *this;
    }
    ordered_chunks& operator=(ordered_chunks&& other) noexcept {
        if (this == &other) return *this;
        clear();
        if (other.lone_) {
            lone_.emplace(std::move(*other.lone_));
            other.lone_.reset();
        } else {
            flat_ = std::move(other.flat_);
            tree_ = std::move(other.tree_);
        }
        return *this;
    }
    ~ordered_chunks() = default;

    std::size_t size() const { return tree_ ? tree_->size : size_of(0, 0); }
    bool empty() const { return size() == 0; }

    iterator begin() { return {*this, place{}}; }
    iterator end() { return {}; }
    const_iterator begin() const { return empty() ? end() : const_iterator(*this, place{}); }
    const_iterator end() const { return {}; }

    /// The first entry whose key is not below `key`.
    iterator lower_bound(const K& key) { return {*this, search::find(*this, key).at}; }
    const_iterator lower_bound(const K& key) const { return {*this, search::find(*this, key).at}; }
    /// Calls f(entry, lower_bound(its key)) for each entry of `keys`; f may insert into `in`.
    /// If `walks`, f advances `at` instead.
    template <class Self, class Keys, class F,
              class Cursor = decltype(std::declval<Self&>().begin())>
    static void search_each(Self& in, Keys& keys, F f, bool walks = false, Cursor at = {}) {
        typename search::batch searches;
        for (auto next = keys.begin(); next != keys.end(); ++next) {
            if (!walks)
                at = {in,
                      keys.lone_ ? search::find(in, next->first).at : searches.locate(in, next)};
            f(*next, at);
        }
    }
    iterator find(const K& key) {
        const spot found = search::find(*this, key);
        return found.entry != nullptr ? iterator(*this, found.at) : end();
    }
    const_iterator find(const K& key) const {
        const spot found = search::find(*this, key);
        return found.entry != nullptr ? const_iterator(*this, found.at) : end();
    }
    bool contains(const K& key) const { return entry_of(key) != nullptr; }
    /// find() and lower_bound() without the cost of an iterator.
    const value_type* entry_of(const K& key) const { return search::find(*this, key).entry; }
    spot seek(key_view<K> key) { return search::find(*this, key); }
    /// The same for a key that is often behind all others.
    spot seek_from_end(const K& key) {
        return !empty() && back().first < key ? spot{nullptr, behind_all()} : seek(key);
    }
    /// The entry of a map that has never had more than one, such as the usual delta; else null.
    value_type* lone() { return lone_ ? &**lone_ : nullptr; }
    const value_type* lone() const { return lone_ ? &**lone_ : nullptr; }
    /// Whether so many ascending keys are found sooner by skip_to() than by lower_bound().
    bool worth_a_walk(std::size_t keys) const { return keys > size() / (indexed ? 8 : ChunkRoom); }
    /// Precondition: not empty.
    const value_type& back() const {
        const auto last = behind_all();
        return *first_of(last.twig, last.chunk)[last.index - 1];
    }

    /// Puts an entry before another one or the end, and returns where it is. If memory runs out,
    /// nothing has changed. Precondition: that is where its key belongs.
    iterator insert(const_iterator before, value_type&& entry) {
        slot made{std::move(entry)};
        if (flat_.size() == ChunkRoom) grow_tree();
        return {*this, insert_at(place_before(before, (*made).first), std::move(made))};
    }
    /// The same where seek() has not found the key.
    value_type& insert(const spot& absent, value_type&& entry) {
        slot made{std::move(entry)};
        if (flat_.size() == ChunkRoom) grow_tree();
        const place at = insert_at(absent.at, std::move(made));
        return *first_of(at.twig, at.chunk)[at.index];
    }
    /// Builds the first entry, make(), where it stays. Precondition: the map is empty.
    template <class Make>
    value_type& start(Make make) {
        return *lone_.emplace(in_place_result<slot, Make>{make});
    }
    /// insert() for a key behind all others.
    V& append(value_type&& entry) { return append_slot(slot{std::move(entry)}); }
    /// The same for an entry that has its slot already, and so its address if that is a box.
    V& append_slot(slot&& made) {
        if (empty()) return (*lone_.emplace(std::move(made))).second;
        if (flat_.size() == ChunkRoom) grow_tree();
        const place at = insert_at(behind_all(), std::move(made));
        return (*first_of(at.twig, at.chunk)[at.index]).second;
    }

    /// Gives an entry another key, which equals the one it has. If memory runs out, nothing has
    /// changed.
    void respell(iterator at, const K& key) {
        slot made{value_type{key, V{}}};
        std::swap((*made).second, at->second);
        *at.at_ = std::move(made);
    }

    void erase(const_iterator at) noexcept {
        const auto index = static_cast<std::size_t>(at.at_ - first_of(at.twig_, at.chunk_));
        erase_at({at.twig_, at.chunk_, index});
    }
    /// The same where seek() has found the key.
    void erase(const spot& found) noexcept { erase_at(found.at); }
    void clear() noexcept {
        lone_.reset();
        if (flat_.data() != nullptr) flat_ = {};
        tree_.reset();
    }

    friend bool operator==(const ordered_chunks& a, const ordered_chunks& b) {
        return a.size() == b.size() && (a.empty() || std::equal(a.begin(), a.end(), b.begin()));
    }

private:
    /// A vector can take one more; in a chunk never more than its room.
    template <class T>
    static void make_room(containers::column<T>& all, std::size_t most = ChunkRoom) {
        if (all.size() == all.capacity()) all.reserve((std::min)(2 * all.size() + 2, most));
    }

    bool is_large() const { return tree_->twigs.size() > 8; }
    /// The capacity for a chunk that is to take one more entry. With one size, a third of a large
    /// map's memory would be unused. Many sizes leave holes in the heap, over which the program's
    /// nodes scatter, unless the characters of keys fill them.
    std::size_t room_for(std::size_t entries, const K& key) const {
        if (is_on_heap(key) && indexed && is_large())
            return (std::min)(entries / 3 * 3 + 3, ChunkRoom);
        return entries < ChunkRoom * 3 / 4 ? ChunkRoom * 3 / 4 : ChunkRoom;
    }

    template <class Self>
    auto first_of(this Self& self, std::size_t t, std::size_t c) -> decltype(self.flat_.data()) {
        if (self.tree_) return self.tree_->twigs[t].chunks[c].data();
        return self.lone_ ? &*self.lone_ : self.flat_.data();
    }
    std::size_t size_of(std::size_t t, std::size_t c) const {
        if (tree_) return tree_->twigs[t].chunks[c].size();
        return lone_ ? 1 : flat_.size();
    }
    const chunk& chunk_at(const place& p) const { return tree_->twigs[p.twig].chunks[p.chunk]; }
    chunk& chunk_at(const place& p) { return tree_->twigs[p.twig].chunks[p.chunk]; }

    place behind_all() const {
        place p{};
        if (tree_) {
            p.twig = tree_->twigs.size() - 1;
            p.chunk = tree_->twigs[p.twig].chunks.size() - 1;
        }
        p.index = size_of(p.twig, p.chunk);
        return p;
    }
    /// Where to put a key that belongs before an entry: behind another chunk if that is
    /// responsible.
    place place_before(const const_iterator& before, const K& key) const {
        if (before == end()) return behind_all();
        place p{before.twig_, before.chunk_, 0};
        p.index = static_cast<std::size_t>(before.at_ - first_of(p.twig, p.chunk));
        if (p.index != 0 || (p.twig == 0 && p.chunk == 0)) return p;
        const auto& first =
            p.chunk != 0 ? tree_->twigs[p.twig].firsts[p.chunk] : tree_->firsts[p.twig];
        if (!first.is_above(sought(key))) return p;
        if (p.chunk == 0) p.chunk = tree_->twigs[--p.twig].chunks.size();
        --p.chunk;
        p.index = size_of(p.twig, p.chunk);
        return p;
    }

    /// Returns where the entry then is, which a split changes.
    place insert_at(place at, slot&& made) {
        if (!tree_) return insert_flat(at.index, std::move(made));
        if (chunk_at(at).size() == ChunkRoom) split(at, (*made).first);
        auto& here = chunk_at(at);
        if (here.size() == here.capacity()) here.reserve(room_for(here.size(), (*made).first));
        if constexpr (indexed) here.index_new(at.index, (*made).first);
        here.insert_reserved(at.index, std::move(made));
        ++tree_->size;
        return at;
    }
    place insert_flat(std::size_t index, slot&& made) {
        if (empty()) {
            lone_.emplace(std::move(made));
        } else {
            if (lone_) {
                flat_.reserve(std::min<std::size_t>(ChunkRoom, 4));
                flat_.insert_reserved(0, std::move(*lone_));
                lone_.reset();
            }
            make_room(flat_);
            flat_.insert_reserved(index, std::move(made));
        }
        return {0, 0, index};
    }
    void erase_at(const place& at) noexcept {
        if (size() == 1) return clear();
        if (!tree_) {
            flat_.erase(flat_.begin() + at.index);
            return;
        }
        auto& here = chunk_at(at);
        here.erase(here.begin() + at.index);
        --tree_->size;
        if (here.size() <= ChunkRoom / 4) tend(at.twig, at.chunk);
    }

    static containers::aside<tree> tree_of(containers::column<chunk>& chunks) {
        if constexpr (indexed) chunks.back().reindex();
        containers::aside<tree> made = tree();
        for (auto& each : chunks) {
            const auto& first = (*each.front()).first;
            if (made->twigs.empty() || made->twigs.back().chunks.size() == TwigRoom) {
                made->firsts.push_back(head(first));
                const auto room =
                    (std::min)(static_cast<std::size_t>(chunks.end() - &each), TwigRoom);
                made->twigs.emplace_back().firsts.reserve(room);
                made->twigs.back().chunks.reserve(room);
            }
            made->twigs.back().firsts.push_back(head(first));
            made->size += each.size();
            made->twigs.back().chunks.push_back(std::move(each));
        }
        return made;
    }
    [[gnu::noinline]] void grow_tree() {
        containers::aside<tree> made = tree();
        twig only;
        only.firsts.push_back(head((*flat_.front()).first));
        only.chunks.reserve(1);
        made->firsts.push_back(head((*flat_.front()).first));
        made->twigs.reserve(1);
        made->size = flat_.size();
        only.chunks.insert_reserved(0, std::move(flat_));
        made->twigs.insert_reserved(0, std::move(only));
        tree_ = std::move(made);
    }

    /// Moves what is from `cut` on to another vector, which has room.
    template <class Column>
    static void move_tail(Column& from, std::size_t cut, Column& to) {
        if constexpr (requires { to.index_tail(from, cut); }) to.index_tail(from, cut);
        to.take_tail(from, cut);
    }

    /// Splits a full chunk, and its twig if that is full, too. In a map that grows at its end what
    /// lies behind stays full. Until all memory is there nothing changes, and the entries never do.
    [[gnu::noinline]] void split(place& at, const K& key) {
        const bool last = at.twig + 1 == tree_->twigs.size() &&
                          at.chunk + 1 == tree_->twigs[at.twig].chunks.size();
        if (tree_->twigs[at.twig].chunks.size() == TwigRoom) split_twig(at, last);
        auto& from = tree_->twigs[at.twig];
        make_room(from.firsts, indexed ? from.firsts.size() + 4 : TwigRoom);
        make_room(from.chunks, indexed ? from.chunks.size() + 4 : TwigRoom);
        auto& full = from.chunks[at.chunk];
        const bool behind = last && at.index == ChunkRoom;
        const auto cut = behind ? ChunkRoom : ChunkRoom / 2;
        head first(behind ? key : (*full[cut]).first);
        chunk left, right;
        right.reserve(behind ? ChunkRoom : room_for(ChunkRoom - cut, key));
        if (!behind) left.reserve(room_for(cut, key));
        move_tail(full, cut, right);
        if (!behind) move_tail(full, 0, left);
        if (!behind) full = std::move(left);
        from.firsts.insert_reserved(at.chunk + 1, std::move(first));
        from.chunks.insert_reserved(at.chunk + 1, std::move(right));
        if (behind || at.index > cut) {
            ++at.chunk;
            at.index -= cut;
        }
    }
    void split_twig(place& at, bool last) {
        make_room(tree_->firsts, SIZE_MAX);
        make_room(tree_->twigs, SIZE_MAX);
        auto& full = tree_->twigs[at.twig];
        const auto cut = last ? TwigRoom - 1 : TwigRoom / 2;
        head first = full.firsts[cut];
        twig right;
        right.firsts.reserve(indexed ? TwigRoom - cut : TwigRoom);
        right.chunks.reserve(indexed ? TwigRoom - cut : TwigRoom);
        move_tail(full.firsts, cut, right.firsts);
        move_tail(full.chunks, cut, right.chunks);
        tree_->firsts.insert_reserved(at.twig + 1, std::move(first));
        tree_->twigs.insert_reserved(at.twig + 1, std::move(right));
        if (indexed) tree_->twigs[at.twig].firsts.shrink_to_fit();
        if (indexed) tree_->twigs[at.twig].chunks.shrink_to_fit();
        if (at.chunk >= cut) {
            ++at.twig;
            at.chunk -= cut;
        }
    }

    /// Joins a chunk that has become small with a neighbour, if both are; then the same for its
    /// twig. Where memory for that is lacking, they stay apart.
    void tend(std::size_t t, std::size_t c) noexcept {
        auto& in = tree_->twigs[t];
        const auto join_at = [&](std::size_t left) {
            if (left + 1 >= in.chunks.size()) return false;
            if (!can_take(in.chunks[left], in.chunks[left + 1], ChunkRoom)) return false;
            move_tail(in.chunks[left + 1], 0, in.chunks[left]);
            drop_part(in.firsts, in.chunks, left + 1);
            return true;
        };
        if (in.chunks[c].empty())
            drop_part(in.firsts, in.chunks, c);
        else if (!join_at(c) && (c == 0 || !join_at(c - 1)))
            return;
        if (in.chunks.size() <= TwigRoom / 4) tend(t);
    }
    void tend(std::size_t t) noexcept {
        auto& all = tree_->twigs;
        const auto join_at = [&](std::size_t left) {
            if (left + 1 >= all.size()) return false;
            auto &a = all[left], &b = all[left + 1];
            if (!can_take(a.chunks, b.chunks, TwigRoom) || !can_take(a.firsts, b.firsts, TwigRoom))
                return false;
            // The first chunk of a twig answers for all that the twig does.
            b.firsts.front() = std::move(tree_->firsts[left + 1]);
            move_tail(b.firsts, 0, a.firsts);
            move_tail(b.chunks, 0, a.chunks);
            drop_part(tree_->firsts, all, left + 1);
            return true;
        };
        if (all[t].chunks.empty())
            drop_part(tree_->firsts, all, t);
        else if (!join_at(t) && t != 0)
            join_at(t - 1);
        if (all.size() == 1 && all[0].chunks.size() == 1) {
            flat_ = std::move(all[0].chunks[0]);
            tree_.reset();
        }
    }
    /// Whether both fill half of the room together; then the left one has room for both.
    template <class T>
    static bool can_take(containers::column<T>& left, const containers::column<T>& right,
                         std::size_t room) {
        const auto both = left.size() + right.size();
        if (both > room / 2) return false;
        try {
            left.reserve(both);
        } catch (const std::bad_alloc&) {
            return false;
        }
        return true;
    }
    template <class T>
    static void drop_part(heads& firsts, containers::column<T>& parts, std::size_t at) noexcept {
        firsts.erase(firsts.begin() + at);
        parts.erase(parts.begin() + at);
    }

    std::optional<slot> lone_;
    plain_chunk flat_;
    containers::aside<tree> tree_;
};

} // namespace joinery::crdt::detail
