"""What compression saves and costs: rows of `make bench`. The values are the records of Debian's package index as
JSON, from apt's lists on this machine. They are repeated to fill all keys, each time with other checksums.

compression_memory    resident memory for each key
compression_cpu       processor time of GET and SET without a pipeline
compression_noise     processor time of SET with random bytes at pipeline 16, against the same without compression
compression_restart   the peak of resident memory during a start, against the memory before
compression_hits      the hit ratio of a full cache, with and without compression
"""
import functools
import glob
import itertools
import json
import os
import random
import re
import subprocess
import tempfile
from collections.abc import Callable, Iterable, Sequence

from tests.harness import until

from ..clients import load
from ..kinds import Kind, Metered, key, shuffled
from ..report import judged
from ..report.figures import Limits
from . import memory

ROW_NAMES = [f"compression_{name}" for name in ("memory", "cpu", "noise", "restart", "hits")]
ON = ["--compression", "yes"]
MEMORY_LIMITS, GET_LIMITS, SET_LIMITS = Limits(0.40, 0.33), Limits(1.15, 1.0), Limits(1.5, 1.3)  # beside Valkey 9.1
NOISE_LIMITS, RESTART_LIMITS = Limits(1.05, 1.02), Limits(1.2, 1.1)
VALUES_OF_CLIENT = 50_000
CACHE_BYTES_PER_KEY = 100  # so the cache of the hits row holds about a tenth of the plain records
FIELD = re.compile(r"^([\w-]+): (.*)", re.MULTILINE)
CHECKSUM = re.compile(rb'(?<=")[0-9a-f]{32,128}(?=")')


@functools.cache
def packages() -> list[bytes]:
    lists = sorted(glob.glob("/var/lib/apt/lists/*_Packages*"))
    if not lists:
        raise RuntimeError("the rows of compression need apt's lists of packages: run apt-get update")
    text = subprocess.run(["/usr/lib/apt/apt-helper", "cat-file", *lists], stdout=subprocess.PIPE, check=True,
                          encoding="utf-8", errors="replace").stdout
    stanzas = map(FIELD.findall, text.replace("\n ", " ").split("\n\n"))
    records = [json.dumps(dict(fields), separators=(",", ":")).encode() for fields in stanzas if fields]
    random.Random(1).shuffle(records)
    return records


