// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "prefix_sums.hpp"
#include "sequence_leaf.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <new>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// All elements of a large sequence in order.
///
/// State      leaves, and the sums of their sizes.
/// Invariant  no leaf is empty. The shape does not show.
/// Cost       find O(log n); insert and erase the same plus the size of a leaf, and when a leaf
///            comes or goes, a few instructions for each leaf behind it.
template <class Items>
class sequence_leaves {
public:
    using leaf = sequence_leaf<Items>;
    using piece = typename Items::piece;
    using size_type = typename Items::size_type;

    /// Between two elements: a leaf and a gap in it, at its start only in the first one.
    struct gap {
        std::size_t leaf = 0;
        typename sequence_leaf<Items>::gap in;
    };

    sequence_leaves() = default;
    sequence_leaves(const sequence_leaves& other) : sums_(other.sums_), size_(other.size_) {
        all_.reserve(other.all_.size());
        for (const auto& each : other.all_) all_.push_back(std::make_unique<leaf>(*each));
    }
    sequence_leaves& operator=(const sequence_leaves&) = delete;
    ~sequence_leaves() = default;

    const std::vector<std::unique_ptr<leaf>>& all() const { return all_; }
    const size_type& size() const { return size_; }

    sequence_place before(const gap& at) const {
        return all_.empty() ? sequence_place{} : all_[at.leaf]->before(at.in);
    }
    sequence_place after(const gap& at) const {
        if (all_.empty()) return {};
        const auto next = all_[at.leaf]->after(at.in);
        return next || at.leaf + 1 == all_.size() ? next : all_[at.leaf + 1]->front();
    }
    /// The number of elements before a gap.
    std::size_t elements_before(const gap& at) const {
        if (all_.empty()) return 0;
        std::size_t n = sums_.before(at.leaf).count + at.in.in;
        for (std::size_t i = 0; i < at.in.run; ++i) n += all_[at.leaf]->runs()[i].count;
        return n;
    }

    /// The gap behind so many elements. Precondition: they are here.
    gap gap_behind(std::size_t elements) const {
        if (all_.empty()) return {};
        const auto at = sums_.find(&size_type::count, elements);
        return {at, all_[at]->gap_behind(elements)};
    }
    /// The leaf where a unit lies, and which unit it is there.
    std::pair<const leaf*, std::size_t> leaf_of(std::size_t size_type::* unit, std::size_t offset,
                                                size_type& before) const {
        const auto at = sums_.find(unit, offset);
        before = sums_.before(at);
        return {all_[at].get(), offset};
    }
    /// The gap before the first element for which `before` is false.
    template <class Before>
    gap find(Before before) const {
        const auto behind = std::partition_point(
            all_.begin(), all_.end(), [&](const auto& each) { return before(each->front()); });
        if (behind == all_.begin()) return {};
        return {static_cast<std::size_t>(behind - all_.begin()) - 1, (*(behind - 1))->find(before)};
    }

    /// Puts elements of one run, of at most Items::room / 2 units, into a gap, which is then behind
    /// them. If memory runs out, they are not here.
    void insert(gap& at, const sequence_place& first, piece added, std::uint32_t n) {
        holes_ = 0; // if a join has failed
        while (all_.empty() || !all_[at.leaf]->has_room(added.size())) find_room(at, added.size());
        const auto old = all_[at.leaf]->size();
        try {
            all_[at.leaf]->insert(at.in, first, added, n);
        } catch (...) {
            if (all_[at.leaf]->empty()) drop(at.leaf, at.leaf + 1);
            throw;
        }
        auto more = all_[at.leaf]->size();
        more -= old;
        size_ += more;
        sums_.add(at.leaf, more);
    }

    /// See sequence_leaf::lengthen.
    void lengthen(gap& at, piece added) {
        all_[at.leaf]->lengthen(at.in, added);
        size_ += Items::keystroke;
        sums_.add(at.leaf, Items::keystroke);
    }

    /// Erasing n elements behind a gap will then ask for no memory.
    void make_room(const gap& at, std::size_t n) {
        for (auto i = at.leaf; i < all_.size(); ++i) {
            all_[i]->make_room(4);
            const auto here = all_[i]->size().count;
            if (here >= n) {
                if (i + 1 < all_.size()) all_[i + 1]->make_room(4);
                return;
            }
            n -= here;
        }
    }
    /// The same for one of several erasures. Until made_hole() was called for each, no leaves are
    /// joined, which would lose their room.
    void expect_hole(const gap& at) {
        all_[at.leaf]->expect_hole();
        ++holes_;
    }
    void make_room_to_erase(const gap& at) { all_[at.leaf]->make_room_to_erase(at.in); }
    void made_hole() noexcept { holes_ -= holes_ != 0 ? 1 : 0; }

