# SPDX-License-Identifier: Apache-2.0
# Where `scripts/test --ci` runs the modules' tests that have generated cases. A short one runs at
# full size under ASan. A long one of the core runs at full size in the optimised build. Any other
# long one runs under ASan with 1/20 of its cases. Those of shards and of finite and live jobs are
# left to --all.

set(outside_the_core "^(coordination|shards|stream)/")
set(shards_and_jobs "^(shards/|stream/(live|worker)_)")

# At full size, these take more than about 12 seconds under the sanitizers. That is what it costs to
# compile a file again.
set(long_tests_of_every_module "(^|_)(each_step|exhaustive|laws|runs|scenarios|schedules)(_|$)")
set(long_tests_of_coordination lock_search)
set(long_tests_of_crdt
  bounded_history causality composites equal_keys merge_encoded ordered_tree_large
  ordered_tree_reports row_map scattered traps_causal tree tree_model unordered_lww_map)
set(long_tests_of_gossip
  cancelled_values catching_up channel exactness handover matrix_scenes mixture ordered_tree repair
  session simulation tree trust_model watch)
set(long_tests_of_merkle random_sessions)
set(long_tests_of_shards overload)
set(long_tests_of_stream
  aggregate archive_disk checkpointer_operations checkpointer_scenes continuity crash
  directory_store frontier gossiped live_logs message mixed_schema offset_filter outage outbox
  source_keyed windowed worker_cluster worker_disk)
set(long_tests_of_testing nemesis)

# Of these long tests of the core, ASan runs a sample too.
set(sampled_tests
  # hostile or damaged input
  crdt/causality crdt/laws_or_map crdt/laws_sequences crdt/merge_encoded crdt/traps_causal
  crdt/laws_ordered_tree crdt/ordered_tree_reports crdt/unordered_lww_map
  gossip/channel gossip/handover gossip/scenarios_data gossip/session gossip/tree gossip/trust_model
  # lifetimes: failed allocations, and callbacks that destroy their handles
  crdt/scattered gossip/ordered_tree gossip/watch
  # pointers into dot stores: the index of an ordered tree, and the journals of undo
  crdt/tree_model crdt/undo_schedules
  # a schedule each of engine, replica, stored document, set and sync
  gossip/busy_schedules gossip/replica_runs gossip/stored_schedules
  gossip/refusal_schedules gossip/set_schedules gossip/sync_schedules)

# Of these, CI runs only 1/500 of the cases, under ASan. That saves compiling them a second time.
set(thin_tests crdt/rich_damage crdt/rich_schedules)

# joinery_is_short(<variable> <module>/<name>): whether the sanitizers run all its cases. Those that
# modules.cmake keeps from the sanitizers count as long.
function(joinery_is_short variable test)
  cmake_path(GET test PARENT_PATH module)
  cmake_path(GET test FILENAME name)
  set(${variable} TRUE)
  if(name MATCHES "${long_tests_of_every_module}" OR name IN_LIST long_tests_of_${module}
      OR test MATCHES "${unsanitized}|${unoptimised}")
    set(${variable} FALSE)
  endif()
  return(PROPAGATE ${variable})
endfunction()

# joinery_is_built_in_ci(<variable> <module>/<name>): false if it is left to the other build.
function(joinery_is_built_in_ci variable test)
  joinery_is_short(is_short ${test})
  set(is_optimised FALSE)
  if(NOT is_short AND NOT test MATCHES "${outside_the_core}" AND NOT test IN_LIST thin_tests)
    set(is_optimised TRUE)
  endif()
  set(${variable} TRUE)
  if((test MATCHES "${shards_and_jobs}" AND NOT is_short)
      OR (JOINERY_TEST_PART STREQUAL "generated" AND NOT is_optimised)
      OR (JOINERY_SANITIZE AND is_optimised AND NOT test IN_LIST sampled_tests))
    set(${variable} FALSE)
  endif()
  return(PROPAGATE ${variable})
endfunction()

# joinery_size_in_ci(<module> <name>): sets the test's share of cases, unless it is the build's.
function(joinery_size_in_ci module name)
  joinery_is_short(is_short ${module}/${name})
  if("${module}/${name}" IN_LIST thin_tests)
    joinery_divide_cases(${module}.${name} 500)
  elseif(is_short)
    joinery_divide_cases(${module}.${name} 1)
  elseif("${module}/" MATCHES "${outside_the_core}")
    joinery_divide_cases(${module}.${name} 20)
  endif()
endfunction()
