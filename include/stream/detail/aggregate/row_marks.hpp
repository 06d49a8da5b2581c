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
    bool any() const { return !words_.empty(); }

    void mark(std::uint32_t number) {
        if (number / 64 >= words_.size()) [[unlikely]]
            words_.resize(number / 64 + 1);
        words_[number / 64] |= std::uint64_t{1} << number % 64;
    }

    /// The marked rows in ascending order; none is marked afterwards.
    std::vector<std::uint32_t> take() {
        std::vector<std::uint32_t> numbers;
        std::uint32_t first = 0;
        for (std::uint64_t word : words_) {
            for (; word != 0; word &= word - 1)
                numbers.push_back(first + static_cast<std::uint32_t>(std::countr_zero(word)));
            first += 64;
        }
        words_.clear();
        return numbers;
    }

private:
    std::vector<std::uint64_t> words_;
};

} // namespace joinery::stream::detail
