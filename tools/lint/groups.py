#!/usr/bin/env python3
"""Sorts source files into groups that can be compiled as one: `tools/lint/groups.py DIRECTORY NAME=FILE,FILE... ...`.

A compiler spends most of its time on the headers and templates that files share. In a group it handles them once.
tidy.py and the unity build use that. Two files whose private names clash are never in one group.
Each argument has the files of one target. Writes each group as DIRECTORY/NAME.N.cc, and prints these paths.
"""
import functools
import itertools
import math
import operator
import pathlib
import re
import sys
from collections.abc import Sequence

import files

# The compiler's memory grows with these: see tools/jobs. A line of a test makes much more code.
GROUP_LINES = 28000
TEST_GROUP_LINES = 6000

# The sources are formatted, so whatever is defined outside of classes and functions begins in the first column.
TYPE = re.compile(r"^(?:(?:struct|class|union|enum class|enum|concept) (?:\[\[\w+\]\] |alignas\(\w+\) )?"
                  r"|using (?!namespace|enum)(?:\w+::)*)(?!class\b)(\w+)\b(?!::)", re.M)
FUNCTION_OR_VARIABLE = re.compile(r"^(?!namespace|using|template|struct|class|enum|static_assert)(?:\[\[.*?\]\] )?"
                                  r"\w(?:<.*?>|[^(=;{\n])*?[ *&](\w+)(?:[(;{\[]| =)", re.M)
UNQUALIFIED_WORD = re.compile(r"(?<!::|->)(?<!\.)\b\w+")
ALIAS = re.compile(r"^using (?:\w+::)*(\w+).*", re.M)
PLAIN_ENUM = re.compile(r"^enum (?!class)[^;]*", re.M)
CONSTANTS = re.compile(r"^(?:inline )?const[^;]*", re.M)  # one statement may define several
ANNOTATION = re.compile(r" GUARDED_BY\(\w+\)")  # it follows the name of a variable
EXTERN = re.compile(r"^extern .* (\w+);", re.M)  # the same thing in every file
# A namespace of one line ends without a comment.
NAMESPACE_EDGE = re.compile(r"^namespace ([\w:]*) ?\{$|^\}  // namespace|^\w.*\n(?<!\{\n)\}$|\Z", re.M)
# These lines also hold for whatever follows the file.
DIRECTIVE = re.compile(r"^(?:using namespace|using enum|#define) ([\w:]+)", re.M)
UNDEFINED = re.compile(r"^#undef (\w+)", re.M)


def names_in(code: str) -> set[str]:
    code = ANNOTATION.sub("", code)
    names = TYPE.findall(code) + FUNCTION_OR_VARIABLE.findall(code)
    names += re.findall(r"\bk[A-Z]\w*", " ".join(PLAIN_ENUM.findall(code)))
    names += re.findall(r",\s+(k[A-Z]\w*) = ", " ".join(CONSTANTS.findall(code)))
    return set(names) - {"alignas", *EXTERN.findall(code)}


