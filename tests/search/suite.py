"""Search indexes beside the other features.

    tests/run search model --rounds 100 --laps 10
    tests/run search --old-binary PATH
"""
import functools

from tests.harness import Runner, Suite
from tests.harness.runner import positive, tests_in, with_seeds
from tests.harness.suites import SANITIZERS

from . import (aggregations, caches, clients, close_vectors, clusters, compatibility, defaults, definitions, growth,
               limits, migrations, model, profiles, query_memory, rebuilds, releases, scores, search_box, texts)
from .fixture import SearchFixture

SCENARIOS = tests_in(clusters, model, limits, clients, caches, definitions, aggregations, query_memory, compatibility,
                     close_vectors, texts, growth, scores, profiles, search_box, rebuilds, migrations, releases,
                     defaults)
SUITE = Suite(__doc__, SCENARIOS, jobs=3, seconds=12, sanitizers=SANITIZERS,
              long_options="--rounds 30 --laps 5 --writes 2000")


def main() -> int:
    runner = Runner(SUITE)
    runner.add_old_binary("the last release, for *_beside_previous_release")
    runner.add_argument("--seed", type=int, default=1, help="of the first round; default: %(default)s")
    for option, default, what in (("--rounds", 2, "histories of the model"), ("--writes", 100, "of each busy client"),
                                  ("--laps", 1, "how often a history has each kind of step")):
        runner.add_argument(option, type=positive, default=default, help=f"{what}; default: %(default)s")
    options = runner.parse()
    cases = runner.cases(functools.partial(SearchFixture, options=options))
    return runner.run(with_seeds(cases, model.test_model, range(options.seed, options.seed + options.rounds)))
