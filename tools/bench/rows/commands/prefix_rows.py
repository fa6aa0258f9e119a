"""Finding a few keys among many, as a framework does to clear a cache."""
import contextlib
import select
import time
from collections.abc import Iterator

from ...clients import load
from ...compare.run import Run, say
from ...kinds import Kind, Metered, key
from ...report.figures import Figure, Result, Table, at_most
from ..hosts.setting import CORES

WANTED = 100
PATTERN = key(0)[:-2] + b"*"  # matches the first WANTED keys
CALLS_MUST = 400
MEMBERS_PER_REQUEST = 500
# For each scan of a collection, the command that adds to it, and its words for one member.
COLLECTIONS = {"HSCAN": ("HSET", b"%s 1"), "SSCAN": ("SADD", b"%s"), "ZSCAN": ("ZADD", b"1 %s")}


@contextlib.contextmanager
def filled(run: Run) -> Iterator[tuple[list[Metered], list[str]]]:
    """The servers and their names. The second is Cobnut with the shards of a large host."""
    many = Kind(run.ours.program, run.ours.default_shards(max(CORES)))
    with run._replace(kinds=[run.ours, many, *run.kinds[1:]]).filled_servers() as servers:
        yield servers, [run.ours.name, f"with {many.shards:,} stripes", *(peer.name for peer in run.kinds[1:])]


def walk(server: Metered, *command: str) -> tuple[float, float]:
    """The calls and the ms of server CPU of a whole scan."""
    cursor, calls, found = b"0", 0, set()
    with server.connect() as client:
        before = server.cpu_ns()
        while cursor != b"0" or calls == 0:
            cursor, page = client.call(*command, cursor, "MATCH", PATTERN, "COUNT", 10)
            found.update(page)
            calls += 1
    assert found - {b"1"} == set(map(key, range(WANTED))), f"{command[0]} of {server.name} has found other keys"
    return calls, (server.cpu_ns() - before) / 1e6


def scans(run: Run) -> Result:
    with filled(run) as (servers, names):
        calls, cpu_ms = zip(*(walk(server, "SCAN") for server in servers))
        counts = [Figure("SCAN: calls", calls)]
        for scan, (add, form) in COLLECTIONS.items():
            say(scan)
            members = [form % key(number) for number in range(run.keys)]
            requests = [(add, scan, *b" ".join(members[first:first + MEMBERS_PER_REQUEST]).split())
                        for first in range(0, run.keys, MEMBERS_PER_REQUEST)]
            for server in servers:
                server.load(requests)
            counts.append(Figure(f"{scan}: calls", [walk(server, scan, scan)[0] for server in servers]))
    targets = [Figure(f"{figure.case}, {name}", [value], at_most(CALLS_MUST))
               for figure in counts for name, value in zip(names[:2], figure.values)]
    figures = [Figure("SCAN: ms of server CPU", cpu_ms), *counts]
    return Result(Table("", f"finding {WANTED} of {run.keys:,}", figures, names), targets)


def keys_beside_reader(server: Metered) -> tuple[float, float]:
    """The ms that KEYS takes, and those of the slowest GET meanwhile."""
    with server.connect() as lister, server.connect() as reader:
        began, slowest = time.monotonic(), 0.0
        lister.send_requests([("KEYS", PATTERN)])
        while not select.select([lister.socket], [], [], 0)[0]:
            asked = time.monotonic()
            reader.call("GET", key(0))
            slowest = max(slowest, time.monotonic() - asked)
        assert len(lister.read()) == WANTED
        return 1000 * (time.monotonic() - began), 1000 * slowest


def keys(run: Run) -> Result:
    with filled(run) as (servers, names):
        whole, slowest = zip(*load.medians_of_each(servers, run.turns, keys_beside_reader))
    figures = [Figure("KEYS", whole), Figure("the slowest GET of another client meanwhile", slowest)]
    return Result(Table("", f"ms, {WANTED} of {run.keys:,} keys", figures, names), [])
