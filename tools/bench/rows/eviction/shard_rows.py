"""The misses with hash tags and with few large values, beside those of a server with one shard."""
import functools
import itertools
import math
import random
from typing import NamedTuple

from ...compare.run import say
from ...report.figures import NONE, Figure, Limits, Result, Table, at_most
from .curve_rows import ERROR_POINTS, FACTORS, predicted_misses
from .setting import MIB, Replay, Setting, cache, limit_flags
from .trace import Trace

THREADS = (1, 2, 16, 64)
CURVE_THREADS, CURVE_FACTORS = 16, ("1/2", "2 times")
FEW_KEYS_ERROR_POINTS = Limits(5, 2, is_ratio=False)  # the sample of 100 keys has only 50


class Load(NamedTuple):
    """Popularity follows Zipf's law. There are five times as many keys as fit."""
    tags: int
    mib: int = 32
    value_bytes: int = 1000
    requests: int = 450_000


LOADS = {"1 tag": Load(1), "10 tags": Load(10), "1,000 tags": Load(1000),
         "100 large values": Load(0, 64, 600_000, 6000)}


@functools.cache
def trace_of(keys: int, value_bytes: int, requests: int) -> Trace:
    weights = list(itertools.accumulate(rank ** -0.9 for rank in range(1, keys + 1)))
    return Trace((key, value_bytes) for key in random.Random(1).choices(range(keys), cum_weights=weights, k=requests))


def measured_and_predicted(setting: Setting, load: Load, threads: int, *flags: object,
                           factor: float = 1) -> tuple[float, list[float]]:
    """A third of the requests fills the cache with keys without tags, a third warms it, and a third counts."""
    trace = trace_of(5 * load.mib * MIB // load.value_bytes, load.value_bytes, setting.run.amount(load.requests))
    third, replay = trace.requests // 3, Replay(connections=threads, tags=load.tags)
    with cache(setting.run.ours, [*limit_flags(int(factor * load.mib * MIB)), *flags], threads) as server:
        setting.misses(trace, [server], Replay(connections=threads), range(third))
        setting.misses(trace, [server], replay, range(third, 2 * third))
        server.order("CONFIG", "RESETSTAT")
        return setting.misses(trace, [server], replay, range(2 * third, trace.requests))[0], predicted_misses(server)


def shards(setting: Setting) -> Result:
    figures, targets = [], []
    for case, load in LOADS.items():
        say(case)
        alone, _ = measured_and_predicted(setting, load, 1, "--shards", 1)
        misses = [measured_and_predicted(setting, load, threads)[0] for threads in THREADS]
        figures.append(Figure(case, [alone, *misses]))
        targets.append(Figure(f"{case}: points more misses than with one shard", [max(misses) - alone],
                              at_most(round(max(1, 0.03 * alone), 2))))
    columns = ["one shard", *(f"{threads} thread{'s' * (threads > 1)}" for threads in THREADS)]
    return Result(Table("", "% of reads that miss", figures, columns), targets)


def curve(setting: Setting) -> Result:
    figures, targets = [], []
    for case, load in LOADS.items():
        say(case)
        points = dict(zip(FACTORS, measured_and_predicted(setting, load, CURVE_THREADS)[1]))
        predicted = [points[name] for name in CURVE_FACTORS]
        measured = [measured_and_predicted(setting, load, CURVE_THREADS, factor=FACTORS[name])[0]
                    for name in CURVE_FACTORS]
        figures += [Figure(f"{case}: predicted", predicted), Figure("measured", measured)]
        errors = [abs(one - other) for one, other in zip(predicted, measured) if not math.isnan(one)]
        targets.append(Figure(f"{case}: the largest error of {len(errors)} known points", [max(errors, default=NONE)],
                              ERROR_POINTS if load.tags else FEW_KEYS_ERROR_POINTS))
    return Result(Table("", "% of reads that miss", figures, list(CURVE_FACTORS)), targets)
