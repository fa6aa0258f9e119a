"""Draws latency over its percentiles as SVG: a chart for each case, with a line for each server.

Both axes are logarithmic, and all charts share them. A step to the right adds a nine to the percentile.
"""
import itertools
import math
from collections.abc import Iterator, Mapping, Sequence

from . import plot
from .line_plot import COLOURS

PERCENTILES = (50, 70, 80, 90, 95, 97, 98, 99, 99.5, 99.7, 99.8, 99.9)
LABELLED = (50, 90, 99, 99.9)
COLUMNS = 3

# In pixels.
LEFT, TOP = 78, 76
CHART_WIDTH, CHART_HEIGHT = 228, 180
COLUMN_PITCH, ROW_PITCH, LEGEND_PITCH = 272, 240, 130

Line = Sequence[float]  # ms at each of PERCENTILES


def chart(case: str, lines: Sequence[Line], left: int, top: int, powers: range) -> Iterator[str]:
    def x(percentile: float) -> float:
        first, last = 100 - PERCENTILES[0], 100 - PERCENTILES[-1]
        return left + CHART_WIDTH * math.log((100 - percentile) / first, last / first)

    def y(ms: float) -> float:
        return top + CHART_HEIGHT * (powers[-1] - math.log10(ms)) / (len(powers) - 1)

    yield plot.text(left, top - 10, case, "strong")
    for each in LABELLED:
        yield f'<path d="M{x(each):.0f} {top}v{CHART_HEIGHT}" class="card"/>'
        yield f'<g text-anchor="middle">{plot.text(x(each), top + CHART_HEIGHT + 18, f"p{each}", "faint")}</g>'
    for ms in (10.0 ** power for power in powers):
        yield f'<path d="M{left} {y(ms):.0f}h{CHART_WIDTH}" class="card"/>'
        if left == LEFT:
            yield f'<g text-anchor="end">{plot.text(left - 8, y(ms) + 4, f"{ms:,g} ms", "faint")}</g>'
    for line, colour in reversed(list(zip(lines, itertools.cycle(COLOURS)))):  # the first lies on top
        points = " ".join(f"{x(each):.1f},{y(ms):.1f}" for each, ms in zip(PERCENTILES, line))
        yield f'<polyline points="{points}" fill="none" stroke="{colour}" stroke-width="2"/>'


def draw(title: str, names: Sequence[str], cases: Mapping[str, Sequence[Line]]) -> str:
    logs = [math.log10(ms) for lines in cases.values() for line in lines for ms in line]
    powers = range(math.floor(min(logs)), math.floor(max(logs)) + 2)
    shapes = [plot.text(plot.MARGIN, 32, title, "title")]
    for number, (name, colour) in enumerate(zip(names, itertools.cycle(COLOURS))):
        left = plot.WIDTH - (len(names) - number) * LEGEND_PITCH
        shapes += [f'<circle cx="{left}" cy="28" r="4" fill="{colour}"/>', plot.text(left + 10, 32, name)]
    for number, (case, lines) in enumerate(cases.items()):
        row, column = divmod(number, COLUMNS)
        shapes += chart(case, lines, LEFT + column * COLUMN_PITCH, TOP + row * ROW_PITCH, powers)
    return plot.card(title, TOP + math.ceil(len(cases) / COLUMNS) * ROW_PITCH - plot.MARGIN, shapes)
