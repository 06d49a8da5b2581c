# SPDX-License-Identifier: Apache-2.0
# The tests of each module that need JOINERY_SLOW_TESTS, so that a plain `scripts/test` leaves them
# out. Unoptimised, each takes several seconds to run, or to compile for its many types.

set(slow_tests_of_crdt
  bulk composites equal_keys exceptions footprint json many_replicas merge_encoded merge_reporting
  ordered_chunks text_memory trust versions)

set(slow_tests_of_gossip
  busy_schedules cancelled_values catching_up claims each_step exactness locating matrix_scenes
  matrix_schedules mixed_schema mixture never_at_rest placement presence_runs repair replica_runs
  scenarios_data scenarios_members session tree trust versions)

set(slow_tests_of_merkle random_sessions)

set(slow_tests_of_shards busy_schedules churn overload scenarios_data scenarios_members schedules)

set(slow_tests_of_stream
  checkpointer_mixed exhaustive gossiped job_archive keyed_schedules live_runs live_scenarios
  live_zones mixed_schema open_epochs outage source_keyed warm_up_schedules worker_cluster
  worker_disk worker_runs)

set(slow_tests_of_testing exhaustive_causal exhaustive_more nemesis)
