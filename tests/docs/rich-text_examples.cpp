// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/core/rich-text.md take for granted, and then the examples.
#include "own_folder.hpp"
#include "two_replicas.hpp"

#include <string>
#include <vector>

#include <crdt/rich_text.hpp>
#include <crdt/row_map.hpp>
#include <crdt/undo_history.hpp>
#include <doctest/doctest.h>
#include <gossip/document.hpp>
#include <gossip/text_at.hpp>

namespace rich_text_examples {

namespace crdt = joinery::crdt;
namespace gossip = joinery::gossip;
using docs_test::two_replicas::a;
using surroundings = docs_test::own_folder;

#if __has_include("rich-text_examples.inc")
#include "rich-text_examples.inc"
#endif

} // namespace rich_text_examples
