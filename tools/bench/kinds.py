"""The kinds of server that the benchmarks compare, and what they need of a running one: to fill it and to meter it."""
import contextlib
import functools
import itertools
import os
import random
import time
from collections.abc import Iterable, Sequence

from tests.harness import Server, programs, resp

KEY_BYTES = 16
REQUESTS_PER_ROUND_TRIP, BYTES_PER_ROUND_TRIP = 2000, 4 << 20
CPUCLOCK_SCHED = 2
OK = b"+OK\r\n"
# Cobnut implies save points, and a maxmemory under a cgroup's limit. A row that wants either adds its own flag.
NO_SAVE_OR_LIMIT = ("--save", "", "--maxmemory", "0")


def key(number: int, prefix: str = "key") -> bytes:
    """redis-benchmark's key:__rand_int__. It has KEY_BYTES with the default prefix."""
    return b"%s:%012d" % (prefix.encode(), number)


@functools.cache
def shuffled(count: int) -> tuple[int, ...]:
    """The numbers below `count`, in the same random order in every run."""
    numbers = list(range(count))
    random.Random(1).shuffle(numbers)
    return tuple(numbers)


def cpu_ns_of(pid: int) -> int:
    """The CPU time of all threads, ended ones included, by the kernel's clock of the process."""
    return time.clock_gettime_ns((~pid << 3) | CPUCLOCK_SCHED)


class Metered(Server):
    """A server under measurement."""

    def cpu_ns(self) -> int:
        return cpu_ns_of(self.pid)

    def rss_bytes(self) -> int:
        return self.memory_bytes("VmRSS")

    def number(self, section: str, *fields: str) -> int:
        """The sum of these fields of INFO. A field that the server lacks counts as 0."""
        info = self.info(section)
        return sum(int(info.get(field, 0)) for field in fields)

    def slowest_ms(self) -> dict[str, int]:
        """The slowest event of each kind that LATENCY has recorded."""
        return {event[0].decode(): event[3] for event in self.ask("LATENCY", "LATEST")}

    def load(self, requests: Iterable[Sequence[object]]) -> None:
        """Sends the requests in pipelines, and fails on the first error."""
        remaining = iter(requests)
        with self.connect() as client:
            while batch := list(itertools.islice(remaining, REQUESTS_PER_ROUND_TRIP)):
                if error := next(filter(resp.is_error, client.call_all(batch)), None):
                    raise RuntimeError(f"{self.name} refused to be loaded: {error}")

    def load_strings(self, keys: int, value_bytes: int, ttl_seconds: int = 0) -> None:
        """Sets key:000000000000 and the following keys, in random order as a cache would see them."""
        ttl = ("EX", ttl_seconds) if ttl_seconds else ()
        # One encoded request serves for all keys. `load` would spend most of a benchmark's time on encoding.
        head, _, tail = resp.encode(("SET", key(0), b"x" * value_bytes, *ttl)).partition(key(0))
        numbers, step = shuffled(keys), min(REQUESTS_PER_ROUND_TRIP, BYTES_PER_ROUND_TRIP // len(tail) + 1)
        with self.connect() as client, client.socket.makefile("rb") as replies:
            for first in range(0, keys, step):
                batch = numbers[first:first + step]
                client.socket.sendall(b"".join([head + key(i) + tail for i in batch]))
                if (got := replies.read(len(OK) * len(batch))) != OK * len(batch):
                    raise RuntimeError(f"{self.name} refused to be loaded: {got.replace(OK, b'')[:200]!r}")


class Kind:
    """Cobnut, or a peer that takes the options of redis-server. Its name has the version that it reports."""

    def __init__(self, program: str, shards: int = 16) -> None:
        """`program` is a path, a name on the PATH, or a name that `programs.program_of` knows."""
        self.program = programs.program_of(program)
        self.shards = shards  # of Cobnut, unless a server asks for others
        if not os.path.isfile(self.program) or not os.access(self.program, os.X_OK):
            raise RuntimeError(f"there is no program {program}")
        self.is_cobnut = programs.is_cobnut(self.program)
        self.name = " ".join(programs.version(self.program).split()[:2]).capitalize()

    def default_shards(self, threads: int) -> int:
        """What Cobnut chooses for so many threads, without maxmemory."""
        with Metered(self.program, ["--threads", threads, *NO_SAVE_OR_LIMIT]) as server:
            return server.number("server", "cobnut_shards")

    def flags(self, threads: int = 1, shards: int = 0) -> list[str]:
        if self.is_cobnut:
            return ["--threads", str(threads), "--shards", str(shards or self.shards), *NO_SAVE_OR_LIMIT]
        return ["--save", "", "--appendonly", "no"]

    def server(self, threads: int = 1, shards: int = 0, core: int | None = None, wrapper: Sequence[str] = (),
               options: Sequence[str] = ()) -> Metered:
        """For a `with` block. With `core`, the server is pinned to it."""
        pinned = [] if core is None else ["taskset", "-c", str(core)]
        return Metered(self.program, [*self.flags(threads, shards), *options], wrapper=[*pinned, *wrapper])


def cobnut(path: str) -> Kind:
    """The server that `--binary` names. It is never looked up on the PATH."""
    return Kind(os.path.abspath(path))


def fetched_valkey() -> Kind | None:
    """The valkey-server of `redis-compat/fetch`, or None if that fails."""
    with contextlib.suppress(SystemExit):
        return Kind("valkey")
    return None
