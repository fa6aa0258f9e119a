#!/usr/bin/env python3
"""Clusters of Cobnut, alone and mixed with real servers, as operators and clients use them: `make cluster`.

Each scenario starts a cluster of its own on 127.0.0.1. --servers says what its nodes run: programs between commas,
which take turns. A program is `cobnut`, `redis` (Debian's redis-server 7.0), `valkey` (valkey-server 8.0.1), or a path.
Without it Cobnut runs alone, then with each server that is on this machine.

    tests/cluster/run grow failover --servers cobnut,/path/to/valkey-server
    tests/cluster/run --servers redis       # shows that the scenarios ask for what Redis does
"""
import argparse
import multiprocessing
import os
import shutil
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from typing import NamedTuple

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
sys.path[1:1] = [os.path.join(ROOT, folder) for folder in ("tools/differ", "tests/replicas", "redis-compat")]
import answers  # noqa: E402
import changes  # noqa: E402
import failures  # noqa: E402
import lone_node  # noqa: E402
import move_limits  # noqa: E402
import moves  # noqa: E402
import peers  # noqa: E402
import scaling  # noqa: E402
import trial  # noqa: E402
from nodes import Cluster  # noqa: E402

Scenario = Callable[[Cluster], str | None]  # returns what happened, in a few words
ALL: list[Scenario] = [trial.try_cluster, lone_node.lone_node, answers.replies, answers.messages, changes.grow,
                       answers.descriptions,
                       changes.replace, changes.broken_move, failures.restart, failures.pause, failures.failover,
                       failures.libraries, moves.move_slots, moves.move_valkey, moves.move_granted,
                       moves.move_restarts, moves.move_failovers, move_limits.full_target,
                       move_limits.moved_functions, scaling.balance, scaling.groups]
SCENARIOS = {scenario.__name__: scenario for scenario in ALL}
ONLY_COBNUT = ("try_cluster", "lone_node", "move_slots", "move_granted", "move_restarts", "move_failovers",
               "full_target", "moved_functions", "balance", "groups")


class Play(NamedTuple):
    scenario: str
    programs: list[str]
    folder: str


def passes(play: Play) -> bool:
    """Runs the scenario, and prints how it went."""
    title = f"{play.scenario} with {' and '.join(map(peers.version, play.programs))}"
    cluster = Cluster(play.programs, tempfile.mkdtemp(prefix=f"{play.scenario}-", dir=play.folder))
    started = time.monotonic()
    with cluster.endings:
        try:
            note = SCENARIOS[play.scenario](cluster)
            cluster.stop()
        except (AssertionError, OSError, subprocess.TimeoutExpired):
            print(f"FAILED {title}\n{traceback.format_exc()}{cluster.describe()}\nThe logs are in {cluster.folder}",
                  flush=True)
            return False
    print(f"ok {title}, {time.monotonic() - started:.0f} s{f': {note}' if note else ''}", flush=True)
    shutil.rmtree(cluster.folder, ignore_errors=True)  # a child of a killed server may still write there
    return True


def arguments() -> argparse.Namespace:
    listed = "".join(f"\n  {name:<16}{scenario.__doc__}" for name, scenario in SCENARIOS.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog="scenarios:" + listed,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("scenarios", nargs="*", default=list(SCENARIOS), help="all without it")
    parser.add_argument("--binary", default="build/cobnut")
    parser.add_argument("--servers", nargs="+", default=[], metavar="PROGRAM,PROGRAM")
    parser.add_argument("--jobs", type=int, default=3, help="scenarios at once; they mostly wait")
    asked = parser.parse_args()
    if unknown := set(asked.scenarios) - set(SCENARIOS):
        parser.error(f"there is no scenario {', '.join(unknown)}; --help lists them")
    return asked


def main() -> int:
    asked = arguments()
    binary = os.environ.get("COBNUT_TEST_BINARY", asked.binary)
    folder = tempfile.mkdtemp(prefix="cobnut-clusters-")
    names = asked.servers or ["cobnut", *(f"cobnut,{other}" for other in peers.real_servers(folder))]
    mixes = [[peers.program_of(name, binary, folder) for name in mix.split(",")] for mix in names]
    plays = [Play(name, mix, folder) for mix in mixes for name in asked.scenarios if name not in ONLY_COBNUT]
    plays = [play for play in plays if play.scenario != "move_valkey" or
             any(peers.version(program).startswith("Valkey 9") for program in play.programs)]
    if peers.is_cobnut(mixes[0][0]):
        plays[:0] = [Play(name, mixes[0][:1], folder) for name in asked.scenarios if name in ONLY_COBNUT]
    if "libraries" in asked.scenarios:
        failures.install_libraries()
    with multiprocessing.Pool(asked.jobs) as pool:
        passed = sum(pool.imap_unordered(passes, plays))
    print(f"{passed} of {len(plays)} scenarios passed")
    if passed < len(plays):
        return 1
    shutil.rmtree(folder, ignore_errors=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
