// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../container/plain_algorithms.hpp"
#include "../container/sorted_pages.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <new>
#include <stdexcept>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// Where a slot_list has its keys and counts. Counters come by the million, so the object is small.
///
/// State      a column of keys and one of counts, in the object itself or both in one block;
///            or pages, and then the columns are empty and cannot be changed.
/// Invariant  if a function throws, nothing has changed.
/// Cost       as std::vector; a move copies the object.
template <class Key, class Count>
class slot_storage {
    static_assert(std::is_trivially_copyable_v<Key> && std::is_trivially_copyable_v<Count>);
    static_assert(sizeof(Key) % alignof(Count) == 0);

public:
    /// With fewer, a map of counters that three replicas write merges at half the speed.
    static constexpr std::uint32_t inline_slots = sizeof(Key) + sizeof(Count) > 24 ? 2 : 3;
    /// Small ones, since a new key waits for the whole of its page to load.
    using pages = sorted_pages<Key, Count, 64>;

    // With `= default`, clang refuses `const g_counter c;`.
    slot_storage() noexcept {} // NOLINT(modernize-use-equals-default)
    explicit slot_storage(pages&& all) : room_(0) { at_.many = new pages(std::move(all)); }
    slot_storage(const slot_storage& other) : size_(other.size_), at_(other.at_) {
        if (!other.inside()) copy_outside(other);
    }
    slot_storage(slot_storage&& other) noexcept { take(other); }
    slot_storage& operator=(const slot_storage& other) {
        if (this == &other) return *this;
        if (paged() || other.paged() || other.size_ > room_) return *this = slot_storage(other);
        copy_plain(other.keys(), other.size_, keys());
        copy_plain(other.counts(), other.size_, counts());
        size_ = other.size_;
        return *this;
    }
    slot_storage& operator=(slot_storage&& other) noexcept {
        if (this == &other) return *this;
        release();
        take(other);
        return *this;
    }
    [[gnu::always_inline]] ~slot_storage() { release(); }

    bool inside() const { return room_ == inline_slots; }
    bool paged() const { return room_ == 0; }
    /// Precondition: paged().
    pages* many() { return at_.many; }
    const pages* many() const { return at_.many; }

    /// Of the columns. Precondition of keys() and counts(): there are no pages.
    std::size_t size() const { return size_; }
    Key* keys() { return inside() ? at_.few.keys : at_.block.keys; }
    const Key* keys() const { return inside() ? at_.few.keys : at_.block.keys; }
    Count* counts() { return inside() ? at_.few.counts : at_.block.counts; }
    const Count* counts() const { return inside() ? at_.few.counts : at_.block.counts; }

    /// So many more slots ask for no memory. As often as it is called, it costs O(1) amortised.
    void make_room(std::size_t more) {
        if (size_ + more > room_) move_to((std::max)(size_ + more, std::size_t{room_} * 2));
    }
    /// The caller writes the new slots, if any.
    void resize_for_overwrite(std::size_t n) {
        if (n > room_) move_to(n);
        size_ = static_cast<std::uint32_t>(n);
    }
    /// Becomes the one slot. Precondition: it is as it was constructed.
    void set_first(const Key& key, const Count& count) {
        at_.few.keys[0] = key;
        at_.few.counts[0] = count;
        size_ = 1;
    }
    void insert(std::size_t place, Key key, Count count) {
        make_room(1);
        copy_plain(keys() + place, size_ - place, keys() + place + 1);
        copy_plain(counts() + place, size_ - place, counts() + place + 1);
        keys()[place] = key;
        counts()[place] = count;
        ++size_;
    }

private:
    static constexpr std::size_t slot_bytes = sizeof(Key) + sizeof(Count);

    struct inline_columns {
        Key keys[inline_slots];
        Count counts[inline_slots];
    };
    struct columns {
        Key* keys; ///< the beginning of the block
        Count* counts;
    };
    union place_of_slots {
        inline_columns few{};
        columns block;
        pages* many;
    };

    void take(slot_storage& other) noexcept {
        size_ = std::exchange(other.size_, 0);
        room_ = std::exchange(other.room_, inline_slots);
        at_ = other.at_;
    }
    [[gnu::always_inline]] void release() noexcept {
        if (inside()) return;
        if (paged())
            drop(at_.many);
        else
            ::operator delete(at_.block.keys);
    }
    [[gnu::noinline]] static void drop(const pages* many) noexcept { delete many; }

    /// A block with a copy of the columns. Precondition: room >= size().
    columns copied(std::size_t room) const {
        if (room > UINT32_MAX || room > PTRDIFF_MAX / slot_bytes)
            throw std::length_error("a column is too long");
        void* const block = ::operator new(room * slot_bytes);
        void* const behind_keys = static_cast<Key*>(block) + room;
        const columns made{static_cast<Key*>(block), static_cast<Count*>(behind_keys)};
        copy_plain(keys(), size_, made.keys);
        copy_plain(counts(), size_, made.counts);
        return made;
    }
    [[gnu::noinline]] void move_to(std::size_t room) {
        const columns made = copied(room);
        release();
        at_.block = made;
        room_ = static_cast<std::uint32_t>(room);
    }
    [[gnu::noinline]] void copy_outside(const slot_storage& other) {
        if (other.paged()) {
            at_.many = new pages(*other.many());
            room_ = 0;
        } else if (size_ > inline_slots) {
            at_.block = other.copied(size_);
            room_ = size_;
        } else {
            at_.few = {};
            copy_plain(other.keys(), size_, at_.few.keys);
            copy_plain(other.counts(), size_, at_.few.counts);
        }
    }

    std::uint32_t size_ = 0;
    std::uint32_t room_ = inline_slots; ///< 0: pages
    place_of_slots at_;
};

} // namespace joinery::crdt::detail
