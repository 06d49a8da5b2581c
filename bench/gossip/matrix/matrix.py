# SPDX-License-Identifier: Apache-2.0
"""The engine's matrix of scenes, on the work tree and on a release. See README.md."""

import argparse
import os
import sys
from concurrent.futures import Executor, ThreadPoolExecutor
from pathlib import Path

from comparison import compare, violations
from programs import BUILD, Player, RunError, UsageError, build_player, build_release, headers_of
from report import IS_WRONG, Report, print_run

SCENES = Path("tests/gossip/support/matrix/scenes.txt")


def read_scenes() -> dict[str, str]:
    scenes: dict[str, str] = {}
    for line in SCENES.read_text(encoding="utf-8").splitlines():
        name, *words = line.split() or ["#"]
        if name in scenes:
            raise UsageError(f"{SCENES}: two scenes are named {name}")
        if not name.startswith("#"):
            scenes[name] = " ".join(words)
    return scenes


def select_scenes(only: str) -> dict[str, str]:
    parts = only.split("|")
    scenes = {name: line for name, line in read_scenes().items() if any(p in name for p in parts)}
    if not scenes:
        raise UsageError(f'no scene of {SCENES} has "{only}" in its name')
    return scenes


def expand_name(line: str) -> str:
    """A line may begin with the name of a scene."""
    first, _, rest = line.strip().partition(" ")
    if "=" in first or ":" in first:
        return line
    scenes = read_scenes()
    if first not in scenes:
        raise UsageError(f'{SCENES} has no scene "{first}"')
    return f"{scenes[first]} {rest}".strip()


def make_players(pool: Executor, against: str | None, mixed: bool) -> list[Player]:
    """The first is the one to judge."""
    BUILD.mkdir(parents=True, exist_ok=True)
    if against:
        headers_of(against)  # a wrong name fails before anything is compiled
    releases = pool.map(build_release, [None, against] if against else [None])
    player = pool.submit(build_player).result()
    ours, *theirs = releases
    if mixed:
        return [Player("mixed", player, ours, *theirs)]
    players = [Player("main", player, ours)]
    if against:
        players.append(Player(against, player, *theirs))
    return players


def play_line(players: list[Player], line: str) -> int:
    runs = []
    for player in players:
        runs.append(player.play(line))
        print_run(f"{player.title}: {line}", runs[-1])
    return IS_WRONG if violations(runs[:1]) else 0


def play_matrix(
    pool: Executor, players: list[Player], scenes: dict[str, str], seeds: int
) -> Report:
    planned = {
        name: [
            [pool.submit(player.play_cached, f"{line} seed={n + 1}") for n in range(seeds)]
            for player in players
        ]
        for name, line in scenes.items()
    }
    report = Report(*(player.title for player in players))
    for name, (our_runs, *their_runs) in planned.items():
        try:
            ours = [run.result() for run in our_runs]
            theirs = [run.result() for runs in their_runs for run in runs]
        except RunError as error:
            report.add_failed_run(name, str(error))
            continue
        except UsageError as error:
            raise UsageError(f"{SCENES}: {name}: {error}") from error
        for row in compare(ours, theirs):
            report.add_row(name, row)
        report.add_counts(name, ours, theirs)
        sys.stdout.flush()
    return report


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="scripts/bench gossip", description=__doc__)
    parser.add_argument("--against", metavar="RELEASE")
    parser.add_argument("--mixed", action="store_true")
    parser.add_argument("--play", metavar="LINE")
    parser.add_argument("--only", metavar="TEXT")
    parser.add_argument("--seeds", type=int, metavar="N")
    parser.add_argument("--json", type=Path, metavar="FILE")
    given = parser.parse_args()
    if not given.against and (given.mixed or given.play is None):
        parser.error("--against is missing")
    if given.play is not None and (given.only, given.seeds, given.json) != (None, None, None):
        parser.error("--play takes no --only, --seeds or --json; put seed=N into its line")
    if given.seeds is not None and given.seeds < 1:
        parser.error("--seeds must be at least 1")
    return given


def main() -> int:
    given = parse_arguments()
    mixed = "mixed=1 " if given.mixed else ""  # first, so that a scene can overrule it
    pool = ThreadPoolExecutor(int(os.environ.get("JOBS") or os.cpu_count() or 1))
    try:
        if given.play is not None:
            line = mixed + expand_name(given.play)
            return play_line(make_players(pool, given.against, given.mixed), line)
        scenes = {name: mixed + line for name, line in select_scenes(given.only or "").items()}
        players = make_players(pool, given.against, given.mixed)
        return play_matrix(pool, players, scenes, given.seeds or 5).finish(given.json)
    except (UsageError, RunError, OSError) as error:
        print(error, file=sys.stderr)
        return IS_WRONG if isinstance(error, RunError) else 2
    finally:
        pool.shutdown(cancel_futures=True)


if __name__ == "__main__":
    sys.exit(main())
