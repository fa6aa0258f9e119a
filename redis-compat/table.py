"""The texts that the runner reads and writes: reference names, results, the closing table."""

import collections
import os
import re
from pathlib import Path
from typing import Counter, Dict

HERE = os.path.dirname(os.path.abspath(__file__))

# What the real server passes, wherever the suite runs.
REFERENCE = os.path.join(HERE, "reference", "valkey-8.1.1.txt")
SPAWN_REFERENCE = os.path.join(HERE, "reference", "spawn.txt")  # of units that have none above
CLUSTER_REFERENCE = os.path.join(HERE, "reference", "cluster.txt")

RESULTS = {"external": os.path.join(HERE, "RESULTS.md"), "spawn": os.path.join(HERE, "RESULTS_SPAWN.md"),
           "cluster": os.path.join(HERE, "RESULTS_CLUSTER.md")}
RESULTS_HEADS = {"external": """\
# Results of Valkey's test suite

Written by `make compat UPDATE=yes`; [README.md](README.md) says what is run and how to read this. "reference" counts
the tests that the real server passes, "passed" those of them that Cobnut passes, and the missing ones follow by name.
""", "spawn": """\
# Results of the units that start servers themselves

Written by `make compat MODE=spawn UPDATE=yes`, and read as [RESULTS.md](RESULTS.md). Most are about replication: there
master and replicas are all Cobnut. [README.md](README.md#servers-that-the-suite-starts) says why tests are missing.
""", "cluster": """\
# Results of the units about clusters

Written by `make compat MODE=cluster UPDATE=yes`, and read as [RESULTS.md](RESULTS.md). All nodes are Cobnut. A reason
that is added after the name of a missing test stays there until the test passes.
"""}
MODULES_HEADING = "\n## JSON, Bloom filters and search\n"  # The section that module_results.py writes.
BY_HAND_HEADING = "\n## Suites that are run by hand\n"  # The last section, which an update keeps.

ROW = re.compile(r"\| (\S+) \| (\d+) \| (\d+) \| (\d+) \|$")
MISSING = re.compile(r"- `(.*?)`(: .*)?$")


class Row:
    """One unit or client: what was passed, and which of the reference are missing by name."""

    def __init__(self, name, passed, reference, missing):
        self.name = name
        self.passed = passed  # of the reference
        self.reference = reference
        self.missing = missing  # names, one for each time that it is missing
        self.reasons = {}  # what follows these names in the results


def read_reference(path: str = REFERENCE) -> Dict[str, Counter[str]]:
    """{unit: Counter of names}, in the file's order."""
    units: Dict[str, Counter[str]] = {}
    unit = ""
    with open(path, encoding="utf-8") as file:
        for line in file.read().splitlines():
            if line.startswith("  "):
                units[unit][line[2:]] += 1
            elif line and not line.startswith("#"):
                unit = line
                units[unit] = collections.Counter()
    return units


def row_of(unit, passed, reference):
    missing = reference - passed
    return Row(unit, sum(reference.values()) - sum(missing.values()), sum(reference.values()),
               list(missing.elements()))


def closing_table(rows):
    width = max(len(row.name) for row in rows + [Row("suite or client", 0, 0, [])])
    lines = [f"{'suite or client':<{width}}  passed  reference  missing by name"]
    for row in rows:
        lines.append(f"{row.name:<{width}}  {row.passed:>6}  {row.reference:>9}  {len(row.missing):>7}")
    total = [sum(row.passed for row in rows), sum(row.reference for row in rows),
             sum(len(row.missing) for row in rows)]
    lines.append(f"{'all':<{width}}  {total[0]:>6}  {total[1]:>9}  {total[2]:>7}")
    for row in rows:
        if row.missing:
            lines.append(f"\nmissing of {row.name}:")
            lines += ["  " + name for name in row.missing]
    return "\n".join(lines)


def read_results(mode):
    """{name: Row} of that mode's results; empty when there are none yet."""
    rows, current = {}, None
    if not os.path.exists(RESULTS[mode]):
        return rows
    with open(RESULTS[mode], encoding="utf-8") as file:
        for line in file.read().partition(MODULES_HEADING)[0].splitlines():
            found = ROW.match(line)
            if found and found.group(1) != "all":
                name, passed, reference, _ = found.groups()
                rows[name] = Row(name, int(passed), int(reference), [])
            elif line.startswith("### "):
                current = rows[line[4:]]
            elif current and (found := MISSING.match(line)):
                current.missing.append(found[1])
                current.reasons[found[1]] = found[2] or ""
    return rows


def write_results(rows, mode):
    path = Path(RESULTS[mode])
    _, *modules = (path.read_text(encoding="utf-8") if path.exists() else "").partition(MODULES_HEADING)
    with open(path, "w", encoding="utf-8") as file:
        file.write(RESULTS_HEADS[mode])
        file.write("\n| unit or client | passed | reference | missing |\n|---|---|---|---|\n")
        for row in rows:
            file.write(f"| {row.name} | {row.passed} | {row.reference} | {len(row.missing)} |\n")
        file.write(f"| all | {sum(row.passed for row in rows)} | {sum(row.reference for row in rows)} "
                   f"| {sum(len(row.missing) for row in rows)} |\n")
        file.write("\n## Missing by name\n")
        for row in rows:
            if row.missing:
                file.write(f"\n### {row.name}\n\n")
                file.writelines(f"- `{name}`{row.reasons.get(name, '')}\n" for name in row.missing)
        file.writelines(modules)
