// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../../wire/reader.hpp"
#include "../../../wire/writer.hpp"
#include "../container/small_column.hpp"
#include "register_block.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <numeric>
#include <span>
#include <utility>

namespace joinery::crdt::detail {

/// The registers of a hyperloglog, which has room for `Count` blocks of them.
///
/// State      the blocks with a register that is not 0, and their indexes, in order. One block, as
///            a delta has it, stands in the object itself.
/// Invariant  if a change throws, nothing has changed.
template <std::size_t Count, std::uint8_t MaxRank>
class register_blocks {
    using block = register_block;

public:
    std::size_t size() const { return blocks_.size(); }
    std::span<const block> blocks() const { return {blocks_.data(), size()}; }
    /// Calls f(index, block) in order.
    template <class F>
    void for_each(F f) const {
        const block* next = blocks_.data();
        for (const std::size_t index : indexes_) f(index, *next++);
    }
    const block* find(std::size_t index) const {
        if (has_all()) return &blocks_[index];
        const std::size_t at = place(index);
        return is_at(at, index) ? &blocks_[at] : nullptr;
    }

    /// Precondition: the index is above all others, and the block is not empty.
    void append(std::size_t index, const block& added) { insert(size(), index, added); }

    /// Raises one register to at least `rank`; true if it grew.
    bool raise(std::size_t number, std::uint8_t rank) {
        if (rank <= floor_) return false;
        const std::size_t index = number / block::size, offset = number % block::size;
        const std::size_t at = place(index);
        if (!is_at(at, index))
            insert(at, index, block(offset, rank));
        else if (blocks_[at].rank(offset) < rank)
            blocks_[at].set(offset, rank);
        else
            return false;
        raise_floor();
        return true;
    }
    /// Whether raise() would change nothing.
    bool has(std::size_t number, std::uint8_t rank) const {
        if (rank <= floor_) return true;
        const block* const found = find(number / block::size);
        return found != nullptr && found->rank(number % block::size) >= rank;
    }

    bool merge(const register_blocks& other) {
        bool grew = !has_all() && add_missing(other);
        block* const mine = blocks_.data();
        const block* theirs = other.blocks_.data();
        const bool is_whole = has_all();
        std::size_t next = 0;
        for (const std::size_t index : other.indexes_) {
            next = is_whole ? index : place(index, next);
            grew |= mine[next++].raise(*theirs++);
        }
        if (grew) raise_floor();
        return grew;
    }

    /// Writes the blocks, without their number.
    [[gnu::flatten]] void write(wire::writer& w) const {
        const auto is_dense = [](const block& each) { return each.dense(); };
        if (has_all() && (floor_ != 0 || std::all_of(blocks_.begin(), blocks_.end(), is_dense)))
            return w.raw(std::as_bytes(blocks()));
        std::array<std::byte, 2048> buffer;
        const std::byte* const limit =
            buffer.data() + buffer.size() - wire::max_varint - block::write_room;
        std::byte* end = buffer.data();
        std::size_t next = 0;
        for_each([&](std::size_t index, const block& each) {
            if (end > limit) w.raw({buffer.data(), std::exchange(end, buffer.data())});
            end = each.write(end + wire::store_varint(end, index - next));
            next = index + 1;
        });
        w.raw({buffer.data(), end});
    }
    /// Replaces the blocks with n others. After a failure or an exception, the caller must drop
    /// this object. Precondition: n <= Count.
    [[gnu::flatten]] void read(wire::reader& r, std::size_t n) {
        floor_ = 0;
        above_floor_ = 0;
        blocks_.resize_for_overwrite(n);
        indexes_.resize_for_overwrite(n);
        if (has_all() && read_dense(r)) return;
        block* to = blocks_.data();
        std::size_t next = 0;
        for (std::uint16_t& index : indexes_) {
            const std::uint64_t skipped = r.varint();
            if (skipped >= Count - next) return r.fail(wire::errc::bad_value);
            index = static_cast<std::uint16_t>(next + skipped);
            next = std::size_t{index} + 1;
            *to++ = block::read(r, MaxRank);
        }
    }

