# SPDX-License-Identifier: Apache-2.0
"""Bugs in the copies of key groups. The schedules with warm-up find most, and scenes the rest."""

from subject import Edit, UnitTests, before, instead, unless

GROUP, CORE = "keyed/group_state.hpp", "keyed/state_core.hpp"
LINEAGE, FOLLOWER = "checkpointer/lineage.hpp", "checkpointer/follower.hpp"
WARM_UP, RECOVERY = "checkpointer/warm_up.hpp", "checkpointer/recovery.hpp"
MAIN, PROBE = "checkpointer/coordinator.hpp", "checkpointer/read_probe.hpp"
FAILOVER, COPIES = "checkpointer/failover_copies.hpp", "keyed/group_copies.hpp"

BUGS: dict[str, list[Edit]] = {
    "lineage_over_rollback": instead(LINEAGE, "next.last_rollback != former.last_rollback",
                                     "false"),
    "lineage_for_each_generation": instead(LINEAGE, "former.history.empty()", "true"),
    "continues_over_gap": before(GROUP, "if (stored_version_ == journal.version)",
                                 "played_ = (std::max)(played_, journal.begin);"),
    "loads_over_old": unless(GROUP, "store_.clear(id_);"),
    "reloads_after_trim": before(GROUP, "journal_ = journal;",
                                 "if (journal.begin != journal_.begin) lineage_ = 0;"),
    "skips_tombstones": before("keyed/journal_player.hpp", "store.load(group, records);",
                               "std::erase_if(records, std::mem_fn(&record::is_tombstone));"),
    "offset_moves_at_seal": before(GROUP, "sealed.journal_end = journal_.end;",
                                   "played_ = journal_.end;"),
    "offset_stays_at_commit": unless(GROUP, "played_ = layers_.front().journal_end;"),
    "layers_applied": before(GROUP, "layers_.clear();",
                             "for (auto& each : layers_) store_.apply(id_, each.records());"),
    "version_before_play": [(GROUP, "drop_staged(); finish_if_played();",
                             "@ if (BUG) stored_version_ = journal.version;")],
    "version_kept_in_play": unless(GROUP, "stored_version_.reset();"),
    "staged_parts_stay": unless(GROUP, "store_.drop_staged(id_);"),
    "parts_as_they_arrive": instead(GROUP, "part.offset - staged_from_", "staged_bytes_"),
    "live_bytes_forgotten": before(GROUP, "lineage_ = lineage;", "stored_live_bytes_.reset();"),
    "copies_survive_error": unless(CORE, "copies_.clear();"),
    "awaits_collected_object": instead(FOLLOWER, "!fetch_ || fetch_->is_complete()", "true"),
    "awaits_trimmed_bytes": [(FOLLOWER, "skip(fetch_->relocate(former, io_));",
                              "if (BUG) fetch_->relocate(former, io_); else @")],
    "owner_not_told": unless(FOLLOWER, "owners.insert(current.owners.at(group));"),
    "warm_at_once": instead(WARM_UP, "context_.now < warm_until_", "true"),
    "warm_by_stale_head": instead(MAIN, "received.value > head_.sequence", "false"),
    "recovery_admits_cold": instead(RECOVERY, "call_->has_joiner(*timeout)", "true"),
    "leader_changes_owners": instead("checkpointer/transitions.hpp", "std::move(ordered)",
                                     "members"),
    "deferring_workers_stay": instead(RECOVERY, "call_->count_staying()", "members.size()"),
    "stop_deferred_for_nobody": instead(MAIN, "recovery_->has_found_too_few()", "false"),
    "each_generation_delays_copies": before(FAILOVER, "if (!continues_lineage) held_.clear();",
                                            "settled_ = context_.now + settling_time;"),
    "members_compared_by_count": before(
        FAILOVER, "if (std::ranges::is_permutation(",
        "if (former.members.size() == head_.members.size()) return;"),
    "new_input_drops_partial_copies": instead(WARM_UP, "!next->leavers.empty()", "true"),
    "lagging_copies_unreported": instead(FAILOVER, "context_.now < overdue_", "true"),
    "budget_ignored": instead(FAILOVER, "used + needed > *budget", "false"),
    "budget_without_own_groups": instead(FAILOVER, "size_of(groups_of(head_, self_))", "0"),
    "budget_without_plan": instead(FAILOVER, "size_of(planned)", "0"),
    "restore_beside_copies": instead(COPIES, "needs_room_ || !group->has_lineage(lineage)",
                                     "!group->has_lineage(lineage)"),
    "reads_untested": unless(MAIN, "read_probe_.advance();"),
    "unreading_worker_ready": instead(
        MAIN, 'shared.first_problem({"restore_overdue", "objects_unreadable"})',
        'shared.first_problem({"restore_overdue"})'),
    "unreading_worker_admitted": instead(MAIN, "read_probe_.has_failed()", "false"),
    "only_oldest_object_tested": unless(MAIN, "read_probe_.retest(failed.key);"),
    "one_object_fails_test": instead(PROBE, "context_.now >= repaired_by_", "true"),
    "one_object_never_fails_test": instead(PROBE, "repair_periods * context_.read_period()",
                                           "std::chrono::hours(1)"),
    "test_tells_no_owner": unless(PROBE, "tell_owners_of_loss(transport_, head_, suspect_);"),
}

SUBJECT = UnitTests("include/stream/detail/{}", BUGS, "tests/stream/*/warm_up_*test.cpp")
