"""Maps with a store: loads, write-through and write-behind, beside failures, restarts, replicas and clusters.

tests/stores/README.md says which file covers what.
"""
import functools

from tests.harness import Runner, Suite
from tests.harness.fixtures.stores import StoreFixture, by_kind
from tests.harness.runner import positive, tests_in, with_seeds
from tests.harness.suites import SANITIZERS

from . import (attempts_model, changed_stores, children, clusters, delete_order, exactly_once, failed_starts, failures,
               handovers, hosts, inherited_order, isolation, loaded, map_rules, membership, model, new_rows, order,
               order_model, outcomes, other_logins, outdated_writes, parts, races, reading, real_databases,
               redis_stores, replicas, restarts, safety, setting_up, sharing, slow_keys, stops, successors, upgrades,
               waiting, walks, web_servers, whole_requests, writing)
from .twin.scenarios import BACKLOG_TWINS, SEEDED_TWINS, SHORT_TWINS

SCENARIOS = by_kind(tests_in(reading, writing, failures, races, safety, restarts, replicas, clusters, children,
                             web_servers, isolation, parts, successors, waiting, membership, stops, real_databases,
                             map_rules, handovers, delete_order, hosts, loaded, outcomes, setting_up, sharing,
                             slow_keys, upgrades, redis_stores, model, new_rows, order, order_model, failed_starts,
                             attempts_model, exactly_once, outdated_writes, whole_requests, other_logins,
                             changed_stores, inherited_order))
SCENARIOS |= {"random_walk": walks.random_walk} | SHORT_TWINS | SEEDED_TWINS | BACKLOG_TWINS
SUITE = Suite(__doc__, SCENARIOS, jobs=3, seconds=75, sanitizers=SANITIZERS, packages="check stores",
              first_if_whole="store_program")


def main() -> int:
    runner = Runner(SUITE)
    runner.add_old_binary("an earlier release, for the scenarios that README.md names")
    runner.add_argument("--rounds", type=positive, default=30, help="of random_walk; default: %(default)s")
    runner.add_argument("--trials", type=positive, default=6, help="of each long twin; default: %(default)s")
    runner.add_argument("--takeovers", type=positive, default=20,
                        help="of each long twin with a backlog; default: %(default)s")
    runner.add_argument("--seed", type=int, default=1, help="of the first round or trial; default: %(default)s")
    given = runner.parse()
    cases = runner.cases(functools.partial(StoreFixture, old_binary=given.old_binary))
    seeds = range(given.seed, given.seed + given.trials)
    arguments = dict.fromkeys(SEEDED_TWINS, [seeds]) | dict.fromkeys(BACKLOG_TWINS, [seeds, given.takeovers])
    cases = [case._replace(arguments=arguments.get(case.title, case.arguments)) for case in cases]
    return runner.run(with_seeds(cases, walks.random_walk, range(given.seed, given.seed + given.rounds)))
