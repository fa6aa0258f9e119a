#!/usr/bin/env python3
"""The link between a master and its replica: whom a replica trusts, what bounds the memory of both, and what they report.

Each case starts servers of its own on 127.0.0.1. A case that takes a peer runs with Cobnut and with each of --peers:
`redis` (Debian's redis-server 7.0), `valkey` (valkey-server 8.0.1), or a path.

    tests/links/run stranger --peers /path/to/valkey-server
"""
import argparse
import inspect
import os
import shutil
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from unittest import SkipTest

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
sys.path[1:1] = [os.path.join(ROOT, folder) for folder in ("tools/differ", "tests/replicas", "tests/cluster")]
import link_bounds  # noqa: E402
import link_cluster  # noqa: E402
import link_reports  # noqa: E402
import peers  # noqa: E402
from link_scene import Scene  # noqa: E402

MODULES = [link_cluster, link_bounds, link_reports]
CASES: dict[str, Callable[..., str | None]] = {
    name.removeprefix("test_"): case
    for module in MODULES for name, case in vars(module).items() if name.startswith("test_")}


def passes(name: str, scene: Scene, *peer: str) -> bool | None:
    """Runs the case, and prints how it went. None: it does not apply to the peer."""
    title = " with ".join([name, *map(peers.version, peer)])
    started = time.monotonic()
    with scene.endings:
        try:
            note = CASES[name](scene, *peer)
            scene.check_logs()
        except SkipTest as why:
            print(f"skipped {title}: {why}", flush=True)
            return None
        except (AssertionError, OSError, subprocess.TimeoutExpired):
            print(f"FAILED {title}\n{traceback.format_exc()}{scene.describe()}", flush=True)
            return False
    print(f"ok {title}, {time.monotonic() - started:.1f} s{f': {note}' if note else ''}", flush=True)
    return True


def main() -> int:
    listed = "".join(f"\n  {name:<20}{case.__doc__}" for name, case in CASES.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog="cases:" + listed,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", default=list(CASES), help="all without it")
    parser.add_argument("--binary", default="build/cobnut")
    parser.add_argument("--disk-faults", default="build/libdisk_faults.so", help="built from tests/disk_faults.cc")
    parser.add_argument("--peers", nargs="*", default=["redis"], metavar="PROGRAM")
    asked = parser.parse_args()
    if unknown := set(asked.cases) - set(CASES):
        parser.error(f"there is no case {', '.join(unknown)}; --help lists them")
    folder = tempfile.mkdtemp(prefix="cobnut-links-")
    programs = [peers.program_of(name, asked.binary, folder) for name in ["cobnut", *asked.peers]]
    results = []
    for name in asked.cases:
        takes_peer = "peer" in inspect.signature(CASES[name]).parameters
        for peer in [[program] for program in programs] if takes_peer else [[]]:
            scene = Scene(programs[0], os.path.abspath(asked.disk_faults), tempfile.mkdtemp(dir=folder))
            results.append(passes(name, scene, *peer))
    shutil.rmtree(folder, ignore_errors=True)
    print(f"{results.count(True)} passed, {results.count(False)} failed")
    return 1 if False in results else 0


if __name__ == "__main__":
    sys.exit(main())
