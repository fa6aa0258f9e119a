"""Reads the traces in a clone of github.com/ben-manes/caffeine. docs/benchmarks/eviction.md credits their sources."""
import array
import functools
import itertools
import random
from collections.abc import Hashable, Sequence
from pathlib import Path

from .trace import VALUE_BYTES, Trace
from .trace_file import unpacked

DIRECTORY = "simulator/src/main/resources/com/github/benmanes/caffeine/cache/simulator/parser"
REQUESTS = 1_000_000  # of each trace, at most
INT32, INT64, TEXT = "I", "Q", ""  # how a file has its keys
FILES = {
    "web07": ("cache2k/web07.trace.xz", INT32),
    "web12": ("cache2k/web12.trace.xz", INT32),
    "orm-busy": ("cache2k/orm-busy.trace.xz", INT32),
    "orm-night": ("cache2k/orm-night.trace.xz", INT32),
    "scarab-recs": ("scarab/scarab-recs.trace.xz", INT64),
    "w106": ("cloud_physics/w106.trace.xz", INT32),
    "sprite": ("lirs/sprite.trace.gz", TEXT),
    "multi2": ("lirs/multi2.trace.gz", TEXT),
    "multi3": ("lirs/multi3.trace.gz", TEXT),
    "2_pools": ("lirs/2_pools.trace.gz", TEXT),
}
TUNED_ON = ("web07", "orm-busy", "scarab-recs")


def keys_of(clone: str, name: str) -> Sequence[Hashable]:
    file, form = FILES[name]
    with unpacked(Path(clone, DIRECTORY, file)) as stream:
        content = stream.read()
    return [word for word in content.split() if word.isdigit()] if form == TEXT else array.array(form, content)


@functools.cache
def load(clone: str, name: str, requests: int, has_mixed_sizes: bool) -> Trace:
    """Mixed sizes lie between 40 and 4,000 bytes, evenly on a logarithmic scale. Each key keeps its size."""
    keys = keys_of(clone, name)[:requests]
    if not has_mixed_sizes:
        return Trace(zip(keys, itertools.repeat(VALUE_BYTES)))
    generator = random.Random(1)
    sizes = {key: round(40 * 100 ** generator.random()) for key in dict.fromkeys(keys)}
    return Trace((key, sizes[key]) for key in keys)
