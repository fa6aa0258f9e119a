"""Shows a comparison on the terminal, and writes it into the manual: the plot, and the marked tables.

A page marks a table's place with `<!-- figures: NAME -->` and `<!-- /figures -->`. The name `run` stands for the
load and the command, and `cores run` for those of the section that can be measured alone. Each of SECTIONS has
a run of its own, and is no part of a comparison. Targets and verdicts go only to the terminal.
"""
import math
import re
import textwrap
from collections.abc import Iterable, Sequence
from pathlib import Path

from tests.harness import ROOT

from . import plot
from .figures import Comparison, Figure, Limits, Table, rounded
from .judged import verdict

OVERVIEW = "docs/benchmarks/README.md"
PAGES = ("docs/benchmarks/core.md", "docs/benchmarks/features.md")
PLOT = "docs/benchmarks/comparison.svg"
BEGIN, END = "<!-- figures: {} -->", "<!-- /figures -->"
MARKED = re.compile(BEGIN.format("([a-z ]+)") + "(?:(?!<!--).)*" + END, re.DOTALL)
COLUMNS = 130
FOLLOWING, MIRROR, JSON_AND_BLOOM, POGOCACHE = "following", "mirror", "json and bloom", "pogocache"
SECTIONS = {FOLLOWING, MIRROR, JSON_AND_BLOOM, POGOCACHE}
# These rows guard against regressions. They help no user decide, so they go only to the terminal.
UNLISTED_ROWS = {"costs_instructions", "costs_scripts", "eviction_instructions", "hosts_asking", "hosts_features",
                 "hosts_threads", "search_growth", "search_others"}


def marks_of(rows: Iterable[str]) -> list[str]:
    """Returns the names of the marks that a page needs for these rows."""
    return [row.replace("_", " ") for row in rows if row not in UNLISTED_ROWS]


def markdown(table: Table, servers: Sequence[str]) -> str:
    columns = table.columns or servers
    lines = [f"| {table.heading} | {' | '.join(columns)} |", "|---|" + "--:|" * len(columns)]
    lines += [f"| {figure.case} | {' | '.join(map(rounded, figure.values))} |" for figure in table.figures]
    return "\n".join(lines)


def on_other_machine(machine: str) -> str:
    """Returns " on MACHINE" for a caption, or nothing if OVERVIEW already names this machine for all results."""
    overview = " ".join(Path(ROOT, OVERVIEW).read_text(encoding="utf-8").split())
    return "" if f"all results are from {machine}." in overview else f" on {machine}"


def origin(subject: str, machine: str, command: str) -> str:
    text = f"{subject} are from one run of this command{on_other_machine(machine)}:"
    return f"{textwrap.fill(text, COLUMNS)}\n\n    {command}"


def caption(comparison: Comparison) -> str:
    return origin(f"{comparison.load} Except for those of several cores, all figures", comparison.machine,
                  comparison.command)


def cores_caption(comparison: Comparison) -> str:
    return origin("The figures of this section", comparison.machine, comparison.command)


def judged(table: Table, figure: Figure, limits: Limits) -> str:
    sign = -1 if limits.aim > limits.must else 1
    value, *others = figure.values
    if limits.is_ratio:
        value /= min(others) if sign > 0 else max(others)
    cells = [figure.case, table.heading + ", as a ratio to the best peer" * limits.is_ratio, rounded(value),
             f"{limits.must:g}", f"{limits.aim:g}" * math.isfinite(limits.aim),
             verdict(sign * value, sign * limits.must, sign * limits.aim)]
    return f"| {' | '.join(cells)} |"


def targets(tables: Sequence[Table]) -> str:
    """The figures that have limits."""
    lines = ["| target | in | Cobnut | must | aim | verdict |", "|---|---|--:|--:|--:|---|"]
    lines += [judged(table, figure, figure.limits) for table in tables for figure in table.figures if figure.limits]
    return "\n".join(lines)


def for_terminal(tables: Sequence[Table], servers: Sequence[str] = ()) -> str:
    return "\n\n".join([*(markdown(table, servers) for table in tables), targets(tables)])


def filled(text: str, parts: dict[str, str]) -> str:
    def fill(mark: re.Match[str]) -> str:
        return f"{BEGIN.format(mark[1])}\n{parts[mark[1]]}\n\n{END}" if mark[1] in parts else mark[0]

    return MARKED.sub(fill, text)


def write_part(page: Path, name: str, part: str) -> None:
    text = page.read_text(encoding="utf-8")
    if MARKED.findall(text).count(name) != 1:
        raise RuntimeError(f"{page} needs one {BEGIN.format(name)} with its {END}")
    page.write_text(filled(text, {name: part}), encoding="utf-8")


def write_row(page: Path, row: str, parts: Sequence[str], machine: str, command: str) -> None:
    """Writes a row that has a place and a run of its own."""
    source = textwrap.fill(f"From `{command}`{on_other_machine(machine)}.", COLUMNS, break_on_hyphens=False)
    write_part(page, row.replace("_", " "), "\n\n".join([*parts, source]))


def write_section(name: str, tables: Sequence[Table], machine: str, command: str, root: Path) -> str:
    """Writes one of SECTIONS. Returns the name of the file."""
    part = "\n\n".join([origin("The figures of this section", machine, command),
                        *(markdown(table, ()) for table in tables)])
    write_part(root / PAGES[1], name, part)
    return PAGES[1]


def write(comparison: Comparison, root: Path) -> list[str]:
    """Returns the names of the files. Writes none of them unless each named table has exactly one place.

    A comparison that is not whole leaves the other tables and the plot as they are.
    """
    parts = {table.name: markdown(table, comparison.servers) for table in comparison.tables if table.name}
    parts["cores run"] = cores_caption(comparison)
    if comparison.is_whole:
        parts["run"] = caption(comparison)
    texts = {name: (root / name).read_text(encoding="utf-8") for name in PAGES}
    marks = [mark for text in texts.values() for mark in MARKED.findall(text) if comparison.is_whole or mark in parts]
    if wrong := sorted(name for name in {*marks, *parts} - SECTIONS if marks.count(name) != (name in parts)):
        raise RuntimeError(f"{' and '.join(PAGES)} need one {BEGIN.format('NAME')} with its {END} for each table, "
                           f"and no others; check: {', '.join(wrong)}")
    texts = {name: filled(text, parts) for name, text in texts.items() if comparison.is_whole or name == PAGES[0]}
    if comparison.is_whole:
        texts[PLOT] = plot.draw(comparison)
    texts |= {f"docs/benchmarks/{table.name.replace(' ', '_')}.svg": table.picture
              for table in comparison.tables if table.picture}
    for name, text in texts.items():
        (root / name).write_text(text, encoding="utf-8")
    return list(texts)
