# SPDX-License-Identifier: Apache-2.0
# For `promtool test rules`. Each alert fires for member a, whose trouble lasts. It stays silent for
# member b, whose trouble is short, slight or long past.
rule_files: [../../deploy/alerts.yml]
evaluation_interval: 1m
tests:
  - name: JoineryMemberDown
    interval: 1m
    input_series:
      - series: up{job="joinery",instance="a"}
        values: 0x30
      - series: up{job="joinery",instance="b"}
        values: 1 0 0 1x27
    alert_rule_test:
      - {alertname: JoineryMemberDown, eval_time: 1m, exp_alerts: []}
      - alertname: JoineryMemberDown
        eval_time: 2m
        exp_alerts: &JoineryMemberDown
          - exp_labels: {job: joinery, instance: a, severity: warning}
            exp_annotations:
              summary: A member does not answer Prometheus
              runbook: docs/extras/replica-runbook.md#a-member-is-down
      - {alertname: JoineryMemberDown, eval_time: 20m, exp_alerts: *JoineryMemberDown}
  - name: a pod that vanishes is missed for as long as --expect counts it
    interval: 1m
    input_series:
      - series: joinery_expected_members{job="joinery",instance="a"}
        values: 2x150
      - series: up{job="joinery",instance="a"}
        values: 1x150
      - series: up{job="joinery",instance="b"}
        values: 1x9 stale
      # Its successor comes in time.
      - series: joinery_expected_members{job="joinery-replaced",instance="a"}
        values: 2x150
      - series: up{job="joinery-replaced",instance="a"}
        values: 1x150
      - series: up{job="joinery-replaced",instance="b"}
        values: 1x9 stale
      - series: up{job="joinery-replaced",instance="c"}
        values: _x13 1x137
      # It is removed as the runbook says.
      - series: joinery_expected_members{job="joinery-smaller",instance="a"}
        values: 2x7 1x142
      - series: up{job="joinery-smaller",instance="a"}
        values: 1x150
      - series: up{job="joinery-smaller",instance="b"}
        values: 1x9 stale
    alert_rule_test:
      - {alertname: JoineryMemberMissing, eval_time: 14m, exp_alerts: []}
      - alertname: JoineryMemberMissing
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: joinery, severity: warning}
            exp_annotations:
              summary: A cluster has fewer members than --expect
              runbook: docs/extras/replica-runbook.md#a-member-is-missing
      - alertname: JoineryMemberMissing
        eval_time: 150m
        exp_alerts:
          - exp_labels: {job: joinery, severity: warning}
            exp_annotations:
              summary: A cluster has fewer members than --expect
              runbook: docs/extras/replica-runbook.md#a-member-is-missing
      - {alertname: JoineryClusterShrank, eval_time: 15m, exp_alerts: []}
      - {alertname: JoineryClusterGone, eval_time: 15m, exp_alerts: []}
  - name: a pod that vanishes is missed without --expect, but not the extra one of a rollout
    interval: 1m
    input_series:
      - series: joinery_expected_members{job="joinery",instance="a"}
        values: 0x120
      - series: up{job="joinery",instance="a"}
        values: 1x120
      - series: up{job="joinery",instance="b"}
        values: 1x39 stale
      - series: up{job="joinery-rollout",instance="a"}
        values: 1x120
      - series: up{job="joinery-rollout",instance="b"}
        values: _x20 1x19 stale
      - series: up{job="other",instance="a"}
        values: 1x120
      - series: up{job="other",instance="b"}
        values: 1x39 stale
    alert_rule_test:
      - {alertname: JoineryClusterShrank, eval_time: 44m, exp_alerts: []}
      - alertname: JoineryClusterShrank
        eval_time: 45m
        exp_alerts:
          - exp_labels: {job: joinery, severity: warning}
            exp_annotations:
              summary: A cluster has fewer members than it had
              runbook: docs/extras/replica-runbook.md#a-member-is-missing
      - alertname: JoineryClusterShrank
        eval_time: 95m
        exp_alerts:
          - exp_labels: {job: joinery, severity: warning}
            exp_annotations:
              summary: A cluster has fewer members than it had
              runbook: docs/extras/replica-runbook.md#a-member-is-missing
      - {alertname: JoineryClusterShrank, eval_time: 105m, exp_alerts: []}
      - {alertname: JoineryMemberMissing, eval_time: 45m, exp_alerts: []}
  - name: a pod that vanishes is missed in a cluster that is larger than --expect
    interval: 1m
    input_series:
      - series: joinery_expected_members{job="joinery",instance="a"}
        values: 1x20
      - series: up{job="joinery",instance="a"}
        values: 1x20
      - series: up{job="joinery",instance="b"}
        values: 1x20
      - series: up{job="joinery",instance="c"}
        values: 1x9 stale
    alert_rule_test:
      - alertname: JoineryClusterShrank
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: joinery, severity: warning}
            exp_annotations:
              summary: A cluster has fewer members than it had
              runbook: docs/extras/replica-runbook.md#a-member-is-missing
  - name: a job whose pods all vanish is missed, while another runs
    interval: 1m
    input_series:
      - series: up{job="joinery",instance="a"}
        values: 1x9 stale
      - series: up{job="joinery",instance="b"}
        values: 1x9 stale
      - series: up{job="joinery-replaced",instance="a"}
        values: 1x9 stale
      - series: up{job="joinery-replaced",instance="b"}
        values: _x11 1x109
      - series: up{job="other",instance="a"}
        values: 1x9 stale
    alert_rule_test:
      - {alertname: JoineryClusterGone, eval_time: 11m, exp_alerts: []}
      - alertname: JoineryClusterGone
        eval_time: 12m
        exp_alerts:
          - exp_labels: {job: joinery, severity: critical}
            exp_annotations:
              summary: Prometheus finds no member of a cluster
              runbook: docs/extras/replica-runbook.md#a-member-is-missing
      - alertname: JoineryClusterGone
        eval_time: 120m
        exp_alerts:
          - exp_labels: {job: joinery, severity: critical}
            exp_annotations:
              summary: Prometheus finds no member of a cluster
              runbook: docs/extras/replica-runbook.md#a-member-is-missing
  - name: the only job is missed once, by its name
    interval: 1m
    input_series:
      - series: up{job="joinery",instance="a"}
        values: 1x9 stale
    alert_rule_test:
      - alertname: JoineryClusterGone
        eval_time: 12m
        exp_alerts:
          - exp_labels: {job: joinery, severity: critical}
            exp_annotations:
              summary: Prometheus finds no member of a cluster
              runbook: docs/extras/replica-runbook.md#a-member-is-missing
  - name: a job is missed that Prometheus has never found
    interval: 1m
    input_series:
      - series: up{job="other",instance="a"}
        values: 1x9
    alert_rule_test:
      - alertname: JoineryClusterGone
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: Prometheus finds no member of a cluster
              runbook: docs/extras/replica-runbook.md#a-member-is-missing
  - name: JoineryPartitioned
    interval: 1m
    input_series:
      - series: joinery_gossip_members{job="joinery",instance="a",status="alive"}
        values: 0x30
      - series: joinery_gossip_members{job="joinery",instance="b",status="alive"}
        values: 1 0 0 1x27
      - series: up{job="joinery",instance="a"}
        values: 1x30
      - series: up{job="joinery",instance="b"}
        values: 1x30
      - series: up{job="joinery",instance="c"}
        values: 0x30
    alert_rule_test:
      - {alertname: JoineryPartitioned, eval_time: 1m, exp_alerts: []}
      - alertname: JoineryPartitioned
        eval_time: 2m
        exp_alerts: &JoineryPartitioned
          - exp_labels: {job: joinery, instance: a, status: alive, severity: warning}
            exp_annotations:
              summary: A member sees fewer members than are running
              runbook: docs/extras/replica-runbook.md#partitions
      - {alertname: JoineryPartitioned, eval_time: 20m, exp_alerts: *JoineryPartitioned}
  - name: JoineryNoMajority
    interval: 1m
    input_series:
      - series: joinery_gossip_replica_majority_overdue{job="joinery",instance="a"}
        values: 1x30
      - series: joinery_gossip_replica_majority_overdue{job="joinery",instance="b"}
        values: 0 1 0x28
    alert_rule_test:
      - {alertname: JoineryNoMajority, eval_time: 0m, exp_alerts: []}
      - alertname: JoineryNoMajority
        eval_time: 1m
        exp_alerts: &JoineryNoMajority
          - exp_labels: {job: joinery, instance: a, severity: critical}
            exp_annotations:
              summary: Writes of a member reach no majority
              runbook: docs/extras/replica-runbook.md#partitions
      - {alertname: JoineryNoMajority, eval_time: 20m, exp_alerts: *JoineryNoMajority}
  - name: JoineryStoreFailing
    interval: 1m
    input_series:
      - series: joinery_gossip_replica_store_failing{job="joinery",instance="a"}
        values: 1x30
      - series: joinery_gossip_replica_store_failing{job="joinery",instance="b"}
        values: 0 1 0x28
    alert_rule_test:
      - {alertname: JoineryStoreFailing, eval_time: 0m, exp_alerts: []}
      - alertname: JoineryStoreFailing
        eval_time: 1m
        exp_alerts: &JoineryStoreFailing
          - exp_labels: {job: joinery, instance: a, severity: critical}
            exp_annotations:
              summary: The disk of a member refuses writes
              runbook: docs/extras/replica-runbook.md#a-full-or-lost-disk
      - {alertname: JoineryStoreFailing, eval_time: 20m, exp_alerts: *JoineryStoreFailing}
  - name: JoineryStoreSlow
    interval: 1m
    input_series:
      - series: joinery_gossip_replica_unstored_entries{job="joinery",instance="a"}
        values: 1001x30
      - series: joinery_gossip_replica_unstored_entries{job="joinery",instance="b"}
        values: 5000 5000 1000x28
    alert_rule_test:
      - {alertname: JoineryStoreSlow, eval_time: 4m, exp_alerts: []}
      - alertname: JoineryStoreSlow
        eval_time: 5m
        exp_alerts: &JoineryStoreSlow
          - exp_labels: {job: joinery, instance: a, severity: warning}
            exp_annotations:
              summary: The disk of a member does not keep up
              runbook: docs/extras/replica-runbook.md#a-full-or-lost-disk
      - {alertname: JoineryStoreSlow, eval_time: 20m, exp_alerts: *JoineryStoreSlow}
  - name: JoineryNotCaughtUp
    interval: 1m
    input_series:
      - series: joinery_gossip_replica_caught_up{job="joinery",instance="a"}
        values: 0x30
      - series: joinery_gossip_replica_caught_up{job="joinery",instance="b"}
        values: 0 0 0 1x27
    alert_rule_test:
      - {alertname: JoineryNotCaughtUp, eval_time: 4m, exp_alerts: []}
      - alertname: JoineryNotCaughtUp
        eval_time: 5m
        exp_alerts: &JoineryNotCaughtUp
          - exp_labels: {job: joinery, instance: a, severity: warning}
            exp_annotations:
              summary: A member has not caught up since its start
              runbook: docs/extras/replica-runbook.md#a-member-is-not-ready
      - {alertname: JoineryNotCaughtUp, eval_time: 20m, exp_alerts: *JoineryNotCaughtUp}
  - name: JoineryClockAhead
    interval: 1m
    input_series:
      - series: joinery_gossip_refused_total{job="joinery",instance="a",reason="clock"}
        values: 0+1x30
      - series: joinery_gossip_refused_total{job="joinery",instance="b",reason="clock"}
        values: 7x30
    alert_rule_test:
      - {alertname: JoineryClockAhead, eval_time: 1m, exp_alerts: []}
      - alertname: JoineryClockAhead
        eval_time: 2m
        exp_alerts: &JoineryClockAhead
          - exp_labels: {job: joinery, instance: a, reason: clock, severity: warning}
            exp_annotations:
              summary: A member refuses stamps from the future
              runbook: docs/extras/replica-runbook.md#a-wrong-clock
      - {alertname: JoineryClockAhead, eval_time: 20m, exp_alerts: *JoineryClockAhead}
  - name: JoineryDatagramsRefused
    interval: 1m
    input_series:
      - series: joinery_gossip_refused_total{job="joinery",instance="a",reason="foreign"}
        values: 0+1x30
      - series: joinery_gossip_refused_total{job="joinery",instance="b",reason="foreign"}
        values: 0 9x29
    alert_rule_test:
      - {alertname: JoineryDatagramsRefused, eval_time: 9m, exp_alerts: []}
      - alertname: JoineryDatagramsRefused
        eval_time: 11m
        exp_alerts: &JoineryDatagramsRefused
          - exp_labels: {job: joinery, instance: a, reason: foreign, severity: warning}
            exp_annotations:
              summary: A member keeps refusing datagrams
              runbook: docs/extras/monitor.md#gossip-and-replicas
      - {alertname: JoineryDatagramsRefused, eval_time: 20m, exp_alerts: *JoineryDatagramsRefused}
  - name: JoineryReplicationLag
    interval: 1m
    input_series:
      - series: joinery_gossip_lag_deltas{job="joinery",instance="a",peer="b"}
        values: 1001x30
      - series: joinery_gossip_lag_deltas{job="joinery",instance="b",peer="b"}
        values: 9000 9000 1000x28
    alert_rule_test:
      - {alertname: JoineryReplicationLag, eval_time: 4m, exp_alerts: []}
      - alertname: JoineryReplicationLag
        eval_time: 5m
        exp_alerts: &JoineryReplicationLag
          - exp_labels: {job: joinery, instance: a, peer: b, severity: warning}
            exp_annotations:
              summary: A member stays behind a peer
              runbook: docs/extras/monitor.md#gossip-and-replicas
      - {alertname: JoineryReplicationLag, eval_time: 20m, exp_alerts: *JoineryReplicationLag}
  - name: JoineryOverloaded
    interval: 1m
    input_series:
      - series: joinery_gossip_health{job="joinery",instance="a"}
        values: 3x30
      - series: joinery_gossip_health{job="joinery",instance="b"}
        values: 8 8 8 2x27
    alert_rule_test:
      - {alertname: JoineryOverloaded, eval_time: 9m, exp_alerts: []}
      - alertname: JoineryOverloaded
        eval_time: 10m
        exp_alerts: &JoineryOverloaded
          - exp_labels: {job: joinery, instance: a, severity: warning}
            exp_annotations:
              summary: A member is overloaded or loses datagrams
              runbook: docs/extras/monitor.md#gossip-and-replicas
      - {alertname: JoineryOverloaded, eval_time: 20m, exp_alerts: *JoineryOverloaded}
  - name: JoineryStampsAhead
    interval: 1m
    input_series:
      - series: joinery_gossip_replica_stamps_ahead{job="joinery",instance="a"}
        values: 1x5
      - series: joinery_gossip_replica_stamps_ahead{job="joinery",instance="b"}
        values: 1 0x4
    alert_rule_test:
      - {alertname: JoineryStampsAhead, eval_time: 0m, exp_alerts: []}
      - alertname: JoineryStampsAhead
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: joinery, instance: a, severity: critical}
            exp_annotations:
              summary: A member's state has stamps in the future
              runbook: docs/extras/replica-runbook.md#a-wrong-clock
  - name: JoineryValueTooLarge
    interval: 1m
    input_series:
      - series: joinery_gossip_items_too_large_total{job="joinery",instance="a"}
        values: 0x30 1x29
      - series: joinery_gossip_items_too_large_total{job="joinery",instance="b"}
        values: 3x60
    alert_rule_test:
      - {alertname: JoineryValueTooLarge, eval_time: 30m, exp_alerts: []}
      - alertname: JoineryValueTooLarge
        eval_time: 31m
        exp_alerts: &JoineryValueTooLarge
          - exp_labels: {job: joinery, instance: a, severity: critical}
            exp_annotations:
              summary: A value is too large to be replicated
              runbook: docs/extras/deploy.md#size
      - {alertname: JoineryValueTooLarge, eval_time: 50m, exp_alerts: *JoineryValueTooLarge}
  - name: JoineryOutOfMemory
    interval: 1m
    input_series:
      - series: joinery_gossip_out_of_memory_total{job="joinery",instance="a"}
        values: 0x30 1x29
      - series: joinery_gossip_out_of_memory_total{job="joinery",instance="b"}
        values: 3x60
    alert_rule_test:
      - {alertname: JoineryOutOfMemory, eval_time: 30m, exp_alerts: []}
      - alertname: JoineryOutOfMemory
        eval_time: 31m
        exp_alerts: &JoineryOutOfMemory
          - exp_labels: {job: joinery, instance: a, severity: critical}
            exp_annotations:
              summary: A member has run out of memory
              runbook: docs/extras/deploy.md#size
      - {alertname: JoineryOutOfMemory, eval_time: 50m, exp_alerts: *JoineryOutOfMemory}
  - name: JoineryValueTooLarge fires for a count from before the first scrape
    interval: 1m
    input_series:
      - series: joinery_gossip_items_too_large_total{job="joinery",instance="a"}
        values: 1x30
      - series: joinery_gossip_items_too_large_total{job="joinery",instance="b"}
        values: 0x30
    alert_rule_test:
      - alertname: JoineryValueTooLarge
        eval_time: 0m
        exp_alerts:
          - exp_labels: {job: joinery, instance: a, severity: critical}
            exp_annotations:
              summary: A value is too large to be replicated
              runbook: docs/extras/deploy.md#size
      - {alertname: JoineryValueTooLarge, eval_time: 30m, exp_alerts: []}
  - name: JoineryOutOfMemory fires for a count from before the first scrape
    interval: 1m
    input_series:
      - series: joinery_gossip_out_of_memory_total{job="joinery",instance="a"}
        values: 1x30
      - series: joinery_gossip_out_of_memory_total{job="joinery",instance="b"}
        values: 0x30
    alert_rule_test:
      - alertname: JoineryOutOfMemory
        eval_time: 0m
        exp_alerts:
          - exp_labels: {job: joinery, instance: a, severity: critical}
            exp_annotations:
              summary: A member has run out of memory
              runbook: docs/extras/deploy.md#size
      - {alertname: JoineryOutOfMemory, eval_time: 30m, exp_alerts: []}
  - name: JoineryJobWaits and JoineryJobStateLost
    interval: 1m
    input_series:
      - series: joinery_job_waits{job="joinery",instance="a",reason="sink"}
        values: 0 1x29
      - series: joinery_job_waits{job="joinery",instance="a",reason="state_lost"}
        values: 0 2x29
      - series: joinery_job_waits{job="joinery",instance="a",reason="window"}
        values: 1x30
      - series: joinery_job_waits{job="joinery",instance="b",reason="sink"}
        values: 0 1 0 1 0x26
    alert_rule_test:
      - {alertname: JoineryJobWaits, eval_time: 2m, exp_alerts: []}
      - alertname: JoineryJobWaits
        eval_time: 3m
        exp_alerts:
          - exp_labels: {job: joinery, instance: a, reason: sink, severity: warning}
            exp_annotations:
              summary: A worker of a job keeps waiting
              runbook: docs/extras/job-runbook.md#a-job-waits
      - {alertname: JoineryJobStateLost, eval_time: 1m, exp_alerts: []}
      - alertname: JoineryJobStateLost
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: joinery, instance: a, reason: state_lost, severity: critical}
            exp_annotations:
              summary: A job cannot continue without an operator
              runbook: docs/extras/job-runbook.md#a-job-waits
  # Of jobs: each alert fires once for partition 0, however many workers report it, and not for 1.
  - name: JoineryManyReplicaIds
    interval: 1m
    input_series:
      - series: joinery_gossip_replica_ids{job="joinery",instance="a"}
        values: 21x30
      - series: up{job="joinery",instance="a"}
        values: 1x30
      - series: joinery_gossip_replica_ids{job="joinery-other",instance="b"}
        values: 40x30
      - series: up{job="joinery-other",instance="b"}
        values: 1x30
      - series: up{job="joinery-other",instance="c"}
        values: 0x30
    alert_rule_test:
      - {alertname: JoineryManyReplicaIds, eval_time: 14m, exp_alerts: []}
      - alertname: JoineryManyReplicaIds
        eval_time: 15m
        exp_alerts:
          - exp_labels: {job: joinery, severity: warning}
            exp_annotations:
              summary: Replaced members have left many replica ids in the state
              runbook: docs/extras/deploy.md#too-many-ids
  - name: JoineryPartitionStopped
    interval: 1m
    input_series:
      - series: joinery_job_partition_stopped{job="joinery",instance="a",partition="0"}
        values: 0 1x29
      - series: joinery_job_partition_stopped{job="joinery",instance="b",partition="0"}
        values: 0 1x29
      - series: joinery_job_partition_stopped{job="joinery",instance="a",partition="1"}
        values: 0x30
    alert_rule_test:
      - {alertname: JoineryPartitionStopped, eval_time: 0m, exp_alerts: []}
      - alertname: JoineryPartitionStopped
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: joinery, partition: "0", severity: critical}
            exp_annotations:
              summary: A partition of a job has stopped
              runbook: docs/extras/job-runbook.md#a-partition-has-stopped
  - name: JoineryDeadLetters
    interval: 1m
    input_series:
      - series: joinery_job_dead_letters_total{job="joinery",instance="a",partition="0",reason="late"}
        values: 0x19 1x30
      - series: joinery_job_dead_letters_total{job="joinery",instance="b",partition="0",reason="late"}
        values: 0x19 1x30
      # Its only worker restarts.
      - series: joinery_job_dead_letters_total{job="joinery",instance="a",partition="1",reason="bad"}
        values: 7x4 0 7x11 0 7x31
    alert_rule_test:
      - {alertname: JoineryDeadLetters, eval_time: 19m, exp_alerts: []}
      - alertname: JoineryDeadLetters
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: joinery, partition: "0", reason: late, severity: warning}
            exp_annotations:
              summary: A live job has new dead letters
              runbook: docs/extras/job-runbook.md#dead-letters
      - {alertname: JoineryDeadLetters, eval_time: 36m, exp_alerts: []}
  - name: dead letters from before the first scrape are new
    interval: 1m
    input_series:
      - series: joinery_job_dead_letters_total{job="joinery",partition="0",reason="bad"}
        values: _x5 500000x30
      - series: joinery_job_dead_letters_total{job="joinery",partition="0",reason="late"}
        values: _x5 0x30
    alert_rule_test:
      - alertname: JoineryDeadLetters
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: joinery, partition: "0", reason: bad, severity: warning}
            exp_annotations:
              summary: A live job has new dead letters
              runbook: docs/extras/job-runbook.md#dead-letters
      - alertname: JoineryDeadLetters
        eval_time: 19m
        exp_alerts:
          - exp_labels: {job: joinery, partition: "0", reason: bad, severity: warning}
            exp_annotations:
              summary: A live job has new dead letters
              runbook: docs/extras/job-runbook.md#dead-letters
      - {alertname: JoineryDeadLetters, eval_time: 20m, exp_alerts: []}
  - name: JoineryWindowWaits
    interval: 1m
    input_series:
      - series: joinery_job_holds_window{job="joinery",instance="a",partition="0"}
        values: 1x30
      - series: joinery_job_holds_window{job="joinery",instance="b",partition="0"}
        values: 1x30
      - series: joinery_job_holds_window{job="joinery",instance="a",partition="1"}
        values: 1x3 0x26
      # In this job one partition is always behind, but windows are emitted.
      - series: joinery_job_holds_window{job="joinery2",instance="c",partition="0"}
        values: 1x30
      - series: joinery_job_windows_emitted_seconds{job="joinery2",instance="c"}
        values: 60+60x30
    alert_rule_test:
      - {alertname: JoineryWindowWaits, eval_time: 4m, exp_alerts: []}
      - alertname: JoineryWindowWaits
        eval_time: 5m
        exp_alerts: &JoineryWindowWaits
          - exp_labels: {job: joinery, partition: "0", severity: warning}
            exp_annotations:
              summary: A partition holds up the windows of a live job
              runbook: docs/extras/job-runbook.md#a-window-waits
      - {alertname: JoineryWindowWaits, eval_time: 20m, exp_alerts: *JoineryWindowWaits}
  # Of shards: what all members report fires once for the cluster, and not for joinery2.
  - name: JoineryShardsUnavailable
    interval: 1m
    input_series:
      - series: joinery_shards_unavailable{job="joinery",instance="a"}
        values: 12x30
      - series: joinery_shards_unavailable{job="joinery",instance="b"}
        values: 9x30
      - series: joinery_shards_unavailable{job="joinery2",instance="c"}
        values: 7 0x29
    alert_rule_test:
      - {alertname: JoineryShardsUnavailable, eval_time: 0m, exp_alerts: []}
      - alertname: JoineryShardsUnavailable
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: joinery, severity: critical}
            exp_annotations:
              summary: Shards have no live owner or no complete copy
              runbook: docs/extras/shards.md#shards-are-unavailable-or-partial
  - name: JoineryShardsDiskBehind
    interval: 1m
    input_series:
      - series: joinery_shards_disk_behind{job="joinery",instance="a"}
        values: 1x30
      - series: joinery_shards_disk_behind{job="joinery",instance="b"}
        values: 1 0x29
    alert_rule_test:
      - {alertname: JoineryShardsDiskBehind, eval_time: 0m, exp_alerts: []}
      - alertname: JoineryShardsDiskBehind
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: joinery, instance: a, severity: critical}
            exp_annotations:
              summary: A member declines writes, since its disk is full or slow
              runbook: docs/extras/shards.md#writes-fail-or-lag
  - name: JoineryShardsNotFounded
    interval: 1m
    input_series:
      - series: joinery_shards_founded{job="joinery",instance="a"}
        values: 0x30
      - series: joinery_shards_founded{job="joinery",instance="b"}
        values: 0 0 0 1x27
    alert_rule_test:
      - {alertname: JoineryShardsNotFounded, eval_time: 4m, exp_alerts: []}
      - alertname: JoineryShardsNotFounded
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: joinery, instance: a, severity: warning}
            exp_annotations:
              summary: A member waits for the founding of its cluster
              runbook: docs/extras/shards.md#the-cluster-does-not-form
  - name: JoineryShardsPartial
    interval: 1m
    input_series:
      - series: joinery_shards_partial{job="joinery",instance="a"}
        values: 3x30
      - series: joinery_shards_partial{job="joinery",instance="b"}
        values: 900-10x30
      - series: joinery_shards_founded{job="joinery",instance="a"}
        values: 1x30
      - series: joinery_shards_founded{job="joinery",instance="b"}
        values: 1x30
    alert_rule_test:
      - {alertname: JoineryShardsPartial, eval_time: 10m, exp_alerts: []}
      - alertname: JoineryShardsPartial
        eval_time: 11m
        exp_alerts:
          - exp_labels: {job: joinery, instance: a, severity: warning}
            exp_annotations:
              summary: Partial copies do not become complete
              runbook: docs/extras/shards.md#shards-are-unavailable-or-partial
  - name: JoineryShardsLag
    interval: 1m
    input_series:
      - series: joinery_shards_lag_seconds{job="joinery",instance="c",member="a"}
        values: 90+60x30
      - series: joinery_shards_member_reachable{job="joinery",instance="c",member="a"}
        values: 1x30
      - series: joinery_shards_lag_seconds{job="joinery",instance="c",member="b"}
        values: 90+60x30
      - series: joinery_shards_member_reachable{job="joinery",instance="c",member="b"}
        values: 0x30
      - series: joinery_shards_lag_seconds{job="joinery",instance="c",member="d"}
        values: 2x30
      - series: joinery_shards_member_reachable{job="joinery",instance="c",member="d"}
        values: 1x30
    alert_rule_test:
      - {alertname: JoineryShardsLag, eval_time: 4m, exp_alerts: []}
      - alertname: JoineryShardsLag
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: joinery, member: a, severity: warning}
            exp_annotations:
              summary: A reachable owner stays behind
              runbook: docs/extras/shards.md#writes-fail-or-lag
  - name: JoineryShardsWritesFail
    interval: 1m
    input_series:
      - series: joinery_shards_writes_total{job="joinery",outcome="done"}
        values: 0+1000x30
      - series: joinery_shards_writes_total{job="joinery",outcome="unknown"}
        values: 0+20x30
      - series: joinery_shards_writes_total{job="joinery2",outcome="done"}
        values: 0+1000x30
      - series: joinery_shards_writes_total{job="joinery2",outcome="refused"}
        values: 0+5x30
    alert_rule_test:
      - {alertname: JoineryShardsWritesFail, eval_time: 5m, exp_alerts: []}
      - alertname: JoineryShardsWritesFail
        eval_time: 6m
        exp_alerts:
          - exp_labels: {job: joinery, severity: warning}
            exp_annotations:
              summary: More than 1 % of the writes are refused or unknown
              runbook: docs/extras/shards.md#writes-fail-or-lag
  - name: JoineryShardsZonesUnequal
    interval: 1m
    input_series:
      - series: joinery_shards_zones_unequal{job="joinery",instance="a"}
        values: 1x30
      - series: joinery_shards_zones_unequal{job="joinery",instance="b"}
        values: 1x30
      - series: joinery_shards_zones_unequal{job="joinery2",instance="c"}
        values: 1x9 0x20
    alert_rule_test:
      - {alertname: JoineryShardsZonesUnequal, eval_time: 19m, exp_alerts: []}
      - alertname: JoineryShardsZonesUnequal
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: joinery, severity: warning}
            exp_annotations:
              summary: The zones differ in size
              runbook: docs/extras/shards.md#changing-members
  - name: JoineryCheckpointsStalled
    interval: 1m
    input_series:
      - series: joinery_checkpointer_progress_timestamp_seconds{job="joinery"}
        values: 0+60x5 300x9 960+60x14
      - series: joinery_checkpointer_interval_seconds{job="joinery"}
        values: 1x30
      - series: joinery_checkpointer_epoch_duration_seconds{job="joinery"}
        values: 0x30
      - series: joinery_checkpointer_progress_timestamp_seconds{job="joinery",instance="cut off"}
        values: 0x30
      - series: joinery_checkpointer_progress_timestamp_seconds{job="joinery-hourly"}
        values: 1x30
      - series: joinery_checkpointer_interval_seconds{job="joinery-hourly"}
        values: 3600x30
      - series: joinery_checkpointer_epoch_duration_seconds{job="joinery-hourly"}
        values: 0x30
      - series: joinery_checkpointer_progress_timestamp_seconds{job="joinery-large"}
        values: 1x30
      - series: joinery_checkpointer_interval_seconds{job="joinery-large"}
        values: 1x30
      - series: joinery_checkpointer_epoch_duration_seconds{job="joinery-large"}
        values: 900x30
      - series: joinery_checkpointer_progress_timestamp_seconds{job="joinery-done"}
        values: 1x30
      - series: joinery_checkpointer_interval_seconds{job="joinery-done"}
        values: 1x30
      - series: joinery_checkpointer_epoch_duration_seconds{job="joinery-done"}
        values: 0x30
      - series: joinery_checkpointer_phase{job="joinery-done",phase="finished"}
        values: 1x30
    alert_rule_test:
      - {alertname: JoineryCheckpointsStalled, eval_time: 9m, exp_alerts: []}
      - {alertname: JoineryCheckpointsStalled, eval_time: 16m, exp_alerts: []}
      - alertname: JoineryCheckpointsStalled
        eval_time: 10m
        exp_alerts:
          - exp_labels: {job: joinery, severity: critical}
            exp_annotations:
              summary: A job has stopped committing checkpoints
              runbook: docs/checkpointer/runbook.md#a-job-does-not-commit
  - name: JoineryCheckpointsStalled, although each generation commits its first epoch
    interval: 1m
    input_series:
      - series: joinery_checkpointer_commit_timestamp_seconds{job="joinery"}
        values: 0+60x10
      - series: joinery_checkpointer_progress_timestamp_seconds{job="joinery"}
        values: 0x10
      - series: joinery_checkpointer_interval_seconds{job="joinery"}
        values: 1x10
      - series: joinery_checkpointer_epoch_duration_seconds{job="joinery"}
        values: 0x10
    alert_rule_test:
      - alertname: JoineryCheckpointsStalled
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: joinery, severity: critical}
            exp_annotations:
              summary: A job has stopped committing checkpoints
              runbook: docs/checkpointer/runbook.md#a-job-does-not-commit
  - name: JoineryCommitOverdue
    interval: 1m
    input_series:
      - series: joinery_checkpointer_problem{job="joinery",instance="a",event="commit_overdue"}
        values: _x2 1x1 stale
      - series: joinery_checkpointer_problem{job="joinery",instance="a",event="head_unwritable"}
        values: 1x5
      - series: joinery_checkpointer_problem{job="joinery",instance="b",event="cleanup_failed"}
        values: 1x5
    alert_rule_test:
      - {alertname: JoineryCommitOverdue, eval_time: 1m, exp_alerts: []}
      - {alertname: JoineryCommitOverdue, eval_time: 4m, exp_alerts: []}
      - alertname: JoineryCommitOverdue
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: joinery, event: commit_overdue, severity: warning}
            exp_annotations:
              summary: "A job has not committed within its timeout: commit_overdue"
              runbook: docs/checkpointer/runbook.md#a-job-does-not-commit
          - exp_labels: {job: joinery, event: head_unwritable, severity: warning}
            exp_annotations:
              summary: "A job has not committed within its timeout: head_unwritable"
              runbook: docs/checkpointer/runbook.md#a-job-does-not-commit
  - name: JoineryCheckpointerProblem
    interval: 1m
    input_series:
      - series: joinery_checkpointer_problems{job="joinery"}
        values: 1x30
      - series: joinery_checkpointer_problems{job="joinery2"}
        values: 1x3 0x20
    alert_rule_test:
      - {alertname: JoineryCheckpointerProblem, eval_time: 4m, exp_alerts: []}
      - alertname: JoineryCheckpointerProblem
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: joinery, severity: warning}
            exp_annotations:
              summary: A worker's checkpointer has a lasting problem
              runbook: docs/checkpointer/runbook.md#log-events
  - name: JoineryFrequentRecoveries
    interval: 1m
    input_series:
      - series: joinery_checkpointer_generation{job="joinery"}
        values: 1+1x60
      - series: joinery_checkpointer_generation{job="joinery-rollout"}
        values: 1+1x8 9x50
    alert_rule_test:
      - {alertname: JoineryFrequentRecoveries, eval_time: 35m, exp_alerts: []}
      - alertname: JoineryFrequentRecoveries
        eval_time: 36m
        exp_alerts:
          - exp_labels: {job: joinery, severity: warning}
            exp_annotations:
              summary: A job keeps beginning new generations
              runbook: docs/checkpointer/runbook.md#generations-keep-changing
  - name: JoineryInputStopped
    interval: 1m
    input_series:
      - series: joinery_job_partition_stopped{job="joinery",topic="clicks",partition="0"}
        values: 1x30
      - series: joinery_job_partition_stopped{job="joinery",topic="clicks",partition="1"}
        values: 0 1 0x28
    alert_rule_test:
      - {alertname: JoineryPartitionStopped, eval_time: 1m, exp_alerts: []}
      - {alertname: JoineryInputStopped, eval_time: 0m, exp_alerts: []}
      - alertname: JoineryInputStopped
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: joinery, topic: clicks, partition: "0", severity: critical}
            exp_annotations:
              summary: An input of a consumer has stopped
              runbook: docs/checkpointer/consumer-runbook.md#an-input-has-stopped
  - name: JoineryOutputWaits
    interval: 1m
    input_series:
      - series: joinery_job_undelivered_bytes{job="joinery",instance="a"}
        values: 500x30
      - series: joinery_checkpointer_problem{job="joinery",instance="a",event="sink_failed"}
        values: 1x30
      - series: joinery_job_undelivered_bytes{job="joinery2",instance="b"}
        values: 500x30
    alert_rule_test:
      - {alertname: JoineryOutputWaits, eval_time: 1m, exp_alerts: []}
      - alertname: JoineryOutputWaits
        eval_time: 2m
        exp_alerts:
          - exp_labels: {job: joinery, severity: critical}
            exp_annotations:
              summary: The sink does not take a consumer's output
              runbook: docs/checkpointer/consumer-runbook.md#output-waits-for-the-sink
  - name: JoineryConsumerLags
    interval: 1m
    input_series:
      - series: joinery_job_lag_offsets{job="joinery",topic="clicks",partition="0"}
        values: 0+200x40
      - series: joinery_job_lag_offsets{job="joinery",topic="clicks",partition="1"}
        values: 900000-200x40
    alert_rule_test:
      - {alertname: JoineryConsumerLags, eval_time: 19m, exp_alerts: []}
      - alertname: JoineryConsumerLags
        eval_time: 20m
        exp_alerts:
          - exp_labels: {job: joinery, topic: clicks, partition: "0", severity: warning}
            exp_annotations:
              summary: A consumer falls further behind
              runbook: docs/checkpointer/consumer-runbook.md#a-consumer-lags
  - name: JoineryTimersWait
    interval: 1m
    input_series:
      - series: joinery_job_watermark_seconds{job="joinery",topic="clicks",partition="0"}
        values: 0+60x60
      - series: joinery_job_watermark_seconds{job="joinery",topic="profiles",partition="0"}
        values: 0+60x9 540x50
      - series: joinery_job_watermark_seconds{job="joinery",topic="clicks",partition="1"}
        values: 0+60x9 540x50
      - series: joinery_job_watermark_seconds{job="joinery",topic="clicks",partition="2"}
        values: 0+60x60
    alert_rule_test:
      - {alertname: JoineryTimersWait, eval_time: 40m, exp_alerts: []}
      - alertname: JoineryTimersWait
        eval_time: 50m
        exp_alerts:
          - exp_labels: {job: joinery, partition: "0", severity: warning}
            exp_annotations:
              summary: A quiet topic holds back the timers of a consumer
              runbook: docs/checkpointer/consumer-runbook.md#timers-do-not-fire
  - name: JoineryConsumerDeadLetters
    interval: 1m
    input_series:
      - series: joinery_job_dead_letters_total{job="joinery",topic="clicks",partition="0",reason="bad"}
        values: 3x29 4x30
      - series: joinery_job_dead_letters_total{job="joinery",topic="clicks",partition="0",reason="late"}
        values: 0x60
    alert_rule_test:
      - {alertname: JoineryDeadLetters, eval_time: 1m, exp_alerts: []}
      - alertname: JoineryConsumerDeadLetters
        eval_time: 1m
        exp_alerts:
          - exp_labels: {job: joinery, topic: clicks, reason: bad, severity: warning}
            exp_annotations:
              summary: A consumer has new dead letters
              runbook: docs/checkpointer/consumer-runbook.md#dead-letters
      - {alertname: JoineryConsumerDeadLetters, eval_time: 25m, exp_alerts: []}
      - alertname: JoineryConsumerDeadLetters
        eval_time: 31m
        exp_alerts:
          - exp_labels: {job: joinery, topic: clicks, reason: bad, severity: warning}
            exp_annotations:
              summary: A consumer has new dead letters
              runbook: docs/checkpointer/consumer-runbook.md#dead-letters
      - {alertname: JoineryConsumerDeadLetters, eval_time: 50m, exp_alerts: []}
  - name: JoineryConsumerDeadLetters takes no gap in a series for new letters
    interval: 1m
    input_series:
      # One scrape fails.
      - series: joinery_job_dead_letters_total{job="joinery",topic="clicks",partition="0",reason="bad"}
        values: 3x59 stale 3x60
      # A partition leaves its worker, and comes back.
      - series: joinery_job_dead_letters_total{job="joinery",topic="clicks",partition="1",reason="late"}
        values: 3x59 stale _x19 3x60
      # The same, with a new letter before the next scrape.
      - series: joinery_job_dead_letters_total{job="joinery",topic="clicks",partition="2",reason="future"}
        values: 3x59 stale _x39 4x20
    alert_rule_test:
      - {alertname: JoineryConsumerDeadLetters, eval_time: 75m, exp_alerts: []}
      - {alertname: JoineryConsumerDeadLetters, eval_time: 90m, exp_alerts: []}
      - alertname: JoineryConsumerDeadLetters
        eval_time: 105m
        exp_alerts:
          - exp_labels: {job: joinery, topic: clicks, reason: future, severity: warning}
            exp_annotations:
              summary: A consumer has new dead letters
              runbook: docs/checkpointer/consumer-runbook.md#dead-letters
      - {alertname: JoineryConsumerDeadLetters, eval_time: 118m, exp_alerts: []}
