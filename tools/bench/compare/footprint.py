"""What keys and elements take of memory, and how many reads a full cache serves."""
from .. import hits, memory
from ..figures import Figure, Limits, Table
from ..kinds import KEY_BYTES
from .run import VALUE_BYTES, Run, say

VALUE_SIZES = (8, VALUE_BYTES, 200, 1000)
TTL_SECONDS = 100_000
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
