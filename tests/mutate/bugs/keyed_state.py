# SPDX-License-Identifier: Apache-2.0
"""Bugs in journals, keyed state and the outbox. Random schedules must find each."""

import re
from argparse import Namespace
from pathlib import Path

from subject import ROOT, Edit, Subject, before, instead, unless

GROUP, CORE = "detail/keyed/group_state.hpp", "detail/keyed/state_core.hpp"
UPLOAD, FOLD = "detail/checkpointer/upload.hpp", "detail/checkpointer/fold.hpp"
OUTBOX, QUEUE = "outbox.hpp", "detail/outbox/batch_queue.hpp"

KEYED: dict[str, list[Edit]] = {
    "version_without_generation": [
        *instead(GROUP, "stored_version_ == journal.version",
                 "is_loaded() && stored_version_->epoch == journal.version.epoch"),
        *instead(GROUP, "std::ranges::count(layers_, journal.version, &layer::version) != 0",
                 "true"),
    ],
    "move_changes_version": before(
        UPLOAD, "journal.trim(append.begin);", "journal.version = {append.token, next_.epoch};"),
    "fold_in_any_order": before(FOLD, "extents_.resize(first_ + 1);",
                                "std::ranges::rotate(joined_, joined_.begin() + tail()[0].size);"),
    "fold_over_loss": instead(FOLD, "is_cancelled_ || value == nullptr", "false")
    + instead(FOLD, "lost.contains(each->object)", "false"),
    "erase_trimmed": before(
        "detail/checkpointer/transitions.hpp", "next.checkpoints = std::move(kept);",
        "for (const auto& each : kept.back().content.objects) "
        "if (!kept[0].content.objects.contains(each.first)) next.garbage.insert(each.first);"),
    "parts_as_they_arrive": instead(GROUP, "part.offset - staged_from_", "staged_bytes_"),
    "write_through": before(GROUP, "std::string().swap(swept_); return made;",
                            "store_.apply(id_, sealed.records());"),
    "commit_all": instead(GROUP, "layers_.front().version.epoch <= epoch", "true"),
    "no_tombstone": unless("detail/keyed/open_table.hpp", "into.add({key}, sealed_size);"),
    "sweep_past_layers": [
        (GROUP, "scan(sweep_->cursor, end_of_keys,",
         "const auto walk = [&](auto from, auto to, auto visit) { "
         "BUG ? store_.scan(id_, from, to, visit) : scan(from, to, visit); }; "
         "walk(sweep_->cursor, end_of_keys,")],
    "swept_after_changes": before(GROUP, "add(unadded);", "add(changes.bytes()); add(unadded); "
                                  "return bytes;"),
    "trim_late": instead(GROUP, "sweep_->mark", "journal_.end"),
    "sweep_survives_restore": [
        (GROUP, "layers_.clear(); sweep_.reset();", "layers_.clear(); if (!BUG) sweep_.reset();")],
    "open_layer_survives": unless(CORE, "each.second->forget();"),
    "unheard_commit_dropped": unless(GROUP, "commit(journal.version.epoch);"),
    "cleared_keeps_version": [
        (GROUP, "drop_staged(); finish_if_played();",
         "@ if (BUG) stored_version_ = journal.version;")],
    "load_over_old": unless(GROUP, "store_.clear(id_);"),
    "versions_survive_error": unless(CORE, "copies_.clear();"),
}

DELIVERY: dict[str, list[Edit]] = {
    "delivered_before_commit": instead(
        OUTBOX, "own.queue.has_batch_until(run_.committed)",
        "own.queue.has_batch_until(state_.open_epoch() - 1)"),
    "open_batch_joined": instead(QUEUE, "each.epoch > epoch", "false"),
    "forgotten_once_sent": before(
        OUTBOX, "own.ticket = next.ticket = ++tickets_;",
        "if (own.is_read) { own.queue.pop(own.sent_batches, next.to); "
        "note_if_due(group, own); return next; }"),
    "key_is_only_an_epoch": instead("detail/outbox/batch_key.hpp",
                                    "wire::content_digest(content.bytes())", "wire::digest()"),
    "only_newest_batch_kept": before(
        QUEUE, "const bool is_new = batches_.empty()",
        "if (!batches_.empty() && batches_.back().epoch != epoch) "
        "pop(1, key_after(first_key_, first_epoch(), chunks_of(batches_.front())));")
    + before(OUTBOX, "slot& own = slots_.at(group); step next;",
             "if (slots_.at(group).is_read && !slots_.at(group).queue.has_batch_until("
             "run_.committed)) return std::nullopt;"),
    "refusal_counts_as_delivered": instead(OUTBOX, "key == asked.to", "true"),
    "step_does_not_compare": before(OUTBOX, "const std::uint32_t group = asked.slot.index();",
                                    "if (asked.kind == step_kind::acquire) key = "
                                    "slots_.at(asked.slot.index()).queue.first_key();"),
    "restore_drops_batches": before(QUEUE, "if (count != 0) pop(count, key);",
                                    "count = batches_.size();"),
    "rollback_drops_batches": before(QUEUE, "for (std::string& each : chunks) {", "continue;"),
    "rollback_refused": instead(OUTBOX, "is_rolled_back || options_.accepts_any_sink", "false"),
    "sink_behind_accepted": instead(OUTBOX, "oldest < *epoch", "true"),
    "sink_ahead_accepted": instead(OUTBOX, "*epoch <= run_.committed", "true"),
    "confirmed_before_delivery": instead(OUTBOX, "delivered_epoch() == run_.committed", "true"),
}


class Schedules(Subject):
    def build(self, folder: Path, options: Namespace) -> None:
        tests = ["mutate/main.cpp", "stream/checkpointer/keyed_schedules_test.cpp",
                 "stream/keyed/outbox_test.cpp"]
        self.compile(folder, [ROOT / "tests" / each for each in tests], [f"-I{ROOT}/tests"])

    def failures(self, folder: Path, bug: str | None, options: Namespace) -> list[str]:
        cases = ["*plain maps*"] * (bug not in DELIVERY)
        cases += ["*whatever goes back*", "*an outbox delivers*"] * (bug not in KEYED)
        for case in cases:
            command: list[str | Path] = [folder / "program", "--abort-after=1", f"-tc={case}"]
            done = self.run(command, bug, JOINERY_SCHEDULES="200")
            if done.returncode != 0:
                return re.findall(r"ERROR: (.*)", done.stdout)[:1] or ["a crash"]
        return []


SUBJECT = Schedules("include/stream/{}", KEYED | DELIVERY)
