"""What maps cost, and how well they isolate: rows of `make bench`. Ours is compared with itself.

maps_cpu      CPU of GET and SET, 16 at a time, with all keys in 31 maps below their limits; beside no maps
maps_evict    CPU of a SET of a new key into a full map that has a tenth of all keys; beside a server at maxmemory
maps_hits     the hit ratio of a map under the Zipf load of the hits rows, while new keys of another map keep the
              server at maxmemory; beside the same map alone
maps_latency  the 99.9th percentile of steady GETs during MAP.FCALL and MAP.CLEAR over other keys; beside neither
maps_fcall    the time in which MAP.FCALL increments a field of each hash; beside scan_calls.cc, a client in C++ that
              keeps the server busy with SCAN and pipelines of FCALL

`python3 -m tools.bench.callgrind` counts the instructions of GET and SET, and does so with 31 maps after `--maps`.
"""
import contextlib
import functools
import os
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence

from tests.harness import maps, programs, until

from ..clients import load
from ..clients.load import R
from ..kinds import Kind, Metered, key, shuffled
from ..report import judged
from . import snapshot

CPU, EVICT, HITS, LATENCY, FCALL = ROW_NAMES = ["maps_cpu", "maps_evict", "maps_hits", "maps_latency", "maps_fcall"]
CPU_MUST, EVICT_MUST, FCALL_MUST = 1.05, 2, 3  # ratios
HITS_MUST = 0.01  # below the ratio of the map alone
LATENCY_MUST_MS = 5
VALUE = "x" * 64
NEW_KEYS = 2_000_000_000  # so many names that nearly each SET creates a key
READS_A_SECOND, READ_KEYS = 10_000, 10_000
LIBRARY = """#!lua name=bench
redis.register_function('bump', function(keys) redis.call('HINCRBY', keys[1], 'visits', 1) end)"""
TWO_MAPS = ["--maxmemory-policy", "allkeys-lru", "--map", "key:* max-size 20mb eviction lfu",
            "--map", "flood:* eviction lru"]
BUMP_ALL = ["MAP.FCALL", "bump", "MATCH", "user:*"]


