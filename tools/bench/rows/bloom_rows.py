"""What Bloom filters cost: rows of `make bench`.

bloom_memory   used_memory for a key with a default filter
bloom_cpu      processor time of BF.EXISTS and BF.ADD at pipeline 16, against GET and SET with as many keys as items
"""
from collections.abc import Callable, Sequence

from ..clients import load
from ..compare.run import VALUE_BYTES, Run
from ..kinds import Metered, key
from ..report.figures import LEAST, Figure, Limits, Table, relative
from . import memory

ROW_NAMES = ["bloom_memory", "bloom_cpu"]
MEMORY_LIMITS, CPU_LIMITS = Limits(256, LEAST, is_ratio=False), Limits(1.3, LEAST)
PIPELINE = 16
ITEMS_PER_REQUEST = 100
NEW_ITEMS = 2_000_000_000  # to draw from, so that hardly any comes twice


def fill(server: Metered, name: str, items: int) -> None:
    server.load(("BF.MADD", name, *map(key, range(first, min(first + ITEMS_PER_REQUEST, items))))
                for first in range(0, items, ITEMS_PER_REQUEST))


def memory_table(run: Run) -> Table:
    with run.ours.server() as server:
        size = memory.used_per_key(server, run.keys // 10, "BF.ADD", "item")
    return Table("bloom memory", "bytes of `used_memory` per key",
                 [Figure("a default filter, for 100 items", [size], MEMORY_LIMITS)], [run.ours.name])


def cpu_table(run: Run) -> Table:
    operations, item = load.whole_rounds(run.amount(80_000), PIPELINE), f"key:{load.R}"

    def cost(command: Sequence[str]) -> float:
        keys = NEW_ITEMS if command[0] == "BF.ADD" else run.keys
        return load.cpu_us(server, load.benchmark(server, command, PIPELINE, operations, keys), operations)

    figures = []
    with run.ours.server(core=load.SERVER_CORE) as server:
        server.load_strings(run.keys, VALUE_BYTES)
        server.order("BF.RESERVE", "reserved", 0.01, run.keys + run.turns * operations)
        for name in ("reserved", "grown"):
            fill(server, name, run.keys)
        for name, other in (("BF.EXISTS", ["GET", item]), ("BF.ADD", ["SET", item, "x" * VALUE_BYTES])):
            reserved, grown, plain = load.medians([[name, "reserved", item], [name, "grown", item], other],
                                                  run.turns, cost)
            figures += [Figure(f"{name} and {other[0]}, reserved filter", relative([reserved, plain]), CPU_LIMITS),
                        Figure(f"{name} and {other[0]}, grown filter", relative([grown, plain]))]
    return Table("bloom cpu", f"relative server CPU, pipeline depth {PIPELINE}", figures,
                 [f"a filter of {run.keys:,} items", f"{run.keys:,} strings"])


def measure(wanted: Callable[[str], bool], run: Run) -> list[Table]:
    return [table(run) for name, table in zip(ROW_NAMES, (memory_table, cpu_table)) if wanted(name)]
