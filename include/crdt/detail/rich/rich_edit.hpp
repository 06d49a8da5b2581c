// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "../../error.hpp"
#include "dead_ranges.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include <boost/container/small_vector.hpp>

namespace joinery::crdt::detail {

/// Puts a run whose bunch is one of this body, or a new one on such. It needs no search if the run
/// belongs behind so many elements.
inline void put_near(sequence_body<rich_items>& body, std::size_t elements, const rich_run& run) {
    const auto gap = body.gap_behind(elements);
    const sequence_place left = body.in_order().before(gap), right = body.in_order().after(gap);
    if ((!left || precedes(left, run.first)) &&
        (!right || precedes(run.place(run.count - 1), right)))
        body.put_at(gap, run.first, run.items, run.count);
    else
        body.put(run.first, run.items, run.count);
}

/// Puts together the delta of one edit of a rich text. The text does not change, so an edit that
/// fails has done nothing.
class rich_edit {
public:
    /// `seen` is the context of the text. The new elements go into `added`.
    rich_edit(const rich_view& text, const causal_context& seen, replica_id self, rich_store& added)
        : text_(text), added_(added), next_{self, seen.last(self) + 1} {}

    /// Puts n letters behind `at` letters and `gap` elements, and returns them.
    selection insert(std::size_t at, std::size_t gap, std::string_view letters, std::size_t n) {
        const auto& body = text_.body();
        const auto between = body.gap_behind(gap);
        const dot first = mint(n);
        const new_place place =
            letter_place_finder(body.in_order().before(between), body.in_order().after(between),
                                first.replica, first.counter, n)
                .find();
        letters_ = place.hangs ? body.path_at(bunch_path(place.in, place.how).get(), between)
                               : bunch_path(place.in);
        const rich_run run{{letters_.get(), place.first}, {letters}, n};
        put(run);
        return {at,
                at,
                text_.letter_at(at - 1).place,
                run.first,
                run.place(n - 1),
                text_.letter_at(at).place};
    }
    void erase(const selection& letters) {
        text_.for_letters(letters.from, letters.to, [&](const element_run<characters>& run) {
            const auto [first, last] = run.counters();
            claimed_.push_back({run.first.owner(), first, last});
        });
        erases_all_ = letters.to - letters.from == text_.size().letters;
        if (erases_all_) // also the empty ranges that races have left
            return text_.index().for_names({}, {}, [&](const auto&, const range_tree& ranges) {
                ranges.for_each({}, {}, [&](const mark_range& each) { dead_.insert(&each); });
            });
        text_.index().for_names(letters.first, letters.last,
                                [&](const auto&, const range_tree& ranges) {
                                    dead_.merge(dead_ranges(text_, ranges, letters).all());
                                });
    }
    /// Gives letters a value under a name, or none. R8: an unmark needs a mark beneath it, and
    /// stays if that does.
    void mark(const selection& letters, mark_style style) {
        const mark_range* beneath = nullptr;
        if (const range_tree* const ranges = text_.index().ranges(style.name)) {
            dead_ranges dead(text_, *ranges, letters);
            if (!style.value) beneath = dead.mark_beneath();
            dead_.merge(std::move(dead).all());
        }
        if (beneath != nullptr) style.grows = beneath->style->grows;
        if (!style.value && beneath == nullptr) return;
        turn_ = 1 + (has_last_turn() ? text_.size().count : text_.index().greatest_turn()); // R3
        write(letters, std::move(style));
    }

    /// Removes the dead ranges, and returns the context of the delta.
    causal_context finish() && {
        if (turn_ != 0 && has_last_turn())
            rewrite_all();
        else
            remove_dead();
        std::ranges::sort(claimed_, {}, [](const auto& i) { return dot{i.replica, i.first}; });
        causal_context claims;
        for (const auto& each : claimed_) claims.add(each);
        return claims;
    }

private:
    /// A block of dots is one entry, whose bytes a sync limits. So a range with a longer name and
    /// value uses up the rest of its block.
    static constexpr std::size_t long_style = 4096;

