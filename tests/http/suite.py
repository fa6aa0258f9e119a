#!/usr/bin/env python3
"""The HTTP port as Prometheus, Kubernetes and a browser use it. Each scenario starts its own servers on 127.0.0.1.

`make test` runs the short scenarios, and `make compat` the two long ones:

    tests/http/run prometheus browser --screenshots /tmp/console
"""
import argparse
import functools
import multiprocessing
import os
import shutil
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Callable

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
sys.path[1:1] = [os.path.join(ROOT, folder) for folder in ("tools/differ", "tests/replicas", "tests/cluster")]
import console  # noqa: E402
import exporter  # noqa: E402
import port  # noqa: E402
from observed import Stage  # noqa: E402

Scenario = Callable[[Stage], str | None]  # returns what happened, in a few words
SHORT: list[Scenario] = [exporter.exporter, port.limits, port.probes, port.console_data, port.paths]
LONG: list[Scenario] = [exporter.prometheus, console.browser]
SCENARIOS = {scenario.__name__: scenario for scenario in SHORT + LONG}
JOBS = 3  # scenarios at once; they mostly wait


def passes(program: str, screenshots: str, name: str) -> bool:
    """Runs the scenario, and prints how it went."""
    stage = Stage(program, tempfile.mkdtemp(prefix=f"cobnut-http-{name}-"), screenshots)
    started = time.monotonic()
    with stage.endings:
        try:
            note = SCENARIOS[name](stage)
            stage.stop()
        except (AssertionError, OSError, SystemExit, subprocess.TimeoutExpired):
            print(f"FAILED {name}\n{traceback.format_exc()}The logs are in {stage.folder}", flush=True)
            return False
    print(f"ok {name}, {time.monotonic() - started:.0f} s{f': {note}' if note else ''}", flush=True)
    shutil.rmtree(stage.folder, ignore_errors=True)
    return True


def main() -> int:
    listed = "".join(f"\n  {name:<14}{scenario.__doc__}" for name, scenario in SCENARIOS.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog="scenarios:" + listed,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("scenarios", nargs="*", default=[each.__name__ for each in SHORT],
                        help="all but the last two without it")
    parser.add_argument("--binary", default="build/cobnut")
    parser.add_argument("--screenshots", default="", metavar="FOLDER", help="keeps what the browser has shown")
    asked = parser.parse_args()
    if unknown := set(asked.scenarios) - set(SCENARIOS):
        parser.error(f"there is no scenario {', '.join(unknown)}; --help lists them")
    if asked.screenshots:
        os.makedirs(asked.screenshots, exist_ok=True)
    program = os.path.abspath(os.environ.get("COBNUT_TEST_BINARY", asked.binary))
    with multiprocessing.Pool(JOBS) as pool:
        results = pool.map(functools.partial(passes, program, asked.screenshots), asked.scenarios, chunksize=1)
    print(f"{sum(results)} passed, {results.count(False)} failed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
