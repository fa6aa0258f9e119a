"""Recall against CPU time: reads the cost at a given recall from a curve, and draws curves as SVG."""
import itertools
import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from .. import plot
from ..figures import NONE

# In pixels.
HEIGHT = 380
LEFT, RIGHT, TOP, BOTTOM = 64, plot.WIDTH - 190, 64, HEIGHT - 56

COLOURS = ["#e08a2c", "#8a857b", "#4f8fc0"]  # legible on light and on dark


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


class Axes:
    def __init__(self, points: Sequence[Point]) -> None:
        costs, recalls = zip(*points)
        self.us_min, self.us_max = min(costs) / 1.25, max(costs) * 1.25
        self.recall_step = next(step for step in (1, 2, 5, 10, 20) if 100 - 7 * step <= min(recalls))
        self.recall_min = int(min(99, *recalls)) // self.recall_step * self.recall_step

    def x(self, us: float) -> float:
        return LEFT + (RIGHT - LEFT) * math.log(us / self.us_min, self.us_max / self.us_min)

    def y(self, recall: float) -> float:
        return TOP + (BOTTOM - TOP) * (100 - recall) / (100 - self.recall_min)

    def grid(self) -> Iterator[str]:
        for us in (digit * 10 ** power for power in range(7) for digit in (1, 2, 5)):
            if self.us_min <= us <= self.us_max:
                yield f'<path d="M{self.x(us):.0f} {TOP}V{BOTTOM}" class="card"/>'
                yield f'<g text-anchor="middle">{plot.text(self.x(us), BOTTOM + 18, f"{us:,}", "faint")}</g>'
        for recall in range(self.recall_min, 101, self.recall_step):
            yield f'<path d="M{LEFT} {self.y(recall):.0f}H{RIGHT}" class="card"/>'
            yield plot.text(plot.MARGIN, self.y(recall) + 4, f"{recall} %", "faint")


def draw(title: str, names: Sequence[str], curves: Sequence[Curve]) -> str:
    axes = Axes([point for curve in curves for point in curve])
    shapes = [plot.text(plot.MARGIN, 32, title, "title"), *axes.grid(),
              plot.text(LEFT, BOTTOM + 40, "µs of CPU for each query, on a logarithmic scale. Up and left is better.")]
    for number, (name, curve, colour) in enumerate(zip(names, curves, COLOURS)):
        places = [(axes.x(us), axes.y(recall)) for us, recall in curve]
        legend = (RIGHT + 30, TOP + number * plot.BAR_PITCH)
        line = " ".join(f"{x:.1f},{y:.1f}" for x, y in places)
        shapes.append(f'<polyline points="{line}" fill="none" stroke="{colour}" stroke-width="2"/>')
        shapes += [f'<circle cx="{x:.1f}" cy="{y:.1f}" r="4" fill="{colour}"/>' for x, y in [*places, legend]]
        shapes.append(plot.text(legend[0] + 12, legend[1] + 4, name))
    return plot.card(title, HEIGHT, shapes)
