// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../containers/column.hpp"
#include "../../wire/hash.hpp"
#include "cell.hpp"
#include "leaf.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>

namespace joinery::merkle::detail {

/// A radix trie of records by position, sixteen ways a page, with a cell for every child.
///
/// State      pages of cells; leaves of up to leaf_max records in order.
/// Invariant  a cell is the sum of its records, whatever the history; a page has more than
///            leaf_min records; positions are distinct, so that no leaf at depth 16 is split. While
///            suspended, that holds for counts, the total's digest, and below `resumed_`.
/// Cost       a change O(depth) cells and one leaf; a sum over an interval O(depth) cells and at
///            most two leaves' records. Beside the records about 16 / leaf cells a key.
template <unsigned Width>
class trie {
public:
    using cell_type = cell<Width>;

    static constexpr std::size_t leaf_max = 512;
    static constexpr std::size_t leaf_min = leaf_max / 4;

    explicit trie(const wire::keyed_hasher& hasher) : hasher_(hasher) {}

    const wire::keyed_hasher& hasher() const { return hasher_; }
    const cell_type& total() const { return total_; }
    const estimator& estimate() const { return assert(!suspended_), estimate_; }
    std::size_t size() const { return size_; }

    const record* find(std::uint64_t position) const {
        const auto [records, depth] = prefetch(position);
        if (records == nullptr) return nullptr;
        const record* held = records->begin() + leaves::search(*records, position, depth);
        return held != records->end() && held->position == position ? held : nullptr;
    }
    /// Returns the leaf of the position, if any, and its depth.
    std::pair<const containers::column<record>*, unsigned> prefetch(std::uint64_t position) const {
        ref at = root_;
        unsigned depth = 0;
        for (; is_page(at); ++depth) at = pages_[index_of(at)].children[nibble(position, depth)];
        if (at == none) return {};
        const leaf& records = leaves_[at];
        const std::size_t middle =
            (std::max)(leaves::guess(records, position, depth), std::size_t{6});
        for (std::size_t i = 0; i < 4; ++i) // no branch waits for the leaf's size
            leaves::prefetch(records.data() + (std::min)(middle - 6 + 4 * i, records.size()));
        return {&records, depth};
    }

    /// From now on a change updates only counts and the digest of the total.
    void suspend() {
        suspended_ = true;
        resumed_ = 0;
        estimate_ = {};
    }
    /// Recomputes cells and deducts their records from `budget`; true once all are current.
    bool resume(std::size_t& budget) {
        const digest root = total_.sum;
        if (suspended_ && budget > 0) resume(root_, 0, total_, budget);
        total_.sum = root;
        return !suspended_;
    }

    /// Inserts or replaces; false if the very record was there.
    bool put(const record& fresh) {
        const path way = follow(fresh.position);
        leaf& records = leaves_[way.leaf];
        if (!suspended_) leaves::prefetch(records, fresh.position, way.depth);
        cell_type change;
        const std::uint32_t added = note(change, fresh, true);
        const std::size_t at = leaves::search(records, fresh.position, way.depth);
        if (at < records.size() && records[at].position == fresh.position) {
            const record old = records[at];
            records[at] = fresh;
            cell_type was;
            const std::uint32_t removed = note(was, old, false);
            change -= was;
            toggle_powers(change, way, std::array{added, removed});
            apply(way, change);
            return !(old == fresh);
        }
        ++size_;
        leaves::insert(records, at, fresh);
        toggle_powers(change, way, std::array{added});
        apply(way, change);
        if (records.size() > leaf_max && way.depth < 16) divide(way.leaf, way.depth);
        return true;
    }

    /// Adds each version to that at its position, with one pass over a leaf. Precondition: the
    /// records ascend; it is suspended, and has not begun to resume.
    void add_sorted(std::span<const record> rest) {
        assert(is_suspended(0));
        while (!rest.empty()) {
            const path way = follow(rest.front().position);
            const std::uint64_t last = way.position | low_bits(way.depth);
            std::size_t count = 1;
            while (count < rest.size() && rest[count].position <= last) ++count;
            const auto change =
                leaves::add<cell_type>(leaves_[way.leaf], rest.first(count), hasher_);
            size_ += change.count;
            apply(way, change);
            if (leaves_[way.leaf].size() > leaf_max && way.depth < 16) divide(way.leaf, way.depth);
            rest = rest.subspan(count);
        }
    }

