#!/usr/bin/env python3
"""Checks the conventions that clang-format and clang-tidy do not know.

Lengths are a ratchet: a file over 600 lines or a function over 70 fails unless tools/lint/allow.txt names it with a length
that it does not exceed; an entry that is no longer needed fails too, so the list only shrinks. Lines of the list:
`path lines reason` for a file, `path:function lines reason` for a function.
"""
import re
import sys
from collections.abc import Iterator

import files
import statements

COLUMNS_MAX = 100         # C++, what clang-format is told
SCRIPT_COLUMNS_MAX = 120  # Python and shell, which nothing wraps
FILE_LINES_MAX = 600
FUNCTION_LINES_MAX = 70
ALLOW = "tools/lint/allow.txt"

# (which files, what, why): searched in code without comments and literals
BANNED_CODE = [
    (r"src/.*", r"\busing\s+namespace\s+std\s*;", "no `using namespace std`"),
    (r"src/.*", r"\b(strcpy|strcat|sprintf|gets|strtok|alloca)\s*\(", "unbounded or stateful C function"),
    (r"src/.*", r"\baligned_alloc\s*\(", "not every jemalloc replaces it: use base/aligned.h"),
    (r"src/(?!base/).*", r"\brand\s*\(|\bsrand\s*\(|std::random_device", "randomness comes from base/"),
    (r"src/(?!base/|store_program/store\.h).*(?<!_test\.cc)(?<!_fuzz\.cc)",  # users compile store.h without base/
     r"\b(system_clock|steady_clock|clock_gettime|gettimeofday)\b", "time comes from base/clock.h"),
    (r"src/.*", r"std::(format|print|println|ranges::to)\b", "the cross compiler for arm64 lacks it"),
    (r"src/(?!executor/locks/|commands/server/debug_commands\.cc|.*/testing[/.]).*(?<!_test\.cc)",
     r"\bEffects\s+\w+\s*[;{=]|<Effects>|\bnew Effects\b|\bbegin\([^;{]*\bchange_listeners\b",
     "only executor/locks/ begins Effects: use a ShardGuard (I19)"),
    (r".*(?<!bench)_test\.cc", r"\b(sleep_for|sleep_until|usleep|nanosleep)\s*\(|\bsleep\s*\(\d",
     "tests do not sleep: poll with a deadline or advance the fake clock"),
]
# searched in the whole text
BANNED_TEXT = [
    (r".*", r"\bFIXME\b", "FIXME: mend it, or open an issue and write TODO(#n)"),
    (r".*", r"\bXXX\b(?!X)", "XXX: say what is meant"),
    (r".*", r"\bTODO\b(?!\(#\d+\))", "TODO needs an issue: TODO(#n)"),
    (r"src/http/console/.*", r"\b(innerHTML|outerHTML|insertAdjacentHTML|document\.write|eval)\b",
     "text of users must stay text: build elements with dom.js"),
    (r".*", r"\t", "tab"),
    (r".*", r"[ \t]+$", "blanks at the end of the line"),
    (r".*", r"\r", "carriage return"),
]
# matched at the start of a C++ comment
LEADING_OF = re.compile(r"/[/*]+[!<]*[\s*]*((that|those)\s+)?of\b(?![-=])", re.IGNORECASE)


def functions(text):
    """(name, first line, lines) of each function body in code without comments and literals.

    A `{` opens a body when the text before it, since the last `;`, `{` or `}` of the declaration level, has a parameter
    list and does not start a namespace, a type or an initialiser.
    """
    found, depth_types, header, header_line, line = [], [], "", 1, 1
    body_depth, body = 0, None
    for at, char in enumerate(text):
        if char == "\n":
            line += 1
        if body is not None:
            body_depth += {"{": 1, "}": -1}.get(char, 0)
            if body_depth == 0:
                name, first = body
                if name:
                    found.append((name, first, line - first + 1))
                body = None
                # `Type() : a_{1}, b_{2} {`: what follows an initialiser's brace still belongs to the same header
                rest = text[at + 1:at + 200].lstrip()
                header = header + "{}" if name is None or rest[:1] in (",", "{") else ""
                if rest[:1] in (",", "{") and name is not None:
                    found.pop()
            continue
        if header.startswith("#"):  # the preprocessor's lines
            if char == "\n" and text[at - 1] != "\\":
                header = ""
        elif char == "{":
            words = header.strip()
            container = re.match(r"(inline\s+)?namespace\b|extern\s+\"|(template\s*<.*>\s*)?(class|struct|union|enum)\b",
                                 words, re.DOTALL)
            if container and not re.search(r"\)\s*(const|noexcept|override|final|\s)*$", words):
                depth_types.append("{")
                header = ""
            else:
                parameters = re.search(r"([~\w:]+|operator\s*[^\s(]+|operator\(\))\s*\(", words)
                is_function = parameters and not re.search(r"(^|[^=!<>])=\s*$", words)
                body = (parameters.group(1) if is_function else None, header_line)
                body_depth = 1
        elif char in ";}":
            if char == "}" and depth_types:
                depth_types.pop()
            header = ""
        elif char == "#" and not header.strip():
            header = "#"
        else:
            if not header.strip() and not char.isspace():
                header_line = line
            header += char
    return found


