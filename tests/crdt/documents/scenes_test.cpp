// SPDX-License-Identifier: Apache-2.0
// Two users move, erase, type and undo, in situations from Kleppmann's papers on moves and from the
// manuals of Yjs, Loro and Figma.
#include <algorithm>
#include <cstddef>
#include <iterator>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/ordered_tree.hpp>
#include <crdt/text.hpp>
#include <crdt/undo_history.hpp>
#include <wire.hpp>

namespace scenes_test {

namespace crdt = joinery::crdt;
namespace wire = joinery::wire;

namespace {

using outline = crdt::ordered_tree<std::string>;
using words = std::vector<std::string>;

struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (crdt::text, note), (outline, tree),
                             (crdt::or_map<std::string, crdt::mv_register<std::string>>, keys));
    bool operator==(const page&) const = default;
};

/// Each action of A or B is one step of undo. `=` syncs, `!` syncs and clears both histories, and
/// `?` shows A's page; the end syncs and shows. `-` is the top of the tree.
struct scene {
    std::string name, script, shown;
};

const std::vector<scene> scenes = {
    {"same element twice",
     "A insert a - 0 ; A insert b - 1 ; A insert c - 2 ! A move a - 2 ; B move a - 1", "b a c"},
    {"same move twice",
     "A insert a - 0 ; A insert b - 1 ; A insert c - 2 ! A move c - 0 ; B move c - 0", "c a b"},
    {"two elements",
     "A insert a - 0 ; A insert b - 1 ; A insert c - 2 ; A insert d - 3 ! A move a - 3 ; B move c "
     "- 1",
     "c b d a"},
    {"move and erase",
     "A insert a - 0 ; A insert b - 1 ; A insert c - 2 ! A erase a ; B move a - 2", "b c"},
    {"insert beside moved",
     "A insert a - 0 ; A insert b - 1 ; A insert c - 2 ! A move a - 2 ; B insert x - 1", "x b c a"},
    {"two runs",
     "A insert a - 0 ; A insert z - 1 ! A insert p - 1 ; A insert q - 2 ; A insert r - 3 ; B "
     "insert u - 1 ; B insert v - 2 ; B insert w - 3",
     "a p q r u v w z"},
    {"card to two columns",
     "A insert P - 0 ; A insert Q - 1 ; A insert R - 2 ; A insert a P 0 ! A move a Q 0 ; B move a "
     "R 0",
     "P Q R(a)"},
    {"ring", "A insert P - 0 ; A insert a P 0 ; A insert b P 1 ! A move a b 0 ; B move b a 0",
     "P b(a)"},
    {"out of erased", "A insert P - 0 ; A insert Q - 1 ; A insert a P 0 ! A erase P ; B move a Q 0",
     "Q"},
    {"into erased", "A insert P - 0 ; A insert Q - 1 ; A insert a Q 0 ! A erase P ; B move a P 0",
     "Q"},
    {"move and erase",
     "A insert P - 0 ; A insert Q - 1 ; A insert a P 0 ! A erase a ; B move a Q 0", "P Q"},
    {"two runs",
     "A insert P - 0 ! A insert p P 0 ; A insert q P 1 ; A insert r P 2 ; B insert u P 0 ; B "
     "insert v P 1 ; B insert w P 2",
     "P(p q r u v w)"},
    {"child of moved",
     "A insert P - 0 ; A insert Q - 1 ; A insert a P 0 ! A move a Q 0 ; B insert x a 0",
     "P Q(a(x))"},
    {"through trash",
     "A insert P - 0 ; A insert Q - 1 ; A insert Trash - 2 ; A insert a P 0 ! A move P Trash 0 ; B "
     "move a Q 0",
     "Q(a) Trash(P)"},
    {"only mine", "A type 0 abc = B type 3 xyz = A undo ? A redo", "xyz / abcxyz"},
    {"type erase undo twice", "A type 0 cat ; A delete 1 1 ; A undo ? A undo", "cat / "},
    {"redo spares their erase", "A type 0 abc = B delete 0 1 = A undo ? A redo", " / bc"},
    {"step erased by other",
     "A type 0 a_ ; A type 2 big_ ; A type 6 cat = B delete 2 4 = A undo ; A undo ? A redo ; A "
     "redo",
     " / a_cat"},
    {"theirs inside mine", "A type 0 ad = B type 1 bc = A undo ? A redo", "bc / abcd"},
    {"two erases", "A type 0 abc ! A delete 1 1 ; A delete 0 2 ; A undo ; A undo", "abc"},
    {"theirs inside erased", "A type 0 one_six ! A delete 0 7 ; B type 4 two_ = A undo",
     "one_two_six"},
    {"overlapping erases", "A type 0 abc ! A delete 0 2 ; B delete 1 2 ; A undo ; B undo", "abbc"},
    {"redo races insert", "A type 0 ac = B type 1 b ; A undo ; A redo", "acb"},
    {"register", "B set k black ! A set k red ; A set k blue ; A undo ? A undo ? A redo ; A redo",
     "k=red / k=black / k=blue"},
    {"register overwritten", "B set k black ! A set k red = B set k green = A undo ? A redo",
     "k=green / k=green"},
    {"key erased", "B set k black ! A unset k ; A undo ? A redo", "k=black / "},
    {"key erased then set", "B set k black ! A unset k = B set k green = A undo", "k=green"},
    {"other key", "A set k 1 = B set j 2 = A undo", "j=2"},
    {"their cursor at start", "B type 0 one_two_six ! B cursor 4 ; A delete 4 3 ; A undo",
     "one_two_six@4"},
    {"their cursor inside", "B type 0 one_two_six ! B cursor 5 ; A delete 0 11 ; A undo",
     "one_two_six@11"},
    {"moves",
     "B insert a - 0 ; B insert b - 1 ; B insert c - 2 ! A move a - 2 ; A move c - 0 ; A undo ? A "
     "undo ? A redo ; A redo",
     "b c a / a b c / c b a"},
    {"move moved on",
     "B insert P - 0 ; B insert Q - 1 ; B insert R - 2 ; B insert a P 0 ! A move a Q 0 = B move a "
     "R 0 = A undo",
     "P Q R(a)"},
    {"erased subtree",
     "B insert P - 0 ; B insert a P 0 ; B insert b P 1 ; B insert x a 0 ! A erase P ; A undo",
     "P(a(x) b)"},
    {"old column erased",
     "B insert P - 0 ; B insert Q - 1 ; B insert a P 0 ! A move a Q 0 = B erase P = A undo",
     "Q(a)"},
    {"undo would close ring",
     "B insert P - 0 ; B insert a P 0 ! A move a - 1 = B move P a 0 = A undo", "a(P)"},
    {"parent erased too", "B insert P - 0 ; B insert a P 0 ! A erase a ; B erase P = A undo", ""},
    {"both restore a card",
     "B insert P - 0 ; B insert a P 0 ! A erase a ; B erase a ; A undo ; B undo", "P(a)"},
};

