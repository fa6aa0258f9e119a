"""What keys and elements take of memory, and how many reads a full cache serves."""
import statistics
from concurrent.futures import ThreadPoolExecutor

from ..kinds import KEY_BYTES
from ..report import line_plot
from ..report.figures import LEAST, Figure, Limits, Table
from ..rows import hits, memory
from .run import VALUE_BYTES, Run, say

VALUE_SIZES = (8, VALUE_BYTES, 200, 1000)
TTL_SECONDS = 100_000
# From 256 bytes to 1 MiB in equal ratios. 29 steps over 12 doublings meet all parts of any allocator's size classes.
SWEPT_SIZES = [round(256 * 4096 ** (step / 29)) for step in range(30)]
ROUND_SIZES = [500, 1000, 3000, 20_000]
TIGHT_SIZES = [1274, 1786, 4090, 16_378]  # with its header, each just fills a block of Valkey and Redis
SWEPT_BYTES = 400 << 20  # of each size
ELEMENTS = {"element_hash": "hash: a 12-byte field with an 8-byte value", "element_set": "set: a 12-byte member",
            "element_zset": "sorted set: a 12-byte member with its score", "element_list": "list: an 8-byte element",
            "element_stream": "stream: an entry with one 8-byte value"}


def key_limits(value_bytes: int) -> Limits | None:
    """The limits of the row, with the key and the value added."""
    for row in memory.KEY_ROWS:
        if row.value_bytes == value_bytes and row.must and row.aim:
            return Limits(row.must + KEY_BYTES + value_bytes, row.aim + KEY_BYTES + value_bytes, is_ratio=False)
    return None


def keys(run: Run) -> list[Table]:
    plain, added = [], []
    for size in VALUE_SIZES:
        case = f"{size:,}-byte value"
        say(case)
        without, timed = ([memory.bytes_per_key(kind, run.keys, size, ttl) for kind in run.kinds]
                          for ttl in (0, TTL_SECONDS))
        plain.append(Figure(case, without, key_limits(size), in_plot=True))
        limits = Limits(memory.TTL_MUST, memory.TTL_AIM, is_ratio=False) if size == VALUE_BYTES else None
        added.append(Figure(case, [more - less for more, less in zip(timed, without)], limits))
    return [Table("keys", "bytes of resident memory per key", plain, title="Memory"),
            Table("ttl", "bytes that a TTL adds to a key", added)]


def waste_percents(run: Run, size: int) -> list[float]:
    """What each server takes beyond the key and the value. Their memory does not depend on the load of the machine."""
    say(f"{size:,}-byte values")
    count = min(run.keys, run.at_most(SWEPT_BYTES) // size + 1)
    with ThreadPoolExecutor() as pool:
        return list(pool.map(lambda kind: 100 * (memory.bytes_per_key(kind, count, size) / (KEY_BYTES + size) - 1),
                             run.kinds))


def value_sizes(run: Run) -> list[Table]:
    waste = {size: waste_percents(run, size) for size in sorted(SWEPT_SIZES + ROUND_SIZES + TIGHT_SIZES)}
    servers = range(len(run.kinds))
    closest = max(waste, key=lambda size: waste[size][0] - min(waste[size][1:]))
    figures = [Figure(f"{size:,}-byte values", waste[size]) for size in ROUND_SIZES]
    figures += [Figure(f"{closest:,}-byte values, at which Cobnut compares worst", waste[closest], Limits(1, LEAST)),
                Figure(f"the mean of {len(SWEPT_SIZES)} sizes from 256 bytes to 1 MiB",
                       [statistics.mean(waste[size][server] for size in SWEPT_SIZES) for server in servers],
                       Limits(5, LEAST, is_ratio=False))]
    picture = line_plot.draw("Resident memory beyond keys and values",
                             "Bytes of each value, on a logarithmic scale. Lower is better.",
                             [kind.name for kind in run.kinds],
                             [[(size, percents[server]) for size, percents in waste.items()] for server in servers])
    return [Table("value sizes", "% of resident memory beyond keys and values", figures, picture=picture)]


def elements(run: Run) -> list[Table]:
    rows = {row.name: row for row in memory.ELEMENT_ROWS}
    figures = []
    for name, case in ELEMENTS.items():
        say(case)
        row = rows[name]
        figures.append(Figure(case, [memory.bytes_per_element(kind, run.keys, row) for kind in run.kinds],
                              Limits(row.must, row.aim, is_ratio=False) if row.must and row.aim else None))
    return [Table("elements", f"bytes per element of a value with {run.keys:,} elements", figures)]


def hit_ratios(run: Run) -> list[Table]:
    figures = []
    for _, choice, maxmemory, policy, must, aim in filter(lambda row: row[1] == "zipf", hits.ROWS):
        case = f"Zipf 0.99, `maxmemory {maxmemory}`, `{policy}`"
        say(case)
        ratios = hits.hit_ratios(run.kinds, run.client("read_through"), choice, maxmemory, policy,
                                 run.at_most(hits.READS))
        figures.append(Figure(case, [100 * ratio for ratio in ratios],
                              Limits(100 * must, 100 * aim, is_ratio=False) if must and aim else None))
    return [Table("hits", "% of reads that hit", figures)]