    friend bool operator==(const register_blocks& a, const register_blocks& b) {
        return a.indexes_ == b.indexes_ && a.blocks_ == b.blocks_;
    }

private:
    bool has_all() const { return size() == Count; }
    bool is_at(std::size_t at, std::size_t index) const {
        return at != size() && indexes_[at] == index;
    }
    /// Where a block is or belongs. The search has no branches, which hashes would mispredict.
    std::size_t place(std::size_t index) const {
        if (has_all()) return index;
        if (size() == 0) return 0;
        const std::uint16_t* at = indexes_.data();
        for (std::size_t n = size(); n > 1; n -= n / 2) at += at[n / 2] <= index ? n / 2 : 0;
        return static_cast<std::size_t>(at - indexes_.data()) + (*at < index ? 1 : 0);
    }
    /// The same where it is likely to be at `guess`.
    std::size_t place(std::size_t index, std::size_t guess) const {
        return is_at(guess, index) ? guess : place(index);
    }

    /// It grows in small steps, since a map may hold thousands of sketches.
    void make_room(std::size_t more) {
        const auto grow = [&](auto& column, std::size_t step) {
            if (size() + more > column.capacity())
                column.reserve((std::min)(size() + (std::max)(more, step), Count));
        };
        grow(blocks_, 1 + size() / 8);
        grow(indexes_, size());
    }
    [[gnu::noinline]] void insert(std::size_t at, std::size_t index, const block& added) {
        make_room(1);
        blocks_.insert(at, added);
        indexes_.insert(at, static_cast<std::uint16_t>(index));
    }
    /// Copies the blocks of another one that are not here; true if there were any.
    bool add_missing(const register_blocks& other) {
        std::size_t missing = 0, next = 0;
        for (const std::size_t index : other.indexes_) {
            next = place(index, next);
            if (is_at(next, index))
                ++next;
            else
                ++missing;
        }
        if (missing == 0) return false;
        make_room(missing);
        std::size_t mine = size(), theirs = other.size(), to = mine + missing;
        blocks_.resize_for_overwrite(to);
        indexes_.resize_for_overwrite(to);
        const auto take = [&](const register_blocks& from, std::size_t at) {
            blocks_[--to] = from.blocks_[at];
            indexes_[to] = from.indexes_[at];
        };
        // From the end, so that each block moves once.
        while (to != mine) {
            const std::size_t last = other.indexes_[theirs - 1];
            if (mine == 0 || indexes_[mine - 1] < last) {
                take(other, --theirs);
            } else {
                if (indexes_[mine - 1] == last) --theirs;
                take(*this, --mine);
            }
        }
        return true;
    }

    /// O(1) amortised, since ranks only grow.
    void raise_floor() {
        while (has_all() && blocks_[above_floor_].is_above(floor_)) {
            above_floor_ = (above_floor_ + 1) % Count;
            if (above_floor_ == 0) ++floor_;
        }
    }

    /// Reads all blocks at once; false, and nothing is read, unless each of them has words.
    bool read_dense(wire::reader& r) {
        if (r.left() < Count * sizeof(block)) return false;
        const auto bytes = r.ahead().first(Count * sizeof(block));
        if (block::begin_full(bytes) && block::copy_and_test(bytes, blocks_.data()))
            floor_ = 1;
        else if (block::are<MaxRank>(bytes))
            std::memcpy(static_cast<void*>(blocks_.data()), bytes.data(), bytes.size());
        else
            return false;
        std::iota(indexes_.data(), indexes_.data() + Count, std::uint16_t{0});
        r.raw(bytes.size());
        return true;
    }

    small_column<block, 1> blocks_;
    small_column<std::uint16_t, 4> indexes_;
    std::uint8_t floor_ = 0;      ///< no rank is below it, so most raises look at no register
    std::size_t above_floor_ = 0; ///< so many blocks are known to have greater ranks alone
};

} // namespace joinery::crdt::detail
