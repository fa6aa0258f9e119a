"""A start that fails prints its reason and exits, whatever threads run by then."""
from __future__ import annotations

import contextlib
import itertools
import pathlib
import socket
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from tests.harness import HOST, Server, until
from tests.harness.fixtures.databases import SqliteTable
from tests.harness.fixtures.follow import FOLLOW, ScriptedStore
from tests.harness.fixtures.stores import BEHIND, MAP, THROUGH, StoreFixture, with_each
from tests.harness.marks import long, sanitized
from tests.harness.server import CRASH_REPORT, READY

# The ports of a server, counted from its own.
BUS, MASTER_PORT, SENTINEL_PORT, OTHER_PORTS, PORTS = 1, 2, 3, 4, 8
THREADS_MAX = 100  # A start needs fewer.


class Way(NamedTuple):
    """How a start is made to fail."""

    reason: str  # a part of the error
    flags: Sequence[object] = ()
    taken_port: int | None = None
    garbage: str = ""  # the file that has it


NO_SOCKET = Way("missing/s.sock", ["--unixsocket", "missing/s.sock"])
DAMAGED_LOG = Way("1.log", garbage="log/1.log")
WAYS_OF_ALL = [
    NO_SOCKET,
    DAMAGED_LOG,
    Way("in use", taken_port=0),
    Way("tier-dir", ["--tier-dir", "garbage/tier", "--tier-size", "2gb"], garbage="garbage"),
    Way("garbage", ["--tls-replication", "yes", "--tls-cert-file", "garbage", "--tls-key-file", "garbage",
                    "--tls-ca-cert-file", "garbage"], garbage="garbage"),
    Way("dump.rdb", garbage="dump.rdb"),
]
WAYS_OF_BUS = [Way("in use", taken_port=BUS), Way("nodes.conf", garbage="nodes.conf")]
WAYS = {
    "single": WAYS_OF_ALL,
    "cluster": WAYS_OF_ALL + WAYS_OF_BUS,
    "group": [*WAYS_OF_ALL, *WAYS_OF_BUS, Way("in use", taken_port=MASTER_PORT),
              Way("in use", taken_port=SENTINEL_PORT)],
}


def kinds_of_maps(fixture: StoreFixture) -> dict[str, str]:
    table = fixture.database("sqlite").fields()
    scripted = ScriptedStore(fixture.folder, fixture.endings).fields()
    return {"plain:*": "max-size 100 compression yes", "read:*": table, "behind:*": f"{table} {BEHIND}",
            "through:*": f"{table} {THROUGH}", "own:*": f"{scripted} {BEHIND}", "follow:*": f"{scripted} {FOLLOW}",
            "mirror:*": f"{scripted} {FOLLOW} mirror yes {THROUGH}"}


def flags_of_mode(mode: str, port: int) -> list[object]:
    if mode == "single":
        return []
    if mode == "cluster":
        return ["--cluster-enabled", "yes", "--cluster-port", port + BUS]
    peers = " ".join(f"{HOST}:{each}@{each + BUS}" for each in (port, port + OTHER_PORTS, port + OTHER_PORTS + 2))
    return ["--failover-peers", peers, "--cluster-port", port + BUS, "--master-port", port + MASTER_PORT,
            "--sentinel-port", port + SENTINEL_PORT]


def create(fixture: StoreFixture, port: int, mode: str, maps: dict[str, str], flags: Sequence[object] = ()) -> Server:
    """The server has the AOF and an archive. It is not started."""
    name = fixture.next_name()
    words = ["--threads", 2, "--appendonly", "yes", "--archive-url", f"{fixture.folder}/{name}-archive",
             "--shutdown-timeout", 0, *flags_of_mode(mode, port), *flags]
    for pattern, fields in maps.items():
        words += ["--map", f"{pattern} {fields}"]
    return fixture.adopt(Server(fixture.binary, words, name=name, parent=fixture.folder, port=port,
                                environment=fixture.environment))


