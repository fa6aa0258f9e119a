"""Misses over resident memory, beside the peers and memcached.

The same limit gives each server another RSS. So each runs with several limits, and the table reads the plot's lines
at equal RSS. All servers run at once and slowly, since the peers' LRU clock ticks only once a second.
"""
import contextlib
import itertools
import math

from ... import memcached
from ...compare.run import say
from ...kinds import KEY_BYTES, Metered
from ...report import line_plot
from ...report.figures import NONE, Figure, Result, Table
from .setting import MIB, Replay, Setting, cache, limit_flags
from .trace import VALUE_BYTES, Trace

TRACE, REQUESTS, SECONDS = "scarab-recs", 500_000, 240
LIMITS_MIB, COLUMNS_MIB = (6, 16, 32, 64), (30, 45, 60)
GROWTHS_MIB = (12, 25, 50)  # over the RSS of the empty server
NOTE = "MB of RSS, on a logarithmic scale. Down and left is better."


def misses_at(line: line_plot.Line, mib: float) -> float:
    """Follows the plot's straight lines. NONE outside of them."""
    for (low, low_misses), (high, high_misses) in itertools.pairwise(line):
        if low <= mib < high:
            return low_misses + (high_misses - low_misses) * math.log(mib / low, high / low)
    return NONE


def contenders(setting: Setting) -> list[tuple[str, list[Metered]]]:
    """The name of each line, with a server for each limit."""
    lines = [(kind.name if kind.is_cobnut else f"{kind.name}, {policy.upper()}",
              [cache(kind, limit_flags(mib * MIB, f"allkeys-{policy}")) for mib in LIMITS_MIB])
             for kind in setting.run.kinds for policy in (["lru"] if kind.is_cobnut else ["lru", "lfu"])]
    return [*lines, (memcached.version(), [memcached.Server(memcached.program(), ["-m", mib]) for mib in LIMITS_MIB])]


def await_reply(server: Metered) -> None:
    """A server listens before it has finished its start."""
    if isinstance(server, memcached.Server):
        server.stats()
    else:
        server.ask("PING")


def bound(setting: Setting, trace: Trace, mib: float) -> float:
    """Belady's misses, if the memory held nothing except names and values."""
    return setting.model_misses(trace, int(mib * MIB) // (KEY_BYTES + VALUE_BYTES))[-1]


def plot(setting: Setting) -> Result:
    trace = setting.public_trace(TRACE, requests=REQUESTS)
    replay = Replay(seconds=SECONDS if setting.seconds is None else setting.seconds)
    say(f"{TRACE}: the replay takes {replay.seconds} s")
    names, groups = zip(*contenders(setting))
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(server) for group in groups for server in group]
        for server in servers:
            await_reply(server)
        empty_mib = {server: server.rss_bytes() / MIB for server in servers}
        points = {server: (server.rss_bytes() / MIB, misses)
                  for server, misses in zip(servers, setting.misses(trace, servers, replay))}
    lines = [[points[server] for server in group] for group in groups]
    figures = []
    for title, line, group in zip(names, lines, groups):
        empty = empty_mib[group[0]]
        sizes = [*COLUMNS_MIB, *(empty + mib for mib in GROWTHS_MIB)]
        figures.append(Figure(title, [*(misses_at(line, mib) for mib in sizes), empty]))
    figures.append(Figure("Belady's bound", [*(bound(setting, trace, mib) for mib in COLUMNS_MIB + GROWTHS_MIB), NONE]))
    lines.append([(mib, bound(setting, trace, mib)) for mib in sorted({*LIMITS_MIB, *COLUMNS_MIB})])
    picture = line_plot.draw(f"Reads that miss: {TRACE}", NOTE, [figure.case for figure in figures], lines)
    columns = [*(f"{mib} MB" for mib in COLUMNS_MIB), *(f"+{mib} MB" for mib in GROWTHS_MIB), "MB when empty"]
    return Result(Table("", f"{TRACE}: % of reads that miss", figures, columns, picture=picture), [])
