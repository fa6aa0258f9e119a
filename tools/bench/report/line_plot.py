"""Draws one line for each server as SVG: percentages over a logarithmic scale."""
import itertools
import math
from collections.abc import Iterator, Sequence

from . import plot

# In pixels.
HEIGHT = 380
LEFT, RIGHT, TOP, BOTTOM = 64, plot.WIDTH - 190, 64, HEIGHT - 56

COLOURS = ["#e08a2c", "#8a857b", "#4f8fc0", "#c8574f", "#9a72c4", "#4fa070", "#b8ad3c"]  # legible on light and on dark
STEPS_MAX = 8

Line = Sequence[tuple[float, float]]  # a positive amount and a percentage


class Axes:
    def __init__(self, points: Line) -> None:
        amounts, percents = zip(*points)
        self.amount_min, self.amount_max = min(amounts) / 1.25, max(amounts) * 1.25
        step = next(each for each in round_numbers() if max(percents) - min(percents) <= each * (STEPS_MAX - 1))
        top = math.ceil(max(percents) / step) * step
        self.percents = range(min(top - step, math.floor(min(percents) / step) * step), top + 1, step)

    def x(self, amount: float) -> float:
        return LEFT + (RIGHT - LEFT) * math.log(amount / self.amount_min, self.amount_max / self.amount_min)

    def y(self, percent: float) -> float:
        return TOP + (BOTTOM - TOP) * (self.percents[-1] - percent) / (self.percents[-1] - self.percents[0])

    def grid(self) -> Iterator[str]:
        amounts = [amount for amount in round_numbers() if self.amount_min <= amount <= self.amount_max]
        for amount in amounts:
            x = self.x(amount)
            yield f'<path d="M{x:.0f} {TOP}V{BOTTOM}" class="card"/>'
            if len(amounts) <= STEPS_MAX or str(amount).startswith("1"):
                yield f'<g text-anchor="middle">{plot.text(x, BOTTOM + 18, f"{amount:,}", "faint")}</g>'
        for percent in self.percents:
            yield f'<path d="M{LEFT} {self.y(percent):.0f}H{RIGHT}" class="card"/>'
            yield plot.text(plot.MARGIN, self.y(percent) + 4, f"{percent} %", "faint")


def round_numbers() -> Iterator[int]:
    return (digit * 10 ** power for power in range(7) for digit in (1, 2, 5))


def draw(title: str, note: str, names: Sequence[str], lines: Sequence[Line]) -> str:
    axes = Axes([point for line in lines for point in line])
    shapes = [plot.text(plot.MARGIN, 32, title, "title"), *axes.grid(), plot.text(LEFT, BOTTOM + 40, note)]
    for number, (name, line, colour) in enumerate(zip(names, lines, itertools.cycle(COLOURS))):
        places = [(axes.x(amount), axes.y(percent)) for amount, percent in line]
        legend = (RIGHT + 30, TOP + number * plot.BAR_PITCH)
        points = " ".join(f"{x:.1f},{y:.1f}" for x, y in places)
        shapes.append(f'<polyline points="{points}" fill="none" stroke="{colour}" stroke-width="2"/>')
        shapes += [f'<circle cx="{x:.1f}" cy="{y:.1f}" r="4" fill="{colour}"/>' for x, y in [*places, legend]]
        shapes.append(plot.text(legend[0] + 12, legend[1] + 4, name))
    return plot.card(title, HEIGHT, shapes)