    dot mint(std::size_t n) {
        if (next_.counter > max_count || n - 1 > max_count - next_.counter)
            throw counter_exhausted();
        const dot first = std::exchange(next_, {next_.replica, next_.counter + n});
        claimed_.push_back({first.replica, first.counter, next_.counter - 1});
        return first;
    }
    void claim(const dot& gone) { claimed_.push_back({gone.replica, gone.counter, gone.counter}); }
    void put(const rich_run& run) {
        if (run.first.in->depth > max_path) throw no_place_left();
        put_near(added_.grown(), added_.dot_count(), run);
    }
    void put(const bunch_path& bunch, bracket end) {
        const rich_items::placed_bracket only{0, std::move(end)};
        put({first_place(bunch.get()), {rich_items::bracket_bytes, {&only, 1}}, 1});
    }

    /// R9: a clock keeps the greatest turn, unless a range does or no letter is left.
    void remove_dead() {
        const range_index& index = text_.index();
        std::size_t with_greatest = 0;
        for (const mark_range* range : dead_)
            index.for_copies(*range, [&](const dot& gone, std::optional<std::uint64_t> turn) {
                claim(gone);
                if (turn == index.greatest_turn()) ++with_greatest;
            });
        const bool loses_turn = with_greatest != 0 && with_greatest == index.greatest_turn_count();
        const bool needs_no_clock = turn_ != 0 || erases_all_;
        if (loses_turn || needs_no_clock)
            for (const dot& clock : index.clocks()) claim(clock);
        if (loses_turn && !needs_no_clock)
            put(hanging_on({}, after, mint(1)),
                {std::make_shared<const mark_style>(), index.greatest_turn()});
    }

    /// R2.
    void write(const selection& letters, mark_style style) {
        const bool opens_after = !style.grows && !style.value;
        const bool closes_after = !style.grows && style.value;
        const bool is_long = style.bytes() > long_style;
        put(bunch_between(letters.previous, letters.first, opens_after),
            {std::make_shared<const mark_style>(std::move(style)), turn_});
        put(bunch_between(letters.last, letters.next, closes_after), {});
        if (is_long) mint(sequence_block::size - sequence_dots::offset_of(next_));
    }
    /// A bracket after a letter also lies behind its restored copies. One of those may be the right
    /// neighbour, if the erasure of the letter has not arrived.
    bunch_path bunch_between(const sequence_place& left, const sequence_place& right,
                             bool is_after_left) {
        const dot birth = mint(1);
        if (is_after_left) {
            bunch_path bunch = hanging_on(left, after, birth);
            if (!right || precedes(first_place(bunch.get()), right)) return bunch;
        }
        return hanging_on(right, before, birth);
    }

    bool has_last_turn() const {
        return text_.index().greatest_turn() == (std::numeric_limits<std::uint64_t>::max)();
    }
    /// Only a faulty peer uses up the turns. All brackets then go, and the ranges that decide a
    /// letter are written anew in their order, with turns from 1.
    void rewrite_all() {
        text_.for_runs(0, text_.size().count, [&](const rich_run& run) {
            for_brackets(run, [&](const sequence_place& at, const bracket&) { claim(dot_of(at)); });
        });
        std::set<const mark_range*> deciders;
        text_.index().for_names({}, {}, [&](const auto&, const range_tree& ranges) {
            text_.for_deciders(ranges, [&](const stretch&, const mark_range& decider) {
                if (!dead_.contains(&decider)) deciders.insert(&decider);
            });
        });
        std::vector<const mark_range*> all(deciders.begin(), deciders.end());
        std::ranges::sort(all, {}, [](const mark_range* r) { return std::pair(r->turn, r->id); });
        std::uint64_t turn = 0;
        for (const mark_range* range : all) {
            ++turn;
            put(beside(range->open), {std::make_shared<const mark_style>(*range->style), turn});
            put(beside(range->close), {});
        }
    }
    /// The bunch of a new bracket that has the same letters on each side as an old one.
    bunch_path beside(const sequence_place& old) {
        const bunch_node* const bunch = first_bunch(old);
        if (const auto side = side_of(bunch)) return hanging_on(base_of(bunch), *side, mint(1));
        return hanging_on(text_.letter_behind(old), before, mint(1));
    }

    const rich_view& text_;
    rich_store& added_;
    dot next_;
    bunch_path letters_; ///< the bunch of the inserted ones
    boost::container::small_vector<causal_context::interval, 8> claimed_;
    std::set<const mark_range*> dead_;
    std::uint64_t turn_ = 0; ///< of the ranges that the edit writes; 0 if there is none
    bool erases_all_ = false;
};

} // namespace joinery::crdt::detail
