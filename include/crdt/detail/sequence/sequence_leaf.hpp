// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "sequence_path.hpp"

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace joinery::crdt::detail {

/// Neighbours in one bunch whose indexes follow each other.
struct sequence_run {
    const bunch_node* in = nullptr;
    std::int64_t first = 0;
    std::uint32_t count = 0;
    std::uint32_t units = 0; ///< of the column

    sequence_place place(std::uint32_t i) const { return {in, first + i}; }
    std::int64_t last() const { return first + (count - 1); }
    bool has(const sequence_place& element) const {
        return element.in == in && first <= element.index && element.index <= last();
    }
    /// Whether an element goes on behind this run.
    bool goes_on(const sequence_place& next) const {
        return next.in == in && next.index - 1 == last();
    }
};

/// Some elements in the order of the sequence.
///
/// State      runs, and their elements side by side. It refers to the bunches of its runs.
/// Invariant  no two neighbours could be one run.
/// Cost       O(runs + units), both bounded.
template <class Items>
class sequence_leaf {
public:
    using piece = typename Items::piece;
    using size_type = typename Items::size_type;

    /// Behind `in` elements of a run; behind none only before the first run.
    struct gap {
        std::size_t run = 0;
        std::uint32_t in = 0;
        std::size_t start = 0; ///< the unit where the run begins
        std::size_t unit = 0;  ///< the unit behind the gap
    };

    sequence_leaf() = default;
    sequence_leaf(const sequence_leaf& other)
        : runs_(other.runs_), items_(other.items_), size_(other.size_) {
        for (const auto& run : runs_) bunch_block::keep(run.in);
    }
    sequence_leaf& operator=(const sequence_leaf&) = delete;
    ~sequence_leaf() {
        for (const auto& run : runs_) bunch_block::leave(run.in);
    }

    const std::vector<sequence_run>& runs() const { return runs_; }
    piece items() const { return Items::view(items_); }
    const size_type& size() const { return size_; }
    bool empty() const { return runs_.empty(); }
    sequence_place front() const { return runs_.front().place(0); }

    /// Whether so many units can come in one run.
    bool has_room(std::size_t units) const {
        return runs_.size() + 2 <= most_runs && size_.units + units <= Items::room;
    }
    bool can_take(const sequence_leaf& next) const {
        return runs_.size() + next.runs_.size() <= most_runs / 2 &&
               size_.units + next.size_.units <= Items::room / 2;
    }

    sequence_place before(const gap& at) const {
        return at.in == 0 ? sequence_place{} : runs_[at.run].place(at.in - 1);
    }
    /// None if the gap is at the end.
    sequence_place after(const gap& at) const {
        if (at.run < runs_.size() && at.in < runs_[at.run].count) return runs_[at.run].place(at.in);
        return at.run + 1 < runs_.size() ? runs_[at.run + 1].place(0) : sequence_place{};
    }
    /// How many elements of one run follow a gap.
    std::uint32_t run_behind(const gap& at) const {
        const auto left = runs_[at.run].count - at.in;
        return left != 0 ? left : runs_[at.run + 1].count;
    }

    /// Behind so many elements of a run, which may be its end.
    gap gap_in(std::size_t run, std::uint32_t in) const {
        std::size_t start = 0;
        for (std::size_t i = 0; i < run; ++i) start += runs_[i].units;
        return {run, in, start, start + units_of(runs_[run], start, in)};
    }
    /// Behind so many elements.
    gap gap_behind(std::size_t elements) const {
        if (elements == 0) return {};
        std::size_t run = 0, start = 0;
        for (; elements > runs_[run].count; ++run) {
            elements -= runs_[run].count;
            start += runs_[run].units;
        }
        const auto in = static_cast<std::uint32_t>(elements);
        return {run, in, start, start + units_of(runs_[run], start, in)};
    }
    /// The gap before the first element for which `before` is false.
    template <class Before>
    gap find(Before before) const {
        const auto behind = std::partition_point(
            runs_.begin(), runs_.end(), [&](const auto& run) { return before(run.place(0)); });
        if (behind == runs_.begin()) return {};
        const auto& run = *(behind - 1);
        std::uint32_t in = run.count;
        if (!before(run.place(in - 1))) {
            std::uint32_t low = 1;
            while (low < in) {
                const auto middle = low + (in - low) / 2;
                if (before(run.place(middle)))
                    low = middle + 1;
                else
                    in = middle;
            }
        }
        return gap_in(static_cast<std::size_t>(behind - runs_.begin()) - 1, in);
    }

    /// So many runs more ask for no memory.
    void make_room(std::size_t more) {
        if (runs_.capacity() - runs_.size() < more)
            runs_.reserve((std::max)(runs_.size() + more, 2 * runs_.size()));
    }

    /// Room for erasing the element behind a gap, and only if that splits a run.
    void make_room_to_erase(const gap& at) {
        if (at.in != 0 && at.in + 1 < runs_[at.run].count) make_room(1);
    }
    /// Room for one more of several erasures that follow each other; each may split a run.
    void expect_hole() { make_room(4 + std::bit_ceil(++holes_)); }

    /// Puts elements into a gap, which is then behind them. If memory runs out, nothing has
    /// changed; then there is also room to take them out again. Precondition: has_room().
    void insert(gap& at, const sequence_place& first, piece added, std::uint32_t n) {
        make_room(4);
        Items::insert(items_, at.unit, added);
        const size_type more = Items::measure(added, n);
        const bool is_at_end = at.unit == size_.units;
        size_ += more;
        if (!is_at_end) split_run(at);
        const auto next = at.in == 0 ? 0 : at.run + 1;
        const auto units = static_cast<std::uint32_t>(more.units);
        if (at.in != 0 && runs_[at.run].goes_on(first)) {
            runs_[at.run].count += n;
            runs_[at.run].units += units;
            at.in += n;
        } else {
            const sequence_run made{first.in, first.index, n, units};
            if (next < runs_.size() && made.goes_on(runs_[next].place(0))) {
                runs_[next].first = first.index;
                runs_[next].count += n;
                runs_[next].units += units;
            } else {
                runs_.insert(runs_.begin() + offset(next), made);
                bunch_block::keep(first.in);
            }
            at = {next, n, at.unit, at.unit};
        }
        at.unit += more.units;
        if (!is_at_end) join_with_next(at.run);
    }

    /// insert() of one element of one unit that continues the run before the gap, and no other.
    void lengthen(gap& at, piece added) {
        Items::insert(items_, at.unit, added);
        size_ += Items::keystroke;
        ++runs_[at.run].count;
        ++runs_[at.run].units;
        ++at.in;
        ++at.unit;
    }

    /// Takes out n elements behind a gap. Precondition: they are here; make_room(2) was called.
    void erase(const gap& at, std::uint32_t n) noexcept {
        holes_ = 0;
        if (at.in != 0 && at.in + std::size_t{n} == runs_[at.run].count) return shorten(at, n);
        split_run(at);
        const auto from = at.in == 0 ? 0 : at.run + 1;
        auto to = from;
        std::size_t end = at.unit;
        for (auto left = n; left != 0; ++to) {
            if (auto& run = runs_[to]; run.count > left) {
                const auto units = static_cast<std::uint32_t>(units_of(run, end, left));
                run = {run.in, run.first + left, run.count - left, run.units - units};
                end += units;
                break;
            }
            left -= runs_[to].count;
            end += runs_[to].units;
            bunch_block::leave(runs_[to].in);
        }
        size_ -= Items::measure(Items::part(items(), at.unit, end - at.unit), n);
        Items::erase(items_, at.unit, end - at.unit);
        runs_.erase(runs_.begin() + offset(from), runs_.begin() + offset(to));
        if (from != 0) join_with_next(from - 1);
    }

    /// Moves about the second half into another leaf, which is empty.
    void split_into(sequence_leaf& right) {
        make_room(1);
        gap cut = runs_.size() == 1
                      ? gap_in(0, runs_[0].count / 2)
                      : gap_in(runs_.size() / 2 - 1, runs_[runs_.size() / 2 - 1].count);
        const auto moved = Items::part(items(), cut.unit, size_.units - cut.unit);
        right.items_ = Items::copy(moved);
        right.runs_.reserve(runs_.size() + 4);
        split_run(cut);
        const auto from = runs_.begin() + offset(cut.run + 1);
        right.runs_.assign(from, runs_.end());
        std::size_t count = 0;
        for (const auto& run : right.runs_) count += run.count;
        right.size_ = Items::measure(moved, count);
        size_ -= right.size_;
        runs_.erase(from, runs_.end());
        Items::erase(items_, cut.unit, right.size_.units);
    }
    /// Takes over everything of the next leaf, which is then empty. If memory runs out, nothing has
    /// changed.
    void take(sequence_leaf& next) {
        make_room(next.runs_.size() + 2);
        Items::insert(items_, size_.units, next.items());
        const auto seam = runs_.size();
        runs_.insert(runs_.end(), next.runs_.begin(), next.runs_.end());
        size_ += next.size_;
        next.runs_.clear();
        if (seam != 0) join_with_next(seam - 1);
    }

private:
    static constexpr std::size_t most_runs = 64;

    /// erase() of the end of a run, as by a backspace.
    void shorten(const gap& at, std::uint32_t n) noexcept {
        auto& run = runs_[at.run];
        const auto units = run.units - (at.unit - at.start);
        size_ -= Items::measure(Items::part(items(), at.unit, units), n);
        Items::erase(items_, at.unit, units);
        run.count -= n;
        run.units -= static_cast<std::uint32_t>(units);
    }

    static std::ptrdiff_t offset(std::size_t n) { return static_cast<std::ptrdiff_t>(n); }

    /// The units of the first n elements of a run.
    std::size_t units_of(const sequence_run& run, std::size_t start, std::uint32_t n) const {
        if (run.units == run.count) return n;
        if (n == run.count) return run.units;
        return Items::units(Items::part(items(), start, run.units), n);
    }

    /// A gap inside of a run becomes one at the end of a run. Precondition: room for one more.
    void split_run(const gap& at) noexcept {
        if (at.in == 0 || at.in == runs_[at.run].count) return;
        auto& run = runs_[at.run];
        sequence_run tail = run;
        run.count = at.in;
        run.units = static_cast<std::uint32_t>(at.unit - at.start);
        tail.first += run.count;
        tail.count -= run.count;
        tail.units -= run.units;
        bunch_block::keep(tail.in);
        runs_.insert(runs_.begin() + offset(at.run + 1), tail);
    }
    void join_with_next(std::size_t i) noexcept {
        if (i + 1 >= runs_.size() || !runs_[i].goes_on(runs_[i + 1].place(0))) return;
        runs_[i].count += runs_[i + 1].count;
        runs_[i].units += runs_[i + 1].units;
        bunch_block::leave(runs_[i + 1].in);
        runs_.erase(runs_.begin() + offset(i + 1));
    }

    std::vector<sequence_run> runs_;
    typename Items::column items_;
    size_type size_;
    std::size_t holes_ = 0; ///< expected since the last erasure
};

} // namespace joinery::crdt::detail
