"""The throughput of two threads against one, over sockets.

The client sends long pipelines that it has encoded before, so it leaves most of two cores to the server.
"""
import contextlib
import itertools
import random
import selectors
import time
from collections.abc import Sequence
from typing import NamedTuple

from ...clients import load
from ...clients.log_writes import LOG
from ...compare.run import Run
from ...kinds import NO_SAVE_OR_LIMIT, Metered
from ...report.figures import Figure, Limits, Result, Table, at_most
from .. import cores
from ..cores import PARALLEL_SCRIPTS, SHARED_WRITES, Gains
from .data import NOTHING
from .example import encoded
from .session import LAST_BYTES, LAST_REQUEST
from .words import SCRIPTS

CONNECTIONS, PIPELINE, DISTINCT_PIPELINES = 8, 500, 64
KEYS = 100_000
RUN_MS = 200
NUMBER = "NNNNNN"  # each becomes a random number below KEYS
COLUMNS = ["2 threads against 1", "1 thread", "2 threads"]
SHORT_SCRIPTS = {"proven": "return redis.call('INCR', KEYS[1])", "serial": cores.INCR}
SHORT_SCRIPT_MUST = 1.3


class Load(NamedTuple):
    case: str
    request: str
    gains: Gains
    options: Sequence[str] = ()


LOADS = [
    Load("a script that extends or takes a lock", f"EVALSHA $lock.sha 1 k:{NUMBER} <32>", PARALLEL_SCRIPTS),
    Load("a script with a sliding window", f"EVALSHA $sliding_window.sha 1 k:{NUMBER} 3600 60 100 m", PARALLEL_SCRIPTS),
    Load("MSET of 10 keys", f"MSET [k:{NUMBER} <64>]*10", SHARED_WRITES),
    Load("SET with the AOF", f"SET k:{NUMBER} <64>", SHARED_WRITES, [*LOG, "--auto-aof-rewrite-percentage", "0"]),
]


def pipelines_of(request: str) -> list[bytes]:
    form, draw = encoded(request, NOTHING, PIPELINE).replace(NUMBER.encode(), b"%06d"), random.Random(1)
    return [form % tuple(draw.choices(range(KEYS), k=form.count(b"%"))) + LAST_REQUEST
            for _ in range(DISTINCT_PIPELINES)]


def per_second(server: Metered, pipelines: Sequence[bytes], run_ms: int) -> float:
    with contextlib.ExitStack() as stack, selectors.DefaultSelector() as selector:
        sockets = [stack.enter_context(server.connect()).socket for _ in range(CONNECTIONS)]
        upcoming, done, began = itertools.cycle(pipelines), 0, time.monotonic()
        for socket in sockets:
            selector.register(socket, selectors.EVENT_READ, (socket, bytearray()))
            socket.sendall(next(upcoming))
        while selector.get_map():
            if not (ready := selector.select(sockets[0].gettimeout())):
                raise server.failure("does not answer")
            for socket, replies in (key.data for key, _ in ready):
                if not (received := socket.recv(1 << 16)):
                    raise server.failure("has closed a connection")
                replies += received
                if replies.endswith(LAST_BYTES):
                    replies.clear()
                    done += PIPELINE
                    if time.monotonic() < began + run_ms / 1000:
                        socket.sendall(next(upcoming))
                    else:
                        selector.unregister(socket)
        seconds = time.monotonic() - began
    return done / seconds


def figure(run: Run, each: Load) -> Figure:
    pipelines, run_ms = pipelines_of(each.request), run.at_most(RUN_MS)
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Metered(run.ours.program, ["--threads", n, *NO_SAVE_OR_LIMIT, *each.options]))
                   for n in (1, 2)]
        for server in servers:
            server.load(("SCRIPT", "LOAD", text) for text in SCRIPTS.values())
            per_second(server, pipelines, 2 * run_ms)  # creates the keys
        one, two = load.medians(servers, run.turns, lambda server: per_second(server, pipelines, run_ms))
        for server in servers:
            if errors := server.info("errorstats"):
                raise RuntimeError(f"{each.case}: {errors}")
    return Figure(each.case, [two / one, one, two], Limits(each.gains.must, each.gains.aim, is_ratio=False))


def measure(run: Run) -> Result:
    figures = [figure(run, each) for each in LOADS]
    return Result(Table("", "operations per second", figures, COLUMNS), figures)


def short_scripts(run: Run) -> Result:
    """Here the client is redis-benchmark, which competes with the server for its cores."""
    figures = []
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(Metered(run.ours.program, ["--threads", n, *NO_SAVE_OR_LIMIT])) for n in (1, 2)]
        for case, script in SHORT_SCRIPTS.items():
            command = cores.EVAL._replace(case=case, words=["EVAL", script, *cores.EVAL.words[2:]])
            one, two = cores.cpu_us(run, servers, command, None)
            figures.append(Figure(case, [two / one, one, two], at_most(SHORT_SCRIPT_MUST)))
    return Result(Table("", f"µs of server CPU per {cores.EVAL.case}", figures, COLUMNS), figures)
