// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "cluster.hpp"
#ifdef JOINERY_STEPS_OF_OTHER_TYPES
#include "../gossip/support/step_states.hpp"
#endif

#include <crdt/mv_register.hpp>
#include <crdt/or_map.hpp>
#include <crdt/or_set.hpp>
#include <crdt/struct.hpp>

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace shard_tests {

struct board {
    using registers = joinery::crdt::or_map<std::string, joinery::crdt::mv_register<std::string>>;
    using set = joinery::crdt::or_set<std::string>;
#ifdef JOINERY_STEPS_OF_OTHER_TYPES
    BOOST_HANA_DEFINE_STRUCT(board, (registers, values), (set, jobs), (step_states::nested, nested),
                             (step_states::other_types, others));
#else
    BOOST_HANA_DEFINE_STRUCT(board, (registers, values), (set, jobs));
#endif
    static constexpr std::string_view schema_name = "board";
    bool operator==(const board&) const = default;
};

/// Each test defines what this command does, so that all share one type of node.
struct board_edit {
    BOOST_HANA_DEFINE_STRUCT(board_edit, (std::uint64_t, seed));
    static constexpr std::string_view schema_name = "edit";
    static inline std::function<void(joinery::gossip::changes<board>&, std::uint64_t)> run;

    void operator()(joinery::gossip::changes<board>& change) const { run(change, seed); }
};

using board_cluster = cluster<shards::node<board, board_edit>>;

} // namespace shard_tests
