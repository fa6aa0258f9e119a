"""The rows of `costs` about snapshots: who waits for the copy of a long stream, and the CPU time of a save."""
import contextlib
import time

from tests.harness import resp

from ...clients import load
from ...compare.run import Run
from ...kinds import Metered, key
from ...report.figures import LEAST, Figure, Limits, Result, Table, at_most
from .. import snapshot

ENTRIES, XADDS_A_SECOND = 500_000, 5000
AS_THE_PEER, LONGEST_AIM_MS = Limits(1.0, LEAST), 5
SAVED_KEYS, SAVED_VALUE_BYTES = 1_000_000, 1000
BUSY = ("rdb_bgsave_in_progress", "aof_rewrite_in_progress", "aof_rewrite_scheduled")


def finish(server: Metered, *request: str) -> None:
    """Sends the request, and waits for the background work that it begins."""
    if resp.is_error(reply := server.ask(*request)):
        raise RuntimeError(f"{server.name} refuses {request[0]}: {reply}")
    while server.number("persistence", *BUSY):
        time.sleep(0.02)


def longest_xadd_ms(run: Run, server: Metered, request: str) -> float:
    def meanwhile() -> None:
        time.sleep(0.1)
        finish(server, request)
        time.sleep(0.1)

    return snapshot.times_while(server, run.steady_writes, 1, meanwhile, XADDS_A_SECOND, adds=True).most_us / 1000


def long_stream(run: Run) -> Result:
    entries = run.at_most(ENTRIES)
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(kind.server(options=["--auto-aof-rewrite-min-size", "1gb"]))
                   for kind in run.kinds]
        for server in servers:
            server.load([("EVAL", "for i = 1, ARGV[1] do redis.call('XADD', KEYS[1], '*', 'field', ARGV[2]) end",
                          1, key(0), entries // 100, "x" * 64)] * 100)

        def during(request: str) -> list[float]:
            return load.medians(servers, run.rounds, lambda server: longest_xadd_ms(run, server, request))

        figures = [Figure("without background work", during("PING")),
                   saving := Figure("during BGSAVE", during("BGSAVE"), AS_THE_PEER)]
        for server in servers:
            finish(server, "CONFIG", "SET", "appendonly", "yes")
        figures.append(Figure("during BGREWRITEAOF", during("BGREWRITEAOF")))
    table = Table("", f"the longest XADD to a stream of {entries:,} entries, ms", figures,
                  [kind.name for kind in run.kinds])
    return Result(table, [saving, Figure("the aim during BGSAVE", saving.values[:1], at_most(LONGEST_AIM_MS))])


def save_cpu_s(server: Metered, request: str) -> float:
    def used_s() -> float:
        info = server.info("cpu")
        return server.cpu_ns() / 1e9 + sum(float(info.get(f"used_cpu_{mode}_children", 0)) for mode in ("sys", "user"))

    before = used_s()
    finish(server, request)
    return used_s() - before


def save(run: Run) -> Result:
    keys = run.at_most(SAVED_KEYS)
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(kind.server()) for kind in run.kinds]
        for server in servers:
            server.load_strings(keys, SAVED_VALUE_BYTES)
        figures = [Figure("BGSAVE", load.medians(servers, run.rounds, lambda server: save_cpu_s(server, "BGSAVE")),
                          AS_THE_PEER)]
    heading = f"seconds of server CPU, {keys:,} values of {SAVED_VALUE_BYTES:,} bytes"
    return Result(Table("", heading, figures, [kind.name for kind in run.kinds]), figures)
