// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../entries.hpp"
#include "../container/place_of.hpp"
#include "counts.hpp"
#include "signed_int128.hpp"
#include "slot_merge.hpp"
#include "slot_storage.hpp"

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// The key of what `from` counts, as a key of `to`; a key of others is as it was.
inline replica_id renamed_key(replica_id key, replica_id from, replica_id to) {
    return key == from ? to : key;
}

/// key -> count, joined slot by slot: a sorted column of keys beside a column
/// of counts, with inline room for a few. One more key among thousands
/// puts them into pages; what goes through all keys anyway makes columns again.
/// No count is bottom, so that equal values have equal bytes. `Slot` is {key,
/// count} with key() and put_key, get_key, key_bytes.
template <class Slot>
class slot_list {
public:
    using slot = Slot;
    using key_type = typename Slot::key_type;
    using count_type = decltype(Slot::count);

    slot_list() = default;
    slot_list(const slot_list&) = default;
    slot_list(slot_list&&) noexcept = default;
    slot_list& operator=(const slot_list&) = default;
    slot_list& operator=(slot_list&&) noexcept = default;
    // A delta is dropped after each change.
    [[gnu::always_inline]] ~slot_list() {}

    count_type get(const key_type& key) const {
        if (!slots_.inside()) return get_outside(key);
        for (std::size_t at = 0; at < slots_.size(); ++at)
            if (keys()[at] == key) return counts()[at];
        return {};
    }

    /// The count under `key`, to be raised; null if there is none. `place` is where the key was
    /// last time, or anything, and becomes where it is or would be.
    [[gnu::always_inline]] count_type* slot_of(const key_type& key, std::size_t& place) {
        if (paged()) [[unlikely]]
            return slot_of_many(key, place);
        if (place >= slots_.size() || !(keys()[place] == key)) {
            place = find(key);
            if (place == slots_.size() || !(keys()[place] == key)) return nullptr;
        }
        return &counts()[place];
    }

    /// Becomes one slot. Precondition: it is as it was constructed, and the count
    /// is not bottom.
    void set_first(const key_type& key, const count_type& count) { slots_.set_first(key, count); }

    /// Raises one slot to at least `count`; true if it grew.
    bool raise(const key_type& key, const count_type& count) {
        std::size_t place = 0;
        if (auto* mine = slot_of(key, place)) return raise_count(*mine, count);
        if (count == count_type{}) return false;
        insert(place, key, count);
        return true;
    }
    /// Room for one slot more: raising it then asks for no memory.
    void make_room() {
        if (!paged() && size() >= few_keys) to_pages();
        paged() ? many()->make_room(1) : slots_.make_room(1);
    }
    /// Puts a slot where slot_of() found none. Precondition: the count is not bottom.
    void insert(std::size_t place, const key_type& key, const count_type& count) {
        if (paged() || (slots_.size() >= few_keys && place != slots_.size())) [[unlikely]]
            return insert_among_many(place, key, count);
        slots_.insert(place, key, count);
    }

    bool merge(const slot_list& other) {
        const std::size_t n = slots_.size();
        if (n == 1 && other.slots_.size() == 1 && keys()[0] == other.keys()[0])
            return raise_count(counts()[0], other.counts()[0]);
        if (other.slots_.size() == 1) return raise(other.keys()[0], other.counts()[0]);
        if (n == 0 || n != other.slots_.size()) return merge_lists(other);
        return same_columns(other) ? raise_counts(counts(), other.counts(), n) : merge_lists(other);
    }

    bool leq(const slot_list& other) const {
        if (size() > other.size()) return false;
        if (paged() || other.paged() || size() * 8 < other.size()) {
            bool below = true;
            for (const auto s : all()) below = below && count_leq(s.count, other.get(s.key()));
            return below;
        }
        if (same_keys(other)) return counts_leq(counts(), other.counts(), size());
        std::size_t at = 0;
        for (std::size_t i = 0; i < size(); ++i) {
            while (at < other.size() && other.keys()[at] < keys()[i]) ++at;
            if (at == other.size() || !(other.keys()[at] == keys()[i])) return false;
            if (!count_leq(counts()[i], other.counts()[at])) return false;
        }
        return true;
    }

    slot_list difference(const slot_list& known) const {
        slot_list delta;
        if (paged() || known.paged()) {
            for (const auto s : all())
                if (const auto rest = count_difference(s.count, known.get(s.key()));
                    !(rest == count_type{}))
                    delta.push_back(s.key(), rest);
            return delta;
        }
        std::size_t place = 0;
        for (std::size_t i = 0; i < size(); ++i) {
            ++place; // where the key is if both have the same
            if (place > i + 1 || place - 1 >= known.size() ||
                !(known.keys()[place - 1] == keys()[i]))
                place = known.find(keys()[i]) + 1;
            const bool there = place <= known.size() && known.keys()[place - 1] == keys()[i];
            const auto rest =
                count_difference(counts()[i], there ? known.counts()[place - 1] : count_type{});
            if (!(rest == count_type{})) delta.push_back(keys()[i], rest);
        }
        return delta;
    }

