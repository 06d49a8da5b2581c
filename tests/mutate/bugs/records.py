# SPDX-License-Identifier: Apache-2.0
"""Bugs in rules G10 to G13: the replica ids and receipts of extras::records."""

from subject import Edit, UnitTests, before, instead, unless

RECORDS = "extras/records"
RECEIPTS = "storage/detail/shared/crdt_record"
IDLE = "extras/detail/stores/idle_writers"
RERUN = "changed(storage::detail::shared_id())"

BUGS: dict[str, list[Edit]] = {
    "merges_again": [(RECORDS, RERUN, "(BUG && call.delta ? *call.delta : *(call.delta = @))")],
    "no_receipts": instead(RECORDS, "!call.is_in_doubt", "true"),
    "conflict_is_doubt": unless(RECORDS, "call.sent.clear();"),
    "count_is_receipt": instead(
        RECORDS, "each.is_in(found.updates)", "receipt::latest(found.updates).number >= each.number"
    ),
    "ring_never_overflows": instead(RECORDS, "each.has_expired(found.updates)", "false"),
    "ring_overflows_late": [(RECEIPTS, "number + ring_size", "@ + BUG")],
    "forgets_doubt": [(RECORDS, "is_in_doubt ? storage", "!BUG && @")],
    "receipt_is_durable": [(RECORDS, "if (must_write)", "if (BUG && !must_write) return {}; @")],
    "one_nonce_per_call": [
        (RECORDS, "append(found.updates,", "@ BUG && call.sent.size() ? 2 * call.sent[0].nonce :")
    ],
    "exception_hides_doubt": instead(RECORDS, "keys.size() != 1", "true"),
    "sync_unguarded": instead(RECEIPTS, "ours.number != 0", "false"),
    "sync_compares_counts": instead(RECEIPTS, "ours != theirs", "ours.number != theirs.number"),
    "own_id_merges_blindly": instead(RECORDS, "call.first_read.is_in(found.updates)", "true"),
    "id_taken_after_read": [
        (RECORDS, "if (!options_.only_store", "@ && !BUG"),
        *before(RECORDS, "call.is_in_doubt =", "if (!call.by) call.by = idle_->take(names[i]);"),
    ],
    "id_stays_idle": unless(IDLE, "found->second.pop_back();"),
    "evicts_all": before(IDLE, "idle_.erase(victim);", "return idle_.clear();"),
}

SUBJECT = UnitTests("include/{}.hpp", BUGS, "tests/extras/stores/records_churn_test.cpp")
