// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "editor_binding.hpp"
#include "stored_ranges.hpp"

// The rules for what a rich text stores, checked letter by letter and without an index.
namespace range_rules {

using namespace editor_binding;
using stored_ranges::range;
using stored_ranges::side;

/// What a text stores at one moment, and what follows from that.
class snapshot {
public:
    explicit snapshot(const rich_text_content& text)
        : ranges_(stored_ranges::read(text)), letters_(text.size()) {
        std::vector<const range*> ascending;
        for (const auto& [id, each] : ranges_) {
            greatest_turn_ = std::max(greatest_turn_, each.turn);
            if (each.is_whole()) ascending.push_back(&each);
        }
        std::ranges::sort(ascending, {}, [](const range* r) { return std::pair(r->turn, r->id); });
        for (const range* each : ascending) paint(*each);
    }
    snapshot(const snapshot&) = delete;
    snapshot& operator=(const snapshot&) = delete;

    const std::map<crdt::dot, range>& ranges() const { return ranges_; }
    std::size_t size() const { return letters_.size(); }
    std::uint64_t greatest_turn() const { return greatest_turn_; }

    format format_at(std::size_t at) const {
        format marks{};
        for (std::size_t name = 0; name < names.size(); ++name)
            if (const range* const top = letters_[at][name].top; top != nullptr && top->value)
                marks[name] = model_value(*top->value);
        return marks;
    }
    /// Whether a range decides a letter, leaving out n letters at an offset.
    bool decides(const range& of, std::size_t at = 0, std::size_t n = 0) const {
        const std::size_t name = number_of_name(of.name);
        for (std::size_t i = of.from; i < of.to; ++i)
            if (letters_[i][name].top == &of && (i < at || i >= at + n)) return true;
        return false;
    }
    /// Whether it decides a letter where a mark lies beneath it.
    bool hides(const range& of) const {
        const std::size_t name = number_of_name(of.name);
        for (std::size_t i = of.from; i < of.to; ++i)
            if (letters_[i][name].top == &of && letters_[i][name].has_mark_beneath) return true;
        return false;
    }

private:
    /// The ranges of one name around one letter.
    struct pile {
        const range* top = nullptr;
        bool has_mark_beneath = false;
    };

    void paint(const range& added) {
        const std::size_t name = number_of_name(added.name);
        for (std::size_t i = added.from; i < added.to; ++i) {
            pile& here = letters_.at(i)[name];
            here.has_mark_beneath |= here.top != nullptr && here.top->value;
            here.top = &added;
        }
    }

    std::map<crdt::dot, range> ranges_;
    std::vector<std::array<pile, names.size()>> letters_;
    std::uint64_t greatest_turn_ = 0;
};

/// In any state, the range with the greatest turn and id decides.
inline void check_values(const snapshot& stored, const page& all) {
    expect(stored.size() == all.size(), "a size is wrong");
    for (std::size_t i = 0; i < all.size(); ++i)
        expect(stored.format_at(i) == all[i].marks, "the spans differ from the stored ranges");
}

inline void check_places(const rich_text_content& text) {
    expect(!stored_ranges::has_letter_below_bracket(text), "a letter hangs on a bracket");
}

/// Without concurrency, a text stores only what shows.
inline void check_no_history(const snapshot& stored, const page& all) {
    expect(!all.empty() || stored.ranges().empty(), "an empty text holds a bracket");
    std::size_t clocks = 0;
    for (const auto& [id, each] : stored.ranges()) {
        if (each.is_clock()) {
            expect(++clocks == 1, "a text has two clocks");
            continue;
        }
        expect(each.is_whole() && stored.decides(each), "a stored range decides no letter");
        const std::size_t name = number_of_name(each.name);
        const auto shows = [&](const letter& one) { return one.marks[name] != no_value; };
        expect(std::ranges::any_of(all, shows), "a name that shows nowhere is stored");
    }
}

/// Whether an erase, a mark or an unmark must remove a whole range.
inline bool kills(const edit& change, const range& old, const snapshot& before) {
    if (change.is_formatting() && old.name != names[change.name].text) return false;
    if (before.decides(old)) return !before.decides(old, change.at, change.n);
    const std::size_t end = change.at + change.n;
    if (old.from == old.to) return change.at < old.from && old.to < end;
    return change.at <= old.from && old.to <= end;
}

/// In any state, an erase, a mark or an unmark removes what it makes useless, and nothing else.
inline void check_removals(const edit& change, const snapshot& before, const snapshot& after) {
    for (const auto& [id, old] : before.ranges()) {
        if (old.is_clock()) continue;
        const auto kept = after.ranges().find(id);
        const bool is_kept = kept != after.ranges().end();
        if (!old.is_whole()) {
            expect(is_kept, "an edit removes a bracket that waits for the other");
        } else if (after.size() == 0 || kills(change, old, before)) {
            expect(!is_kept, "an edit keeps a range that it has killed");
        } else if (!old.value && before.hides(old)) {
            expect(!is_kept || after.hides(kept->second), "an unmark stays, but hides nothing");
        } else {
            expect(is_kept, "an edit removes a range that it has not killed");
        }
    }
}

/// A bracket hangs before the next letter. Only a staying mark closes after its last letter, and
/// only a staying unmark opens after the previous one, unless a restored copy of it is in the way.
inline void check_sides(const range& added) {
    const auto is_right = [](side found, bool hangs_after) {
        return found != (hangs_after ? side::before : side::after);
    };
    expect(is_right(*added.opening, !added.grows && !added.value) &&
               is_right(*added.closing, !added.grows && added.value),
           "a bracket hangs on the wrong letter");
}

/// What each edit keeps to, in any state.
inline void check_edit(const edit& change, const snapshot& before, const snapshot& after) {
    if (change.kind != action::insert) check_removals(change, before, after);
    expect(after.size() == 0 || after.greatest_turn() >= before.greatest_turn(),
           "an edit lowers the greatest turn");

    bool has_written = false, has_old_clock = false;
    for (const auto& [id, each] : after.ranges()) {
        const bool is_new = !before.ranges().contains(id);
        has_written |= is_new;
        has_old_clock |= !is_new && each.is_clock();
        if (!is_new || each.is_clock()) continue;
        expect(each.is_whole(), "an edit leaves half a range");
        expect(each.turn > before.greatest_turn(), "a new range does not have the greatest turn");
        expect(each.value || after.hides(each), "a new unmark hides nothing");
        check_sides(each);
    }
    expect(!has_written || !has_old_clock, "a clock stays beside a newer range or clock");
}

} // namespace range_rules
