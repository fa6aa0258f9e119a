"""What the rows of large hosts share."""
import statistics
from collections.abc import Sequence
from typing import NamedTuple

from ...compare.run import Run

CORES = (16, 64)  # of the hosts whose default shards the rows measure


class Setting(NamedTuple):
    run: Run
    earlier: str  # a folder with `cobnut` and `cores` of another version, or empty


def median_ratio(figures: Sequence[float], bases: Sequence[float]) -> float:
    """Compares the figures of the same turn, since the speed of a shared machine drifts."""
    return statistics.median(figure / base for figure, base in zip(figures, bases))
