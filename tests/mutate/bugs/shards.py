# SPDX-License-Identifier: Apache-2.0
"""Bugs that tests/shards must find. Each breaks one rule of shards."""

from subject import Edit, UnitTests, before, instead, unless


def unsynced(header: str, start: str, arguments: str) -> list[Edit]:
    """The message does not wait for the disk."""
    old = f"{start}at_.peers.send_synced({arguments});"
    sends = f"BUG ? at_.peers.send({arguments}) : at_.peers.send_synced({arguments});"
    return [(header, old, start + sends)]


ANSWER = "from, answer{came.shard, came.base, mine.context, spaces.bytes()}"
CONFIRM = "each.of.who, confirm{shard, std::exchange(its.offer, 0)}"
PUSH = "each.who, push{tag, encoded_.bytes()}"
LACKS_BASE = "!came.base.leq(its.context)"
HEARD = "views_.has_heard_owners(shard)"
QUORUM = "if (confirmed < at_.env.layout.replicas) return;"
DROP = "copies_[shard].drop();"
MARK = "for (const crdt::dot& mark : one.marks) into.mark(mark);"
GAPLESS = """causal_context wide;
    for (auto run : came.base.intervals()) wide.add(decltype(run){run.replica, 1, run.last});
    spaces.clear();
    mine.cut(wide, spaces);"""