def check_refusal(server: Server, reason: str) -> None:
    status, log = server.await_exit(), server.log()
    if status != 1 or reason not in log.partition("cobnut: ")[2] or CRASH_REPORT.search(log):
        raise server.failure(f"ended with status {status}, and was to fail with `{reason}`")
    if "the store does not answer" in log:
        raise server.failure("blamed a store that it was stopping")
    server.kill()


def check_ways(fixture: StoreFixture, mode: str, maps: dict[str, str], ways: Iterable[Way]) -> None:
    port = fixture.free_port(PORTS)
    for way in ways:
        server = create(fixture, port, mode, maps, way.flags)
        if way.garbage:
            path = pathlib.Path(server.folder, way.garbage)
            path.parent.mkdir(exist_ok=True)
            path.write_text("garbage\n" * 100)
        with contextlib.ExitStack() as stack:
            if way.taken_port is not None:
                stack.enter_context(socket.create_server((HOST, port + way.taken_port)))
            server.start()
            check_refusal(server, way.reason)


@sanitized
def test_failed_start_of_each_map(fixture: StoreFixture) -> None:
    """with one map of each kind, the server exits if it cannot listen"""
    for name, fields in kinds_of_maps(fixture).items():
        check_ways(fixture, "single", {name: fields}, [NO_SOCKET])


@sanitized
def test_failed_start_in_each_way(fixture: StoreFixture) -> None:
    """with all kinds of maps and an archive, a server, a cluster node and a member of a group exit at each failure"""
    maps = kinds_of_maps(fixture)
    for mode, ways in WAYS.items():
        check_ways(fixture, mode, maps, ways)


@long
def test_failed_start_of_each_map_in_each_way(fixture: StoreFixture) -> None:
    """the same, with each kind of map by itself"""
    for (name, fields), (mode, ways) in itertools.product(kinds_of_maps(fixture).items(), WAYS.items()):
        check_ways(fixture, mode, {name: fields}, ways)


def check_lack_of_threads(fixture: StoreFixture, mode: str, maps: dict[str, str]) -> str:
    fixture.disk()
    port = fixture.free_port(PORTS)
    for threads in range(THREADS_MAX):
        server = create(fixture, port, mode, maps)
        server.environment["COBNUT_THREADS_MAX"] = str(threads)
        server.start()
        until("the start has ended", lambda: not server.is_running() or READY in server.log())
        if READY in server.log():
            assert threads > 0
            return f"{threads} starts have failed"
        check_refusal(server, "Resource temporarily unavailable")
    raise AssertionError("no start has succeeded")


@sanitized
def test_failed_start_without_threads(fixture: StoreFixture) -> str:
    """a member of a group with a mirror that writes exits, whichever of its threads cannot start"""
    return check_lack_of_threads(fixture, "group", {"mirror:*": kinds_of_maps(fixture)["mirror:*"]})


@long
def test_failed_start_of_node_without_threads(fixture: StoreFixture) -> str:
    """the same for a cluster node with all kinds of maps"""
    return check_lack_of_threads(fixture, "cluster", kinds_of_maps(fixture))


def store_threads(server: Server) -> list[str]:
    names = []
    for path in pathlib.Path(f"/proc/{server.pid}/task").glob("*/comm"):
        with contextlib.suppress(OSError):  # The thread has just ended.
            names.append(path.read_text(encoding="ascii").strip())
    return [name for name in names if name.startswith("store-")]


@sanitized
@with_each("sqlite")
def test_threads_end_with_last_map(fixture: StoreFixture, database: SqliteTable) -> None:
    """a writer outlasts the first of its maps, and ends with the last one, as does cobnut-store"""
    node, client = fixture.serve(database, THROUGH, "--enable-protected-configs", "yes")
    for number in range(3):
        node.order("MAP.SET", "other:*", *f"{database.fields()} {THROUGH} store-timeout 15s".split())
        client.ok(f"SET other:{number} text")
        client.expect("MAP.DEL other:*", "*")
        client.ok(f"SET m:{number} text")
    assert store_threads(node).count("store-writer") == 1 and len(database.rows()) == 6
    client.expect(f"MAP.DEL {MAP}", "*")
    until("the threads and the program have ended", lambda: not store_threads(node) and not node.children())
