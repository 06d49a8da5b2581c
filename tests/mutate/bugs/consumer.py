# SPDX-License-Identifier: Apache-2.0
"""Bugs in the consumer's handling of time and deploys. Its schedules must find each."""

from subject import Edit, UnitTests, before, instead

TIME = "input_time.hpp"

BUGS: dict[str, list[Edit]] = {
    "period_starts_at_restore": instead(
        "periodic_timer.hpp", "stored.value_or(this_period())", "this_period()"),
    "idle_wait_starts_at_restore": before(
        TIME, "if (!options().idle_follows_inputs) return;", "last_record_ = context_.now; return;"),
    "idle_follows_clock": before(
        TIME, "if (!options().idle_follows_inputs) latest_",
        "latest_ = (std::max)(latest_, context_.wall - options().idle);"),
    "first_to_resume_is_followed": instead(
        TIME, "context_.now >= candidate_since_ + options().idle", "true"),
    "outlier_moves_watermark": instead(
        "consumer_input.hpp", "context_.options.watermark_needs_two_records", "false"),
    "stuck_clock_unnamed": instead("window_watch.hpp", "has_stuck_time(*input, *end)", "false"),
    "restore_awaits_transaction": instead("broadcast_topic.hpp", "input.end && input.is_loaded",
                                          "false"),
    "partial_total_served": instead("job_aggregates.hpp", "!received.has_whole_total()", "false"),
}

SUBJECT = UnitTests("include/extras/detail/runtime/consumer/{}", BUGS,
                    "tests/extras/runtime/consumer_schedules_test.cpp")
