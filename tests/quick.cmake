# SPDX-License-Identifier: Apache-2.0
# The modules' tests that a plain `scripts/test` runs: the only ones without JOINERY_SLOW_TESTS.
# Nearly all of its time goes into compiling them, so a name that is added must earn its seconds.

set(quick_tests_of_containers column search_tree)

set(quick_tests_of_wire
  allocation cereal codec error fields hash mac reader schema structs versions writer)

set(quick_tests_of_crdt
  laws_counters laws_maps laws_or_map laws_registers laws_sets
  causal_context causality hybrid_clock replica_id version_vector
  bounded_counter causal_counter g_counter pn_counter
  g_set or_set rw_set two_p_set
  g_map lww_map or_map plain_struct struct
  dw_flag ew_flag lww_register mv_register
  event_log text)

set(quick_tests_of_merkle chunks golden hostile index position_set reconciler)

set(quick_tests_of_storage backend key_value_backend)

set(quick_tests_of_gossip
  engine event joining limits mistakes updates
  detector membership partition
  message relay repairing sync
  replica restart
  nemesis simulation)

set(quick_tests_of_stream checkpointer_schedules last_epoch savepoints)
