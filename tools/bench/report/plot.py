"""Draws a comparison as SVG: a row of bar charts for each table that has marked figures, and a chart for each case.

Bars begin at zero. Each chart has its own scale, because a pipeline changes the figures tenfold. The picture brings its
own background, so it is legible on any page, and it follows the reader's choice of light or dark.
"""
import textwrap
from collections.abc import Iterator
from html import escape

from .figures import Comparison, Figure, Table, rounded

# In pixels.
WIDTH = 880
MARGIN = 20
NAMES_WIDTH = 108
LABEL_WIDTH = 84  # after the longest bar, for its value
HEADINGS_HEIGHT = 48  # the title and the cases
BAR_HEIGHT, BAR_PITCH = 15, 20
ROW_GAP = 16
NOTE_PITCH = 16

NOTE_COLUMNS = 128  # characters of the widest common font that fit into a line

# The colours are the console's.
STYLE = """
text { font: 13px system-ui, sans-serif; fill: #211e1a }
.title { font-size: 15px; font-weight: 700 }
.strong { font-weight: 700 }
.faint { font-size: 12px; font-weight: 400; fill: #6b655b }
.card { fill: #fff; stroke: #e4e0d8 }
.ours { fill: #e08a2c }
.peer { fill: #b5aea2 }
@media (prefers-color-scheme: dark) {
  text { fill: #ebe9e4 }
  .faint { fill: #9da0a6 }
  .card { fill: #1c1e21; stroke: #2f3237 }
  .ours { fill: #f0a44e }
  .peer { fill: #656a73 }
}
"""


def text(x: float, y: float, content: str, style: str = "") -> str:
    attribute = f' class="{style}"' if style else ""
    return f'<text x="{x:.0f}" y="{y:.0f}"{attribute}>{escape(content)}</text>'


def bar_top(row_top: float, server: int) -> float:
    return row_top + HEADINGS_HEIGHT + server * BAR_PITCH


def baseline(row_top: float, server: int) -> float:
    """Where the text beside a bar stands."""
    return bar_top(row_top, server) + BAR_HEIGHT - 3


def chart(figure: Figure, left: float, top: float, width: float) -> Iterator[str]:
    yield text(left, top + HEADINGS_HEIGHT - 8, figure.case, "faint")
    scale = (width - LABEL_WIDTH) / (max(figure.values) or 1)
    for server, value in enumerate(figure.values):
        length = value * scale
        yield (f'<rect x="{left:.0f}" y="{bar_top(top, server):.0f}" width="{length:.1f}" height="{BAR_HEIGHT}" rx="2" '
               f'class="{"peer" if server else "ours"}"/>')
        yield text(left + length + 5, baseline(top, server), rounded(value))


def row(table: Table, servers: list[str], top: float) -> Iterator[str]:
    yield (f'<text x="{MARGIN}" y="{top + 16:.0f}" class="title">{escape(table.title)}'
           f'<tspan dx="10" class="faint">{escape(table.heading)}</tspan></text>')
    for server, name in enumerate(servers):
        yield text(MARGIN, baseline(top, server), name, "" if server else "strong")
    figures = table.plotted()
    width = (WIDTH - 2 * MARGIN - NAMES_WIDTH) / len(figures)
    for column, figure in enumerate(figures):
        yield from chart(figure, MARGIN + NAMES_WIDTH + column * width, top, width)


def draw(comparison: Comparison) -> str:
    shapes: list[str] = []
    y = MARGIN - 4
    for table in filter(Table.plotted, comparison.tables):
        shapes += row(table, comparison.servers, y)
        y += HEADINGS_HEIGHT + len(comparison.servers) * BAR_PITCH + ROW_GAP
    note = f"{comparison.load} Measured on {comparison.machine}. Each chart has its own scale, from zero."
    for line in textwrap.wrap(note, NOTE_COLUMNS):
        shapes.append(text(MARGIN, y + 8, line, "faint"))
        y += NOTE_PITCH
    return card(", ".join(comparison.servers), y + MARGIN - 8, shapes)


def card(title: str, height: int, shapes: list[str]) -> str:
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}">',
        f"<title>{escape(title)}</title>",
        f"<style>{STYLE}</style>",
        f'<rect x="0.5" y="0.5" width="{WIDTH - 1}" height="{height - 1}" rx="10" class="card"/>',
        *shapes,
        "</svg>\n"])
