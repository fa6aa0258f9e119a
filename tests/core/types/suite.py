"""JSON documents, Bloom filters and suggestions beside the other features.

    tests/run types --valkey /path/to/valkey-server --valkey-json /path/to/libjson.so
"""
import functools
import os

from tests.harness import Runner, Suite
from tests.harness.fixtures.modules import ModuleFixture
from tests.harness.fixtures.stores import by_kind
from tests.harness.runner import positive, tests_in
from tests.harness.suites import SANITIZERS

from . import clients, documents, limits, migrations, restarts, stores, suggestions, valkey

SCENARIOS = by_kind(tests_in(stores, migrations, valkey, restarts, limits, clients, documents, suggestions))
SUITE = Suite(__doc__, SCENARIOS, jobs=3, seconds=12, sanitizers=SANITIZERS)


def main() -> int:
    runner = Runner(SUITE)
    for option, what in (("--valkey", "valkey-server 9, for valkey_*"), ("--valkey-json", "its module libjson.so")):
        runner.add_argument(option, type=lambda path: os.path.abspath(path), metavar="PATH", help=what)
    runner.add_argument("--seed", type=int, default=1, help="of the random writes; default: %(default)s")
    runner.add_argument("--writes", type=positive, default=300, help="in each step of a scenario; default: %(default)s")
    options = runner.parse()
    return runner.run(runner.cases(functools.partial(ModuleFixture, options=options)))
