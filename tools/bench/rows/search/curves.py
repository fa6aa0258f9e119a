"""Recall against CPU time: reads the cost at a given recall from a curve, and draws curves as SVG."""
import itertools
import math
from collections.abc import Sequence
from typing import NamedTuple

from ...report import line_plot
from ...report.figures import NONE


class Point(NamedTuple):
    us: float
    recall: float  # percent


Curve = Sequence[Point]  # by rising ef


def cost_at(curve: Curve, recall: float) -> float:
    """Follows the plot's straight lines. NONE if the curve ends below that recall."""
    if curve[0].recall >= recall:
        return curve[0].us
    for low, high in itertools.pairwise(curve):
        if high.recall >= recall:
            return low.us * math.pow(high.us / low.us, (recall - low.recall) / (high.recall - low.recall))
    return NONE


def draw(title: str, names: Sequence[str], curves: Sequence[Curve]) -> str:
    note = "µs of CPU for each query, on a logarithmic scale. Up and left is better."
    return line_plot.draw(title, note, names, curves)
