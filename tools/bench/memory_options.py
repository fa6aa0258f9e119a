"""What the options of memory allocation change: `python3 -m tools.bench.memory_options`.

For each setting a server takes 1M keys with values of 64 bytes, then loses nine of ten, and another one takes 100,000
keys with values of 3000 bytes. The figures are the resident memory beyond an empty server's, in MB.
"""
import argparse
import os
import sys
import time

from tests.harness import ROOT

from .kinds import Kind, cobnut, key

MB = 1 << 20
KEYS = 1_000_000
LONG_KEYS = 100_000
SETTLED_S = 5  # what is left of many keys has moved together by then
SETTINGS = ((), ("--allocator", "standard"), ("--memory-page-size", "1mb"), ("--memory-min-block-size", "128"))


def few_left(kind: Kind, setting: "tuple[str, ...]") -> "tuple[int, int]":
    """Bytes for all keys, and for the tenth of them that stays."""
    with kind.server(options=setting) as server:
        server.ask("PING")
        empty = server.rss_bytes()
        server.load_strings(KEYS, 64)
        full = server.rss_bytes()
        server.load(("DEL", key(i)) for i in range(KEYS) if i % 10)
        time.sleep(SETTLED_S)
        return full - empty, server.rss_bytes() - empty


def long_values(kind: Kind, setting: "tuple[str, ...]") -> int:
    with kind.server(options=setting) as server:
        server.ask("PING")
        empty = server.rss_bytes()
        server.load_strings(LONG_KEYS, 3000)
        return server.rss_bytes() - empty


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", default=os.path.join(ROOT, "build", "cobnut"))
    kind = cobnut(parser.parse_args().binary)
    print("| setting | 1M keys | a tenth of them left | 100,000 long values |\n|---|---|---|---|")
    for setting in SETTINGS:
        figures = (*few_left(kind, setting), long_values(kind, setting))
        cells = " | ".join(f"{figure / MB:.0f}" for figure in figures)
        print(f"| {' '.join(setting).strip('-') or 'the defaults'} | {cells} |", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