    std::size_t size() const { return paged() ? many()->size() : slots_.size(); }
    bool empty() const { return size() == 0; }
    /// Whether it is as it was constructed.
    bool is_new() const { return slots_.inside() && slots_.size() == 0; }
    /// Precondition: size() == 1, which is too few for pages.
    Slot only() const { return {keys()[0], counts()[0]}; }

    /// Calls f(keys, counts, n) for stretches of all slots, in order.
    template <class F>
    void for_stretches(F f) const {
        if (!paged()) return f(keys(), counts(), slots_.size());
        for (const auto& p : many()->pages()) f(p->keys, p->values, p->size);
    }

    /// The slots by ascending key, made as they are read.
    class view {
    public:
        class iterator {
        public:
            iterator() = default;
            explicit iterator(const slot_list& in) : in_(&in) { enter(0); }
            Slot operator*() const { return {*key_, *count_}; }
            iterator& operator++() {
                ++count_;
                if (++key_ == end_) enter(page_ + 1);
                return *this;
            }
            bool operator!=(const iterator& other) const { return key_ != other.key_; }

        private:
            void enter(std::size_t page) {
                page_ = page;
                key_ = end_ = nullptr;
                if (in_->paged()) {
                    if (page == in_->many()->pages().size()) return;
                    const auto& p = *in_->many()->pages()[page];
                    key_ = p.keys;
                    count_ = p.values;
                    end_ = key_ + p.size;
                } else if (page == 0 && !in_->empty()) {
                    key_ = in_->keys();
                    count_ = in_->counts();
                    end_ = key_ + in_->size();
                }
            }

            const key_type* key_ = nullptr;
            const key_type* end_ = nullptr;
            const count_type* count_ = nullptr;
            const slot_list* in_ = nullptr;
            std::size_t page_ = 0;
        };

        explicit view(const slot_list& list) : list_(list) {}
        iterator begin() const { return iterator(list_); }
        iterator end() const { return {}; }
        std::size_t size() const { return list_.size(); }

    private:
        const slot_list& list_;
    };
    view all() const { return view(*this); }

    template <class F>
    void for_each_entry(entry_id path, F& f) const {
        for (const auto s : all()) f(path_of(path, s.key()), version(s));
    }

    template <class F>
    void touched(const slot_list& delta, entry_id path, F& f) const {
        for (const auto s : delta.all())
            if (const auto count = get(s.key()); !(count == count_type{}))
                f(path_of(path, s.key()), version(Slot{s.key(), count}));
    }

    template <class F>
    void changes(const slot_list& delta, entry_id path, F& f) const {
        for (const auto s : delta.all()) {
            const Slot before{s.key(), get(s.key())};
            Slot after = before;
            if (raise_count(after.count, s.count))
                f(path_of(path, s.key()), version(before), version(after));
        }
    }

    slot_list fragment(entry_id path, const id_set& ids) const {
        slot_list part;
        for (const auto s : all())
            if (ids.contains(path_of(path, s.key()))) part.push_back(s.key(), s.count);
        return part;
    }

    slot_list renamed(const slot_list& before, replica_id from, replica_id to) const {
        slot_list moved;
        for (const auto s : all()) {
            const auto key = renamed_key(s.key(), from, to);
            moved.raise(key, key == s.key() ? s.count : count_beyond(s.count, before.get(s.key())));
        }
        return moved;
    }

    template <class F>
    void split(std::size_t max_bytes, F& f) const {
        part_builder<slot_list, F> parts(room_after(max_bytes, 5), f);
        for (const auto s : all())
            parts.add(Slot::key_bytes + count_bytes(s.count),
                      [&](auto& part) { part.push_back(s.key(), s.count); });
        parts.flush();
    }

    void write(wire::writer& w) const {
        w.varint(size());
        for_stretches([&w](const key_type* keys, const count_type*, std::size_t n) {
            if (keys_are_a_block && n > 1) return w.raw(std::as_bytes(std::span(keys, n)));
            for (std::size_t i = 0; i < n; ++i) Slot{keys[i], {}}.put_key(w);
        });
        for_stretches([&w](const key_type*, const count_type* counts, std::size_t n) {
            for (std::size_t i = 0; i < n; ++i) put_count(w, counts[i]);
        });
    }

