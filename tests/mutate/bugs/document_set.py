# SPDX-License-Identifier: Apache-2.0
"""Each drops a rule of the set of documents, which the random histories must notice."""

from subject import Edit, UnitTests, before, instead, unless

MARK_IS_DUE = "!its.is_writing || (for_import && !its.has_import)"
UNSENT_AT_HELLO = "its.is_erased ? its.is_erasure_unsent : its.has_unsent()"
ROOTS_DIFFER = "row_index::root_of(documents(), rights_, hello.salt) != hello.root"
NO_LATER_CHECK = "schedule_.waiting_for(name).value_or(task::push) == task::push"

BUGS: dict[str, list[Edit]] = {
    "S3_row_not_marked": instead("open_document", MARK_IS_DUE, "for_import && !its.has_import"),
    "S3_failed_catalogue_stays": unless("open_document", "catalogue_->resolve_doubt();"),
    "S3_import_not_marked": [("open_document", "marked_row(true);", "marked_row(!BUG);")],
    "S4_failed_write_clears_mark": instead("open_document", "!result.ok()", "false"),
    "S5_correction_not_synced": unless("library", "listener_.on_change({entry.first});"),
    "S7_erased_name_takes_writes": [("library", "if (its.is_erased) return", "if (!BUG) @")],
    "S7_older_handle_takes_writes": unless("library", "document->end_writes(next.is_erased"),
    "S7_erasure_not_compared": instead(
        "row_index", "its.is_erased ? erased : its.fingerprint", "its.fingerprint"
    ),
    "S7_forget_drops_erasure": before(
        "library", "stays_erased ? erase(name) : clear(name);", "return clear(name);"
    ),
    "S8_garbage_stays": instead("catalogue", "folder_.remove(each)", "true"),
    "S9_erasure_drops_unsent": instead("library", "keeps_unsent && is_unsent(name)", "false"),
    "S9_denial_ignored": before(
        "connecting_link", "note_problem(name, denied_erasure);", "return;"
    ),
    "S10_client_tells_any_name": instead(
        "connecting_link", "!rights_.include(change.name)", "false"
    ),
    "S10_server_tells_any_name": [
        ("hub", "serving_[std::string(key)]", 'serving_[BUG ? "" : std::string(key)]'),
        ("hub", "links_.erase(found);", '@ if (BUG) serving_[""].erase(id);'),
    ],
    "S10_reader_writes": instead("serving_link", "rights_.on(name) >= right::write", "true"),
    "S10_writer_erases": instead("serving_link", "rights_.on(name) == right::erase", "true"),
    "S10_name_is_a_prefix": instead(
        "names", "is_folder(key) ? name.starts_with(key) : name == key", "name.starts_with(key)"
    ),
    "S11_no_comparison": instead("connecting_link", ROOTS_DIFFER, "false"),
    "S11_equal_unsent_stays": instead("connecting_link", UNSENT_AT_HELLO, "false"),
    "S11_server_forwards_late": before(
        "serving_link", "using kind = document_change::kind;", "if (!is_greeted()) return;"
    ),
    "S11_client_forwards_late": instead(
        "connecting_link",
        "!is_following_ || change.origin == id_",
        "!is_following_ || change.origin == id_ || comparison_",
    ),
    "S12_acceptance_not_forwarded": instead(
        "open_document", "report(kind::accepted, value)", "void()"
    ),
    "S12_discard_not_synced": unless("open_document", "report(kind::replaced, {});"),
    "S13_task_during_job_dropped": [("schedule", "if (ended.next)", "if (!BUG) @")],
    "S13_import_saved_early": instead("connecting_link", NO_LATER_CHECK, "true"),
    "S13_push_overtakes_node": [("job", "if (must_wait)", "if (!BUG) @")],
    "S13_remainder_not_polled": instead("job", "documents_.status(name_) != before", "false"),
    "S15_no_window": instead("link_output", "uncredited_ < window_", "true"),
    "S15_no_bound_on_queue": instead("link", "!output_.has_room_for(*shared)", "false"),
    "S15_overflow_dropped": unless("serving_link", "stale_.push(std::string(change.name), {});"),
    "S17_new_link_gets_none": unless("serving_link", "made->queue_announcements();"),
}

SUBJECT = UnitTests(
    "include/gossip/detail/set/{}.hpp",
    BUGS,
    "tests/gossip/set/set_schedules_test.cpp",
    schedules=400,
)
