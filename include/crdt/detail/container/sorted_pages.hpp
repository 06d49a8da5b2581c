// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/column.hpp"
#include "../../../containers/prefetch.hpp"
#include "place_of.hpp"

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <utility>

namespace joinery::crdt::detail {

/// Plain keys and values in order, in pages of one size: one more moves aside what is in its page,
/// however many there are.
///
/// State      pages, none of them empty, with the key that each begins with; spare pages.
/// Cost       find O(log n); insert and erase the same, plus a page; a copy O(n).
template <class Key, class Value, std::size_t Room = 128>
class sorted_pages {
public:
    static constexpr std::size_t room = Room;

    struct page {
        std::size_t size = 0;
        Key keys[room];
        Value values[room];
    };
    struct place {
        std::size_t page = 0;
        std::size_t index = 0;
    };

    sorted_pages() = default;
    sorted_pages(const sorted_pages& other) : sorted_pages() {
        firsts_ = other.firsts_;
        size_ = other.size_;
        pages_.reserve(other.pages_.size());
        for (const page* each : other.pages_) pages_.push_back(new page(*each));
    }
    /// Of n values: fill(from, size, keys, values) writes some of them, which are in order.
    template <class Fill>
    sorted_pages(std::size_t n, Fill fill) : sorted_pages() {
        size_ = n;
        firsts_.reserve(n / most_filled + 1);
        pages_.reserve(n / most_filled + 1);
        for (std::size_t from = 0; from < n; from += most_filled) {
            page& here = *pages_.push_back(new page);
            here.size = (std::min)(most_filled, n - from);
            fill(from, here.size, here.keys, here.values);
            firsts_.push_back(here.keys[0]);
        }
    }
    sorted_pages(sorted_pages&&) noexcept = default;
    sorted_pages& operator=(const sorted_pages&) = delete;
    sorted_pages& operator=(sorted_pages&&) = delete;
    ~sorted_pages() {
        for (const page* each : pages_) delete each;
        for (const page* each : spare_) delete each;
    }

    std::size_t size() const { return size_; }
    const containers::column<page*>& pages() const { return pages_; }
    const Key& key(const place& at) const { return pages_[at.page]->keys[at.index]; }
    Value& value(const place& at) { return pages_[at.page]->values[at.index]; }
    const Value& value(const place& at) const { return pages_[at.page]->values[at.index]; }

    /// Whether there is something at a place: find() may give the end of a page.
    bool holds(const place& at) const {
        return at.page < pages_.size() && at.index < pages_[at.page]->size;
    }
    /// Where the first key is that is not below another one, or where that belongs.
    place find(const Key& key) const {
        if (pages_.empty()) return {};
        auto n = place_of(firsts_.data(), firsts_.size(), key);
        if (n != 0 && (n == firsts_.size() || key < firsts_[n])) --n;
        const page& here = *pages_[n];
        fetch(here);
        return {n, searched_place(here.keys, here.size, key)};
    }

    /// Puts a key where find() says that it belongs. If memory runs out, nothing has changed.
    void insert(place at, const Key& key, const Value& value) {
        if (pages_.empty()) {
            make_room(1);
            add_page(0, key);
        } else if (pages_[at.page]->size == room) {
            at = part(at, key);
        }
        page& here = *pages_[at.page];
        copy(here, at.index, here.size, here, at.index + 1);
        here.keys[at.index] = key;
        here.values[at.index] = value;
        ++here.size;
        ++size_;
        renew(at.page);
    }
    /// Another key, which belongs between the same two.
    void respell(const place& at, const Key& key) {
        pages_[at.page]->keys[at.index] = key;
        renew(at.page);
    }
    void erase(const place& at) noexcept {
        page& here = *pages_[at.page];
        copy(here, at.index + 1, here.size, here, at.index);
        --here.size;
        --size_;
        if (at.page + 1 < pages_.size() && here.size + pages_[at.page + 1]->size <= room / 2)
            join(at.page);
        else if (at.page != 0 && here.size + pages_[at.page - 1]->size <= room / 2)
            join(at.page - 1);
        else if (here.size == 0)
            drop_page(at.page);
        else
            renew(at.page);
    }