def define_31(server: Metered, keys: int) -> None:
    """Ten maps have a tenth of the keys each, and 21 with longer prefixes take some of those. `keys` is 10^n."""
    names = [key(number * keys // 100).decode() for number in range(100)]
    digits = len(str(keys)) - 2  # that vary within a tenth
    for prefix in [name[:-digits] for name in names[::10]] + [name[:1 - digits] for name in names[:84:4]]:
        server.order("MAP.SET", f"{prefix}*", "max-size", "1gb", "eviction", "lru")


def cost_row(label: str, ours: float, other: float, must: float) -> None:
    judged.row(label, f"{ours:.3f} ({ours / other:.3f}x)", f"{other:.3f}", f"{must}x", "",
               judged.verdict(ours / other, must, None))


def cpu_us(server: Metered, command: list[str], operations: int, names: int) -> float:
    return load.cpu_us(server, load.benchmark(server, command, 16, operations, names), operations)


def get_and_set_us(ours: Kind, turns: int, keys: int, operations: int) -> dict[str, list[float]]:
    """For each command its cost with 31 maps, and without."""
    with ours.server(core=load.SERVER_CORE) as mapped, ours.server(core=load.SERVER_CORE) as plain:
        define_31(mapped, keys)
        for server in (mapped, plain):
            server.load_strings(keys, len(VALUE))
        counts = [maps.stats(mapped, name.decode()[:-1])["keys"] for name in mapped.ask("MAP.LIST")]
        assert len(counts) == 31 and all(counts) and sum(counts) == keys, f"the maps have {counts} keys"
        return {command[0]: load.medians([mapped, plain], turns,
                                         lambda server: cpu_us(server, command, operations, keys))
                for command in (["GET", f"key:{R}"], ["SET", f"key:{R}", VALUE])}


def evict_us(ours: Kind, turns: int, keys: int, operations: int) -> tuple[float, float]:
    """A SET into a full map, and into a server at maxmemory."""
    with ours.server(core=load.SERVER_CORE) as mapped, ours.server(core=load.SERVER_CORE) as plain:
        mapped.order("MAP.SET", "new:*", "eviction", "lru")
        for server in (mapped, plain):
            server.load(("SET", key(i, "key" if i % 10 else "new"), VALUE) for i in shuffled(keys))
        mapped.order("MAP.SET", "new:*", "max-size", f"{maps.stats(mapped, 'new:')['bytes']}b")
        plain.order("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory",
                    plain.number("memory", "used_memory"))
        mine, its = load.medians([mapped, plain], turns,
                                 lambda server: cpu_us(server, ["SET", f"new:{R}", VALUE], operations, NEW_KEYS))
        evicted = [maps.stats(mapped, "new:")["evicted"], plain.number("stats", "evicted_keys")]
        assert min(evicted) > turns * operations / 2, f"{turns * operations} SETs have evicted only {evicted} keys"
    return mine, its


@contextlib.contextmanager
def flooded(server: Metered) -> Iterator[None]:
    """The block begins when the server is at maxmemory."""
    words = load.benchmark(server, ["SET", f"flood:{R}", VALUE], 16, 1_000_000, NEW_KEYS, clients=4, options=["-l"])
    with subprocess.Popen(words, stdout=subprocess.DEVNULL, preexec_fn=programs.die_with_parent) as flood:
        try:
            until("the flood has filled the server", lambda: server.number("stats", "evicted_keys"))
            yield
            assert flood.poll() is None, "the flood has ended early"
        finally:
            flood.kill()


def hit_ratio(ours: Kind, client: str, reads: int, has_flood: bool, options: Sequence[str] = TWO_MAPS) -> float:
    with ours.server(core=load.SERVER_CORE, options=["--maxmemory", "64mb", *options]) as server:
        with flooded(server) if has_flood else contextlib.nullcontext():
            return float(load.run(server, [client, str(server.port), "zipf", "1", str(reads)]))


def hits_row(ours: Kind, client: str, reads: int) -> None:
    beside, alone = hit_ratio(ours, client, reads, True), hit_ratio(ours, client, reads, False)
    judged.row(f"{HITS}, beside a flood; alone: hits of all reads", f"{beside:.3f}", f"{alone:.3f}",
               f"alone - {HITS_MUST}", "", judged.verdict(alone - beside, HITS_MUST, None))


def load_hashes(server: Metered, keys: int) -> None:
    server.order("MAP.SET", "user:*")
    server.load([("FUNCTION", "LOAD", "REPLACE", LIBRARY)])
    server.load(("HSET", key(i, "user"), "name", "8 bytes!", "visits", 0) for i in shuffled(keys))


def walk(server: Metered, words: list[str], keys: int) -> None:
    """Runs a command that replies with the number of its keys."""
    with server.client() as client:
        reply = client.call(*words)
    assert reply == keys, f"{' '.join(words)} over {keys} keys: {reply!r}"


def latency_rows(ours: Kind, client: str, rounds: int, keys: int) -> None:
    def measure(server: Metered) -> list[float]:
        load_hashes(server, keys)
        waits: list[Callable[[], None]] = [lambda: time.sleep(1), lambda: walk(server, [*BUMP_ALL, "NORESULT"], keys),
                                           lambda: walk(server, ["MAP.CLEAR", "user:*"], keys)]
        return [snapshot.times_while(server, client, READ_KEYS, wait, READS_A_SECOND, reads=True).p999_us / 1000
                for wait in waits]

    with ours.server(core=load.SERVER_CORE) as server:
        server.load_strings(READ_KEYS, len(VALUE))
        [[idle, *busy]] = load.medians_of_each([server], rounds, measure)
    for command, figure in zip(("MAP.FCALL", "MAP.CLEAR"), busy):
        judged.line(f"{LATENCY}, GET during {command}; without: ms of the 99.9th percentile", figure, idle,
                    LATENCY_MUST_MS, None)


def seconds_of(work: Callable[[], object]) -> float:
    began = time.perf_counter()
    work()
    return time.perf_counter() - began


def fcall_seconds(ours: Kind, client: str, rounds: int, keys: int) -> tuple[float, float]:
    """MAP.FCALL, and a client with SCAN and FCALL."""
    with ours.server(core=load.SERVER_CORE) as server:
        load_hashes(server, keys)
        ways: list[Callable[[], object]] = [functools.partial(walk, server, [*BUMP_ALL, "NORESULT"], keys),
                                            lambda: load.run(server, [client, str(server.port), "bump", "user:*"])]
        inside, outside = load.medians(ways, rounds, seconds_of)
        walk(server, [*BUMP_ALL, "WHERE", "visits", "=", str(2 * rounds), "NORESULT"], keys)  # no key was left out
    return inside, outside


def fcall_row(ours: Kind, client: str, rounds: int, keys: int) -> None:
    inside, outside = fcall_seconds(ours, client, rounds, keys)
    judged.row(f"{FCALL}, MAP.FCALL; SCAN and FCALL: seconds", f"{inside:.3f} ({outside / inside:.2f}x faster)",
               f"{outside:.3f}", f"{FCALL_MUST}x", "", judged.verdict(inside / outside, 1 / FCALL_MUST, None))


def run(wanted: Callable[[str], bool], read_through: str, steady_writes: str, ours: Kind, rounds: int, keys: int,
        amount: Callable[[int], int]) -> None:
    if not any(map(wanted, ROW_NAMES)):
        return
    judged.header(f"maps, {keys} keys", "ours, the second case")
    if not maps.are_known_to(ours.program):
        judged.row("maps", "not there yet", "", "", "", "")
        return
    turns, operations = load.turns_of(rounds, 16), load.whole_rounds(amount(400_000), 16)
    if wanted(CPU):
        for command, (mine, its) in get_and_set_us(ours, turns, keys, operations).items():
            cost_row(f"{CPU}, {command} with 31 maps; without: µs/op", mine, its, CPU_MUST)
    if wanted(EVICT):
        cost_row(f"{EVICT}, SET into a full map; at maxmemory: µs/op", *evict_us(ours, turns, keys, operations),
                 EVICT_MUST)
    if wanted(HITS):
        hits_row(ours, read_through, amount(6_000_000))
    if wanted(LATENCY):
        latency_rows(ours, steady_writes, rounds, keys)
    if wanted(FCALL):
        fcall_row(ours, os.path.join(os.path.dirname(steady_writes), "scan_calls"), rounds, keys)
