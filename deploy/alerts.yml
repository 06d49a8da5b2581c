# SPDX-License-Identifier: Apache-2.0
# Prometheus rules for replicas, jobs, shards, checkpointers and consumers. Scrape each cluster as
# one job whose name begins with "joinery". tests/deploy/alerts_test.yml tests them.
groups:
  - name: joinery
    rules:
      - alert: JoineryMemberDown
        expr: up{job=~"joinery.*"} == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A member does not answer Prometheus
          runbook: docs/extras/replica-runbook.md#a-member-is-down
      # A target that discovery has dropped has no series `up`, not one of 0.
      - alert: JoineryMemberMissing
        expr: count by (job) (up{job=~"joinery.*"}) < max by (job) (joinery_expected_members)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A cluster has fewer members than --expect
          runbook: docs/extras/replica-runbook.md#a-member-is-missing
      # For clusters whose --expect is lower than their size, or unset. A size counts once it has
      # lasted for 30 minutes, which the extra pod of a rollout does not.
      - alert: JoineryClusterShrank
        expr: >-
          count by (job) (up{job=~"joinery.*"})
          < max_over_time(min_over_time(count by (job) (up{job=~"joinery.*"})[30m:1m])[1h:1m])
          unless count by (job) (up) <= max by (job) (joinery_expected_members)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A cluster has fewer members than it had
          runbook: docs/extras/replica-runbook.md#a-member-is-missing
      - alert: JoineryClusterGone
        expr: >-
          count by (job) (max_over_time(up{job=~"joinery.*"}[1d])) unless count by (job) (up)
          or on () absent(up{job=~"joinery.*"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Prometheus finds no member of a cluster
          runbook: docs/extras/replica-runbook.md#a-member-is-missing
      - alert: JoineryPartitioned
        expr: >-
          joinery_gossip_members{status="alive"} + 1
          < on (job) group_left () count by (job) (up == 1)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A member sees fewer members than are running
          runbook: docs/extras/replica-runbook.md#partitions
      - alert: JoineryNoMajority
        expr: joinery_gossip_replica_majority_overdue == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Writes of a member reach no majority
          runbook: docs/extras/replica-runbook.md#partitions
      - alert: JoineryStoreFailing
        expr: joinery_gossip_replica_store_failing == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The disk of a member refuses writes
          runbook: docs/extras/replica-runbook.md#a-full-or-lost-disk
      - alert: JoineryStoreSlow
        expr: joinery_gossip_replica_unstored_entries > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The disk of a member does not keep up
          runbook: docs/extras/replica-runbook.md#a-full-or-lost-disk
      - alert: JoineryNotCaughtUp
        expr: joinery_gossip_replica_caught_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A member has not caught up since its start
          runbook: docs/extras/replica-runbook.md#a-member-is-not-ready
      - alert: JoineryClockAhead
        expr: rate(joinery_gossip_refused_total{reason="clock"}[5m]) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A member refuses stamps from the future
          runbook: docs/extras/replica-runbook.md#a-wrong-clock
      - alert: JoineryStampsAhead
        expr: joinery_gossip_replica_stamps_ahead == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A member's state has stamps in the future
          runbook: docs/extras/replica-runbook.md#a-wrong-clock
      - alert: JoineryDatagramsRefused
        expr: >-
          rate(joinery_gossip_refused_total{reason=~"foreign|old_secret|malformed|unsupported"}[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A member keeps refusing datagrams
          runbook: docs/extras/monitor.md#gossip-and-replicas
      - alert: JoineryReplicationLag
        expr: joinery_gossip_lag_deltas > 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A member stays behind a peer
          runbook: docs/extras/monitor.md#gossip-and-replicas
      - alert: JoineryOverloaded
        expr: joinery_gossip_health > 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A member is overloaded or loses datagrams
          runbook: docs/extras/monitor.md#gossip-and-replicas
      # increase() misses what was counted before the first scrape.
      - alert: JoineryValueTooLarge
        expr: >-
          increase(joinery_gossip_items_too_large_total[30m]) > 0
          or joinery_gossip_items_too_large_total > 0
          unless max_over_time(joinery_gossip_items_too_large_total[1h] offset 30m)
        labels: {severity: critical}
        annotations:
          summary: A value is too large to be replicated
          runbook: docs/extras/deploy.md#size
      - alert: JoineryOutOfMemory
        expr: >-
          increase(joinery_gossip_out_of_memory_total[30m]) > 0
          or joinery_gossip_out_of_memory_total > 0
          unless max_over_time(joinery_gossip_out_of_memory_total[1h] offset 30m)
        labels: {severity: critical}
        annotations:
          summary: A member has run out of memory
          runbook: docs/extras/deploy.md#size
      - alert: JoineryManyReplicaIds
        expr: max by (job) (joinery_gossip_replica_ids) > 20 * count by (job) (up)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Replaced members have left many replica ids in the state
          runbook: docs/extras/deploy.md#too-many-ids
      - alert: JoineryPartitionStopped
        expr: max by (job, partition) (joinery_job_partition_stopped{topic=""}) == 1
        labels: {severity: critical}
        annotations:
          summary: A partition of a job has stopped
          runbook: docs/extras/job-runbook.md#a-partition-has-stopped
      - alert: JoineryJobStateLost
        expr: joinery_job_waits{reason="state_lost"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A job cannot continue without an operator
          runbook: docs/extras/job-runbook.md#a-job-waits
      # The other reasons have alerts of their own.
      - alert: JoineryJobWaits
        expr: joinery_job_waits{reason!~"state_lost|stopped|window"} > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A worker of a job keeps waiting
          runbook: docs/extras/job-runbook.md#a-job-waits
      # Every worker reports the whole count, and one that starts reports 0 until it has heard the
      # others. increase() would take that for new dead letters. No earlier count is one of 0.
      - alert: JoineryDeadLetters
        expr: >-
          max by (job, partition, reason) (joinery_job_dead_letters_total{topic=""}) > 0
          unless max by (job, partition, reason) (joinery_job_dead_letters_total)
          <= max by (job, partition, reason)
          (max_over_time(joinery_job_dead_letters_total[1h] offset 15m))
        labels: {severity: warning}
        annotations:
          summary: A live job has new dead letters
          runbook: docs/extras/job-runbook.md#dead-letters
      - alert: JoineryWindowWaits
        expr: >-
          max by (job, partition) (joinery_job_holds_window) == 1
          unless on (job) delta(joinery_job_windows_emitted_seconds[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A partition holds up the windows of a live job
          runbook: docs/extras/job-runbook.md#a-window-waits
      - alert: JoineryShardsUnavailable
        expr: max by (job) (joinery_shards_unavailable) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Shards have no live owner or no complete copy
          runbook: docs/extras/shards.md#shards-are-unavailable-or-partial
      - alert: JoineryShardsDiskBehind
        expr: joinery_shards_disk_behind == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: A member declines writes, since its disk is full or slow
          runbook: docs/extras/shards.md#writes-fail-or-lag
      - alert: JoineryShardsNotFounded
        expr: joinery_shards_founded == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A member waits for the founding of its cluster
          runbook: docs/extras/shards.md#the-cluster-does-not-form
      - alert: JoineryShardsPartial
        expr: >-
          joinery_shards_partial > 0 and delta(joinery_shards_partial[5m]) >= 0
          and joinery_shards_founded == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Partial copies do not become complete
          runbook: docs/extras/shards.md#shards-are-unavailable-or-partial
      - alert: JoineryShardsLag
        expr: >-
          max by (job, member) (joinery_shards_lag_seconds and joinery_shards_member_reachable == 1)
          > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A reachable owner stays behind
          runbook: docs/extras/shards.md#writes-fail-or-lag
      - alert: JoineryShardsWritesFail
        expr: >-
          sum by (job) (rate(joinery_shards_writes_total{outcome=~"refused|unknown"}[5m]))
          > 0.01 * sum by (job) (rate(joinery_shards_writes_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: More than 1 % of the writes are refused or unknown
          runbook: docs/extras/shards.md#writes-fail-or-lag
      - alert: JoineryShardsZonesUnequal
        expr: max by (job) (joinery_shards_zones_unequal) == 1
        for: 20m
        labels: {severity: warning}
        annotations:
          summary: The zones differ in size
          runbook: docs/extras/shards.md#changing-members
      # The time comes from the store, so restarts of the workers do not reset it.
      # One alert for the overdue commit, and one for each other problem of those workers.
      - alert: JoineryCommitOverdue
        expr: >-
          max by (job, event) (joinery_checkpointer_problem
          and ignoring (event) joinery_checkpointer_problem{event="commit_overdue"})
        labels: {severity: warning}
        annotations:
          summary: "A job has not committed within its timeout: {{ $labels.event }}"
          runbook: docs/checkpointer/runbook.md#a-job-does-not-commit
      - alert: JoineryCheckpointsStalled
        expr: >-
          time() - max by (job) (joinery_checkpointer_progress_timestamp_seconds)
          > 2 * max by (job) (joinery_checkpointer_interval_seconds
          + joinery_checkpointer_epoch_duration_seconds) + 120
          unless on (job) joinery_checkpointer_phase{phase="finished"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A job has stopped committing checkpoints
          runbook: docs/checkpointer/runbook.md#a-job-does-not-commit
      - alert: JoineryCheckpointerProblem
        expr: joinery_checkpointer_problems > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A worker's checkpointer has a lasting problem
          runbook: docs/checkpointer/runbook.md#log-events
      - alert: JoineryFrequentRecoveries
        expr: changes(max by (job) (joinery_checkpointer_generation)[30m:1m]) > 5
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: A job keeps beginning new generations
          runbook: docs/checkpointer/runbook.md#generations-keep-changing
      # Only a consumer's series have the label `topic`.
      - alert: JoineryInputStopped
        expr: max by (job, topic, partition) (joinery_job_partition_stopped{topic!=""}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: An input of a consumer has stopped
          runbook: docs/checkpointer/consumer-runbook.md#an-input-has-stopped
      - alert: JoineryOutputWaits
        expr: >-
          sum by (job) (joinery_job_undelivered_bytes
          and on (job, instance) joinery_checkpointer_problem{event="sink_failed"}) > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The sink does not take a consumer's output
          runbook: docs/checkpointer/consumer-runbook.md#output-waits-for-the-sink
      - alert: JoineryConsumerLags
        expr: >-
          max by (job, topic, partition) (joinery_job_lag_offsets{topic!=""})
          > max by (job, topic, partition) (joinery_job_lag_offsets offset 10m) + 1000
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A consumer falls further behind
          runbook: docs/checkpointer/consumer-runbook.md#a-consumer-lags
      - alert: JoineryTimersWait
        expr: >-
          changes(min by (job, partition) (joinery_job_watermark_seconds{topic!=""})[30m:1m]) == 0
          and changes(max by (job, partition) (joinery_job_watermark_seconds)[30m:1m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A quiet topic holds back the timers of a consumer
          runbook: docs/checkpointer/consumer-runbook.md#timers-do-not-fire
      # Each worker counts for itself. increase() misses what it counts before its first scrape.
      # A series has gaps while scrapes fail, or while another worker has the partition.
      - alert: JoineryConsumerDeadLetters
        expr: >-
          count by (job, topic, reason) (
          increase(joinery_job_dead_letters_total{topic!=""}[15m]) > 0
          or joinery_job_dead_letters_total{topic!=""} > 0
          unless joinery_job_dead_letters_total
          <= max_over_time(joinery_job_dead_letters_total[1d] offset 15m))
        labels: {severity: warning}
        annotations:
          summary: A consumer has new dead letters
          runbook: docs/checkpointer/consumer-runbook.md#dead-letters
