"""Finds the names in backquotes on a page for developers that the code does not have.

Comments do not count as code, because they can be as outdated as the page. The form of a name tells what it must be:

    `make lint`                     a target of the Makefile
    `shard/outbox.h`, `tests/run`   a file or directory. Its first directories may be left out
    `finish()`                      a function: the code has the name before a parenthesis
    `cx.keys.put(...)`, `remove()`  a call on an object. The calls that follow it after commas are on the same object
    `Effects::begin`                a member: one file has both names
    `ShardGuard`, `kChecks`         a type or constant, or else a text such as a header of HTTP
    `note_key`                      any word of the code, a file without its suffix, or a scenario

A single lower-case word can be anything. It is checked only in a table's column "file", where it must name a file
below the page's directory, or a path from src/.
"""
import functools
import os
import re
import string
from collections.abc import Iterator

import files

SCRIPTS = ("*.py", "*.cmake", "*CMakeLists.txt", "Makefile", "*.yaml", "*.tpl", ".ci/*", ":(glob)tools/*",
           ":(glob)tools/pack/*", ":!*.md", ":!tools/lint/mentions.py")
PUNCTUATION_TO_SPACE = {ord(mark): " " for mark in string.punctuation if mark != "_"}
SPAN = re.compile(r"^```.*?^```|`(?P<name>[^`\n]+)`", re.MULTILINE | re.DOTALL)
# Whatever opens first wins. A string in triple quotes is a comment only at the beginning of a line.
SCRIPT_TOKENS = re.compile(r'(?P<comment>^ *""".*?"""|(?:^| )# [^\n]*)|""".*?"""|"(?:\\.|[^"\\\n])*"',
                           re.MULTILINE | re.DOTALL)
PATH = re.compile(r"[a-z][\w/.-]*\.(?:h|cc|py|js|cmake)|(?:src|tests|tools|conf|docs)/[\w/.-]*")
IDENTIFIER = re.compile(r"(?P<name>[A-Za-z_]\w*(?:(?:::|\.|->)[A-Za-z_]\w*)*)(?:<[^>]*>)?(?P<call>\(.*\))?")
NO_PLAIN_WORD = re.compile(r"^[A-Z][a-z]|^k[A-Z]|[a-zA-Z]_|::")
PLACEHOLDER = re.compile(r"X?_")  # as in `X_test.cc`
# Names from Redis's source, the kernel, databases and an installed tree, and the example of tests/README.md.
FOREIGN = frozenset("""
    alsoPropagate() beforeSleep() processCommand() processInputBuffer() signalModifiedKey()
    t_set.c NOW() NO_ZERO_DATE RWF_NOWAIT include/cobnut/store.h tests/replication/promotion/suite.py
""".split())


@functools.cache
def all_files() -> list[str]:
    return list(files.ours())


@functools.cache
def paths() -> frozenset[str]:
    """Returns every run of consecutive parts of a path, such as `src/shard` and `shard/outbox.h`."""
    split = [path.split("/") for path in all_files()]
    return frozenset("/".join(parts[first:last + 1])
                     for parts in split for last in range(len(parts)) for first in range(last + 1))


@functools.cache
def stems() -> frozenset[str]:
    return frozenset(os.path.splitext(path)[0] for path in paths())


@functools.cache
def code() -> list[tuple[str, set[str]]]:
    """Returns the text without comments, and its words, for each source, script and build file."""
    texts = [files.TOKENS.sub(lambda token: " " if token[0][0] == "/" else token[0], files.read(path))
             for path in files.ours("*.h", "*.cc", "*.c", "*.js")]
    texts += [SCRIPT_TOKENS.sub(lambda token: " " if token["comment"] else token[0], files.read(path))
              for path in files.ours(*SCRIPTS)]
    return [(text, set(text.translate(PUNCTUATION_TO_SPACE).split())) for text in texts]


@functools.cache
def known_words() -> frozenset[str]:
    """Returns the words of the code, the names of files, and the names of scenarios, whose functions add `test_`."""
    words = {word for _, of_file in code() for word in of_file}
    return stems() | words | {word.removeprefix("test_") for word in words}


def is_in_code(name: str, is_call: bool) -> bool:
    parts = re.findall(r"\w+", name)
    if not known_words().issuperset(parts):
        return False
    together = parts if "::" in name else parts[-1:]
    texts = (text for text, words in code() if words.issuperset(together))
    if is_call:
        owner = rf"{parts[-2]}_?(\(\))?(\.|->)" if re.search(r"\.|->", name) else r"\b"
        return any(re.search(rf"{owner}{parts[-1]}(<[^>]*>)?\(", text) for text in texts)
    return "::" not in name or any(texts)


@functools.cache
def make_targets() -> frozenset[str]:
    text = files.read("Makefile").replace("\\\n", " ")
    for name, value in re.findall(r"^(\w+) *[:?]?= *(.*)$", text, re.MULTILINE):
        text = text.replace(f"$({name})", value)
    return frozenset(" ".join(re.findall(r"^(\w[\w .-]*):(?!=)", text, re.MULTILINE)).split())


def exists(name: str) -> bool:
    """Returns true also for a name whose form tells nothing."""
    if name in FOREIGN or PLACEHOLDER.match(name):
        return True
    if target := re.match(r"make ([a-z][\w-]*)", name):
        return target[1] in make_targets()
    if PATH.fullmatch(name):
        return name.rstrip("/") in paths()
    if (found := IDENTIFIER.fullmatch(name)) and (found["call"] or NO_PLAIN_WORD.search(name)):
        return is_in_code(found["name"], found["call"] is not None)
    return True


def is_in_column_of_files(text: str, at: int) -> bool:
    """Returns whether the position is in the first column of a table whose heading begins with "file"."""
    line, table = text.rfind("\n", 0, at) + 1, text.rfind("\n\n", 0, at) + 2
    return text.count("|", line, at) == 1 and text.startswith("| file", table)


def is_file_near(page: str, name: str) -> bool:
    """Returns whether a file or directory of this name, with any suffix, is below the page's directory or in src/."""
    pattern = re.compile(rf"(src/|{re.escape(os.path.dirname(page))}/(.*/)?){name.rstrip('/')}[./]")
    return any(pattern.match(path) for path in all_files())


def check(path: str) -> Iterator[str]:
    text = files.read(path)
    owner, last_end = "", 0
    for span in SPAN.finditer(text):
        name = span["name"] or ""
        if text[last_end:span.start()] == ", " and re.match(r"\w+\(", name):
            name = owner + name
        owner, last_end = "".join(re.findall(r"^([\w.]+\.)\w+\(", name)), span.end()
        is_file = re.fullmatch(r"[a-z][\w/]*", name) and is_in_column_of_files(text, span.start())
        if not (is_file_near(path, name) if is_file else exists(name)):
            yield (f"{path}:{text.count(chr(10), 0, span.start()) + 1}: the code has no `{name}`. "
                   "If it is another project's, add it to FOREIGN in tools/lint/mentions.py")
