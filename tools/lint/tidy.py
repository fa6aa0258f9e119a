#!/usr/bin/env python3
"""clang-tidy-22 with clang's -Wthread-safety over src/ and tests/: `tools/lint/tidy.py build`.

Version 22 runs no check over the headers of the system, so it takes less than half the time of Debian's default, 14.

Needs build/compile_commands.json. Files with the same flags are checked in groups (groups.py). If a group fails, the
files that have a finding are checked alone, and only that counts.

A file that passed is not looked at again until it, one of our headers that it includes, its flags or .clang-tidy
change. The stamps are named by the hash of all of these. All clones share them in ~/.cache/cobnut/tidy (COBNUT_CACHE
names another folder).
"""
import collections
import concurrent.futures
import json
import os
import re
import shlex
import subprocess
import sys
import tempfile

import files
import groups

STAMPS = os.path.join(files.CACHE, "tidy")
JOINED = os.path.join(files.ROOT, ".cache", "tidy")  # below .clang-tidy, which holds for these files too
WARNINGS = ["-Wthread-safety", "-Wreserved-identifier", "-Wreserved-macro-identifier", "-Wno-unknown-warning-option",
            "-Wno-cpp"]  # Debian's doctest includes <ciso646>
LIBRARY = files.library_flag()
FALSE_IN_GROUPS = ("-Wno-shadow", "-Wno-unused-private-field")  # Entry reads some fields by their offset
# The flags that say what the code means. clang can't read g++'s precompiled headers.
MEANING = re.compile(r"-[DIU].*|-isystem.*|-std=.*|-W(?!invalid-pch|no-shadow).*|-f(no-)?(exceptions|rtti)")

Flags = tuple[str, ...]


def sources_in(compiled: str) -> list[str]:
    """A build in groups compiles generated files, which include ours."""
    return files.headers_of(compiled) if "/Unity/" in compiled else [os.path.relpath(compiled, files.ROOT)]


def flags_by_path(build: str) -> dict[str, Flags]:
    with open(os.path.join(files.ROOT, build, "compile_commands.json"), encoding="utf-8") as file:
        commands = json.load(file)
    return {path: tuple(filter(MEANING.fullmatch, shlex.split(each["command"].replace("-isystem ", "-isystem"))))
            for each in commands for path in sources_in(each["file"])}


def stamp_of(path: str, flags: Flags) -> str:
    settings = " ".join(flags).replace(files.ROOT, ""), files.read(".clang-tidy"), files.read("tools/lint/tidy.py")
    return os.path.join(STAMPS, files.fingerprint(path, *settings))


def is_test(path: str) -> bool:
    return path.startswith("tests/") or path.endswith(("_test.cc", "_fuzz.cc"))


def tidy(path: str, flags: Flags, of_test: bool) -> str | None:
    """None when the file passes, else what there is to say."""
    checks = "-performance-*" if of_test else ""  # a test need not be fast
    run = subprocess.run(["clang-tidy-22", "--quiet", f"--checks={checks}", path, "--", LIBRARY, *flags, *WARNINGS],
                         cwd=files.ROOT, capture_output=True, check=False, text=True)
    if run.returncode == 0:
        return None
    return run.stdout + "\n".join(line for line in run.stderr.splitlines() if "warnings generated" not in line)


def suspects(group: list[str], flags: Flags) -> list[str]:
    """The files for which the group fails. The texts are joined, because some checks skip included files."""
    with tempfile.NamedTemporaryFile("w", encoding="utf-8", suffix=".cc", dir=JOINED) as joined:
        joined.write("".join(map(files.read, group)))
        joined.flush()
        complaint = tidy(joined.name, (*flags, *FALSE_IN_GROUPS), is_test(group[0]))
    if complaint is None:
        return []
    path_of_line = [path for path in group for _ in range(files.read(path).count("\n"))]
    lines = re.findall(re.escape(joined.name) + r":(\d+):\d+: error", complaint)
    return sorted({path_of_line[int(line) - 1] for line in lines}) or group


def check(group: list[str], flags: Flags) -> list[str]:
    """What there is to say."""
    if len(group) == 1:
        complaint = tidy(group[0], flags, is_test(group[0]))
        if complaint is not None:
            return [f"{group[0]}:\n{complaint}"]
    elif group and (alone := suspects(group, flags)):
        parts = [[path] for path in alone] + [[path for path in group if path not in alone]]
        return [complaint for part in parts for complaint in check(part, flags)]
    for path in group:
        open(stamp_of(path, flags), "wb").close()
    return []


def sources_to_check() -> list[str]:
    """A header is checked as a part of a source. If no chosen source includes it, the nearest one is added."""
    every, chosen = files.ours("src/*.cc", "tests/*.cc"), files.to_lint("src/*.cc", "tests/*.cc")
    included = {header for path in chosen for header in files.closure(path)}
    for header in files.to_lint("src/*.h", "tests/*.h"):
        if header not in included:
            nearest_first = sorted(every, key=lambda path: -len(os.path.commonprefix([path, header])))
            if source := next((path for path in nearest_first if header in files.closure(path)), None):
                chosen.append(source)
                included.update(files.closure(source))
    return sorted(chosen)


def main() -> int:
    for folder in (STAMPS, JOINED):
        os.makedirs(folder, exist_ok=True)
    flags = flags_by_path(sys.argv[1] if len(sys.argv) > 1 else "build")
    alike = collections.defaultdict(list)
    for path in sources_to_check():
        if not os.path.exists(stamp_of(path, flags[path])):
            # Tests name their helpers after classes of higher folders, so they stay among their own.
            layer = tuple(os.path.dirname(path).split("/")[:2]) if is_test(path) else ()
            alike[layer, flags[path]].append(path)
    work = [group for paths in alike.values() for group in groups.groups_of(paths)]
    work.sort(key=len, reverse=True)
    failed = False
    with concurrent.futures.ThreadPoolExecutor(files.jobs()) as pool:
        for complaints in pool.map(lambda group: check(group, flags[group[0]]), work):
            for complaint in complaints:
                failed = True
                print(complaint, flush=True)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
