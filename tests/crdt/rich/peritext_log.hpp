// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "plain_editor.hpp"

// Marks as in Peritext (Litt, Lim, Kleppmann and van Hardenberg): a log from which nothing is
// removed. It has no turns, and uses nothing of the library. A `Position` is any ordered value that
// names a side of a letter, also once that is erased.
namespace peritext_log {

/// Edits, by their numbers in the log.
using edit_set = std::bitset<1024>;

enum class verdict : std::uint8_t {
    allowed,
    known_limit, ///< an edit dropped a range there, and lacked the letter or an older mark of it
    wrong,
};

template <class Position>
class log {
public:
    /// One edit gives a value, or none, to all letters between two positions.
    struct write {
        std::size_t edit = 0;
        std::size_t name = 0;
        char value = plain_editor::no_value;
        Position from, to;

        bool covers(const Position& letter, std::size_t of_name) const {
            return name == of_name && from <= letter && letter < to;
        }
    };

    /// Returns the number of a new edit, whose writer has seen these.
    std::size_t add_edit(edit_set seen) {
        seen.set(seen_by_.size());
        seen_by_.push_back(seen);
        return seen_by_.size() - 1;
    }
    void add_letter(const Position& letter, std::size_t edit) { typed_by_[letter] = edit; }
    void add_write(write added) { writes_.push_back(std::move(added)); }
    /// Notes that a text without tombstones keeps nothing of a write from this edit on.
    void add_drop(write dropped, std::size_t edit) { drops_.push_back({std::move(dropped), edit}); }

    /// Once all edits have arrived, a letter must have the value of a write around it that no other
    /// write around it has seen. Peritext leaves the choice among those to the ids.
    verdict judge(const Position& letter, std::size_t name, char value) const {
        const auto writes = around(letter, name);
        if (writes.empty())
            return value == plain_editor::no_value ? verdict::allowed : verdict::wrong;
        for (const write* each : writes)
            if (each->value == value && !is_replaced(*each, writes)) return verdict::allowed;
        for (const drop& each : drops_)
            if (each.dropped.covers(letter, name) &&
                (!has_seen(each.edit, typed_by_.at(letter)) || lacks_older(each, writes)))
                return verdict::known_limit;
        return verdict::wrong;
    }

private:
    using some_writes = std::vector<const write*>;
    struct drop {
        write dropped;
        std::size_t edit = 0;
    };

    some_writes around(const Position& letter, std::size_t name) const {
        some_writes found;
        for (const write& each : writes_)
            if (each.covers(letter, name)) found.push_back(&each);
        return found;
    }

    bool has_seen(std::size_t edit, std::size_t other) const { return seen_by_[edit][other]; }

    bool is_replaced(const write& older, const some_writes& writes) const {
        return std::ranges::any_of(writes, [&](const write* newer) {
            return newer->edit != older.edit && has_seen(newer->edit, older.edit);
        });
    }
    /// Whether the dropping edit knew one of the writes, but not one that this has replaced.
    /// It knew the dropped one even if it had only some parts of that delta.
    bool lacks_older(const drop& of, const some_writes& writes) const {
        for (const write* newer : writes) {
            if (newer->edit != of.dropped.edit && !has_seen(of.edit, newer->edit)) continue;
            for (const write* older : writes)
                if (older != newer && has_seen(newer->edit, older->edit) &&
                    !has_seen(of.edit, older->edit))
                    return true;
        }
        return false;
    }

    std::vector<edit_set> seen_by_; ///< each has seen itself
    std::vector<write> writes_;
    std::vector<drop> drops_;
    std::map<Position, std::size_t> typed_by_;
};

} // namespace peritext_log
