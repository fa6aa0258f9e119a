"""The HTTP port as Prometheus, Kubernetes and a browser use it. Each scenario starts its own servers on 127.0.0.1.

Without names it runs the short scenarios, as `make check` does. `make compat` runs the long ones, such as:

    tests/run http prometheus browser --screenshots /tmp/console
"""
import functools
import os

from tests.harness import Runner, Suite
from tests.harness.fixtures.http import HttpFixture
from tests.harness.runner import named
from tests.harness.suites import SANITIZERS

from . import (archive_panel, browser_cluster, browser_health, browser_keys, client_loads, cluster_view, console,
               details, exporter, flushes, health, keys, latency, log, maps, memory_limits, port, prefixes, readiness,
               settings)

SCENARIOS = named([health.outages, health.whose_errors, exporter.exporter, port.limits, port.probes, port.console_data,
                   port.paths, maps.map_figures, details.plotted_series, details.settings_and_schemas, log.log_figures,
                   log.unlogged_map, readiness.cluster_probes, cluster_view.cluster_view, *keys.SCENARIOS,
                   *flushes.SCENARIOS, *memory_limits.SCENARIOS, prefixes.heaviest_prefixes,
                   exporter.prometheus, console.browser, browser_cluster.browser_cluster, browser_keys.browser_keys,
                   browser_health.browser_health, browser_health.browser_health_phone, browser_health.browser_refusals,
                   client_loads.heaviest_clients, client_loads.short_connections, exporter.newer_series,
                   settings.unlike_nodes, settings.browser_settings, archive_panel.archive_of_another,
                   archive_panel.browser_archive, *latency.SCENARIOS, details.slow_commands])
SUITE = Suite(__doc__, SCENARIOS, jobs=3, seconds=35, sanitizers=SANITIZERS)


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--screenshots", default="", metavar="FOLDER", help="keeps what the browser has shown")
    options = runner.parse()
    runner.leave_out_long()
    if options.screenshots:
        os.makedirs(options.screenshots, exist_ok=True)
    return runner.run(runner.cases(functools.partial(HttpFixture, screenshots=options.screenshots)))
