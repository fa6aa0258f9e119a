"""A server under pressure: the latency of GET beside scans, and resident memory under eviction."""
import random
import statistics
import time
from collections.abc import Callable, Sequence

from ...clients import load
from ...kinds import Metered, key
from ...report.figures import Figure, Table, at_most
from .document_rows import PIPELINE, TAGS
from .setting import PREFIX, Result, Setting, catch_up, create_index, nearest, settle, vector_field

DIMENSIONS = 768
GETS_PER_TURN, GET_PAUSE_SECONDS = 1000, 0.001
TURNOVERS = 10
LIMIT_KIB, LIMIT_KIB_MIN = 128 << 10, 16 << 10


def get_ms(server: Metered, has_scans: bool) -> list[float]:
    """The median and the 99th percentile. The GETs come at random moments, so that they meet all parts of a scan."""
    dice, times = random.Random(1), []
    scan = nearest(10, dice.randbytes(DIMENSIONS))
    with server.connect() as getter, server.connect() as scanner:
        scanner.send_requests([scan] * has_scans)
        for _ in range(GETS_PER_TURN):
            if scanner.has_input():
                assert isinstance(reply := scanner.read(), list), reply
                scanner.send_requests([scan])
            time.sleep(dice.uniform(0, 2 * GET_PAUSE_SECONDS))
            start = time.perf_counter()
            getter.call("GET", "other")
            times.append(1000 * (time.perf_counter() - start))
        assert not has_scans or isinstance(reply := scanner.read(), list), reply
    return [statistics.median(times), statistics.quantiles(times, n=100)[-1]]


def latency(setting: Setting) -> Result:
    count, dice = setting.documents(1_000_000), random.Random(2)
    with setting.server() as server:
        create_index(server, vector_field("FLAT", TYPE="INT8", DIM=DIMENSIONS))
        server.load(("HSET", key(i, PREFIX), "vector", dice.randbytes(DIMENSIONS)) for i in range(count))
        server.order("SET", "other", "value")
        settle(server)
        beside, alone = load.medians_of_each([True, False], setting.run.rounds, lambda scans: get_ms(server, scans))
    figures = [Figure(case, [busy - idle, busy, idle], limits)
               for case, busy, idle, limits in zip(("median", "p99"), beside, alone, (None, at_most(0.5)))]
    return Result([Table("", "ms for a GET", figures, ["added", f"beside scans of {count:,} vectors", "alone"])])


def turnover(setting: Setting) -> Result:
    limit, dice = max(LIMIT_KIB_MIN, setting.documents(LIMIT_KIB)) << 10, random.Random(1)

    def write_tags(server: Metered) -> None:
        command = ["HSET", f"{PREFIX}:{load.R}", "thread", load.R * 3, "kind", "one", "id", load.R * 3]
        load.run(server, load.benchmark(server, command, PIPELINE, limit // 1000, 2_000_000_000))

    def write_vectors(server: Metered) -> None:
        finite = bytes(byte & 0xbf for byte in range(256))  # clears the highest bit of each exponent
        server.load(("HSET", key(dice.getrandbits(39), PREFIX), "vector",
                     dice.randbytes(4 * DIMENSIONS).translate(finite)) for _ in range(limit // 100_000))
        catch_up(server, pause=0.02)  # else most would be evicted before they are linked

    def figure(case: str, schema: Sequence[object], write: Callable[[Metered], None]) -> Figure:
        with setting.server("--maxmemory", str(limit), "--maxmemory-policy", "allkeys-lru") as server:
            create_index(server, schema)
            empty = server.rss_bytes()
            while server.number("stats", "evicted_keys") <= TURNOVERS * server.ask("DBSIZE"):
                write(server)
            assert server.ask("DBSIZE") > 0, "all keys were evicted"
            sizes = server.rss_bytes(), server.memory_bytes("VmHWM"), empty
        return Figure(case, [size / limit for size in sizes], at_most(1.25))

    graph = vector_field("HNSW", TYPE="FLOAT32", DIM=DIMENSIONS, M=8, EF_CONSTRUCTION=16)
    return Result([Table("", f"resident memory as a ratio to a `maxmemory` of {limit >> 20} MiB",
                         [figure("three tags", TAGS, write_tags), figure("a vector in a graph", graph, write_vectors)],
                         [f"after {TURNOVERS} turnovers", "at its peak", "empty"])])
