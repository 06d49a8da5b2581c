// SPDX-License-Identifier: Apache-2.0
// What the examples of docs/core/types.md take for granted, and then the examples.
#include "own_folder.hpp"

#include <sstream>
#include <string>
#include <vector>

#include <crdt.hpp>
#include <crdt/json.hpp>
#include <crdt/list.hpp>
#include <crdt/list_undo.hpp>
#include <crdt/print.hpp>
#include <crdt/quantiles.hpp>
#include <crdt/text.hpp>
#include <crdt/text_undo.hpp>
#include <crdt/top.hpp>
#include <crdt/unordered_lww_map.hpp>
#include <doctest/doctest.h>

namespace types_examples {

namespace crdt = joinery::crdt;

namespace {

const auto a = crdt::replica_id::of("a", 1);
const auto b = crdt::replica_id::of("b", 1);

struct page {
    BOOST_HANA_DEFINE_STRUCT(page, (crdt::g_counter, visits), (crdt::or_set<std::string>, tags));
    bool operator==(const page&) const = default;
};

struct task {
    BOOST_HANA_DEFINE_STRUCT(task, (crdt::mv_register<std::string>, title),
                             (crdt::or_set<std::string>, labels));
    bool operator==(const task&) const = default;
};

template <class L>
void meet(L& x, L& y) {
    crdt::merge(x, y);
    crdt::merge(y, x);
}

} // namespace

using surroundings = docs_test::own_folder;

#include "types_examples.inc"

} // namespace types_examples
