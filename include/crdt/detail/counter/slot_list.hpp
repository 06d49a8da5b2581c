// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/aside.hpp"
#include "../../../containers/column.hpp"
#include "../../entries.hpp"
#include "../container/place_of.hpp"
#include "../container/small_column.hpp"
#include "../container/sorted_pages.hpp"
#include "counts.hpp"
#include "signed_int128.hpp"
#include "slot_merge.hpp"

#include <algorithm>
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
/// of counts, both with inline room for a few. One more key among thousands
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
        if (many_) [[unlikely]]
            return get_of_many(key);
        const auto at = find(key);
        return at != keys_.size() && keys_[at] == key ? counts_[at] : count_type{};
    }

    /// The count under `key`, to be raised; null if there is none. `place` is where the key was
    /// last time, or anything, and becomes where it is or would be.
    [[gnu::always_inline]] count_type* slot_of(const key_type& key, std::size_t& place) {
        if (many_) [[unlikely]]
            return slot_of_many(key, place);
        if (place >= keys_.size() || !(keys_[place] == key)) {
            place = find(key);
            if (place == keys_.size() || !(keys_[place] == key)) return nullptr;
        }
        return &counts_[place];
    }

    /// Becomes one slot. Precondition: it is as it was constructed, and the count
    /// is not bottom.
    void set_first(const key_type& key, const count_type& count) {
        keys_.set_first(key);
        counts_.set_first(count);
    }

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
        if (!many_ && size() >= few_keys) to_pages();
        many_ ? many_->make_room(1) : make_room(1);
    }
    /// Puts a slot where slot_of() found none. Precondition: the count is not bottom.
    void insert(std::size_t place, const key_type& key, const count_type& count) {
        if (many_ || (keys_.size() >= few_keys && place != keys_.size())) [[unlikely]]
            return insert_among_many(key, count);
        make_room(1); // before either column changes
        keys_.insert(place, key);
        counts_.insert(place, count);
    }

    bool merge(const slot_list& other) {
        if (many_ || other.many_) [[unlikely]]
            return merge_pages(other);
        if (same_keys(other)) return raise_counts(counts_.data(), other.counts_.data(), size());
        return other.size() * 8 < size() ? merge_few(other) : merge_all(other);
    }

    bool leq(const slot_list& other) const {
        if (size() > other.size()) return false;
        if (many_ || other.many_ || size() * 8 < other.size()) {
            bool below = true;
            for (const auto s : all()) below = below && count_leq(s.count, other.get(s.key()));
            return below;
        }
        if (same_keys(other)) return counts_leq(counts_.data(), other.counts_.data(), size());
        std::size_t at = 0;
        for (std::size_t i = 0; i < size(); ++i) {
            while (at < other.size() && other.keys_[at] < keys_[i]) ++at;
            if (at == other.size() || !(other.keys_[at] == keys_[i])) return false;
            if (!count_leq(counts_[i], other.counts_[at])) return false;
        }
        return true;
    }

    slot_list difference(const slot_list& known) const {
        slot_list delta;
        if (many_ || known.many_) {
            for (const auto s : all())
                if (const auto rest = count_difference(s.count, known.get(s.key()));
                    !(rest == count_type{}))
                    delta.push_back(s.key(), rest);
            return delta;
        }
        std::size_t place = 0;
        for (std::size_t i = 0; i < size(); ++i) {
            ++place; // where the key is if both have the same
            if (place > i + 1 || place - 1 >= known.size() || !(known.keys_[place - 1] == keys_[i]))
                place = known.find(keys_[i]) + 1;
            const bool there = place <= known.size() && known.keys_[place - 1] == keys_[i];
            const auto rest =
                count_difference(counts_[i], there ? known.counts_[place - 1] : count_type{});
            if (!(rest == count_type{})) delta.push_back(keys_[i], rest);
        }
        return delta;
    }

    std::size_t size() const { return many_ ? many_->size() : keys_.size(); }
    bool empty() const { return size() == 0; }

    /// Calls f(keys, counts, n) for stretches of all slots, in order.
    template <class F>
    void for_stretches(F f) const {
        if (!many_) return f(keys_.data(), counts_.data(), keys_.size());
        for (const auto& p : many_->pages()) f(p->keys, p->values, p->size);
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
                if (in_->many_) {
                    if (page == in_->many_->pages().size()) return;
                    const auto& p = *in_->many_->pages()[page];
                    key_ = p.keys;
                    count_ = p.values;
                    end_ = key_ + p.size;
                } else if (page == 0 && !in_->keys_.empty()) {
                    key_ = in_->keys_.begin();
                    count_ = in_->counts_.begin();
                    end_ = in_->keys_.end();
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
        for (const auto s : all()) s.put_key(w);
        for (const auto s : all()) put_count(w, s.count);
    }

    void read(wire::reader& r) {
        const auto n = r.count(Slot::key_bytes + count_bytes(count_type{}),
                               sizeof(key_type) + sizeof(count_type));
        r.take_memory(n > inline_slots ? 2 * wire::detail::block_memory : 0);
        many_.reset();
        keys_.resize(n);
        counts_.resize(n);
        for (auto& key : keys_) {
            Slot s;
            s.get_key(r);
            key = s.key();
        }
        for (auto& count : counts_) get_count(r, count);
        for (std::size_t i = 1; r.ok() && i < n; ++i)
            if (keys_[i] <= keys_[i - 1]) r.fail(wire::errc::non_canonical);
    }

    friend bool operator==(const slot_list& a, const slot_list& b) {
        if (!a.many_ && !b.many_) return a.keys_ == b.keys_ && a.counts_ == b.counts_;
        if (a.size() != b.size()) return false;
        auto other = b.all().begin();
        for (const auto s : a.all()) {
            if (!(*other == s)) return false;
            ++other;
        }
        return true;
    }

private:
    using pages = sorted_pages<key_type, count_type>;

    static constexpr std::size_t inline_slots = sizeof(Slot) > 24 ? 2 : 4;
    /// Among so many, one more is put in without pages.
    static constexpr std::size_t few_keys = 2048;

    /// A place as callers keep it.
    static typename pages::place place_in_pages(std::size_t place) {
        return {place / (pages::room + 1), place % (pages::room + 1)};
    }
    // Out of the way of what small states do all the time.
    [[gnu::noinline]] count_type get_of_many(const key_type& key) const {
        const auto at = many_->find(key);
        return many_->holds(at) && many_->key(at) == key ? many_->value(at) : count_type{};
    }
    [[gnu::noinline]] void insert_among_many(const key_type& key, const count_type& count) {
        if (!many_) to_pages();
        many_->insert(many_->find(key), key, count);
    }
    [[gnu::noinline]] count_type* slot_of_many(const key_type& key, std::size_t& place) {
        auto at = place_in_pages(place);
        if (!many_->holds(at) || !(many_->key(at) == key)) {
            at = many_->find(key);
            place = at.page * (pages::room + 1) + at.index;
            if (!many_->holds(at) || !(many_->key(at) == key)) return nullptr;
        }
        return &many_->value(at);
    }
    void to_pages() {
        many_ =
            pages(keys_.size(), [this](std::size_t from, std::size_t n, auto* keys, auto* counts) {
                copy_plain(keys_.data() + from, n, keys);
                copy_plain(counts_.data() + from, n, counts);
            });
        keys_ = {};
        counts_ = {};
    }
    void to_columns() {
        if (!many_) return;
        keys_.reserve(many_->size());
        counts_.reserve(many_->size());
        for_stretches([this](const key_type* keys, const count_type* counts, std::size_t n) {
            const auto from = keys_.size();
            keys_.resize_for_overwrite(from + n);
            counts_.resize_for_overwrite(from + n);
            copy_plain(keys, n, keys_.data() + from);
            copy_plain(counts, n, counts_.data() + from);
        });
        many_.reset();
    }

    void make_room(std::size_t more) {
        keys_.make_room(more);
        counts_.make_room(more);
    }
    /// Raises each slot of a short list: all of them or, if memory runs out, none.
    bool merge_few(const slot_list& other) {
        if (size() + other.size() <= few_keys) {
            if (other.size() > 1) make_room(other.size());
        } else if (other.size() > 1) {
            containers::column<key_type> fresh;
            for (const auto s : other.all())
                if (get(s.key()) == count_type{}) fresh.push_back(s.key());
            if (!fresh.empty()) {
                if (!many_) to_pages();
                many_->make_room_for(fresh.size(), [&](std::size_t i) { return fresh[i]; });
            }
        }
        bool grew = false;
        for (const auto s : other.all()) grew |= raise(s.key(), s.count);
        return grew;
    }
    /// merge() where one of both is in pages.
    bool merge_pages(const slot_list& other) {
        if (other.size() * 8 < size()) return merge_few(other);
        to_columns();
        if (!other.many_) return merge(other);
        if (same_keys(other)) {
            std::size_t from = 0;
            bool grew = false;
            other.for_stretches([&](const key_type*, const count_type* counts, std::size_t n) {
                grew |= raise_counts(counts_.data() + from, counts, n);
                from += n;
            });
            return grew;
        }
        slot_list columns = other;
        columns.to_columns();
        return merge(columns);
    }

    /// The place of the first key not below `key`.
    std::size_t find(const key_type& key) const {
        return place_of(keys_.data(), keys_.size(), key);
    }

    /// Precondition: this one is in columns.
    bool same_keys(const slot_list& other) const {
        static_assert(std::has_unique_object_representations_v<key_type>);
        if (keys_.size() != other.size()) return false;
        const auto* mine = keys_.data();
        bool same = true;
        other.for_stretches([&](const key_type* theirs, const count_type*, std::size_t n) {
            same = same && std::memcmp(mine, theirs, n * sizeof(key_type)) == 0;
            mine += n;
        });
        return same;
    }

    void push_back(const key_type& key, const count_type& count) {
        keys_.push_back(key);
        counts_.push_back(count);
    }

    static wire::digest version(const Slot& s) {
        if (s.count == count_type{}) return {};
        return version_of([&](wire::writer& w) {
            s.put_key(w);
            put_version(w, s.count);
        });
    }

    bool merge_all(const slot_list& other) {
        slot_list all;
        all.keys_.resize_for_overwrite(keys_.size() + other.size());
        all.counts_.resize_for_overwrite(keys_.size() + other.size());
        std::size_t merged = 0;
        bool grew = false;
        if constexpr (std::same_as<key_type, replica_id>) {
            const slot_merge<count_type> lanes(
                {keys_.data(), counts_.data(), keys_.size()},
                {other.keys_.data(), other.counts_.data(), other.size()}, all.keys_.data(),
                all.counts_.data());
            merged = lanes.size();
            grew = lanes.grew();
        } else {
            merged = merge_into(all, other, grew);
        }
        all.keys_.resize(merged);
        all.counts_.resize(merged);
        *this = std::move(all);
        return grew;
    }

    std::size_t merge_into(slot_list& all, const slot_list& other, bool& grew) {
        std::size_t i = 0, j = 0, n = 0;
        for (; i < keys_.size() || j < other.size(); ++n) {
            const bool theirs =
                i == keys_.size() || (j < other.size() && !(keys_[i] < other.keys_[j]));
            const bool mine =
                j == other.size() || (i < keys_.size() && !(other.keys_[j] < keys_[i]));
            count_type count = mine ? counts_[i] : count_type{};
            all.keys_[n] = mine ? keys_[i] : other.keys_[j];
            if (theirs) grew |= raise_count(count, other.counts_[j++]);
            all.counts_[n] = count;
            i += mine ? 1U : 0U;
        }
        return n;
    }

    small_column<key_type, inline_slots> keys_;
    small_column<count_type, inline_slots> counts_;
    containers::aside<pages> many_; ///< instead of the columns
};

} // namespace joinery::crdt::detail
