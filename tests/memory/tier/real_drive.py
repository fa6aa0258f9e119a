"""The tier on a real block device that stalls, slows down and fails, while clients read and write."""
import collections
import contextlib
import random
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from tests.harness import Client, until
from tests.harness.marks import long
from tests.harness.resp import is_error
from tests.harness.values import check_values, fields_of, used_memory, write

from .fixture import TierFixture, TierNode, value_of, values
from .loop_device import Health, LoopDevice
from .room import SMALLEST_TIER

LIMIT = 4 << 20
SLACK = 1 << 20  # for the commands that run when the limit is reached
KEYS, SIZE = 1800, 10_000  # about half of the tier
READERS, WRITERS, PIPELINE = 8, 4, 16
MAP = "key:*"
CACHE = ["--maxmemory-policy", "allkeys-lru"]


class Traffic:
    """Clients that overwrite keys and read cold ones. `stored` has what the server has acknowledged."""

    def __init__(self, node: TierNode, device: LoopDevice, limits_map: bool) -> None:
        self.node, self.device, self.limits_map = node, device, limits_map
        self.stored = values(KEYS, size=SIZE)
        self.errors: collections.Counter[str] = collections.Counter()
        self.writes = 0
        self.ends = threading.Event()

    def read_some(self, client: Client, _: int) -> None:
        if is_error(reply := client.call("MGET", *random.sample(list(self.stored), 30))):
            self.errors[reply] += 1
        self.ends.wait(0.2)

    def write_some(self, client: Client, number: int) -> None:
        keys = random.sample(list(self.stored)[number::WRITERS], PIPELINE)
        requests = [("SET", key, value_of(key, self.writes, SIZE)) for key in keys]
        for (_, key, value), reply in zip(requests, client.call_all(requests)):
            if is_error(reply):
                self.errors[reply] += 1
            else:
                self.stored[key] = value
                self.writes += 1

    def repeat(self, step: Callable[[Client, int], None], number: int) -> None:
        with self.node.connect() as client:
            while not self.ends.wait(0.02):
                step(client, number)

    def suffer(self, health: Health, seconds: float) -> None:
        """The fault lasts until each loop has answered all of these requests, so a blocked loop fails the test."""
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(self.node.connect()) for _ in range(4)]
            stack.enter_context(self.device.being(health))
            began, slowest, most = time.monotonic(), 0.0, 0
            while (now := time.monotonic()) < began + seconds:
                assert all(client.call("GET", "hot") == b"1" for client in clients)
                slowest = max(slowest, time.monotonic() - now)
                most = max(most, self.used())
                time.sleep(0.02)
        print(f"{health.name}: hot reads took up to {slowest:.3f} s, and memory up to {most / LIMIT:.0%} of its limit")
        assert most < LIMIT + SLACK
        self.node.await_state("ok")
        goal = self.writes + KEYS
        until("the writers have gone on", lambda: self.writes > goal, 30)

    def used(self) -> int:
        return fields_of(self.node, "MAP.STATS", MAP)["bytes"] if self.limits_map else used_memory(self.node)


@contextlib.contextmanager
def traffic_on_drive(fixture: TierFixture, *flags: object, limits_map: bool = False) -> Iterator[Traffic]:
    """Afterwards each key must have its last acknowledged value."""
    device = LoopDevice(fixture.folder)
    with device.mounted(), ThreadPoolExecutor(READERS + WRITERS) as pool:
        node = fixture.server("--tier-dir", device.folder, "--tier-size", SMALLEST_TIER, *flags,
                              "--maxmemory", 0 if limits_map else LIMIT,
                              maps=[f"{MAP} tier yes" + (f" max-size {LIMIT >> 20}mb" if limits_map else "")])
        traffic = Traffic(node, device, limits_map)
        write(node, traffic.stored | {"hot": b"1"})
        clients = [pool.submit(traffic.repeat, step, number)
                   for step, count in ((traffic.read_some, READERS), (traffic.write_some, WRITERS))
                   for number in range(count)]
        try:
            until("the collector works", lambda: node.figure("copied_bytes") > 0)
            yield traffic
        finally:
            traffic.ends.set()
        for client in clients:
            client.result()
        assert node.evicted() == 0, f"{node.evicted()} keys were evicted"
        check_values(node, traffic.stored)
        node.stop()


@long
def test_drive_stalls(fixture: TierFixture) -> None:
    """beyond the timeout cold reads and writes get errors, and no acknowledged value is lost"""
    for limits_map in True, False:
        with traffic_on_drive(fixture, limits_map=limits_map) as traffic:
            traffic.suffer(Health.STALLED, 8)
        assert "TIER timeout" in traffic.errors, traffic.errors
        assert all(is_error(error, "TIER timeout", "OOM") for error in traffic.errors), traffic.errors


@long
def test_drive_is_slow(fixture: TierFixture) -> None:
    """a slow drive and a short stall only make the clients of a cache wait"""
    for limits_map in False, True:
        with traffic_on_drive(fixture, *CACHE, limits_map=limits_map) as traffic:
            traffic.suffer(Health.SLOW, 6)
            traffic.suffer(Health.STALLED, 2)
        assert not traffic.errors, traffic.errors


@long
def test_drive_fails_for_a_second(fixture: TierFixture) -> None:
    """a drive that fails for a second costs no key under any policy, and space is reclaimed afterwards"""
    for policy in "noeviction", "allkeys-lru":
        with traffic_on_drive(fixture, "--maxmemory-policy", policy) as traffic:
            traffic.suffer(Health.READS_FAIL, 1)
            traffic.suffer(Health.ALL_FAILS, 1)
            assert traffic.node.figure("read_errors") > 0