std::string drawn(const outline& tree, const outline::parent_type& parent = {}) {
    std::string all;
    for (const std::string& node : tree.children(parent)) {
        all += (all.empty() ? "" : " ") + node;
        if (const std::string below = drawn(tree, node); !below.empty()) all += "(" + below + ")";
    }
    return all;
}

struct user {
    crdt::replica_id id;
    page state = {};
    crdt::undo_history<page> history = {};
    std::optional<crdt::anchor> cursor = {};

    void act(const std::string& verb, const words& with) {
        const auto number = [&](std::size_t i) { return std::stoul(with.at(i)); };
        const auto step = [&](auto field, auto change) {
            history.record(field, [&](auto& value, auto) { return change(value); })(state, id);
        };
        const auto assign = [&](auto& value, auto self) { return value.assign(self, with.at(1)); };
        if (verb == "type")
            step(&page::note, [&](auto& note) { return note.insert(id, number(0), with.at(1)); });
        else if (verb == "delete")
            step(&page::note, [&](auto& note) { return note.erase(id, number(0), number(1)); });
        else if (verb == "set")
            step(&page::keys, [&](auto& keys) { return keys.update(id, with.at(0), assign); });
        else if (verb == "unset")
            step(&page::keys, [&](auto& keys) { return keys.erase(id, with.at(0)); });
        else if (verb == "insert")
            step(&page::tree, [&](auto& tree) { return tree.insert(id, with.at(0), gap(with)); });
        else if (verb == "move")
            step(&page::tree, [&](auto& tree) { return tree.move(id, with.at(0), gap(with)); });
        else if (verb == "erase")
            step(&page::tree, [&](auto& tree) { return tree.erase(id, with.at(0)); });
        else if (verb == "undo")
            history.undo()(state, id);
        else if (verb == "redo")
            history.redo()(state, id);
        else if (verb == "cursor")
            cursor = state.note.anchor(number(0));
        else
            FAIL("unknown verb ", verb);
    }
    /// A script names the node, its parent and its final index. A gap counts the node itself too.
    crdt::tree_gap<std::string> gap(const words& with) const {
        const auto parent = with.at(1) == "-" ? outline::parent_type() : with.at(1);
        const words siblings = state.tree.children(parent);
        const std::size_t index = std::stoul(with.at(2));
        const auto now = std::find(siblings.begin(), siblings.end(), with.at(0));
        const bool is_before =
            now != siblings.end() && static_cast<std::size_t>(now - siblings.begin()) <= index;
        return state.tree.gap(parent, is_before ? index + 1 : index);
    }
    void pull(const user& from) {
        crdt::merge(state, wire::decode<page>(wire::encode(from.state)));
    }
    std::string shown() const {
        std::string all = state.note.value() + drawn(state.tree);
        for (const auto& [key, values] : state.keys)
            for (const std::string& value : values.value()) all.append(key).append("=" + value);
        return all;
    }
};

std::string play(const std::string& script) {
    user a{{1}}, b{{2}};
    std::string shown;
    words action;
    std::istringstream in(script + " =");
    for (std::string word; in >> word;) {
        if (word != ";" && word != "=" && word != "!" && word != "?") {
            action.push_back(word);
            continue;
        }
        (action.at(0) == "A" ? a : b).act(action.at(1), {action.begin() + 2, action.end()});
        action.clear();
        if (word == "?") shown += a.shown() + " / ";
        if (word != "=" && word != "!") continue;
        a.pull(b);
        b.pull(a);
        if (word == "=") continue;
        a.history.clear();
        b.history.clear();
    }
    CHECK((a.state == b.state));
    return shown + a.shown() +
           (b.cursor ? "@" + std::to_string(b.state.note.offset(*b.cursor)) : "");
}

} // namespace

TEST_CASE("two users who move, erase, type and undo see what each scene says") {
    for (const scene& each : scenes) {
        INFO(each.name, ": ", each.script);
        CHECK(play(each.script) == each.shown);
    }
}

} // namespace scenes_test
