#!/usr/bin/env python3
"""Sorts source files into groups that can be compiled as one: `tools/lint/groups.py FILES_MAX FILE...`.

A compiler spends most of its time on the headers that all files of a folder share. In a group it reads them once.
tidy.py and the builds with a sanitizer use that. Two files that define the same name are never in one group.
Prints the number of each file's group.
"""
import re
import sys
from collections.abc import Sequence
from typing import NamedTuple

import files

# The sources are formatted, so whatever is defined outside of classes and functions begins in the first column.
TYPE = re.compile(r"^(?:struct|class|union|enum(?: class)?|using|concept) (?:\[\[\w+\]\] )?(?:\w+::)*(\w+)\b(?!::)",
                  re.M)
FUNCTION_OR_VARIABLE = re.compile(
    r"^(?!namespace|using|template|struct|class|enum)(?:\[\[.*?\]\] )?\w(?:<.*?>|[^(=;{\n])*?[ *&](\w+)(?:[(;{\[]| =)",
    re.M)
# These lines also hold for whatever follows the file. So all files of a group have the same ones.
DIRECTIVE = re.compile(r"^(?:using namespace|using enum|#define) \S+", re.M)


class Group(NamedTuple):
    paths: list[str]
    names: set[str]  # that the files define
    directives: list[str]


def groups_of(paths: Sequence[str], files_max: int) -> list[list[str]]:
    groups: list[Group] = []
    for path in paths:
        code = files.code_only(files.read(path))
        names, directives = set(TYPE.findall(code) + FUNCTION_OR_VARIABLE.findall(code)), DIRECTIVE.findall(code)
        for group in groups:
            if len(group.paths) < files_max and group.directives == directives and group.names.isdisjoint(names):
                group.paths.append(path)
                group.names.update(names)
                break
        else:
            groups.append(Group([path], names, directives))
    return [group.paths for group in groups]


def main() -> None:
    paths = sys.argv[2:]
    numbers = {path: number for number, group in enumerate(groups_of(paths, int(sys.argv[1]))) for path in group}
    print(";".join(str(numbers[path]) for path in paths))  # a list for CMake


if __name__ == "__main__":
    main()
