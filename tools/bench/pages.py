"""Writes a comparison into the manual: the plot, and the marked tables of README.md and docs/BENCHMARKS.md."""
import textwrap
from collections.abc import Iterable
from pathlib import Path

from . import plot
from .figures import Comparison, rounded

BEGIN, END = "<!-- comparison -->", "<!-- /comparison -->"
PLOT = "docs/comparison.svg"
COLUMNS = 130


def table(heading: str, servers: list[str], rows: Iterable[tuple[str, list[float]]]) -> str:
    lines = [f"| {heading} | {' | '.join(servers)} |", "|---|" + "--:|" * len(servers)]
    lines += [f"| {label} | {' | '.join(map(rounded, values))} |" for label, values in rows]
    return "\n".join(lines)


def caption(comparison: Comparison) -> str:
    return f"{textwrap.fill(comparison.conditions, COLUMNS)}\n\n    {comparison.command}"


def summary(comparison: Comparison) -> str:
    """The front page's table."""
    rows = [(f"{figure.case}: {metric.unit}", figure.values)
            for metric in comparison.metrics for figure in metric.figures if figure.in_readme]
    return f"{table('', comparison.servers, rows)}\n\n{caption(comparison)}"


def details(comparison: Comparison) -> str:
    """Every figure, in a table for each metric."""
    tables = [table(metric.legend(), comparison.servers,
                    [(figure.case, figure.values) for figure in metric.figures]) for metric in comparison.metrics]
    return "\n\n".join([*tables, caption(comparison)])


TABLES = {"README.md": summary, "docs/BENCHMARKS.md": details}


def around_marks(page: Path) -> tuple[str, str]:
    """The text before the marked part, and the text after it."""
    before, _, rest = page.read_text(encoding="utf-8").partition(BEGIN)
    _, end, after = rest.partition(END)
    if not end or BEGIN in rest:
        raise RuntimeError(f"{page} needs exactly one {BEGIN}, followed by {END}")
    return before, after


def write(comparison: Comparison, root: Path) -> list[str]:
    """Returns the names of the files. Writes none of them if a page lacks its marks."""
    texts = {PLOT: plot.draw(comparison)}
    for name, tables_of in TABLES.items():
        before, after = around_marks(root / name)
        texts[name] = f"{before}{BEGIN}\n{tables_of(comparison)}\n\n{END}{after}"
    for name, text in texts.items():
        (root / name).write_text(text, encoding="utf-8")
    return list(texts)
