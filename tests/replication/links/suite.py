"""The link between a master and its replica: whom a replica trusts, what bounds their memory, what they report.

A scenario that takes a peer runs with Cobnut and with each of --peers: `redis` (Debian's redis-server 7.0), `valkey`
(valkey-server 8.0.1), or a path.

    tests/run links stranger --peers /path/to/valkey-server
    tests/run links random_stops --stops 500
"""
import inspect

from tests.harness import Runner, Suite, programs
from tests.harness.runner import positive, tests_in

from . import (link_bounds, link_cluster, link_failover, link_reports, link_reserve, link_short_way, link_slices,
               link_stops)
from .fixture import LinkFixture

SCENARIOS = tests_in(link_cluster, link_bounds, link_reports, link_reserve, link_short_way, link_slices, link_stops,
                     link_failover)
SUITE = Suite(__doc__, SCENARIOS, seconds=25)


def main() -> int:
    runner = Runner(SUITE)
    runner.add_argument("--peers", nargs="*", default=["redis"], metavar="PROGRAM")
    runner.add_argument("--stops", type=positive, default=3, help="in `random_stops`; default: %(default)s")
    options = runner.parse()
    peers = programs.available(["cobnut", *options.peers], options.binary)
    cases = []
    for case in runner.cases(LinkFixture):
        if "peer" in inspect.signature(case.scenario).parameters:
            cases += [case._replace(title=f"{case.title} with {programs.version(peer)}", arguments=[peer])
                      for peer in peers]
        elif case.scenario is link_stops.test_random_stops:
            cases.append(case._replace(arguments=[options.stops]))
        else:
            cases.append(case)
    return runner.run(cases)
