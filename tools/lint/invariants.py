#!/usr/bin/env python3
"""Checks the developers' pages against the tree, and that comments name only what a reader can find.

- A rule cited in a comment, I7 or B4, is defined, and only once: in the table of one of RULE_PAGES, or by a line of the
  comment that opens a header: the number, two blanks, and what always holds.
- src/INVARIANTS.md lists each series of rules with its file.
- A .md file named in a comment exists, and no comment cites a section of another document by its number.
- The table of src/LAYERS.md orders the folders of src/ as tools/lint/layers.py does.
- The C++ that a page of src/ shows stands in the file that it names.
- The functions, types, constants, files and make targets that a page for developers names in backquotes exist.
"""
import os
import re
import sys
from collections.abc import Iterator

import files
import mentions
from layers import LAYERS

RULES = "src/INVARIANTS.md"
RULE_PAGES = (RULES, "src/store/README.md", "src/store/FOLLOW.md", "src/store_program/follow/README.md",
              "src/search_service/README.md", "src/tier/README.md", "src/keyspace/hashes/README.md",
              "src/archive/README.md")
LAYERS_PAGE = "src/LAYERS.md"
DEVELOPER_PAGES = ("src/*.md", "tests/*.md", "tools/*.md", "conf/README.md", ".github/*.md")
# Whose letter no rule has, a word such as L1 is a citation only where it stands in parentheses.
IN_PARENTHESES = re.compile(r"\(([A-Z]\d{1,2})\)")


def definitions() -> Iterator[tuple[str, str]]:
    """(rule, the file that defines it) for all rules that a comment may cite."""
    for page in RULE_PAGES:
        for rule in re.findall(r"^\| ([A-Z]\d+) \|", files.read(page), re.MULTILINE):
            yield rule, page
    for path in files.ours("src/*.h"):
        opening = re.match(r"(//.*\n)*", files.read(path))
        for rule in re.findall(r"^// +([A-Z]\d{1,2})  ", opening[0] if opening else "", re.MULTILINE):
            yield rule, path


def check_definitions(defined: list[tuple[str, str]]) -> Iterator[str]:
    first: dict[str, str] = {}
    for rule, path in defined:
        if rule in first:
            yield f"{path}: {rule} is a rule of {first[rule]} already: take another letter"
        first.setdefault(rule, path)


def check_index(defined: list[tuple[str, str]]) -> Iterator[str]:
    series = {(rule[0], path.removeprefix("src/")) for rule, path in defined if path != RULES}
    listed = set(re.findall(r"^\| ([A-Z]) \|.*\((.*)\) \|$", files.read(RULES), re.MULTILINE))
    for letter, path in sorted(series ^ listed):
        yield f"{RULES}: the index and {path} disagree about the series {letter}"


def check_comments(path: str, text: str, known: set[str]) -> Iterator[str]:
    cited = re.compile(rf"\b[{''.join(sorted({rule[0] for rule in known}))}]\d{{1,2}}\b")
    for token in files.TOKENS.finditer(text):
        comment = token.group(0)
        if not comment.startswith("/"):
            continue
        where = f"{path}:{text.count(chr(10), 0, token.start()) + 1}"
        for rule in sorted({*cited.findall(comment), *IN_PARENTHESES.findall(comment)} - known - {"X86"}):
            yield f"{where}: no rule is called {rule}: {RULES} and the first lines of headers define them"
        for name in re.findall(r"[\w./-]+\.md\b", comment):
            if not any(os.path.exists(os.path.join(files.ROOT, folder, name)) for folder in ("src", "")):
                yield f"{where}: there is no {name}"
        if "§" in comment:
            yield f"{where}: cites a section by its number: say what it says"


def check_layers() -> Iterator[str]:
    folders = [[name for name in layer if os.path.isdir(os.path.join(files.ROOT, "src", name))] for layer in LAYERS]
    wanted = [layer for layer in folders if layer]
    rows = re.findall(r"^\| (`[^|]*) \|", files.read(LAYERS_PAGE), re.MULTILINE)
    shown = [re.findall(r"`(\w+)`", row) for row in rows]
    for mine, theirs in zip(shown + [[]] * len(wanted), wanted + [[]] * len(shown)):
        if sorted(mine) != sorted(theirs):
            yield (f"{LAYERS_PAGE}: the table has {', '.join(mine) or 'no row'} where tools/lint/layers.py has "
                   f"{', '.join(theirs) or 'nothing'}")
            return


def check_page(path: str) -> Iterator[str]:
    text = files.read(path)
    for shown in re.finditer(r"```cpp\n(.*?)```", text, re.DOTALL):
        line = text.count("\n", 0, shown.start()) + 1
        source = re.search(r"`(src/[\w./]+)`:\n\n$", text[:shown.start()])
        if source is None:
            yield f"{path}:{line}: the line before the code names no file: `src/...`:"
        elif not os.path.exists(os.path.join(files.ROOT, source[1])) or shown[1] not in files.read(source[1]):
            yield f"{path}:{line}: this code is not in {source[1]}"


def main() -> int:
    defined = list(definitions())
    known = {rule for rule, _ in defined}
    problems = [*check_definitions(defined), *check_index(defined), *check_layers()]
    for path in files.ours("src/*.md"):
        problems += check_page(path)
    for path in files.ours(*DEVELOPER_PAGES):
        problems += mentions.check(path)
    for path in files.ours("src/*.h", "src/*.cc", "tests/*.h", "tests/*.cc"):
        problems += check_comments(path, files.read(path), known)
    print("\n".join(problems), end="\n" if problems else "")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
