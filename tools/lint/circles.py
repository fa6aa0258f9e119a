#!/usr/bin/env python3
"""No header includes itself, neither directly nor through others. Prints each circle that it finds.

`#pragma once` hides a circle: which of its headers sees the others then depends on the one that is included first.

In src/executor the same holds for units. A unit is a header with the sources that implement it, so there a source may
not include a header whose source leads back to it.
"""
import os
import re
import sys
from collections.abc import Iterator

import files


def headers_of(path: str) -> list[str]:
    """The headers of ours that the file includes."""
    found = []
    for _, _, name in files.includes(files.read(path)):
        for candidate in ("src/" + name, name, os.path.join(os.path.dirname(path), name)):
            if os.path.isfile(os.path.join(files.ROOT, candidate)):
                found.append(os.path.normpath(candidate))
                break
    return found


def unit_of(path: str) -> str:
    """The path without its ending. A source x_y.cc that includes x.h beside it belongs to the unit x."""
    stem = os.path.splitext(path)[0]
    for header in sorted(headers_of(path), key=len, reverse=True) if path.endswith(".cc") else []:
        if (stem + "_").startswith(os.path.splitext(header)[0] + "_"):
            return os.path.splitext(header)[0]
    return stem


def units_of(folder: str) -> dict[str, list[str]]:
    """For each unit of the folder, the other units of the folder that it includes."""
    graph: dict[str, list[str]] = {}
    for path in files.ours(folder + "*.h", folder + "*.cc"):
        if not re.search(r"_test\.cc$|/testing/", path):
            unit = unit_of(path)
            used = {unit_of(header) for header in headers_of(path) if header.startswith(folder)}
            graph.setdefault(unit, []).extend(sorted(used - {unit}))
    return graph


def circles(graph: dict[str, list[str]]) -> Iterator[list[str]]:
    done: set[str] = set()

    def follow(node: str, way: list[str]) -> Iterator[list[str]]:
        if node in way:
            yield way[way.index(node):] + [node]
        elif node not in done:
            for successor in graph.get(node, []):
                yield from follow(successor, way + [node])
            done.add(node)

    for start in graph:
        yield from follow(start, [])


def main() -> int:
    headers = {path: headers_of(path) for path in files.ours("src/*.h", "tests/*.h", "tools/*.h")}
    found = [*circles(headers), *circles(units_of("src/executor/"))]
    for circle in found:
        print(f"{circle[0]}: a circle of includes: " + " -> ".join(circle))
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