def allowed_lengths():
    entries = {}
    for text in files.read(ALLOW).splitlines():
        words = text.split(None, 2)
        if words and not words[0].startswith("#"):
            entries[words[0]] = int(words[1])
    return entries


def check_lengths(path, text, allowed, used):
    lengths = [(path, 1, text.count("\n"), FILE_LINES_MAX)]
    if path.endswith((".cc", ".h")):
        lengths += [(f"{path}:{name}", first, lines, FUNCTION_LINES_MAX)
                    for name, first, lines in functions(files.code_only(text))]
    for what, first, lines, limit in lengths:
        if lines <= limit:
            continue
        if what in allowed:
            used.add(what)
            limit = allowed[what]
        if lines > limit:
            yield f"{path}:{first}: {what} has {lines} lines, more than {limit}: what could be split?"


def check_comments(path: str, text: str) -> Iterator[str]:
    """Refuses a comment that begins with "of". A `//` right below another one continues it, and may begin so."""
    continuation_at = -1
    for token in files.TOKENS.finditer(text):
        if token.start() != continuation_at and LEADING_OF.match(token[0]):
            line = text.count("\n", 0, token.start()) + 1
            yield (f'{path}:{line}: a comment begins with "of": name the thing first, '
                   'as in "Size of the file in bytes" for "Of the file"')
        if token[0].startswith("//") and token[0].strip("/ "):
            column = token.start() - text.rfind("\n", 0, token.start()) - 1
            if text.startswith("\n" + " " * column + "//", token.end()):
                continuation_at = token.end() + 1 + column


def check_text(path, text):
    columns_max = COLUMNS_MAX if path.endswith((".h", ".cc")) else SCRIPT_COLUMNS_MAX
    for number, line in enumerate(text.splitlines(), 1):
        if len(line) > columns_max and not re.search(r"https?://\S{60}", line):
            yield f"{path}:{number}: {len(line)} columns, more than {columns_max}"
    for rules, searched in ((BANNED_TEXT, text), (BANNED_CODE, files.code_only(text))):
        for where, what, why in rules:
            if not re.fullmatch(where, path):
                continue
            for hit in re.finditer(what, searched, re.MULTILINE):
                yield f"{path}:{searched.count(chr(10), 0, hit.start()) + 1}: {why}"
    if path.endswith((".h", ".cc")):
        yield from check_comments(path, text)
    if path.startswith("src/") and path.endswith((".h", ".cc")):
        yield from statements.check(path, text)
    if text and not text.endswith("\n"):
        yield f"{path}: no newline at the end"
    if path.endswith(".h"):
        if not text.startswith("//"):
            yield f"{path}:1: a header opens with a comment that says what it is for"
        if "#pragma once" not in text:
            yield f"{path}:1: no #pragma once"
    if path.startswith("src/") and path.endswith(".cc") and not text.startswith(("//", "#include", "#ifdef COBNUT_")):
        yield f"{path}:1: opens neither with a comment nor with its header"


def main():
    allowed, used, problems = allowed_lengths(), set(), []
    ourselves = "tools/lint/style.py"  # names what it bans
    for path in files.ours("src/*.h", "src/*.cc", "tests/*.h", "tests/*.cc", "tests/*.py", "tests/run",
                           "tools/*.py", "tools/*.sh", "tools/setup", "tools/run_tests", "tools/fuzz", "tools/docs",
                           ".ci/run", "redis-compat/*.py", "redis-compat/run", "redis-compat/fetch",
                           "redis-compat/clients/*.mjs", "src/http/console/*"):
        text = files.read(path)
        if path != ourselves:
            problems += check_text(path, text)
        problems += check_lengths(path, text, allowed, used)
    for path in files.ours("tools/*.h", "tools/*.cc"):
        problems += check_comments(path, files.read(path))
    problems += [f"{ALLOW}: {what} needs no exception any more: remove its line" for what in allowed
                 if what not in used]
    print("\n".join(problems), end="\n" if problems else "")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
