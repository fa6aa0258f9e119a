"""Checks the Helm chart and conf/kubernetes.yaml: `make chart`.

The scenarios helm_* run Helm against a real control plane on loopback, which micromamba gets from conda-forge. In the
others this suite plays that part too. It is the kubelet in all of them. It starts processes with the manifests'
commands on loopback addresses of their own, asks their probes, and starts again what has ended. pod.py says how such a
process differs from a container.
It needs PyYAML, so it runs in the system's Python if that has it.
COBNUT_TEST_BINARY is ignored, because sanitizers do not allow the library that the pods preload.
"""
import ctypes.util
import functools
import os
import sys

from tests.harness import Runner, Suite
from tests.harness.marks import Scenario, needs_of
from tests.harness.needs import python_with, require
from tests.harness.runner import named

from . import (archives, checks, clusters, control_plane, defaults, groups, manifests, mistakes, one_server, recipes,
               releases, rendering, settings)
from .kubelet import RealKubernetes
from .kubernetes import Kubernetes
from .manifests import HELM

REAL: list[Scenario] = [releases.helm_new_cluster, releases.helm_old_cluster, releases.helm_one_server,
                        releases.helm_subchart, releases.helm_standbys, releases.helm_standbys_first,
                        releases.helm_cluster_0_1_0, mistakes.helm_forgotten_values, mistakes.helm_typos,
                        mistakes.helm_late_objects, mistakes.helm_refused_by_api, mistakes.helm_old_volumes,
                        mistakes.helm_warnings, recipes.helm_store, recipes.helm_removed_map,
                        recipes.helm_larger_volumes, recipes.helm_stuck_scale_down, groups.helm_group_with_volumes,
                        groups.helm_group_without_volumes, archives.helm_restore, defaults.helm_group_0_7_0,
                        defaults.helm_cluster_0_7_0]
SCENARIOS = named([
    *REAL, clusters.cluster_scaled, clusters.cluster_restarted, clusters.cluster_killed, clusters.cluster_encrypted,
    groups.group_scaled, groups.group_killed, groups.group_lost, groups.group_encrypted, rendering.failover_group,
    rendering.schemas, one_server.loading, one_server.killed, one_server.empty_password, checks.like_a_start,
    checks.beside_a_server, one_server.upgraded, one_server.open_cache, one_server.users, one_server.encrypted,
    one_server.store, rendering.lint, rendering.refusals, rendering.tables, rendering.literals, rendering.maps,
    rendering.nulls, rendering.sidecars, checks.job, clusters.silent_pods, one_server.tier, rendering.tier_volumes,
    archives.server_restored, archives.group_restored, archives.cluster_restored, rendering.kept_settings,
    settings.server_keeps, settings.group_keeps, settings.group_keeps_without_volumes, settings.group_new_password,
    settings.group_unapplied, defaults.quiet_server, defaults.quiet_group, defaults.quiet_cluster])
QUICK_PACE = 0.1
SUITE = Suite(__doc__, SCENARIOS, jobs=3, options="--quick", seconds=15, label="install", allows_sanitizers=False,
              packages="check npm")


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--quick", action="store_true",
                        help="for make check: frequent probes, no cluster, no npm, and helm only if it is there")
    runner.add_old_binary("the program that the pods of earlier charts run before an upgrade; default: --binary")
    options = runner.parse(takes_test_binary=False)
    if not os.path.samefile(python := python_with("yaml", "tomllib"), sys.executable):
        os.execv(python, [python, str(manifests.ROOT / "tests/run"), "chart", *sys.argv[1:]])
    require(ctypes.util.find_library("nss_wrapper"), "nss_wrapper")
    if options.quick:
        runner.leave_out_long()
    cases = runner.cases(functools.partial(Kubernetes, pace=QUICK_PACE if options.quick else 1))
    if any(case.scenario in REAL for case in cases) and not control_plane.install():
        print("left out: the scenarios helm_*, because there is no micromamba to get Kubernetes", flush=True)
        cases = [case for case in cases if case.scenario not in REAL]
    real = functools.partial(RealKubernetes, options.binary, old_binary=options.old_binary)
    cases = [case._replace(make_fixture=real) if case.scenario in REAL else case for case in cases]
    # The first call may install helm, so it comes before the scenarios run side by side.
    if any(HELM in needs_of(case.scenario) for case in cases) and not HELM.is_met() and not options.quick:
        sys.exit(manifests.helm("version").stderr.strip())
    return runner.run(cases)
