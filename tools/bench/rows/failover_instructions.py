"""User instructions of a failover group's master for a command, 16 at a time: a row of `make bench`.

GET stands beside a single server, and SET beside a cluster's master with `backup-count 1`. A master pays for each of
its replicas, so both have one and then two. All servers run under callgrind, which counts only at the master and only
during the load. The main thread and the bus thread are left out: they work by timers, so callgrind's slowness would
multiply their share.
"""
import contextlib
import re
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

from tests.harness.failover_group import PATIENT_MS

from ..clients import load
from ..kinds import Kind, Metered
from ..report import judged
from . import backups, cluster
from .failover import new_group

NAME = "failover_instructions"
# Each thread gets a file profile-NN in the server's directory. The main thread has the number 01.
CALLGRIND = ["valgrind", "--tool=callgrind", "--callgrind-out-file=profile", "--separate-threads=yes",
             "--fair-sched=yes", "--instr-atstart=no"]
BUS_FUNCTION = "cobnut::cluster::BusThread::after_poll"  # only the bus thread runs it
KEYS, OPERATIONS, PIPELINE = 100_000, 192_000, 16
GET, SET = cluster.COMMANDS
GET_MUST, SET_MUST = 1.05, 1.0


@contextlib.contextmanager
def group_master(kind: Kind, replicas: int) -> Iterator[Metered]:
    with new_group(kind) as group:
        own_flags = {2: ["--failover-vote-only", "yes"]} if replicas == 1 else {}
        for member in group.prepare(3, own_flags=own_flags, timeout_ms=PATIENT_MS):
            member.wrapper = CALLGRIND
            member.start()
        master = group.await_whole()
        assert isinstance(master, Metered)
        yield master


@contextlib.contextmanager
def cluster_master(kind: Kind, replicas: int) -> Iterator[Metered]:
    with backups.backed(kind, 1, replicas=replicas, wrapper=CALLGRIND) as nodes:
        yield nodes[0]


def instructions_in(folder: str) -> int:
    profiles = [path.read_text(encoding="utf-8") for path in sorted(Path(folder).glob("profile-*"))[1:]]
    return sum(int(total) for profile in profiles if BUS_FUNCTION not in profile
               for total in re.findall(r"^totals: (\d+)", profile, re.MULTILINE))


def count(started: contextlib.AbstractContextManager[Metered], command: list[str], keys: int,
          operations: int) -> float:
    with started as server:
        def instrument(state: str) -> None:
            subprocess.run(["callgrind_control", f"--instr={state}", str(server.pid)], capture_output=True, check=True)

        server.load_strings(keys, 64)
        words = load.benchmark(server, command, PIPELINE, operations, keys)
        instrument("on")
        load.run(server, words, None)
        instrument("off")
        server.terminate()
        instructions = instructions_in(server.folder)
        assert instructions, f"callgrind has counted nothing:\n{server.log()[-2000:]}"
        return instructions / operations


def run(wanted: Callable[[str], bool], ours: Kind, amount: Callable[[int], int]) -> None:
    if not wanted(NAME):
        return

    def line(label: str, mine: float, other: float, must: float) -> None:
        judged.row(f"{NAME}: {label}", f"{mine:.0f} ({mine / other:.3f}x)", f"{other:.0f}", f"{must}x", "",
                   judged.verdict(mine / other, must, None))

    operations = load.whole_rounds(amount(OPERATIONS), PIPELINE)
    sizes = min(KEYS, operations), operations
    judged.header("instructions at a group's master", "without a group")
    line("GET, beside a single server", count(group_master(ours, 2), GET, *sizes),
         count(ours.server(wrapper=CALLGRIND), GET, *sizes), GET_MUST)
    for replicas, label in (1, "one replica"), (2, "two replicas"):
        line(f"SET, beside a cluster's master, each with {label}", count(group_master(ours, replicas), SET, *sizes),
             count(cluster_master(ours, replicas), SET, *sizes), SET_MUST)
