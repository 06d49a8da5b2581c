// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <map>

#include "peritext_log.hpp"
#include "range_rules.hpp"

namespace peritext_judge {

using namespace range_rules;
using peritext_log::edit_set;
using peritext_log::verdict;

/// How often each verdict was given.
using verdicts = std::map<verdict, std::size_t>;

/// Logs the edits of a history without undo, and judges its result. Positions are anchors, since
/// the order of letters is that of a plain text.
///
/// Marks and unmarks are logged as the user made them. Only two things are read from the stored
/// ranges: whether an insertion has corrected the format of its place, and what an edit dropped.
class judge {
public:
    /// Returns the number of the edit. `text` and `all` are as it has left them.
    std::size_t add(const edit& change, const edit_set& seen, const snapshot& before,
                    const snapshot& after, const rich_text_content& text, const page& all) {
        const std::size_t number = log_.add_edit(seen);
        const bool is_insertion = change.kind == action::insert;
        const std::size_t end = change.at + change.n;

        bool has_new_range = false;
        for (const auto& [id, added] : after.ranges()) {
            if (!added.is_whole() || before.ranges().contains(id)) continue;
            const char value = added.value ? model_value(*added.value) : no_value;
            ranges_[id] =
                over(text, added.from, added.to, number, number_of_name(added.name), value);
            if (is_insertion) log_.add_write(ranges_[id]);
            has_new_range = true;
        }
        for (const auto& [id, old] : before.ranges()) {
            if (!old.is_whole() || after.ranges().contains(id)) continue;
            log_.add_drop(ranges_.at(id), number);
            if (!is_insertion) continue;
            const std::size_t name = number_of_name(old.name);
            log_.add_write({number, name, all[change.at].marks[name], text.anchor(change.at),
                            text.anchor(end, crdt::after)});
        }

        if (is_insertion)
            for (std::size_t i = change.at; i < end; ++i) log_.add_letter(text.anchor(i), number);
        if (change.is_formatting()) {
            const write asked = over(text, change.at, end, number, change.name, change.value);
            log_.add_write(asked);
            if (!has_new_range) log_.add_drop(asked, number);
        }
        return number;
    }

    /// `text` has all edits.
    void check(const rich_text_content& text, const page& all, verdicts& counted) const {
        for (std::size_t i = 0; i < all.size(); ++i) {
            const crdt::anchor position = text.anchor(i);
            for (std::size_t name = 0; name < names.size(); ++name) {
                const verdict found = log_.judge(position, name, all[i].marks[name]);
                expect(found != verdict::wrong, "a letter has a value that Peritext rules out");
                if (found != verdict::allowed || all[i].marks[name] != no_value) ++counted[found];
            }
        }
    }

private:
    using log = peritext_log::log<crdt::anchor>;
    using write = log::write;

    /// A write begins before its first letter and ends before the next one. But a staying mark ends
    /// after its last letter, and a staying unmark begins after the previous one.
    static write over(const rich_text_content& text, std::size_t from, std::size_t to,
                      std::size_t number, std::size_t name, char value) {
        const bool stays = names[name].growing.empty(), is_mark = value != no_value;
        return {number, name, value,
                text.anchor(from, stays && !is_mark ? crdt::after : crdt::before),
                text.anchor(to, stays && is_mark ? crdt::after : crdt::before)};
    }

    log log_;
    std::map<crdt::dot, write> ranges_;
};

} // namespace peritext_judge
