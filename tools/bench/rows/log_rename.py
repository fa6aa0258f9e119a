"""The row log_rename of `make bench`: RENAME of a sorted set with 1M members at a master with a log.

The replica is always the peer. The row shows the bytes that it gets, and the time until the master has replied.
"""
import statistics
import time
from collections.abc import Callable

from ..clients.load import R
from ..clients.log_writes import LOG, ON_REQUEST, Writer
from ..kinds import Kind
from ..report import judged
from .replicas import MASTER_OPTIONS, Pair

NAME = "log_rename"
NAMES = ["ranking:new", "ranking"]
RENAMES = 5


def measure(writer: Writer, kind: Kind, peer: Kind, members: int) -> tuple[float, float]:
    options = [*LOG, *ON_REQUEST, *MASTER_OPTIONS, "--repl-ping-replica-period", "3600"]
    with kind.server(options=options) as master, peer.server(options=["--repl-timeout", "3600"]) as replica:
        writer.fill(master, ["ZADD", NAMES[0], R, f"member:{R}"], members)
        pair = Pair(master, replica)
        pair.follow()
        pair.catch_up()
        sent, took_ms = [], []
        with master.connect() as client:
            for turn in range(RENAMES):
                source, target = NAMES[turn % 2], NAMES[1 - turn % 2]
                offset = master.number("replication", "master_repl_offset")
                begin = time.perf_counter()
                client.ok(f"RENAME {source} {target}")
                took_ms.append((time.perf_counter() - begin) * 1000)
                pair.catch_up()
                sent.append(master.number("replication", "master_repl_offset") - offset)
                if replica.ask("ZCARD", target) != members:
                    raise replica.failure("lacks the renamed set")
        return max(sent), statistics.median(took_ms)


def run(wanted: Callable[[str], bool], writer: Writer, ours: Kind, peer: Kind, members: int) -> None:
    if not wanted(NAME):
        return
    (sent, took_ms), (its_sent, its_ms) = (measure(writer, kind, peer, members) for kind in (ours, peer))
    judged.header(f"RENAME of a sorted set with {members} members")
    judged.line(f"{NAME}: bytes to a replica of {peer.name}", sent, its_sent, 200, None)
    judged.line(f"{NAME}: ms until the reply", took_ms, its_ms, 1, None)
