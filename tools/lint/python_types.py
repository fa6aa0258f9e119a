#!/usr/bin/env python3
"""Checks the types of our Python with mypy: every function has annotations.

Older files without annotations are left alone: tools/lint/untyped.txt lists them. An entry whose file is gone fails, so
the list only shrinks.
"""
import collections
import os
import subprocess
import sys
import sysconfig
import venv

import files

UNTYPED = "tools/lint/untyped.txt"
PACKAGES = ("tests/", "tools/__init__.py", "tools/bench/")
MYPY = "mypy==2.5.0"


def installed_mypy() -> str:
    """The first call installs it from PyPI."""
    folder = os.path.join(files.CACHE, f"{MYPY.replace('==', '-')}-python{sysconfig.get_python_version()}")
    program = os.path.join(folder, "bin", "mypy")
    # The environment links to the Python that made it, which may have been removed since.
    if not (os.path.exists(program) and os.path.exists(os.path.join(folder, "bin", "python"))):
        venv.create(folder, clear=True, symlinks=True, with_pip=True)
        subprocess.run([os.path.join(folder, "bin", "pip"), "install", "--quiet", MYPY], check=True)
    return program


def is_python(path: str) -> bool:
    if path.endswith(".py"):
        return True
    if "." in os.path.basename(path) or not os.access(os.path.join(files.ROOT, path), os.X_OK):
        return False
    with open(os.path.join(files.ROOT, path), "rb") as file:
        return b"python" in file.readline()


def main() -> int:
    left_alone = set(files.read(UNTYPED).split())
    failed = False
    for path in sorted(left_alone):
        if not os.path.exists(os.path.join(files.ROOT, path)):
            print(f"{UNTYPED}: {path} does not exist")
            failed = True
    paths = [path for path in files.ours("*") if path not in left_alone and is_python(path)]
    # The modules of the packages `tests` and `tools` are checked at once. Scripts import their neighbours, so they get
    # one run for each directory.
    runs = collections.defaultdict(list)
    for path in paths:
        runs["" if path.startswith(PACKAGES) else os.path.dirname(path)].append(path)
    mypy = installed_mypy()
    for folder, checked in sorted(runs.items()):
        run = subprocess.run([mypy, "--disallow-untyped-defs", "--disallow-incomplete-defs",
                              "--follow-imports=silent", "--disable-error-code=import", "--scripts-are-modules",
                              "--explicit-package-bases", "--no-error-summary", "--cache-dir=.cache/mypy", *checked],
                             cwd=files.ROOT, env={**os.environ, "MYPYPATH": folder}, check=False)
        failed |= run.returncode != 0
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