@functools.cache  # several servers get the same records
def record(number: int) -> bytes:
    dice, original = random.Random(number), packages()[number % len(packages())]
    return CHECKSUM.sub(lambda old: dice.randbytes(len(old[0]) // 2).hex().encode(), original)


def fill(server: Metered, keys: int) -> None:
    server.load(("SET", key(number), record(number)) for number in shuffled(keys))
    until("the first values are compressed too", lambda: server.number("memory", "cobnut_compression_walks") == 0,
          seconds=600)


def set_us(server: Metered, client: str, values: str, pipeline: int, operations: int, keys: int) -> float:
    return load.cpu_us(server, [client, str(server.port), "set", str(operations), str(pipeline), str(keys), values])


def write_lines(folder: str, values: Iterable[bytes]) -> str:
    path = os.path.join(folder, "values")
    with open(path, "wb") as file:
        file.writelines(value + b"\n" for value in values)
    return path


def get_and_set_us(servers: Sequence[Metered], client: str, turns: int, keys: int,
                   operations: int) -> list[list[float]]:
    """The costs of GET on each server, and those of SET."""
    gets = load.whole_rounds(operations, 1)
    with tempfile.TemporaryDirectory() as folder:
        values = write_lines(folder, map(record, range(keys, keys + VALUES_OF_CLIENT)))
        return [load.medians(servers, turns, lambda each: load.cpu_us(
                    each, load.benchmark(each, ["GET", f"key:{load.R}"], 1, gets, keys), gets)),
                load.medians(servers, turns, lambda each: set_us(each, client, values, 1, operations, keys))]


def cpu_rows(servers: Sequence[Metered], client: str, rounds: int, keys: int, operations: int) -> None:
    """`servers`: ours with compression, ours without, and the peer."""
    costs = get_and_set_us(servers, client, load.turns_of(rounds, 1), keys, operations)
    for name, limits, (compressed, plain, peer) in zip(("GET", "SET"), (GET_LIMITS, SET_LIMITS), costs):
        judged.beside_any(f"compression_cpu: µs of {name}, no pipeline", compressed, peer, limits)
        judged.line("the same without compression", plain, peer, None, None)


def bytes_per_key(server: Metered, keys: int) -> float:
    """Fills the empty server."""
    server.ask("PING")
    empty = memory.settled_rss(server)
    fill(server, keys)
    return (memory.settled_rss(server) - empty) / keys


def record_rows(wanted: Callable[[str], bool], client: str, ours: Kind, peer: Kind, rounds: int, keys: int,
                operations: int) -> None:
    with (ours.server(core=load.SERVER_CORE, options=ON) as compressed, ours.server(core=load.SERVER_CORE) as plain,
          peer.server(core=load.SERVER_CORE) as other):
        servers = [compressed, plain, other]
        sizes = [bytes_per_key(server, keys) for server in servers]
        if wanted("compression_memory"):
            stored, saved = (compressed.number("memory", f"cobnut_{name}_bytes")
                             for name in ("compressed", "compression_saved"))
            judged.beside_any(f"compression_memory: resident bytes per key; values of {(stored + saved) / keys:.0f} "
                              f"bytes, ratio {1 + saved / stored:.2f}", sizes[0], sizes[2], MEMORY_LIMITS)
            judged.line("the same without compression", sizes[1], sizes[2], None, None)
        if wanted("compression_cpu"):
            cpu_rows(servers, client, rounds, keys, operations)


def own_row(label: str, figure: float, base: float, limits: Limits) -> None:
    judged.row(label, f"{judged.shown(figure)} ({figure / base:.2f}x of {judged.shown(base)})", "", f"{limits.must}x",
               f"{limits.aim}x", judged.verdict(figure / base, limits.must, limits.aim))


def noise_row(client: str, ours: Kind, rounds: int, keys: int, operations: int) -> None:
    dice = random.Random(1)
    with (tempfile.TemporaryDirectory() as folder, ours.server(core=load.SERVER_CORE, options=ON) as compressed,
          ours.server(core=load.SERVER_CORE) as plain):
        values = write_lines(folder, (dice.randbytes(828).replace(b"\n", b"\0") for _ in range(VALUES_OF_CLIENT)))
        for server in (compressed, plain):
            server.ask("PING")
            set_us(server, client, values, 16, 3 * keys, keys)
        on, off = load.medians([compressed, plain], load.turns_of(rounds, 1),
                               lambda server: set_us(server, client, values, 16, operations, keys))
    own_row("compression_noise: µs of SET with random bytes, pipeline 16", on, off, NOISE_LIMITS)


def restart_rows(ours: Kind, keys: int) -> None:
    for source, has_log in (("dump.rdb", "no"), ("the log", "yes")):
        with ours.server(options=[*ON, "--appendonly", has_log]) as server:
            fill(server, keys)
            before = memory.settled_rss(server)
            if has_log == "no":
                with server.connect(timeout=600) as client:
                    client.ok("SAVE")
            server.terminate()
            server.start()
            assert server.ask("DBSIZE") == keys
            own_row(f"compression_restart: peak MiB during a start from {source}", server.memory_bytes("VmHWM") / 2**20,
                    before / 2**20, RESTART_LIMITS)


def hit_percent(kind: Kind, options: Sequence[str], keys: int) -> float:
    """Reads by Zipf's law with the exponent 0.99, and writes what was missing. The second half of the reads counts."""
    dice, numbers = random.Random(1), shuffled(keys)
    weights = list(itertools.accumulate(rank ** -0.99 for rank in range(1, keys + 1)))
    limit = ["--maxmemory", str(keys * CACHE_BYTES_PER_KEY), "--maxmemory-policy", "allkeys-lfu"]
    misses = []
    with kind.server(options=[*limit, *options]) as server, server.connect() as client:
        for _ in range(6 * keys // 100):
            batch = dice.choices(numbers, cum_weights=weights, k=100)
            missed = [number for number, value in zip(batch, client.call("MGET", *map(key, batch))) if value is None]
            if missed:
                client.expect("MSET", "OK", *(word for number in missed for word in (key(number), record(number))))
            misses.append(len(missed))
    counted = misses[len(misses) // 2:]
    return 100 - sum(counted) / len(counted)


def hits_rows(ours: Kind, peer: Kind, keys: int) -> None:
    other = hit_percent(peer, [], keys)
    label = f"compression_hits: % of reads that hit, maxmemory {keys * CACHE_BYTES_PER_KEY / 1e6:.0f} MB"
    for name, switch in ((label, "yes"), ("the same without compression", "no")):
        judged.row(name, f"{hit_percent(ours, ['--compression', switch], keys):.1f}", f"{other:.1f}", "", "", "")


def run(wanted: Callable[[str], bool], client: str, ours: Kind, peer: Kind, rounds: int, keys: int,
        amount: Callable[[int], int]) -> None:
    """Prints the wanted rows; `client` is exchanges.cc, built."""
    if not ours.is_cobnut or not any(map(wanted, ROW_NAMES)):
        return
    judged.header("compression")
    if wanted("compression_memory") or wanted("compression_cpu"):
        record_rows(wanted, client, ours, peer, rounds, keys, amount(200_000 // load.SLICES))
    if wanted("compression_noise"):
        noise_row(client, ours, rounds, keys, amount(800_000 // load.SLICES))
    if wanted("compression_restart"):
        restart_rows(ours, keys)
    if wanted("compression_hits"):
        hits_rows(ours, peer, keys)
