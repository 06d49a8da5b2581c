# SPDX-License-Identifier: Apache-2.0
"""Each drops a rule of the stored document, which the random histories must notice."""

from subject import Edit, UnitTests, before, instead, unless

NEW_ID = "self_ = new_id(); record_value all"
KEEP_TORN = "torn_size_ = unsaved_torn_.size();"
STORE_NEWS = "store_import(typed::value_of(news), wire::encode(typed::value_of(news)));"

BUGS: dict[str, list[Edit]] = {
    "D1_news_not_stored": unless("store", STORE_NEWS),
    "D1_download_not_stored": unless("stored_client", "store.store_part(news);"),
    "D1_watch_sees_failed_update": before(
        "store", "if (!is_delta_exact)", "local.watches.begin_change().commit(delta);"
    ),
    "D2_failed_update_stays": unless("store", "core_.reload(); // D1, D2"),
    "D2_failed_entry_stays": unless("record", "bytes_.resize(size_before);"),
    "D4_id_survives_an_undo": [("store_core", NEW_ID, "if (!BUG || self_.value == 0) @")],
    "D4_id_survives_a_start": before(
        "store_core", "self_ = ids_.find(", "self_ = {wire::content_hash64(record().bytes())};"
    ),
    "D5_any_token_matches": instead(
        "id_cache", "token == token_of(id, nonce, record.born)", "true"
    ),
    "D5_token_ignores_the_update": instead(
        "id_cache", "wire::mix(wire::mix(nonce, id.value), born)", "id.value"
    ),
    "D5_token_survives_a_discard": [
        ("record_rewriter", "no_token, heirs)", "BUG ? present_.token() : no_token, heirs)")
    ],
    "D5_id_survives_a_failed_cache": unless("store_core", "if (!token) self_ = new_id();"),
    "D6_append_after_an_earlier_run": before(
        "log", KEEP_TORN, "may_append_ = true; born_ = stored.born;"
    ),
    "D7_snapshot_has_unsent_updates": [
        ("record_rewriter", "outbox().empty() ? typed_.encode_state", "BUG || @")
    ],
    "D7_unknown_fields_dropped": unless("store", "all.kept.merge(kept);"),
    "D8_late_reply_taken": instead(
        "stored_client", "reply.request != wire::content_hash64(request_)", "false"
    ),
    "D8_partial_counts_as_sent": instead(
        "update_pusher", "said != sync_outcome::ok", "said > sync_outcome::unknown_fields"
    ),
    "D8_unknown_fields_not_pushed": [
        *instead("push_schedule", "each.numbers.last <= last_alone_", "false"),
        *instead("update_pusher", "!is_as_stored_", "false"),
    ],
    "D9_no_halving": before("push_schedule", "return sent.count == 1;", "return true;"),
    "D11_leftovers_never_marked_as_sent": unless(
        "leftover_sender", "store.settle_leftovers(result);"
    ),
    "D11_any_end_marks_as_sent": instead(
        "leftover_sender", "is_comparison_whole_ && has_read_all_ && !is_cut_short_", "true"
    ),
    "D12_session_survives_a_discard": [
        ("store_core", "++generation_; if (observer_", "if (!BUG) @")
    ],
    "D13_torn_write_is_damage": instead(
        "record",
        "scan.end == storage::detail::log_end::damaged",
        "scan.good_bytes != stored.size()",
    ),
    "D17_named_id_not_stored": unless(
        "store_core", "append(document_entry::of_servers(record().token(), encoded(next)),"
    ),
    "D18_no_greeting": instead("stored_client", "store.port().servers().adopted == 0", "true"),
    "D19_leftovers_have_unsent_updates": instead("leftover_sender", "pushed.empty()", "true"),
    "Y15_any_tag_admitted": instead("../sync/server", "local.admits(request.capabilities)", "true"),
}

SUBJECT = UnitTests(
    "include/gossip/detail/stored/{}.hpp",
    BUGS,
    "tests/gossip/sync/stored_schedules_test.cpp",
    schedules=400,
)
