// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

namespace joinery::stream::detail {

/// A sequence that grows by blocks, so that a long one is never copied.
template <class T>
class block_vector {
public:
    std::uint32_t size() const { return size_; }
    T& operator[](std::uint32_t i) { return blocks_[i / block][i % block]; }
    const T& operator[](std::uint32_t i) const { return blocks_[i / block][i % block]; }

    [[gnu::always_inline]] T& emplace_back() {
        if (size_ == room_) grow();
        return (*this)[size_++];
    }
    void pop_back() { (*this)[--size_] = T{}; }

private:
    static constexpr std::uint32_t block = sizeof(T) <= 32 ? 1024 : 128;
    static constexpr std::uint32_t least = sizeof(T) <= 32 ? 4 : 1;

    [[gnu::noinline]] void grow() {
        blocks_.resize(size_ / block + 1);
        const std::uint32_t length = (std::min)(size_ + size_ / 2 + least, block);
        blocks_.back().reserve(length);
        blocks_.back().resize(length);
        room_ = size_ / block * block + length;
    }

    std::vector<std::vector<T>> blocks_;
    std::uint32_t size_ = 0;
    std::uint32_t room_ = 0; ///< constructed elements
};

} // namespace joinery::stream::detail
