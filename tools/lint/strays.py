#!/usr/bin/env python3
"""Checks that the programs are compiled in as few groups as their lines need: `tools/lint/strays.py build`.

A file whose private name clashes with all planned groups gets a further one. That group parses the shared headers
again, which adds seconds to every user's first build. The complaint names the clash, so that one side can be
renamed.
"""
import collections
import json
import math
import os
import re
import sys
from collections.abc import Iterator

import files
import groups

UNIT = re.compile(r".*/Unity/(hot|hot_base|warm|cold|store_program)\.(\d+)\.cc")


def groups_by_part(build: str) -> dict[str, list[list[groups.File]]]:
    with open(os.path.join(files.ROOT, build, "compile_commands.json"), encoding="utf-8") as file:
        units = [found for each in json.load(file) if (found := UNIT.fullmatch(each["file"]))]
    parts = collections.defaultdict(list)
    for unit in sorted(units, key=lambda unit: int(unit[2])):
        parts[unit[1]].append([groups.file_of(path) for path in files.headers_of(unit[0])])
    return parts


def clashes(first: groups.File, second: groups.File) -> Iterator[str]:
    """The private names of the first file that would disturb the second one, or its headers."""
    for other in second.closure - first.closure:
        for name in first.private_names & other.words:
            if other.is_disturbed_by(first, name):
                yield f"`{name}` of {first.path}"


def complaint_about(stray: groups.File, neighbours: list[groups.File]) -> str:
    names = {clash for other in neighbours for clash in (*clashes(stray, other), *clashes(other, stray))}
    remedy = "rename " + ", or ".join(sorted(names)) if names else "a macro or a using directive keeps it apart"
    return f"{stray.path} needs a group of its own: {remedy}"


def main() -> int:
    complaints = []
    for made in groups_by_part(sys.argv[1] if len(sys.argv) > 1 else "build").values():
        planned = math.ceil(sum(source.lines for group in made for source in group) / groups.GROUP_LINES)
        largest_first = sorted(made, key=len, reverse=True)
        neighbours = [source for group in largest_first[:planned] for source in group]
        complaints += [complaint_about(stray, neighbours) for group in largest_first[planned:] for stray in group]
    for complaint in complaints:
        print(complaint)
    return 1 if complaints else 0


if __name__ == "__main__":
    sys.exit(main())