class File:
    """A namespace is spelt `cobnut::rdb::`. An anonymous one counts as that around it."""

    def __init__(self, path: str) -> None:
        code = str(files.code_only(files.read(path)))
        self.path = path
        self.lines = code.count("\n")
        self.aliases = {found[1]: found[0] for found in ALIAS.finditer(code)}
        self.words = {*UNQUALIFIED_WORD.findall(code), *self.aliases}
        self.directives = set(DIRECTIVE.findall(code)) - set(UNDEFINED.findall(code))
        # Macros may configure a header, and `using namespace` can make any name ambiguous. So a group agrees on both.
        self.dialect = sorted(name for name in self.directives if name.isupper() or name.islower())
        self.namespaces: set[str] = set()
        self.defined: dict[str, str] = {}  # the namespace of each name
        self.anonymous: set[str] = set()
        opened: list[str] = []
        begin = 0
        for edge in NAMESPACE_EDGE.finditer(files.read(path)):
            namespace, names = "".join(f"{name}::" for name in opened if name), names_in(code[begin:edge.end()])
            self.namespaces.add(namespace)
            self.defined = dict.fromkeys(names, namespace) | self.defined
            self.anonymous |= names if "" in opened else set()
            opened, begin = opened[:-1] if edge[1] is None else [*opened, edge[1]], edge.end()

    @functools.cached_property
    def closure(self) -> set["File"]:
        return set(map(file_of, files.closure(self.path)))

    @functools.cached_property
    def private_names(self) -> set[str]:
        """What the file defines, and none of its headers declares."""
        declared = {name for header in self.closure - {self}
                    for name, _ in header.defined.items() & self.defined.items()}
        return (self.defined.keys() - declared) | self.anonymous

    def is_disturbed_by(self, source: "File", name: str) -> bool:
        """Whether this file defines a private name of `source` again, or would find it in place of another."""
        namespace = source.defined[name]
        if name in self.aliases and self.aliases[name] == source.aliases.get(name):
            return False
        if any(directive.islower() for directive in self.directives):  # `using namespace` shows it more names
            return any(name in file.defined for file in self.closure)
        if name in self.defined:
            return self.defined[name] == namespace
        return any(own.startswith(namespace) for own in self.namespaces) and any(
            namespace.startswith(file.defined[name]) for file in self.closure if name in file.defined)

    def disturbs(self, others: set["File"]) -> bool:
        return any(other.is_disturbed_by(self, name)
                   for other in others - self.closure for name in self.private_names & other.words)


file_of = functools.cache(File)


class Group:
    def __init__(self) -> None:
        self.sources: list[File] = []
        self.closure: set[File] = set()

    def accepts(self, source: File) -> bool:
        added = source.closure - self.closure
        return not source.disturbs(self.closure) and all(
            not member.disturbs(added)
            and (member.directives <= source.directives or source.directives <= member.directives)
            for member in self.sources)

    def add(self, source: File) -> None:
        self.sources.append(source)
        self.closure |= source.closure

    def paths(self) -> list[str]:
        """In an order in which no file follows a directive that it lacks."""
        return [source.path for source in sorted(self.sources, key=lambda source: len(source.directives))]


def split(sources: Sequence[File], lines_max: int) -> list[Group]:
    """Neighbours share the most, so they stay together. A file that clashes with them joins another group."""
    lines = sum(source.lines for source in sources)
    planned = math.ceil(lines / lines_max)
    groups = [Group() for _ in range(planned)]
    lines_before = 0
    for source in sources:
        home = lines_before * planned // lines
        lines_before += source.lines
        # The groups of higher layers have most of its headers already.
        preferred = [*groups[home:planned], *reversed(groups[:home]), *groups[planned:]]
        chosen = next((group for group in preferred if group.accepts(source)), None)
        if chosen is None:
            groups.append(chosen := Group())
        chosen.add(source)
    return [group for group in groups if group.sources]


def groups_of(paths: Sequence[str]) -> list[list[str]]:
    lines_max = TEST_GROUP_LINES if any(path.endswith("_test.cc") for path in paths) else GROUP_LINES
    dialect = operator.attrgetter("dialect")
    return [group.paths() for _, alike in itertools.groupby(sorted(map(file_of, paths), key=dialect), dialect)
            for group in split(list(alike), lines_max)]


def write_if_changed(path: pathlib.Path, text: str) -> None:
    if not path.exists() or path.read_text(encoding="utf-8") != text:
        path.write_text(text, encoding="utf-8")


def main() -> None:
    directory = pathlib.Path(sys.argv[1])
    directory.mkdir(exist_ok=True)
    for target in sys.argv[2:]:
        name, _, paths = target.partition("=")
        for number, group in enumerate(groups_of(paths.split(","))):
            unit = directory / f"{name}.{number}.cc"
            write_if_changed(unit, "".join(f'#include "{path}"\n' for path in group))
            print(unit, end=";")  # a list for CMake


if __name__ == "__main__":
    main()
