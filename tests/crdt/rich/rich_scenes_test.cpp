// SPDX-License-Identifier: Apache-2.0
// Two users type, erase, mark and undo. The first scenes are the examples of "Peritext: A CRDT for
// Rich-Text Collaboration" by Litt, Lim, Kleppmann and van Hardenberg.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "scene_player.hpp"

namespace rich_scenes_test {

using namespace scene_player;

namespace {

/// Plays a script with both orders of the ids, on a whole state and in a row.
void check_scene(const std::string& title, const std::string& script, const words& allowed) {
    for (const auto& [a, b] : {std::pair<replica_id, replica_id>{{1}, {2}}, {{2}, {1}}}) {
        const std::string shown = player<rich_text>(a, b).play(script);
        INFO(title, ", where A has the id ", a.value, ", shows ", shown);
        CHECK(std::ranges::contains(allowed, shown));
        CHECK(player<cards>(a, b).play(script) == shown);
    }
}

} // namespace

TEST_CASE("rich_text: the examples of the Peritext essay hold") {
    check_scene("two insertions both stay",
                "A type 0 The_fox_jumped. ! A type 4 quick_ ; B type 14 _over_the_dog",
                {"The_quick_fox_jumped_over_the_dog."});
    check_scene("a word typed into a new bold passage is bold",
                "A type 0 The_fox_jumped. ! A mark 0 15 bold ; B type 4 brown_",
                {"<bold:The_brown_fox_jumped.>"});
    check_scene("overlapping bold passages join",
                "A type 0 The_fox_jumped. ! A mark 0 7 bold ; B mark 4 11 bold",
                {"<bold:The_fox_jumped.>"});
    check_scene("bold and italic overlap",
                "A type 0 The_fox_jumped. ! A mark 0 7 bold ; B mark 4 11 italic",
                {"<bold:The_><bold+italic:fox><italic:_jumped.>"});
    check_scene("one of two colours wins where they overlap",
                "A type 0 The_fox_jumped. ! A mark 0 7 colour=red ; B mark 4 11 colour=blue",
                {"<red:The_><blue:fox_jumped.>", "<red:The_fox><blue:_jumped.>"});
    check_scene("a later colour replaces both",
                "A type 0 The_fox_jumped. ! A mark 0 7 colour=red ; B mark 4 11 colour=blue = "
                "A mark 4 3 colour=tan",
                {"<red:The_><tan:fox><blue:_jumped.>"});
    check_scene("either an unbold or a concurrent bold wins",
                "A type 0 The_fox_jumped. ! A mark 0 15 bold ; A unmark 3 12 bold ; "
                "B mark 8 7 bold",
                {"<bold:The>_fox_jumped.", "<bold:The>_fox_<bold:jumped.>"});
    check_scene("two comments overlap",
                "A type 0 The_fox_jumped. ! A mark 0 7 note1 ; B mark 4 11 note2",
                {"<note1:The_><note1+note2:fox><note2:_jumped.>"});
    check_scene("bold grows at its end only",
                "A type 0 The_fox_jumped. ; A mark 4 10 bold ; A type 14 _over_the_dog ; "
                "A type 4 quick_",
                {"The_quick_<bold:fox_jumped_over_the_dog>."});
    check_scene("the start of a paragraph takes the format on its right",
                "A type 0 The_fox~jumped. ; A mark 0 3 bold ; A mark 8 6 italic ; A type 8 It_ ; "
                "A type 0 Oh_",
                {"<bold:Oh_The>_fox~<italic:It_jumped>."});
    check_scene("a link grows at neither end",
                "A type 0 The_fox_jumped. ; A mark 4 10 link ; A type 14 _over_the_dog ; "
                "A type 4 quick_",
                {"The_quick_<link:fox_jumped>_over_the_dog."});
    check_scene("typing before an unbolded part is bold",
                "A type 0 The_fox_jumped. ; A mark 4 10 bold ; A unmark 7 7 bold ; "
                "A type 7 _suddenly",
                {"The_<bold:fox_suddenly>_jumped."});
    check_scene("typing before an unlinked part is plain",
                "A type 0 The_fox_jumped. ; A mark 4 10 link ; A unmark 7 7 link ; "
                "A type 7 _suddenly",
                {"The_<link:fox>_suddenly_jumped."});
    check_scene("retyping the end of a link is plain",
                "A type 0 The_fox_jumped. ; A mark 4 10 link ; A erase 8 6 ; A type 8 frolicked",
                {"The_<link:fox_>frolicked."});
    check_scene("a link gets another address",
                "A type 0 The_fox_jumped. ; A mark 4 10 link=u = B mark 4 10 link=v",
                {"The_<v:fox_jumped>."});
}

TEST_CASE("rich_text: concurrent marks join, and one value of a name wins") {
    check_scene("overlapping bold", "A type 0 one_two_six ! A mark 0 7 bold ; B mark 4 7 bold",
                {"<bold:one_two_six>"});
    check_scene("bold and italic", "A type 0 one_two_six ! A mark 0 7 bold ; B mark 4 7 italic",
                {"<bold:one_><bold+italic:two><italic:_six>"});
    check_scene("two colours",
                "A type 0 one_two_six ! A mark 0 7 colour=red ; B mark 4 7 colour=tan",
                {"<red:one_><tan:two_six>", "<red:one_two><tan:_six>"});
    check_scene("an unbold inside a new bold passage",
                "A type 0 one_two_six ! A mark 0 11 bold ; B mark 4 3 bold ; B unmark 4 3 bold",
                {"<bold:one_two_six>", "<bold:one_>two<bold:_six>"});
    check_scene("two unbolds",
                "A type 0 one_two_six ; A mark 0 11 bold ! A unmark 0 3 bold ; B unmark 8 3 bold",
                {"one<bold:_two_>six"});
    check_scene("two comments", "A type 0 one_two_six ! A mark 0 7 note1 ; B mark 4 7 note2",
                {"<note1:one_><note1+note2:two><note2:_six>"});
    check_scene("a mark on an erased word leaves no trace",
                "A type 0 one_two_six ! A erase 4 4 ; B mark 4 3 bold", {"one_six"});
}

TEST_CASE("rich_text: new letters take their format from their neighbours") {
    check_scene("bold grows to the right",
                "A type 0 one_two_six ; A mark 4 3 bold ; A type 7 X ; A type 4 Y",
                {"one_Y<bold:twoX>_six"});
    check_scene("a link stays", "A type 0 one_two_six ; A mark 4 3 link ; A type 7 X ; A type 4 Y",
                {"one_Y<link:two>X_six"});
    check_scene("behind a bold link only bold goes on",
                "A type 0 one_two_six ; A mark 4 3 link ; A mark 4 3 bold ; A type 7 X",
                {"one_<bold+link:two><bold:X>_six"});
    check_scene("at both ends of an unbolded part",
                "A type 0 abcde ; A mark 0 5 bold ; A unmark 1 3 bold ; A type 1 X ; A type 5 Y",
                {"<bold:aX>bcdY<bold:e>"});
    check_scene("between two links, a third does not show from beneath",
                "A type 0 abcdef ; A mark 0 6 link=u ; A mark 1 2 link=v ; A mark 3 2 link=w ; "
                "A type 3 X",
                {"<u:a><v:bc>X<w:de><u:f>"});
    check_scene("between two equal links",
                "A type 0 abcd ; A mark 0 2 link ; A mark 2 2 link ; A type 2 X ; A type 3 Y",
                {"<link:abXYcd>"});
    check_scene("bold goes on into an empty line",
                "A type 0 one~two ; A mark 0 3 bold ; A type 3 ~ ; A type 4 X",
                {"<bold:one~X>~two"});
}

TEST_CASE("rich_text: concurrent typing takes the format of its place") {
    check_scene("inside new bold", "A type 0 red_kite ! A mark 0 8 bold ; B type 4 big_",
                {"<bold:red_big_kite>"});
    check_scene("at both ends of new bold",
                "A type 0 one_two_six ! A mark 4 3 bold ; B type 7 X ; B type 4 Y",
                {"one_Y<bold:twoX>_six"});
    check_scene("between new bold and new italic",
                "A type 0 one_two ! A mark 0 3 bold ; A mark 3 4 italic ; B type 3 X",
                {"<bold:oneX><italic:_two>"});
    check_scene("inside new bold whose ends are erased",
                "A type 0 a(two)b ! A mark 1 5 bold ; A erase 5 1 ; A erase 1 1 ; B type 5 Y ; "
                "B type 2 X",
                {"a<bold:XtwoY>b"});
    check_scene("at the end of a new link, in place of its last letters",
                "A type 0 hello_you ! A mark 0 5 link ; B erase 2 3 ; B type 2 y",
                {"<link:he>y_you"});
    check_scene("before a new unbold",
                "A type 0 ac ; A mark 0 2 bold ! A unmark 1 1 bold ; B type 1 b", {"<bold:ab>c"});
    check_scene("before a new unlink",
                "A type 0 ac ; A mark 0 2 link ! A unmark 1 1 link ; B type 1 b", {"<link:a>bc"});
    check_scene("at both ends of a new link",
                "A type 0 one_two_six ! A mark 4 3 link ; B type 7 X ; B type 4 Y",
                {"one_Y<link:two>X_six"});
}

TEST_CASE("rich_text: erased letters leave no format behind") {
    check_scene("a bold word is retyped",
                "A type 0 one_two_six ; A mark 4 3 bold ; A erase 4 3 ; A type 4 X", {"one_X_six"});
    check_scene("another user retypes a bold word",
                "A type 0 one_two_six ; A mark 4 3 bold ! B erase 4 3 ; B type 4 X", {"one_X_six"});
    check_scene("a backspace at the end of a link",
                "A type 0 one_two_six ; A mark 4 3 link ! B erase 6 1 ; B type 6 X",
                {"one_<link:tw>X_six"});
    check_scene("the letter behind bold is retyped",
                "A type 0 one_two_six ; A mark 4 3 bold ; A erase 7 1 ; A type 7 X",
                {"one_<bold:twoX>six"});
    check_scene("an erase across the end of bold",
                "A type 0 one_two_six ; A mark 0 3 bold ! B erase 2 3 ; B type 2 X",
                {"<bold:onX>wo_six"});
    check_scene("an erase across the start of bold",
                "A type 0 one_two_six ; A mark 4 3 bold ; A erase 3 2 ; A type 3 X",
                {"oneX<bold:wo>_six"});
    check_scene("bold at the end of the text is erased",
                "A type 0 one_two_six ; A mark 8 3 bold ; A erase 7 4 ; A type 7 X", {"one_twoX"});
    check_scene("the plain tail of a partly bold link is erased",
                "A type 0 abcde ; A mark 0 4 link ; A mark 0 1 bold ; A erase 1 3 ; A type 1 X",
                {"<bold+link:a><bold:X>e"});
}

TEST_CASE("rich_text: undo and redo restore marks, and leave those of others alone") {
    check_scene("bold beside the other's italic",
                "A type 0 one_two_six ! B mark 4 7 italic = A mark 0 7 bold = A undo ? A redo",
                {"one_<italic:two_six> / <bold:one_><bold+italic:two><italic:_six>"});
    check_scene("a colour over the other's colour",
                "A type 0 one_two_six ! B mark 4 7 colour=red = A mark 0 7 colour=tan = A undo ? "
                "A redo",
                {"one_<red:two_six> / <tan:one_two><red:_six>"});
    check_scene("erased text returns with its marks",
                "B type 0 one_two_six ; B mark 4 3 bold ; B mark 9 1 link ! A erase 0 11 ; A undo",
                {"one_<bold:two>_s<link:i>x"});
    check_scene("an erase, and then the bold before it",
                "B type 0 one_two_six ! A mark 4 3 bold ; A erase 2 7 ; A undo ? A undo",
                {"one_<bold:two>_six / one_two_six"});
    check_scene("bold that the other has typed into",
                "B type 0 one_two ! A mark 0 7 bold ; B type 4 X = A undo", {"one_Xtwo"});
    check_scene("a restored colour loses to a later one",
                "A type 0 one_two_six ; A mark 0 3 italic ; A mark 4 3 colour=red ! "
                "A unmark 4 3 colour = B mark 4 3 colour=tan = A undo",
                {"<italic:one>_<tan:two>_six"});
    check_scene("the other's comment survives undo, redo and undo",
                "A type 0 one_two_six = B mark 4 3 note1 ! A erase 0 11 ; A undo ; A redo ; "
                "A undo",
                {"one_<note1:two>_six"});
    check_scene("a link still stays after its last letter is restored",
                "A type 0 one_two_six ; A mark 4 3 link ! B erase 6 1 ; B undo ; B type 7 X",
                {"one_<link:two>X_six"});
    check_scene("an erase, and then the unlink before it",
                "A type 0 one_two_six ; A mark 4 3 link ! A unmark 4 3 link ; A erase 6 1 ; "
                "A undo ; A undo",
                {"one_<link:two>_six"});
    check_scene("both undo an unbold",
                "A type 0 one_two_six ; A mark 4 3 bold ! A unmark 4 3 bold ; "
                "B unmark 4 3 bold ; A undo ; B undo = A unmark 4 1 bold",
                {"one_t<bold:wo>_six"});
    check_scene("a mark meets an erase that is undone later",
                "A type 0 one_two_six ! A mark 4 3 bold ; B erase 0 11 = B undo",
                {"one_<bold:two>_six"});
    check_scene("the other's bold returns with the typing",
                "A type 0 one_two_six = B mark 4 3 bold = A undo ? A redo",
                {" / one_<bold:two>_six"});
}

TEST_CASE("rich_text: an edit spares a range that waits for a late delta") {
    check_scene("an unmark arrives before its mark",
                "A type 0 ab_ef ! A mark 0 5 italic ; A unmark 3 2 italic ; B get 2 ; B erase 2 2",
                {"<italic:ab>f"});
    check_scene("a mark arrives before its letters",
                "A type 0 ab_ef ! A type 3 cd_ ; A mark 3 2 link=w ; A mark 3 2 link=u ; "
                "B mark 0 5 link=v ; B get 3 ; B unmark 0 1 link",
                {"a<v:b_><u:cd><v:_ef>"});
}

// These results are the price of having no tombstones. Each title ends in what a user would prefer.
TEST_CASE("rich_text: the known limits lose format, and never a letter") {
    check_scene("typing into a bold word that the other erases, which should be bold",
                "A type 0 one_two_six ; A mark 4 3 bold ! A erase 4 3 ; B type 5 X", {"one_X_six"});
    check_scene("bold meets an erase that is already undone, and should stay",
                "A type 0 one_two_six ! A mark 4 3 bold ; B erase 0 11 ; B undo", {"one_two_six"});
    check_scene("half a bold word returns after the other erased the rest, and should be bold",
                "A type 0 one_two_six ; A mark 4 3 bold ! A erase 4 2 = B erase 4 1 = A undo",
                {"one_tw_six"});
    check_scene("an unbold is undone after the other erased the rest, and bold should return",
                "A type 0 one_two_six ; A mark 0 7 bold ! A unmark 0 3 bold = B erase 3 4 = "
                "A undo",
                {"one_six"});
    check_scene("a recolouring is undone after the other cleared it, which should stay plain",
                "A type 0 one_two_six ; A mark 4 3 colour=red ! A mark 4 3 colour=tan = "
                "B unmark 4 3 colour = A undo",
                {"one_<red:two>_six"});
}

} // namespace rich_scenes_test
