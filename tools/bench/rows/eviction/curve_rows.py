"""What MEMORY CURVE predicts, beside real servers of those sizes."""
import contextlib
import math
from typing import NamedTuple

from ...compare.run import say
from ...kinds import Metered
from ...report.figures import NONE, Figure, Limits, Result, Table
from .setting import MIB, Replay, Setting, cache, limit_flags

FACTORS = {"1/4": 0.25, "1/2": 0.5, "the limit": 1, "2 times": 2, "4 times": 4}
ERROR_POINTS = Limits(2, 1, is_ratio=False)
WITH_TTL = Replay(seconds=15, ttl_seconds=5)  # for each half of the trace


class Case(NamedTuple):
    trace: str
    mib: int
    has_mixed_sizes: bool = False
    has_ttl: bool = False

    def __str__(self) -> str:
        return f"{self.trace}, {self.mib} MB{', mixed sizes' * self.has_mixed_sizes}{', TTL' * self.has_ttl}"


CASES = [Case("scarab-recs", 16), Case("orm-night", 6), Case("w106", 6), Case("orm-busy", 6, has_mixed_sizes=True),
         Case("scarab-recs", 16, has_mixed_sizes=True, has_ttl=True)]


def predicted_misses(server: Metered) -> list[float]:
    """In percent. NONE stands for a point that the server does not know yet."""
    points = server.ask("MEMORY", "CURVE")
    if not isinstance(points, list):
        raise RuntimeError(f"MEMORY CURVE failed: {points}")
    ratios = [dict(zip(point[::2], point[1::2]))[b"hit-ratio"] for point in points]
    return [NONE if ratio is None else 100 * (1 - float(ratio)) for ratio in ratios]


def predicted_and_measured(setting: Setting, case: Case) -> tuple[list[float], list[float]]:
    """The first half of the trace warms the servers, and the second half counts."""
    trace = setting.public_trace(case.trace, case.has_mixed_sizes)
    half, replay = trace.requests // 2, WITH_TTL if case.has_ttl else Replay()
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(cache(setting.run.ours, limit_flags(int(factor * case.mib * MIB))))
                   for factor in FACTORS.values()]
        predictor = servers[len(servers) // 2]
        setting.misses(trace, servers, replay, range(half))
        predictor.order("CONFIG", "RESETSTAT")
        measured = setting.misses(trace, servers, replay, range(half, trace.requests))
        predicted = predicted_misses(predictor)
    return predicted, measured


def curve(setting: Setting) -> Result:
    figures, targets = [], []
    for case in CASES:
        say(str(case))
        predicted, measured = predicted_and_measured(setting, case)
        figures += [Figure(f"{case}: predicted", predicted), Figure("measured", measured)]
        errors = [abs(one - other) for one, other in zip(predicted, measured) if not math.isnan(one)]
        targets.append(Figure(f"{case}: the largest error of {len(errors)} known points", [max(errors, default=NONE)],
                              ERROR_POINTS))
    return Result(Table("", "% of reads that miss", figures, list(FACTORS)), targets)
