"""The memory that background work adds beside one key of 200 MB: rows of `make bench`.

huge_SHAPE   a compaction, a BGSAVE and a master's full sync, while one client changes the key with scripts

The shapes are those of tests/harness/loads/huge_keys.py. Only `list` is idle. Cobnut is measured by its peak of
resident memory. A peer and its child are measured by the sum of their PSS, which is sampled.
"""
import contextlib
import re
import threading
import time
from collections.abc import Callable
from pathlib import Path

from tests.harness import HOST, Client, until
from tests.harness.loads.huge_keys import MB, SHAPES, HugeKey, Shape, added_bytes_max, added_peak_bytes
from tests.harness.requests import run as run_requests

from ..kinds import Kind, Metered
from ..report import judged

KEY_BYTES = 200 * MB
SAMPLE_SECONDS, WORK_SECONDS = 0.02, 600
OPTIONS = ["--appendonly", "yes", "--auto-aof-rewrite-percentage", "0", "--repl-diskless-sync-delay", "0",
           "--client-output-buffer-limit", "replica 0 0 0"]
ROW_NAMES = [f"huge_{name}" for name in SHAPES]


def pss_bytes(pid: int) -> int:
    """The proportional memory of the process and its children."""
    total = 0
    for each in [str(pid), *Path(f"/proc/{pid}/task/{pid}/children").read_text(encoding="ascii").split()]:
        with contextlib.suppress(OSError):  # the child has ended
            rollup = Path(f"/proc/{each}/smaps_rollup").read_text(encoding="ascii")
            total += sum(int(kb) << 10 for kb in re.findall(r"^Pss: +(\d+)", rollup, re.MULTILINE))
    return total


def added_pss_bytes(server: Metered, work: Callable[[], object]) -> int:
    samples, is_done = [pss_bytes(server.pid)], threading.Event()

    def sample() -> None:
        while not is_done.is_set():
            samples.append(pss_bytes(server.pid))
            time.sleep(SAMPLE_SECONDS)

    sampler = threading.Thread(target=sample)
    sampler.start()
    try:
        work()
    finally:
        is_done.set()
        sampler.join()
    return max(samples) - samples[0]


def change_until(key: HugeKey, is_done: Callable[[str], bool]) -> None:
    def is_done_after_change() -> bool:
        key.change()
        return is_done(key.client.text("INFO persistence replication"))

    until("the copy is complete", is_done_after_change, WORK_SECONDS, pause=0 if key.shape.change else SAMPLE_SECONDS)


def in_background(key: HugeKey, client: Client, request: str) -> None:
    run_requests(client, [(request,)])
    change_until(key, lambda info: not re.search("(aof_rewrite_in_progress|_scheduled|bgsave_in_progress):1", info))


def sync(key: HugeKey, master: Metered, replica: Metered) -> None:
    replica.order("REPLICAOF", HOST, master.port)
    change_until(key, lambda info: "state=online" in info)


def added_mb(kind: Kind, shape: Shape, key_bytes: int) -> dict[str, float]:
    measure = added_peak_bytes if kind.is_cobnut else added_pss_bytes
    with kind.server(options=OPTIONS) as server, kind.server() as replica, server.connect() as client:
        key = HugeKey(client, shape, key_bytes)
        works: dict[str, Callable[[], object]] = {
            "a compaction": lambda: in_background(key, client, "BGREWRITEAOF"),
            "BGSAVE": lambda: in_background(key, client, "BGSAVE"), "a full sync": lambda: sync(key, server, replica)}
        added = {}
        for what, work in works.items():
            client.call("MEMORY", "PURGE")  # so that no work profits from the free pages of the one before
            added[what] = measure(server, work) / MB
        return added


def run(wanted: Callable[[str], bool], ours: Kind, peer: Kind, is_quick: bool) -> None:
    key_bytes = KEY_BYTES // 10 if is_quick else KEY_BYTES
    must = added_bytes_max(key_bytes) / MB
    names = [name for name in SHAPES if wanted(f"huge_{name}")]
    if names:
        judged.header(f"MB added beside one key of {key_bytes // MB} MB")
    for name in names:
        shape = SHAPES[name]
        theirs = added_mb(peer, shape, key_bytes) if shape.is_in_redis or peer.is_cobnut else {}
        for what, figure in added_mb(ours, shape, key_bytes).items():
            judged.row(f"huge_{name}: {what}", judged.shown(figure), judged.shown(theirs[what]) if theirs else "",
                       judged.shown(must), "", judged.verdict(figure, must, None))
