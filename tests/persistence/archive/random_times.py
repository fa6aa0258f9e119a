"""Restores to random times of a random history."""
from __future__ import annotations

import contextlib
import random
import threading
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor

from tests.harness import Server, until
from tests.harness.archive import await_archived, restored_by, time_text
from tests.harness.loads.all_types import key_of
from tests.harness.marks import sanitized
from tests.harness.requests import Request, lines, run
from tests.harness.runner import Counts
from tests.harness.values import await_sync

from .fixture import ArchiveFixture, Point, assert_same, state_of

CLIENTS = 3
HUGE_BYTES = 10 << 20  # more than an object holds
FILE_SIZES = [8 << 10, 64 << 10, 1 << 20]
RESTORES_FOR_HISTORY = 4


class Timeline:
    """Clients write in bursts, and each pause between two is a point. Compactions go on in the pauses."""

    def __init__(self, fixture: ArchiveFixture, seed: int, replicas: Callable[[], Sequence[Server]] = list) -> None:
        self.replicas = replicas
        self.fixture, self.load, self.dice = fixture, fixture.load, fixture.load.dice
        self.dice.seed(seed)
        self.archived: list[Point] = []
        self.last: list[Point] = []  # the archive may have missed these, because their master ended
        self.counts = Counts()

    def fill(self, server: Server) -> None:
        with server.connect() as client:
            run(client, [request for step in self.load.all_keys() for request in step])
            run(client, [("SELECT", 5), ("RPUSH", "queue", *(f"{number:.<200}" for number in range(3000)))])

    def rare_step(self) -> list[Request]:
        load, dice = self.load, self.dice
        index = f"index{dice.randrange(2)}"
        steps: list[Callable[[], list[Request]]] = [
            load.large_value, load.large_value, lambda: [load.swap()], lambda: [load.select(), ("FLUSHDB",)],
            lambda: lines(f"SELECT 0; FT.CREATE {index} PREFIX 1 hash: SCHEMA count NUMERIC m1 TAG"),
            lambda: lines(f"SELECT 0; FT.DROPINDEX {index}"),
            lambda: [load.select(), ("RENAME", key_of("list", 0), key_of("list", load.number()))]]
        return dice.choice(steps)()

    def burst(self, server: Server) -> Point:
        load, dice = self.load, self.dice
        steps = [load.step() for _ in range(60)] + [self.rare_step()]
        steps += [lines(f"SELECT 5; RPUSH queue {load.text()}; LPOP queue") for _ in range(10)]
        steps += [[("DEBUG", "LOG-FILE-SIZE", dice.choice(FILE_SIZES))],
                  lines(dice.choice(["BGREWRITEAOF", "DEBUG LOG-STEP 50000", *["DEBUG LOG-COMPACT"] * 4]))]
        dice.shuffle(steps)
        pipelines = [[request for step in steps[first::CLIENTS] for request in step] for first in range(CLIENTS)]
        with contextlib.ExitStack() as stack, ThreadPoolExecutor(CLIENTS) as pool:
            clients = [stack.enter_context(server.connect()) for _ in pipelines]
            list(pool.map(lambda client, requests: client.call_all(requests), clients, pipelines))
            for replica in self.replicas():  # A successor's backlog has the times of its own AOF.
                await_sync(server, replica)
            first_ms = self.fixture.now_ms()
        self.counts["points amid a compaction"] += server.info("persistence")["aof_rewrite_in_progress"] == "1"
        state = state_of(server)
        return Point(random.choice([first_ms, random.randint(first_ms, self.fixture.tick())]), state)

    def live(self, server: Server, has_huge_value: bool) -> None:
        await_archived(server)
        self.archived += [self.burst(server) for _ in range(RESTORES_FOR_HISTORY - 1)]
        if has_huge_value:
            with server.connect() as client:
                run(client, [("SELECT", 6), ("SET", "huge", self.dice.randbytes(HUGE_BYTES))])
                self.archived.append(self.burst(server))
                run(client, [("DEL", "huge")])
        self.archived.append(self.fixture.archived_point(server))
        self.last.append(self.burst(server))

    def run(self, master: Callable[[], Server], endings: list[Callable[[], object]]) -> Counts:
        fixture = self.fixture
        self.fill(master())
        for number in range(max(len(endings), fixture.samples // RESTORES_FOR_HISTORY + 1)):
            self.live(master(), has_huge_value=number % 4 == 3)
            endings[number % len(endings)]()
        fixture.check_newest(master())
        fixture.check_points(*self.dice.sample(self.archived, fixture.samples))
        self.counts["restores to random times"] = fixture.samples
        for point in self.last:
            self.counts["last points restored" if fixture.check_unless_in_gap(point) else "last points in a gap"] += 1
        self.counts["bases"] = sum(name.startswith("bases/") for name in fixture.objects())
        return self.counts


def restarts(fixture: ArchiveFixture, seed: int) -> Counts:
    """under load with all types, compactions, stops and kills, a restore gives the data of its time"""
    node = fixture.archiving("--appendfsync", ["no", "always", "everysec"][seed % 3])
    return Timeline(fixture, seed).run(lambda: node, [lambda: node.restart(node.kill).close(),
                                                      lambda: node.restart(node.terminate).close()])


def failovers(fixture: ArchiveFixture, seed: int) -> Counts:
    """the same in a failover group, whose master hands over or is killed"""
    def hand_over() -> None:
        group.order_failover(old := group.master())
        until("another member is the master", lambda: group.master() is not old)

    group = fixture.group()
    timeline = Timeline(fixture, seed, group.replicas)
    return timeline.run(group.await_whole, [hand_over, lambda: group.kill_master().restart()])


@sanitized
def test_amid_writes(fixture: ArchiveFixture) -> None:
    """while clients never pause, a time has whole transactions: all that were acknowledged, and none sent later"""
    def count(name: str) -> None:
        with node.connect() as client:
            while not stopped.is_set():
                sent_ms = fixture.now_ms()
                run(client, lines(f"MULTI; INCR {name}; RPUSH {name}:list item; EXEC"))
                times[name].append((sent_ms, fixture.now_ms()))

    node, stopped = fixture.archiving(), threading.Event()
    times: dict[str, list[tuple[int, int]]] = {name: [] for name in "abc"}
    first_ms = fixture.tick()
    with ThreadPoolExecutor(len(times)) as pool, contextlib.ExitStack() as stack:
        stack.callback(stopped.set)
        counting = pool.map(count, times)
        for number, compact in enumerate([node.compact_generations, node.compact, node.compact_generations], 1):
            until("each client has written", lambda: min(map(len, times.values())) > 30 * number)
            compact()
    list(counting)
    last_ms = fixture.now_ms()
    await_archived(node)
    for time_ms in random.choices(range(first_ms, last_ms), k=fixture.samples):
        restored_by(fixture.try_restore("--until", time_text(time_ms)))
        for name, pairs in times.items():
            sent, acknowledged = (sum(each <= time_ms for each in column) for column in zip(*pairs))
            found = int(fixture.target.ask("GET", name) or 0), fixture.target.ask("LLEN", f"{name}:list")
            assert acknowledged <= found[0] == found[1] <= sent, (time_text(time_ms), acknowledged, found, sent)


def test_huge_value(fixture: ArchiveFixture) -> None:
    """a frame that fills several objects returns whole, from the stream and from a base"""
    node = fixture.archiving()
    before = fixture.archived_point(node)
    node.order("SET", "huge", fixture.load.dice.randbytes(HUGE_BYTES))
    after = fixture.point(node)
    await_archived(node)
    node.compact()
    node.restart(node.terminate).close()
    fixture.check_newest(node)
    fixture.check_points(before, after)


def test_restored_server_goes_on(fixture: ArchiveFixture) -> None:
    """a restored server has its indexes, compacts, restarts and archives, and the abandoned changes stay restorable"""
    node, timeline = fixture.archiving(), Timeline(fixture, 1)
    timeline.fill(node)
    point = [timeline.burst(node) for _ in range(3)][-1]
    abandoned = fixture.archived_point(node)
    history = await_archived(node)
    node.kill()
    fixture.check_points(point)
    heir, fixture.target = fixture.target, fixture.spare()
    heir.verify()
    heir.flags += fixture.archive_flags
    heir.restart(heir.kill).close()
    assert_same(state_of(heir), point.contents, "a restart")
    for compact in (heir.compact_generations, heir.compact):
        later = fixture.archived_point(heir)
        compact()
        wanted = state_of(heir)
        heir.restart(heir.kill).close()
        assert_same(state_of(heir), wanted, compact.__name__)
        heir.verify()
    fixture.check_points(abandoned, later)
    await_archived(heir)
    run(fixture.connect(heir), lines("FT.CREATE books PREFIX 1 book: SCHEMA year NUMERIC; HSET book:1 year 1851"))
    fixture.check_newest(heir)
    until("the index is built",
          lambda: fixture.target.ask("FT.SEARCH", "books", "@year:[1851 1851]", "NOCONTENT") == [1, b"book:1"])
    assert fixture.listing().spans[1].parent == history
