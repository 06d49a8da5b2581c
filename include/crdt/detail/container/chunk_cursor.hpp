// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../containers/prefetch.hpp"
#include "compare_keys.hpp"

#include <cstddef>
#include <iterator>
#include <type_traits>
#include <utility>

namespace joinery::crdt::detail {

/// The iterator of an ordered_chunks; `Owner` and `Slot` are both const, or neither.
///
/// State      an entry, the end of its chunk, and which chunk that is; null at the end.
template <class Owner, class Slot>
class chunk_cursor {
public:
    using iterator_category = std::forward_iterator_tag;
    using reference = decltype(*std::declval<Slot&>());
    using value_type = std::remove_cvref_t<reference>;
    using difference_type = std::ptrdiff_t;
    using pointer = std::remove_reference_t<reference>*;

    chunk_cursor() = default;
    operator chunk_cursor<const Owner, const Slot>() const
        requires(!std::is_const_v<Owner>)
    {
        chunk_cursor<const Owner, const Slot> same;
        same.at_ = at_;
        same.end_ = end_;
        same.in_ = in_;
        same.twig_ = twig_;
        same.chunk_ = chunk_;
        return same;
    }

    reference operator*() const { return **at_; }
    pointer operator->() const { return &**at_; }
    chunk_cursor& operator++() {
        if (++at_ == end_) next_chunk();
        return *this;
    }
    chunk_cursor operator++(int) {
        auto before = *this;
        ++*this;
        return before;
    }
    friend bool operator==(const chunk_cursor& a, const chunk_cursor& b) { return a.at_ == b.at_; }

    /// Goes on to the first entry whose key is not below `key`, or to the end.
    /// Cost: a comparison for each chunk that it passes, and a search in the last one.
    template <class Key>
    void skip_to(const Key& key) {
        if (at_ == nullptr || !below(*at_, key)) return;
        while (below(end_[-1], key)) {
            next_chunk();
            if (at_ == nullptr) return;
        }
        while (end_ - at_ > 4 && below(at_[3], key)) at_ += 4;
        while (below(*at_, key)) ++at_;
    }

private:
    friend std::remove_const_t<Owner>;
    template <class, class>
    friend class chunk_cursor;

    template <class Place>
    chunk_cursor(Owner& in, const Place& p) : in_(&in), twig_(p.twig), chunk_(p.chunk) {
        enter(p.index);
        if (at_ == end_) next_chunk();
    }
    [[gnu::always_inline]] static bool below(Slot& entry, const auto& key) {
        return detail::key_less((*entry).first, key);
    }
    void enter(std::size_t index) {
        auto* const first = in_->first_of(twig_, chunk_);
        at_ = first + index;
        end_ = first + in_->size_of(twig_, chunk_);
    }
    /// The processor foresees what lies behind in a chunk, but not where the next one begins.
    void next_chunk() {
        at_ = end_ = nullptr;
        if (!in_->tree_) return;
        const auto& twigs = in_->tree_->twigs;
        if (++chunk_ == twigs[twig_].chunks.size()) {
            chunk_ = 0;
            if (++twig_ == twigs.size()) return;
        }
        if (const auto& chunks = twigs[twig_].chunks; chunk_ + 1 < chunks.size()) {
            const auto* const next = reinterpret_cast<const char*>(chunks[chunk_ + 1].data());
            for (std::size_t line = 0; line < 8; ++line) containers::prefetch(next + 64 * line);
        }
        enter(0);
    }

    Slot* at_ = nullptr;
    Slot* end_ = nullptr;
    Owner* in_ = nullptr;
    std::size_t twig_ = 0;
    std::size_t chunk_ = 0;
};

} // namespace joinery::crdt::detail
