// SPDX-License-Identifier: Apache-2.0
#pragma once

// What most tests and examples would each compile: see joinery_precompile.

#if __has_include(<asio.hpp>)
#include <extras/host.hpp>
#endif
#include <joinery.hpp>

#include <algorithm>
#include <iostream>
#include <map>
#include <random>
#include <set>
#include <sstream>
#include <string>

// clang keeps instantiations in a precompiled header; g++ would repeat them in each unit.
#ifdef __clang__
namespace joinery_precompiled {

namespace crdt = joinery::crdt;

using word_counts = crdt::g_map<std::string, crdt::g_counter>;

/// The types that most states have among their fields.
struct state {
    BOOST_HANA_DEFINE_STRUCT(state, (crdt::g_counter, hits), (crdt::pn_counter, stock),
                             (crdt::lww_register<std::string>, motto),
                             (crdt::or_set<std::string>, tags), (word_counts, words));
    bool operator==(const state&) const = default;
};

/// Never called. An engine instantiates merging, encoding and repair for each field.
inline void instantiate(state& value) {
    const joinery::gossip::engine<state> engine({}, 0);
    value.tags.add({}, std::string());
    value.tags.remove({}, std::string());
    static_cast<void>(joinery::wire::decode<state>(joinery::wire::encode(value)));
}

} // namespace joinery_precompiled
#endif
