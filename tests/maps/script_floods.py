"""Real libraries flood one map through their scripts. redis-compat/floods has the programs.

A flood lasts until its time is up and the map has refused it. The first run installs the libraries.
"""
import fcntl
import json
import pathlib
import subprocess
from typing import NamedTuple

from tests.harness import HOST, ROOT, toolchains, within
from tests.harness.fixtures.maps import MapFixture
from tests.harness.marks import long
from tests.harness.needs import require
from tests.harness.programs import die_with_parent

from .scripts import NEIGHBOURS, Neighbours

SOURCES = pathlib.Path(ROOT, "redis-compat", "floods")
LIMIT = 512 << 10
FEW_CALLS = 32 << 10  # A job takes 1 KB, and a list or stream may take a new block for it.


class Library(NamedTuple):
    language: str
    program: list[str]
    options: list[str] = []


DRAMATIQ = Library("python", [toolchains.PYTHON, "dramatiq_jobs.py"])
BULLMQ = Library("node", ["node", "bullmq_jobs.mjs"])
LIMITS = Library("python", [toolchains.PYTHON, "rate_limits.py"])


def install(language: str) -> pathlib.Path:
    require(not toolchains.lacking(language), toolchains.lacking(language))
    toolchains.FOLDER.mkdir(parents=True, exist_ok=True)
    with open(toolchains.FOLDER / "floods.lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return toolchains.install(language, SOURCES)


class Flooded:
    """A server in which the library has one map, beside maps that must not notice it."""

    def __init__(self, fixture: MapFixture, library: Library, name: str, eviction: str = "none") -> None:
        self.library, self.name, self.folder = library, name, install(library.language)
        self.node = fixture.server({name: f"max-size {LIMIT >> 10}kb eviction {eviction}", **NEIGHBOURS},
                                   "--maxmemory", "8mb", "--maxmemory-policy", "allkeys-lru")
        self.neighbours = Neighbours(fixture, self.node)
        self.url = f"redis://{HOST}:{self.node.port}/{1 if name == 'db:1' else 0}"
        self.peak = 0

    def run(self, action: str, amount: int, seconds_max: float) -> str:
        """Watches the map and its neighbours while the program runs, and returns what that prints."""
        with subprocess.Popen([*self.library.program, self.url, action, str(amount), *self.library.options],
                              cwd=self.folder, stdout=subprocess.PIPE, text=True,
                              preexec_fn=die_with_parent) as program:
            def has_ended() -> bool:
                status = program.poll()
                self.peak = max(self.peak, self.node.stats(self.name)["bytes"])
                self.neighbours.check()
                return status is not None

            try:
                assert within(seconds_max, has_ended), f"`{action}` does not end: {self.node.stats(self.name)}"
            finally:
                program.kill()
            assert program.returncode == 0, f"`{action}` has ended with status {program.returncode}"
            return program.communicate()[0]

    def flood(self, seconds: int) -> dict[str, int]:
        counts = json.loads(self.run("flood", seconds, seconds + 300))
        assert self.peak <= LIMIT + FEW_CALLS, f"the map has reached {self.peak} bytes: {counts}"
        assert self.node.stats(self.name)["refused"] == sum(
            count for what, count in counts.items() if what.startswith("refused")), counts
        return counts

    def flood_and_drain(self, seconds: int) -> dict[str, int]:
        counts = self.flood(seconds)
        stats = self.node.stats(self.name)
        assert counts["refused"] > 0 and stats["bytes"] >= LIMIT, (counts, stats)
        self.run("drain", counts["added"], 120)
        assert self.node.stats(self.name)["evicted"] == 0
        return counts

    def summary(self, counts: dict[str, int]) -> str:
        return f"{counts}; at most {self.peak} of {LIMIT} bytes, {self.node.stats(self.name)['bytes']} at the end"


@long
def flood_dramatiq_queue(fixture: MapFixture, seconds: int) -> str:
    """Dramatiq floods the map of one queue; its other queue goes on, and workers run every job"""
    flooded = Flooded(fixture, DRAMATIQ, "dramatiq:mail*")
    counts = flooded.flood_and_drain(seconds)
    assert "refused in the second queue" not in counts and flooded.node.stats(flooded.name)["keys"] == 0, counts
    return flooded.summary(counts)


@long
def flood_dramatiq_database(fixture: MapFixture, seconds: int) -> str:
    """Dramatiq floods the map of its database, which also has the heartbeats of its workers"""
    flooded = Flooded(fixture, DRAMATIQ, "db:1")
    counts = flooded.flood_and_drain(seconds)
    assert flooded.node.stats(flooded.name)["bytes"] < LIMIT / 4
    return flooded.summary(counts)


@long
def flood_bullmq(fixture: MapFixture, seconds: int) -> str:
    """BullMQ floods a map, and its workers run and remove every job"""
    flooded = Flooded(fixture, BULLMQ, "bull:*")
    counts = flooded.flood_and_drain(seconds)
    assert flooded.node.stats(flooded.name)["bytes"] < LIMIT / 4
    return flooded.summary(counts)


@long
def flood_bullmq_keeping_jobs(fixture: MapFixture, seconds: int) -> str:
    """BullMQ's workers run every job of a full map, although they keep the completed ones"""
    flooded = Flooded(fixture, BULLMQ._replace(options=["keep"]), "db:1")
    return flooded.summary(flooded.flood_and_drain(seconds))


@long
def flood_rate_limiter(fixture: MapFixture, seconds: int) -> str:
    """the scripts of a rate limiter flood a map that evicts nothing"""
    flooded = Flooded(fixture, LIMITS, "LIMITS:*")
    counts = flooded.flood(seconds)
    assert counts["refused"] > 0 and flooded.node.stats(flooded.name)["evicted"] == 0, counts
    return flooded.summary(counts)


@long
def flood_evicting_rate_limiter(fixture: MapFixture, seconds: int) -> str:
    """the scripts of a rate limiter flood a map that evicts, and none is refused"""
    flooded = Flooded(fixture, LIMITS, "LIMITS:*", "lru")
    counts = flooded.flood(seconds)
    assert "refused" not in counts and flooded.node.stats(flooded.name)["evicted"] > 0, counts
    return flooded.summary(counts)


JUDGES = [flood_dramatiq_queue, flood_dramatiq_database, flood_bullmq, flood_bullmq_keeping_jobs, flood_rate_limiter,
          flood_evicting_rate_limiter]