    void read(wire::reader& r) {
        const auto n = r.count(Slot::key_bytes + count_bytes(count_type{}),
                               sizeof(key_type) + sizeof(count_type));
        r.take_memory(n > storage::inline_slots ? wire::detail::block_memory : 0);
        if (paged()) slots_ = {};
        slots_.resize_for_overwrite(n);
        read_keys(r, {keys(), n});
        for (count_type& count : std::span(counts(), n)) get_count(r, count);
        for (std::size_t i = 1; r.ok() && i < n; ++i)
            if (keys()[i] <= keys()[i - 1]) r.fail(wire::errc::non_canonical);
    }

    // Most comparisons ask whether it is bottom.
    [[gnu::always_inline]] friend bool operator==(const slot_list& a, const slot_list& b) {
        return a.size() == b.size() && (a.empty() || a.same_slots(b));
    }

private:
    using storage = slot_storage<key_type, count_type>;
    using pages = typename storage::pages;

    /// Among so many, one more is put in without pages.
    static constexpr std::size_t few_keys = 2048;
    /// Whether the keys have the same bytes in memory as on the wire.
    static constexpr bool keys_are_a_block =
        std::same_as<key_type, replica_id> && wire::detail::little_endian;

    bool paged() const { return slots_.paged(); }
    pages* many() { return slots_.many(); }
    const pages* many() const { return slots_.many(); }
    key_type* keys() { return slots_.keys(); }
    const key_type* keys() const { return slots_.keys(); }
    count_type* counts() { return slots_.counts(); }
    const count_type* counts() const { return slots_.counts(); }

    /// A place as callers keep it.
    static typename pages::place place_in_pages(std::size_t place) {
        return {place / (pages::room + 1), place % (pages::room + 1)};
    }
    // Out of the way of what small states do all the time.
    [[gnu::noinline]] count_type get_outside(const key_type& key) const {
        if (!paged()) {
            const auto at = find(key);
            return at != slots_.size() && keys()[at] == key ? counts()[at] : count_type{};
        }
        const auto at = many()->find(key);
        return many()->holds(at) && many()->key(at) == key ? many()->value(at) : count_type{};
    }
    [[gnu::noinline]] void insert_among_many(std::size_t place, const key_type& key,
                                             const count_type& count) {
        if (paged()) return many()->insert(place_in_pages(place), key, count);
        to_pages();
        many()->insert(many()->find(key), key, count);
    }
    [[gnu::noinline]] count_type* slot_of_many(const key_type& key, std::size_t& place) {
        auto at = place_in_pages(place);
        if (!many()->holds(at) || !(many()->key(at) == key)) {
            at = many()->find(key);
            place = at.page * (pages::room + 1) + at.index;
            if (!many()->holds(at) || !(many()->key(at) == key)) return nullptr;
        }
        return &many()->value(at);
    }
    void to_pages() {
        slots_ = storage(
            pages(slots_.size(), [this](std::size_t from, std::size_t n, auto* keys, auto* counts) {
                copy_plain(slots_.keys() + from, n, keys);
                copy_plain(slots_.counts() + from, n, counts);
            }));
    }
    void to_columns() {
        if (!paged()) return;
        storage columns;
        columns.resize_for_overwrite(size());
        std::size_t from = 0;
        for_stretches([&](const key_type* keys, const count_type* counts, std::size_t n) {
            copy_plain(keys, n, columns.keys() + from);
            copy_plain(counts, n, columns.counts() + from);
            from += n;
        });
        slots_ = std::move(columns);
    }

    void read_keys(wire::reader& r, std::span<key_type> all) {
        if constexpr (keys_are_a_block) {
            const auto block = r.raw(all.size_bytes());
            std::copy(block.begin(), block.end(), std::as_writable_bytes(all).begin());
        } else {
            for (key_type& key : all) {
                Slot s;
                s.get_key(r);
                key = s.key();
            }
        }
    }

    /// Precondition: both have as many.
    bool same_slots(const slot_list& other) const {
        if (!paged() && !other.paged())
            return same_columns(other) && equal_plain(counts(), other.counts(), size());
        auto theirs = other.all().begin();
        for (const auto s : all()) {
            if (!(*theirs == s)) return false;
            ++theirs;
        }
        return true;
    }

