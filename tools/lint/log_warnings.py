#!/usr/bin/env python3
"""Checks that src/WARNINGS.md lists each warning of the server log, and none that is gone.

A row names a file or a directory of src/, and quotes a few words of each of its warnings. For a text that is made
elsewhere, it quotes the code that passes it on. `--all` prints every warning in the form that the quotes must match.
"""
import re
import sys
from collections.abc import Iterator

import files

PAGE = "src/WARNINGS.md"
# The calls that log a warning, or may. The store program tells its warnings to the server.
CALL = re.compile(r"\b(?:log::warning|log::at_level|warn|warn_operator|(?P<has_level>log::always|note|tell_))\(")
# The start logs the notes of the loader as warnings.
NOTE = re.compile(r"\b(?:(?:notes|warnings)\.(?:push|emplace)_back|(?<!::)warning)\(")
LOADER = ("src/config/", "src/settings/", "src/main/")
# These have the logger itself, the programs that print for a user, and the helpers of tests.
NO_SERVER = re.compile(r"src/(base/log\.|cli/)|_(test|fuzz|bench)\.cc$|/testing/")


def arguments_at(code: str, start: int) -> slice:
    """The text up to the parenthesis that closes the one before `start`."""
    depth = 1
    for mark in re.compile(r"[()]").finditer(code, start):
        depth += 1 if mark[0] == "(" else -1
        if depth == 0:
            return slice(start, mark.start())
    return slice(start, len(code))


def warnings_in(path: str) -> Iterator[tuple[int, str]]:
    """The line of each call, and its arguments on one line with adjacent literals joined."""
    text = files.read(path)
    if not re.search(r"warn|kWarning|at_level|notes\.", text):
        return
    code = files.code_only(text)
    for call in [*CALL.finditer(code), *(NOTE.finditer(code) if path.startswith(LOADER) else [])]:
        arguments = " ".join(re.sub(r'"\s+"', "", text[arguments_at(code, call.end())]).split())
        is_declaration = re.search(r"\bvoid (\w+::)?$", code[max(0, call.start() - 60):call.start()])
        has_other_level = call.lastgroup and "kWarning" not in arguments
        if arguments and not is_declaration and not has_other_level:
            yield text.count("\n", 0, call.start()) + 1, arguments


def listed() -> list[tuple[str, str]]:
    """The path and the quote of each entry. A row without a file continues that of the row above."""
    entries, path = [], ""
    for name, quotes in re.findall(r'(?m)^\| (?:`(.*?)` )?\| (".*") \|.*\|$', files.read(PAGE)):
        path = f"src/{name}" if name else path
        entries += [(path, quote) for quote in re.findall(r'"(.+?)"', quotes)]
    return entries


def main() -> int:
    found = [(path, line, text) for path in files.ours("src/*.cc", "src/*.h") if not NO_SERVER.search(path)
             for line, text in warnings_in(path)]
    if "--all" in sys.argv:
        print("\n".join(f"{path}:{line}: {text}" for path, line, text in found))
        return 0
    entries = listed()
    matches = {((path, line), (name, quote)) for path, line, text in found for name, quote in entries
               if path.startswith(name) and quote in text}
    calls, used = {call for call, _ in matches}, {entry for _, entry in matches}
    problems = [f"{path}:{line}: {PAGE} lacks this warning. If it foretells a loss, make a default or a refusal: {text}"
                for path, line, text in found if (path, line) not in calls]
    problems += [f'{PAGE}: {name} has no warning with "{quote}"' for name, quote in entries
                 if (name, quote) not in used]
    print("\n".join(problems), end="\n" if problems else "")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