BUGS: dict[str, list[Edit]] = {
    "push_before_disk": instead(
        "coordinator", f"at_.peers.send_synced({PUSH}, lane)", f"at_.peers.send({PUSH})"
    ),
    "ack_before_disk": unsynced("coordinator", "", "from, ack{came.tag, verdict::stored}"),
    "done_before_disk": unsynced("coordinator", "return ", "router, result"),
    "confirm_before_disk": unsynced("replication", "", CONFIRM),
    "answer_before_disk": unsynced("replication", "", ANSWER),
    "no_dedup": before(
        "dispatch",
        "return to(extended_request{}, admission);",
        "if (from != self) to(extended_request{}, admission);",
    ),
    "resend_on_new_channel": before(
        "router",
        "const bool is_open = at_.peers.is_open(*its.asked);",
        """if (const member who = its.asked->who; !at_.peers.is_open(*its.asked)) {
            its.asked = at_.peers.contact_of(who);
            at_.peers.send(who, its.of->asks);
        }""",
    ),
    "retry_elsewhere": [("router", "else if (its.of->is_repeatable", "@ || BUG")],
    "doubt_forgotten": [("router", "is_in_doubt = its.of->asks.may_have_run", "@ * !BUG")],
    "owner_is_complete": [
        ("views", "if (!is_complete(shard)", "@ && !(BUG && at_.ownership.owns(shard))")
    ],
    "token_ignored": [("views", "after.number != 0", "@ && !BUG")],
    "id_without_own_writes": instead("executor", "!mine.has_own_writes()", "mine.id.value == 0"),
    "last_number_dropped": before("store", DROP, "copies_[shard].last = 0;"),
    "gap_counts_as_seen": before(
        "store",
        "its.context.add(came.dot);",
        "its.context.add(causal_context::interval{came.dot.replica, 1, came.dot.counter});",
    ),
    "answer_in_parts": before(
        "store",
        "const bool grew =",
        """static unsigned parts = 0;
        if (!is_replaying && !all.empty() && ++parts % 2 == 1) return intake::taken;""",
    ),
    "answer_without_marks": [("store", MARK, "if (!BUG || is_replaying) @")],
    "pull_by_greatest_number": [
        ("replication", "mine.cut(came.base, spaces);", f"@ if (BUG) {{ {GAPLESS} }}")
    ],
    "no_tombstone": before("store", "space& into =", "if (!state && !is_replaying) continue;"),
    "pull_not_logged": unless("store", "log.add_parts(entry::answer, came);"),
    "replay_without_base": [("store", LACKS_BASE, "@ && !(BUG && is_replaying)")],
    "pull_survives_drop": [("store", LACKS_BASE, "@ && !(BUG && !is_replaying)")],
    "anybody_confirms": [
        ("replication", "if (!at_.ownership.owns(shard)) return false;", "if (!BUG) @")
    ],
    "owner_keeps_handoff": [
        (
            "replication",
            "withdraw_offer(shard); open_.insert(shard);",
            "if (!BUG || !at_.ownership.owns(shard)) @",
        )
    ],
    "old_confirmation": instead(
        "replication", "came.offer != states_[came.shard].offer", "states_[came.shard].offer == 0"
    ),
    "one_confirmation": before("replication", QUORUM, "confirmed = 16;"),
    "fewer_owners_suffice": before(
        "replication",
        QUORUM,
        "if (confirmed >= at_.ownership.owners(came.shard).size()) confirmed = 16;",
    ),
    "drop_newer_writes": [
        ("replication", "withdraw_offer(shard); mark(shard);", "if (!BUG) @"),
    ],
    "handoff_without_founding": before(
        "replication",
        "view& its = views_.of(came.shard, from); const bool is_first",
        "if (came.offer != 0) came.context = came.context.difference(at_.table.founding);",
    ),
    "id_without_asking": instead("executor", HEARD, "true")
    + unless("replication", "mine.check_id(came.context);"),
    "id_after_one_answer": before(
        "views",
        "return std::ranges::all_of(at_.ownership.owners(shard),",
        """for (const member who : at_.ownership.owners(shard))
            if (who != self && of(shard, who).now.is_heard) return true;""",
    ),
    "no_scrub": unless("replication", "at_.peers.send_synced(to, exchange.sent_digest, lane);"),
    "new_id_at_each_start": instead("executor", HEARD, "false"),
    "new_id_at_each_move": before("store", DROP, "copies_[shard].id = {};"),
    "confirmed_owner_lags": unless("replication", "if (its.now.has_confirmed) continue;"),
    "pull_stays_open": instead("replication", "pulls_.empty()", "true"),
    "surveys_block_repair": instead(
        "../../gossip/detail/repair/repair", "is_survey(message)", "false"
    ),
    "offer_waits_silently": unless("replication", "at_.peers.is_fresh(who);"),
    # Of compaction and replay.
    "drop_not_logged": unless("store", "log.add_parts(entry::drop,"),
    "erase_before_images": before(
        "log", "compacted_from_ = file_.number + 1;", "replaced_below_ = file_.number + 1;"
    ),
    "contexts_take_no_room": instead("store", "each.context.interval_count()", "0"),
    "id_survives_gap": unless("replay", "if (number != last_ + 1) store_.forget_ids();")
    + [("replay", "if (!record.readable || found.end != log_end::whole)", "if (!BUG) @")],
    "empty_segment_is_whole": instead("segment", "!bytes.empty()", "true"),
    "unread_segment_is_erased": before("replay", "last_ = number;", "erasable_[number] = 1;"),
    "drop_takes_unread_writes": [("replay", "context.leq(one.context)", "@ || BUG")],
    # Of writes that rest on earlier ones.
    "needs_ignored": [("store", "!came.needs.leq(its.context)", "@ && !BUG")],
    "change_without_effect_needs_nothing": instead("coordinator", "end.had_no_effect", "false"),
    "retry_needs_nothing": instead("coordinator", "asked.may_have_run", "false"),
    "rewrite_keeps_tag": unless("coordinator", "waiting_.retag(its);"),
    "push_without_marks": unless(
        "coordinator", "if (target != nullptr) made.needs = needs_of(*target);"
    ),
    "shared_rewrite_needs_nothing": [("coordinator", "} else if (target != nullptr", "@ && !BUG")],
    "head_survives_merge": unless("copy", "head.reset();"),
    # Of the tokens of reads, of sessions and of grades.
    "read_without_token": unless("queries", "result.written = token_of("),
    "token_of_one_dot": instead("views", "contains_all(mine, more_dots(after))", "true"),
    "shortened_token_needs_nothing": before(
        "coordinator", "spread(made, &target, 0);", "made.needs = {};"
    ),
    "token_before_disk": instead("queries", "found->own_block > at_.store.log.stored()", "false"),
    "stalled_token_keeps_id": unless("coordinator", "if (is_stuck) at_.store[shard].id = {};"),
    "session_ignored": instead("views", "contains_all(mine, asked.preferred)", "true"),
    "session_without_reads": [("router", "sessions_.record(", "if (!BUG || whole.writes()) @")],
    "session_keeps_last_call": before("sessions", "missed_since = never;", "marks_.clear();"),
    "session_forgets_at_once": [("sessions", "if (!has_missed", "@ || BUG")],
    "missed_session_is_current": [("router", "whole.of_copy = has_missed", "@ && !BUG")],
    "session_refuses": [("router", "why == reason::behind_token && its.with_marks", "@ && !BUG")],
    "alone_is_current": instead("views", "!reaches_other_owner(shard)", "false"),
    # Of ids that are handed on.
    "spare_without_its_writes": instead(
        "spares", "mine.has_exactly(last.replica, last.counter)", "true"
    ),
    "spare_with_a_gap": before("copy", "return of.value != 0", "has_all = true;"),
    "spare_behind_the_copy": instead("copy", "context.last(of) == count", "true"),
    "released_id_is_kept": unless("spares", "mine.id = {};"),
    "id_in_a_change": [("store", "log.add(logs_ids", "@ || BUG")],
    "id_in_an_image": [("store", "id = logs_ids", "@ || BUG")],
    "logged_id_is_released": instead("spares", "at_.store.logs_ids", "false"),
    "spare_is_sent_again": unless("spares", "its.ids.clear();"),
    "shared_spare_is_kept": unless("spares", "ids.erase(given);"),
    "owners_share_nothing": before("spares", "const int reserved", "return true;"),
    "spares_stay": [("spares", "if (to == self", "@ || (BUG && !at_.peers[self].is_leaving)")],
    "spare_returns_at_once": instead("spares", "seconds(1)", "seconds(0)"),
    "report_before_spares": [("replication", "!spares_.forward(shard)", "!BUG && @")],
    "drop_releases_nothing": unless("replication", "spares_.release(came.shard);"),
}

SUBJECT = UnitTests(
    "include/shards/detail/{}.hpp", BUGS, "tests/shards/*_test.cpp", ["-DJOINERY_CASES_DIVISOR=20"]
)
