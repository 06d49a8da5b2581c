// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sequence_items.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// Code points to be replaced by others.
struct text_edit {
    std::size_t offset = 0;
    std::size_t erased = 0;
    std::string inserted;
};

/// The fewest insertions and erasures of single items that make one sequence another.
///
/// Cost       O((n + m) d) at the worst for d of them, near O(n + m + d²) else.
/// Source     Myers 1986, "An O(ND) difference algorithm and its variations".
class shortest_edits {
public:
    /// A stretch of either side: what is there in the old sequence becomes what is in the new one.
    struct stretch {
        std::ptrdiff_t from_old, to_old, from_new, to_new;
    };

    /// False if more than `most` are needed.
    bool search(std::u32string_view from, std::u32string_view to, std::ptrdiff_t most) {
        n_ = std::ssize(from);
        m_ = std::ssize(to);
        std::vector<std::int32_t> reach(2 * static_cast<std::size_t>(most) + 3);
        auto* const middle = reach.data() + most + 1;
        for (std::ptrdiff_t d = 0; d <= most; ++d) {
            steps_.emplace_back(middle - d - 1, middle + d + 2);
            for (std::ptrdiff_t k = -d; k <= d; k += 2) {
                std::ptrdiff_t x = down(middle, k, d) ? middle[k + 1] : middle[k - 1] + 1;
                while (x < n_ && x - k < m_ && from[size_t(x)] == to[size_t(x - k)]) ++x;
                middle[k] = static_cast<std::int32_t>(x);
                if (x >= n_ && x - k >= m_) return true;
            }
        }
        return false;
    }

    /// What search() has found, from the last stretch to the first.
    std::vector<stretch> found() const {
        std::vector<stretch> all;
        auto x = n_, y = m_;
        stretch open{x, x, y, y};
        const auto close = [&] {
            if (open.from_old != open.to_old || open.from_new != open.to_new) all.push_back(open);
        };
        for (auto d = std::ssize(steps_) - 1; d > 0; --d) {
            const auto* const middle = steps_[size_t(d)].data() + d + 1;
            const auto k = x - y;
            const bool inserts = down(middle, k, d);
            const auto from_x = std::ptrdiff_t{middle[inserts ? k + 1 : k - 1]};
            const auto from_y = from_x - (inserts ? k + 1 : k - 1);
            const auto to_x = from_x + (inserts ? 0 : 1), to_y = from_y + (inserts ? 1 : 0);
            if (to_x != x) { // both sides have what lies between
                close();
                open = {to_x, to_x, to_y, to_y};
            }
            open.from_old = x = from_x;
            open.from_new = y = from_y;
        }
        close();
        return all;
    }

private:
    static std::size_t size_t(std::ptrdiff_t i) { return static_cast<std::size_t>(i); }
    static bool down(const std::int32_t* middle, std::ptrdiff_t k, std::ptrdiff_t d) {
        return k == -d || (k != d && middle[k - 1] < middle[k + 1]);
    }

    std::ptrdiff_t n_ = 0, m_ = 0;
    std::vector<std::vector<std::int32_t>> steps_; ///< how far each diagonal was before each round
};

/// What makes one text another, from the last edit to the first. What both begin and end with
/// stays, and what lies between is replaced as a whole if it differs in more than a thousand code
/// points. Precondition: both are valid.
inline std::vector<text_edit> text_difference(std::string_view old, std::string_view now) {
    const auto points = [](std::string_view text) {
        std::u32string all;
        all.reserve(text.size());
        for (; !text.empty(); text.remove_prefix(characters::length(text[0])))
            all.push_back(characters::first(text));
        return all;
    };
    const auto from = points(old), to = points(now);
    const auto start = static_cast<std::size_t>(
        std::mismatch(from.begin(), from.end(), to.begin(), to.end()).first - from.begin());
    std::u32string_view a(from), b(to);
    a.remove_prefix(start);
    b.remove_prefix(start);
    while (!a.empty() && !b.empty() && a.back() == b.back()) {
        a.remove_suffix(1);
        b.remove_suffix(1);
    }
    std::vector<text_edit> edits;
    if (a.empty() && b.empty()) return edits;
    shortest_edits shortest;
    std::vector<shortest_edits::stretch> stretches{{0, std::ssize(a), 0, std::ssize(b)}};
    if (!a.empty() && !b.empty() && shortest.search(a, b, 1000)) stretches = shortest.found();
    for (const auto& each : stretches) {
        text_edit made{start + static_cast<std::size_t>(each.from_old),
                       static_cast<std::size_t>(each.to_old - each.from_old),
                       {}};
        for (auto i = each.from_new; i < each.to_new; ++i)
            made.inserted += characters::column_of(b[static_cast<std::size_t>(i)]);
        edits.push_back(std::move(made));
    }
    return edits;
}

} // namespace joinery::crdt::detail
