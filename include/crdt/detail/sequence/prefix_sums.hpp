// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <bit>
#include <cstddef>
#include <vector>

namespace joinery::crdt::detail {

/// The sizes of many parts, to be summed up from the first.
///
/// State      sums of stretches whose lengths are powers of two. Behind a part that came or went,
///            there are plain sizes instead until settle().
/// Cost       before, find and add O(log parts); the others O(parts behind the changed one).
/// Source     Fenwick 1994.
template <class Size>
class prefix_sums {
public:
    /// So many parts ask for no memory.
    void reserve(std::size_t n) { sums_.reserve(n); }
    /// Precondition: there is room.
    void insert(std::size_t part, const Size& size) noexcept {
        take_apart(part);
        sums_.insert(position(part), size);
    }
    void erase(std::size_t from, std::size_t to) noexcept {
        take_apart(from);
        sums_.erase(position(from), position(to));
    }
    void set(std::size_t part, const Size& size) noexcept {
        take_apart(part);
        sums_[part] = size;
    }
    void add(std::size_t part, const Size& more) {
        const std::size_t summed = summed_;
        if (part >= summed) [[unlikely]]
            return void(sums_[part] += more);
        for (auto i = part + 1; i <= summed; i += lowest_bit(i)) sums_[i - 1] += more;
    }
    /// Must precede before() and find(), after parts came or went.
    void settle() noexcept {
        for (; summed_ != sums_.size(); ++summed_) sums_[summed_] += others_in(summed_);
    }

    Size before(std::size_t part) const {
        Size sum;
        for (auto i = part; i != 0; i &= i - 1) sum += sums_[i - 1];
        return sum;
    }
    /// The last part that begins below `offset`, or the first one; `offset` is then what is left.
    std::size_t find(std::size_t Size::* unit, std::size_t& offset) const {
        std::size_t part = 0;
        for (auto step = std::bit_floor(sums_.size()); step != 0; step /= 2) {
            if (part + step > sums_.size() || sums_[part + step - 1].*unit >= offset) continue;
            part += step;
            offset -= sums_[part - 1].*unit;
        }
        return part;
    }

private:
    static std::size_t lowest_bit(std::size_t n) { return n & (~n + 1); }

    auto position(std::size_t part) { return sums_.begin() + static_cast<std::ptrdiff_t>(part); }
    /// The size of the earlier parts in the stretch that ends with this one.
    Size others_in(std::size_t part) const {
        Size sum;
        for (std::size_t step = 1; (part & step) != 0; step *= 2) sum += sums_[part - step];
        return sum;
    }
    /// Leaves plain sizes from a part on.
    void take_apart(std::size_t from) noexcept {
        for (; summed_ > from; --summed_) sums_[summed_ - 1] -= others_in(summed_ - 1);
    }

    std::vector<Size> sums_;
    std::size_t summed_ = 0; ///< so many entries at the start are sums
};

} // namespace joinery::crdt::detail
