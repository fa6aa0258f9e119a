"""Draws many ratios as SVG, sorted. Each is a thin bar from the line of 1, on a logarithmic scale."""
import math
from collections.abc import Sequence
from html import escape

from . import plot
from .figures import rounded

# In pixels.
HEIGHT = 400
LEFT, RIGHT, TOP, BOTTOM = 64, plot.WIDTH - plot.MARGIN, 60, HEIGHT - 48


def draw(title: str, note: str, ratios: Sequence[tuple[float, str]]) -> str:
    """Each ratio has a name, which a browser shows when the pointer is on its bar."""
    bars = sorted(ratios)
    low, high = min(-1, math.floor(math.log2(bars[0][0]))), max(1, math.ceil(math.log2(bars[-1][0])))

    def y(ratio: float) -> float:
        return TOP + (BOTTOM - TOP) * (high - math.log2(ratio)) / (high - low)

    shapes = [plot.text(plot.MARGIN, 32, title, "title"), plot.text(LEFT, BOTTOM + 30, note)]
    for power in range(low, high + 1):
        label = f"1/{2 ** -power}" if power < 0 else str(2 ** power)
        shapes.append(f'<path d="M{LEFT} {y(2 ** power):.0f}H{RIGHT}" class="card"/>')
        shapes.append(plot.text(plot.MARGIN, y(2 ** power) + 4, label, "faint" if power else "strong"))
    width = (RIGHT - LEFT) / len(bars)
    shapes.append('<g shape-rendering="crispEdges">')
    for number, (ratio, name) in enumerate(bars):
        shapes.append(f'<rect x="{LEFT + number * width:.2f}" y="{y(max(ratio, 1)):.1f}" width="{width + 0.02:.2f}" '
                      f'height="{abs(y(ratio) - y(1)):.1f}" class="{"peer" if ratio > 1 else "ours"}">'
                      f"<title>{rounded(ratio)}: {escape(name)}</title></rect>")
    shapes.append("</g>")
    behind = sum(ratio > 1 for ratio, _ in bars)
    shapes.append(plot.text(LEFT, y(1) - 6, f"{len(bars) - behind} ahead", "strong"))
    shapes.append(f'<g text-anchor="end">{plot.text(RIGHT, y(1 / 2) + 16, f"{behind} behind", "strong")}</g>')
    return plot.card(title, HEIGHT, shapes)
