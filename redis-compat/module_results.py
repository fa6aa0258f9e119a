"""One section of RESULTS.md: the counts of module_suites.py, and the missing tests grouped by their reason."""

import collections
import re
from collections.abc import Sequence
from pathlib import Path

import suite
import table

RESULTS = Path(table.RESULTS["external"])
HEAD = """
These are [the suites of other projects](README.md#json-bloom-filters-and-search). Those of valkey-search are recorded
replies of Redis Stack. "tests" counts all that were run. A test ends at its first difference, and is listed under that
one. Reasons are edited here, and an update keeps them.

| suite | passed | tests | missing |
|---|---|---|---|
"""
UNEXPLAINED = "**Not explained.**"
GROUP = re.compile(r"\| (.+) \| (`.+) \|$")
TEST = re.compile(r"`(.+?)`(?: × (\d+))?")


def row_of(outcome: suite.Outcome) -> table.Row:
    return table.row_of(outcome.unit, outcome.passed, outcome.passed + outcome.failed_times)


def split_results() -> tuple[str, str, str]:
    """The text before this section, its body, and the text after it."""
    before, _, rest = RESULTS.read_text(encoding="utf-8").partition(table.MODULES_HEADING)
    body, heading, after = rest.partition(table.BY_HAND_HEADING)
    return before, body, heading + after


def read() -> dict[str, table.Row]:
    rows = {}
    for line in split_results()[1].splitlines():
        if found := table.ROW.match(line):
            rows[found[1]] = table.Row(found[1], int(found[2]), int(found[3]), [])
        elif line.startswith("### "):
            current = rows[line[4:]]
        elif found := GROUP.match(line):
            tests = [test for test, times in TEST.findall(found[2]) for _ in range(int(times or 1))]
            current.missing += tests
            current.reasons.update(dict.fromkeys(tests, found[1]))
    return rows


def complaints(row: table.Row, known: table.Row) -> list[str]:
    """A missing test without a reason stays among them after an update."""
    before = collections.Counter(known.missing)
    texts = [test for test, times in collections.Counter(row.missing).items()
             if known.reasons.get(test, UNEXPLAINED) == UNEXPLAINED or times > before[test]]
    if row.reference < known.reference:
        texts.append(f"only {row.reference} of {known.reference} tests have run")
    return [f"{row.name}: {text}" for text in texts]


def differences(row: table.Row) -> str:
    groups: dict[str, list[str]] = {reason: [] for reason in [UNEXPLAINED, *row.reasons.values()]}
    for test, times in collections.Counter(row.missing).items():
        groups[row.reasons.get(test, UNEXPLAINED)].append(f"`{test}` × {times}" if times > 1 else f"`{test}`")
    lines = [f"| {reason} | {', '.join(tests)} |\n" for reason, tests in groups.items() if tests]
    return f"\n### {row.name}\n\n| why | missing |\n|---|---|\n{''.join(lines)}"


def write(rows: Sequence[table.Row]) -> None:
    before, _, after = split_results()
    parts = [before, table.MODULES_HEADING, HEAD]
    parts += [f"| {row.name} | {row.passed} | {row.reference} | {len(row.missing)} |\n" for row in rows]
    parts += [differences(row) for row in rows if row.missing]
    RESULTS.write_text("".join(parts) + after, encoding="utf-8")
