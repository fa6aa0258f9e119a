"""Writes a comparison into the manual: the plot, and the marked tables of README.md and of the benchmarks."""
import statistics
import textwrap
from collections.abc import Iterable
from pathlib import Path

from . import plot
from .figures import Comparison, Limits, Scaling, rounded
from .report import verdict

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


def judged(figure: float, limits: Limits, better: str) -> str:
    """The cells of the limits and of the verdict."""
    sign = 1 if better == "lower" else -1
    return f"{limits.must:g} | {limits.aim:g} | {verdict(sign * figure, sign * limits.must, sign * limits.aim)}"


def targets(comparison: Comparison) -> str:
    """The figures that have limits."""
    lines = ["| target | in | Cobnut | must | aim | verdict |", "|---|---|--:|--:|--:|---|"]
    for metric in comparison.metrics:
        best = min if metric.better == "lower" else max
        for figure in metric.figures:
            if figure.limits is None:
                continue
            ours, *peers = figure.values
            value, unit = ours, metric.unit
            if figure.limits.is_ratio:
                value, unit = ours / best(peers), f"{metric.title}, as a ratio to the best peer"
            limits = judged(value, figure.limits, metric.better)
            lines.append(f"| {figure.case} | {unit} | {rounded(value)} | {limits} |")
    return "\n".join(lines)


def scaling_table(scaling: Scaling) -> str:
    """A machine with one core has no ratios."""
    counts = [f"{count} thread{'s' * (count > 1)}" for count in scaling.threads]
    lines = [f"| commands per second | {' | '.join(counts)} | two against one | must | aim | verdict |",
             "|---|" + "--:|" * (len(counts) + 3) + "---|"]
    for figure in scaling.figures:
        gain = figure.values[1] / figure.values[0] if len(counts) > 1 else None
        limits = judged(gain, figure.limits, "higher") if gain is not None and figure.limits else " |  | "
        lines.append(f"| {figure.case} | {' | '.join(map(rounded, figure.values))} | "
                     f"{'' if gain is None else rounded(gain)} | {limits} |")
    if scaling.handover_ns:
        times = scaling.handover_ns
        least, median, most = map(rounded, (min(times), statistics.median(times), max(times)))
        lines.append(f"\nA cache line took {median} ns from one core to another ({least} to {most} during the run).")
    return "\n".join(lines)


def cores(comparison: Comparison) -> str:
    return (f"{scaling_table(comparison.scaling)}\n\nMedians of interleaved runs on {comparison.machine}.\n\n"
            f"    {comparison.command}")


def details(comparison: Comparison) -> str:
    """Every figure, in a table for each metric, and then the targets."""
    tables = [table(metric.legend(), comparison.servers,
                    [(figure.case, figure.values) for figure in metric.figures]) for metric in comparison.metrics]
    return "\n\n".join([*tables, targets(comparison), caption(comparison)])


TABLES = {"README.md": summary, "docs/BENCHMARKS.md": details, "docs/BENCHMARKS_CORES.md": cores}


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
