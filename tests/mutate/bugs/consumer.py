# SPDX-License-Identifier: Apache-2.0
"""Bugs in the consumer's handling of time and deploys. Its schedules must find each."""

from subject import Edit, UnitTests, before, instead

TIME = "input_time.hpp"

BUGS: dict[str, list[Edit]] = {
    "period_starts_at_restore": instead(
        "periodic_timer.hpp", "stored.value_or(this_period())", "this_period()"),
    "idle_wait_starts_at_restore": before(
        TIME, "if (!follows_inputs_) return;", "last_record_ = context_.now; return;"),
    "idle_follows_clock": before(
        TIME, "if (!follows_inputs_) latest_",
        "latest_ = (std::max)(latest_, context_.wall - options().idle);"),
    "first_to_resume_is_followed": instead(
        TIME, "context_.now >= candidate_since_ + options().idle", "true"),
    "outlier_moves_watermark": instead("outlier_check.hpp", "4 * late >= votes", "false"),
    "watermark_passes_clock": instead(TIME, "time <= context_.present + tolerance", "true"),
    "bad_record_keeps_changes": instead("handler_undo.hpp", "transaction.undo();",
                                        "transaction.keep();"),
    "table_end_unconfirmed": instead("merge_wait.hpp", "!other.topic().source->can_confirm_end()",
                                     "true"),
    "stuck_clock_unnamed": instead("window_watch.hpp", "has_stuck_time(*input, *end)", "false"),
    "restore_awaits_transaction": instead("broadcast_topic.hpp", "input.end && input.is_loaded",
                                          "false"),
    "partial_total_served": instead("job_aggregates.hpp", "!received.has_whole_total()", "false"),
}

SUBJECT = UnitTests("include/extras/detail/runtime/consumer/{}", BUGS,
                    "tests/extras/runtime/consumer_schedules_test.cpp")
