"""The result of `make bench BENCH="--compare ..."`, as the tables and the plot read it."""
import math
from collections.abc import Sequence
from typing import NamedTuple


class Limits(NamedTuple):
    """What Cobnut must reach, and what it aims at."""
    must: float
    aim: float
    is_ratio: bool = True  # to the best of the other figures


class Figure(NamedTuple):
    case: str  # such as "GET, no pipeline"
    values: list[float]  # one for each server
    in_plot: bool = True
    in_readme: bool = False
    limits: Limits | None = None


class Metric(NamedTuple):
    title: str
    unit: str
    better: str  # "lower", "higher", or "" if neither is
    figures: list[Figure]

    def legend(self) -> str:
        return f"{self.unit}, {self.better} is better" if self.better else self.unit

    def plotted(self) -> list[Figure]:
        return [figure for figure in self.figures if figure.in_plot]


class Scaling(NamedTuple):
    threads: list[int]  # rising from 1
    figures: list[Figure]  # commands per second, for each number of threads
    handover_ns: Sequence[float] = ()  # of a cache line between two cores, at several times of the run


class Comparison(NamedTuple):
    servers: list[str]  # names with versions; Cobnut is the first
    metrics: list[Metric]
    conditions: str  # sentences that name the load and the machine
    command: str
    scaling: Scaling
    machine: str


def rounded(value: float) -> str:
    """Three significant digits and at most two decimals: more would show only noise."""
    if value >= 10_000:
        return f"{round(value, 2 - math.floor(math.log10(value))):,.0f}"
    decimals = 2 if value < 9.995 else 1 if value < 99.95 else 0
    return f"{value:,.{decimals}f}"
