#!/usr/bin/env python3
"""Each header of src/, tests/ and tools/ must compile alone: whoever includes it needs to know nothing else.

The compiler would spend most of its time on includes that many headers share. So these are precompiled. A header gets
only such of them as it includes itself, directly or not. The compiler is the clang that comes with clang-tidy. It also
precompiles the instances of their templates, which g++ would make again for each header.

A header that passed gets a stamp, as in tidy.py.
"""
import concurrent.futures
import os
import subprocess
import sys
import tempfile

import files

STAMPS = os.path.join(files.CACHE, "headers")
COMPILER = "clang++-22"
FLAGS = ("-std=c++23 -Wall -Wextra -Werror -Wno-unused-const-variable -Wno-missing-field-initializers "
         "-Wno-cpp "  # Debian's doctest includes <ciso646>
         "-fno-exceptions -fno-rtti -DDOCTEST_CONFIG_NO_EXCEPTIONS_BUT_WITH_ALL_ASSERTS -Isrc -I. "
         '-DCOBNUT_SOURCES="."').split()
FLAGS.append(files.library_flag())
FLAGS += [flag.replace("-I", "-isystem", 1) for flag in  # the libraries that our headers include by bare names
          subprocess.check_output("pkg-config --cflags-only-I lua5.1 libpq libmariadb".split(), text=True).split()]
# The largest come first.
SHARED = [frozenset(names.split()) for names in (
    "server_state/server.h shard/mailbox.h",
    "command_api/command.h",
    "cluster/state/context.h",
    "cluster/bus_step.h",
    "keyspace/keyspace.h",
    "keyspace/values/collection.h",
    "algorithm array atomic functional memory optional span string string_view vector",
    "atomic functional memory mutex vector",
    "functional memory string string_view vector",
    "algorithm memory optional span string string_view variant vector",
    "memory string string_view vector",
    "memory",
    "functional string",
    "config/options.h",
    "algorithm optional string string_view vector",
    "atomic",
    "mutex",
    "optional string vector",
    "string vector",
    "string",
    "algorithm",
    "string_view",
    "vector",
    "cstdint",
    "",
)]


def shared_part(header: str) -> frozenset[str]:
    included = {name for text in files.closure(header).values() for _, _, name in files.includes(text)}
    return next(filter(included.issuperset, SHARED))


def stamp_of(header: str) -> str:
    return os.path.join(STAMPS, files.fingerprint(header, files.read("tools/lint/headers.py")))


def precompile(names: frozenset[str], folder: str) -> list[str]:
    """The flags that use the result. If there is a fault, there are none, and the header with the fault fails later."""
    path = os.path.join(folder, f"{SHARED.index(names)}.hh")
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"#include <{name}>\n" for name in sorted(names))
    run = subprocess.run([COMPILER, *FLAGS, "-fpch-instantiate-templates", path, "-o", f"{path}.pch"],
                         cwd=files.ROOT, stderr=subprocess.DEVNULL, check=False)
    return ["-include-pch", f"{path}.pch"] if run.returncode == 0 else []


def compiles(header: str, precompiled: list[str]) -> bool:
    # From standard input: a `#pragma once` in the main file would be a warning.
    run = subprocess.run([COMPILER, "-x", "c++", "-fsyntax-only", *FLAGS, *precompiled, "-"],
                         input=f'#include "{header}"\n', cwd=files.ROOT, text=True, check=False)
    if run.returncode == 0:
        open(stamp_of(header), "wb").close()
    else:
        print(f"{header} does not compile alone", flush=True)
    return run.returncode == 0


def main() -> int:
    os.makedirs(STAMPS, exist_ok=True)
    parts = {header: shared_part(header) for header in files.to_lint("src/*.h", "tests/*.h", "tools/*.h")
             if not os.path.exists(stamp_of(header))}
    needed = [names for names in SHARED if names in parts.values()]
    with (tempfile.TemporaryDirectory() as folder,
          concurrent.futures.ThreadPoolExecutor(files.jobs()) as pool):
        precompiled = dict(zip(needed, pool.map(lambda names: precompile(names, folder), needed)))
        return 0 if all(list(pool.map(lambda header: compiles(header, precompiled[parts[header]]), parts))) else 1


if __name__ == "__main__":
    sys.exit(main())