    /// Asks for the memory of n insertions of ascending keys, of which `key_at(i)` is the i-th.
    template <class KeyAt>
    void make_room_for(std::size_t n, KeyAt key_at) {
        std::size_t needed = pages_.empty() ? 1 + n / (room / 4) : 0;
        for (std::size_t i = 0; i < n && !pages_.empty();) {
            const auto here = find(key_at(i)).page;
            const auto from = i;
            do ++i;
            while (i < n && (here + 1 == pages_.size() || key_at(i) < firsts_[here + 1]));
            if (pages_[here]->size + (i - from) > room) needed += 1 + (i - from) / (room / 4);
        }
        make_room(needed);
    }
    /// Asks for the memory of so many new pages; any insertion makes one at most.
    void make_room(std::size_t pages) {
        grow(pages_, pages_.size() + pages);
        grow(firsts_, firsts_.size() + pages);
        spare_.reserve(pages);
        while (spare_.size() < pages) spare_.push_back(new page);
    }

private:
    /// As made of many values, pages have room for some more.
    static constexpr std::size_t most_filled = room / 8 * 7;

    template <class T>
    static void grow(containers::column<T>& all, std::size_t n) {
        if (n > all.capacity()) all.reserve((std::max)(n, 2 * all.capacity()));
    }

    /// Starts to load a page: looking for a key would wait for one part of it after the other.
    static void fetch(const page& wanted) { containers::prefetch_object(&wanted); }

    /// Copies first..last of one page to a place in it, or in another one.
    static void copy(const page& from, std::size_t first, std::size_t last, page& to,
                     std::size_t at) {
        std::memmove(to.keys + at, from.keys + first, (last - first) * sizeof(Key));
        std::memmove(to.values + at, from.values + first, (last - first) * sizeof(Value));
    }

    void renew(std::size_t n) { firsts_[n] = pages_[n]->keys[0]; }

    /// Precondition: make_room(1).
    void add_page(std::size_t n, const Key& first) {
        pages_.insert(pages_.begin() + n, spare_.back());
        spare_.pop_back();
        firsts_.insert(firsts_.begin() + n, first);
    }
    void drop_page(std::size_t n) noexcept {
        delete pages_[n];
        pages_.erase(pages_.begin() + n);
        firsts_.erase(firsts_.begin() + n);
    }
    void join(std::size_t left) noexcept {
        share(left, pages_[left]->size + pages_[left + 1]->size);
        drop_page(left + 1);
        renew(left);
    }

    /// Moves values between a page and the next, so that the first has `kept`.
    void share(std::size_t left, std::size_t kept) noexcept {
        page &a = *pages_[left], &b = *pages_[left + 1];
        if (kept < a.size) {
            copy(b, 0, b.size, b, a.size - kept);
            copy(a, kept, a.size, b, 0);
        } else {
            copy(b, 0, kept - a.size, a, a.size);
            copy(b, kept - a.size, b.size, b, 0);
        }
        b.size = a.size + b.size - kept;
        a.size = kept;
    }

    /// Makes room in a full page, and returns where its place is then. A neighbour takes some if it
    /// can, which keeps pages about 80 % full; but make_room_for() counts on pages that split.
    place part(place at, const Key& key) {
        const auto has_room = [&](std::size_t n) {
            return spare_.empty() && n < pages_.size() && pages_[n]->size <= most_filled;
        };
        if (has_room(at.page - 1)) {
            at = {at.page - 1, pages_[at.page - 1]->size + at.index};
        } else if (!has_room(at.page + 1)) {
            if (spare_.empty()) make_room(1);
            add_page(at.page + 1, key);
            // Where keys only ascend, pages stay full.
            if (at.page + 2 == pages_.size() && at.index == room) return {at.page + 1, 0};
        }
        const auto kept = (pages_[at.page]->size + pages_[at.page + 1]->size) / 2;
        share(at.page, kept);
        renew(at.page + 1);
        return at.index <= kept ? at : place{at.page + 1, at.index - kept};
    }

    containers::column<Key> firsts_;
    containers::column<page*>
        pages_; ///< owned; thousands of plain pointers are moved aside at once
    containers::column<page*> spare_;
    std::size_t size_ = 0;
};

} // namespace joinery::crdt::detail
