// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <set>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include <crdt/undo_history.hpp>

#include "holders.hpp"

// Plays a script in which the users A and B edit one rich text. Their actions are:
//
//     type AT TEXT    erase AT N    mark AT N NAME[=VALUE]    unmark AT N NAME    undo    redo
//     get N           merges the delta of the other's Nth action since the last sync
//
// `;` separates actions. `=` also syncs, `!` syncs and clears both histories, and `?` shows A's
// text. The end syncs and shows. In a text, `_` stands for a space and `~` for a line break.
// The marks `bold`, `italic` and `colour` grow, and all others stay.
namespace scene_player {

using namespace rich_holders;
using words = std::vector<std::string>;

/// As in `one_<bold+red:two>`: a mark is drawn as its value, or else as its name.
inline std::string drawn(const rich_text_content& text) {
    std::string all;
    for (const crdt::text_span& span : text.spans()) {
        std::set<std::string> labels;
        for (const auto& [name, value] : span.marks) labels.insert(value.empty() ? name : value);
        std::string marks;
        for (const std::string& label : labels) marks += (marks.empty() ? "" : "+") + label;
        all += marks.empty() ? span.text : "<" + marks + ":" + span.text + ">";
    }
    std::ranges::replace(all, '\n', '~');
    return all;
}

inline rich_text edit(rich_text& text, replica_id self, const std::string& verb, words arguments) {
    const std::size_t at = std::stoul(arguments.at(0));
    if (verb == "type") {
        std::ranges::replace(arguments.at(1), '~', '\n');
        return text.insert(self, at, arguments[1]);
    }
    const std::size_t n = std::stoul(arguments.at(1));
    if (verb == "erase") return text.erase(self, at, n);
    if (verb == "unmark") return text.unmark(self, at, n, arguments.at(2));
    if (verb != "mark") throw std::invalid_argument("no such action: " + verb);

    const std::size_t sign = arguments.at(2).find('=');
    const std::string name = arguments[2].substr(0, sign);
    const std::string value = sign == std::string::npos ? "" : arguments[2].substr(sign + 1);
    const bool grows = name == "bold" || name == "italic" || name == "colour";
    return text.mark(self, at, n, name, value,
                     grows ? crdt::mark_end::grows : crdt::mark_end::stays);
}

template <class State>
class player {
public:
    player(replica_id a, replica_id b) {
        a_.id = a;
        b_.id = b;
    }

    /// What each `?` and the end show, separated by ` / `.
    std::string play(const std::string& script) {
        std::string shown;
        words action;
        std::istringstream input(script + " =");
        for (std::string word; input >> word;) {
            if (word != ";" && word != "=" && word != "!" && word != "?") {
                action.push_back(word);
                continue;
            }
            if (!action.empty()) act(action);
            action.clear();
            if (word == "=" || word == "!") sync();
            if (word == "!")
                for (user* each : {&a_, &b_}) each->history.clear();
            if (word == "?") shown += drawn(text_of(a_.state)) + " / ";
        }
        shown += drawn(text_of(a_.state));
        const bool agree =
            a_.state == b_.state && drawn(text_of(a_.state)) == drawn(text_of(b_.state));
        return agree ? shown : shown + ", but B differs: " + drawn(text_of(b_.state));
    }

private:
    struct user {
        replica_id id;
        State state = shared_start<State>();
        crdt::undo_history<State> history;
        std::vector<State> deltas; ///< since the last sync
    };

    void act(const words& action) {
        user& actor = action.at(0) == "A" ? a_ : b_;
        const user& other = &actor == &a_ ? b_ : a_;
        const std::string& verb = action.at(1);
        const auto on_text = [&](rich_text& text, replica_id self) {
            return edit(text, self, verb, {action.begin() + 2, action.end()});
        };
        const auto on_state = [&](State& state, replica_id self) {
            return update_text(state, self, on_text);
        };

        if (verb == "get")
            crdt::merge(actor.state, through_bytes(other.deltas.at(std::stoul(action.at(2)) - 1)));
        else if (verb == "undo")
            actor.deltas.push_back(actor.history.undo()(actor.state, actor.id));
        else if (verb == "redo")
            actor.deltas.push_back(actor.history.redo()(actor.state, actor.id));
        else
            actor.deltas.push_back(actor.history.record(on_state)(actor.state, actor.id));
    }

    void sync() {
        crdt::merge(a_.state, through_bytes(b_.state));
        crdt::merge(b_.state, through_bytes(a_.state));
        a_.deltas.clear();
        b_.deltas.clear();
    }

    user a_, b_;
};

} // namespace scene_player
