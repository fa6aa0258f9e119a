#!/usr/bin/env python3
"""Transactions, scripts and pipelines, against the built server.

usage: tests/transactions/run [--binary build/cobnut] [NAME ...]

Without names all tests run. A test is a function of the files beside this one whose name begins with
`test_`; NAME is the rest of it. `failed_disk` needs the library of the target disk_faults: beside the binary, or where
$COBNUT_DISK_LIBRARY says.
"""
import argparse
import os
import sys
import traceback

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
sys.path[1:1] = [os.path.join(ROOT, folder)
                 for folder in ("tools/differ", "tests/users", "tests/cluster", "tests/replicas", "tests/backups")]
import cluster_flips  # noqa: E402
import flips  # noqa: E402
import pipelines  # noqa: E402
import slow_scripts  # noqa: E402
import stale_replicas  # noqa: E402


def main() -> int:
    tests = {name.removeprefix("test_"): test
             for module in (flips, cluster_flips, pipelines, slow_scripts, stale_replicas)
             for name, test in vars(module).items() if name.startswith("test_")}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", default="build/cobnut")
    parser.add_argument("names", nargs="*", metavar="NAME", help=", ".join(tests))
    options = parser.parse_args()
    if unknown := [name for name in options.names if name not in tests]:
        parser.error("there is no test " + ", ".join(unknown))
    names = options.names or list(tests)
    failed = 0
    for name in names:
        try:
            tests[name](os.path.abspath(os.environ.get("COBNUT_TEST_BINARY", options.binary)))
        except (AssertionError, OSError, RuntimeError):
            failed += 1
            print(f"FAILED {name}\n{traceback.format_exc()}", flush=True)
    print(f"{len(names) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