    /// False if there was none.
    bool erase(std::uint64_t position) {
        const path way = follow(position);
        leaf& records = leaves_[way.leaf];
        const std::size_t at = leaves::search(records, position, way.depth);
        if (at == records.size() || records[at].position != position) {
            gather(way); // the way may have made an empty leaf
            return false;
        }
        cell_type was;
        const std::uint32_t removed = note(was, records[at], false);
        toggle_powers(was, way, std::array{removed});
        records.erase(records.begin() + static_cast<std::ptrdiff_t>(at));
        --size_;
        cell_type change;
        change -= was;
        apply(way, change);
        if (records.capacity() > 2 * records.size() + 16) records.shrink_to_fit();
        gather(way);
        return true;
    }

    void clear() {
        pages_.clear();
        leaves_.clear();
        free_pages_.clear();
        free_leaves_.clear();
        root_ = none;
        total_ = {};
        estimate_ = {};
        size_ = 0;
        suspended_ = false;
    }

    /// Replaces everything. Precondition: ascending by position, each once.
    void assign(std::span<const record> sorted) {
        clear();
        size_ = sorted.size();
        if (!sorted.empty()) root_ = build(sorted, 0, total_);
    }

    /// Calls cells(cell) for whole nodes and records(span) for parts of leaves, which together make
    /// up the interval.
    template <class Cells, class Records>
    void cover(std::uint64_t first, std::uint64_t last, const Cells& cells,
               const Records& records) const {
        if (root_ == none || last < first) return;
        if (first == 0 && last == ~std::uint64_t{0}) {
            cells(total_);
        } else {
            visit(root_, 0, first, last, cells, records, true);
        }
    }

    /// Calls f(record) by ascending position until it returns false; whether it never did.
    template <class F>
    bool for_each_while(std::uint64_t first, std::uint64_t last, F&& f) const {
        if (root_ == none || last < first) return true;
        const auto no_cells = [](const cell_type&) { return true; };
        return visit(
            root_, 0, first, last, no_cells,
            [&](std::span<const record> part) { return std::all_of(part.begin(), part.end(), f); },
            false);
    }

    /// Adds to `steps` how many records it had to look at.
    cell_type sum(std::uint64_t first, std::uint64_t last, std::size_t& steps) const {
        cell_type made;
        cover(
            first, last,
            [&](const cell_type& whole) {
                made += whole;
                return true;
            },
            [&](std::span<const record> part) {
                add_records(made, hasher_, part);
                steps += part.size();
                return true;
            });
        return made;
    }
    cell_type sum(std::uint64_t first, std::uint64_t last) const {
        std::size_t steps = 0;
        return sum(first, last, steps);
    }

    std::size_t count(std::uint64_t first, std::uint64_t last) const {
        std::size_t made = 0;
        cover(
            first, last,
            [&](const cell_type& whole) {
                made += whole.count;
                return true;
            },
            [&](std::span<const record> part) {
                made += part.size();
                return true;
            });
        return made;
    }

    /// Bytes held, the records' own included.
    std::size_t memory() const {
        std::size_t bytes = pages_.capacity() * sizeof(page) + leaves_.capacity() * sizeof(leaf);
        for (const leaf& each : leaves_) bytes += each.capacity() * sizeof(record);
        return bytes;
    }

private:
    using ref = std::uint32_t; // a leaf's number, or a page's with the top bit set
    using leaf = leaves::leaf;

    static constexpr ref none = 0xffffffffU;
    static constexpr ref page_bit = 0x80000000U;

    struct page {
        std::array<cell_type, 16> cells{};
        std::array<ref, 16> children{};
    };
    struct path {
        std::array<ref, 16> pages{}; // numbers of the pages above the leaf
        unsigned depth = 0;
        ref leaf = none;
        std::uint64_t position = 0;
    };

    static bool is_page(ref at) { return at != none && (at & page_bit) != 0; }
    static std::size_t index_of(ref at) { return at & ~page_bit; }
    static std::size_t nibble(std::uint64_t position, unsigned depth) {
        return wire::as_size((position >> (60 - 4 * depth)) & 15U);
    }
    // Those in which the positions below a node differ.
    static std::uint64_t low_bits(unsigned depth) {
        return depth >= 16 ? 0 : ~std::uint64_t{0} >> (4 * depth);
    }

