// SPDX-License-Identifier: Apache-2.0
// All that a random history of sets has written, joined by plain merge apart from the sets.
#pragma once

#include <joinery/crdt/mv_register.hpp>
#include <joinery/crdt/or_map.hpp>
#include <joinery/crdt/struct.hpp>
#include <joinery/crdt/text.hpp>
#include <joinery/crdt/tree.hpp>
#include <joinery/gossip/random.hpp>
#include <joinery/gossip/stored_document.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>

namespace set_histories {

using namespace joinery;
using namespace std::string_view_literals;

/// No name is a part of another, so a search in bytes can tell them apart.
inline constexpr std::array names{
    "team/board"sv, "team/../../up"sv, "team/\0\xff-raw"sv, "team/inner/plan"sv, "teammate"sv,
    "news/today"sv, "anna/notes"sv,    "anna/list"sv,       "solo/diary"sv,      "solo/plan"sv};

using tally = std::map<std::string_view, std::uint64_t>;

/// It throws no runtime_error, since a link takes that for a problem of one document.
inline void expect(bool holds, std::string_view otherwise, std::string_view detail = {}) {
    if (!holds) throw std::logic_error(std::string(otherwise).append(": ").append(detail));
}

/// The number of an edit. The edit adds it to `marks`, from where nobody removes it.
using mark = std::uint32_t;
using table = crdt::or_map<mark, crdt::mv_register<std::string>>;

struct app {
    BOOST_HANA_DEFINE_STRUCT(app, (table, marks), (table, notes), (crdt::text, body),
                             (crdt::tree<mark>, outline));
    static constexpr std::string_view schema_name = "app";
    bool operator==(const app&) const = default;
};

inline table put(table& into, crdt::replica_id self, mark key, const std::string& value) {
    return into.update(self, key, [&](auto& cell, auto id) { return cell.assign(id, value); });
}
inline std::set<mark> marks_of(const app& state) {
    const auto keys = state.marks.keys();
    return {keys.begin(), keys.end()};
}
/// With the hidden ones.
inline std::set<mark> nodes_of(const app& state) {
    std::set<mark> nodes;
    state.outline.for_each_written([&](mark node) { nodes.insert(node); });
    return nodes;
}

/// An update or an import, whether or not its call has succeeded.
struct edit {
    std::string_view name;
    int author = 0;
    bool is_forbidden = false; ///< each server refuses it
    bool may_split = false;    ///< it may travel in entries, and so arrive in part

    bool is_futile = false; ///< its document is gone, so nothing may store it
    app delta = {};
    std::optional<mark> parent = {}; ///< of the node that it adds to the outline
    bool is_admitted = false;        ///< by an accept function, or its author is a server
    bool is_on_server = false;       ///< it was seen on a server's disk
    bool is_saved = false;           ///< its author's status has said so
    bool was_discarded = false;      ///< by any device
    bool may_be_cut = false;         ///< a discard may have taken a part that was not its mark
};

class ledger {
public:
    ledger(gossip::random& dice, tally& counts) : dice_(dice), counts_(counts) {}

    edit& operator[](mark number) { return edits_.at(number); }
    const app& join_of_all(std::string_view name) { return all_[name]; }

    /// The names that a server has erased, or that someone with the right has asked to.
    std::set<std::string_view> erased, may_be_erased;

    mark add(const edit& planned) {
        edits_.push_back(planned);
        return static_cast<mark>(edits_.size() - 1);
    }
    /// Changes the state at random, and returns the delta.
    app perform(mark number, app& state, crdt::replica_id self) {
        edit& its = edits_[number];
        const std::size_t padding = its.is_forbidden ? 0 : random_padding();
        its.delta.marks = put(state.marks, self, number, std::string(padding, 'x'));
        if (padding == 0) change_a_field(number, state, self);

        if (its.is_futile) return its.delta;
        app& all = all_[its.name];
        const std::size_t before = all.marks.size();
        crdt::merge(all, its.delta);
        expect(all.marks.size() == before + 1, "a dot is used twice", its.name);
        return its.delta;
    }

    /// Checks that the state is the plain merge of the edits that have survived.
    void check_final(std::string_view name, const app& state) {
        app least;
        app most;
        for (mark number = 0; number < edits_.size(); ++number) {
            const edit& each = edits_[number];
            if (each.name != name) continue;
            const bool has_arrived = state.marks.contains(number);
            expect(has_arrived || !each.is_saved, "a saved edit is lost", name);
            expect(!has_arrived || !each.is_forbidden, "a forbidden edit has stayed", name);
            if (each.may_split ? each.is_saved && !each.may_be_cut : has_arrived)
                crdt::merge(least, each.delta);
            else if (each.may_split)
                crdt::merge(most, each.delta);
            else // an edit that has overwritten it inherits these (rule D10)
                crdt::merge(most.notes, gossip::detail::cancellations(each.delta.notes));
        }
        crdt::merge(most, least);
        expect(crdt::leq(least, state), "the end lacks a part of the plain merge", name);
        expect(crdt::leq(state, most), "the end has more than the plain merge", name);
        ++counts_[least == most ? "final states, exact" : "final states, between two merges"];
    }

private:
    /// Enough that a document needs sessions, or that an update exceeds a message.
    std::size_t random_padding() {
        if (!dice_.chance(1, 12)) return 0;
        const bool is_large = dice_.chance(1, 3);
        if (is_large) ++counts_["updates above max_message"];
        return is_large ? 9000 : 2100;
    }
    void change_a_field(mark number, app& state, crdt::replica_id self) {
        app& delta = edits_[number].delta;
        const bool is_first = state.marks.size() == 1; // as each import is
        const auto note = static_cast<mark>(dice_.below(3));
        const std::uint64_t kind = dice_.below(12);
        if (kind >= 8 || (is_first && kind >= 4))
            add_node(number, state, self);
        else if (kind < 2)
            delta.notes = state.notes.erase(self, note);
        else if (kind < 5)
            delta.notes = put(state.notes, self, note, std::to_string(number));
        else if (kind < 6 && state.body.size() > 2)
            delta.body = state.body.erase(self, 1, 1);
        else
            delta.body = state.body.insert(self, dice_.below(state.body.size() + 1), "ab");
    }
    void add_node(mark number, app& state, crdt::replica_id self) {
        edit& its = edits_[number];
        const auto shown = state.outline.value();
        if (!shown.empty() && dice_.chance(4, 5)) its.parent = shown.rbegin()->first;
        its.delta.outline = state.outline.move(self, number + 1, number, its.parent);
    }

    gossip::random& dice_;
    tally& counts_;
    std::deque<edit> edits_;
    std::map<std::string_view, app> all_;
};

} // namespace set_histories
