// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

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

    /// False if more than `most` are needed; found() is then about the longest beginnings of both
    /// that so many edits reach.
    bool search(std::u32string_view from, std::u32string_view to, std::ptrdiff_t most) {
        n_ = std::ssize(from);
        m_ = std::ssize(to);
        most = (std::min)(most, n_ + m_);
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
        std::ptrdiff_t best_x = 0, best_y = 0;
        for (std::ptrdiff_t k = -most; k <= most; k += 2) {
            const std::ptrdiff_t x = middle[k], y = x - k;
            if (x > n_ || y > m_ || x + y <= best_x + best_y) continue;
            best_x = x;
            best_y = y;
        }
        n_ = best_x;
        m_ = best_y;
        return false;
    }

    /// How many items of the old and of the new sequence search() has covered.
    std::pair<std::size_t, std::size_t> covered() const { return {size_t(n_), size_t(m_)}; }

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

/// The index of one item in an old and in a new sequence.
using item_pair = std::pair<std::size_t, std::size_t>;

/// Appends what two sequences have in common from `at` up to `end`. It looks a bounded number of
/// edits ahead at a time. If that is not enough and `exact` is set, it adds nothing and says false.
inline bool pair_items(std::u32string_view old, std::u32string_view now, item_pair at,
                       item_pair end, bool exact, std::vector<item_pair>& pairs) {
    while (at.first < end.first && at.second < end.second) {
        shortest_edits edits;
        if (!edits.search(old.substr(at.first, end.first - at.first),
                          now.substr(at.second, end.second - at.second), exact ? 512 : 64) &&
            exact)
            return false;
        const item_pair start = at;
        const auto keep_until = [&](std::size_t stop) {
            while (at.first < start.first + stop) pairs.emplace_back(at.first++, at.second++);
        };
        const auto found = edits.found();
        for (auto each = found.rbegin(); each != found.rend(); ++each) {
            keep_until(static_cast<std::size_t>(each->from_old));
            at = {start.first + static_cast<std::size_t>(each->to_old),
                  start.second + static_cast<std::size_t>(each->to_new)};
        }
        keep_until(edits.covered().first);
    }
    return true;
}

/// The longest chain of items that are once in each sequence and have the same order in both.
/// Precondition: the items are numbers below `kinds`.
inline std::vector<item_pair> unique_items(std::u32string_view old, std::u32string_view now,
                                           std::size_t kinds) {
    std::vector<std::size_t> in_old(kinds), in_now(kinds), where(kinds);
    for (const auto item : old) ++in_old[item];
    for (std::size_t i = 0; i < now.size(); ++i) {
        ++in_now[now[i]];
        where[now[i]] = i;
    }
    std::vector<std::size_t> ends, previous(old.size()); // the best last item for each length
    for (std::size_t i = 0; i < old.size(); ++i) {
        if (in_old[old[i]] != 1 || in_now[old[i]] != 1) continue;
        const auto at = std::partition_point(ends.begin(), ends.end(), [&](std::size_t each) {
            return where[old[each]] < where[old[i]];
        });
        if (at != ends.begin()) previous[i] = *(at - 1);
        if (at == ends.end())
            ends.push_back(i);
        else
            *at = i;
    }
    std::vector<item_pair> chain(ends.size());
    std::size_t i = ends.empty() ? 0 : ends.back();
    for (auto at = chain.rbegin(); at != chain.rend(); ++at, i = previous[i])
        *at = {i, where[old[i]]};
    return chain;
}

/// The lines or words that stay when one sequence of them becomes another, ascending. Items that
/// one side lacks are set aside. If the rest is far apart, it is cut at the unique items.
///
/// Cost       O(n log n).
/// Source     the cut is that of patience diff.
inline std::vector<item_pair> common_items(const std::vector<std::string_view>& old,
                                           const std::vector<std::string_view>& now) {
    std::map<std::string_view, char32_t> numbers;
    std::u32string all_old, a, b;
    for (const auto item : old)
        all_old += numbers.try_emplace(item, static_cast<char32_t>(numbers.size())).first->second;
    std::vector<bool> shared(numbers.size());
    std::vector<std::size_t> a_at, b_at;
    for (std::size_t i = 0; i < now.size(); ++i) {
        const auto known = numbers.find(now[i]);
        if (known == numbers.end()) continue;
        shared[known->second] = true;
        b += known->second;
        b_at.push_back(i);
    }
    for (std::size_t i = 0; i < old.size(); ++i) {
        if (!shared[all_old[i]]) continue;
        a += all_old[i];
        a_at.push_back(i);
    }
    std::vector<item_pair> pairs;
    const item_pair end{a.size(), b.size()};
    if (item_pair at; !pair_items(a, b, at, end, true, pairs)) {
        for (const auto& unique : unique_items(a, b, numbers.size())) {
            pair_items(a, b, at, unique, false, pairs);
            pairs.push_back(unique);
            at = {unique.first + 1, unique.second + 1};
        }
        pair_items(a, b, at, end, false, pairs);
    }
    for (auto& each : pairs) each = {a_at[each.first], b_at[each.second]};
    return pairs;
}

} // namespace joinery::crdt::detail
