#!/usr/bin/env python3
"""Users and their rights, against the built server.

usage: tests/users/run [--binary build/cobnut] [NAME ...]

Without names all tests run. A test is a function of the files beside this one whose name begins with
`test_`; NAME is the rest of it.
"""
import argparse
import os
import sys
import traceback

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tools", "differ"))
import manual  # noqa: E402
import revoking  # noqa: E402
import rights  # noqa: E402
import user_files  # noqa: E402
import user_nodes  # noqa: E402


def main() -> int:
    tests = {name.removeprefix("test_"): test for module in (rights, user_files, user_nodes, manual, revoking)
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
            tests[name](os.path.abspath(options.binary))
        except (AssertionError, OSError, RuntimeError):
            failed += 1
            print(f"FAILED {name}\n{traceback.format_exc()}", flush=True)
    print(f"{len(names) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
