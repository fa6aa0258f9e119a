"""Queues that have filled a small disk, and workers that empty them by pops alone."""
from __future__ import annotations

import itertools
import random
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

from tests.harness import HOST, Client, until
from tests.harness.fixtures.log import LogFixture
from tests.harness.marks import long, unsanitized
from tests.harness.resp import is_error
from tests.harness.values import await_sync, digest

from .full_disk_steps import with_own_files
from .full_disks import MB, Request, await_writes, check_restart

# The long name makes a pop in a pipeline cost the AOF as much as one that has a frame of its own.
KEY = "queue:with-a-name-that-each-record-repeats"
PIPELINE = 200  # jobs
COMPRESSED = ["--compression", "yes"]


class Kind(NamedTuple):
    """A way to use a key as a queue. Each job begins with its number."""

    length: str  # the command that counts the jobs
    push: Callable[[str, int, bytes], Request]
    take: Callable[[Client, str, range], list[bytes]]  # removes as many jobs as the range has, and returns them
    is_ordered: bool = True
    job_bytes: int = 150

    def job(self, number: int) -> bytes:
        return (b"%09d" % number).ljust(self.job_bytes, b"j")


def served(client: Client, requests: Sequence[Request]) -> list[Any]:
    replies = client.call_all(requests)
    refused = [reply for reply in replies if is_error(reply)]
    assert not refused, f"{requests[0][0]}: {refused[0]!r}"
    return replies


def popping(*words: object, job_at: int | None = None) -> Callable[[Client, str, range], list[bytes]]:
    """The key follows the first word. `job_at` is the place of the job in a reply that is an array."""
    def take(client: Client, key: str, numbers: range) -> list[bytes]:
        replies = served(client, [(words[0], key, *words[1:])] * len(numbers))
        return [reply if job_at is None else reply[job_at] for reply in replies]

    return take


def take_entries(client: Client, key: str, numbers: range) -> list[bytes]:
    read = "XREADGROUP", "GROUP", "workers", "worker", "COUNT", 1, "STREAMS", key, ">"
    entries = [reply[0][1][0] for reply in served(client, [read] * len(numbers))]
    removals = [words for name, _ in entries for words in (("XACK", key, "workers", name), ("XDEL", key, name))]
    assert set(served(client, removals)) == {1}
    return [fields[1] for _, fields in entries]


def take_fields(client: Client, key: str, numbers: range) -> list[bytes]:
    replies = served(client, [(command, key, number) for number in numbers for command in ("HGET", "HDEL")])
    assert set(replies[1::2]) == {1}
    return replies[::2]


def take_long_fields(client: Client, key: str, numbers: range) -> list[bytes]:
    jobs = [LONG_FIELDS.job(number) for number in numbers]
    assert set(served(client, [("HDEL", key, job) for job in jobs])) == {1}
    return jobs


LIST = Kind("LLEN", lambda key, _, job: ("LPUSH", key, job), popping("RPOP"))
BLOCKING_LIST = LIST._replace(take=popping("BRPOP", 0, job_at=1), job_bytes=40)
LONG_JOBS = LIST._replace(job_bytes=400)  # All their pops take less room than a copy.
SET = Kind("SCARD", lambda key, _, job: ("SADD", key, job), popping("SPOP"), is_ordered=False, job_bytes=480)
SORTED_SET = Kind("ZCARD", lambda key, number, job: ("ZADD", key, number, job), popping("ZPOPMIN", job_at=0))
BLOCKING_SORTED_SET = SORTED_SET._replace(take=popping("BZPOPMIN", 0, job_at=1), job_bytes=12)
STREAM = Kind("XLEN", lambda key, _, job: ("XADD", key, "*", "job", job), take_entries)
HASH = Kind("HLEN", lambda key, number, job: ("HSET", key, number, job), take_fields)
LONG_FIELDS = Kind("HLEN", lambda key, _, job: ("HSET", key, job, 1), take_long_fields, job_bytes=1000)