    bool is_suspended(std::uint64_t position) const { return suspended_ && position >= resumed_; }
    // The element of a record goes into a cell, except for its powers, and into or out of the
    // estimator. Returns its short id.
    std::uint32_t note(cell_type& into, const record& of, bool plus) {
        const element one(hasher_, of);
        into.sum = one.leaf;
        into.count = 1;
        if (is_suspended(of.position)) return one.short_id;
        if constexpr (Width > 0) into.check = check_of(one.short_id);
        if (plus)
            estimate_.add(one);
        else
            estimate_.subtract(one);
        return one.short_id;
    }
    // In the field, adding and subtracting are the same. Two ids cost little more than one.
    void toggle_powers(cell_type& in, const path& way, std::span<const std::uint32_t> ids) {
        if (Width > 0 && !is_suspended(way.position))
            active_field().add_powers(ids.data(), ids.size(), in.powers.data(), Width);
    }

    // Precondition: `resumed_` lies in this node.
    void resume(ref at, unsigned depth, cell_type& sum, std::size_t& budget) {
        sum = {};
        if (is_page(at)) {
            page& here = pages_[index_of(at)];
            for (std::size_t each = nibble(resumed_, depth); each < 16 && budget > 0; ++each)
                resume(here.children[each], depth + 1, here.cells[each], budget);
            for (const cell_type& each : here.cells) sum += each;
            return;
        }
        if (at != none) {
            const record* next = leaves_[at].begin();
            add_records(sum, hasher_, leaves_[at], [&](const element& one) {
                if (next++->position >= resumed_) estimate_.add(one); // leaves may have been joined
            });
        }
        budget -= std::min<std::size_t>(budget, sum.count);
        resumed_ = (resumed_ | low_bits(depth)) + 1;
        suspended_ = resumed_ != 0;
    }

    path follow(std::uint64_t position) {
        path way;
        way.position = position;
        ref* at = &root_;
        while (is_page(*at)) {
            way.pages[way.depth] = *at;
            at = &pages_[index_of(*at)].children[nibble(position, way.depth)];
            ++way.depth;
        }
        if (*at == none) *at = new_leaf();
        way.leaf = *at;
        return way;
    }

    void apply(const path& way, const cell_type& change) {
        total_ += change;
        if (change.count == 0 && is_suspended(way.position)) return;
        for (unsigned depth = 0; depth < way.depth; ++depth) {
            pages_[index_of(way.pages[depth])].cells[nibble(way.position, depth)] += change;
        }
    }

    ref new_leaf() {
        if (!free_leaves_.empty()) {
            const ref made = free_leaves_.back();
            free_leaves_.pop_back();
            return made;
        }
        leaves_.emplace_back();
        return static_cast<ref>(leaves_.size() - 1);
    }

    ref new_page() {
        ref made = 0;
        if (free_pages_.empty()) {
            made = static_cast<ref>(pages_.size());
            pages_.emplace_back();
        } else {
            made = free_pages_.back();
            free_pages_.pop_back();
            pages_[made] = page{};
        }
        pages_[made].children.fill(none);
        return made | page_bit;
    }

    // Records that share a nibble at every depth make a chain of pages; it ends at depth 16.
    ref build(std::span<const record> sorted, unsigned depth, cell_type& sum) {
        if (sorted.size() <= leaf_max || depth == 16) {
            const ref made = new_leaf();
            leaves_[made].append(sorted.data(), sorted.data() + sorted.size());
            if (is_suspended(0))
                sum.count += static_cast<std::uint32_t>(sorted.size());
            else
                add_records(sum, hasher_, sorted, [&](const element& one) { estimate_.add(one); });
            return made;
        }
        const ref made = new_page();
        for (std::size_t each = 0; each < 16 && !sorted.empty(); ++each) {
            const auto end =
                std::partition_point(sorted.begin(), sorted.end(), [&](const record& held) {
                    return nibble(held.position, depth) <= each;
                });
            const auto size = static_cast<std::size_t>(end - sorted.begin());
            if (size > 0) {
                cell_type part;
                const ref child = build(sorted.first(size), depth + 1, part);
                pages_[index_of(made)].children[each] = child;
                pages_[index_of(made)].cells[each] = part;
                sum += part;
            }
            sorted = sorted.subspan(size);
        }
        return made;
    }

