#!/usr/bin/python3
"""Checks the Helm chart and conf/kubernetes.yaml without Kubernetes: `make chart`.

This script plays the part of Kubernetes. It starts processes with the manifests' commands on loopback addresses of
their own, asks their probes, and starts again what has ended. pod.py says how such a process differs from a container.
It runs with Debian's Python, for which tools/setup installs PyYAML.
"""
import argparse
import multiprocessing
import os
import pathlib
import shutil
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from typing import NamedTuple

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..")
sys.path[1:1] = [os.path.join(ROOT, folder) for folder in ("tools/differ", "tests/cluster", "tests/replicas")]
import clusters  # noqa: E402
import manifests  # noqa: E402
import one_server  # noqa: E402
import rendering  # noqa: E402
from kubernetes import Kubernetes  # noqa: E402

Scenario = Callable[[Kubernetes], str | None]  # returns what happened, in a few words
WITHOUT_HELM: list[Scenario] = [one_server.loading, one_server.killed, one_server.empty_password]
QUICK: list[Scenario] = [*WITHOUT_HELM, one_server.upgraded, one_server.open_cache, one_server.users,
                         one_server.encrypted, rendering.lint, rendering.refusals, rendering.tables, rendering.literals]
LONG: list[Scenario] = [clusters.cluster_scaled, clusters.cluster_restarted, clusters.cluster_killed,
                        clusters.cluster_encrypted, rendering.schemas]
SCENARIOS = {scenario.__name__: scenario for scenario in LONG + QUICK}
QUICK_PACE = 0.1


class Play(NamedTuple):
    scenario: str
    binary: str
    pace: float


def passes(play: Play) -> bool:
    """Runs the scenario, and prints how it went."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix=f"cobnut-chart-{play.scenario}-"))
    kube = Kubernetes(play.binary, folder, play.pace)
    started = time.monotonic()
    with kube.endings:
        try:
            note = SCENARIOS[play.scenario](kube)
        except Exception:
            print(f"FAILED {play.scenario}\n{traceback.format_exc()}{kube.describe()}\nThe logs are in {folder}",
                  flush=True)
            return False
    print(f"ok {play.scenario}, {time.monotonic() - started:.0f} s{f': {note}' if note else ''}", flush=True)
    shutil.rmtree(folder)
    return True


def arguments() -> argparse.Namespace:
    listed = "".join(f"\n  {name:<19}{scenario.__doc__}" for name, scenario in SCENARIOS.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog="scenarios:" + listed,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("scenarios", nargs="*", help="all without it")
    parser.add_argument("--binary", default="build/cobnut")
    parser.add_argument("--quick", action="store_true",
                        help="for make test: frequent probes, no cluster, no npm, and helm only if it is there")
    parser.add_argument("--jobs", type=int, default=3, help="scenarios at once; they mostly wait")
    asked = parser.parse_args()
    if unknown := set(asked.scenarios) - set(SCENARIOS):
        parser.error(f"there is no scenario {', '.join(unknown)}; --help lists them")
    return asked


def main() -> int:
    asked = arguments()
    names = asked.scenarios or [name for name, scenario in SCENARIOS.items() if scenario in QUICK or not asked.quick]
    need_helm = [name for name in names if SCENARIOS[name] not in WITHOUT_HELM]
    if need_helm and (found := manifests.helm("version")).returncode != 0:
        if not asked.quick:
            sys.exit(found.stderr.strip())
        print(f"left out: the chart's checks {', '.join(need_helm)}, because there is no helm", flush=True)
        names = [name for name in names if name not in need_helm]
    plays = [Play(name, asked.binary, QUICK_PACE if asked.quick else 1) for name in names]
    with multiprocessing.Pool(asked.jobs) as pool:
        passed = sum(pool.imap_unordered(passes, plays))
    print(f"{passed} of {len(plays)} scenarios passed")
    return 0 if passed == len(plays) else 1


if __name__ == "__main__":
    sys.exit(main())