class Queues:
    """Queues of one kind on a small disk. They grow and shrink side by side."""

    def __init__(self, fixture: LogFixture, kind: Kind, *flags: object, size: int = 8 * MB, reserve: int = MB,
                 count: int = 1) -> None:
        self.node, self.disk = with_own_files(fixture, size, "--min-free-disk", reserve, *flags)
        self.kind = kind
        self.pushed = dict.fromkeys((f"{KEY}:{number}" for number in range(count)), 0)
        self.taken: dict[str, list[bytes]] = {key: [] for key in self.pushed}
        if kind is STREAM:
            for key in self.pushed:
                self.node.order("XGROUP", "CREATE", key, "workers", "$", "MKSTREAM")

    def left(self, key: str) -> int:
        return self.pushed[key] - len(self.taken[key])

    def fill(self) -> str:
        """Pushes until that is refused, and returns the error. A transaction is refused as a whole."""
        with self.node.connect() as client:
            for key in itertools.cycle(self.pushed):
                numbers = range(self.pushed[key], self.pushed[key] + PIPELINE // 4)
                pushes = [self.kind.push(key, number, self.kind.job(number)) for number in numbers]
                replies = client.call_all([("MULTI",), *pushes, ("EXEC",)])
                if is_error(replies[-1]):
                    break
                self.pushed[key] = numbers.stop
        error = next(reply for reply in replies if is_error(reply))
        assert "MISCONF" in str(error), error
        return str(error)

    def take(self, client: Client, key: str) -> None:
        first = len(self.taken[key])
        if numbers := range(first, min(first + PIPELINE, self.pushed[key])):
            self.taken[key] += self.kind.take(client, key, numbers)

    def drain(self, share: float = 1) -> None:
        """Pops until this share of all jobs is gone."""
        with self.node.connect() as client:
            while any(len(self.taken[key]) < share * pushed for key, pushed in self.pushed.items()):
                for key in self.pushed:
                    self.take(client, key)

    def check_restart(self) -> None:
        check_restart(self.node)
        for key in self.pushed:
            assert self.node.ask(self.kind.length, key) == self.left(key), "a restart has lost acknowledged writes"

    def check_drained(self) -> str:
        for key, taken in self.taken.items():
            jobs = [self.kind.job(number) for number in range(self.pushed[key])]
            assert (taken if self.kind.is_ordered else sorted(taken)) == jobs, "a job is lost, or was taken twice"
        self.check_restart()
        await_writes(self.node)
        return f"{sum(self.pushed.values())} jobs"


def check_drain(fixture: LogFixture, kind: Kind, *flags: object, **shape: int) -> str:
    queues = Queues(fixture, kind, *flags, **shape)
    queues.fill()
    assert queues.disk.free() < shape.get("size", 8 * MB) * 3 // 4, "pushes were refused far too early"
    queues.check_restart()
    queues.fill()  # The start must know the queues again.
    for share in 0.1, 0.6:
        queues.drain(share)
        queues.check_restart()
    queues.drain()
    return queues.check_drained()


def test_drain_compressed_list(fixture: LogFixture) -> str:
    """RPOP empties a compressed list that has filled the disk, and kills on the way lose no job"""
    return check_drain(fixture, LIST, *COMPRESSED)


@unsanitized
def test_drain_set(fixture: LogFixture) -> str:
    """the same for SPOP"""
    return check_drain(fixture, SET)


@unsanitized
def test_drain_sorted_set(fixture: LogFixture) -> str:
    """the same for ZPOPMIN, with min-free-disk 0"""
    return check_drain(fixture, SORTED_SET, reserve=0)


@unsanitized
def test_drain_stream(fixture: LogFixture) -> str:
    """the same for XREADGROUP, XACK and XDEL"""
    return check_drain(fixture, STREAM)


@unsanitized
def test_drain_hash(fixture: LogFixture) -> str:
    """the same for HDEL"""
    return check_drain(fixture, HASH)


@long
def test_drain_other_queues(fixture: LogFixture) -> str:
    """the same for blocking pops, long jobs, long fields, a compressed stream, and several queues at once"""
    return ", ".join([
        check_drain(fixture, BLOCKING_LIST), check_drain(fixture, BLOCKING_SORTED_SET), check_drain(fixture, LONG_JOBS),
        check_drain(fixture, LONG_FIELDS), check_drain(fixture, STREAM, *COMPRESSED),
        check_drain(fixture, SET, "--auto-aof-rewrite-percentage", 0, "--appendfsync", "always", count=4)])


@unsanitized
def test_drain_after_other_writes(fixture: LogFixture) -> str:
    """writes that need no memory leave the room of the pops too, if no compaction can free their records"""
    queues = Queues(fixture, LONG_JOBS)
    queues.fill()
    (key,) = queues.pushed
    with queues.node.connect() as client:
        until("EXPIRE is refused", lambda: is_error(client.call_all([("EXPIRE", key, 3600)] * PIPELINE)[-1], "MISCONF"),
              pause=0)
    queues.drain()
    return queues.check_drained()


@unsanitized
def test_drain_with_kills_in_compactions(fixture: LogFixture) -> str:
    """kills in the middle of compactions do not use up the room of the pops"""
    queues = Queues(fixture, SET, size=24 * MB)
    queues.fill()
    (key,), node, dice = queues.pushed, queues.node, random.Random(1)
    for _ in range(4):
        with node.connect() as client:
            queues.take(client, key)
            node.await_compacted()
            limit = queues.disk.free() - dice.randrange(2 * MB, 6 * MB)
            client.call("BGREWRITEAOF")
            until("the rewrite has taken room, or has ended", lambda: queues.disk.free() < limit or
                  b"aof_rewrite_in_progress:0" in client.call("INFO", "persistence"), pause=0.001)
        node.restart(node.kill).close()
    queues.drain()
    return queues.check_drained()


@unsanitized
def test_drain_reserve_follows_queue(fixture: LogFixture) -> None:
    """the error names the room for pops, which follows a queue that moves, and goes with it"""
    queues = Queues(fixture, LIST)
    assert "for draining large collections" in queues.fill()
    (key,), node = queues.pushed, queues.node
    for removal in ("DEL", "moved"), ("FLUSHDB",):
        with node.connect() as client:
            served(client, [("RENAME", key, "moved"), ("SWAPDB", 0, 1), ("SELECT", 1)])
            node.begin_compaction()
            node.await_compacted()
            written = 0
            while not is_error(client.call("SET", f"string:{written}", b"v" * 10_000), "MISCONF"):
                written += 1
            assert queues.disk.free() > 3 * MB, "strings have taken the room of the pops"
            served(client, [removal])
            await_writes(node)
            served(client, [("SET", f"string:{number}", b"v" * 10_000) for number in range(450)] + [("FLUSHALL",)])
        node.compact()
        queues.pushed[key] = 0
        queues.fill()


@long
def test_drain_beside_producer_and_replica(fixture: LogFixture) -> str:
    """a producer fills the disk again and again, and a replica with an equal disk follows without a full sync"""
    queues = Queues(fixture, SET)
    replica, _ = with_own_files(fixture, 8 * MB, "--min-free-disk", MB, "--replicaof", f"{HOST} {queues.node.port}")
    replica.await_link()
    (key,) = queues.pushed
    with queues.node.connect() as client:
        for _ in range(30):
            queues.fill()
            queues.take(client, key)
    queues.drain()
    await_sync(queues.node, replica)
    assert digest(replica) == digest(queues.node) and queues.node.info("stats")["sync_full"] == "1"
    return queues.check_drained()


@long
def test_drain_200_mb(fixture: LogFixture) -> str:
    """the same for each type on a disk of 200 MB, with a reserve of 16 MB"""
    kinds = [(LIST, COMPRESSED), (SET, []), (SORTED_SET, []), (STREAM, COMPRESSED), (HASH, [])]
    return ", ".join(check_drain(fixture, kind, *flags, size=200 * MB, reserve=16 * MB) for kind, flags in kinds)
