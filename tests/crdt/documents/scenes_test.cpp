// SPDX-License-Identifier: Apache-2.0
// Two users move, erase, type and undo, in situations from Kleppmann's papers on moves and from the
// manuals of Yjs, Loro and Figma.
#include <algorithm>
#include <cstddef>
#include <ctime>
#include <functional>
#include <iterator>
#include <limits>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "../support/undo_page.hpp"

namespace scenes_test {

using namespace undo_page;

namespace {

using words = std::vector<std::string>;

/// Each action of A or B is one step of undo. `=` syncs, `!` syncs and clears both histories, and
/// `?` shows A's page; the end syncs and shows. `-` is the top of the tree. An action
/// of `A+` joins the last step, and one of `A*` is not recorded.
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

/// `add` inserts a node with its card, and `drop` erases both. `pin` and `unpin` insert and erase a
/// node in a tree of a map. A card is shown with its title, as `c:milk`.
const std::vector<scene> scenes_of_cards = {
    {"written into", "A add c milk = B write c 4 _today = A undo", "c c:milk_today"},
    {"moved", "B insert P - 0 ! A add c milk = B move c P 0 = A undo", "P(c) c:milk"},
    {"moved on",
     "B insert P - 0 ; B insert Q - 1 ! A add c milk = B write c 4 s = A move c P 0 = B move c Q 0 "
     "= A undo",
     "P Q(c) c:milks"},
    {"the step before is undone instead", "A type 0 abc ; A add c milk = B write c 4 s = A undo",
     "c c:milks"},
    {"a row alone", "A write c 0 milk = B mark c 0 2 = A undo", "c:[mi]lk"},
    {"a node whose row the other has made", "A insert c - 0 = B write c 0 milk = A undo",
     "c c:milk"},
    {"a node and then its row", "A insert c - 0 ; A write c 0 milk = B write c 4 s = A undo",
     "c c:milks"},
    {"a row and then its node", "A write c 0 milk ; A insert c - 0 = B write c 4 s = A undo",
     "c c:milks"},
    {"amid the step", "A write c 0 milk = B write c 4 s = A+ insert c - 0 ; A undo", "c c:milks"},
    {"own typing still goes", "A add c milk ; A write c 0 buy_ = B write c 8 s = A undo ; A undo",
     "c c:milks"},
    {"a node's id in another map", "A add c milk = B set c soon = A undo", "c c=soon c:milk"},
    {"a row's id in another map", "A write c 0 milk = B set c soon = A undo", "c=soon c:milk"},
    {"a step of two cards stays whole", "A add c milk ; A+ add d tea = B write d 3 s = A undo",
     "c d c:milk d:teas"},
    {"a node in a tree of a map", "A pin 1 c = B write c 0 milk = A undo", "1:c c:milk"},
    {"moved in a tree of a map", "A pin 1 c = B pin 1 c = A undo", "1:c"},
    {"a key in a list", "A push 7 ; A+ put 7 1 = B put 7 2 = A undo", "#7 7=2"},
    {"their text, erased and restored",
     "A add c milk = B write c 4 s = A cut c 0 5 ; A undo ; A undo", "c c:milks"},
    {"their text in a restored card",
     "A add c milk = B write c 4 s = A drop c ; A undo ; A redo ; A undo ; A undo", "c c:milks"},
    {"their move, overwritten and restored",
     "B insert P - 0 ! A insert c - 1 = B move c P 0 = A move c - 0 ; A undo ; A undo", "P(c)"},
    {"their text came too late for the first undo",
     "A add c milk = B write c 4 s ; A undo = A redo ? A undo", "c c:milks / c c:milks"},
    {"a redo would erase their text", "B add c milk ! A drop c ; A undo = B write c 4 s = A redo",
     "c c:milks"},
    {"a redo would hide their child",
     "B insert P - 0 ! A erase P ; A undo = B insert x P 0 = A redo", "P(x)"},
    {"a redo would erase what they moved",
     "B insert P - 0 ; B insert c - 1 ! A erase c ; A undo = B move c P 0 = A redo", "P(c)"},
    {"the redo after a dropped one",
     "B add c milk ! A drop c ; A set k 1 ; A undo ; A undo = B write c 4 s = A redo ? A redo",
     "c c:milks / c k=1 c:milks"},

    {"own edits, undone",
     "B insert P - 0 ! A add c milk ; A write c 4 s ; A move c P 0 ; A cut c 0 2 ; A drop c ; A "
     "undo ; A undo ; A undo ; A undo ; A undo",
     "P"},
    {"own edits, not recorded", "A add c milk ; A* write c 4 s ; A* move c - 0 ; A undo", ""},
    {"their text, undone", "A add c milk = B write c 4 s ; B undo = A undo", ""},
    {"another card", "B add d tea ! A add c milk = B write d 3 s = A undo", "d d:teas"},
    {"their text came before", "B write c 0 milk ! A insert c - 0 ; A undo ? A redo ; A undo",
     "c:milk / c:milk"},
    {"a redo erases what its undo showed",
     "B add c milk ! A drop c ; B write c 4 s = A undo ? A redo", "c c:milks / "},
    {"both have made the row", "A write c 0 a ; B write c 0 b = A undo", "c:b"},
    {"a second place of a card", "B add c milk ! A pin 1 c = B write c 4 s = A undo", "c c:milks"},
    {"a card that changes trees",
     "B pin 1 c ! A unpin 1 c ; A+ pin 2 c = B write c 0 milk = A undo", "1:c c:milk"},
    {"the first words of their node", "B insert c - 0 ! A write c 0 milk = B set c soon = A undo",
     "c c=soon"},
    {"a plain number in a list", "A push 7 = B put 7 2 = A undo", "7=2"},
};

/// A mark is shown as brackets in its title, and the note's bookmark as `^`.
const std::vector<scene> scenes_of_anchors = {
    {"erased text", "A write c 0 one_two_six ; A mark c 4 3 ; A cut c 2 4 ; A undo",
     "c:one_[two]_six"},
    {"erased card", "A add c one_two_six ; A mark c 4 3 ; A drop c ; A undo", "c c:one_[two]_six"},
    {"one letter", "A write c 0 abc ; A mark c 1 1 ; A cut c 0 3 ; A undo ? A redo ; A undo",
     "c:a[b]c / c:a[b]c"},
    {"two undos and two redos",
     "A add c x ; A write c 0 one_two_si ; A mark c 4 3 ; A undo ; A undo ; A redo ; A redo",
     "c c:one_[two]_six"},
    {"the mark returns after its text",
     "A write c 0 abcde ; A mark c 1 2 ; A unmark c ; A cut c 0 5 ; A undo ; A undo", "c:a[bc]de"},
    {"the same after an earlier undo",
     "A write c 0 abcde ; A cut c 4 1 ; A undo ; A mark c 1 2 ; A unmark c ; A cut c 0 5 ; A undo "
     "; A undo",
     "c:a[bc]de"},
    {"their mark came meanwhile", "A write c 0 one_two_six ! A cut c 0 11 ; B mark c 4 3 = A undo",
     "c:one_[two]_six"},
    {"a mark on restored text",
     "A write c 0 abcde ; A mark c 0 1 ; A cut c 0 5 ; A undo ; A mark c 2 2 ; A cut c 0 5 ; A "
     "undo",
     "c:[a]b[cd]e"},
    {"each user erases and restores",
     "A write c 0 abcde ; A mark c 1 3 ; A cut c 0 5 ; A undo = B cut c 0 5 ; B undo", "c:a[bcd]e"},
    {"what follows the mark returns again",
     "A write c 0 abcde ; A mark c 1 2 ; A cut c 0 5 ; A undo ; A cut c 3 2 ; A undo", "c:a[bc]de"},
    {"typing behind a restored mark",
     "A write c 0 abc ; A mark c 1 2 ; A cut c 0 3 ; A undo ; A write c 3 d", "c:a[bc]d"},
    {"typing before a restored mark",
     "A write c 0 abc ; A mark c 1 1 ; A cut c 1 1 ; A undo ; A write c 1 x", "c:ax[b]c"},
    {"a field that is not causal", "A type 0 abcd ; A bookmark 2 ; A delete 0 4 ; A undo", "ab^cd"},
    {"a cursor stays while other letters return",
     "A type 0 abcde ! B cursor_after 1 ; A delete 0 5 ; A undo ; A delete 3 2 ; A undo",
     "abcde@1"},
};

std::string drawn(const card& row) {
    std::string title = row.title.value();
    std::multimap<std::size_t, char, std::greater<>> brackets;
    for (const mark& each : row.marks) {
        brackets.emplace(row.title.offset(each.from), '[');
        brackets.emplace(row.title.offset(each.to), ']');
    }
    for (const auto& [at, bracket] : brackets) title.insert(at, 1, bracket);
    return title;
}

std::string drawn(const outline_nodes& tree, const outline::parent_type& parent = {}) {
    std::string all;
    for (const std::string& node : tree.children(parent)) {
        all += (all.empty() ? "" : " ") + node;
        if (const std::string below = drawn(tree, node); !below.empty()) all += "(" + below + ")";
    }
    return all;
}

struct user {
    replica_id id;
    page state = {};
    history steps = {};
    std::optional<crdt::anchor> cursor = {};

