#!/usr/bin/env python3
"""Sorts source files into groups that can be compiled as one: `tools/lint/groups.py FILES_MAX FILE,FILE... ...`.

A compiler spends most of its time on the headers that all files of a folder share. In a group it reads them once.
tidy.py and the unity build use that. Two files that define the same name are never in one group.
Each argument has the files of one target. Prints the number of each file's group.
"""
import functools
import re
import sys
from collections.abc import Sequence

import files

# The sources are formatted, so whatever is defined outside of classes and functions begins in the first column.
TYPE = re.compile(r"^(?:struct|class|union|enum(?: class)?|using|concept) (?:\[\[\w+\]\] )?(?:\w+::)*(\w+)\b(?!::)",
                  re.M)
FUNCTION_OR_VARIABLE = re.compile(
    r"^(?!namespace|using|template|struct|class|enum)(?:\[\[.*?\]\] )?\w(?:<.*?>|[^(=;{\n])*?[ *&](\w+)(?:[(;{\[]| =)",
    re.M)
CONSTANT = re.compile(r"(?<!::)\bk[A-Z]\w*")
EXTERN = re.compile(r"^extern .* (\w+);", re.M)  # the same thing in every file
# These lines also hold for whatever follows the file. So all files of a group have the same ones.
DIRECTIVE = re.compile(r"^(?:using namespace|using enum|#define) \S+", re.M)
OUR_QUOTED = re.compile(r"(?<!::)\bquoted\(")


@functools.cache
def code_of(path: str) -> str:
    return str(files.code_only(files.read(path)))


@functools.cache
def names_in(path: str) -> set[str]:
    """What the file defines. For a header also the constants that it uses, since another file could hide them."""
    code = code_of(path)
    used = CONSTANT.findall(code) if path.endswith(".h") else []
    return set(TYPE.findall(code) + FUNCTION_OR_VARIABLE.findall(code) + used) - set(EXTERN.findall(code))


@functools.cache
def needs_our_quoted(path: str) -> bool:
    return OUR_QUOTED.search(code_of(path)) is not None


class Source:
    def __init__(self, path: str) -> None:
        self.path = path
        self.closure = set(files.closure(path))
        self.directives = DIRECTIVE.findall(code_of(path))
        # <filesystem> brings std::quoted(), which the compiler prefers to ours.
        self.has_std_quoted = any("<filesystem>" in code_of(part) for part in self.closure)
        self.needs_our_quoted = not self.has_std_quoted and any(map(needs_our_quoted, self.closure))

    def tolerates(self, other: "Source") -> bool:
        if self.directives != other.directives or (self.needs_our_quoted and other.has_std_quoted):
            return False
        return all(names_in(self.path).isdisjoint(names_in(part)) for part in other.closure - self.closure)


def groups_of(paths: Sequence[str], files_max: int) -> list[list[str]]:
    groups: list[list[Source]] = []
    for source in map(Source, paths):
        for group in groups:
            if len(group) < files_max and all(source.tolerates(other) and other.tolerates(source) for other in group):
                group.append(source)
                break
        else:
            groups.append([source])
    return [[source.path for source in group] for group in groups]


def main() -> None:
    targets = [target.split(",") for target in sys.argv[2:]]
    numbers = {path: number for paths in targets for number, group in enumerate(groups_of(paths, int(sys.argv[1])))
               for path in group}
    print(";".join(str(numbers[path]) for paths in targets for path in paths))  # a list for CMake


if __name__ == "__main__":
    main()
