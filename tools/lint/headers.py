#!/usr/bin/env python3
"""Each header of src/, tests/ and tools/ must compile alone: whoever includes it needs to know nothing else."""
import concurrent.futures
import os
import subprocess
import sys

import files

FLAGS = ("-std=c++20 -fsyntax-only -Wall -Wextra -Werror -Wno-unused-const-variable -Wno-missing-field-initializers "
         "-fno-exceptions -fno-rtti -DDOCTEST_CONFIG_NO_EXCEPTIONS_BUT_WITH_ALL_ASSERTS -Isrc -I. "
         '-DCOBNUT_SOURCES="."').split()


def compiles(header: str) -> bool:
    # From standard input: a `#pragma once` in the main file would be a warning.
    run = subprocess.run(["g++", "-x", "c++", *FLAGS, "-"], input=f'#include "{header}"\n', cwd=files.ROOT, text=True,
                         check=False)
    if run.returncode != 0:
        print(f"{header} does not compile alone", flush=True)
    return run.returncode == 0


def main() -> int:
    headers = files.ours("src/*.h", "tests/*.h", "tools/*.h")
    with concurrent.futures.ThreadPoolExecutor(int(os.environ.get("JOBS", "2"))) as pool:
        return 0 if all(list(pool.map(compiles, headers))) else 1


if __name__ == "__main__":
    sys.exit(main())
