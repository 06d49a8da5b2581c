// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace joinery::stream::detail {

/// Which rows have changed.
///
/// State      a bit for each row.
/// Cost       take: O(1) for each marked row, and one word for 64 rows if any is marked.
class row_marks {
public:
    bool any() const { return count_ != 0; }
    std::size_t count() const { return count_; }
    bool contains(std::uint32_t number) const {
        return number / 64 < words_.size() && (words_[number / 64] >> number % 64 & 1U) != 0;
    }

    [[gnu::always_inline]] void mark(std::uint32_t number) {
        if (number / 64 >= words_.size()) [[unlikely]]
            words_.resize(number / 64 + 1);
        std::uint64_t& word = words_[number / 64];
        count_ += static_cast<std::uint32_t>(~word >> number % 64 & 1U);
        word |= std::uint64_t{1} << number % 64;
    }

    /// The marked rows in ascending order; none is marked afterwards.
    std::vector<std::uint64_t> take() {
        std::vector<std::uint64_t> numbers;
        numbers.reserve(count_);
        for (std::size_t i = 0; i < words_.size(); ++i)
            for (std::uint64_t word = words_[i]; word != 0; word &= word - 1)
                numbers.push_back(64 * i + static_cast<unsigned>(std::countr_zero(word)));
        clear();
        return numbers;
    }
    void clear() {
        words_.clear();
        count_ = 0;
    }

private:
    std::vector<std::uint64_t> words_;
    std::uint32_t count_ = 0;
};

} // namespace joinery::stream::detail