    /// Takes out n elements behind a gap, which stays where they were.
    void erase(gap& at, std::size_t n) noexcept {
        const auto first = at.leaf;
        for (auto i = first; n != 0; ++i) {
            static constexpr typename leaf::gap start{};
            const auto& in = i == first ? at.in : start;
            const auto& runs = all_[i]->runs();
            std::size_t here = runs[in.run].count - in.in;
            for (auto run = in.run + 1; here < n && run < runs.size(); ++run)
                here += runs[run].count;
            here = (std::min)(here, n);
            if (here == 0) continue;
            const auto old = all_[i]->size();
            all_[i]->erase(in, static_cast<std::uint32_t>(here));
            auto less = all_[i]->size();
            less -= old; // modulo 2^64
            size_ += less;
            sums_.add(i, less);
            n -= here;
        }
        tend(at);
    }

    /// To be called after changes, before anything is found by an offset.
    void settle() noexcept { sums_.settle(); }

private:
    static std::ptrdiff_t offset(std::size_t n) { return static_cast<std::ptrdiff_t>(n); }

    /// Behind a full leaf the next one or a new one, else a new one with the half of it.
    void find_room(gap& at, std::size_t units) {
        const bool behind = all_.empty() || !all_[at.leaf]->after(at.in);
        const auto next = all_.empty() ? 0 : at.leaf + 1;
        if (behind && next < all_.size() && all_[next]->has_room(units)) {
            at = {next, {}};
            return;
        }
        sums_.reserve(std::bit_ceil(all_.size() + 1));
        all_.reserve(std::bit_ceil(all_.size() + 1));
        auto made = std::make_unique<leaf>();
        if (behind) {
            put(next, std::move(made));
            at = {next, {}};
        } else {
            const auto elements = [&] {
                std::size_t n = at.in.in;
                for (std::size_t i = 0; i < at.in.run; ++i) n += all_[at.leaf]->runs()[i].count;
                return n;
            }();
            all_[at.leaf]->split_into(*made);
            const auto left = all_[at.leaf]->size().count;
            put(at.leaf + 1, std::move(made));
            sums_.set(at.leaf, all_[at.leaf]->size());
            if (elements > left)
                at = {at.leaf + 1, all_[at.leaf + 1]->gap_behind(elements - left)};
            else
                at.in = all_[at.leaf]->gap_behind(elements);
        }
    }
    /// Precondition: there is room for one more.
    void put(std::size_t at, std::unique_ptr<leaf> added) noexcept {
        sums_.insert(at, added->size());
        all_.insert(all_.begin() + offset(at), std::move(added));
    }
    void drop(std::size_t from, std::size_t to) noexcept {
        sums_.erase(from, to);
        all_.erase(all_.begin() + offset(from), all_.begin() + offset(to));
    }

    /// Drops leaves that are empty around a gap, and joins small ones.
    void tend(gap& at) noexcept {
        auto end = at.leaf;
        while (end < all_.size() && (end == at.leaf || all_[end]->empty())) ++end;
        const auto from = at.leaf + (all_[at.leaf]->empty() ? 0U : 1U);
        if (from != end) drop(from, end);
        if (all_.empty() || (from == 0 && at.leaf == 0)) return void(at = {});
        if (from == at.leaf) { // the gap is behind what was before the leaf
            --at.leaf;
            at.in = all_[at.leaf]->gap_behind(all_[at.leaf]->size().count);
        }
        if (holes_ == 0 && at.leaf + 1 < all_.size() &&
            all_[at.leaf]->can_take(*all_[at.leaf + 1])) {
            try {
                all_[at.leaf]->take(*all_[at.leaf + 1]);
                drop(at.leaf + 1, at.leaf + 2);
                sums_.set(at.leaf, all_[at.leaf]->size());
            } catch (const std::bad_alloc&) { // they stay apart
            }
        }
    }

    std::vector<std::unique_ptr<leaf>> all_;
    prefix_sums<size_type> sums_;
    size_type size_;
    std::size_t holes_ = 0;
};

} // namespace joinery::crdt::detail