    /// `how` is what follows the user's name.
    void act(const std::string& how, const std::string& verb, const words& with) {
        const auto edit = [&](page&, replica_id) {
            page delta;
            const bool is_known = edit_note(verb, with, delta) || edit_trees(verb, with, delta) ||
                                  edit_cards(verb, with, delta) || edit_maps(verb, with, delta);
            REQUIRE_MESSAGE(is_known, "unknown verb ", verb);
            return delta;
        };
        if (verb == "undo")
            steps.undo()(state, id);
        else if (verb == "redo")
            steps.redo()(state, id);
        else if (verb == "cursor")
            cursor = state.note.anchor(std::stoul(with.at(0)));
        else if (verb == "cursor_after")
            cursor = state.note.anchor(std::stoul(with.at(0)), crdt::after);
        else if (how == "*")
            edit(state, id);
        else
            (how == "+" ? steps.extend(edit) : steps.record(edit))(state, id);
    }
    bool edit_note(const std::string& verb, const words& with, page& delta) {
        const auto number = [&](std::size_t i) { return std::stoul(with.at(i)); };
        if (verb == "type")
            delta.note = state.note.insert(id, number(0), with.at(1));
        else if (verb == "delete")
            delta.note = state.note.erase(id, number(0), number(1));
        else if (verb == "bookmark")
            delta.bookmark = state.bookmark.assign(id, 1, state.note.anchor(number(0)));
        else
            return false;
        return true;
    }
    bool edit_trees(const std::string& verb, const words& with, page& delta) {
        const auto pin = [&](outline& tree, replica_id) {
            return verb == "pin" ? tree.insert(id, with.at(1), tree.gap({}))
                                 : tree.erase(id, with.at(1));
        };
        if (verb == "insert")
            delta.tree = state.tree.insert(id, with.at(0), gap(with));
        else if (verb == "move")
            delta.tree = state.tree.move(id, with.at(0), gap(with));
        else if (verb == "erase")
            delta.tree = state.tree.erase(id, with.at(0));
        else if (verb == "pin" || verb == "unpin")
            delta.boards = state.boards.update(id, std::stoi(with.at(0)), pin);
        else
            return false;
        return true;
    }
    bool edit_cards(const std::string& verb, const words& with, page& delta) {
        const std::string& name = with.at(0);
        const auto number = [&](std::size_t i) { return std::stoul(with.at(i)); };
        const auto edit_title = [&](crdt::text& title, replica_id) {
            if (verb == "cut") return title.erase(id, number(1), number(2));
            return title.insert(id, verb == "add" ? 0 : number(1), with.back());
        };
        const card row = state.cards.find(name).value_or(card{});
        const auto edit_marks = [&](crdt::or_set<mark>& marks, replica_id) {
            if (verb == "unmark") return marks.clear(id);
            return marks.add(id, mark_of(row.title, number(1), number(2), false));
        };
        if (verb == "add") delta.tree = state.tree.insert(id, name, state.tree.gap({}));
        if (verb == "drop") delta.tree = state.tree.erase(id, name);

        if (verb == "add" || verb == "write" || verb == "cut")
            delta.cards = state.cards.update(id, name, &card::title, edit_title);
        else if (verb == "mark" || verb == "unmark")
            delta.cards = state.cards.update(id, name, &card::marks, edit_marks);
        else if (verb == "drop")
            delta.cards = state.cards.erase(id, name);
        else
            return false;
        return true;
    }
    bool edit_maps(const std::string& verb, const words& with, page& delta) {
        const auto set = [&](auto& value, replica_id) { return value.assign(id, with.at(1)); };
        const auto put = [&](auto& value, replica_id) {
            return value.assign(id, std::stoi(with.at(1)));
        };
        if (verb == "set")
            delta.comments = state.comments.update(id, with.at(0), set);
        else if (verb == "unset")
            delta.comments = state.comments.erase(id, with.at(0));
        else if (verb == "put")
            delta.keys = state.keys.update(id, std::stoi(with.at(0)), put);
        else if (verb == "push")
            delta.items = state.items.push_back(id, std::stoi(with.at(0)));
        else
            return false;
        return true;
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
        std::string all = state.note.value();
        if (const crdt::anchor* at = state.bookmark.value())
            all.insert(state.note.offset(*at), "^");
        const auto add = [&](const std::string& key, const char* sign, const std::string& value) {
            all.append(all.empty() ? "" : " ").append(key).append(sign).append(value);
        };
        all += drawn(crdt::detail::causal_access::live(state.tree));
        for (const auto& [key, nodes] : state.boards) add(std::to_string(key), ":", drawn(nodes));
        for (const int item : state.items) add("", "#", std::to_string(item));
        for (const auto& [key, values] : state.keys)
            for (const int value : values.value())
                add(std::to_string(key), "=", std::to_string(value));
        for (const auto& [key, values] : state.comments)
            for (const std::string& value : values.value()) add(key, "=", value);
        for (const auto& [key, row] : state.cards.value()) add(key, ":", drawn(row));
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
        (action.at(0).starts_with('A') ? a : b)
            .act(action.at(0).substr(1), action.at(1), {action.begin() + 2, action.end()});
        action.clear();
        if (word == "?") shown += a.shown() + " / ";
        if (word != "=" && word != "!") continue;
        a.pull(b);
        b.pull(a);
        if (word == "=") continue;
        a.steps.clear();
        b.steps.clear();
    }
    CHECK((a.state == b.state));
    return shown + a.shown() +
           (b.cursor ? "@" + std::to_string(b.state.note.offset(*b.cursor)) : "");
}

void check_scenes(const std::vector<scene>& all) {
    for (const scene& each : all) {
        INFO(each.name, ": ", each.script);
        CHECK(play(each.script) == each.shown);
    }
}

} // namespace

TEST_CASE("two users who move, erase, type and undo see what each scene says") {
    check_scenes(scenes);
}

TEST_CASE("no undo or redo removes what another user has built on, and all else goes (rule U10)") {
    check_scenes(scenes_of_cards);
}

TEST_CASE("the anchors of a state keep their letters when an undo restores them (rule U11)") {
    check_scenes(scenes_of_anchors);
}

TEST_CASE("no typed text passes for the copy of an erased letter (rule U11)") {
    crdt::text text;
    std::vector<crdt::anchor> cursors;
    for (unsigned turn = 0; turn < 8; ++turn) {
        text.insert({1 + turn % 2}, text.size(), "a");
        cursors.push_back(text.anchor(text.size(), crdt::after));
    }
    cursors.pop_back();
    text.erase({1}, 0, cursors.size());
    for (unsigned turn = 0; turn < 1000; ++turn) text.insert({1 + turn % 2}, 0, "b");
    for (const crdt::anchor& each : cursors) CHECK(text.offset(each) == 0);
}

TEST_CASE("a mark keeps its letter after many insertions at the start (rule U11)") {
    user a{{1}};
    for (unsigned turn = 0; turn < 700; ++turn) {
        a.state.note.insert({2 + turn % 2}, 0, "b");
        if (turn < 680) continue;
        user trial = a;
        const crdt::anchor end = trial.state.note.anchor(1, crdt::after);
        trial.state.bookmark.assign(trial.id, 1, end);
        trial.state.note.erase(trial.id, 1, turn);
        trial.act("", "delete", {"0", "1"});
        trial.act("", "undo", {});
        CHECK(trial.state.note.offset(end) == 1);
    }
}

TEST_CASE("an undo of text takes no longer in a state with many anchors (rule U11)") {
    const auto time_with = [](int marks) {
        user a{{1}};
        for (int n = 0; n < marks; ++n) {
            a.act("*", "write", {std::to_string(n), "0", "ab"});
            a.act("*", "mark", {std::to_string(n), "0", "1"});
        }
        a.act("", "cut", {"0", "0", "2"});
        std::clock_t least = std::numeric_limits<std::clock_t>::max();
        for (int attempt = 0; attempt < 10; ++attempt) {
            const std::clock_t start = std::clock();
            for (const char* verb : {"undo", "redo", "undo", "redo"}) a.act("", verb, {});
            least = std::min(least, std::clock() - start);
        }
        return std::max<std::clock_t>(least, 1);
    };
    CHECK(time_with(2000) / time_with(10) < 5);
}

} // namespace scenes_test