    /// merge() unless both have the same keys in columns.
    [[gnu::noinline]] bool merge_lists(const slot_list& other) {
        if (paged() || other.paged()) [[unlikely]]
            return merge_pages(other);
        const bool few = other.size() * 8 < size() || size() + other.size() <= 8;
        return few ? merge_few(other) : merge_all(other);
    }
    /// Raises each slot of a short list: all of them or, if memory runs out, none.
    bool merge_few(const slot_list& other) {
        if (!paged() && size() + other.size() <= few_keys) {
            if (other.size() > 1) slots_.make_room(size() < 8 ? lacked(other) : other.size());
        } else if (other.size() > 1) {
            containers::column<key_type> fresh;
            for (const auto s : other.all())
                if (get(s.key()) == count_type{}) fresh.push_back(s.key());
            if (!fresh.empty()) {
                if (!paged()) to_pages();
                many()->make_room_for(fresh.size(), [&](std::size_t i) { return fresh[i]; });
            }
        }
        bool grew = false;
        for (const auto s : other.all()) grew |= raise(s.key(), s.count);
        return grew;
    }
    /// How many keys of the other one are not here.
    std::size_t lacked(const slot_list& other) const {
        std::size_t n = 0;
        for (const auto s : other.all()) n += get(s.key()) == count_type{} ? 1U : 0U;
        return n;
    }
    /// merge() where one of both is in pages.
    bool merge_pages(const slot_list& other) {
        if (other.size() * 8 < size()) return merge_few(other);
        to_columns();
        if (!other.paged()) return merge(other);
        if (same_keys(other)) {
            std::size_t from = 0;
            bool grew = false;
            other.for_stretches([&](const key_type*, const count_type* counts, std::size_t n) {
                grew |= raise_counts(slots_.counts() + from, counts, n);
                from += n;
            });
            return grew;
        }
        slot_list columns = other;
        columns.to_columns();
        return merge(columns);
    }

    /// The place of the first key not below `key`.
    std::size_t find(const key_type& key) const { return place_of(keys(), slots_.size(), key); }

    /// Whether they have the same keys. Precondition: both are in columns, and have as many.
    bool same_columns(const slot_list& other) const {
        if (slots_.size() > 4) return equal_plain(keys(), other.keys(), slots_.size());
        bool same = true; // not worth a call
        for (std::size_t i = 0; i < slots_.size(); ++i) same &= keys()[i] == other.keys()[i];
        return same;
    }
    /// Precondition: this one is in columns.
    bool same_keys(const slot_list& other) const {
        static_assert(std::has_unique_object_representations_v<key_type>);
        if (slots_.size() != other.size()) return false;
        const auto* mine = keys();
        bool same = true;
        other.for_stretches([&](const key_type* theirs, const count_type*, std::size_t n) {
            same = same && std::memcmp(mine, theirs, n * sizeof(key_type)) == 0;
            mine += n;
        });
        return same;
    }

    void push_back(const key_type& key, const count_type& count) {
        slots_.insert(slots_.size(), key, count);
    }

    static wire::digest version(const Slot& s) {
        if (s.count == count_type{}) return {};
        if constexpr (std::is_same_v<key_type, replica_id> &&
                      std::is_same_v<count_type, std::uint64_t>) {
            std::array<std::byte, 16> bytes{}; // as below, without the cost of a writer
            wire::detail::store_le(bytes.data(), s.key().value);
            wire::detail::store_le(bytes.data() + 8, s.count);
            return wire::content_digest(bytes);
        }
        return version_of([&](wire::writer& w) {
            s.put_key(w);
            put_version(w, s.count);
        });
    }

    bool merge_all(const slot_list& other) {
        slot_list all;
        all.slots_.resize_for_overwrite(slots_.size() + other.size());
        std::size_t merged = 0;
        bool grew = false;
        if constexpr (std::same_as<key_type, replica_id>) {
            const slot_merge<count_type> lanes({keys(), counts(), slots_.size()},
                                               {other.keys(), other.counts(), other.size()},
                                               all.keys(), all.counts());
            merged = lanes.size();
            grew = lanes.grew();
        } else {
            merged = merge_into(all, other, grew);
        }
        all.slots_.resize_for_overwrite(merged);
        *this = std::move(all);
        return grew;
    }

    std::size_t merge_into(slot_list& all, const slot_list& other, bool& grew) {
        std::size_t i = 0, j = 0, n = 0;
        for (; i < slots_.size() || j < other.size(); ++n) {
            const bool theirs =
                i == slots_.size() || (j < other.size() && !(keys()[i] < other.keys()[j]));
            const bool mine =
                j == other.size() || (i < slots_.size() && !(other.keys()[j] < keys()[i]));
            count_type count = mine ? counts()[i] : count_type{};
            all.keys()[n] = mine ? keys()[i] : other.keys()[j];
            if (theirs) grew |= raise_count(count, other.counts()[j++]);
            all.counts()[n] = count;
            i += mine ? 1U : 0U;
        }
        return n;
    }

    storage slots_;
};

} // namespace joinery::crdt::detail
