"""What the rows of eviction share: their options, a cache with a limit, and the programs that play a trace."""
import subprocess
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from ... import memcached
from ...compare.run import Run
from ...kinds import NO_SAVE_OR_LIMIT, Kind, Metered
from . import public_traces
from .trace import Trace

MIB = 1 << 20
MODELS = ["LRU", "S3-FIFO", "Belady"]


class Replay(NamedTuple):
    """clients/replay.cc explains these."""
    connections: int = 1
    pipeline: int = 64
    seconds: int = 0
    ttl_seconds: int = 0
    tags: int = 0


class Setting(NamedTuple):
    run: Run
    caffeine: str = ""  # the directory of a clone
    earlier: Kind | None = None  # another version of Cobnut
    seconds: int | None = None  # how long a replay beside peers takes; None: the row chooses

    def public_trace(self, name: str, has_mixed_sizes: bool = False, requests: int = public_traces.REQUESTS) -> Trace:
        return public_traces.load(self.caffeine, name, self.run.amount(requests), has_mixed_sizes)

    def call(self, client: str, *arguments: object) -> list[float]:
        done = subprocess.run([self.run.client(client), *map(str, arguments)], stdin=subprocess.DEVNULL,
                              capture_output=True, check=False, text=True)
        if done.returncode != 0:
            raise RuntimeError(done.stderr.strip() or f"{client} ended with status {done.returncode}")
        return [float(word) for word in done.stdout.split()]

    def misses(self, trace: Trace, servers: Sequence[Metered], replay: Replay = Replay(),
               part: range | None = None) -> list[float]:
        """Replays the trace against all servers at once. Returns the percent of misses of each."""
        requests = part or range(trace.requests)

        def percent(server: Metered) -> float:
            protocol = "memcached" if isinstance(server, memcached.Server) else "resp"
            (count,) = self.call("replay", trace.path, requests.start, requests.stop, protocol, server.port, *replay)
            return 100 * count / len(requests)

        with ThreadPoolExecutor(len(servers)) as pool:
            return list(pool.map(percent, servers))

    def model_misses(self, trace: Trace, keys: int) -> list[float]:
        """The percent of misses of each of MODELS."""
        return [100 * count / trace.requests for count in self.call("cache_models", trace.path, keys)]


def limit_flags(limit_bytes: int, policy: str = "allkeys-lru") -> list[object]:
    return ["--maxmemory", limit_bytes, "--maxmemory-policy", policy]


def cache(kind: Kind, flags: Sequence[object], threads: int = 1) -> Metered:
    """Unlike `Kind.server`, this lets Cobnut choose its shards, which depend on the limit."""
    return Metered(kind.program, [*NO_SAVE_OR_LIMIT, *(["--threads", threads] if kind.is_cobnut else []), *flags])
