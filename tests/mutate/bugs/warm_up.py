# SPDX-License-Identifier: Apache-2.0
"""Bugs in the copies of key groups. The schedules with warm-up find most, and scenes the rest."""

from subject import Edit, UnitTests, before, instead, unless

GROUP, CORE = "keyed/group_state.hpp", "keyed/state_core.hpp"
LINEAGE, FOLLOWER = "checkpointer/lineage.hpp", "checkpointer/follower.hpp"
WARM_UP, RECOVERY = "checkpointer/warm_up.hpp", "checkpointer/recovery.hpp"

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
    "owner_not_told": unless(FOLLOWER, "owners.insert(head_.owners.at(group));"),
    "warm_at_once": instead(WARM_UP, "context_.now < warm_until_", "true"),
    "warm_by_stale_head": instead("checkpointer/coordinator.hpp",
                                  "received.value > head_.sequence", "false"),
    "recovery_admits_cold": instead(RECOVERY, "call_->has_joiner(*timeout)", "true"),
    "leader_changes_owners": instead("checkpointer/transitions.hpp", "std::move(ordered)",
                                     "members"),
}

SUBJECT = UnitTests("include/stream/detail/{}", BUGS, "tests/stream/*/warm_up_*test.cpp")
