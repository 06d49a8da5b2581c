// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/core/boards.md take for granted, and then the examples.
#include "own_folder.hpp"

#include <string>

#include <crdt/affected_keys.hpp>
#include <crdt/ordered_tree.hpp>
#include <crdt/row_map.hpp>
#include <crdt/text.hpp>
#include <crdt/undo_history.hpp>
#include <doctest/doctest.h>
#include <gossip/document.hpp>
#include <gossip/text_at.hpp>

namespace boards_examples {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;

namespace {

struct card {
    crdt::text title;
};
struct board {
    crdt::ordered_tree<std::string> nodes;
    crdt::row_map<std::string, card> cards;
};

struct surroundings : docs_test::own_folder {};

} // namespace

#if __has_include("boards_examples.inc")
#include "boards_examples.inc"
#endif

} // namespace boards_examples
