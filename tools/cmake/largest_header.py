"""Chooses a precompiled header for each source: `largest_header.py HEADER,HEADER,... SOURCE...`.

Prints a CMake list of `HEADER=SOURCE`, with the first of the headers that the source includes, directly or not. The
header is empty if the source includes none. Headers are named as in an #include, and sources from the root.
"""
import pathlib
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "lint"))

import files


def main(headers: str, *sources: str) -> None:
    pairs = []
    for source in sources:
        included = files.closure(source)
        header = next((each for each in headers.split(",") if f"src/{each}" in included), "")
        pairs.append(f"{header}={source}")
    print(";".join(pairs), end="")


if __name__ == "__main__":
    main(*sys.argv[1:])
