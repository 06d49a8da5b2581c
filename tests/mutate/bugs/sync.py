# SPDX-License-Identifier: Apache-2.0
"""Each drops a rule of two-party sync, which the random histories must notice."""

from subject import Edit, UnitTests, before, instead, unless

LEASE = "../../../crdt/replica_id"
CUT = "cancelled_ = pages_of(port, *port.cancelled_among(*port.context()->without(*server_dots_)));"
ABSORB = "const_cast<sync_port&>(port).merge(server_dots_->without(*port.context()));"

BUGS: dict[str, list[Edit]] = {
    "Y2_download_without_cancellations": unless("client", "body.dots = std::move(held);"),
    "Y2_upload_without_cancellations": unless("client", "entries->merge(*port.cancelled_among("),
    "Y2_concurrent_value_not_uploaded": instead(
        "../state/indexed_state", "ids.contains(id) && knows(index, id, version)", "true"
    ),
    "Y3_cut_after_the_comparison": before(
        "client",
        "if (const part remote =",
        f"if (server_dots_ && outcome_ == sync_outcome::ok) {CUT}",
    ),
    "Y4_cancellations_early": before(
        "client", "body.delta = pop(uploads_);", "body.cancelled = pop(cancelled_);"
    ),
    "Y4_never_sent": unless("client", "request.exchange.cancelled = pop(cancelled_);"),
    "Y4_never_asked": unless("client", "request.exchange.dots = pop(unseen_);"),
    "Y5_inferred": before("client", "if (has_gap_) return;", f"if (server_dots_) {ABSORB}"),
    "Y8_id_survives_a_restore": instead(LEASE, "last_dot_of_state >= found->last_dot", "true"),
    "Y8_id_survives_a_crash": instead(LEASE, "found->clean", "true"),
    "Y10_retry_moves_on": before(
        "client",
        "return encoded_;",
        "static std::uint32_t last; if (std::exchange(last, request_.nonce) == request_.nonce"
        " && request_.step == sync_step::exchange) send_next(port);",
    ),
    "Y10_late_reply_taken": instead(
        "client", "reply.request != wire::content_hash64(encoded_)", "reply.step != request_.step"
    ),
}

SUBJECT = UnitTests(
    "include/gossip/detail/sync/{}.hpp", BUGS, "tests/gossip/sync/sync_schedules_test.cpp"
)
