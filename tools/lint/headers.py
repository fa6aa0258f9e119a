#!/usr/bin/env python3
"""Each header of src/, tests/ and tools/ must compile alone: whoever includes it needs to know nothing else.

The compiler would spend most of its time on includes that many headers share. So these are precompiled. A header gets
only such of them as it includes itself, directly or not.
"""
import concurrent.futures
import os
import subprocess
import sys
import tempfile

import files

FLAGS = ("-std=c++20 -Wall -Wextra -Werror -Wno-unused-const-variable -Wno-missing-field-initializers "
         "-fno-exceptions -fno-rtti -DDOCTEST_CONFIG_NO_EXCEPTIONS_BUT_WITH_ALL_ASSERTS -Isrc -I. "
         '-DCOBNUT_SOURCES="."').split()
# The largest come first.
SHARED = [frozenset(names.split()) for names in (
    "process/server.h",
    "command/command.h",
    "keyspace/keyspace.h",
    "algorithm array functional map optional span string variant vector",
    "atomic functional memory string vector",
    "map optional string vector",
    "functional string",
    "memory string",
    "string vector",
    "string",
    "",
)]


def included_by(header: str) -> set[str]:
    return {name for text in files.closure(header).values() for _, _, name in files.includes(text)}


def precompile(names: frozenset[str], path: str) -> None:
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"#include <{name}>\n" for name in sorted(names))
    # If that fails, the compiler reads the text instead, and the header with the fault fails alone.
    subprocess.run(["g++", *FLAGS, path], cwd=files.ROOT, stderr=subprocess.DEVNULL, check=False)


def compiles(header: str, precompiled: dict[frozenset[str], str]) -> bool:
    shared = next(filter(included_by(header).issuperset, SHARED))
    # From standard input: a `#pragma once` in the main file would be a warning.
    run = subprocess.run(["g++", "-x", "c++", "-fsyntax-only", *FLAGS, "-include", precompiled[shared], "-"],
                         input=f'#include "{header}"\n', cwd=files.ROOT, text=True, check=False)
    if run.returncode != 0:
        print(f"{header} does not compile alone", flush=True)
    return run.returncode == 0


def main() -> int:
    headers = files.ours("src/*.h", "tests/*.h", "tools/*.h")
    with (tempfile.TemporaryDirectory() as folder,
          concurrent.futures.ThreadPoolExecutor(files.jobs()) as pool):
        precompiled = {names: os.path.join(folder, f"{number}.h") for number, names in enumerate(SHARED)}
        list(pool.map(precompile, precompiled.keys(), precompiled.values()))
        return 0 if all(list(pool.map(lambda header: compiles(header, precompiled), headers))) else 1


if __name__ == "__main__":
    sys.exit(main())