    void divide(ref full, unsigned depth) {
        const leaf records = std::move(leaves_[full]);
        leaves_[full] = leaf{};
        free_leaves_.push_back(full);
        const estimator kept = estimate_; // the records are in it already
        cell_type sum;
        const ref made = build(records, depth, sum);
        estimate_ = kept;
        *slot(records.front().position, depth) = made;
    }

    // Where the reference to the node at `depth` above a position is kept.
    ref* slot(std::uint64_t position, unsigned depth) {
        ref* at = &root_;
        for (unsigned above = 0; above < depth; ++above) {
            at = &pages_[index_of(*at)].children[nibble(position, above)];
        }
        return at;
    }

    // After an erasure: empty leaves vanish, and the highest page that got small is a leaf again.
    void gather(const path& way) {
        if (leaves_[way.leaf].empty()) {
            *slot(way.position, way.depth) = none;
            release_leaf(way.leaf);
        }
        for (unsigned depth = 0; depth < way.depth; ++depth) {
            const std::size_t held = depth == 0 ? size_
                                                : pages_[index_of(way.pages[depth - 1])]
                                                      .cells[nibble(way.position, depth - 1)]
                                                      .count;
            if (held > leaf_min) continue;
            leaf records;
            records.reserve(held);
            collect(way.pages[depth], records);
            ref& place = *slot(way.position, depth);
            place = none;
            if (!records.empty()) {
                const ref made = new_leaf();
                leaves_[made] = std::move(records);
                *slot(way.position, depth) = made;
            }
            return;
        }
    }

    void collect(ref from, leaf& into) {
        if (from == none) return;
        if (!is_page(from)) {
            into.append(leaves_[from].begin(), leaves_[from].end());
            release_leaf(from);
            return;
        }
        for (const ref child : pages_[index_of(from)].children) collect(child, into);
        free_pages_.push_back(static_cast<ref>(index_of(from)));
    }

    void release_leaf(ref at) {
        leaves_[at] = leaf{};
        free_leaves_.push_back(at);
    }

    // A child wholly inside the interval is given as a cell if `sums`, else by its records.
    template <class Cells, class Records>
    bool visit(ref at, unsigned depth, std::uint64_t first, std::uint64_t last, const Cells& cells,
               const Records& records, bool sums) const {
        if (at == none) return true;
        if (!is_page(at)) {
            const leaf& held = leaves_[at];
            const auto from = leaves::lower(held, first);
            const bool ends_here = !held.empty() && held.back().position > last;
            const auto to = ends_here ? leaves::lower(held, last + 1) : held.end();
            if (from >= to) return true;
            return records(std::span<const record>(from, to));
        }
        const page& here = pages_[index_of(at)];
        const unsigned shift = 60 - 4 * depth;
        const std::uint64_t span = (std::uint64_t{1} << shift) - 1;
        for (std::size_t each = nibble(first, depth); each <= nibble(last, depth); ++each) {
            if (here.children[each] == none) continue;
            const bool at_first = each == nibble(first, depth);
            const bool at_last = each == nibble(last, depth);
            const bool whole =
                (!at_first || (first & span) == 0) && (!at_last || (last & span) == span);
            if (whole && sums) {
                if (!cells(here.cells[each])) return false;
                continue;
            }
            // Beyond the edge nibbles the interval covers the child: its digits are all 0 or all f.
            if (!visit(here.children[each], depth + 1, at_first ? first : 0,
                       at_last ? last : ~std::uint64_t{0}, cells, records, sums))
                return false;
        }
        return true;
    }

    wire::keyed_hasher hasher_;
    containers::column<page> pages_;
    containers::column<leaf> leaves_;
    containers::column<ref> free_pages_, free_leaves_;
    ref root_ = none;
    cell_type total_;
    estimator estimate_;
    std::size_t size_ = 0;
    std::uint64_t resumed_ = 0;
    bool suspended_ = false;
};

} // namespace joinery::merkle::detail
