# SPDX-License-Identifier: Apache-2.0
"""Each drops a rule of the stored document, which the random histories must notice."""

from subject import Edit, UnitTests, before, instead, unless

CLIENT = "../sync/client"
NEW_ID = "self_ = new_id(); value all;"
KEEP_TORN = "torn_size_ = unsaved_torn_.size();"
PROBE = "if (part->is_bottom()) continue;"

BUGS: dict[str, list[Edit]] = {
    "D1_news_not_stored": unless("store", "store_merged(wire::encode(news));"),
    "D1_update_that_throws_not_stored": [
        ("store", "store_update(delta, token);", "if (!(BUG && thrown)) @")
    ],
    "D1_watch_sees_failed_update": before(
        "store", "if (!is_delta_exact)", "local.watches.begin_change().commit(delta);"
    ),
    "D2_failed_update_stays": unless("store", "reload(); // D2"),
    "D2_failed_entry_stays": unless("record", "bytes_.resize(size_before);"),
    "D4_id_survives_an_undo": [("store", NEW_ID, "if (!BUG || self_.value == 0) @")],
    "D4_id_survives_a_start": before(
        "store", "self_ = ids_.find(", "self_ = {wire::content_hash64(record().bytes())};"
    ),
    "D5_any_token_matches": instead(
        "id_cache", "token == token_of(id, nonce, record.born)", "true"
    ),
    "D5_token_ignores_the_update": instead(
        "id_cache", "wire::mix(wire::mix(nonce, id.value), born)", "id.value"
    ),
    "D5_token_survives_a_discard": [
        ("store", "rest, no_token)", "rest, BUG ? record().token() : no_token)")
    ],
    "D5_id_survives_a_failed_cache": unless("store", "if (!token) self_ = new_id();"),
    "D6_append_after_an_earlier_run": before(
        "log", KEEP_TORN, "may_append_ = true; born_ = stored.born;"
    ),
    "D7_snapshot_has_unsent_updates": instead("store", "excluded.empty()", "true"),
    "D7_unknown_fields_dropped": unless("value", "kept.merge(other.kept);"),
    "D8_late_reply_taken": instead(
        "session", "reply.request != wire::content_hash64(request_)", "false"
    ),
    "D8_partial_counts_as_sent": instead(
        "session", "said == sync_outcome::ok", "said <= sync_outcome::unknown_fields"
    ),
    "D8_unknown_fields_not_pushed": instead(
        "push_schedule", "each.numbers.last <= last_alone_", "false"
    ),
    "D9_no_halving": before("push_schedule", "return sent.count == 1;", "return true;"),
    "D10_uploads_after_a_refusal": unless("session", "client_.stop_uploading();"),
    "D10_prepared_upload_leaves": unless(CLIENT, "body.delta = body.cancelled = {};"),
    "D10_no_push_in_mid_session": unless("session", "is_new_round_ = true; //"),
    "D11_never_marked_as_sent": unless("session", "mark_rest_as_sent(store);"),
    "D11_any_end_marks_as_sent": instead(
        "session", "client_.has_uploaded_all()", "client_.has_ended()"
    ),
    "D11_later_updates_marked_as_sent": [
        ("session", "if (!store.outbox().within(", "if (BUG) store.mark_sent({0, UINT64_MAX}); @")
    ],
    "D11_refused_without_a_probe": [
        ("session", PROBE, "@ if (BUG) store.mark(each.numbers, update_status::refused);")
    ],
    "D11_never_refused": unless("session", "probes_.push_back("),
    "D12_session_survives_a_discard": unless("store", "++discards_;"),
    "D13_torn_write_is_damage": instead(
        "record", "scan.end == storage::detail::log_end::damaged", "scan.good_bytes != stored.size()"
    ),
    "D17_named_id_not_stored": unless(
        "store", "append(document_entry::of_servers(record().token(), bytes));"
    ),
    "D18_no_greeting": unless("session", "return send(store, step::greeting, {});"),
    "Y15_any_tag_admitted": instead("../sync/server", "local.admits(request.capabilities)", "true"),
}

SUBJECT = UnitTests(
    "include/gossip/detail/stored/{}.hpp",
    BUGS,
    "tests/gossip/sync/stored_schedules_test.cpp",
    schedules=400,
)
