# SPDX-License-Identifier: Apache-2.0
"""Bugs in the checkpointer, and in how the simulation's processor treats its sink."""

import re
import shutil
from argparse import Namespace
from pathlib import Path

from subject import ROOT, Edit, Subject, before, instead, unless

TESTS = "tests/stream/checkpointer"
TASKS = f"../../../../{TESTS}/simulation/tasks.hpp"
LINK, MAIN, RECOVERY = "head_link.hpp", "coordinator.hpp", "recovery.hpp"

# Random schedules must find these.
SAFETY: dict[str, list[Edit]] = {
    "blind_commit": [
        (
            LINK,
            ".expect = version_",
            ".expect = BUG && proposed_->epoch > head_.epoch ? storage::anything"
            " : storage::expectation(version_)",
        )
    ],
    "complete_is_committed": before(
        "leader.hpp",
        "if (complete_ && kind_) complete_->",
        "if (const auto next = commit()) "
        "transport_.post(head_.members, {notice::of(*next), message_extension{head_.token()}});",
    ),
    "base_from_memory": [
        (RECOVERY, "std::string failure_;", "@ head remembered_;"),
        (RECOVERY, "call_.emplace(context_, transport_, link_);", "{ @ remembered_ = head_; }"),
        (
            RECOVERY,
            "head next = head_;",
            "@ if (BUG) { next = remembered_; next.sequence = head_.sequence; }",
        ),
    ],
    "submit_before_store": instead(
        "upload.hpp", "!io.is_idle()", "lasting_.size() || !wanted_.empty()"
    ),
    "unknown_is_done": [
        (
            LINK,
            "if (done.result.ok()) {",
            "if (done.result.ok() || (BUG && done.result.outcome == storage::outcome::unknown)) {",
        )
    ],
    "restart_keeps_its_place": [("core.ipp", "incarnation = seed", "incarnation = BUG ? 1 : seed")],
    "collect_above_head": [
        (
            "janitor.hpp",
            "unswept_ = current.abandoned;",
            "@ if (BUG) unswept_.emplace_back(current.generation, current.epoch + 1);",
        )
    ],
    "no_commit_on_restore": unless(TASKS, 'on_.seen["transaction committed by a restore"]'),
    "names_without_generation": instead(
        "layout.hpp", "of_epoch({name.generation, name.epoch})", "of_epoch({0, name.epoch})"
    ),
    # A member takes the commit of a newer generation for that of its own.
    "committed_of_any_generation": [
        (
            MAIN,
            "void apply_head(const head& former) {",
            "std::optional<member::event> stray_;"
            "public: auto stray() { return std::exchange(stray_, std::nullopt); } private: @"
            "if (BUG && as_member && head_.generation != former.generation &&"
            "    head_.has_committed() && as_member->reported().has_restored)"
            "  stray_ = checkpoint_committed<summary_bytes>{former.generation, head_.epoch,"
            "      head_.kind, head_.latest().watermark, head_.latest().summary};",
        ),
        *before(
            "core.ipp",
            "if (worker_.final_event) return std::ex",
            "if (auto e = worker_.stray()) return e;",
        ),
    ],
    "report_before_inputs": instead("member.hpp", "!awaits_inputs()", "true"),
    "forget_open_input": instead("transitions.hpp", "!content.has_ended(name)", "false"),
    "any_store": before("head_history.hpp", "auto entry =", "return store_match::same;"),
    "stop_while_admitted": instead(MAIN, "link.fresh_as_of() < promised_until_", "false"),
    "abort_newer_generations": instead(TASKS, "generation < generation_", "true"),
    "abort_other_groups": instead(TASKS, "groups_.contains(group)", "true"),
    # The member that reaches both ends of a cut link keeps them both, under the same leader.
    "cut_link_stalls": [
        *instead(RECOVERY, "!should_yield()", "true"),
        *instead("admission.hpp", "is_overdue || admits", "false"),
    ],
}

# The named scene must find each of these.
LIVENESS: dict[str, tuple[str, list[Edit]]] = {
    "answer_while_hung": ("hang first", instead(MAIN, "!is_hung", "true")),
    "answer_without_store": (
        "one without store",
        instead(MAIN, "can_read() && probe_.can_write()", "true"),
    ),
    "no_backoff": ("sink outage", instead(RECOVERY, "context_.now < earliest", "false")),
    "fixed_timeout": ("slow snapshot", unless(RECOVERY, "if (timer_.is_overdue()) next.timeout")),
    "commit_resets_timeout": (
        "slow snapshot",
        instead("epoch_timer.hpp", "ms_of(timeout)", "ms_of(epoch_timeout_of(context_.options))"),
    ),
    "delay_for_each_run": ("crash loop", instead(RECOVERY, "is_retry || loses_newest", "is_retry")),
    "recovery_admits_all": ("crash loop", instead("admission.hpp", "replies.has_joiner()", "true")),
    "no_heartbeat": (
        "partition and slow restore",
        before(MAIN, "next.waiting_for = as_leader->", "return std::nullopt;"),
    ),
    "heartbeat_always": (
        "small side has the head",
        [(MAIN, "|| !recovery_->cause().empty()", "@ && !BUG")],
    ),
    "count_failed_reads": (
        "store outage",
        before(LINK, "const duration limit =", "if (!is_readable_) clock_ += passed;"),
    ),
    "finish_unconfirmed": (
        "death at the end",
        instead("leader.hpp", "confirmed_.size() == head_.members.size()", "true"),
    ),
}


class Simulation(Subject):
    """Compiles a copy of the tests, since some of the bugs are theirs."""

    def build(self, folder: Path, options: Namespace) -> None:
        shutil.copytree(ROOT / TESTS, folder / TESTS, dirs_exist_ok=True)
        copies = [folder / TESTS / f"checkpointer_{it}_test.cpp" for it in ("schedules", "scenes")]
        self.compile(folder, [ROOT / "tests/mutate/main.cpp", *copies], [f"-I{ROOT}/tests"])

    def failures(self, folder: Path, bug: str | None, options: Namespace) -> list[str]:
        found = []
        if bug not in LIVENESS:
            found += self.play(folder, bug, 200, "--source-file=*schedules*")
        if scenes := ",".join(it[0] for name, it in LIVENESS.items() if bug in (name, None)):
            found += self.play(folder, bug, 10, "--source-file=*scenes*", f"--subcase={scenes}")
        return found

    def play(self, folder: Path, bug: str | None, seeds: int, *filters: str) -> list[str]:
        command: list[str | Path] = [folder / "program", "--abort-after=1", *filters]
        done = self.run(command, bug, JOINERY_SCHEDULES=str(seeds))
        if done.returncode == 0:
            return []
        return re.findall(r"ERROR: (.*)", done.stdout)[:1] or ["a crash"]


SUBJECT = Simulation(
    "include/stream/detail/checkpointer/{}",
    SAFETY | {name: edits for name, (_, edits) in LIVENESS.items()},
)
