"""The result of `make bench BENCH="--compare ..."`, as the tables and the plot read it."""
import math
from collections.abc import Sequence
from typing import NamedTuple

NONE = math.nan
MOST, LEAST = math.inf, -math.inf


class Limits(NamedTuple):
    """What Cobnut must reach, and what it aims at. If the aim is above the must, more is better."""
    must: float
    aim: float  # MOST or LEAST: there is only a must
    is_ratio: bool = True  # to the best of the other figures


def at_most(value: float) -> Limits:
    return Limits(value, LEAST, is_ratio=False)


def at_least(value: float) -> Limits:
    return Limits(value, MOST, is_ratio=False)


class Figure(NamedTuple):
    case: str  # such as "GET, no pipeline"
    values: Sequence[float]  # one for each column; NONE where a server lacks the feature
    limits: Limits | None = None
    in_plot: bool = False


class Table(NamedTuple):
    name: str  # in the mark that gives its place in the manual; empty if it has no mark of its own
    heading: str  # the unit, if all figures have the same
    figures: list[Figure]
    columns: Sequence[str] = ()  # by default the servers
    title: str = ""  # in the plot
    picture: str = ""  # a plot of its own, as SVG. Its file is named after the table

    def plotted(self) -> list[Figure]:
        return [figure for figure in self.figures if figure.in_plot]


class Result(NamedTuple):
    table: Table
    targets: list[Figure]  # these go only to the terminal


class Comparison(NamedTuple):
    servers: list[str]  # names with versions; Cobnut is the first
    tables: list[Table]
    load: str  # a sentence about the default load
    machine: str
    command: str
    is_whole: bool = True  # False: it has only the tables of the section on several cores


def relative(values: Sequence[float]) -> list[float]:
    """Ratios to the last value. For a baseline, such as a plain GET, whose own cost stands in another table."""
    return [value / values[-1] for value in values]


def rounded(value: float) -> str:
    """Three significant digits and at most two decimals: more would show only noise."""
    if math.isnan(value):
        return ""
    if value >= 10_000:
        return f"{round(value, 2 - math.floor(math.log10(value))):,.0f}"
    decimals = 2 if abs(value) < 9.995 else 1 if abs(value) < 99.95 else 0
    return f"{value:,.{decimals}f}"
